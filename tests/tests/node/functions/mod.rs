//! Tests functions in the real engine: the forms of scripts, their APIs, and their calls of the catalogue.

mod actor_scripts;
mod checked_calls;
mod client;
mod composition;
mod end_users;
mod imports;
mod instances;
mod interruptions;
mod isolation;
mod journal;
mod large_replies;
mod late;
mod losses;
mod monitoring;
mod nodejs;
mod platform;
mod request_log;
mod requests;
mod retries;
mod saved_requests;
mod slow_steps;
mod streams;
mod transactions;
mod waiting_retries;
mod workflow_history;
mod workflows;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::time::Duration;
use tests::{Node, Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(120);

async fn node() -> Result<Node> {
    Setup::new(Verb::Start)?.arg("--groups").arg("2").arg("--outbound").arg("private").start().await
}

#[track_caller]
fn assert_error(error: &Value, reason: &str, expected: &str) {
    assert!(
        error["reason"] == reason && error["detail"].as_str().is_some_and(|text| text.contains(expected)),
        "{error}"
    );
}

#[tokio::test]
async fn every_script_format_runs_and_errors_include_the_line_number() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let forms = [
        ("js", "exports.form = (req, res) => { res.status(201).json({ n: req.body.n }) }"),
        ("nodejs16", "\u{feff}exports.other = (req, res) => setTimeout(() => res.send(req.body), 1) // end\r\n"),
        ("js", "#!/usr/bin/env node\nmodule.exports = async (req) => req.body"),
        ("js", "await 0;\nexport default { fetch: async (request) => Response.json(await request.json()) }"),
        ("ts", "enum N { One = 1 }\ninterface R { n: N }\nexport const form = (): R => ({ n: N.One } as R)"),
    ];
    for (runtime, source) in forms {
        http.deploy("form", source, json!({ "runtime": runtime })).await?;
        assert_eq!(http.invoke("form", json!({"n": 1})).await?, json!({"n": 1}), "{source}");
        http.function("Delete", json!({"name": "form"})).await?.done()?;
    }
    let broken = [
        ("js", "let a;\nlet b = = 2;", "function.js:2:"),
        ("js", "export default {\n\n  fetch( {\n", "function.js:"),
        ("ts", "let a: number;\nlet b: = 2;", "(2:"),
        ("js", "import fs from 'node:fs';\nexport default () => fs", "cannot import \"node:fs\""),
        ("js", "\nconst fs = require('fs');", "function.js:2:"),
        ("js", "exports.a = () => 1; exports.b = () => 2", "it exports a, b"),
    ];
    for (runtime, source, expected) in broken {
        let reply = http.function("Deploy", json!({"name": "form", "runtime": runtime, "source": source})).await?;
        assert_error(&reply.json()?, "bad_code", expected);
    }
    let source = "function inner() {\n  throw new RangeError('too far');\n}\nexports.fails = async (req, res) => {
        console.log('%s is %d', 'n', 1, { a: [1, new Map([[1, 2]])] }); if (req.body.throws) inner(); }";
    http.deploy("fails", source, json!({})).await?;
    let error = http.invoke("fails", json!({"throws": true})).await?;
    assert_error(&error, "function_failed", "RangeError: too far\n    at inner (function.js:2:");
    assert_error(&http.invoke("fails", json!({})).await?, "function_failed", "without a response");
    let logs = http.function("Logs", json!({"name": "fails"})).await?.text();
    assert!(logs.contains("n is 1 { a: [ 1, Map [ [ 1, 2 ] ] ] }") && logs.contains("too far"), "{logs}");
    node.check_no_panic()
}

#[tokio::test]
async fn the_web_apis_behave_as_in_nodejs() -> Result<()> {
    let node = node().await?;
    node.caller().deploy("observe", include_str!("web_apis.js"), json!({})).await?;
    // Made by: node -e 'require("./web_apis.js").observe().then((seen) => console.log(JSON.stringify(seen)))'
    let expected: Value = serde_json::from_str(include_str!("web_apis.json"))?;
    assert_eq!(node.caller().invoke("observe", json!({})).await?, expected);
    node.check_no_panic()
}

