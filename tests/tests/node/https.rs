//! Tests HTTPS with the operator's certificate.

use anyhow::Result;
use rcgen::{CertifiedKey, KeyPair};
use serde_json::json;
use std::fs;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use tests::{Node, Setup, Verb, cli, wait};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::rustls::{ClientConfig, RootCertStore, crypto::ring};
use tokio_rustls::{TlsConnector, client::TlsStream};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::http::Request;
use wire::frame::{Frame, Kind};

const TIMEOUT: Duration = Duration::from_secs(60);

type Pair = CertifiedKey<KeyPair>;

fn pair() -> Result<Pair> {
    Ok(rcgen::generate_simple_self_signed(["localhost".to_string()])?)
}

fn spawn(cert: &Pair, key: &Pair) -> Result<Node> {
    let setup = Setup::new(Verb::Start)?;
    let [cert_file, key_file] = ["cert", "key"].map(|name| setup.folder().join(name));
    fs::write(&cert_file, cert.cert.pem())?;
    fs::write(&key_file, key.signing_key.serialize_pem())?;
    setup.arg("--tls-cert").arg(cert_file).arg("--tls-key").arg(key_file).spawn()
}

async fn connect(node: &Node, trusted: &Pair, protocol: &str) -> Result<TlsStream<TcpStream>> {
    let mut roots = RootCertStore::empty();
    roots.add(trusted.cert.der().clone())?;
    let config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()));
    let mut config = config.with_safe_default_protocol_versions()?.with_root_certificates(roots).with_no_client_auth();
    config.alpn_protocols = vec![protocol.into()];
    let stream = TcpStream::connect(node.http()).await?;
    Ok(TlsConnector::from(Arc::new(config)).connect("localhost".try_into()?, stream).await?)
}

async fn get(node: &Node, trusted: &Pair, path: &str) -> Result<String> {
    let (mut stream, token) = (connect(node, trusted, "http/1.1").await?, node.token().unwrap_or_default());
    let head =
        format!("GET {path} HTTP/1.1\r\nHost: asked\r\nAuthorization: Bearer {token}\r\nConnection: close\r\n\r\n");
    stream.write_all(head.as_bytes()).await?;
    let mut reply = String::new();
    stream.read_to_string(&mut reply).await?;
    Ok(reply)
}

async fn ready(node: &Node, trusted: &Pair) -> Result<()> {
    let poll =
        || async { Ok(get(node, trusted, "/readyz").await.ok().filter(|reply| reply.starts_with("HTTP/1.1 200"))) };
    wait::until("a reply over TLS", TIMEOUT, poll).await.map(drop)
}

#[tokio::test]
async fn developers_need_only_the_https_port() -> Result<()> {
    let keys = pair()?;
    let node = spawn(&keys, &keys)?;
    ready(&node, &keys).await?;
    let [ca, shop, rows] =
        ["cert", "shop", "rows.csv"].map(|name| node.setup.folder().join(name).display().to_string());
    let (url, token) = (format!("https://localhost:{}/", node.http().port()), node.token().unwrap_or_default());
    let run =
        |token: &str, args: &[&str]| cli::commons([&["--node", &url, "--token", token, "--ca", &ca], args].concat());

    // The file is larger than a message of the WebSocket.
    fs::write(&rows, (0..300).fold("title\n".to_string(), |all, n| format!("{all}{n:0150}\n")))?;
    for args in [&["init", &shop][..], &["push", &shop], &["db", "import", "rows", &rows]] {
        let done = run(&token, args)?;
        assert_eq!(done.code, Some(0), "{done:?}");
    }
    let read = run(&token, &["call", "db", "Read", "--table", "rows", "--limit", "1000"])?.json()?;
    assert_eq!(read["records"].as_array().map(Vec::len), Some(300));

    assert!(run("cmn_wrong", &["push", &shop])?.err.contains("Unauthorized"));
    assert!(run("", &["push", &shop])?.err.contains("Unauthorized"));
    let untrusted = cli::commons(["--node", &url, "--token", &token, "push", &shop])?;
    assert!(untrusted.err.contains("cannot be verified with the public CAs"), "{untrusted:?}");

    let builder = client::Client::builder().node(&url).ca(keys.cert.pem());
    let client = builder.clone().token(&token).connect().await?;
    assert!(client.call_json("_", "Topology", &json!({})).await.is_err());
    let public = json!({ "scopes": ["db"] });
    let public = client.call_json("account", "CreatePublishableToken", &public).await?;
    let refused = builder.token(public["secret"].as_str().unwrap_or_default()).connect().await.err();
    assert!(refused.as_ref().is_some_and(|error| error.is(&sdk::end_user::CLOSED)), "{refused:?}");
    Ok(())
}

