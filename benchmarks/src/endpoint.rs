//! Compares a project's endpoint that reads one record through `asUser` with a function that reads it as the account.
//!
//! The same user calls both over HTTP, without a request id. The CPU time is that of the node and its script engine.

use crate::Bench;
use crate::machine::CpuTime;
use crate::processes::until;
use crate::report::{Figure, figure, median};
use crate::stores::{Commons, Http, records};
use anyhow::{Result, ensure};
use futures::future::try_join_all;
use serde_json::{Value, json};
use std::path::Path;
use std::time::{Duration, Instant};

const CONNECTIONS: usize = 16;
const FUNCTION: &str = r#"export default async ({ body: { id } }) =>
  ({ found: (await commons.db.get({ table: "app/tasks", id })).record.id });"#;
const ENDPOINT: &str = r#"export const Show = async ({ id }, { asUser }) =>
  ({ found: (await asUser.db.get({ table: "app/tasks", id })).record.id });"#;

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start(bench, binary, 1).await?;
    let access_token = deploy(&ours).await?;
    let pids = ours.nodes[0].process.family();
    let micros_per_call = async |path: &str, request: Value| {
        let (began, before) = (Instant::now(), CpuTime::together(&pids));
        let caller = async || {
            let (mut http, mut calls) = (Http::connect(ours.nodes[0].http, &access_token).await?, 0);
            while began.elapsed() < bench.args.round {
                let reply = str::from_utf8(http.post(format_args!("{path}"), format_args!("{request}")).await?)?;
                ensure!(reply.contains(r#""found":"t0""#), "{path} answered {reply}");
                calls += 1;
            }
            anyhow::Ok(calls)
        };
        let calls: u32 = try_join_all((0..CONNECTIONS).map(|_| caller())).await?.into_iter().sum();
        anyhow::Ok(CpuTime::together(&pids).since(before).all().as_secs_f64() * 1e6 / f64::from(calls))
    };
    let (mut endpoint, mut function) = (vec![], vec![]);
    for _ in 0..=bench.args.rounds {
        endpoint.push(micros_per_call("/v1/app-api/Show", json!({"id": "t0"})).await?);
        function.push(micros_per_call("/v1/function/Call", json!({"name": "show", "request": {"id": "t0"}})).await?);
    }
    // The first round warms the node up.
    let (endpoint, function) = (median(endpoint.split_off(1)), median(function.split_off(1)));
    let ratio =
        figure("endpoint", "× CPU time of a read through asUser, relative to a function's", endpoint / function);
    Ok(vec![
        Figure { target: Some((1.2, 1.2)), ..ratio },
        figure("endpoint", "µs of CPU time for a call of the endpoint", endpoint),
        figure("endpoint", "µs of CPU time for a call of the function", function),
    ])
}

/// Makes the calls of a push, and returns the access token of the user who owns the record.
async fn deploy(ours: &Commons) -> Result<String> {
    let client = ours.client(&ours.token).await?.with_deadline(Duration::from_secs(60));
    client.call_json("_", "SetSetting", &json!({"key": "end_users.calls_per_second", "value": "0"})).await?;
    let ann = json!({"email": "ann@example.com", "password": "a long password"});
    let ann = client.call_json("user", "SignUp", &ann).await?;
    let schema = json!({"database": "app", "tables": {"tasks": {"rules": {"read": "owner == $user"}}}});
    client.call_json("db", "SetSchema", &schema).await?;
    let record = records::task(ann["user"]["id"].as_str().unwrap_or_default(), 0);
    client.call_json("db", "Create", &json!({"table": "app/tasks", "id": "t0", "record": record})).await?;
    let function =
        json!({"name": "show", "runtime": "js", "source": FUNCTION, "scopes": ["db:read"], "end_users": true});
    // The first deployment waits for the engine to be compiled.
    until(async || Ok(client.call_json("function", "Deploy", &function).await?)).await?;
    let with_text = |field: &str| json!({"required": [field], "properties": {field: {"type": "string"}}});
    let show = json!({"end_users": true, "reads": true, "request": with_text("id"), "response": with_text("found")});
    let api = json!({"name": "app-api", "project": true, "interface": {"endpoints": {"Show": show}}});
    let main = json!({
        "name": "commons-api-app-api", "entrypoint": "commons:endpoints", "runtime": "js", "private": true,
        "source": ENDPOINT, "scopes": ["db:read"], "env_vars": {"COMMONS_ENDPOINTS": "Show"},
    });
    client.call_json("package", "Prepare", &api).await?;
    client.call_json("function", "Deploy", &main).await?;
    client.call_json("package", "Activate", &json!({"name": "app-api", "interface": api["interface"]})).await?;
    Ok(ann["access_token"].as_str().unwrap_or_default().into())
}