#[tokio::test]
async fn a_function_calls_services_within_its_scopes_and_a_retry_does_not_pay_twice() -> Result<()> {
    let node = node().await?;
    let acme = node.caller().new_account("acme").await?;
    let deployer = node.caller().new_token("acme", &["function", "wallet", "secret:read"]).await?;
    acme.call("/v1/secret/Set", &json!({"key": "greeting", "value": "hush"})).await?.done()?;
    let source = "exports.relay = async ({ body }) => {
        const times = Array.from({ length: body.times ?? 1 }, () => commons.call(body.service, body.endpoint, body.body));
        return Promise.all(times).then((all) => ({ ...all[0], env: process.env.A }), ({ code, detail }) => ({ code, detail })) }";
    let forged = json!({"name": "relay", "runtime": "js", "source": source, "context": {"scopes": ["admin"]}});
    assert_error(&deployer.function("Deploy", forged).await?.json()?, "unknown_field", "context");
    for (scopes, code) in [(json!(["db"]), 403), (json!(["admin"]), 400), (json!(["walet"]), 400)] {
        let request = json!({"name": "relay", "runtime": "js", "source": source, "scopes": scopes});
        assert_eq!(deployer.function("Deploy", request).await?.code, code, "{scopes}");
    }
    let function = deployer.deploy("relay", source, json!({"env_vars": {"A": "secret:greeting"}})).await?;
    assert_eq!(function["scopes"], json!(["function", "wallet", "secret:read"]));
    let credit =
        json!({"service": "wallet", "endpoint": "Credit", "times": 20, "body": {"amount": 5, "reference": "tip"}});
    for _ in 0..2 {
        let reply =
            acme.call_with_id("/v1/function/Call", &json!({"name": "relay", "request": credit}), "order-1").await?;
        assert_eq!(reply.done()?["response"]["env"], "hush", "{}", reply.text());
    }
    assert_eq!(acme.call("/v1/wallet/Balance", &json!({})).await?.done()?["balance"], "100");
    let visitor = acme.visitor();
    for _ in 0..2 {
        assert_eq!(visitor.call_with_id("/fn/relay", &credit, "order-1").await?.code, 200);
    }
    assert_eq!(acme.call("/v1/wallet/Balance", &json!({})).await?.done()?["balance"], "200");
    for (service, endpoint, code) in [("db", "ListTables", 403), ("_", "Nodes", 403), ("function", "Load", 404)] {
        let refused = acme.invoke("relay", json!({"service": service, "endpoint": endpoint})).await?;
        assert_eq!(refused["code"], code, "{refused}");
    }
    assert_eq!(node.caller().deploy("root", source, json!({})).await?["scopes"], json!(["*"]));
    node.check_no_panic()
}

#[tokio::test]
async fn the_public_url_is_sandboxed_and_fetch_reaches_another_server() -> Result<()> {
    let (node, other) = tokio::try_join!(node(), node())?;
    let source = "export default { async fetch(request, env) {
        if (request.url.endsWith('/relay')) return fetch(env.OTHER + '/healthz');
        if (request.url.endsWith('/form')) return new Response('<form>', { headers: { 'content-type': 'text/html' } });
        if (request.url.endsWith('/login')) return new Response('<form><input>', { headers: { 'content-type': 'text/html' } });
        const headers = { 'content-type': 'text/javascript', 'set-cookie': 'a=1', 'content-security-policy': '', 'x-own': 'yes' };
        const seen = [request.method, request.url, await request.text(), ...['cookie', 'authorization', 'commons-trigger'].map((name) => request.headers.get(name))];
        return new Response(JSON.stringify(seen), { status: 418, headers }) } }";
    let (http, env) = (node.caller(), json!({"OTHER": format!("http://{}", other.http())}));
    http.deploy("page", source, json!({ "env_vars": env })).await?;
    let sent = [("Host", "example.com"), ("Cookie", "b=2"), ("Commons-Trigger", "event")];
    let reply = http.send("PUT", "/fn/page/a/b?c=d", &sent, b"text").await?;
    assert_eq!(
        (reply.code, reply.json()?),
        (418, json!(["PUT", "http://example.com/a/b?c=d", "text", null, null, null]))
    );
    assert_eq!((reply.header("set-cookie"), reply.header("x-own")), (None, Some("yes")));
    assert_eq!(reply.header("content-type"), Some("text/plain; charset=utf-8"));
    assert!(reply.header("content-security-policy").context("no CSP header")?.starts_with("sandbox;"));
    assert_eq!(http.visit("/fn/page/relay", &[]).await?.text(), "ok\n");
    assert_eq!(http.visit("/fn/nothing", &[]).await?.code, 404);
    let form = http.visit("/fn/page/form", &[]).await?;
    let policy = form.header("content-security-policy").context("no CSP header")?;
    assert!(policy.starts_with("sandbox allow-forms; default-src 'none';") && policy.ends_with("form-action 'self'"));
    let login = http.visit("/fn/page/login", &[]).await?;
    assert!(login.header("content-security-policy").context("no CSP header")?.starts_with("sandbox;"));
    node.check_no_panic()
}