#[tokio::test]
async fn a_foreign_page_cannot_use_the_rpc_socket_of_a_development_node() -> Result<()> {
    let node = Setup::new(Verb::Dev)?.start().await?;
    for (origin, expected) in [("http://localhost", Kind::Welcome), ("https://foreign.example", Kind::Error)] {
        let mut request = format!("ws://{}/v1/_/rpc", node.http()).into_client_request()?;
        request.headers_mut().insert("origin", origin.parse()?);
        let (socket, _) = tokio_tungstenite::client_async(request, TcpStream::connect(node.http()).await?).await?;
        let (mut stream, copy) = client::tunnel::open(socket);
        tokio::spawn(copy);
        let hello = wire::rpc::Hello { token: String::new(), cluster: None, agent: String::new() };
        let mut bytes = bytes::BytesMut::new();
        Frame::new(Kind::Hello, 0, wire::codec::encode(&hello)?).encode(&mut bytes);
        stream.write_all_buf(&mut bytes).await?;
        bytes.reserve(client::tunnel::MESSAGE_BYTES_MAX);
        stream.read_buf(&mut bytes).await?;
        assert_eq!(Frame::decode(&mut bytes)?.map(|frame| frame.kind), Some(expected));
    }
    Ok(())
}

#[tokio::test]
async fn a_certificate_is_renewed_without_downtime() -> Result<()> {
    let (old, new) = (pair()?, pair()?);
    let node = spawn(&old, &old)?;
    ready(&node, &old).await?;
    assert!(node.caller().get("/healthz").await.is_err(), "the node must not answer plain HTTP");
    assert!(get(&node, &old, "/v1/space/Upload?name=a").await?.contains("https://localhost:"));
    assert!(get(&node, &old, "/openapi.json").await?.contains("https://asked"));
    let stream = connect(&node, &old, "h2").await?;
    assert_eq!(stream.get_ref().1.alpn_protocol(), Some(&b"h2"[..]));
    let (client, connection) = h2::client::handshake(stream).await?;
    tokio::spawn(connection);

    fs::write(node.setup.folder().join("cert"), new.cert.pem())?;
    wait::until("log line about the mismatched key", TIMEOUT, || async { Ok(node.stderr().find("does not match")) })
        .await?;
    get(&node, &old, "/healthz").await?;
    fs::write(node.setup.folder().join("key"), new.signing_key.serialize_pem())?;
    ready(&node, &new).await?;
    assert!(connect(&node, &old, "h2").await.is_err());
    let (reply, _) = client.ready().await?.send_request(Request::get("https://localhost/healthz").body(())?, true)?;
    assert_eq!(reply.await?.status(), 200, "a connection from before the renewal must still work");
    node.check_no_panic()
}

#[tokio::test]
async fn a_key_that_does_not_match_the_certificate_prevents_a_start() -> Result<()> {
    let exit = spawn(&pair()?, &pair()?)?.ended(TIMEOUT).await?;
    assert!(!exit.status.success() && exit.stderr.contains("does not match --tls-cert"), "{}", exit.stderr);
    Ok(())
}

/// Starts a proxy that connects the user `ann` to the node. Returns its address and the requests that it gets.
async fn proxy_to(node: &Node) -> Result<(String, mpsc::Receiver<String>)> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let (address, target) = (listener.local_addr()?.to_string(), node.http());
    let (sender, requests) = mpsc::channel();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") {
                head.push(stream.read_u8().await?.into());
            }
            sender.send(head.clone())?;
            if head.contains("Basic YW5uOnB3") {
                let mut server = TcpStream::connect(target).await?;
                stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
                tokio::spawn(async move { tokio::io::copy_bidirectional(&mut stream, &mut server).await });
            } else {
                stream.write_all(b"HTTP/1.1 403 No\r\n\r\n").await?;
            }
        }
        anyhow::Ok(())
    });
    Ok((address, requests))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_cli_uses_https_proxy_and_still_reaches_the_nodes_that_it_reached_without() -> Result<()> {
    // The CLI takes this form of the loopback address for another machine, and needs no DNS for it.
    let mapped = "::ffff:7f00:1";
    let keys = rcgen::generate_simple_self_signed(["localhost", mapped].map(String::from))?;
    let node = spawn(&keys, &keys)?;
    ready(&node, &keys).await?;
    let (proxy, requests) = proxy_to(&node).await?;
    let silent = TcpListener::bind("127.0.0.1:0").await?;
    let (ca, token) = (node.setup.folder().join("cert").display().to_string(), node.token().unwrap_or_default());
    let remote = format!("[{mapped}]:{}", node.http().port());
    let working = format!("http://ann:pw@{proxy}");
    for (server, proxy, exempt, is_asked) in [
        (&format!("localhost:{}", node.http().port()), &working, "a.test", false),
        (&remote, &working, "a.test,127.0.0.0/8", false),
        (&remote, &"socks5://".to_string(), "a.test", false),
        (&format!("[{mapped}]:{}", silent.local_addr()?.port()), &working, "a.test", true),
        (&remote, &proxy, "a.test", true),
    ] {
        let env = vec![("https_proxy", "".into()), ("HTTPS_PROXY", proxy.into()), ("no_proxy", exempt.into())];
        let url = format!("https://{server}");
        let done = cli::commons_in(env, ["--node", &url, "--token", &token, "--ca", &ca, "token", "whoami"])?;
        assert_eq!(done.code, Some(0), "{server} {proxy}: {done:?}");
        let request = requests.recv_timeout(if is_asked { TIMEOUT } else { Duration::ZERO }).unwrap_or_default();
        assert_eq!(request.starts_with(&format!("CONNECT {server} ")), is_asked, "{server} {proxy}: {request}");
    }
    Ok(())
}
