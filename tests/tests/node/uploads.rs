//! Tests that every route that takes raw bytes stores the file that was meant, or nothing.

use anyhow::{Context, Result};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::json;
use sha2::{Digest, Sha256};
use tests::http::{Http, Reply};
use tests::visitor::content;
use tests::{Setup, Verb};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const PIECE: usize = 256 << 10;
const FORM: &[u8] = b"--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.png\"\r\n\r\nPNG\r\n--b--\r\n";

type Headers<'a> = &'a [(&'a str, &'a str)];

#[derive(Clone, Copy, Debug)]
enum Route {
    File,
    Space,
}

/// One upload to a new name.
struct Upload {
    http: Http,
    route: Route,
    name: String,
    target: String,
}

impl Upload {
    async fn new(http: Http, route: Route, name: &str) -> Result<Upload> {
        let target = match route {
            Route::File => format!("/v1/file/site/{name}"),
            Route::Space => http.link("space/Upload", json!({"name": name})).await?,
        };
        Ok(Upload { http, route, name: name.into(), target })
    }

    async fn send(&self, method: &str, headers: &[(&str, &str)], body: &[u8]) -> Result<Reply> {
        let headers = [headers, &[("Idempotency-Key", self.name.as_str())]].concat();
        Ok(self.http.send(method, &self.target, &headers, body).await?)
    }

    /// Sends a `PUT` with these header lines, closes the connection for writing, and returns the response.
    async fn send_raw(&self, lines: &str, body: &[u8]) -> Result<String> {
        let (target, key, token) = (&self.target, &self.name, self.http.token.as_deref().unwrap_or_default());
        let head = format!(
            "PUT {target} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\nAuthorization: Bearer {token}\r\n\
             Idempotency-Key: {key}\r\n{lines}\r\n",
            self.http.at
        );
        let mut stream = TcpStream::connect(self.http.at).await?;
        stream.write_all(&[head.as_bytes(), body].concat()).await?;
        if lines.contains("Content-Length") {
            let arrived = || async { Ok((self.offset().await? == 2 * PIECE).then_some(())) };
            tests::wait::until("three pieces", std::time::Duration::from_secs(60), arrived).await?;
            stream.shutdown().await?;
        }
        let mut response = vec![];
        // A node may reset a connection whose body has broken off.
        let _ = stream.read_to_end(&mut response).await;
        Ok(String::from_utf8_lossy(&response).into())
    }

    /// Sends three pieces of a file and breaks off.
    async fn interrupt(&self, file: &[u8], lines: &str) -> Result<()> {
        self.send_raw(&format!("Content-Length: {}\r\n{lines}", file.len()), &file[..3 * PIECE + 9]).await.map(drop)
    }

    async fn offset(&self) -> Result<usize> {
        Ok(self.send("HEAD", &[], b"").await?.header("upload-offset").context("no Upload-Offset")?.parse()?)
    }

    /// Sends a file from the offset that `HEAD` reports, and returns the status.
    async fn resume(&self, file: &[u8], headers: &[(&str, &str)]) -> Result<u16> {
        let at = self.offset().await?;
        let offset = at.to_string();
        Ok(self.send("PUT", &[headers, &[("Upload-Offset", offset.as_str())]].concat(), &file[at..]).await?.code)
    }

    async fn stored(&self) -> Result<Option<Vec<u8>>> {
        let target = match self.route {
            Route::File => self.target.clone(),
            Route::Space => match self.http.call("/v1/space/Download", &json!({"name": self.name})).await? {
                reply if reply.code == 404 => return Ok(None),
                reply => tests::visitor::target(&reply.done()?["url"])?,
            },
        };
        let reply = self.http.get(&target).await?;
        Ok((reply.code != 404).then_some(reply.body))
    }
}

fn digest(file: &[u8]) -> String {
    format!("sha-256=:{}:", STANDARD.encode(Sha256::digest(file)))
}

fn changed_at(file: &[u8], at: usize) -> Vec<u8> {
    let mut other = file.to_vec();
    other[at] ^= 1;
    other
}

