//! Sends every public endpoint an unknown field and its empty targets, as each kind of sender.
//!
//! The requests are generated from the declarations of the services, so a new endpoint is covered automatically.

use anyhow::{Context, Result, ensure};
use client::Client;
use sdk::{Audience, Endpoint, Kind, Service};
use serde_json::{Map, Value, json};
use tests::http::Http;
use tests::{Node, Setup, Verb};
use wire::endpoint::property::Property;

const UNKNOWN: &str = "no_such_field";
/// How deep nested objects are followed. A type can contain itself.
const DEPTH_MAX: usize = 3;

/// A request that must be refused.
struct Case {
    endpoint: Endpoint,
    /// The end users to whom the endpoint is open.
    audience: Option<Audience>,
    request: Value,
    reason: &'static str,
    /// A part of the refusal's detail.
    detail: String,
}

impl Case {
    /// Checks the error that a sender got. One who may not call the endpoint at all is told that instead.
    fn check(&self, error: &Value, may_call: bool) -> Result<()> {
        let has_detail = error["detail"].as_str().is_some_and(|detail| detail.contains(&self.detail));
        let is_refused = error["code"] == 400 && error["reason"] == self.reason && has_detail;
        let is_denied = !may_call && (error["code"] == 401 || error["code"] == 403);
        let what = format!("{} {}", self.endpoint.id(), self.request);
        ensure!((is_refused || is_denied) && error["outcome"] == "not_run", "{what}: {error}");
        Ok(())
    }
}

/// Returns each field of a schema with its name, as a request that sets only that field to `value`. Each object also
/// gets the field [`UNKNOWN`].
fn requests(root: &Value, schema: &Value, value: &Value, depth: usize) -> Vec<(String, Value)> {
    if let Some(name) = schema["$ref"].as_str() {
        return requests(root, root.pointer(&name[1..]).expect("the reference resolves"), value, depth);
    }
    if let Some(optional) = schema["anyOf"].get(0) {
        return requests(root, optional, value, depth);
    }
    if let Some(item) = schema.get("items") {
        return requests(root, item, value, depth).into_iter().map(|(name, item)| (name, json!([item]))).collect();
    }
    let is_map = schema.get("additionalProperties").is_some_and(|values| *values != false);
    if schema["type"] != "object" || is_map || depth == DEPTH_MAX {
        return vec![];
    }
    let mut all = vec![(UNKNOWN.to_string(), json!({UNKNOWN: value}))];
    for (name, field) in schema["properties"].as_object().unwrap_or(&Map::new()) {
        all.push((name.clone(), json!({name: value})));
        let nested = requests(root, field, value, depth + 1);
        all.extend(nested.into_iter().map(|(inner, request)| (inner, json!({name: request}))));
    }
    all
}

fn cases_of(service: &Service, endpoint: &Endpoint) -> Vec<Case> {
    let (schema, audience) = ((endpoint.request)(), service.user_entry(endpoint.name).map(|entry| entry.audience));
    let mut cases = vec![];
    for value in [json!(""), Value::Null] {
        for (field, request) in requests(&schema, &schema, &value, 0) {
            let (reason, detail) = match endpoint.target(&field) {
                Some(reason) => (reason.word, format!("{field}: must not be null or empty")),
                None if field == UNKNOWN && !value.is_null() => ("unknown_field", UNKNOWN.into()),
                None => continue,
            };
            cases.push(Case { endpoint: endpoint.clone(), audience, request, reason, detail });
        }
    }
    assert!(cases.iter().any(|case| case.reason == "unknown_field"), "{} takes no object", endpoint.id());
    cases
}

fn cases() -> Vec<Case> {
    let mut cases = vec![];
    for service in services::all() {
        for endpoint in service.endpoints().filter(|endpoint| !endpoint.internal) {
            cases.extend(cases_of(&service, endpoint));
        }
    }
    let targets = cases.iter().filter(|case| case.reason != "unknown_field").count();
    assert!(cases.len() >= 600 && targets >= 150, "found {} cases, of which {targets} are targets", cases.len());
    cases
}

async fn node() -> Result<Node> {
    Setup::new(Verb::Start)?.arg("--groups=1").arg("--outbound=off").start().await
}

fn check_all(results: Vec<Result<()>>) -> Result<()> {
    let failures: Vec<String> = results.into_iter().filter_map(Result::err).map(|why| why.to_string()).collect();
    ensure!(failures.is_empty(), "{}", failures.join("\n"));
    Ok(())
}

