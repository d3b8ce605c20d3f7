//! Tests a node's telemetry (metrics, the slow-call log and exported spans), and what it must never contain.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::time::Duration;
use tests::http::Http;
use tests::{Setup, Verb, wait};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn metrics_count_calls_and_include_all_that_the_alerts_and_dashboard_use() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let http = node.caller();
    for endpoint in ["Debit", "Credit", "Credit", "MadeUp"] {
        http.call(&format!("/v1/wallet/{endpoint}"), &json!({"amount": 5, "reference": "tip"})).await?;
    }
    // The metric for the age of the last backup exists only after a backup has been made.
    let (listen, token, folder) = (node.listen().to_string(), node.token().context("no token")?, node.path("backups"));
    let to = folder.to_str().context("the path is not UTF-8")?;
    let backup = tests::cli::commons(["--node", &listen, "--token", &token, "backup", "create", "--to", to])?;
    assert_eq!(backup.code, Some(0), "{backup:?}");
    assert_eq!(Http::new(node.http(), None).get("/metrics").await?.code, 401);
    // On a busy machine, a scrape omits the metrics that take too long to collect.
    let reply = wait::until("a scrape with all metrics", TIMEOUT, || async {
        let reply = http.get("/metrics").await?;
        Ok(["commons_cluster_", "commons_outbox_", "commons_backup_age"]
            .iter()
            .all(|part| reply.text().contains(part))
            .then_some(reply))
    })
    .await?;
    assert!(reply.header("content-type").is_some_and(|media| media.starts_with("application/openmetrics-text")));
    let text = reply.text();
    for line in [
        r#"commons_calls_total{service="wallet",endpoint="Credit"} 2"#,
        r#"commons_call_duration_seconds_count{service="wallet",endpoint="Credit"} 2"#,
        r#"commons_call_errors_total{service="wallet",endpoint="Debit",code="400",reason="insufficient_credit"} 1"#,
        r#"commons_http_responses_total{code="401"} 1"#,
        "# EOF",
    ] {
        assert!(text.lines().any(|has| has == line), "the metrics lack {line}:\n{text}");
    }
    assert!(!text.contains("MadeUp"), "an unknown endpoint name must not create a metric series");
    let ops = [include_str!("../../../ops/alerts.yml"), include_str!("../../../ops/dashboard.json")].concat();
    let words = ops.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    for name in words.filter(|word| word.starts_with("commons_") || word.starts_with("process_")) {
        assert!(
            text.lines().any(|line| line.split(['{', ' ']).next() == Some(name)),
            "ops/ uses the metric {name}, which the node does not export"
        );
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_slow_call_is_logged_with_its_account_but_without_its_payload() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--slow-call-ms=0").start().await?;
    let root = node.caller();
    let alice = root.new_account("alice").await?;
    let call = async |endpoint: &str, body: Value| root.call(&format!("/v1/_/{endpoint}"), &body).await;
    alice
        .call_with_id("/v1/cache/Set", &json!({"key": "private-key", "value": "private-value"}), "order-17")
        .await?
        .done()?;

    let logs = call("Logs", json!({"account": "alice", "level": "warn", "contains": "order-17"})).await?.done()?;
    let fields = &logs["lines"][0]["fields"];
    assert_eq!(
        (&logs["lines"][0]["message"], &fields["endpoint"]),
        (&json!("slow call"), &json!("cache.Set")),
        "{logs}"
    );
    let trace = call("Trace", json!({"id": fields["trace"]})).await?.done()?;
    assert_eq!(trace["spans"][0]["attributes"]["request_id"], "order-17");
    assert_eq!(call("Traces", json!({"slow": true})).await?.done()?["spans"][0]["trace"], fields["trace"]);
    for other in [json!({"account": "bob"}), json!({"level": "error"}), json!({"contains": "order-18"})] {
        assert_eq!(call("Logs", other).await?.done()?["lines"], json!([]));
    }
    let all = [node.stderr(), trace.to_string(), root.get("/metrics").await?.text()].concat();
    assert!(!all.contains("private-") && !all.contains("cmn_"), "{all}");

    assert_eq!(alice.get("/metrics").await?.code, 403);
    for endpoint in ["Trace", "Traces", "Logs", "Top", "Metrics", "Jobs", "Timers", "Outbox"] {
        assert_eq!(alice.call(&format!("/v1/_/{endpoint}"), &json!({})).await?.code, 403, "{endpoint}");
    }
    for (endpoint, body, code) in [
        ("Trace", json!({"id": "ab"}), 400),
        ("Trace", json!({"id": "ab".repeat(16)}), 404),
        ("Traces", json!({"limit": 1001}), 400),
        ("Logs", json!({"level": "loud"}), 400),
        ("Logs", json!({"after": "noon"}), 400),
        ("Logs", json!({"node": 9}), 400),
    ] {
        assert_eq!(call(endpoint, body.clone()).await?.code, code, "{body}");
    }
    node.check_no_panic()
}

