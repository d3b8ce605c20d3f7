//! Tests the client against real servers on loopback, with a scripted resolver.

mod backups;
pub mod options;
mod server;
mod sockets;
mod tls;

use super::config::AGENT;
use super::permits::Limits;
use super::*;
use futures::future::BoxFuture;
use sdk::Result;
use sdk::fetch::{ANSWER_TOO_LARGE, BAD_FETCH, FORBIDDEN_ADDRESS, Fetch, Fetched, Host, Method};
use server::{Behind, Server};
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::Duration;
use wire::error::Outcome;

/// A scripted resolver. Each lookup of a name returns that name's next answer, and the last answer is repeated.
#[derive(Clone, Default)]
pub struct Book(Arc<Mutex<BTreeMap<String, VecDeque<Vec<SocketAddr>>>>>, Arc<Mutex<Vec<String>>>);

impl Book {
    fn says(&self, name: &str, answers: &[&[&str]]) {
        let parse = |address: &&str| SocketAddr::new(address.parse().expect("the address is valid"), 0);
        let answers = answers.iter().map(|addresses| addresses.iter().map(parse).collect()).collect();
        self.0.lock().unwrap().insert(name.into(), answers);
    }

    fn asked(&self) -> Vec<String> {
        self.1.lock().unwrap().clone()
    }
}

impl Names for Book {
    fn look_up(&self, host: &Host, port: u16) -> BoxFuture<'static, io::Result<Vec<SocketAddr>>> {
        self.1.lock().unwrap().push(host.to_string());
        let mut book = self.0.lock().unwrap();
        let answer = match (host, book.get_mut(&host.to_string())) {
            (Host::Address(address), _) => Ok(vec![SocketAddr::new(*address, port)]),
            (_, Some(answers)) if answers.len() > 1 => Ok(answers.pop_front().expect("the queue is not empty")),
            (_, Some(answers)) => Ok(answers[0].clone()),
            (_, None) => Err(io::Error::other("no such name")),
        };
        let with_port = move |found: Vec<SocketAddr>| found.iter().map(|at| SocketAddr::new(at.ip(), port)).collect();
        Box::pin(async move { answer.map(with_port) })
    }
}

fn client(reach: Reach, book: &Book) -> Client {
    Client::new(reach, Arc::new(book.clone()), Arc::new(Vec::new), RootCertStore::empty())
}

async fn ask(client: &Client, fetch: Fetch) -> Result<Fetched> {
    let url = fetch.check()?;
    client.fetch(fetch, url).await
}

/// Fetches with a client that may call loopback addresses, and whose test names all resolve to loopback.
async fn fetch(fetch: Fetch) -> Result<Fetched> {
    let book = Book::default();
    for name in ["one.test", "two.test"] {
        book.says(name, &[&["127.0.0.1"]]);
    }
    ask(&client(Reach::Private, &book), fetch).await
}

fn word(answer: &Result<Fetched>) -> (&str, Outcome) {
    let error = answer.as_ref().expect_err("the request should fail");
    (&error.reason, error.outcome)
}

fn ok(body: &str) -> String {
    format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\nX-Kind: plain\r\n\r\n{body}", body.len())
}

fn moved(status: u16, to: &str) -> String {
    format!("HTTP/1.1 {status} Elsewhere\r\nLocation: {to}\r\nContent-Length: 0\r\n\r\n")
}

#[tokio::test]
async fn a_request_is_sent_and_its_response_is_returned() {
    let server = Server::start(|_| (ok("hello"), Behind::Waits)).await;
    let sent = Fetch::post(format!("http://one.test:{}/a?b=c#d", server.port()), "body").header("X-Mine", "1");
    let got = fetch(sent).await.unwrap();
    assert_eq!((got.status, got.body.as_slice(), got.header("X-KIND")), (200, "hello".as_bytes(), Some("plain")));
    assert_eq!(got.url, format!("http://one.test:{}/a?b=c", server.port()));
    let received = server.received();
    let expected = format!(
        "POST /a?b=c HTTP/1.1\r\nhost: one.test:{}\r\nuser-agent: {AGENT}\r\naccept-encoding: gzip\r\n\
         x-mine: 1\r\ncontent-length: 4\r\n\r\nbody",
        server.port()
    );
    assert_eq!(received, [expected]);
}

