//! No data leaks between accounts, and no scope allows too much. The tests iterate over the endpoint table, so they
//! cover every endpoint.
//!
//! One account, the owner, runs a service's examples. Before and after each example, a new account sends the same
//! request with the owner's ids, tokens, cursors and request id. The new account must get the reply that it would get
//! if the owner had never called, and the owner's replies must be unaffected.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tests::http::Http;
use tests::{Setup, Verb};
use wire::{Endpoint, Kind};

/// Short links and the ids of functions and apps each form one global namespace, which anybody may look up.
const PUBLIC: &[&str] = &[
    "url.create",
    "url.resolve",
    "function.deploy",
    "function.reserve",
    "function.proxy",
    "app.run",
    "app.reserve",
    "app.resolve",
];

#[derive(Debug, PartialEq)]
pub struct Observed {
    pub done: bool,
    pub body: Value,
}

pub fn path(endpoint: &Endpoint) -> String {
    format!("/v1/{}/{}", endpoint.service, endpoint.name)
}

/// Clears the timestamp of every object that names its data source, because the two clusters query a provider at
/// different times.
fn clear_provider_times(value: &mut Value) {
    let has_source = value.get("source").is_some();
    match value {
        Value::Array(items) => items.iter_mut().for_each(clear_provider_times),
        Value::Object(fields) => fields.iter_mut().for_each(|(name, part)| match name.as_str() {
            "updated" | "timestamp" | "local_time" if has_source => *part = Value::Null,
            _ => clear_provider_times(part),
        }),
        _ => {}
    }
}

async fn send(http: &Http, endpoint: &Endpoint, request: &Value, step: usize) -> Result<Observed> {
    if endpoint.kind == Kind::Stream {
        return Ok(Observed { done: http.follow(&path(endpoint), request).await.is_ok(), body: Value::Null });
    }
    let reply = http.call_with_id(&path(endpoint), request, &format!("{}-{step}", endpoint.service)).await?;
    let mut body = reply.json()?;
    clear_provider_times(&mut body);
    Ok(Observed { done: reply.code == 200, body })
}

/// A feed receives a change only after the write has been acknowledged. So wait for the first change to arrive before
/// sending a request that resumes after it.
pub async fn send_as_owner(http: &Http, endpoint: &Endpoint, request: &Value, step: usize) -> Result<Observed> {
    if endpoint.name == "Events" && request["after"] == "1" {
        http.follow(&path(endpoint), &json!({"after": "0"})).await?.next().await?.context("no first change")?;
    }
    let observed = send(http, endpoint, request, step).await?;
    if endpoint.service == "app" {
        wait_for_deployments(http).await?;
    }
    Ok(observed)
}

/// Apps are deployed in the background, and the next example would be refused while that lasts.
async fn wait_for_deployments(http: &Http) -> Result<()> {
    let deployed = tests::wait::until("apps to be deployed", Duration::from_secs(60), || async {
        let listed = http.call("/v1/app/List", &json!({})).await?.json()?;
        let apps = listed["services"].as_array().context("the reply has no list of apps")?;
        Ok(apps.iter().all(|app| app["status"] != "Deploying" && app["status"] != "Updating").then_some(()))
    });
    deployed.await
}

/// Returns every leaf value as text, by its path, except for TTLs.
pub fn leaves(value: &Value, at: String) -> BTreeMap<String, String> {
    match value {
        _ if at.ends_with("ttl") => BTreeMap::new(),
        Value::Object(fields) => fields.iter().flat_map(|(name, part)| leaves(part, format!("{at}/{name}"))).collect(),
        Value::Array(items) => {
            items.iter().enumerate().flat_map(|(n, part)| leaves(part, format!("{at}/{n}"))).collect()
        }
        Value::String(text) => [(at, text.clone())].into(),
        other => [(at, other.to_string())].into(),
    }
}

/// Maps the ids, tokens and cursors in the examples to those that the node actually returned.
#[derive(Default)]
pub struct ActualValues(BTreeMap<String, String>);

