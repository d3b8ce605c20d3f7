//! TLS for the HTTP listener, with the operator's certificate and those that the cluster gets by ACME.
//!
//! The certificate and key files are read again every second, so a renewal needs neither a restart nor a signal. Until
//! the two new files match, the previous pair is served. A certificate that is about to expire is logged every hour,
//! and reported by `commons doctor`.

use crate::domains::Domains;
use crate::domains::validity::Validity;
use crate::telemetry::CertificateCheck;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::{ClientHello, ResolvesServerCert};
use tokio_rustls::rustls::sign::CertifiedKey;

const READ_EVERY: Duration = Duration::from_secs(1);
const CHECK_EVERY: Duration = Duration::from_hours(1);

/// `--tls-cert` and `--tls-key`, both PEM.
#[derive(Clone, Debug)]
pub struct Files {
    /// The server's certificate, followed by any intermediate certificates.
    pub cert: PathBuf,
    pub key: PathBuf,
}

/// The most recent valid pair of certificate and key.
pub struct Tls(watch::Receiver<Loaded>);

struct Loaded {
    acceptor: TlsAcceptor,
    /// The validity of the first certificate, which is the server's own.
    validity: Option<Validity>,
}

/// Chooses a certificate by the name that a client asks for.
struct Certificates {
    domains: Arc<Domains>,
    operator_certificate: Option<Arc<CertifiedKey>>,
}

impl std::fmt::Debug for Certificates {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Certificates").finish_non_exhaustive()
    }
}

impl ResolvesServerCert for Certificates {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        match self.domains.certificate(hello.server_name()) {
            Some((certificate, true)) if hello.server_name().is_some() => Some(certificate),
            other => self.operator_certificate.clone().or(other.map(|(certificate, _)| certificate)),
        }
    }
}

impl Loaded {
    fn new(certificates: Certificates, validity: Option<Validity>) -> Loaded {
        let mut config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .expect("ring supports TLS 1.2 and 1.3")
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(certificates));
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Loaded { acceptor: Arc::new(config).into(), validity }
    }

    fn log_problem(&self) {
        self.validity.into_iter().for_each(Validity::log_problem);
    }
}

/// The contents of both files, or the reason why they cannot be read.
type Contents = Result<[String; 2], String>;

impl Tls {
    /// Loads the files, and keeps reloading them until the result is dropped. An error names the flag and the file.
    pub fn load(files: Files) -> Result<Tls, String> {
        Tls::new(Some(files), Arc::default())
    }

    /// Like [`Tls::load`], and serves the certificates of `domains` in preference to the files.
    pub(crate) fn new(files: Option<Files>, domains: Arc<Domains>) -> Result<Tls, String> {
        let Some(files) = files else {
            return Ok(Tls(watch::channel(Loaded::new(Certificates { domains, operator_certificate: None }, None)).1));
        };
        let contents = files.read();
        let (latest, tls) = watch::channel(files.parse(&contents, &domains)?);
        tls.borrow().log_problem();
        tokio::spawn(reload(files, domains, contents, latest));
        Ok(Tls(tls))
    }

    pub(super) fn acceptor(&self) -> TlsAcceptor {
        self.0.borrow().acceptor.clone()
    }

    /// Returns the check that `commons doctor` runs on the certificate in use.
    pub(crate) fn certificate_check(&self) -> CertificateCheck {
        let loaded = self.0.clone();
        CertificateCheck(Box::new(move |node| loaded.borrow().validity?.finding(node)))
    }

    /// Returns a function that tells when the certificate in use expires, in seconds since 1970.
    pub(crate) fn expiry(&self) -> impl Fn() -> u64 + Send + Sync + use<> {
        let loaded = self.0.clone();
        move || loaded.borrow().validity.map_or(0, |validity| validity.not_after.max(0).cast_unsigned())
    }
}

/// Reloads the files when they change. It compares contents and not modification times, because renewals swap symbolic
/// links and preserve timestamps.
async fn reload(files: Files, domains: Arc<Domains>, mut seen: Contents, latest: watch::Sender<Loaded>) {
    let mut checked_at = Instant::now();
    while tokio::time::timeout(READ_EVERY, latest.closed()).await.is_err() {
        if checked_at.elapsed() >= CHECK_EVERY {
            checked_at = Instant::now();
            latest.borrow().log_problem();
        }
        let reader = files.clone();
        let Ok(contents) = tokio::task::spawn_blocking(move || reader.read()).await else { return };
        if contents == seen {
            continue;
        }
        seen = contents;
        match files.parse(&seen, &domains) {
            Ok(loaded) => {
                loaded.log_problem();
                latest.send_replace(loaded);
                tracing::info!("the TLS certificate was reloaded");
            }
            Err(why) => tracing::warn!(why, "cannot reload the TLS certificate; the previous one stays in use"),
        }
    }
}

impl Files {
    fn read(&self) -> Contents {
        let read = |flag, path: &Path| charset::read(path).map_err(|why| format!("{flag} {}: {why}", path.display()));
        Ok([read("--tls-cert", &self.cert)?, read("--tls-key", &self.key)?])
    }

    fn parse(&self, contents: &Contents, domains: &Arc<Domains>) -> Result<Loaded, String> {
        let [chain, key] = contents.as_ref().map_err(String::clone)?;
        let (chain, key) = (chain.as_bytes(), key.as_bytes());
        let (cert_file, key_file) = (self.cert.display(), self.key.display());
        let chain = CertificateDer::pem_slice_iter(chain).collect::<Result<Vec<_>, _>>().unwrap_or_default();
        if chain.is_empty() {
            return Err(format!("--tls-cert {cert_file}: must be certificates in PEM"));
        }
        let validity = Validity::of(&chain[0]);
        let key = PrivateKeyDer::from_pem_slice(key)
            .map_err(|_| format!("--tls-key {key_file}: must be a private key in PEM, without a password"))?;
        let certified = CertifiedKey::from_der(chain, key, &ring::default_provider())
            .map_err(|why| format!("--tls-key {key_file} does not match --tls-cert {cert_file}: {why}"))?;
        Ok(Loaded::new(
            Certificates { domains: domains.clone(), operator_certificate: Some(Arc::new(certified)) },
            validity,
        ))
    }
}