#[tokio::test]
async fn an_empty_post_declares_its_length() {
    let server = Server::start(|_| (ok(""), Behind::Waits)).await;
    fetch(Fetch::post(server.url("/"), "")).await.unwrap();
    assert!(server.received()[0].ends_with("\r\ncontent-length: 0\r\n\r\n"));
}

#[tokio::test]
async fn any_status_is_returned_and_a_head_response_has_no_body() {
    let server = Server::start(|_| ("HTTP/1.1 503 No\r\nContent-Length: 99999999\r\n\r\n".into(), Behind::Waits)).await;
    let head = Fetch { method: Method::Head, ..Fetch::get(server.url("/")) };
    let got = fetch(head).await.unwrap();
    assert_eq!((got.status, got.body.len()), (503, 0));
}

#[tokio::test]
async fn forbidden_addresses_all_get_the_same_error_and_are_never_dialled() {
    let server = Server::start(|_| (ok(""), Behind::Waits)).await;
    let book = Book::default();
    book.says("half.test", &[&["127.0.0.1", "1.1.1.1"]]);
    book.says("mapped.test", &[&["::ffff:127.0.0.1"]]);
    book.says("empty.test", &[&[]]);
    let port = server.port();
    let public = client(Reach::Public, &book);
    for host in
        ["127.0.0.1", "[::1]", "[::ffff:127.0.0.1]", "half.test", "mapped.test", "empty.test", "169.254.169.254"]
    {
        let answer = ask(&public, Fetch::get(format!("http://{host}:{port}/"))).await;
        let error = answer.unwrap_err();
        let seen = (error.code, &*error.reason, &*error.detail, error.outcome);
        assert_eq!(seen, (403, "forbidden_address", "forbidden address", Outcome::NotRun), "{host}");
    }
    // The addresses of the cluster's own nodes are refused even when private addresses are allowed.
    let own: Own = Arc::new(move || vec!["nowhere.test:1".into(), format!("one.test:{port}")]);
    book.says("one.test", &[&["127.0.0.1"]]);
    let private = Client::new(Reach::Private, Arc::new(book), own, RootCertStore::empty());
    assert!(ask(&private, Fetch::get(server.url("/"))).await.unwrap_err().is(&FORBIDDEN_ADDRESS));
    assert_eq!(server.received(), [""; 0]);
    assert_eq!(server.connections(), 0);
}

/// Tests DNS rebinding. The name's owner controls its answers, so the client must dial the address that it checked.
#[tokio::test]
async fn dns_rebinding_cannot_change_the_address_after_it_was_checked() {
    let server = Server::start(|_| (ok("checked"), Behind::Waits)).await;
    let book = Book::default();
    book.says("fickle.test", &[&["127.0.0.1"], &["169.254.169.254"]]);
    let client = client(Reach::Private, &book);
    let url = format!("http://fickle.test:{}/", server.port());
    assert_eq!(ask(&client, Fetch::get(&url)).await.unwrap().body, b"checked");
    assert_eq!(book.asked(), ["fickle.test"]);
    assert!(ask(&client, Fetch::get(&url)).await.unwrap_err().is(&FORBIDDEN_ADDRESS));
    // A redirect to the same name is resolved and checked again.
    book.says("fickle.test", &[&["127.0.0.1"], &["127.0.0.1", "169.254.169.254"]]);
    let server = Server::start(|_| (moved(302, "/again"), Behind::Waits)).await;
    let answer = ask(&client, Fetch::get(format!("http://fickle.test:{}/", server.port()))).await;
    assert_eq!(word(&answer), ("forbidden_address", Outcome::Unknown));
    assert_eq!(server.connections(), 1);
}