#[tokio::test]
async fn a_public_url_follows_its_id_to_another_account_at_once() -> Result<()> {
    let node = node().await?;
    let accounts = [node.caller().new_account("one").await?, node.caller().new_account("two").await?];
    let visitor = node.caller().visitor();
    for round in 0..6 {
        let owner = &accounts[round % 2];
        let source = format!("export default ({{ body }}) => [{round}, body]");
        assert_eq!(owner.deploy("shared", &source, json!({})).await?["id"], "shared");
        for n in 0..2 {
            assert_eq!(visitor.call("/fn/shared", &json!({"n": n})).await?.done()?, json!([round, {"n": n}]));
        }
        owner.function("Delete", json!({"name": "shared"})).await?.done()?;
        let is_free =
            || async { Ok((owner.function("Proxy", json!({"id": "shared"})).await?.code == 404).then_some(())) };
        wait::until("the release of the id", TIMEOUT, is_free).await?;
    }
    assert_eq!(visitor.call("/fn/shared", &json!({})).await?.code, 404);
    node.check_no_panic()
}

#[tokio::test]
async fn events_and_schedules_call_a_function() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let source = "exports.note = (req) => console.log(req.get('commons-trigger'), req.body.n ?? 'due')";
    http.deploy("note", source, json!({"topic": "orders", "schedule": "*/10 * * * * *"})).await?;
    let mut lines = http.follow("/v1/function/Tail", &json!({"name": "note"})).await?;
    http.call("/v1/event/Publish", &json!({"topic": "orders", "message": {"n": 7}})).await?.done()?;
    let mut missing = vec!["event 7", "schedule due"];
    while !missing.is_empty() {
        let line = tokio::time::timeout(TIMEOUT, lines.next()).await??.context("the stream ended early")?;
        missing.retain(|text| line["text"] != *text);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn quick_events_leave_the_backlog_while_a_slow_one_is_running() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let source =
        "exports.wait = async (req) => { if (req.body.ms) await new Promise((end) => setTimeout(end, req.body.ms)) }";
    http.deploy("wait", source, json!({"topic": "orders", "timeout": 900})).await?;
    let events = [0, 0, 0, 0, 0, 800_000].map(|ms| json!({"message": {"ms": ms}}));
    http.call("/v1/event/PublishBatch", &json!({"topic": "orders", "events": events})).await?.done()?;
    let has_one_left = || async {
        let backlog = http.function("Backlog", json!({"name": "wait"})).await?.done()?;
        Ok((backlog["events"] == "1").then_some(()))
    };
    wait::until("a backlog of only the slow event", TIMEOUT, has_one_left).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn the_command_line_deploys_a_wasi_command() -> Result<()> {
    let node = node().await?;
    let (http, address, token) = (node.caller(), node.listen().to_string(), node.token().context("no token")?);
    let deploy = |name: &str, code: &str| {
        let file = node.setup.folder().join(name);
        std::fs::write(&file, code)?;
        let file = file.display().to_string();
        tests::cli::commons(["--node", &address, "--token", &token, "function", "deploy", &file, "--timeout", "1"])
    };
    let output = deploy("Echo.WAT", include_str!("echo.wat"))?;
    assert!(output.out.starts_with("deployed echo, version 1\n"), "{}{}", output.out, output.err);
    for (code, expected) in
        [("(module", "does not compile"), ("(module)", "_start"), ("(component)", "incoming-handler")]
    {
        let output = deploy("echo.wat", code)?;
        assert!(output.code == Some(1) && output.err.contains(expected), "{}", output.err);
    }
    assert_eq!(http.invoke("echo", json!({"n": 1})).await?, json!({"n": 1}));
    assert_error(&http.invoke("echo", json!({"n": "a".repeat(100)})).await?, "time_limit", "1.0 s");
    let logged = || async { Ok(http.function("Logs", json!({"name": "echo"})).await?.text().find(r#"{\"n\":1}"#)) };
    wait::until("standard error in the log", TIMEOUT, logged).await?;
    node.check_no_panic()
}
