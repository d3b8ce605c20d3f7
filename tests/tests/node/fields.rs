//! Tests how a real node reads the fields of a request: unknown fields, big integers and uploads.

use anyhow::{Context, Result};
use serde_json::json;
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
        ("/v1/event/PublishBatch", json!({"topic": "a", "events": [{"topic": "b", "message": {"n": 1}}]})),
        ("/v1/search/IndexMany", json!({"index": "a", "records": [{"index": "b", "data": {"n": 1}}]})),
        ("/v1/file/Save", json!({"file": {"project": "p", "path": "a.txt", "content": "b", "if_version": 9}})),
        ("/v1/account/CreateToken", json!({"acount": "acme", "scopes": ["*"]})),
    ] {
        assert_eq!(http.call(path, &body).await?.json()?["reason"], "unknown_field", "{path}");
    }
    let batch = json!({"table": "a", "writes": [{"op": "delete", "table": "b", "id": "1"}]});
    assert_eq!(http.call("/v1/db/Batch", &batch).await?.json()?["reason"], "bad_table");
    let over_rpc = node.client().await?.call_json("file", "Delete", &json!({"project": "p", "name": "b.txt"})).await;
    assert!(over_rpc.is_err_and(|error| error.is(&UNKNOWN_FIELD)));
    http.get("/v1/file/Read?project=p&path=a.txt").await?.done()?;
    assert_eq!(http.get("/v1/wallet/Balance").await?.done()?["balance"], "0");
    node.check_no_panic()
}

#[tokio::test]
async fn a_field_that_would_have_guarded_a_call_is_not_dropped() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let http = node.caller();
    for (path, body) in [
        ("/v1/wallet/Credit", json!({"amount": 7, "reference": "x", "idempotencykey": "k"})),
        ("/v1/user/Update", json!({"id": "ada", "password": "a new password"})),
        ("/v1/image/Upload", json!({"name": "a.png", "base64": "AAAA", "visibility": "private"})),
        ("/v1/account/CreateToken", json!({"scopes": ["wallet"], "strict": true})),
    ] {
        assert_eq!(http.call(path, &body).await?.json()?["reason"], "unknown_field", "{path}");
    }
    assert_eq!(http.get("/v1/wallet/Balance").await?.done()?["balance"], "0");
    node.check_no_panic()
}

#[tokio::test]
async fn an_update_of_m3o_accepts_the_item_that_was_read() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let http = node.caller();
    let mut contact = http.call("/v1/contact/Create", &json!({"name": "Ada"})).await?.done()?["contact"].take();
    assert!(contact["created_at"].is_string(), "{contact}");
    contact["name"] = "Ada Lovelace".into();
    assert_eq!(http.call("/v1/contact/Update", &contact).await?.done()?["contact"]["name"], "Ada Lovelace");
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
    let utf_16 = format!("\u{feff}{csv}").encode_utf16().flat_map(u16::to_le_bytes).collect();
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
