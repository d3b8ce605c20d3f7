//! Tests of the cache of static files, and of the queries that a page needs.

use super::*;
use futures::FutureExt;
use futures::executor::block_on;
use futures::future::join_all;
use sdk::memory::ContentCache;
use sdk::memory::testing::Recorder;

/// The queries of a request that reads no content, and of one that does.
const HIT: &[&str] = &["LoadFile"];
const MISS: &[&str] = &["LoadFile", "ReadContent"];

/// Deploys a site with one page.
fn site(home: &str) -> (Sandbox, Recorder) {
    let sandbox = sandbox();
    deploy(&sandbox, &[("index.html", home)]);
    let recorder = Recorder::new(&sandbox, service());
    (sandbox, recorder)
}

fn request(path: &str, headers: &[(&str, &str)]) -> ServeRequest {
    let headers = headers.iter().map(|(name, value)| Header::new(*name, *value)).collect();
    let request = HttpRequest::default().method("GET".into()).url(format!("http://blog.localhost{path}"));
    ServeRequest::default().id(NAME.into()).name(NAME.into()).request(request.headers(headers))
}

fn text(response: &HttpResponse) -> String {
    format!("{} {}", response.status, String::from_utf8_lossy(&response.body.0).trim())
}

/// Checks the status and body of a response, and the queries that it needed.
#[track_caller]
fn check(recorder: &Recorder, request: ServeRequest, expected: &str, queries: &[&str]) {
    recorder.take_steps();
    assert_eq!(text(&block_on(recorder.handle(request)).unwrap()), expected);
    assert_eq!(recorder.take_steps(), queries);
}

#[test]
fn a_repeated_page_and_its_ranges_take_one_query() {
    let (_, recorder) = site("home");
    check(&recorder, request("/", &[("range", "bytes=1-2")]), "206 om", MISS);
    check(&recorder, request("/", &[]), "200 home", HIT);
    check(&recorder, request("/index.html", &[("range", "bytes=-1")]), "206 e", HIT);
}

#[test]
fn a_304_reads_no_content_even_if_the_page_is_not_cached() {
    let (sandbox, recorder) = site("home");
    let etag = get(&sandbox, "/", &[]).headers.into_iter().find(|header| header.name == "etag").unwrap().value;
    sandbox.provide(Arc::new(ContentCache::default()));
    check(&recorder, request("/", &[("if-none-match", etag.as_str())]), "304 ", HIT);
    check(&recorder, request("/", &[]), "200 home", MISS);
}

#[test]
fn a_head_request_is_answered_from_the_cache_like_a_get() {
    let (sandbox, recorder) = site("home");
    let mut head = request("/", &[]);
    head.request.method = "HEAD".into();
    let page = get(&sandbox, "/", &[]);
    let response = block_on(recorder.handle(head)).unwrap();
    assert_eq!(recorder.take_steps(), HIT);
    assert_eq!(response, page);
}

#[test]
fn a_file_and_its_compressed_copy_have_separate_entries() {
    let home = "home ".repeat(1000);
    let (sandbox, _) = site(&home);
    let both = || [get(&sandbox, "/", &[]), get(&sandbox, "/", &[("accept-encoding", "gzip")])];
    let first = both();
    assert!(first[0].body.0 == home.as_bytes() && first[1].body.0.starts_with(b"\x1f\x8b"));
    assert_eq!(both(), first);
}

#[test]
fn a_deployment_and_a_rollback_take_effect_at_once() {
    let (sandbox, recorder) = site("one");
    check(&recorder, request("/", &[]), "200 one", MISS);
    deploy(&sandbox, &[("index.html", "two")]);
    check(&recorder, request("/", &[]), "200 two", MISS);
    sandbox.call(RollbackRequest::default().name(NAME.into())).unwrap();
    check(&recorder, request("/", &[]), "200 one", HIT);
}

#[test]
fn a_page_that_is_deployed_between_two_queries_is_not_cached_under_the_old_digest() {
    let (sandbox, recorder) = site("one");
    let mut early = Box::pin(recorder.handle(request("/", &[])));
    assert!(early.as_mut().now_or_never().is_none());
    deploy(&sandbox, &[("index.html", "two")]);
    assert_eq!(text(&block_on(early).unwrap()), "200 one");
    check(&recorder, request("/", &[]), "200 two", MISS);
    sandbox.call(RollbackRequest::default().name(NAME.into())).unwrap();
    check(&recorder, request("/", &[]), "200 one", HIT);
}

#[test]
fn a_removed_page_or_a_deleted_site_is_not_served_from_the_cache() {
    let (sandbox, recorder) = site("home");
    deploy(&sandbox, &[("index.html", "home"), ("old.html", "news")]);
    check(&recorder, request("/old", &[]), "200 news", MISS);
    // Only the file's name changes, so the content keeps its digest.
    deploy(&sandbox, &[("index.html", "home"), ("other.html", "news")]);
    assert_eq!(page(&sandbox, "/old", &[]), "404 Not found");
    assert_eq!(page(&sandbox, "/other", &[]), "200 news");
    sandbox.call(DeleteRequest::default().name(NAME.into())).unwrap();
    assert!(sandbox.call(request("/other", &[])).unwrap_err().is(&NOT_FOUND));
}

#[test]
fn accounts_with_equal_sites_share_no_entry() {
    let (sandbox, recorder) = site("home");
    check(&recorder, request("/", &[]), "200 home", MISS);
    let other = sandbox.account("other");
    let (id, recorder) = (deploy(&other, &[("index.html", "home")]).id, Recorder::new(&other, service()));
    check(&recorder, request("/", &[]).id(id.clone()), "200 home", MISS);
    check(&recorder, request("/", &[]).id(id), "200 home", HIT);
}

#[test]
fn concurrent_misses_read_a_page_once() {
    let (_, recorder) = site("home");
    for response in block_on(join_all((0..12).map(|_| recorder.handle(request("/", &[]))))) {
        assert_eq!(text(&response.unwrap()), "200 home");
    }
    assert_eq!(recorder.take_steps(), [vec!["LoadFile"; 12], vec!["ReadContent"]].concat());
}

#[test]
fn a_full_cache_evicts_the_page_that_was_used_least_recently() {
    let sandbox = sandbox();
    // This size holds four of the pages.
    sandbox.provide(Arc::new(ContentCache::new(44_000)));
    let content = "x".repeat(10_000);
    deploy(&sandbox, &["a.html", "b.html", "c.html", "d.html", "index.html"].map(|path| (path, content.as_str())));
    let (recorder, expected) = (Recorder::new(&sandbox, service()), format!("200 {content}"));
    let filling = [("/a", MISS), ("/b", MISS), ("/c", MISS), ("/d", MISS), ("/a", HIT)];
    for (path, queries) in filling.into_iter().chain([("/", MISS), ("/a", HIT), ("/b", MISS)]) {
        check(&recorder, request(path, &[]), &expected, queries);
    }
}
