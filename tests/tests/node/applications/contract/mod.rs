//! A node, `commons test` and the SDK's sandbox each dispatch calls themselves. These cases keep them alike.
//!
//! A call in `cases.json` is an endpoint, a body, a request id or "", and the expected fields of its reply or error.

use anyhow::{Result, ensure};
use sdk::runtime::Caller;
use sdk::{Sandbox, Service};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tests::applications::check_passes;
use tests::place::TempDir;
use tests::{Setup, Verb};
use wire::coerce::Coercer;

const CASES: &str = include_str!("cases.json");

type Call = (String, Value, String, BTreeMap<String, Value>);

async fn check(send: impl AsyncFn(&str, &str, Value, &str) -> Result<Value>) -> Result<()> {
    let mut differences = vec![];
    for (title, calls) in serde_json::from_str::<BTreeMap<String, Vec<Call>>>(CASES)? {
        for (name, body, id, expected) in calls {
            let (service, endpoint) = name.split_once('.').unwrap_or_default();
            let answer = send(service, endpoint, body, &id).await?;
            if expected.iter().any(|(path, value)| answer.pointer(&format!("/{path}")).unwrap_or(&Value::Null) != value)
            {
                differences.push(format!("{title}: {name}: expected {}, but got {answer}", json!(expected)));
            }
        }
    }
    ensure!(differences.is_empty(), "{}", differences.join("\n"));
    Ok(())
}

#[tokio::test]
async fn a_node_keeps_the_contract() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--groups").arg("4").start().await?;
    let http = node.caller();
    check(async |service: &str, endpoint: &str, body: Value, id: &str| {
        let path = format!("/v1/{service}/{endpoint}");
        let reply =
            if id.is_empty() { http.call(&path, &body).await? } else { http.call_with_id(&path, &body, id).await? };
        reply.json()
    })
    .await
}

#[test]
fn commons_test_keeps_the_contract() -> Result<()> {
    let (project, test) = (TempDir::new()?, include_str!("cases.test.js"));
    std::fs::write(project.path().join("commons.toml"), "name = \"contract\"\n")?;
    std::fs::write(project.path().join("cases.test.js"), format!("const CASES = {CASES};\n{test}"))?;
    check_passes(project.path(), 1)
}

#[tokio::test]
async fn the_sandbox_keeps_the_contract() -> Result<()> {
    let start = |service: Service| (service.name(), (Sandbox::new(service.clone()), service));
    let all: BTreeMap<_, _> = services::all().into_iter().map(start).collect();
    check(async |service: &str, endpoint: &str, body: Value, id: &str| {
        let (sandbox, service) = &all[service];
        let result = match service.public_endpoint(endpoint).filter(|_| !id.is_empty()) {
            None => sandbox.call_json(endpoint, body),
            Some(endpoint) => call_under(sandbox, endpoint, body, id).await,
        };
        Ok(result.unwrap_or_else(|error| json!(error)))
    })
    .await
}

async fn call_under(sandbox: &Sandbox, endpoint: &wire::Endpoint, body: Value, id: &str) -> sdk::Result<Value> {
    let body = endpoint.read_json(body)?;
    let reply = sandbox.under(id).call(endpoint.clone(), body.into()).await?;
    Ok(Coercer::of(&(endpoint.response)()).render((endpoint.response_to_json)(&reply)?))
}