async fn check_resuming(http: impl Fn() -> Http, route: Route) -> Result<()> {
    let file = content(4 * PIECE + 5);
    let (early, late) = (changed_at(&file, 0), changed_at(&file, 3 * PIECE - 1));
    let longer = [&early[..], b"more"].concat();
    let (file_digest, early_digest) = (digest(&file), digest(&early));
    let declares_digest = format!("Repr-Digest: {file_digest}\r\n");
    let with_digest = [("Repr-Digest", early_digest.as_str())];
    // The first request's header, the other file with its headers, and the offset after the refusal.
    let rows: [(&str, &[u8], Headers, usize); 5] = [
        ("", &late, &[], 2 * PIECE),
        ("", &longer, &[], 2 * PIECE),
        (&declares_digest, &early, &with_digest, 2 * PIECE),
        ("", &early, &with_digest, 0),
        (&declares_digest, &changed_at(&file, 4 * PIECE), &[], 0),
    ];
    for (row, (first, other, headers, offset)) in rows.into_iter().enumerate() {
        let upload = Upload::new(http(), route, &format!("resumed-{row}")).await?;
        upload.interrupt(&file, first).await?;
        assert_eq!(upload.resume(other, headers).await?, 409, "{route:?} {row}");
        assert!(upload.stored().await?.is_none() && upload.offset().await? == offset, "{route:?} {row}");
        assert_eq!(upload.resume(&file, &[("Repr-Digest", &file_digest)]).await?, 200, "{route:?} {row}");
        assert!(upload.stored().await? == Some(file.clone()), "{route:?} {row}");
    }

    // The length of a chunked body is known only at its end.
    for (name, sent, code) in [("longer", &longer, 409), ("same", &file, 200)] {
        let upload = Upload::new(http(), route, name).await?;
        upload.interrupt(&file, "").await?;
        let rest = &sent[2 * PIECE..];
        let body = [format!("{:x}\r\n", rest.len()).as_bytes(), rest, b"\r\n0\r\n\r\n"].concat();
        let lines = format!("Upload-Offset: {}\r\nTransfer-Encoding: chunked\r\n", 2 * PIECE);
        let response = upload.send_raw(&lines, &body).await?;
        assert!(response.starts_with(&format!("HTTP/1.1 {code}")), "{route:?}: {response}");
        assert!(upload.stored().await? == (code == 200).then(|| file.clone()), "{route:?} {name}");
    }
    Ok(())
}

async fn check_whole_bodies(http: impl Fn() -> Http, route: Route) -> Result<()> {
    let (right, wrong) = (digest(b"PNG"), digest(b"GIF"));
    let rows: [(&str, &str, &[u8], u16); 9] = [
        ("Content-Type", "multipart/form-data; boundary=b", FORM, 400),
        ("Content-Type", "Multipart/Form-Data", FORM, 400),
        ("Content-Type", "image/png", FORM, 400),
        ("Content-Type", "text/plain", FORM, 200),
        ("Content-Type", "multipart/form-data", b"PNG", 200),
        ("Content-Type", "application/x-www-form-urlencoded", b"PNG", 200),
        ("Repr-Digest", &right, b"PNG", 200),
        ("Repr-Digest", &wrong, b"PNG", 409),
        ("Repr-Digest", "md5=:AAAA:", b"PNG", 400),
    ];
    for (row, (header, value, body, code)) in rows.into_iter().enumerate() {
        let upload = Upload::new(http(), route, &format!("whole-{row}")).await?;
        let reply = upload.send("PUT", &[(header, value)], body).await?;
        assert_eq!(reply.code, code, "{route:?} {value}: {}", reply.text());
        assert_eq!(upload.stored().await?, (code == 200).then(|| body.to_vec()), "{route:?} {value}");
        if code != 200 {
            assert_eq!(upload.send("PUT", &[], b"PNG").await?.code, 200, "{route:?} {value}");
        }
    }
    Ok(())
}

#[tokio::test]
async fn an_upload_stores_the_file_that_was_meant_or_nothing() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    for route in [Route::File, Route::Space] {
        check_whole_bodies(|| node.caller(), route).await?;
        check_resuming(|| node.caller(), route).await?;
    }
    node.check_no_panic()
}
