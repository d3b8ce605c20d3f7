//! A function has the time of its own `timeout`, and the retry of its call waits for it on any node.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::http::Http;
use tests::python::{Environment, output};
use tests::slow_server::SlowServer;
use tests::wait;
use tokio::task::JoinHandle;

const TIMEOUT: Duration = Duration::from_secs(120);
const ASK: &str = "exports.ask = async ({ body: { server, key, fails, inner } }) => {
    if (inner) return (await commons.function.call(inner)).response;
    if (server) await fetch(server, { method: 'POST', headers: { 'Idempotency-Key': key } });
    if (fails) throw new Error(`failure ${Math.random()}`);
    return { key, random: Math.random() } }";
const RELAY: &str = "export class Relay {
    state = {};
    ask(request) { this.call('function', 'Call', request, { reply: 'heard' }) }
    heard(reply) { this.state.reply = reply }
    reply() { return this.state.reply ?? null } }";

async fn cluster() -> Result<Cluster> {
    let outbound = |_, setup: tests::Setup| Ok(setup.arg("--outbound").arg("private"));
    let cluster = Cluster::start_with(Size { nodes: 3, groups: 2 }, None, outbound).await?;
    cluster.settled(TIMEOUT).await?;
    cluster.http(0).deploy("ask", ASK, json!({"timeout": 120})).await?;
    for node in 0..3 {
        assert_eq!(cluster.http(node).invoke("ask", json!({"key": "ready"})).await?["key"], "ready");
    }
    Ok(cluster)
}

fn request(server: &SlowServer, key: &str) -> Value {
    json!({"name": "ask", "request": {"server": server.url, "key": key, "fails": key == "fails"}})
}

fn start(http: Http, request: Value, id: &'static str) -> JoinHandle<Result<Value>> {
    tokio::spawn(async move { http.call_with_id("/v1/function/Call", &request, id).await?.json() })
}

#[tokio::test]
async fn a_retry_on_another_node_gets_the_running_attempts_result_or_replaces_a_lost_attempt() -> Result<()> {
    let mut cluster = cluster().await?;
    let server = SlowServer::start(Duration::ZERO, |body| body).await?;
    let both = |node| ["works", "fails"].map(|key| start(cluster.http(node), request(&server, key), key));
    let [success, failure] = both(0);
    server.until_open(2).await?;
    wait::pass(Duration::from_secs(2)).await;
    let [joined_success, joined_failure] = both(1);
    let other_body = start(cluster.http(2), request(&server, "other"), "works");
    // This is longer than a retry waits for a silent attempt.
    wait::pass(Duration::from_secs(4)).await;
    server.release();
    let (success, failure) = (success.await??, failure.await??);
    assert_eq!(json!(server.counts().seen), json!({"fails": 1, "works": 1}));
    assert_eq!(success["response"]["key"], "works", "{success}");
    assert_eq!(joined_success.await??, success);
    assert_eq!(failure["reason"], "function_failed", "{failure}");
    assert_eq!(joined_failure.await??["detail"], failure["detail"]);
    assert_eq!(other_body.await??["reason"], "request_id_reused");
    start(cluster.http(1), request(&server, "fails"), "fails").await??;
    assert_eq!(server.counts().seen["fails"], 2, "a retry after a failure runs the code again");

    let server = SlowServer::start(Duration::ZERO, |body| body).await?;
    let lost = start(cluster.http(0), request(&server, "lost"), "lost");
    server.until_open(1).await?;
    wait::pass(Duration::from_secs(1)).await;
    cluster.nodes[0].kill()?;
    assert!(lost.await?.is_err());
    server.release();
    let retry =
        || async { Ok(start(cluster.http(1), request(&server, "lost"), "lost").await??.get("response").cloned()) };
    assert_eq!(wait::until("the retry's response", TIMEOUT / 4, retry).await?["key"], "lost");
    cluster.check_no_panic()
}

/// Lets each kind of caller wait for a function that takes `time`. Those whose keys begin with `hasty` allow less.
async fn check_callers(time: Duration, timeout: Option<Duration>) -> Result<()> {
    let (python, cluster) = (Environment::new()?, cluster().await?);
    let (http, token) = (cluster.http(0), cluster.nodes[0].token().context("no token")?);
    let server = SlowServer::start(time, |body| body).await?;
    server.release();
    http.call_compiled("/v1/actor/Deploy", json!({"source": RELAY})).await?.done()?;
    let actor = async |method: &str, args: Value| {
        let call = json!({"class": "Relay", "key": "one", "method": method, "args": args});
        anyhow::Ok(http.call("/v1/actor/Call", &call).await?.done()?["result"].take())
    };
    actor("ask", request(&server, "actor")).await?;

    let root = std::env::var_os("CARGO_MANIFEST_DIR").context("not run by cargo")?;
    let urls = format!("http://{},http://{}", cluster.nodes[0].http(), cluster.nodes[1].http());
    let (mut javascript, mut python) = (Command::new("node"), python.program("slow_function.py"));
    javascript.arg(Path::new(&root).join("clients/npm/slow_function.mjs"));
    for program in [&mut javascript, &mut python] {
        program.args([&urls, &token, &server.url]).args(timeout.map(|timeout| timeout.as_millis().to_string()));
    }
    let mut cli = Command::new(tests::binary::commons()?);
    cli.args(["--node", &cluster.nodes[0].listen().to_string(), "--token", &token, "function", "call", "ask"]);
    cli.arg(request(&server, "cli")["request"].to_string());
    let programs =
        [javascript, python, cli].map(|mut program| tokio::task::spawn_blocking(move || output(&mut program)));
    let nested = start(http.clone(), json!({"name": "ask", "request": {"inner": request(&server, "nested")}}), "http");

    let client = client::Client::builder().node(cluster.nodes[0].listen().to_string()).token(&token).connect().await?;
    let ask =
        async |client: client::Client, key: &str| client.call_json("function", "Call", &request(&server, key)).await;
    let (patient, hasty, default) = tokio::join!(
        ask(client.with_deadline(TIMEOUT), "rust"),
        ask(client.with_deadline(Duration::from_secs(6)), "hasty-rust"),
        ask(client.with_request_id("default"), "default"),
    );
    assert_eq!(patient?["response"]["key"], "rust");
    assert!(hasty.is_err() && default.is_err());
    assert_eq!(ask(client.with_request_id("default"), "default").await?["response"]["key"], "default");
    for program in programs {
        program.await??;
    }
    assert_eq!(nested.await??["response"]["key"], "nested");
    let heard = || async { Ok(Some(actor("reply", Value::Null).await?).filter(|reply| !reply.is_null())) };
    assert_eq!(wait::until("the actor's reply", TIMEOUT, heard).await?["result"]["response"]["key"], "actor");
    let counts = server.counts();
    for key in ["javascript", "python", "cli", "rust", "default", "nested", "actor"] {
        assert_eq!(counts.seen[key], 1, "{key}");
    }
    for key in ["hasty-javascript", "hasty-python", "hasty-rust"] {
        assert_eq!(counts.cut.iter().filter(|cut| *cut == key).count(), counts.seen[key], "{key}");
    }
    cluster.check_no_panic()
}

#[tokio::test]
async fn a_function_outlasts_a_clients_try_but_not_an_explicit_deadline() -> Result<()> {
    check_callers(Duration::from_secs(16), None).await
}

#[tokio::test]
async fn every_caller_can_wait_for_more_than_a_minute() -> Result<()> {
    check_callers(Duration::from_secs(62), Some(Duration::from_secs(100))).await
}
