//! Runs the published examples of Micro Services, the original catalogue, against a node. Each reply must have the
//! documented shape, and the documented value wherever the request determines it.
//!
//! `services/examples.json` has one recorded exchange for most of the original's endpoints, with lists cut to two
//! items. A reply may have additional fields, which `services/tests/catalogue/original.rs` lists, but it must have all
//! the documented ones.

mod apps;
mod people;
mod prepare;
mod servers;
mod shape;

use crate::http::Http;
use crate::providers::RecordedProvider;
use anyhow::{Context, Result, ensure};
use serde_json::Value;

/// One published example: a request and its reply.
#[derive(Clone, Debug)]
pub struct Example {
    pub service: String,
    pub endpoint: String,
    path: String,
    stream: bool,
    pub title: String,
    request: Value,
    response: Value,
    /// The paths of maps and free-form JSON, whose keys the caller chooses.
    free: Vec<String>,
}

/// How a reply compares with the documented one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// The reply has the documented value.
    Same,
    /// The reply has the documented shape, and its value is random or depends on the time.
    SameShape,
    /// The call is rejected, as it was by the original service.
    Refused,
}

/// The endpoints whose documented value cannot be reproduced, each with the reason. All others must return that value.
const VARIES: &[(&str, &str)] = &[
    ("analytics.List", "the reply depends on the current time"),
    ("analytics.Read", "the reply depends on the current time"),
    ("avatar.Generate", "without a name, the avatar is different each time"),
    ("chat.Delete", "a group's id is new each time"),
    ("chat.Invite", "a group's id is new each time"),
    ("chat.Join", "ids and timestamps differ on each run"),
    ("chat.Send", "ids and timestamps differ on each run"),
    ("comments.Delete", "ids and timestamps differ on each run"),
    ("comments.Events", "ids and timestamps differ on each run"),
    ("comments.List", "ids and timestamps differ on each run"),
    ("comments.Read", "ids and timestamps differ on each run"),
    ("contact.List", "ids and timestamps differ on each run"),
    ("contact.Read", "ids and timestamps differ on each run"),
    ("evchargers.Search", "the test uses a different data set"),
    ("event.Consume", "the example's reply names a different topic than its request"),
    ("event.Read", "an event's id is new each time"),
    ("function.List", "the example lists a function in Go, and timestamps differ"),
    ("function.Logs", "the example is the log of another build system"),
    ("function.Reserve", "the token is new each time, and timestamps differ"),
    ("holidays.List", "the example's data source lacks Northern Ireland's holiday on 3 January"),
    ("id.Generate", "an id is new each time"),
    ("image.Resize", "the example's reply repeats the request's image without resizing it"),
    ("image.Upload", "the image's URL points to this cluster"),
    ("ip.Lookup", "the example needs a database of cities"),
    ("joke.Random", "jokes are chosen at random"),
    ("lists.Create", "ids and timestamps differ on each run"),
    ("lists.List", "ids and timestamps differ on each run"),
    ("lists.Update", "ids and timestamps differ on each run"),
    ("memegen.Generate", "the link points to this cluster"),
    ("memegen.Templates", "Commons has different templates than the original service"),
    ("minecraft.Ping", "the test pings a different server"),
    ("notes.Create", "ids and timestamps differ on each run"),
    ("notes.Delete", "ids and timestamps differ on each run"),
    ("notes.Events", "ids and timestamps differ on each run"),
    ("notes.List", "ids and timestamps differ on each run"),
    ("notes.Read", "ids and timestamps differ on each run"),
    ("password.Generate", "a password is new each time"),
    ("prayer.Times", "the times change daily"),
    ("qr.Codes", "an id is new each time"),
    ("space.Head", "the link points to this cluster"),
    ("space.Read", "the link points to this cluster"),
    ("space.Update", "the link points to this cluster"),
    ("stream.ListChannels", "the reply depends on the current time"),
    ("thumbnail.Screenshot", "the link points to this cluster"),
    ("time.Now", "the reply depends on the current time"),
    ("time.Zone", "the reply depends on the current time"),
    ("url.Create", "timestamps differ, and the link points to this cluster"),
    ("url.Shorten", "an id is new each time"),
    ("user.Login", "ids and timestamps differ on each run"),
    ("user.Read", "ids and timestamps differ on each run"),
    ("wallet.Create", "the example's reply has a different description than its request, and a new id"),
    ("wallet.Transactions", "the transactions' ids and timestamps differ on each run"),
    ("wordle.Guess", "the word changes daily"),
    ("wordle.Next", "the reply depends on the current time"),
];