/// Accepts one request and answers it with `status`. Returns the request's headers and its spans.
async fn collect(listener: &TcpListener, status: u16) -> Result<(String, Value)> {
    let (mut stream, mut head) = (timeout(TIMEOUT, listener.accept()).await??.0, String::new());
    while !head.ends_with("\r\n\r\n") {
        head.push(stream.read_u8().await?.to_ascii_lowercase().into());
    }
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).context("no body length")?;
    let mut body = vec![0; length.parse()?];
    stream.read_exact(&mut body).await?;
    stream.write_all(format!("HTTP/1.1 {status} So\r\nContent-Length: 0\r\n\r\n").as_bytes()).await?;
    Ok((head, serde_json::from_slice::<Value>(&body)?["resourceSpans"][0]["scopeSpans"][0]["spans"].take()))
}

#[tokio::test]
async fn spans_reach_a_collector_that_was_busy_at_first() -> Result<()> {
    let collector = TcpListener::bind("127.0.0.1:0").await?;
    let setup = Setup::new(Verb::Start)?.arg(format!("--otlp-endpoint=http://{}", collector.local_addr()?));
    let node = setup
        .arg("--traces-per-second=0")
        .arg("--slow-call-ms=60000")
        .env("OTEL_EXPORTER_OTLP_HEADERS", "x-key=a%20b")
        .start()
        .await?;
    let call = async |id: u8, flags: &str| {
        let parent = format!("00-{id:032x}-00000000000000aa-{flags}");
        node.caller().send("POST", "/v1/helloworld/Call", &[("traceparent", &parent)], br#"{"name":"x"}"#).await?.done()
    };
    call(1, "00").await?;
    call(2, "01").await?;
    for status in [503, 200] {
        let (head, spans) = collect(&collector, status).await?;
        let span = &spans[0];
        assert!(head.starts_with("post /v1/traces ") && head.contains("x-key: a b"), "{head}");
        assert_eq!(span["traceId"], format!("{:032x}", 2), "only the sampled trace must be exported");
        assert_eq!((&span["name"], &span["parentSpanId"]), (&json!("helloworld.Call"), &json!("00000000000000aa")));
    }
    call(3, "01").await?;
    assert_eq!(
        collect(&collector, 200).await?.1[0]["traceId"],
        format!("{:032x}", 3),
        "an accepted span was sent again"
    );
    node.check_no_panic()
}

#[tokio::test]
async fn a_visit_is_exported_with_http_attributes_and_the_route_that_its_code_names() -> Result<()> {
    let collector = TcpListener::bind("127.0.0.1:0").await?;
    let setup = Setup::new(Verb::Start)?.arg(format!("--otlp-endpoint=http://{}", collector.local_addr()?));
    let node = setup.arg("--traces-per-second=0").start().await?;
    let source = "export default { fetch: ({ url }) =>
        new Response('', { status: 201, headers: url.includes('orders') ? { 'Commons-Route': '/orders/:id' } : {} }) }";
    let http = node.caller();
    http.deploy("shop", source, json!({})).await?;
    let described = http.call("/v1/function/Describe", &json!({"name": "shop"})).await?.done()?;
    let (_, id) = described["function"]["url"].as_str().and_then(|url| url.split_once("/fn/")).context("no URL")?;
    let parent = format!("00-{:032x}-00000000000000aa-01", 1);
    for (path, name, shown, route) in [
        ("orders/tea", "GET /orders/:id", "/orders/:id", Some("/orders/:id")),
        ("reset/aB3xK9pQ", "function.Visit", "/reset/*", None),
    ] {
        let reply = http.send("GET", &format!("/fn/{id}/{path}"), &[("traceparent", &parent)], b"").await?;
        assert_eq!((reply.code, reply.header("commons-route")), (201, None));
        let span = loop {
            let spans: Vec<Value> = serde_json::from_value(collect(&collector, 200).await?.1)?;
            if let Some(span) = spans.into_iter().find(|span| span["parentSpanId"] == "00000000000000aa") {
                break span;
            }
        };
        let attributes = span["attributes"].as_array().context("no attributes")?;
        let value = |key: &str, kind: &str| attributes.iter().find(|it| it["key"] == key)?["value"][kind].as_str();
        let texts = ["http.request.method", "url.path", "http.route"].map(|key| value(key, "stringValue"));
        assert_eq!(span["name"], name);
        assert_eq!(texts, [Some("GET"), Some(shown), route]);
        assert_eq!(value("http.response.status_code", "intValue"), Some("201"));
        assert!(!span.to_string().contains(path), "{span}");
    }
    node.check_no_panic()
}