impl ActualValues {
    /// Records the values of a reply, and returns whether it equals the documented one.
    pub fn learn(&mut self, documented: &Value, observed: &Value) -> bool {
        let (documented, observed) = (leaves(documented, String::new()), leaves(observed, String::new()));
        let ids = documented.iter().filter(|(_, text)| text.len() >= 6);
        self.0.extend(ids.filter_map(|(at, text)| Some((text.clone(), observed.get(at)?.clone()))));
        documented == observed
    }

    pub fn substitute(&self, request: &Value) -> Value {
        match request {
            Value::Object(fields) => fields.iter().map(|(name, part)| (name.clone(), self.substitute(part))).collect(),
            Value::Array(items) => items.iter().map(|part| self.substitute(part)).collect(),
            Value::String(text) => json!(self.0.get(text).unwrap_or(text)),
            other => other.clone(),
        }
    }
}

/// Sends the request from a new account on both nodes, and compares the replies.
async fn intrude(nodes: &[Http; 2], endpoint: &Endpoint, request: &Value, step: usize) -> Result<()> {
    if PUBLIC.contains(&endpoint.id().as_str()) {
        return Ok(());
    }
    let name = format!("intruder-{:x}", rand::random::<u64>());
    let on_shared = send(&nodes[0].new_owner(&name).await?, endpoint, request, step).await?;
    let on_control = send(&nodes[1].new_owner(&name).await?, endpoint, request, step).await?;
    // Values are compared only for refusals and for reads of stored data. Created objects get different ids and times,
    // and a stateless endpoint has no data to leak.
    let is_fixed = !on_control.done || (endpoint.reads && endpoint.kind != Kind::Local);
    let paths = |observed: &Observed| leaves(&observed.body, String::new()).into_keys().collect::<Vec<_>>();
    let same =
        if is_fixed { on_shared == on_control } else { on_shared.done && paths(&on_shared) == paths(&on_control) };
    ensure!(
        same,
        "{} {request}:\non the owner's node: {on_shared:?}\non the control node: {on_control:?}",
        endpoint.id()
    );
    Ok(())
}

#[tokio::test]
async fn no_endpoint_reveals_or_changes_another_accounts_data() -> Result<()> {
    let start = async || {
        Setup::new(Verb::Start)?.arg("--public-url").arg("https://example.com").arg("--mail=outbox").start().await
    };
    let (mut shared, mut control) = (start().await?, start().await?);
    let nodes = [shared.caller(), control.caller()];
    // Deploy a function to get the JavaScript engine compiled. The nodes share their compiled code, so no example has
    // to wait for the compiler after this.
    nodes[0].deploy("first", "exports.first = () => ({})", json!({})).await?;
    let (owner, undisturbed) = (nodes[0].new_owner("owner").await?, nodes[1].new_owner("owner").await?);
    let (mut refused, mut tried, mut leaks) = (vec![], 0, vec![]);
    for (index, service) in services::all().into_iter().enumerate() {
        // Restart the nodes regularly. A node polls each account for minutes after its last call, and with thousands of
        // intruder accounts that would take most of the test's time.
        if index % 5 == 4 {
            for node in [&mut shared, &mut control] {
                node.stop().await?;
                node.restart().await?;
            }
        }
        let of = |name: &str| service.endpoints().find(|endpoint| endpoint.name == name && !endpoint.internal);
        let steps: Vec<_> =
            service.examples().iter().filter_map(|example| Some((of(example.endpoint)?, example))).collect();
        let covered: BTreeSet<_> = steps.iter().map(|(endpoint, _)| endpoint.name).collect();
        let is_built = |name: &str| !matches!(service.run(name), Some((_, sdk::runtime::Run::NotYet(_))));
        let missed = service.endpoints().filter(|e| !e.internal && is_built(e.name) && !covered.contains(e.name));
        let missed: Vec<_> = missed.map(Endpoint::id).collect();
        ensure!(missed.is_empty(), "these endpoints have no example: {missed:?}");
        let provider = tests::providers::RecordedProvider::start(&service).await?;
        for (provider, operator) in provider.iter().flat_map(|provider| nodes.iter().map(move |node| (provider, node)))
        {
            provider.configure(operator).await?;
        }
        let (mut real, mut results) = (ActualValues::default(), Vec::new());
        for (step, (endpoint, example)) in steps.iter().enumerate() {
            let request = real.substitute(&tests::examples::sent(endpoint, &example.request)?);
            leaks.extend(intrude(&nodes, endpoint, &request, step).await.err().map(|why| format!("{why:#}")));
            let observed = send_as_owner(&owner, endpoint, &request, step).await?;
            leaks.extend(intrude(&nodes, endpoint, &request, step).await.err().map(|why| format!("{why:#}")));
            results.push((real.learn(&example.response, &observed.body), observed));
        }
        let mut real = ActualValues::default();
        for (step, ((endpoint, example), (as_documented, observed))) in steps.iter().zip(results).enumerate() {
            let alone = send_as_owner(
                &undisturbed,
                endpoint,
                &real.substitute(&tests::examples::sent(endpoint, &example.request)?),
                step,
            )
            .await?;
            // Each cluster picks its own `wordle` word of the day, so one of the two may match the example by chance.
            let is_chance = endpoint.kind == Kind::Local || endpoint.service == "wordle";
            let is_fixed = real.learn(&example.response, &alone.body) && !is_chance;
            if observed.done != alone.done || is_fixed && !as_documented {
                leaks.push(format!("{}: got {observed:?}, but {alone:?} without intruders", endpoint.id()));
            }
            refused.extend((!observed.done).then(|| endpoint.id()));
            tried += 1;
        }
    }
    ensure!(leaks.is_empty(), "{}\nrefused examples, of {tried} tried: {refused:?}", leaks.join("\n"));
    ensure!(refused.len() * 10 <= tried, "too many of the {tried} examples were refused: {refused:?}");
    shared.check_no_panic()
}