impl Example {
    pub fn id(&self) -> String {
        format!("{}.{}", self.service, self.endpoint)
    }
}

/// Returns the examples of the services in this binary.
pub fn examples() -> Result<Vec<Example>> {
    let all: Value = serde_json::from_str(include_str!("../../../services/examples.json"))?;
    let mut found = Vec::new();
    for service in services::all() {
        let name = service.name();
        let Some(of) = all["services"].get(name) else { continue };
        for example in of.as_array().context("expected a list of examples")? {
            found.push(parse(name, example).with_context(|| format!("{name}: {example}"))?);
        }
    }
    Ok(found)
}

fn parse(service: &str, example: &Value) -> Result<Example> {
    let text = |name: &str| Ok::<_, anyhow::Error>(example[name].as_str().context("expected a string")?.to_string());
    let free = example["free"].as_array().context("`free` must be a list")?;
    Ok(Example {
        service: service.to_string(),
        endpoint: text("endpoint")?,
        path: text("path")?,
        stream: example["stream"].as_bool().context("`stream` must be a boolean")?,
        title: text("title")?,
        request: example["request"].clone(),
        response: example["response"].clone(),
        free: free.iter().filter_map(|path| path.as_str().map(str::to_string)).collect(),
    })
}

/// Runs an example, against the service's recorded provider if it has one. `http` needs the scope `admin`.
pub async fn check(http: &Http, example: &Example) -> Result<Comparison> {
    let service =
        services::all().into_iter().find(|service| service.name() == example.service).context("unknown service")?;
    let Some(provider) = RecordedProvider::start(&service).await? else { return compare(http, example, false).await };
    provider.configure(http).await?;
    let found = compare(http, example, true).await;
    provider.unconfigure(http).await.and(found)
}

/// Creates the data that the example assumes, makes the call and compares the reply. A provider's data changes, so a
/// reply from a provider only has to have the documented shape.
async fn compare(http: &Http, example: &Example, has_provider: bool) -> Result<Comparison> {
    let id = example.id();
    let request = prepare::before(http, &id, example.request.clone()).await.context("preparing the example's data")?;
    // The original service also listed this endpoint but rejected every call to it, although its example shows an empty
    // reply.
    if id == "nft.Create" {
        ensure!(http.call(&example.path, &request).await?.code == 501, "expected 501, not implemented");
        return Ok(Comparison::Refused);
    }
    let items = if example.stream {
        stream_items(http, example, &request).await?
    } else {
        vec![answer(http, example, &request).await?]
    };
    for item in items {
        shape::same(&item, &example.response, &example.free)?;
        let same = shape::has_value(&item, &example.response);
        match VARIES.iter().find(|(varies, _)| *varies == id) {
            None if has_provider && !same => return Ok(Comparison::SameShape),
            None => ensure!(same, "the reply is {item}, but the example has {}", example.response),
            Some(_) => return Ok(Comparison::SameShape),
        }
    }
    Ok(Comparison::Same)
}

async fn answer(http: &Http, example: &Example, request: &Value) -> Result<Value> {
    http.call(&example.path, request).await?.done()
}

/// Returns the items of a stream: as many as the request asked for, or the first one of an endless stream.
async fn stream_items(http: &Http, example: &Example, request: &Value) -> Result<Vec<Value>> {
    let mut lines = http.follow(&example.path, request).await?;
    prepare::trigger_events(http, &example.id(), request).await.context("triggering the stream's events")?;
    let requested = request["messages"].as_u64();
    let mut items = Vec::new();
    for n in 0..requested.unwrap_or(1) {
        items.push(lines.next().await?.with_context(|| format!("the stream ended after {n} items"))?);
    }
    if requested.is_some() {
        ensure!(lines.next().await?.is_none(), "the stream has more items than were requested");
    }
    Ok(items)
}
