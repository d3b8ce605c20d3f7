//! Tests which server certificates the client accepts.

use super::server::{Behind, serve};
use super::*;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{ServerConfig, SupportedProtocolVersion};

type Issuer = CertifiedIssuer<'static, KeyPair>;

pub fn authority() -> Issuer {
    let mut params = CertificateParams::new([]).expect("an empty list of names is valid");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("a certificate")
}

/// Starts a server with a certificate for `name` that `issuer` has signed. Returns its port and a count of the requests
/// that it has received.
pub async fn server(
    issuer: &Issuer,
    name: &str,
    version: &'static SupportedProtocolVersion,
) -> (u16, Arc<AtomicUsize>) {
    let key = KeyPair::generate().expect("a key");
    let params = CertificateParams::new([name.to_string()]).expect("a name");
    let certificate = params.signed_by(&key, issuer).expect("a certificate");
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_protocol_versions(&[version])
        .expect("ring supports this TLS version")
        .with_no_client_auth()
        .with_single_cert(vec![certificate.der().clone()], PrivateKeyDer::Pkcs8(key.serialize_der().into()))
        .expect("the key matches the certificate");
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port should be free");
    let (port, accepted) = (listener.local_addr().expect("bound").port(), Arc::new(AtomicUsize::new(0)));
    let (acceptor, count) = (TlsAcceptor::from(Arc::new(config)), accepted.clone());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let Ok(stream) = acceptor.accept(stream).await else { continue };
            serve(stream, &|_| {
                count.fetch_add(1, Ordering::Relaxed);
                (ok("safe"), Behind::Closes)
            })
            .await;
        }
    });
    (port, accepted)
}

#[tokio::test]
async fn the_server_certificate_is_verified() {
    let (trusted, stranger) = (authority(), authority());
    let mut roots = RootCertStore::empty();
    roots.add(trusted.der().clone()).expect("a root");
    let book = Book::default();
    book.says("one.test", &[&["127.0.0.1"]]);
    let client = Client::new(Reach::Private, Arc::new(book), Arc::new(Vec::new), roots);
    for version in [&TLS12, &TLS13] {
        let (port, accepted) = server(&trusted, "one.test", version).await;
        let got = ask(&client, Fetch::get(format!("https://one.test:{port}/"))).await.unwrap();
        assert_eq!((got.body.as_slice(), accepted.load(Ordering::Relaxed)), ("safe".as_bytes(), 1), "{version:?}");
        for (issuer, name) in [(&stranger, "one.test"), (&trusted, "two.test")] {
            let (port, accepted) = server(issuer, name, version).await;
            let answer = ask(&client, Fetch::post(format!("https://one.test:{port}/"), "secret")).await;
            assert_eq!(word(&answer), ("tls_failed", Outcome::NotRun), "{version:?} {name}");
            assert_eq!(accepted.load(Ordering::Relaxed), 0);
        }
    }
    // A server that does not use TLS at all.
    let plain = super::Server::start(|_| (ok(""), Behind::Closes)).await;
    let answer = ask(
        &client,
        Fetch { timeout: Duration::from_millis(300), ..Fetch::get(format!("https://one.test:{}/", plain.port())) },
    );
    let answer = answer.await;
    assert!(matches!(word(&answer), ("tls_failed" | "no_answer", Outcome::NotRun)), "{answer:?}");
    assert_eq!(plain.received(), [""; 0]);
}

#[tokio::test]
async fn outbound_ca_adds_a_certificate_authority_without_a_restart() {
    let issuer = authority();
    let (port, _) = server(&issuer, "localhost", &TLS13).await;
    let node = super::options::Node::new(Reach::Private);
    let fetch = Fetch::get(format!("https://localhost:{port}/"));
    assert_eq!(word(&ask(&node.client, fetch.clone()).await).0, "tls_failed");
    node.set(&[("outbound.ca", &format!("\u{feff}{}{}", authority().pem(), issuer.pem()).replace('\n', "\r\n"))]);
    assert_eq!(ask(&node.client, fetch.clone()).await.unwrap().body, b"safe");
    node.set(&[]);
    assert_eq!(word(&ask(&node.client, fetch).await).0, "tls_failed");
    let setting = settings().into_iter().find(|setting| setting.key == "outbound.ca").unwrap();
    for invalid in ["/etc/ssl/ca.pem".into(), issuer.pem() + &issuer.key().serialize_pem()] {
        assert!(setting.parse(&invalid).is_err());
    }
}

/// Release builds trust Mozilla's list, so a certificate from any other issuer is refused.
#[tokio::test]
async fn release_roots_do_not_trust_the_test_authority() {
    let (port, accepted) = server(&authority(), "localhost", &TLS13).await;
    let client = of(Reach::Private, Arc::new(Vec::new));
    let fetch = Fetch::get(format!("https://localhost:{port}/"));
    let url = fetch.check().unwrap();
    assert_eq!(word(&client.fetch(fetch, url).await), ("tls_failed", Outcome::NotRun));
    assert_eq!(accepted.load(Ordering::Relaxed), 0);
}