#[tokio::test]
async fn a_stream_receives_only_its_own_accounts_items() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (ours, theirs) = (node.caller().new_account("ours").await?, node.caller().new_account("theirs").await?);
    for (subscribe, publish) in [("mq/Subscribe", "mq/Publish"), ("event/Consume", "event/Publish")] {
        let mut observed = ours.follow(&format!("/v1/{subscribe}"), &json!({"topic": "t"})).await?;
        for (http, from) in [(&theirs, "theirs"), (&ours, "ours")] {
            http.call(&format!("/v1/{publish}"), &json!({"topic": "t", "message": {"from": from}})).await?.done()?;
        }
        assert_eq!(observed.next().await?.context("the stream ended")?["message"]["from"], "ours", "{subscribe}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn an_insufficient_scope_is_rejected_at_every_endpoint() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (root, all) = (node.caller(), services::all());
    let (reader, writer) = (
        root.new_token("", &["*:read", "package:read"]).await?,
        root.new_token("", &["*:write", "package:write"]).await?,
    );
    for service in &all {
        let others: Vec<_> = all.iter().map(|other| other.name()).filter(|name| *name != service.name()).collect();
        let other_scopes = root.new_token("", &others).await?.token.unwrap_or_default();
        let other_scopes =
            client::Client::builder().node(node.listen().to_string()).token(other_scopes).connect().await?;
        // Every token may call `package.Describe`, which shows only what its scopes allow.
        for endpoint in service.endpoints().filter(|endpoint| !endpoint.internal && endpoint.id() != "package.describe")
        {
            let (may, may_not) = match endpoint.reads {
                _ if endpoint.name == "ExportPasswords" => (&root, &writer),
                _ if ["package.serve", "package.reply"].contains(&endpoint.id().as_str()) => (&root, &reader),
                true => (&reader, &writer),
                false => (&writer, &reader),
            };
            // The body is not an object, so an authorised call fails with 400 when it is parsed.
            assert_eq!(may.call(&path(endpoint), &json!(1)).await?.code, 400, "{}", endpoint.id());
            assert_eq!(may_not.call(&path(endpoint), &json!(1)).await?.code, 403, "{}", endpoint.id());
            let refused = other_scopes.call_json(endpoint.service, endpoint.name, &json!({})).await.unwrap_err();
            assert_eq!(refused.answer().context("no answer")?.reason, "insufficient_scope", "{}", endpoint.id());
        }
    }
    node.check_no_panic()
}