#[tokio::test]
async fn at_most_three_redirects_are_followed() {
    let server = Server::start(|request| {
        let path = request.split(' ').nth(1).unwrap_or_default();
        match path {
            "/1" => (moved(301, "2?x#y"), Behind::Waits),
            "/2?x" => (moved(302, "/deep/./er/../3"), Behind::Waits),
            "/deep/3" => (moved(307, "?4"), Behind::Waits),
            "/deep/3?4" => (ok("there"), Behind::Waits),
            _ => (moved(308, "/round"), Behind::Waits),
        }
    })
    .await;
    let got = fetch(Fetch::get(server.url("/1"))).await.unwrap();
    assert_eq!((got.body.as_slice(), got.url), ("there".as_bytes(), server.url("/deep/3?4")));
    let answer = fetch(Fetch::get(server.url("/round"))).await;
    assert_eq!(word(&answer), ("bad_answer", Outcome::Unknown));
    assert_eq!(server.connections(), 4 + 4);
}

#[tokio::test]
async fn redirects_to_forbidden_or_invalid_urls_are_refused() {
    for (location, expected) in [
        ("http://169.254.169.254/latest/meta-data", "forbidden_address"),
        ("http://[fe80::1]/", "forbidden_address"),
        ("//0.0.0.0/", "forbidden_address"),
        ("file:///etc/passwd", "bad_answer"),
        ("gopher://one.test/", "bad_answer"),
        ("http://user:word@one.test/", "bad_answer"),
        ("http://2130706433/", "bad_answer"),
        ("http://one.test:0/", "bad_answer"),
    ] {
        let server = Server::start(move |_| (moved(302, location), Behind::Waits)).await;
        let answer = fetch(Fetch::get(server.url("/"))).await;
        assert_eq!(word(&answer), (expected, Outcome::Unknown), "{location}");
        assert_eq!(server.connections(), 1, "{location}");
    }
}

#[tokio::test]
async fn credentials_are_dropped_on_a_redirect_to_another_server() {
    let two = Server::start(|_| (ok(""), Behind::Waits)).await;
    let (to, same) = (format!("http://two.test:{}/", two.port()), "/same");
    let one = Server::start(move |request| match request.contains("/same") {
        true => (moved(307, &to), Behind::Waits),
        false => (moved(307, same), Behind::Waits),
    })
    .await;
    let sent = Fetch::post(format!("http://one.test:{}/", one.port()), "body")
        .header("Authorization", "Bearer t")
        .header("Cookie", "c")
        .header("X-Api-Key", "k")
        .header("Content-Type", "text/plain")
        .header("X-Commons-Job", "j");
    fetch(sent).await.unwrap();
    let heads = |server: &Server| server.received().iter().map(|text| text.to_lowercase()).collect::<Vec<_>>();
    for first in heads(&one) {
        for kept in ["authorization: bearer t", "cookie: c", "x-api-key: k", "x-commons-job: j", "\r\n\r\nbody"] {
            assert!(first.contains(kept), "{kept}: {first}");
        }
    }
    let second = heads(&two).concat();
    for kept in ["post / ", "x-commons-job: j", "content-type: text/plain", "\r\n\r\nbody"] {
        assert!(second.contains(kept), "{kept}: {second}");
    }
    for lost in ["authorization", "cookie", "x-api-key", "one.test"] {
        assert!(!second.contains(lost), "{lost}: {second}");
    }
}

#[tokio::test]
async fn a_redirected_post_becomes_a_get_except_for_307_and_308() {
    for (status, method) in [(303, "GET"), (302, "GET"), (301, "GET"), (307, "POST"), (308, "POST")] {
        let server = Server::start(move |request| match request.contains(" /form ") {
            true => (moved(status, "/done"), Behind::Waits),
            false => (ok(""), Behind::Waits),
        })
        .await;
        fetch(Fetch::post(server.url("/form"), "secret").header("Content-Type", "a/b")).await.unwrap();
        let second = server.received().remove(1);
        assert!(second.starts_with(&format!("{method} /done ")), "{status}: {second}");
        assert_eq!(
            (second.contains("secret"), second.contains("a/b")),
            (method == "POST", method == "POST"),
            "{second}"
        );
    }
}

