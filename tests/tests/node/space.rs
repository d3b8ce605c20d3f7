//! Tests `space` over HTTP: forms, signed links and uploads in parts.

use anyhow::{Context, Result};
use serde_json::json;
use std::time::Duration;
use tests::visitor::{content, target};
use tests::{Setup, Verb, wait};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const PIECE: usize = 256 << 10;
const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_form_upload_is_stored_once_with_its_detected_content_type() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (http, png) = (node.caller(), [&b"\x89PNG\r\n\x1a\n"[..], &content(3 * PIECE)].concat());
    let part = |head, text| format!("--b\r\nContent-Disposition: form-data; name={head}\r\n\r\n{text}");
    let file = part("\"object\"; filename=\"../x\"\r\nContent-Type: text/html", "");
    let head = part("\"name\"", "a.html\r\n") + &part("\"visibility\"", "public\r\n") + &file;
    let form = [head.as_bytes(), &png, b"\r\n--b--\r\n"].concat();
    let headers = [("Content-Type", "multipart/form-data; boundary=b"), ("Idempotency-Key", "once")];
    let created = http.send("POST", "/v1/space/Create", &headers, &form).await?.done()?;
    assert_eq!(http.send("POST", "/v1/space/Create", &headers, &form).await?.done()?, created);
    let rename = json!({"name": "a.html", "to": "b.html", "visibility": "public"});
    let moved = http.call_with_id("/v1/space/Move", &rename, "move").await?.done()?;
    assert_eq!(http.call_with_id("/v1/space/Move", &rename, "move").await?.done()?, moved);
    let got = http.visit(&target(&moved["url"])?, &[]).await?;
    assert!(got.body == png && got.header("content-type") == Some("image/png"));
    assert_eq!(http.visit(&target(&created["url"])?, &[]).await?.code, 404);
    node.check_no_panic()
}

#[tokio::test]
async fn an_interrupted_upload_is_not_listed_and_resumes_after_a_kill() -> Result<()> {
    let mut node = Setup::new(Verb::Start)?.start().await?;
    let mib = std::env::var("SPACE_MIB").map_or(Ok(2), |value| value.parse::<usize>())?;
    let (http, anonymous, whole) = (node.caller(), node.caller().visitor(), content((mib << 20) + 5));
    let link = http.link("space/Upload", json!({"name": "film"})).await?;
    let mut stream = TcpStream::connect(node.http()).await?;
    let head = format!("PUT {link} HTTP/1.1\r\nHost: x\r\nContent-Length: {}\r\n\r\n", whole.len());
    stream.write_all(&[head.as_bytes(), &whole[..2 * PIECE + 9]].concat()).await?;
    let arrived = || async {
        Ok((anonymous.send("HEAD", &link, &[], b"").await?.header("upload-offset") == Some("262144")).then_some(()))
    };
    wait::until("the first two pieces of the upload", TIMEOUT, arrived).await?;
    stream.shutdown().await?;
    // Wait for the node to close the connection, cleanly or not. By then it has seen the end of the upload.
    let _ = stream.read_to_end(&mut vec![]).await;
    node.kill()?;
    node.restart().await?;
    let put = async |from: usize, to: usize, complete| {
        let headers = [("Upload-Offset", &*from.to_string()), ("Upload-Complete", complete)];
        anonymous.send("PUT", &link, &headers, &whole[from..to]).await.map(|reply| reply.code)
    };
    assert_eq!(put(3 * PIECE, whole.len(), "?1").await?, 409, "a part after a gap must be refused");
    assert_eq!(put(PIECE, PIECE + 1, "?0").await?, 400, "a one-byte part must be refused unless it is the last");
    assert_eq!(put(PIECE, 3 * PIECE, "?0").await?, 200);
    assert_eq!(http.call("/v1/space/List", &json!({})).await?.done()?["objects"], json!([]));
    assert_eq!((put(3 * PIECE, whole.len(), "?1").await?, put(0, 1, "?1").await?), (200, 409));
    assert_eq!(anonymous.send("HEAD", &link, &[], b"").await?.header("upload-complete"), Some("?1"));
    let got = anonymous.get(&http.link("space/Download", json!({"name": "film"})).await?).await?;
    assert!(got.body == whole && got.header("cache-control") == Some("private, no-cache"));
    node.check_no_panic()
}

/// Returns variants of `link` in which one part (route, account, etag, name, expiry or signature), or several
/// consecutive parts, are taken from `other`.
fn spliced_links(link: &str, other: &str) -> Vec<String> {
    let [ours, theirs] = [link, other].map(|link| link.split_inclusive(['/', '?', '&']).collect::<Vec<_>>());
    let runs = (1..ours.len()).flat_map(|from| (from + 1..=ours.len()).map(move |to| (from, to)));
    let all = runs.map(|(from, to)| [&ours[..from], &theirs[from..to], &ours[to..]].concat().concat());
    all.filter(|forged| forged != link && forged != other).collect()
}

#[tokio::test]
async fn a_signed_link_cannot_be_altered_to_another_account_object_method_or_expiry() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (root, anonymous) = (node.caller(), node.caller().visitor());
    let (ann, bob) = (root.new_account("ann").await?, root.new_account("bob").await?);
    let mut links = vec![];
    for (http, name, text, expires_in) in [(&ann, "a", "1", 600), (&ann, "b", "2", 6000), (&bob, "a", "3", 600)] {
        let upload = http.link("space/Upload", json!({"name": name})).await?;
        assert_eq!(anonymous.send("PUT", &upload, &[], text.as_bytes()).await?.code, 200);
        let download = http.link("space/Download", json!({"name": name, "expires_in": expires_in})).await?;
        assert_eq!(anonymous.get(&download).await?.text(), text);
        assert_eq!(
            (anonymous.get(&upload).await?.code, anonymous.send("PUT", &download, &[], b"x").await?.code),
            (405, 405)
        );
        links.extend([download, upload]);
    }
    let mut forged: Vec<_> =
        links[..2].iter().flat_map(|link| links.iter().flat_map(|other| spliced_links(link, other))).collect();
    forged.push(links[0].split_once('?').context("the link has no query string")?.0.into());
    assert!(forged.len() > 100);
    for forged in forged {
        let method = if forged.starts_with("/upload") { "PUT" } else { "GET" };
        assert_eq!(anonymous.send(method, &forged, &[], b"").await?.json()?["reason"], "link_expired", "{forged}");
    }
    let open = bob.link("space/Create", json!({"name": "open.txt", "visibility": "public"})).await?;
    assert_eq!(
        (anonymous.get(&open).await?.code, anonymous.get(&open.replace("open.txt", "a")).await?.code),
        (200, 404)
    );
    let brief = ann.link("space/Download", json!({"name": "a", "expires_in": 1})).await?;
    wait::until("the link to expire", TIMEOUT, || async {
        Ok((anonymous.get(&brief).await?.code == 403).then_some(()))
    })
    .await?;
    root.call_account("Update", json!({"account": "bob", "suspended": true})).await?;
    wait::until("bob's link to fail", TIMEOUT, || async {
        Ok((anonymous.get(&open).await?.code == 404).then_some(()))
    })
    .await?;
    node.check_no_panic()
}
