//! The TLS configurations of nodes and clients. Only TLS 1.3 is allowed, and sessions are never resumed.
//!
//! During a secret rotation, a node has one certificate for each secret that it holds. Each side of a handshake lists
//! the authorities that it trusts, and the other presents a matching certificate if it has one. So nodes and clients
//! that know only the old secret, or only the new one, can still connect.

use super::authority::NodeCertificate;
use super::{TrustError, alpn};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{ResolvesClientCert, Resumption, WebPkiServerVerifier};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{ClientHello, ResolvesServerCert, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use rustls::version::TLS13;
use rustls::{ClientConfig, DigitallySignedStruct, DistinguishedName, RootCertStore, ServerConfig, SignatureScheme};
use std::sync::Arc;

/// All TLS configurations of a node, built from the secrets that it holds.
pub(super) struct Configs {
    pub node_client: Arc<ClientConfig>,
    pub node_server: Arc<ServerConfig>,
    pub rpc_server: Arc<ServerConfig>,
}

impl Configs {
    /// Builds the configurations from each secret's CA certificate and node certificate, the current secret's first.
    pub fn new(held: &[(CertificateDer<'static>, NodeCertificate)]) -> Result<Configs, TrustError> {
        // The provider is explicit, so that nothing depends on the process-wide default.
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let (mut roots, mut own) = (RootCertStore::empty(), Vec::new());
        for (authority, minted) in held {
            roots.add(authority.clone())?;
            let key = minted.key.clone_key();
            own.push(Arc::new(CertifiedKey::from_der(vec![minted.certificate.clone()], key, &provider)?));
        }
        let resolver = CertificateResolver(roots.subjects().into_iter().zip(own).collect());
        let (roots, resolver) = (Arc::new(roots), Arc::new(resolver));
        Ok(Configs {
            node_client: Arc::new(node_client(&provider, roots.clone(), resolver.clone())?),
            node_server: Arc::new(node_server(&provider, roots, resolver.clone())?),
            rpc_server: Arc::new(rpc_server(&provider, resolver)?),
        })
    }
}

fn node_client(
    provider: &Arc<CryptoProvider>,
    roots: Arc<RootCertStore>,
    resolver: Arc<CertificateResolver>,
) -> Result<ClientConfig, TrustError> {
    let trusted = roots.subjects();
    let verifier = WebPkiServerVerifier::builder_with_provider(roots, provider.clone()).build()?;
    let mut config = ClientConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(HintingVerifier { verifier, trusted }))
        .with_client_cert_resolver(resolver);
    config.alpn_protocols = vec![alpn::NODE.to_vec()];
    // A resumed session would outlive the secret it was trusted under.
    config.resumption = Resumption::disabled();
    Ok(config)
}

fn node_server(
    provider: &Arc<CryptoProvider>,
    roots: Arc<RootCertStore>,
    resolver: Arc<CertificateResolver>,
) -> Result<ServerConfig, TrustError> {
    let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider.clone()).build()?;
    let config = ServerConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&[&TLS13])?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(resolver);
    Ok(serving(config, alpn::NODE))
}

fn rpc_server(provider: &Arc<CryptoProvider>, resolver: Arc<CertificateResolver>) -> Result<ServerConfig, TrustError> {
    let config = ServerConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&[&TLS13])?
        .with_no_client_auth()
        .with_cert_resolver(resolver);
    Ok(serving(config, alpn::RPC))
}

fn serving(mut config: ServerConfig, protocol: &[u8]) -> ServerConfig {
    config.alpn_protocols = vec![protocol.to_vec()];
    config.send_tls13_tickets = 0;
    config.session_storage = Arc::new(rustls::server::NoServerSessionStorage {});
    config
}

/// Our certificates, each with the name of its authority.
#[derive(Debug)]
struct CertificateResolver(Vec<(DistinguishedName, Arc<CertifiedKey>)>);

impl CertificateResolver {
    /// Returns the first certificate that the peer trusts. If there is none, it returns the current secret's
    /// certificate, which the peer will reject with a clear error.
    fn choose(&self, trusts: impl Fn(&[u8]) -> bool) -> Option<Arc<CertifiedKey>> {
        let trusted = self.0.iter().find(|(authority, _)| trusts(authority.as_ref()));
        trusted.or(self.0.first()).map(|(_, own)| own.clone())
    }
}

impl ResolvesClientCert for CertificateResolver {
    fn resolve(&self, trusted: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.choose(|authority| trusted.contains(&authority))
    }

    fn has_certs(&self) -> bool {
        true
    }
}

impl ResolvesServerCert for CertificateResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let trusted = hello.certificate_authorities().unwrap_or_default();
        self.choose(|authority| trusted.iter().any(|name| name.as_ref() == authority))
    }
}

/// The standard verifier, extended to tell the server which authorities we trust.
#[derive(Debug)]
struct HintingVerifier {
    verifier: Arc<WebPkiServerVerifier>,
    trusted: Vec<DistinguishedName>,
}

impl ServerCertVerifier for HintingVerifier {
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