#[tokio::test]
async fn a_response_over_the_size_limit_is_rejected() {
    let small = |url: String| Fetch { max_body: 1000, ..Fetch::get(url) };
    let exact = Server::start(|_| (ok(&"x".repeat(1000)), Behind::Waits)).await;
    assert_eq!(fetch(small(exact.url("/"))).await.unwrap().body.len(), 1000);
    // This server declares a length over the limit, and never sends the body.
    let said = Server::start(|_| ("HTTP/1.1 200 OK\r\nContent-Length: 1001\r\n\r\n".into(), Behind::Waits)).await;
    let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    let endless =
        Server::start(|_| (chunked.into(), Behind::Repeats("3e8\r\n".to_string() + &"x".repeat(1000) + "\r\n"))).await;
    let untold = Server::start(|_| ("HTTP/1.1 200 OK\r\n\r\n".into(), Behind::Repeats("x".repeat(999)))).await;
    for server in [said, endless, untold] {
        let answer = fetch(small(server.url("/"))).await;
        assert!(answer.as_ref().unwrap_err().is(&ANSWER_TOO_LARGE), "{answer:?}");
        assert_eq!(word(&answer).1, Outcome::Unknown);
        server.left().await;
    }
    let head = Server::start(|_| ("HTTP/1.1 200 OK\r\n".into(), Behind::Repeats("X-More: and more\r\n".into()))).await;
    assert_eq!(word(&fetch(small(head.url("/"))).await), ("bad_answer", Outcome::Unknown));
    head.left().await;
}

#[tokio::test]
async fn a_slow_server_times_out_and_is_disconnected() {
    let soon = |url: String| Fetch { timeout: Duration::from_millis(300), ..Fetch::get(url) };
    let silent = Server::start(|_| (String::new(), Behind::Waits)).await;
    let half = Server::start(|_| ("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nabc".into(), Behind::Waits)).await;
    for server in [silent, half] {
        assert_eq!(word(&fetch(soon(server.url("/"))).await), ("no_answer", Outcome::Unknown));
        server.left().await;
    }
}

/// A handler that times out is dropped, and its outbound calls are dropped with it.
#[tokio::test]
async fn dropping_a_call_closes_its_connection() {
    let server = Server::start(|_| (String::new(), Behind::Waits)).await;
    let asking = tokio::spawn(fetch(Fetch::get(server.url("/"))));
    server.asked(1).await;
    asking.abort();
    server.left().await;
}

#[tokio::test]
async fn unreachable_servers_and_malformed_responses_get_different_errors() {
    let gone = Server::start(|_| (ok(""), Behind::Waits)).await.url("/");
    assert_eq!(word(&fetch(Fetch::get(gone)).await), ("unreachable", Outcome::NotRun));
    assert_eq!(word(&fetch(Fetch::get("http://nobody.test/")).await), ("unreachable", Outcome::NotRun));
    for nonsense in
        ["", "SSH-2.0-OpenSSH\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nabc", "HTTP/1.1 2x0 OK\r\n\r\n"]
    {
        let server = Server::start(move |_| (nonsense.into(), Behind::Closes)).await;
        assert_eq!(word(&fetch(Fetch::get(server.url("/"))).await), ("bad_answer", Outcome::Unknown), "{nonsense}");
    }
    let until_the_end = Server::start(|_| ("HTTP/1.0 200 OK\r\n\r\nall of it".into(), Behind::Closes)).await;
    assert_eq!(fetch(Fetch::get(until_the_end.url("/"))).await.unwrap().body, b"all of it");
}

