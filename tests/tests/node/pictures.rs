//! Tests a picture's whole path through a real node: a form upload, processing in the CPU pool, storage in chunks, a
//! kill, and a public download.

use anyhow::{Context, Result};
use serde_json::json;
use tests::http::Http;
use tests::{Setup, Verb};

const PICTURE: &[u8] = include_bytes!("../../../services/support/picture/src/processing/tests/files/sideways.jpeg");

#[tokio::test]
async fn an_upload_survives_a_kill_and_is_public_until_deleted() -> Result<()> {
    let mut node = Setup::new(Verb::Start)?.start().await?;
    let file: Vec<u8> = PICTURE.iter().copied().chain((0..251).cycle()).take(1_500_000).collect();
    let head = b"--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a\"\r\n\r\n";
    let form = [head, &file[..], b"\r\n--b--\r\n"].concat();
    let headers = [("Content-Type", "multipart/form-data; boundary=b"), ("Idempotency-Key", "once")];
    let uploaded = node.caller().send("POST", "/v1/image/Upload", &headers, &form).await?.done()?;
    node.kill()?;
    node.restart().await?;

    let url = uploaded["url"].as_str().context("the reply has no URL")?;
    let (path, visitor) = (&url[url.find("/images/").context("bad URL")?..], Http::new(node.http(), None));
    let shown = visitor.get(path).await?;
    assert_eq!((shown.code, shown.header("content-type"), shown.body == file), (200, Some("image/jpeg"), true));
    node.caller().call("/v1/image/Delete", &json!({"url": url})).await?.done()?;
    // A retry of the upload gets the same reply, and does not restore the deleted picture.
    assert_eq!(node.caller().send("POST", "/v1/image/Upload", &headers, &form).await?.done()?, uploaded);
    assert_eq!(visitor.get(path).await?.code, 404);
    assert_eq!(visitor.get("/avatar/ada.png?size=16").await?.header("content-type"), Some("image/png"));
    node.check_no_panic()
}
