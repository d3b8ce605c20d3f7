//! TLS connections to a cluster, verified against the cluster's CA certificate or, for a URL, as browsers do.

use crate::Error;
use crate::tunnel::Transport;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, DistinguishedName, RootCertStore, SignatureScheme};
use std::io;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// The ALPN name of the RPC protocol.
const PROTOCOL: &[u8] = b"commons-rpc/1";
/// The server name in every node's certificate. A certificate proves membership of the cluster, not a host name.
const SERVER: &str = "commons";

/// A TLS connector that accepts only the nodes of one cluster.
#[derive(Clone)]
pub struct Tls {
    connector: TlsConnector,
    roots: Arc<RootCertStore>,
}

impl Tls {
    /// `pem` is the output of `commons secret ca`. It holds several certificates while the cluster rotates its secret.
    pub fn new(pem: &str) -> Result<Tls, Error> {
        let bad = |why: String| Error::Unsendable(format!("the cluster's CA certificate cannot be used: {why}"));
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
            let certificate = certificate.map_err(|why| bad(why.to_string()))?;
            roots.add(certificate).map_err(|why| bad(why.to_string()))?;
        }
        if roots.is_empty() {
            return Err(bad("it must begin with -----BEGIN CERTIFICATE-----, as `commons secret ca` prints it".into()));
        }
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let (trusted, roots) = (roots.subjects(), Arc::new(roots));
        let verifier = WebPkiServerVerifier::builder_with_provider(roots.clone(), provider.clone()).build();
        let verifier = verifier.map_err(|why| bad(why.to_string()))?;
        let config = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(|why| bad(why.to_string()))?;
        let checking =
            config.dangerous().with_custom_certificate_verifier(Arc::new(CaHintVerifier { verifier, trusted }));
        let mut config = checking.with_no_client_auth();
        config.alpn_protocols = vec![PROTOCOL.to_vec()];
        Ok(Tls { connector: TlsConnector::from(Arc::new(config)), roots })
    }

    /// Performs the handshake, which verifies that the peer is a node of the cluster.
    pub async fn secure(&self, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        let name = ServerName::try_from(SERVER).map_err(io::Error::other)?;
        self.connector.connect(name, stream).await
    }
}

/// Performs the handshake with an HTTPS server. It trusts the CA certificates of `given`, or else the public ones.
pub async fn https<S: Transport>(given: Option<&Tls>, host: &str, stream: S) -> io::Result<TlsStream<S>> {
    let (roots, trusted) = match given {
        Some(tls) => (tls.roots.clone(), "the given CA certificate"),
        None => (Arc::new(RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() }), "the public CAs"),
    };
    let config = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let config = config.with_safe_default_protocol_versions().map_err(io::Error::other)?;
    let connector = TlsConnector::from(Arc::new(config.with_root_certificates(roots).with_no_client_auth()));
    let name = ServerName::try_from(host.trim_matches(['[', ']']).to_string()).map_err(io::Error::other)?;
    connector.connect(name, stream).await.map_err(|why| match is_certificate_error(&why) {
        true => io::Error::other(format!("its certificate cannot be verified with {trusted} ({why})")),
        false => io::Error::other(format!("the TLS handshake failed ({why})")),
    })
}

/// Returns whether a handshake failed because of the peer's certificate.
pub fn is_certificate_error(error: &io::Error) -> bool {
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref::<rustls::Error>());
    matches!(cause, Some(rustls::Error::InvalidCertificate(_)))
}

/// The standard verifier, extended to send the node the names of the trusted CAs. While the cluster rotates its secret,
/// a node has certificates from two CAs and must choose one.
#[derive(Debug)]
struct CaHintVerifier {
    verifier: Arc<WebPkiServerVerifier>,
    trusted: Vec<DistinguishedName>,
}

impl ServerCertVerifier for CaHintVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        self.verifier.verify_server_cert(certificate, intermediates, name, ocsp, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.verifier.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.verifier.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.verifier.supported_verify_schemes()
    }

    fn root_hint_subjects(&self) -> Option<&[DistinguishedName]> {
        Some(&self.trusted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_ca_certificate_is_reported_before_anything_is_sent() {
        for (pem, expected) in [
            ("", "must begin with"),
            ("cms_0123", "must begin with"),
            ("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", "cannot be used"),
            ("-----BEGIN CERTIFICATE-----\nAAAA", "cannot be used"),
        ] {
            match Tls::new(pem) {
                Err(Error::Unsendable(why)) => assert!(why.contains(expected), "{why}"),
                _ => panic!("{pem}"),
            }
        }
    }
}