#[tokio::test]
async fn headers_and_paths_that_could_smuggle_a_request_are_never_sent() {
    let server = Server::start(|_| (ok(""), Behind::Waits)).await;
    for (name, value) in [
        ("X-A", "1\r\nX-B: 2"),
        ("X-A", "1\n\nGET / HTTP/1.1"),
        ("X-A: 1\r\nX-B", "2"),
        ("", "1"),
        ("Host", "other.test"),
        ("Content-Length", "0"),
        ("transfer-encoding", "chunked"),
        ("Connection", "upgrade"),
        ("X-A", "\0"),
        ("X-A", "ü"),
    ] {
        let error = fetch(Fetch::get(server.url("/")).header(name, value)).await.unwrap_err();
        assert!(error.is(&BAD_FETCH) && error.outcome == Outcome::NotRun, "{name:?}: {value:?} {error}");
    }
    for path in ["/ HTTP/1.1\r\nX-B:2", "/a b", "/\u{fc}"] {
        assert!(fetch(Fetch::get(server.url(path))).await.unwrap_err().is(&BAD_FETCH), "{path:?}");
    }
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn a_call_that_gets_no_permit_fails_with_outbound_busy() {
    let (slow, other) =
        (Server::start(|_| (String::new(), Behind::Waits)).await, Server::start(|_| (ok(""), Behind::Waits)).await);
    let mut client = client(Reach::Private, &Book::default());
    client.callers.permits = Arc::new(Permits::new(Limits { node: 2, account: 2, host: 1 }));
    let long = tokio::spawn({
        let (client, url) = (client.clone(), slow.url("/"));
        async move { ask(&client, Fetch::get(url)).await }
    });
    slow.asked(1).await;
    let soon = |url: String| Fetch { timeout: Duration::from_millis(300), ..Fetch::get(url) };
    assert_eq!(word(&ask(&client, soon(slow.url("/"))).await), ("outbound_busy", Outcome::NotRun));
    // Another host can be called now. The busy host can be called again once the first call ends.
    let elsewhere = format!("http://[::ffff:127.0.0.1]:{}/", other.port());
    assert!(ask(&client, Fetch::get(elsewhere)).await.is_ok());
    long.abort();
    assert!(long.await.unwrap_err().is_cancelled());
    assert!(ask(&client, Fetch::get(other.url("/"))).await.is_ok());
}

#[tokio::test]
async fn both_listener_addresses_of_a_node_are_forbidden() {
    let server = Server::start(|_| (ok(""), Behind::Waits)).await;
    let book = Book::default();
    book.says("node.test", &[&["127.0.0.1"]]);
    let url = server.url("/");
    let (listen, http) = (format!("node.test:{}", server.port()), format!("0.0.0.0:{}", server.port()));
    for (listen, http, expected) in [
        ("node.test:1", &*http, Some("forbidden_address")),
        (&*listen, "127.0.0.1:1", Some("forbidden_address")),
        ("node.test:1", "127.0.0.1:2", None),
    ] {
        let (listen, http) = (listen.to_string(), http.to_string());
        let own: Own = Arc::new(move || reached_at(&listen, &http));
        let client = Client::new(Reach::Private, Arc::new(book.clone()), own, RootCertStore::empty());
        let refused = ask(&client, Fetch::get(&url)).await.err().map(|error| error.reason.into_owned());
        assert_eq!(refused.as_deref(), expected);
    }
}

#[tokio::test]
async fn calls_fail_immediately_when_outbound_is_off() {
    let client = of(Reach::Off, Arc::new(Vec::new));
    let fetch = Fetch::get("https://example.com/");
    let url = fetch.check().unwrap();
    assert_eq!(word(&client.fetch(fetch, url).await), ("outbound_off", Outcome::NotRun));
}

#[tokio::test]
async fn the_system_resolver_resolves_localhost_to_loopback() {
    let found = SystemNames::default().look_up(&Host::Name("localhost".into()), 80).await.unwrap();
    assert!(!found.is_empty() && found.iter().all(|at| at.ip().is_loopback() && at.port() == 80), "{found:?}");
    assert!(!guard::admits(Reach::Public, &found, &[]));
}
