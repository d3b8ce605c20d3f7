//! Tests streaming, gzip, pooling, proxies and the switches that stop outbound calls.

use super::*;
use flate2::Compression;
use flate2::write::GzEncoder;
use sdk::fetch::{FetchOptions, Redirects, Streamed};
use sdk::settings::Settings;
use std::io::Write;

/// A client with the resources of a node. Its resolver maps `one.test`, `two.test` and `localhost` to loopback.
pub struct Node {
    pub client: Client,
    pub book: Book,
    pub resources: Resources,
}

impl Node {
    pub fn new(reach: Reach) -> Node {
        let (book, resources) = (Book::default(), Resources::default());
        for name in ["one.test", "two.test", "localhost"] {
            book.says(name, &[&["127.0.0.1"]]);
        }
        let names: Arc<dyn Names> = Arc::new(book.clone());
        let trust = Trust::only(RootCertStore::empty());
        let client = Client::from_parts(reach, [names.clone(), names], Arc::new(Vec::new), trust, &resources);
        Node { client, book, resources }
    }

    pub fn set(&self, values: &[(&str, &str)]) {
        let parse = |(key, value): &(&str, &str)| {
            let setting = settings().into_iter().find(|setting| setting.key == *key).expect("the setting is declared");
            (key.to_string(), setting.parse(value).expect("the value is valid"))
        };
        self.resources.get_or_default::<Settings>().replace(values.iter().map(parse).collect());
    }

    async fn open(&self, fetch: Fetch, options: FetchOptions) -> Result<Streamed> {
        let url = fetch.check()?;
        self.client.open(fetch, url, options).await
    }

    async fn get(&self, url: impl Into<String>, options: FetchOptions) -> Result<Fetched> {
        self.open(Fetch::get(url), options).await?.read().await
    }
}

fn operator() -> FetchOptions {
    FetchOptions::default().chosen_by(ChosenBy::Operator)
}

fn gzip(plain: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(vec![], Compression::default());
    encoder.write_all(plain).unwrap();
    encoder.finish().unwrap()
}

async fn gzip_server(body: Vec<u8>) -> Server {
    let head = format!("HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: {}\r\n\r\n", body.len());
    Server::start(move |_| (head.clone(), Behind::Continues(body.clone()))).await
}

async fn proxy_to(server: &Server) -> Server {
    let port = server.port();
    Server::start(move |_| ("HTTP/1.0 200 Connection established\r\n\r\n".into(), Behind::Relays(port))).await
}

#[tokio::test]
async fn a_body_is_read_as_it_arrives_and_dropping_it_disconnects() {
    let head = "HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\nfirst";
    let server = Server::start(move |_| (head.into(), Behind::Waits)).await;
    let mut reply = Node::new(Reach::Public).open(Fetch::get(server.url("/")), operator()).await.unwrap();
    assert_eq!(reply.next_piece().await.unwrap().unwrap(), "first");
    drop(reply);
    server.left().await;
}

#[tokio::test]
async fn gzip_is_decoded_within_the_size_limit_unless_the_caller_sets_accept_encoding() {
    let plain: Vec<u8> = (0..40_000_u32).flat_map(|number| number.to_string().into_bytes()).collect();
    let members = [gzip(&plain), gzip(b"!")].concat();
    let server = gzip_server(members.clone()).await;
    let got = fetch(Fetch::get(server.url("/"))).await.unwrap();
    assert!(got.body == [&plain[..], b"!"].concat());
    assert_eq!((got.header("content-encoding"), got.header("content-length")), (None, None));
    let raw = fetch(Fetch::get(server.url("/")).header("Accept-Encoding", "gzip")).await.unwrap();
    assert!(raw.body == members && raw.header("content-encoding") == Some("gzip"));

    let bomb = gzip_server(gzip(&vec![0; 4 << 20])).await;
    assert_eq!(word(&fetch(Fetch { max_body: 1 << 20, ..Fetch::get(bomb.url("/")) }).await).0, "answer_too_large");
    for invalid in [b"this is not gzip".to_vec(), members[..members.len() - 4].to_vec(), members[..5].to_vec()] {
        let server = gzip_server(invalid).await;
        assert_eq!(word(&fetch(Fetch::get(server.url("/"))).await), ("bad_answer", Outcome::Unknown));
    }
    let empty = gzip_server(vec![]).await;
    assert_eq!(fetch(Fetch::get(empty.url("/"))).await.unwrap().body, b"");
}

