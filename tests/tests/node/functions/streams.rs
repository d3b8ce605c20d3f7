//! Tests streamed bodies, `commons.stream`, the options of `fetch`, and responses that are sent before the function
//! ends.

use super::{TIMEOUT, assert_error, node};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use tests::http::Http;
use tests::{Node, wait};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const SOURCE: &str = include_str!("streams.js");

async fn deploy(node: &Node, other: &Node, mut options: Value) -> Result<Value> {
    options["env_vars"] = json!({ "OTHER": format!("http://{}/fn/flow", other.http()) });
    options["scopes"] = json!(["mq", "cache"]);
    node.caller().deploy("flow", SOURCE, options).await
}

async fn wait_for_log(http: &Http, expected: &str) -> Result<()> {
    let found = || async { Ok(http.function("Logs", json!({"name": "flow"})).await?.text().find(expected)) };
    wait::until(expected, TIMEOUT, found).await.map(drop)
}

async fn wait_for_note(http: &Http, key: &str) -> Result<()> {
    let found = || async { Ok(http.call("/v1/cache/Get", &json!({ "key": key })).await?.text().find("noted")) };
    wait::until(key, TIMEOUT, found).await.map(drop)
}

async fn publish(http: &Http, topic: &str, n: u32) -> Result<()> {
    http.call("/v1/mq/Publish", &json!({"topic": topic, "message": {"n": n}})).await?.done().map(drop)
}

