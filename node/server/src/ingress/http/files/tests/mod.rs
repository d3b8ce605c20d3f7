//! Tests the file routes against the real `file` service in a sandbox.

mod replicas;
mod window;

use crate::ingress::http::middleware::Middleware;
use crate::ingress::http::tests::client_at;
use crate::ingress::{Catalogue, IngressState};
use crate::testing::{Fake, TOKEN, ingress};
use actors::call::{Answer, Call, Dispatch, Pending};
use axum::body::Body;
use axum::http::{HeaderMap, Request};
use http_body_util::BodyExt;
use sdk::Sandbox;
use sdk::blob::PIECE_BYTES;
use sdk::runtime::pipe;
use services::file::{self, CheckUploadRequest, DeleteRequest, DownloadRequest, SaveRequest, UploadRequest};
use std::io;
use std::sync::Arc;
use wire::Error;
use wire::endpoint::{decode, encode};

struct Files(Sandbox);

impl Files {
    fn reply<R: wire::Request>(&self, body: &[u8]) -> Result<Answer, Error> {
        Ok(Answer::Reply(encode(&self.0.call(decode::<R>(body)?)?)?.into()))
    }

    fn answer(&self, call: Call) -> Result<Answer, Error> {
        match call.endpoint.name {
            "Upload" => self.reply::<UploadRequest>(&call.body),
            "CheckUpload" => self.reply::<CheckUploadRequest>(&call.body),
            "Save" => self.reply::<SaveRequest>(&call.body),
            "Delete" => self.reply::<DeleteRequest>(&call.body),
            "Download" => {
                let pieces = self.0.items(decode::<DownloadRequest>(&call.body)?)?;
                let (out, items) = pipe(pieces.len().max(1));
                tokio::spawn(async move {
                    for piece in pieces {
                        out.send(Ok(encode(&piece).unwrap().into())).await.unwrap();
                    }
                });
                Ok(Answer::Items(items))
            }
            name => panic!("{name}"),
        }
    }
}

impl Dispatch for Files {
    fn call(&self, call: Call) -> Pending {
        let answer = self.answer(call);
        Box::pin(async { answer })
    }
}

fn files() -> Arc<IngressState> {
    ingress(Fake::echo(), |ingress| {
        ingress.catalogue = Catalogue::new(&[file::service()]);
        ingress.dispatch = Arc::new(Files(Sandbox::new(file::service())));
    })
}

async fn send(
    ingress: &Arc<IngressState>,
    method: &str,
    path: &str,
    headers: &[(&str, &str)],
    body: impl Into<Body>,
) -> (u16, HeaderMap, Vec<u8>) {
    let mut request = Request::builder().method(method).uri(path).header("host", "localhost:8080");
    request = request.header("authorization", format!("Bearer {TOKEN}"));
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let (request, client) = (request.body(body.into()).unwrap(), client_at([127, 0, 0, 1]));
    let (parts, body) = Middleware::new(ingress.clone(), None).answer(request, &client).await.into_parts();
    (parts.status.as_u16(), parts.headers, body.collect().await.unwrap().to_bytes().to_vec())
}

fn content(bytes: usize) -> Vec<u8> {
    (0..bytes).map(|n| (n / 3) as u8).collect()
}

#[tokio::test]
async fn an_uploaded_file_can_be_downloaded_whole_or_by_range() {
    let ingress = files();
    for size in [0, 1, PIECE_BYTES, 2 * PIECE_BYTES, 2 * PIECE_BYTES + 7] {
        let bytes = content(size);
        let (code, _, body) = send(&ingress, "PUT", "/v1/file/site/img/a.png", &[], bytes.clone()).await;
        let body: serde_json::Value = serde_json::from_slice(&body).unwrap();
        assert_eq!((code, &body["received"]), (200, &size.to_string().into()), "{body}");
        let (code, headers, got) = send(&ingress, "GET", "/v1/file/site/img/a.png", &[], "").await;
        assert!(code == 200 && got == bytes && headers["content-length"] == size.to_string().as_str());
        assert_eq!(
            (&headers["x-content-type-options"], &headers["content-security-policy"]),
            (&"nosniff".parse().unwrap(), &"sandbox".parse().unwrap())
        );
        let etag = headers["etag"].to_str().unwrap();
        let (code, _, got) = send(&ingress, "GET", "/v1/file/site/img/a.png", &[("if-none-match", etag)], "").await;
        assert_eq!((code, got.len()), (304, 0));
        if size > 9 {
            let range = format!("bytes={}-{}", size - 9, size - 5);
            for (tag, want) in [(etag, 206), ("\"other\"", 200)] {
                let conditions = [("range", range.as_str()), ("if-range", tag)];
                let (code, headers, got) = send(&ingress, "GET", "/v1/file/site/img/a.png", &conditions, "").await;
                assert_eq!(code, want);
                if code == 206 {
                    assert_eq!(got, bytes[size - 9..size - 4]);
                    let shown = format!("bytes {}-{}/{size}", size - 9, size - 5);
                    assert_eq!(headers["content-range"], shown.as_str());
                }
            }
        }
    }
    let (code, headers, _) = send(&ingress, "GET", "/v1/file/site/img/a.png", &[("range", "bytes=9999999-")], "").await;
    assert_eq!((code, headers["content-range"].to_str().unwrap()), (416, "bytes */524295"));
}

