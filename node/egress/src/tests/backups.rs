//! Tests the S3 store of backups over this crate's client.

use super::tls::{authority, server};
use super::*;
use backup::store::{S3Options, Store, open};
use hyper::body::Bytes;
use sdk::settings::Settings;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio_rustls::rustls::version::TLS13;

const DENIED: &str = "HTTP/1.1 403 Forbidden\r\n\r\n";

/// Returns settings with these values. They also override `outbound.no_proxy`, so that loopback goes through the proxy.
fn configured(values: &[(&str, &str)]) -> Arc<Settings> {
    let (settings, values) = (Settings::default(), [("outbound.no_proxy", "other.test")].iter().chain(values));
    settings.replace(values.map(|(key, value)| (key.to_string(), value.to_string())).collect());
    Arc::new(settings)
}

fn bucket(endpoint: String, settings: Arc<Settings>, ca_file: &str) -> Box<dyn Store> {
    let keys = S3Options { access_key_id: "id".into(), secret_access_key: "key".into(), ..S3Options::default() };
    let options = S3Options { endpoint, ca_file: ca_file.into(), ..keys };
    open("s3://bucket/prefix", &options, |ca_file| for_backups(settings, ca_file)).unwrap()
}

/// A proxy that relays to `port` while `is_open` is set.
async fn proxy(port: u16, is_open: Arc<AtomicBool>) -> Server {
    Server::start(move |_| match is_open.load(Ordering::SeqCst) {
        true => ("HTTP/1.1 200 OK\r\n\r\n".into(), Behind::Relays(port)),
        false => (DENIED.into(), Behind::Closes),
    })
    .await
}

/// Sends one request, without the retries of the store.
async fn get(http: &backup::store::Http, url: &str) -> Result<Bytes, String> {
    Ok(http(hyper::Request::get(url).body(Bytes::new()).unwrap()).await?.into_body())
}

#[tokio::test]
async fn a_backup_goes_through_the_proxy_and_trusts_outbound_ca() {
    let issuer = authority();
    let (port, accepted) = server(&issuer, "127.0.0.1", &TLS13).await;
    let (proxy, endpoint) = (proxy(port, Arc::new(true.into())).await, format!("https://127.0.0.1:{port}"));
    let settings = configured(&[("outbound.proxy", &proxy.url("")), ("outbound.ca", &issuer.pem())]);
    assert_eq!(bucket(endpoint.clone(), settings, "").get("chunk").await.unwrap().unwrap(), "safe");
    assert_eq!((proxy.received().len(), accepted.load(Ordering::Relaxed)), (1, 1));
    assert!(proxy.received()[0].starts_with(&format!("CONNECT 127.0.0.1:{port} ")));

    let without_ca = for_backups(configured(&[("outbound.proxy", &proxy.url(""))]), "").unwrap();
    assert!(get(&without_ca, &endpoint).await.unwrap_err().contains("certificate"));
    assert_eq!(accepted.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn a_backup_client_with_default_settings_trusts_the_given_ca_file() {
    let (issuer, file) = (authority(), tempfile::NamedTempFile::new().unwrap());
    let (path, (port, _)) = (file.path().to_str().unwrap(), server(&issuer, "127.0.0.1", &TLS13).await);
    assert!(for_backups(Arc::default(), path).is_err_and(|why| why.contains("holds no certificate")));
    std::fs::write(path, issuer.pem()).unwrap();
    let bucket = bucket(format!("https://127.0.0.1:{port}"), Arc::default(), path);
    assert_eq!(bucket.get("chunk").await.unwrap().unwrap(), "safe");
}

#[tokio::test]
async fn a_backup_connects_directly_if_the_proxy_refuses_from_the_start() {
    let stored = "HTTP/1.1 200 OK\r\nETag: \"1\"\r\nContent-Length: 0\r\n\r\n";
    let server = Server::start(|_| (stored.into(), Behind::Continues(vec![]))).await;
    let proxy = proxy(server.port(), Arc::default()).await;
    let bucket = bucket(server.url(""), configured(&[("outbound.proxy", &proxy.url(""))]), "");
    for path in ["one", "two"] {
        bucket.put(path, "data".into()).await.unwrap();
    }
    assert_eq!((proxy.received().len(), server.received().len()), (1, 2));
    let request = &server.received()[1];
    assert!(request.starts_with("PUT /bucket/prefix/two ") && request.ends_with("\r\n\r\ndata"), "{request}");
    for header in ["host: 127.0.0.1:", "content-length: 4", "authorization: AWS4-HMAC-SHA256 "] {
        assert_eq!(request.matches(header).count(), 1, "{header} in {request}");
    }
}

#[tokio::test]
async fn a_proxy_that_has_worked_is_not_bypassed() {
    let closing = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";
    let (server, is_open) = (Server::start(|_| (closing.into(), Behind::Closes)).await, Arc::new(true.into()));
    let proxy = proxy(server.port(), Arc::clone(&is_open)).await;
    let http = for_backups(configured(&[("outbound.proxy", &proxy.url(""))]), "").unwrap();
    get(&http, &server.url("/")).await.unwrap();
    is_open.store(false, Ordering::SeqCst);
    assert!(get(&http, &server.url("/")).await.unwrap_err().contains("status 403"));
    assert_eq!(server.received().len(), 1);
}

#[tokio::test]
async fn a_backup_download_is_retried_and_may_exceed_the_usual_response_size_limit() {
    let (large, has_failed) = ("x".repeat(9 << 20), AtomicBool::new(false));
    let response = ok(&large);
    let server = Server::start(move |_| match has_failed.swap(true, Ordering::SeqCst) {
        true => (response.clone(), Behind::Closes),
        false => (String::new(), Behind::Closes),
    })
    .await;
    assert!(bucket(server.url(""), Arc::default(), "").get("manifest").await.unwrap().unwrap() == large);
}