#[tokio::test]
async fn an_operators_server_may_be_private_but_callers_cannot_reach_it() {
    let other = Server::start(|_| (ok("other"), Behind::Waits)).await;
    let elsewhere = other.url("/");
    let server = Server::start(move |request| match request.split(' ').nth(1) {
        Some("/here") => (moved(302, "/"), Behind::Waits),
        Some("/away") => (moved(302, &elsewhere), Behind::Waits),
        _ => (ok("mine"), Behind::Continues(vec![])),
    })
    .await;
    let node = Node::new(Reach::Public);
    assert_eq!(node.get(server.url("/here"), operator()).await.unwrap().body, b"mine");
    // The pool now holds a connection to the server, which a caller's request must not be able to use.
    assert_eq!(word(&node.get(server.url("/"), FetchOptions::default()).await).0, "forbidden_address");
    assert_eq!(word(&node.get(server.url("/away"), operator()).await), ("forbidden_address", Outcome::Unknown));
    let returned = node.get(server.url("/away"), operator().redirects(Redirects::Return)).await.unwrap();
    assert_eq!((returned.status, returned.header("location")), (302, Some(&*other.url("/"))));
    assert_eq!(other.connections(), 0);
}

#[tokio::test]
async fn only_connections_to_the_operators_servers_are_reused() {
    for (options, connections) in [(operator(), 1), (FetchOptions::default(), 3)] {
        let (node, server) = (Node::new(Reach::Private), gzip_server(gzip(b"again")).await);
        for _ in 0..3 {
            assert_eq!(node.get(server.url("/"), options.clone()).await.unwrap().body, b"again");
        }
        assert_eq!(server.connections(), connections);
    }
}

#[tokio::test]
async fn a_get_is_resent_after_a_closed_connection_but_a_post_is_not() {
    // The server closes the connection instead of answering its second request.
    let closing = || async {
        let count = std::sync::atomic::AtomicUsize::new(0);
        Server::start(move |_| match count.fetch_add(1, std::sync::atomic::Ordering::Relaxed) {
            1 => (String::new(), Behind::Closes),
            _ => (ok(""), Behind::Continues(vec![])),
        })
        .await
    };
    let (node, for_get, for_post) = (Node::new(Reach::Public), closing().await, closing().await);
    for url in [for_get.url("/"), for_get.url("/"), for_post.url("/")] {
        node.get(url, operator()).await.unwrap();
    }
    let error = node.open(Fetch::post(for_post.url("/"), "pay"), operator()).await.err().unwrap();
    assert_eq!((error.outcome, for_get.received().len(), for_post.received().len()), (Outcome::Unknown, 3, 2));
}

#[tokio::test]
async fn reaching_the_call_limit_of_an_operators_server_does_not_block_calls_to_another_port() {
    let slow = Server::start(|_| ("HTTP/1.1 200 OK\r\n\r\n".into(), Behind::Waits)).await;
    let other = Server::start(|_| (ok(""), Behind::Waits)).await;
    let (node, mut held) = (Node::new(Reach::Private), vec![]);
    for _ in 0..permits::OPERATOR.host {
        held.push(node.open(Fetch::get(slow.url("/")), operator()).await.unwrap());
    }
    let soon = Fetch { timeout: Duration::from_millis(50), ..Fetch::get(slow.url("/")) };
    assert_eq!(node.open(soon, operator()).await.err().unwrap().reason, "outbound_busy");
    node.get(other.url("/"), operator()).await.unwrap();
    node.get(other.url("/"), FetchOptions::default()).await.unwrap();
}

#[tokio::test]
async fn a_proxy_gets_the_checked_address_and_its_credentials_are_not_forwarded() {
    let server = Server::start(|_| (ok("through"), Behind::Waits)).await;
    let (proxy, port) = (proxy_to(&server).await, server.port());
    let (url, proxy_url) = (format!("http://one.test:{port}/"), format!("http://ann:pw@127.0.0.1:{}", proxy.port()));
    let values = [("outbound.proxy", &*proxy_url), ("outbound.no_proxy", "two.test"), ("outbound.contact", "a@b.test")];

    let guarded = Node::new(Reach::Public);
    guarded.set(&values);
    assert_eq!(word(&guarded.get(&url, FetchOptions::default()).await).0, "forbidden_address");
    let own_proxy = FetchOptions::default().proxy(proxy.url(""), Some("Bearer t".into()));
    assert_eq!(word(&guarded.get(&url, own_proxy.clone()).await).0, "forbidden_address");
    assert_eq!(proxy.connections(), 0);

    let node = Node::new(Reach::Private);
    node.set(&values);
    for options in [FetchOptions::default(), operator(), own_proxy] {
        assert_eq!(node.get(&url, options).await.unwrap().body, b"through");
    }
    node.get(format!("http://two.test:{port}/"), FetchOptions::default()).await.unwrap();
    let connect = |host: &str, login: &str| {
        format!("CONNECT {host}:{port} HTTP/1.1\r\nHost: {host}:{port}\r\nProxy-Authorization: {login}\r\n\r\n")
    };
    let basic = "Basic YW5uOnB3";
    let expected = [connect("127.0.0.1", basic), connect("one.test", basic), connect("127.0.0.1", "Bearer t")];
    assert_eq!(proxy.received(), expected);
    for request in server.received() {
        assert!(request.contains(&format!("user-agent: {AGENT} (a@b.test)\r\n")), "{request}");
        assert!(request.contains(".test:") && !request.to_lowercase().contains("authorization"), "{request}");
    }
}

