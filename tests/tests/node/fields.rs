//! Tests how a real node reads the fields of a request: unknown fields, strict tokens, big integers and uploads.

use anyhow::{Context, Result};
use client::Client;
use serde_json::json;
use tests::http::Http;
use tests::{Setup, Verb};
use wire::error::reasons::UNKNOWN_FIELD;

#[tokio::test]
async fn a_request_with_a_misnamed_target_field_is_rejected_and_changes_nothing() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let http = node.caller();
    http.call("/v1/file/Save", &json!({"file": {"project": "p", "path": "a.txt", "content": "a"}})).await?.done()?;
    for (path, body) in [
        ("/v1/file/Delete", json!({"project": "p", "name": "b.txt"})),
        ("/v1/file/Delete?name=b.txt", json!({"project": "p"})),
        ("/v1/wallet/Credit", json!({"wallet_id": "ada", "amount": 7, "reference": "x"})),
        ("/v1/db/Batch", json!({"table": "a", "writes": [{"op": "delete", "table": "b", "id": "1"}]})),
        ("/v1/event/PublishBatch", json!({"topic": "a", "events": [{"topic": "b", "message": {"n": 1}}]})),
        ("/v1/search/IndexMany", json!({"index": "a", "records": [{"index": "b", "data": {"n": 1}}]})),
        ("/v1/file/Save", json!({"file": {"project": "p", "path": "a.txt", "content": "b", "if_version": 9}})),
        ("/v1/account/CreateToken", json!({"acount": "acme", "scopes": ["*"]})),
    ] {
        assert_eq!(http.call(path, &body).await?.json()?["reason"], "unknown_field", "{path}");
    }
    let over_rpc = node.client().await?.call_json("file", "Delete", &json!({"project": "p", "name": "b.txt"})).await;
    assert!(over_rpc.is_err_and(|error| error.is(&UNKNOWN_FIELD)));
    http.get("/v1/file/Read?project=p&path=a.txt").await?.done()?;
    assert_eq!(http.get("/v1/wallet/Balance").await?.done()?["balance"], "0");
    node.check_no_panic()
}

#[tokio::test]
async fn a_strict_token_refuses_every_unknown_field_also_after_a_restart() -> Result<()> {
    let mut node = Setup::new(Verb::Start)?.start().await?;
    let mut tokens = vec![];
    for strict in [false, true] {
        let request = json!({"scopes": ["wallet"], "strict": strict});
        let created = node.caller().call("/v1/account/CreateToken", &request).await?.done()?;
        tokens.push((strict, created["secret"].as_str().context("no secret")?.to_string()));
    }
    let credit = json!({"amount": 7, "reference": "x", "comment": "hi"});
    for is_restarted in [false, true] {
        if is_restarted {
            node.stop().await?;
            node.restart().await?;
        }
        for (strict, token) in &tokens {
            let reply = Http::new(node.http(), Some(token.clone())).call("/v1/wallet/Credit", &credit).await?;
            let expected = if *strict { (400, None) } else { (200, Some("comment")) };
            assert_eq!((reply.code, reply.header("commons-ignored-fields")), expected);
            let client = Client::builder().node(node.listen().to_string()).token(token).connect().await?;
            let over_rpc = client.call_json("wallet", "Credit", &credit).await;
            assert_eq!(over_rpc.err().map(|error| error.is(&UNKNOWN_FIELD)), strict.then_some(true));
        }
    }
    let listed = node.caller().get("/v1/account/ListTokens").await?.done()?;
    assert_eq!([&listed["tokens"][0]["strict"], &listed["tokens"][1]["strict"]], [false, true]);
    node.check_no_panic()
}

#[tokio::test]
async fn an_integer_beyond_64_bits_keeps_its_digits() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (http, record) = (node.caller(), r#""n":25000000000000000001"#);
    let mut stream = http.follow("/v1/mq/Subscribe", &json!({"topic": "t"})).await?;
    let create = format!(r#"{{"table":"t","id":"a","record":{{{record}}}}}"#);
    http.send("POST", "/v1/db/Create", &[], create.as_bytes()).await?.done()?;
    let read = http.get("/v1/db/Read?table=t").await?.text();
    assert!(read.contains(record), "{read}");
    let publish = format!(r#"{{"topic":"t","message":{{{record}}}}}"#);
    http.send("POST", "/v1/mq/Publish", &[], publish.as_bytes()).await?.done()?;
    assert!(stream.next().await?.context("the stream ended early")?["message"]["n"].is_number());
    node.check_no_panic()
}

#[tokio::test]
async fn an_uploaded_file_arrives_as_text_in_any_encoding() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (http, csv) = (node.caller(), "name,note\r\nBjörn Süß,Café\r\n");
    let windows_1252 = csv.chars().map(|character| character as u8).collect();
    let utf_16 = csv.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for file in [csv.as_bytes().to_vec(), windows_1252, utf_16] {
        let head = b"--cut\r\nContent-Disposition: form-data; name=\"content\"; filename=\"a.csv\"\r\n\r\n";
        let form = [head, &file[..], b"\r\n--cut--\r\n"].concat();
        let headers = [("Content-Type", "multipart/form-data; boundary=cut")];
        let imported = http.send("POST", "/v1/contact/Import?format=csv", &headers, &form).await?.done()?;
        let read = http.call("/v1/contact/Read", &json!({"id": imported["ids"][0]})).await?.done()?;
        assert_eq!(read["contact"]["name"], "Björn Süß");
    }
    node.check_no_panic()
}
