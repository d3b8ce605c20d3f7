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

/// One published exchange.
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
pub enum Found {
    /// The reply has the documented value.
    Same,
    /// The reply has the documented shape, and its value is random or depends on the time.
    SameShape,
    /// The call is rejected, as it was by the original service.
    Refused,
}

/// The endpoints whose documented value cannot be reproduced, each with the reason. All others must return that value.
const VARIES: &[(&str, &str)] = &[
    ("analytics.List", "time passes"),
    ("analytics.Read", "time passes"),
    ("avatar.Generate", "without a name it is new each time"),
    ("chat.Delete", "a group's id is new each time"),
    ("chat.Invite", "a group's id is new each time"),
    ("chat.Join", "ids are new each time, and time passes"),
    ("chat.Send", "ids are new each time, and time passes"),
    ("comments.Delete", "ids are new each time, and time passes"),
    ("comments.Events", "ids are new each time, and time passes"),
    ("comments.List", "ids are new each time, and time passes"),
    ("comments.Read", "ids are new each time, and time passes"),
    ("contact.List", "ids are new each time, and time passes"),
    ("contact.Read", "ids are new each time, and time passes"),
    ("evchargers.Search", "the data set is another"),
    ("event.Consume", "the example's reply is of another topic than its request"),
    ("event.Read", "an event's id is new each time"),
    ("function.List", "the example lists a function in Go, and time passes"),
    ("function.Logs", "the example is the log of another build system"),
    ("function.Reserve", "the token is new each time, and time passes"),
    ("holidays.List", "the example is another source's, which lacks Northern Ireland's day off on 3 January"),
    ("id.Generate", "an id is new each time"),
    ("image.Resize", "the example's reply is its request, not resized"),
    ("image.Upload", "the picture is at the node that keeps it"),
    ("ip.Lookup", "the example needs a database of cities"),
    ("joke.Random", "jokes are drawn by chance"),
    ("lists.Create", "ids are new each time, and time passes"),
    ("lists.List", "ids are new each time, and time passes"),
    ("lists.Update", "ids are new each time, and time passes"),
    ("memegen.Generate", "the link is this cluster's own"),
    ("memegen.Templates", "the templates are our own"),
    ("minecraft.Ping", "the server is another"),
    ("notes.Create", "ids are new each time, and time passes"),
    ("notes.Delete", "ids are new each time, and time passes"),
    ("notes.Events", "ids are new each time, and time passes"),
    ("notes.List", "ids are new each time, and time passes"),
    ("notes.Read", "ids are new each time, and time passes"),
    ("password.Generate", "a password is new each time"),
    ("prayer.Times", "each day has other times"),
    ("qr.Codes", "an id is new each time"),
    ("space.Head", "the link is this cluster's own"),
    ("space.Read", "the link is this cluster's own"),
    ("space.Update", "the link is this cluster's own"),
    ("stream.ListChannels", "time passes"),
    ("thumbnail.Screenshot", "the link is this cluster's own"),
    ("time.Now", "time passes"),
    ("time.Zone", "time passes"),
    ("url.Create", "time passes, and the link is at the node that made it"),
    ("url.Shorten", "an id is new each time"),
    ("user.Login", "ids are new each time, and time passes"),
    ("user.Read", "ids are new each time, and time passes"),
    ("wallet.Create", "the example's reply has another description than its request, and a new id"),
    ("wallet.Transactions", "ids and moments of its transactions"),
    ("wordle.Guess", "each day has another word"),
    ("wordle.Next", "time passes"),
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
        for example in of.as_array().context("a list of examples")? {
            found.push(parse(name, example).with_context(|| format!("{name}: {example}"))?);
        }
    }
    Ok(found)
}

fn parse(service: &str, example: &Value) -> Result<Example> {
    let text = |name: &str| Ok::<_, anyhow::Error>(example[name].as_str().context("a text")?.to_string());
    let free = example["free"].as_array().context("a list")?;
    Ok(Example {
        service: service.to_string(),
        endpoint: text("endpoint")?,
        path: text("path")?,
        stream: example["stream"].as_bool().context("a bool")?,
        title: text("title")?,
        request: example["request"].clone(),
        response: example["response"].clone(),
        free: free.iter().filter_map(|path| path.as_str().map(str::to_string)).collect(),
    })
}

/// Runs an example, against the service's recorded provider if it has one. `http` needs the scope `admin`.
pub async fn check(http: &Http, example: &Example) -> Result<Found> {
    let service = services::all().into_iter().find(|service| service.name() == example.service).context("service")?;
    let Some(provider) = RecordedProvider::start(&service).await? else { return compare(http, example, false).await };
    provider.configure(http).await?;
    let found = compare(http, example, true).await;
    provider.unconfigure(http).await.and(found)
}

/// Creates the data that the example assumes, makes the call and compares the reply. A provider's data changes, so a
/// reply from a provider only has to have the documented shape.
async fn compare(http: &Http, example: &Example, has_provider: bool) -> Result<Found> {
    let id = example.id();
    let request = prepare::before(http, &id, example.request.clone()).await.context("what it takes for granted")?;
    // The original service also listed this endpoint but rejected every call to it, although its example shows an empty
    // reply.
    if id == "nft.Create" {
        ensure!(http.call(&example.path, &request).await?.code == 501, "it is documented as not implemented");
        return Ok(Found::Refused);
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
            None if has_provider && !same => return Ok(Found::SameShape),
            None => ensure!(same, "answered {item}, documented is {}", example.response),
            Some(_) => return Ok(Found::SameShape),
        }
    }
    Ok(Found::Same)
}

async fn answer(http: &Http, example: &Example, request: &Value) -> Result<Value> {
    http.call(&example.path, request).await?.done()
}

/// Returns the items of a stream: as many as the request asked for, or the first one of an endless stream.
async fn stream_items(http: &Http, example: &Example, request: &Value) -> Result<Vec<Value>> {
    let mut lines = http.follow(&example.path, request).await?;
    prepare::once_live(http, &example.id(), request).await.context("what it should hear")?;
    let asked = request["messages"].as_u64();
    let mut items = Vec::new();
    for n in 0..asked.unwrap_or(1) {
        items.push(lines.next().await?.with_context(|| format!("ended after {n} items"))?);
    }
    if asked.is_some() {
        ensure!(lines.next().await?.is_none(), "more items than were asked for");
    }
    Ok(items)
}