#[tokio::test]
async fn bodies_are_relayed_as_they_arrive_and_may_exceed_the_memory_limit() -> Result<()> {
    let (node, other) = tokio::try_join!(node(), node())?;
    tokio::try_join!(deploy(&node, &other, json!({"memory": 16})), deploy(&other, &other, json!({"memory": 16})))?;
    let http = node.caller();
    let mut lines = http.follow("/fn/flow/relay?/items", &json!({})).await?;
    for n in [1, 2] {
        publish(&other.caller(), "words", n).await?;
        assert_eq!(lines.next().await?, Some(json!({ "n": n })));
    }
    drop(lines);
    wait_for_note(&other.caller(), "left").await?;

    let body: Vec<u8> = (0..=250).cycle().take(20 << 20).collect();
    let sum: u64 = body.iter().step_by(4099).map(|&byte| u64::from(byte)).sum();
    let counted = http.send("PUT", "/fn/flow/relay?/count", &[], &body).await?.done()?;
    assert_eq!(counted, json!({"bytes": body.len(), "sum": sum, "length": body.len().to_string()}));

    let expected = json!({
        "followed": ["/address", true, "127.0.0.1"],
        "manual": ["/moved", 302, "address"],
        "refused": "TypeError",
        "aborted": ["AbortError", "TimeoutError"],
        "forbidden": 403,
    });
    assert_eq!(http.invoke("flow", json!({"route": "fetches"})).await?, expected);
    http.invoke("flow", json!({"route": "unawaited"})).await?;
    assert_eq!(other.caller().call("/v1/cache/Get", &json!({"key": "fetches"})).await?.done()?["value"], "20");

    // A retried upload is recognised by the start of its body, with or without chunked encoding.
    let upload = "a".repeat(2 << 20);
    let head = "PUT /fn/flow/counted HTTP/1.1\r\nHost: a\r\nConnection: close\r\nIdempotency-Key: k\r\n";
    let whole = |body: &str| format!("{head}Content-Length: {}\r\n\r\n{body}", body.len());
    let chunked = format!("{head}Transfer-Encoding: chunked\r\n\r\n{:x}\r\n{upload}\r\n0\r\n\r\n", upload.len());
    for (request, count) in [(whole(&upload), "1"), (chunked, "1"), (whole(&upload.to_uppercase()), "2")] {
        assert_eq!(http.raw(request.as_bytes()).await?.done()?["value"], count);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn limits_apply_to_streams_and_a_failed_stream_is_aborted() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    // A busy machine needs more than the default time limit to reach the limit on bytes.
    deploy(&node, &node, json!({"memory": 16, "timeout": 300})).await?;
    assert_error(&http.invoke("flow", json!({"route": "endless"})).await?, "limit_exceeded", "the response is longer");
    let open = async |route: &str| {
        let mut socket = TcpStream::connect(node.http()).await?;
        let head = format!("GET /fn/flow/{route} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
        socket.write_all(head.as_bytes()).await.map(|()| socket)
    };
    let bytes = tokio::io::copy(&mut open("endless").await?, &mut tokio::io::sink()).await?;
    assert_eq!((bytes + (1 << 19)) >> 20, 128);
    wait_for_log(&http, "streamed more than 128 MiB").await?;
    let mut broken = http.follow("/fn/flow/breaks", &json!({})).await?;
    assert_eq!(broken.next().await?, Some(json!(1)));
    assert!(broken.next().await.is_err());
    wait_for_log(&http, "TypeError").await?;

    for (route, seconds) in [("endless", 1), ("spins", 2)] {
        http.function("Update", json!({"name": "flow", "timeout": seconds})).await?.done()?;
        let mut stalled = open(route).await?;
        stalled.read_u8().await?;
        wait_for_log(&http, &format!("time limit of {seconds}.0 s")).await?;
    }
    node.check_no_panic()
}

#[tokio::test]
async fn only_respond_early_sends_a_response_early_and_a_stream_without_effects_is_not_stored() -> Result<()> {
    let node = node().await?;
    let (http, none) = (node.caller(), json!({}));
    assert_eq!(deploy(&node, &node, json!({"respond_early": true})).await?["respond_early"], true);
    let early = http.call_with_id("/fn/flow/later", &none, "one").await?.done()?;
    assert_eq!(http.call_with_id("/fn/flow/later", &none, "one").await?.done()?, early);
    publish(&http, "go", 1).await?;
    wait_for_log(&http, "went on").await?;
    let ticket = async || http.call_with_id("/fn/flow/ticket", &none, "two").await?.done();
    assert_ne!(ticket().await?, ticket().await?);

    // `function.Call` waits for the function to end even with `respond_early`. The public URL waits once that option is
    // turned off.
    let call = json!({"name": "flow", "request": {"route": "later"}});
    for (path, body, runs) in [("/v1/function/Call", &call, 2), ("/fn/flow/later", &none, 3)] {
        http.call("/v1/cache/Delete", &json!({"key": "waiting"})).await?.done()?;
        let responded = async {
            http.call(path, body).await?.done()?;
            http.function("Logs", json!({"name": "flow"})).await
        };
        let released = async { wait_for_note(&http, "waiting").await.and(publish(&http, "go", 1).await) };
        assert_eq!(tokio::try_join!(responded, released)?.0.text().matches("went on").count(), runs);
        http.function("Update", json!({"name": "flow", "respond_early": false})).await?.done()?;
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_handler_with_req_and_res_gets_whole_bodies_and_its_status_reaches_the_caller() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let source = "exports.whole = (req, res) => res.status(req.body.status ?? 200).json({ body: req.body, ip: req.get('commons-client-ip') })";
    http.deploy("whole", source, json!({})).await?;
    let headers = [("Content-Type", "application/x-ndjson"), ("Commons-Client-Ip", "192.0.2.1")];
    let seen = http.send("POST", "/fn/whole", &headers, b"{}\n{}\n").await?.done()?;
    assert_eq!(seen, json!({"body": "{}\n{}\n", "ip": "127.0.0.1"}));
    let refused = http.send("POST", "/fn/whole", &[], &vec![b'a'; (1 << 20) + 1]).await?;
    assert_eq!((refused.code, &refused.json()?["code"]), (413, &json!(413)));
    let head = "POST /fn/whole HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Type: text/plain\r\nTransfer-Encoding: chunked\r\n\r\n";
    for (bytes, code) in [(9, 200), ((1 << 20) + 1, 413)] {
        let request = format!("{head}{bytes:x}\r\n{}\r\n0\r\n\r\n", "a".repeat(bytes));
        assert_eq!(http.raw(request.as_bytes()).await?.code, code);
    }

    let reply = http.function("Call", json!({"name": "whole", "request": {"status": 409}, "any_status": true})).await?;
    assert_eq!(reply.done()?, json!({"status": 409, "response": {"body": {"status": 409}}}));
    assert_eq!(http.function("Call", json!({"name": "whole"})).await?.done()?, json!({"response": {"body": {}}}));
    assert_error(&http.invoke("whole", json!({"status": 409})).await?, "function_failed", "status 409");
    assert_eq!(http.invoke("whole", json!({"status": 409})).await?["failed_at"]["status"], 409);
    assert_error(&http.invoke("whole", json!({"status": 502})).await?, "function_failed", "status 502");
    let warnings = || async { Ok(Some(node.stderr().matches("failed call").count()).filter(|&count| count > 0)) };
    assert_eq!(wait::until("a warning", TIMEOUT, warnings).await?, 1);
    node.check_no_panic()
}

#[tokio::test]
async fn slow_top_level_code_shares_no_state_between_calls_and_stack_traces_use_source_maps() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let set = async |value: &str| http.call("/v1/secret/Set", &json!({"key": "k", "value": value})).await?.done();
    let tops = [
        ("key", "process.env.KEY"),
        ("random", "Math.random()"),
        ("clock", "performance.now()"),
        ("date", "Date.now()"),
    ];
    for (name, top) in tops {
        let source = format!(
            "const table = Array.from({{ length: 5e4 }}, (_, n) => n), top = {top};
            exports.run = () => ({{ top, length: table.push(0) }})"
        );
        set("old").await?;
        http.deploy(name, &source, json!({"env_vars": {"KEY": "secret:k"}})).await?;
        let mut seen = vec![];
        for value in ["old", "new", "new"] {
            set(value).await?;
            let response = http.invoke(name, json!({})).await?;
            assert_eq!(response["length"], 50_001, "{response}");
            seen.push(response["top"].clone());
        }
        assert!(if name == "key" { seen == ["old", "new", "new"] } else { seen[0] != seen[2] }, "{name}: {seen:?}");
    }

    // The map is {"version":3,"sources":["src/cart.ts"],"mappings":";AAMA"}.
    let source = "exports.run = () => {\n  console.log(new Error('logged')); throw new Error('thrown') }\n\
        //# sourceMappingURL=data:application/json;base64,\
        eyJ2ZXJzaW9uIjozLCJzb3VyY2VzIjpbInNyYy9jYXJ0LnRzIl0sIm1hcHBpbmdzIjoiO0FBTUEifQ==\n";
    http.deploy("mapped", source, json!({})).await?;
    assert_error(&http.invoke("mapped", json!({})).await?, "function_failed", "src/cart.ts:7:1");
    let logs = http.function("Logs", json!({"name": "mapped"})).await?.done()?;
    assert_eq!(logs["logs"].as_str().context("no logs")?.matches("src/cart.ts:7:1").count(), 2, "{logs}");
    node.check_no_panic()
}