#[tokio::test]
async fn an_interrupted_upload_can_be_resumed() {
    let ingress = files();
    let bytes = content(3 * PIECE_BYTES + 5);
    let broken = vec![Ok(bytes[..2 * PIECE_BYTES + 99].to_vec()), Err(io::Error::other("gone"))];
    let (path, key) = ("/v1/file/site/big", ("idempotency-key", "up-1"));
    let (code, ..) = send(&ingress, "PUT", path, &[key], Body::from_stream(futures::stream::iter(broken))).await;
    assert_eq!((code, send(&ingress, "GET", path, &[], "").await.0), (400, 404));
    let (code, headers, _) = send(&ingress, "HEAD", path, &[key], "").await;
    let at = headers["upload-offset"].to_str().unwrap().to_string();
    assert_eq!((code, at.as_str()), (204, PIECE_BYTES.to_string().as_str()));
    let wrong = [key, ("upload-offset", "786432")];
    assert_eq!(send(&ingress, "PUT", path, &wrong, "x").await.0, 409);
    let rest = bytes[PIECE_BYTES..].to_vec();
    let (code, _, body) = send(&ingress, "PUT", path, &[key, ("upload-offset", &at)], rest).await;
    assert_eq!(code, 200, "{}", String::from_utf8_lossy(&body));
    assert!(send(&ingress, "GET", path, &[], "").await.2 == bytes);
    // After a lost response, `HEAD` reports that the upload is complete, and sending it again does not overwrite newer
    // content.
    assert_eq!(send(&ingress, "HEAD", path, &[key], "").await.1["upload-complete"], "?1");
    send(&ingress, "PUT", path, &[], "newer").await;
    let again = send(&ingress, "PUT", path, &[key], bytes).await.2;
    assert_eq!(String::from_utf8_lossy(&again), String::from_utf8_lossy(&body));
    assert_eq!(send(&ingress, "PUT", path, &[key], "other").await.0, 422);
    assert_eq!(send(&ingress, "GET", path, &[], "").await.2, b"newer");
}

#[tokio::test]
async fn an_interrupted_upload_without_a_key_is_discarded() {
    let files = Arc::new(Files(Sandbox::new(file::service())));
    let dispatch = files.clone();
    let ingress = ingress(Fake::echo(), |ingress| {
        ingress.catalogue = Catalogue::new(&[file::service()]);
        ingress.dispatch = dispatch;
    });
    let short = vec![Ok::<_, io::Error>(content(PIECE_BYTES + 9))];
    let length = [("content-length", "999999")];
    let body = Body::from_stream(futures::stream::iter(short));
    assert_eq!(send(&ingress, "PUT", "/v1/file/site/big", &length, body).await.0, 400, "the body is incomplete");
    // Wait until the upload's pieces are discarded. The timer that expires uploads stays stored.
    while files.0.row_count() > 2 {
        tokio::task::yield_now().await;
    }
    let large = [("content-length", "9999999999999")];
    assert_eq!(send(&ingress, "PUT", "/v1/file/site/big", &large, "").await.0, 413);
}

#[tokio::test]
async fn a_write_may_have_a_condition() {
    let (ingress, path) = (files(), "/v1/file/site/a");
    let put = async |name: &str, value: &str| send(&ingress, "PUT", path, &[(name, value)], "x").await;
    assert_eq!(put("if-match", "\"7\"").await.0, 412);
    assert_eq!((put("if-none-match", "*").await.0, put("if-none-match", "*").await.0), (200, 412));
    let etag = send(&ingress, "HEAD", path, &[], "").await.1["etag"].to_str().unwrap().to_string();
    assert_eq!((put("if-match", &etag).await.0, put("if-match", &etag).await.0), (200, 412));
    assert_eq!(send(&ingress, "DELETE", path, &[("if-match", &etag)], "").await.0, 412);
    for (name, value) in [("content-range", "bytes 0-1/2"), ("upload-complete", "?0")] {
        assert_eq!(put(name, value).await.0, 400, "{name}");
    }
    for folder in ["/v1/file/site/", "/v1/file/site/a/"] {
        assert_eq!(send(&ingress, "DELETE", folder, &[], "").await.0, 400, "{folder}");
    }
    assert_eq!(send(&ingress, "GET", path, &[], "").await.2, b"x");
}

