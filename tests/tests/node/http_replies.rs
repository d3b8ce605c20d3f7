//! Tests what the HTTP listener adds to every reply: compression and `traceparent`.

use anyhow::Result;
use serde_json::json;
use std::io::read_to_string;
use tests::{Setup, Verb};

#[tokio::test]
async fn replies_are_compressed_on_request_except_for_secrets_and_streams() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (http, long) = (node.caller(), json!({"key": "k", "value": "abc".repeat(1000)}));
    http.call("/v1/cache/Set", &long).await?.done()?;
    http.call("/v1/secret/Set", &long).await?.done()?;
    let rows = [
        ("gzip, deflate, br, zstd", Some("zstd")),
        ("zstd;q=0.5, GZIP", Some("gzip")),
        ("*", Some("gzip")),
        ("gzip;q=0, br", None),
        ("identity, gzip;q=0.1", None),
    ];
    for path in ["/v1/cache/Get?key=k", "/openapi.json"] {
        let plain = http.get(path).await?.text();
        for (accepted, coding) in rows {
            let reply = http.send("GET", path, &[("Accept-Encoding", accepted)], b"").await?;
            assert_eq!(reply.header("content-encoding"), coding, "{path}: {accepted}");
            let text = match coding {
                Some("zstd") => read_to_string(zstd::Decoder::new(&reply.body[..])?)?,
                Some(_) => read_to_string(flate2::read::GzDecoder::new(&reply.body[..]))?,
                None => reply.text(),
            };
            assert!(text == plain && (coding.is_none() || reply.body.len() < plain.len() / 2), "{path}: {accepted}");
        }
    }
    for path in ["/v1/secret/Get?key=k", "/v1/helloworld/Stream?messages=100", "/healthz"] {
        let reply = http.send("GET", path, &[("Accept-Encoding", "gzip")], b"").await?;
        assert_eq!((reply.code, reply.header("content-encoding")), (200, None), "{path}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_valid_traceparent_is_echoed() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    let later_version = format!("cc{}-more", &parent[2..]);
    let invalid = [
        "nonsense".into(),
        parent.to_uppercase(),
        format!("{parent}-more"),
        format!("ff{}", &parent[2..]),
        format!("0{}", &parent[2..]),
        parent.replace("-01", "-+1"),
        parent.replace("b7ad6b7169203331", &"0".repeat(16)),
        parent.replace("0af7651916cd43dd8448eb211c80319c", &"0".repeat(32)),
    ];
    let valid = [parent, &later_version].map(|sent| (sent, Some(sent)));
    for (sent, back) in valid.into_iter().chain(invalid.iter().map(|sent| (sent.as_str(), None))) {
        let reply = node.caller().send("GET", "/v1/helloworld/Call", &[("traceparent", sent)], b"").await?;
        assert_eq!(reply.header("traceparent"), back);
    }
    node.check_no_panic()
}