#[tokio::test]
async fn the_clusters_proxy_gets_the_listed_names_unless_the_guard_refuses_them() {
    let server = Server::start(|_| (ok(""), Behind::Waits)).await;
    let (proxy, port) = (proxy_to(&server).await, server.port());
    let (guarded, node) = (Node::new(Reach::Public), Node::new(Reach::Private));
    for node in [&guarded, &node] {
        node.set(&[("outbound.proxy", &proxy.url("")), ("outbound.proxy_by_name", "one.test")]);
    }
    let url = |host: &str| format!("http://{host}:{port}/");
    assert_eq!(word(&guarded.get(url("one.test"), FetchOptions::default()).await).0, "forbidden_address");
    node.get(url("one.test"), FetchOptions::default()).await.unwrap();
    node.get(url("two.test"), FetchOptions::default()).await.unwrap();
    node.get(url("one.test"), FetchOptions::default().proxy(proxy.url(""), Some("Bearer t".into()))).await.unwrap();
    let received = proxy.received();
    let hosts: Vec<_> = received.iter().filter_map(|request| request.split([' ', ':']).nth(1)).collect();
    assert_eq!(hosts, ["one.test", "127.0.0.1", "127.0.0.1"]);
}

#[tokio::test]
async fn a_proxy_that_refuses_is_not_bypassed() {
    let server = Server::start(|_| (ok(""), Behind::Waits)).await;
    let proxy = Server::start(|_| ("HTTP/1.1 407 No\r\n\r\n".into(), Behind::Closes)).await;
    let node = Node::new(Reach::Private);
    node.set(&[("outbound.proxy", &format!("http://ann:hunter2@localhost:{}", proxy.port()))]);
    let error = node.get(format!("http://one.test:{}/", server.port()), operator()).await.unwrap_err();
    assert_eq!(
        (&*error.detail, error.outcome),
        ("one.test: the proxy rejected this cluster's credentials", Outcome::NotRun)
    );
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn outbound_off_and_pause_block_every_kind_of_call() {
    let server = Server::start(|_| (ok(""), Behind::Continues(vec![]))).await;
    let (off, paused) = (Node::new(Reach::Off), Node::new(Reach::Private));
    paused.get(server.url("/"), operator()).await.unwrap();
    paused.resources.get_or_default::<Pause>().set(true);
    let host = Host::Name("one.test".into());
    for (node, reason) in [(&off, "outbound_off"), (&paused, "outbound_paused")] {
        for chosen_by in [ChosenBy::Caller, ChosenBy::Operator] {
            let reply = node.get(server.url("/"), FetchOptions::default().chosen_by(chosen_by)).await;
            assert_eq!(word(&reply), (reason, Outcome::NotRun));
            assert_eq!(node.client.dial(&host, server.port(), chosen_by).await.err().unwrap().reason, reason);
        }
    }
    assert_eq!((server.connections(), server.received().len()), (1, 1));
    paused.resources.get_or_default::<Pause>().set(false);
    paused.get(server.url("/"), operator()).await.unwrap();
}

#[tokio::test]
async fn loopback_only_refuses_other_hosts_without_a_lookup() {
    let server = Server::start(|_| (ok(""), Behind::Waits)).await;
    let (mut node, proxy) = (Node::new(Reach::Private), proxy_to(&server).await);
    node.client.is_loopback_only = true;
    let url = format!("http://one.test:{}/", server.port());
    assert_eq!(word(&node.get(&url, FetchOptions::default()).await).0, "forbidden_address");
    assert_eq!(word(&node.get(&url, operator()).await).0, "outbound_off");
    assert_eq!(word(&node.get(&url, operator().proxy(proxy.url(""), None)).await).0, "outbound_off");
    assert_eq!((node.book.asked().len(), server.connections()), (0, 0));
    node.get(format!("http://localhost:{}/", server.port()), operator()).await.unwrap();
}