#[tokio::test]
async fn endpoint_paths_are_calls_and_other_paths_are_files() {
    let ingress = files();
    let save = r#"{"file":{"project":"file","path":"a","content":"text"}}"#;
    for path in ["/v1/file/Save", "/v1/file/File/Save", "/v1/file/save"] {
        assert_eq!(send(&ingress, "POST", path, &[], save).await.0, 200, "{path}");
    }
    assert_eq!(send(&ingress, "GET", "/v1/file/file/a", &[], "").await.2, b"text");
    assert_eq!(send(&ingress, "DELETE", "/v1/file/file/a", &[], "").await.0, 204);
    assert_eq!(send(&ingress, "GET", "/v1/file/file/a", &[], "").await.0, 404);
    assert_eq!(send(&ingress, "PUT", "/v1/file/p/a/../../b", &[], "x").await.0, 400);
    assert_eq!(send(&ingress, "POST", "/v1/file/p/a", &[], "x").await.0, 405);
    assert_eq!(send(&ingress, "PUT", "/v1/file//a/b", &[], "x").await.0, 200);
    assert_eq!(send(&ingress, "GET", "/v1/file//a/b", &[], "").await.2, b"x");
}

#[tokio::test]
async fn conditions_accept_lists_of_tags_and_the_wildcard() {
    let (ingress, path) = (files(), "/v1/file/site/a");
    assert_eq!(send(&ingress, "PUT", path, &[("if-match", "*")], "x").await.0, 412);
    assert_eq!(send(&ingress, "PUT", path, &[("if-none-match", "\"7\"")], "x").await.0, 200);
    for (method, name, value, status) in [
        ("PUT", "if-match", "*", 200),
        ("PUT", "if-match", "\"0\", TAG", 200),
        ("PUT", "if-match", "\"0\", \"x\"", 412),
        ("PUT", "if-match", "W/TAG", 412),
        ("GET", "if-match", "W/TAG", 412),
        ("PUT", "if-none-match", "\"0\", W/TAG", 412),
        ("DELETE", "if-none-match", "TAG", 412),
        ("DELETE", "if-match", "*", 204),
    ] {
        let etag = send(&ingress, "HEAD", path, &[], "").await.1["etag"].to_str().unwrap().to_string();
        let value = value.replace("TAG", &etag);
        assert_eq!(send(&ingress, method, path, &[(name, &value)], "x").await.0, status, "{method} {name}: {value}");
    }
}

#[tokio::test]
async fn a_failed_precondition_rejects_an_upload_before_its_body_is_read_except_on_retry() {
    let (ingress, path) = (files(), "/v1/file/site/a");
    let create = [("if-none-match", "*"), ("expect", "100-continue"), ("idempotency-key", "first")];
    let first = send(&ingress, "PUT", path, &create, "x").await;
    assert_eq!((first.0, send(&ingress, "PUT", path, &create, "x").await.2), (200, first.2));
    // Reading this body would give 400.
    let broken = Body::from_stream(futures::stream::iter([io::Result::<Vec<u8>>::Err(io::ErrorKind::Other.into())]));
    assert_eq!(send(&ingress, "PUT", path, &create[..2], broken).await.0, 412);
}

#[tokio::test]
async fn a_compressed_upload_is_stored_unpacked() {
    let (ingress, path) = (files(), "/v1/file/site/a");
    let content = "a line of text\n".repeat(PIECE_BYTES / 6).into_bytes();
    let mut encoder = flate2::write::GzEncoder::new(vec![], flate2::Compression::fast());
    io::Write::write_all(&mut encoder, &content).unwrap();
    let packed = encoder.finish().unwrap();
    let gzip = [("content-encoding", "gzip"), ("content-length", &packed.len().to_string())];
    assert_eq!(send(&ingress, "PUT", path, &gzip, packed.clone()).await.0, 200);
    assert_eq!(send(&ingress, "PUT", path, &gzip[..1], packed[..packed.len() - 4].to_vec()).await.0, 400);
    assert_eq!(send(&ingress, "PUT", path, &[("content-encoding", "br")], "x").await.0, 415);
    assert!(send(&ingress, "GET", path, &[], "").await.2 == content);
}
