//! The HTTP client under the S3 library. It connects only to the server that the operator named, and keeps its
//! connections open.

use futures::future::BoxFuture;
use http_body_util::BodyExt;
use hyper::Uri;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::{TokioExecutor, TokioIo};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse, HttpService,
};
use std::sync::Arc;
use std::time::Duration;
use std::{error, io};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The time limit of a request, including its response.
const TIMEOUT: Duration = Duration::from_secs(50);

#[derive(Clone, Debug)]
pub(super) struct Https(Client<Dialer, HttpRequestBody>);

impl Https {
    /// Trusts the public certificate authorities, and those in `ca_file` unless that is empty.
    pub(super) fn new(ca_file: &str) -> Result<Https, String> {
        let mut roots: RootCertStore = webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect();
        if !ca_file.is_empty() {
            let file = std::fs::read(ca_file).map_err(|why| format!("cannot read {ca_file}: {why}"))?;
            let pem = wire::text_file::to_utf8(&file);
            if roots.add_parsable_certificates(CertificateDer::pem_slice_iter(&pem).flatten()).0 == 0 {
                return Err(format!("{ca_file} holds no certificate"));
            }
        }
        let config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .map_err(|why| why.to_string())?
            .with_root_certificates(roots)
            .with_no_client_auth();
        Ok(Https(Client::builder(TokioExecutor::new()).build(Dialer(Arc::new(config)))))
    }

    async fn exchange(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = self.0.request(request).await.map_err(|error| failed(&error))?.into_parts();
        let body = body.collect().await.map_err(|error| failed(&error))?.to_bytes();
        Ok(HttpResponse::from_parts(head, body.into()))
    }
}

/// Reports the root cause. Every request of a backup can be repeated, so the error is of a kind that is retried.
fn failed(error: &(dyn error::Error + 'static)) -> HttpError {
    let cause = std::iter::successors(Some(error), |error| error.source()).last().unwrap_or(error);
    HttpError::new(HttpErrorKind::Request, io::Error::other(cause.to_string()))
}

impl HttpConnector for Https {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait::async_trait]
impl HttpService for Https {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        tokio::time::timeout(TIMEOUT, self.exchange(request)).await.map_err(|error| failed(&error))?
    }
}

/// A connection, with or without TLS.
trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}
impl Transport for TcpStream {}
impl Transport for TlsStream<TcpStream> {}

impl Connection for Box<dyn Transport> {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

#[derive(Clone)]
struct Dialer(Arc<ClientConfig>);

impl Dialer {
    async fn dial(self, url: Uri) -> io::Result<Box<dyn Transport>> {
        let (host, is_tls) =
            (url.host().unwrap_or_default().trim_matches(['[', ']']), url.scheme_str() != Some("http"));
        let stream = TcpStream::connect((host, url.port_u16().unwrap_or(if is_tls { 443 } else { 80 }))).await?;
        stream.set_nodelay(true)?;
        if !is_tls {
            return Ok(Box::new(stream));
        }
        let name = ServerName::try_from(host.to_string()).map_err(io::Error::other)?;
        Ok(Box::new(TlsConnector::from(self.0).connect(name, stream).await?))
    }
}

impl tower::Service<Uri> for Dialer {
    type Response = TokioIo<Box<dyn Transport>>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut std::task::Context<'_>) -> std::task::Poll<io::Result<()>> {
        std::task::Poll::Ready(Ok(()))
    }

    fn call(&mut self, url: Uri) -> Self::Future {
        let dialled = tokio::time::timeout(CONNECT_TIMEOUT, self.clone().dial(url));
        Box::pin(async move { dialled.await?.map(TokioIo::new) })
    }
}
