//! Tests that code sends and receives the sizes that the endpoints allow, and that its retries get large replies again.

use super::{TIMEOUT, assert_error, node};
use anyhow::Result;
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use tests::http::Http;
use tests::{Setup, Verb, wait};
use tokio::net::TcpListener;

const SOURCE: &str = include_str!("large_replies.js");
const DIMENSIONS: usize = 1536;

type Counts = Arc<Mutex<BTreeMap<String, usize>>>;

/// Responds with how often its path has been requested, or with 100 vectors that depend on that number.
async fn answer(counts: Counts, request: hyper::Request<Incoming>) -> Result<hyper::Response<Full<Bytes>>> {
    let path = request.uri().path().to_string();
    request.into_body().collect().await?;
    let count = *counts.lock().unwrap().entry(path.clone()).and_modify(|count| *count += 1).or_insert(1);
    let item = format!(r#"{{"embedding":[{}]}}"#, vec![format!("{count}.0123456"); DIMENSIONS].join(","));
    let body = match path.as_str() {
        "/embeddings" => format!(r#"{{"data":[{}]}}"#, vec![item; 100].join(",")),
        _ => count.to_string(),
    };
    Ok(hyper::Response::new(Full::new(body.into())))
}

async fn start_model(http: &Http, counts: Counts) -> Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let counts = counts.clone();
            let service = hyper::service::service_fn(move |request| answer(counts.clone(), request));
            let server = hyper::server::conn::http1::Builder::new();
            tokio::spawn(server.serve_connection(hyper_util::rt::TokioIo::new(stream), service));
        }
    });
    call(http, "_/SetSetting", json!({"key": "ai.api", "value": url})).await?.done()?;
    Ok(url)
}

/// Calls with a deadline that leaves a busy machine time for megabytes.
async fn call(http: &Http, path: &str, body: Value) -> Result<tests::http::Reply> {
    Ok(http
        .send("POST", &format!("/v1/{path}"), &[("Commons-Timeout-Ms", "60000")], body.to_string().as_bytes())
        .await?)
}

#[tokio::test]
async fn the_largest_replies_arrive_if_they_fit_into_the_functions_memory() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    start_model(&http, Counts::default()).await?;
    let object = "AAAA".repeat(services::space::READ_BYTES_MAX as usize / 3) + "AAA=";
    call(&http, "space/Create", json!({"name": "largest", "object": object})).await?.done()?;
    let file = json!({"project": "p", "path": "largest", "content": "x".repeat(1 << 20)});
    call(&http, "file/Save", json!({ "file": file })).await?.done()?;
    // Each of these characters takes six bytes of JSON, so a full reply of `GetMany` has 24 MB.
    call(&http, "cache/Set", json!({"key": "escaped", "value": "\u{1}".repeat(1_000_000)})).await?.done()?;
    http.deploy("usual", SOURCE, json!({"entrypoint": "handle", "timeout": 60})).await?;
    http.deploy("small", SOURCE, json!({"entrypoint": "handle", "timeout": 60, "memory": 4})).await?;
    let run = async |name: &str, task: &str| {
        call(&http, "function/Call", json!({"name": name, "request": {"task": task}})).await?.json()
    };
    for (task, size) in [("embed", 100 * DIMENSIONS), ("space", object.len()), ("file", 1 << 20), ("cache", 4_000_000)]
    {
        assert_eq!(run("usual", task).await?["response"], json!({ "size": size }), "{task}");
    }
    assert_error(&run("small", "space").await?, "limit_exceeded", "its 4 MiB of memory");
    node.check_no_panic()
}

#[tokio::test]
async fn a_request_may_be_as_large_as_its_endpoint_allows() -> Result<()> {
    let node = Setup::new(Verb::Dev)?.start().await?;
    let http = node.caller();
    http.deploy("usual", SOURCE, json!({"entrypoint": "handle", "timeout": 60})).await?;
    let run =
        async |request: Value| call(&http, "function/Call", json!({"name": "usual", "request": request})).await?.json();
    assert_eq!(run(json!({"task": "attach", "bytes": 8_000_000})).await?["response"], json!({"size": 8_000_000}));
    // `email.Send` waits only a few seconds for the delivery.
    let delivered = || async {
        let outbox = call(&http, "email/Outbox", json!({})).await?.done()?;
        Ok(outbox["mails"].as_array().map(Vec::len).filter(|count| *count > 0))
    };
    assert_eq!(wait::until("the mail", TIMEOUT, delivered).await?, 1);
    let set = |bytes: usize| run(json!({"task": "set", "bytes": bytes}));
    assert_eq!(set(3 << 20).await?["response"], json!({"size": "too_large"}));
    assert_error(&set(13 << 20).await?, "limit_exceeded", "the JSON of a call");
    node.check_no_panic()
}

#[tokio::test]
async fn the_retry_of_a_call_a_trigger_or_a_step_gets_the_same_large_reply() -> Result<()> {
    let (node, counts) = (node().await?, Counts::default());
    let http = node.caller();
    let gate = start_model(&http, counts.clone()).await?;
    let input = |key: &str| json!({"task": "retried", "key": key, "gate": gate});
    http.deploy("embed", SOURCE, json!({"entrypoint": "handle", "topic": "texts"})).await?;
    call(&http, "workflow/Deploy", json!({ "source": SOURCE })).await?.done()?;
    let request = json!({"name": "embed", "request": input("call")});
    let first = http.call_with_id("/v1/function/Call", &request, "one").await?.json()?;
    assert_error(&first, "function_failed", "the first attempt fails");
    http.call_with_id("/v1/function/Call", &request, "one").await?.done()?;
    call(&http, "event/Publish", json!({"topic": "texts", "message": input("trigger")})).await?.done()?;
    call(&http, "workflow/Start", json!({"name": "run", "id": "one", "input": input("step")})).await?.done()?;
    let get =
        async |key: &str| anyhow::Ok(call(&http, "cache/Get", json!({ "key": key })).await?.done()?["value"].take());
    for key in ["call", "trigger", "step"] {
        let last =
            wait::until(key, TIMEOUT, || async { Ok(Some(get(key).await?).filter(|value| value != "")) }).await?;
        assert_eq!(last, get(&format!("{key} first")).await?, "{key}");
    }
    assert_eq!(json!(*counts.lock().unwrap()), json!({"/call": 2, "/embeddings": 3, "/step": 2, "/trigger": 2}));
    node.check_no_panic()
}