/// Sends every case over HTTP and over RPC.
async fn check_token(node: &Node, http: &Http, may_call: fn(&Case) -> bool) -> Result<()> {
    let token = http.token.as_ref().context("the sender has no token")?;
    let client = Client::builder().node(node.listen().to_string()).token(token).connect().await?;
    let mut results = vec![];
    for case in cases() {
        let (service, name) = (case.endpoint.service, case.endpoint.name);
        let reply = http.call(&format!("/v1/{service}/{name}"), &case.request).await?;
        results.push(case.check(&reply.json()?, may_call(&case)));
        let error = match case.endpoint.kind {
            Kind::Stream => client.stream_json(service, name, &case.request).await.err(),
            _ => client.call_json(service, name, &case.request).await.err(),
        };
        results.push(case.check(&json!(error.as_ref().and_then(|error| error.answer())), may_call(&case)));
    }
    check_all(results)
}

#[tokio::test]
async fn the_cluster_token_and_an_accounts_token_are_refused() -> Result<()> {
    let node = node().await?;
    check_token(&node, &node.caller(), |_| true).await?;
    let owner = node.caller().new_owner("acme").await?;
    check_token(&node, &owner, |case| !case.endpoint.has(Property::NeedsAdmin)).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_publishable_token_and_an_access_token_are_refused() -> Result<()> {
    let node = node().await?;
    let operator = node.caller();
    let with_token = |secret: &Value| Http::new(operator.at, secret.as_str().map(String::from));
    let page = with_token(&operator.call_account("CreatePublishableToken", json!({"scopes": ["*"]})).await?["secret"]);
    check_token(&node, &page, |case| case.audience.is_some_and(|audience| audience != Audience::SignedIn)).await?;
    let user = json!({"email": "ada@example.com", "password": "a long and rare password"});
    let signed_up = page.call("/v1/user/SignUp", &user).await?.done()?;
    check_token(&node, &with_token(&signed_up["access_token"]), |case| case.audience.is_some()).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn deployed_code_is_refused() -> Result<()> {
    const SOURCE: &str = "export default async ({ body }) => {
        const errors = [];
        for (const [isStream, ...call] of body.calls) {
            try {
                if (isStream) for await (const item of await commons.stream(...call)) break;
                else await commons.call(...call);
                errors.push(null);
            } catch ({ code, reason, detail, outcome }) {
                errors.push({ code, reason, detail, outcome });
            }
        }
        return { errors };
    }";
    let node = node().await?;
    let http = node.caller();
    http.deploy("relay", SOURCE, json!({"scopes": ["*"]})).await?;
    let mut results = vec![];
    for some in cases().chunks(100) {
        let call = |Case { endpoint, request, .. }: &Case| {
            json!([endpoint.kind == Kind::Stream, endpoint.service, endpoint.name, request])
        };
        let reply = http.invoke("relay", json!({"calls": some.iter().map(call).collect::<Value>()})).await?;
        ensure!(reply["errors"].is_array(), "{reply}");
        for (at, case) in some.iter().enumerate() {
            let may_call = !case.endpoint.has(Property::NeedsAdmin) && !case.endpoint.has(Property::ManagesPackages);
            results.push(case.check(&reply["errors"][at], may_call));
        }
    }
    check_all(results)?;
    node.check_no_panic()
}

/// Most keys are not declared as targets, because their limits or their handlers refuse empty text.
#[tokio::test]
async fn an_empty_key_addresses_no_entity() -> Result<()> {
    let node = node().await?;
    let mut results = vec![];
    for service in sdk::describe::describe(&services::all()) {
        for endpoint in &service.endpoints {
            let field = endpoint.key.strip_suffix(r#" or "default""#).unwrap_or(&endpoint.key);
            let is_text = endpoint.request["properties"][field]["type"] == "string";
            // As in M3O, the empty name is that of a project like any other.
            let is_target = is_text && (service.name.as_str(), field) != ("file", "project");
            let Some(example) = endpoint.examples.first().filter(|_| is_target) else { continue };
            let mut request = example.request.clone();
            request[field] = "".into();
            let path = format!("/v1/{}/{}", service.name, endpoint.name);
            let reply = node.caller().call(&path, &request).await?;
            let accepted = || anyhow::anyhow!("{path} {request}: {}", reply.text());
            results.push(if matches!(reply.code, 400 | 404) { Ok(()) } else { Err(accepted()) });
        }
    }
    assert!(results.len() >= 100, "found only {} endpoints with a key", results.len());
    check_all(results)?;
    node.check_no_panic()
}
