//! Tests public routes as a browser uses them: short links, files, dedicated hosts, and uploads that must not run as a
//! page.

use anyhow::{Context, Result};
use serde_json::json;
use tests::http::Http;
use tests::{Node, Setup, Verb};

async fn node() -> Result<Node> {
    Setup::new(Verb::Start)?.arg("--public-url").arg("https://example.com").start().await
}

async fn publish(http: &Http, path: &str, content: &str) -> Result<String> {
    http.link("file/Save", json!({"file": {"project": "my site", "path": path, "content": content}, "public": true}))
        .await
}

#[tokio::test]
async fn a_short_link_redirects_and_counts_only_get_requests() -> Result<()> {
    let node = node().await?;
    let (http, to) = (node.caller(), "https://example.org/a?b=c#d");
    http.call("/v1/url/Create", &json!({"id": "go", "destinationURL": to, "maxHits": 2})).await?.done()?;
    let posted = http.visitor().send("POST", "/u/go", &[], b"").await?;
    assert_eq!((posted.code, posted.header("allow")), (405, Some("GET, HEAD, OPTIONS")));
    for (method, host, path) in
        [("HEAD", "x", "/u/go"), ("GET", "x", "/u/go?utm=1"), ("GET", "U.example.com:443", "/go")]
    {
        let reply = http.visitor().send(method, path, &[("Host", host)], b"").await?;
        let actual = (reply.code, reply.header("location"), reply.header("cache-control"));
        assert_eq!(actual, (302, Some(to), Some("private, max-age=0")), "{path}: {}", reply.text());
    }
    assert_eq!(http.call("/v1/url/List", &json!({"shortURL": "go"})).await?.done()?["urlPairs"][0]["hitCount"], "2");
    for gone in ["/u/go", "/u/never", "/u/"] {
        assert_eq!(http.visit(gone, &[]).await?.code, 404, "{gone}");
    }
    assert_eq!(http.call("/v1/url/Shorten", &json!({"destinationURL": "https://u.example.com/go"})).await?.code, 400);
    node.check_no_panic()
}

#[tokio::test]
async fn a_public_file_supports_full_range_and_conditional_requests() -> Result<()> {
    let node = node().await?;
    let (http, text) = (node.caller(), (0..100_000).map(|n| format!("{n:05}\n")).collect::<String>());
    let link = publish(&http, "/a/é ?.csv", &text).await?;
    let whole = http.visit(&link, &[("Accept-Encoding", "gzip")]).await?;
    assert!(whole.text() == text && !link.contains("local"), "{link}");
    assert_eq!(whole.header("content-type"), Some("text/csv; charset=utf-8"));
    assert_eq!(whole.header("cache-control"), Some("public, max-age=3600"));
    let unversioned = link.split_once("?v=").context("the link names no version")?.0;
    assert_eq!(http.visit(unversioned, &[]).await?.header("cache-control"), Some("private, no-cache"));
    let etag = whole.header("etag").context("the reply has no ETag")?;
    for (range, from, to) in [("0-0", 0, 0), ("262140-524290", 262_140, 524_290), ("-7", 599_993, 599_999)] {
        let part = http.visit(&link, &[("Range", &format!("bytes={range}")), ("If-Range", etag)]).await?;
        assert_eq!((part.code, part.header("content-range")), (206, Some(&*format!("bytes {from}-{to}/600000"))));
        assert!(part.text() == text[from..=to], "{range}");
    }
    assert_eq!(http.visit(&link, &[("Range", "bytes=600000-")]).await?.code, 416);
    assert_eq!(http.visit(&link, &[("If-None-Match", &format!("\"x\", W/{etag}"))]).await?.code, 304);
    assert_eq!(http.visitor().send("HEAD", &link, &[], b"").await?.header("content-length"), Some("600000"));
    publish(&http, "/a/é ?.csv", "new").await?;
    assert_eq!(http.visit(&link, &[("Range", "bytes=1-"), ("If-Range", etag)]).await?.text(), "new");
    assert_eq!(http.visit(&link, &[("If-Match", etag)]).await?.code, 412);
    node.check_no_panic()
}

#[tokio::test]
async fn a_private_file_is_reported_as_missing_on_every_public_path() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let link = publish(&http, "open.txt", "for all").await?;
    assert_eq!(http.visit(&link, &[]).await?.text(), "for all");
    assert_eq!(http.call("/v1/file/Serve", &json!({})).await?.json()?["reason"], "no_such_endpoint");
    let sibling = |name| link.replace("open.txt", name);
    let none = http.visit(&sibling("secret"), &[]).await?;
    http.call("/v1/file/Save", &json!({"file": {"project": "my site", "path": "secret"}})).await?.done()?;
    assert_eq!(
        (none.code, none.text()),
        (404, http.get(&sibling("secret")).await?.text()),
        "a private file must look like a missing one, even with a token"
    );
    for trick in ["open.txt/../secret", "x/%2e%2e/open.txt", "secret%00open.txt", "/secret", "%ff", ""] {
        assert_eq!(http.visit(&sibling(trick), &[]).await?.code, 404, "{trick}");
    }
    assert_eq!(http.visit("/files/local/my%20site/open.txt", &[]).await?.code, 404);
    node.check_no_panic()
}

#[tokio::test]
async fn uploaded_content_cannot_run_as_a_page_or_script_in_the_nodes_origin() -> Result<()> {
    let node = node().await?;
    let (http, files_host) = (node.caller(), [("Host", "files.example.com")]);
    let rows = [
        ("a.html", "text/html; charset=utf-8", "attachment"),
        ("a.svg", "image/svg+xml", "attachment"),
        ("a.xml", "application/xml", "attachment"),
        ("a.js", "text/plain; charset=utf-8", "inline"),
        ("a.png", "text/plain; charset=utf-8", "inline"),
    ];
    for (name, media, disposition) in rows {
        let link = publish(&http, name, "<script>alert(1)</script>").await?;
        let (on_main_host, on_files_host) =
            (http.visit(&link, &[]).await?, http.visit(&link["/files".len()..], &files_host).await?);
        assert_eq!(
            (on_main_host.header("content-type"), on_main_host.header("content-disposition")),
            (Some(media), Some(disposition))
        );
        assert_eq!(on_files_host.header("content-disposition"), Some("inline"));
        let saved = http.visit(&format!("{link}{}download", if link.contains('?') { '&' } else { '?' }), &[]).await?;
        assert_eq!(saved.header("content-disposition"), Some("attachment"));
        for reply in [on_main_host, on_files_host] {
            assert!(reply.header("content-security-policy").is_some_and(|policy| policy.starts_with("sandbox;")));
            assert_eq!(reply.header("x-content-type-options"), Some("nosniff"));
        }
    }
    for own in ["/", "/status", "/v1/helloworld/Call"] {
        assert_eq!(
            (http.get(own).await?.code, http.send("GET", own, &files_host, b"").await?.code),
            (200, 404),
            "{own}"
        );
    }
    node.check_no_panic()
}
