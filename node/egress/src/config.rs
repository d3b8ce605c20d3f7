//! The cluster settings of outbound calls, and their parsed form.

use crate::permits::{SCRIPTS, lock};
use crate::pool::{IDLE_PER_SERVER, Pool};
use crate::proxy::{HostList, Proxy};
use sdk::Result;
use sdk::fetch::Host;
use sdk::settings::{NOT_CONFIGURED, Setting, Settings};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

pub(crate) const AGENT: &str = concat!("Commons/", env!("CARGO_PKG_VERSION"));
const CONTACT_BYTES_MAX: usize = 200;
/// How many times a call on a newly started node waits for the cluster's settings, and how long each wait is.
const PENDING_WAITS: (usize, Duration) = (40, Duration::from_millis(50));

static CA: Setting = Setting::text(
    "outbound.ca",
    "Certificates in PEM format that outbound TLS connections trust, in addition to Mozilla's roots and the file that \
     SSL_CERT_FILE names.",
)
.validated(|pem| certificates(pem).map(drop));
static PROXY: Setting = Setting::text(
    "outbound.proxy",
    "An HTTP proxy for all outbound TCP connections, as http://HOST:PORT or http://USER:PASSWORD@HOST:PORT. It must \
     allow CONNECT to the ports that are called.",
)
.secret()
.validated(|url| Proxy::parse(url).map(drop));
static NO_PROXY: Setting = Setting::text(
    "outbound.no_proxy",
    "The domains, addresses and address ranges that are called without the proxy, separated by commas. A domain \
     includes its subdomains.",
)
.default("localhost, 127.0.0.0/8, ::1")
.validated(|list| HostList::parse(list).map(drop));
static PROXY_BY_NAME: Setting = Setting::text(
    "outbound.proxy_by_name",
    "The domains for which outbound.proxy is given the name instead of the checked address, separated by commas, or * \
     for all. The proxy resolves these names again, so it must refuse private addresses itself.",
)
.validated(|list| HostList::parse(list).map(drop));
static CONTACT: Setting = Setting::text(
    "outbound.contact",
    "The operator's email address or URL, which is sent in the User-Agent header. Wikimedia and OpenStreetMap limit \
     clients that have none.",
)
.validated(|contact| agent(contact).map(drop));
static SCRIPT_CONNECTIONS: Setting = Setting::number(
    "outbound.script_connections",
    "The most connections that the deployed code of one account has open to one host, on each node.",
)
.default("384")
.validated(|text| match text.parse::<usize>() {
    Ok(count) if (1..=SCRIPTS.account).contains(&count) => Ok(()),
    _ => Err(format!("expected a number from 1 to {}", SCRIPTS.account)),
});

/// Returns the declarations of the `outbound.*` settings.
pub fn settings() -> Vec<&'static Setting> {
    vec![&CA, &CONTACT, &NO_PROXY, &PROXY, &PROXY_BY_NAME, &SCRIPT_CONNECTIONS]
}

/// The certificate authorities that a client trusts whatever the settings are.
#[derive(Clone)]
pub(crate) struct Trust {
    public: RootCertStore,
    private: Vec<CertificateDer<'static>>,
}

impl Trust {
    pub(crate) fn only(roots: RootCertStore) -> Trust {
        Trust { public: roots, private: vec![] }
    }

    /// Mozilla's roots, which are in the binary, and those in the file that `SSL_CERT_FILE` names.
    pub(crate) fn system() -> Trust {
        let path = std::env::var_os("SSL_CERT_FILE").filter(|path| !path.is_empty());
        let read = |path| match CertificateDer::pem_file_iter(&path).and_then(Iterator::collect::<Result<Vec<_>, _>>) {
            Ok(certificates) if !certificates.is_empty() => certificates,
            unusable => {
                let error = unusable.err().map_or("it holds no certificate".into(), |error| error.to_string());
                tracing::warn!(?path, error, "the file that SSL_CERT_FILE names is ignored");
                vec![]
            }
        };
        let public = webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect();
        Trust { public, private: path.map(read).unwrap_or_default() }
    }

    /// Adds the certificates of a PEM file and skips invalid ones. Fails if the file has no valid certificate.
    pub(crate) fn add_file(&mut self, path: &str) -> Result<(), String> {
        let pem = charset::read(path).map_err(|why| format!("cannot read {path}: {why}"))?;
        match self.public.add_parsable_certificates(CertificateDer::pem_slice_iter(pem.as_bytes()).flatten()) {
            (0, _) => Err(format!("{path} holds no certificate")),
            _ => Ok(()),
        }
    }
}

/// One version of the settings. It owns the connection pool, so pooled connections are not reused after the proxy or
/// the root certificates have changed.
pub(crate) struct Config {
    values: [Option<String>; 5],
    pub agent: String,
    pub roots: Arc<RootCertStore>,
    pub private_roots: Vec<CertificateDer<'static>>,
    pub tls: TlsConnector,
    pub pool: Pool,
    proxy: Option<Proxy>,
    bypass: HostList,
    by_name: HostList,
}

impl Config {
    fn parse(values: [Option<String>; 5], trust: &Trust, pool: Pool) -> Result<Config, String> {
        let [ca, contact, no_proxy, proxy, by_name] = values.each_ref().map(Option::as_deref);
        let mut private_roots = trust.private.clone();
        private_roots.extend(ca.map(certificates).transpose()?.unwrap_or_default());
        let mut roots = trust.public.clone();
        roots.add_parsable_certificates(private_roots.iter().cloned());
        let roots = Arc::new(roots);
        let tls = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .expect("ring supports TLS 1.2 and 1.3")
            .with_root_certificates(roots.clone())
            .with_no_client_auth();
        Ok(Config {
            agent: contact.map_or(Ok(AGENT.into()), agent)?,
            proxy: proxy.map(Proxy::parse).transpose()?,
            bypass: HostList::parse(no_proxy.unwrap_or_default())?,
            by_name: HostList::parse(by_name.unwrap_or_default())?,
            tls: TlsConnector::from(Arc::new(tls)),
            pool,
            roots,
            private_roots,
            values,
        })
    }

    /// Returns the cluster's proxy, unless this host is exempt from it.
    pub(crate) fn proxy_for(&self, host: &Host) -> Option<&Proxy> {
        self.proxy.as_ref().filter(|_| !self.bypass.matches(host))
    }

    /// Returns whether `proxy` is the cluster's, and the operator trusts it to resolve this host.
    pub(crate) fn passes_name(&self, proxy: &Proxy, host: &Host) -> bool {
        self.proxy.as_ref().is_some_and(|own| std::ptr::eq(own, proxy)) && self.by_name.matches(host)
    }
}

/// Keeps the parsed form of the latest settings.
pub(crate) struct Configs {
    settings: Arc<Settings>,
    trust: Trust,
    uses_proxy: bool,
    idle_per_server: usize,
    latest: Mutex<Option<Arc<Config>>>,
}

impl Configs {
    pub(crate) fn new(settings: Arc<Settings>, trust: Trust) -> Configs {
        Configs { settings, trust, uses_proxy: true, idle_per_server: IDLE_PER_SERVER, latest: Mutex::default() }
    }

    /// Returns a copy that ignores `outbound.proxy`.
    pub(crate) fn without_proxy(&self) -> Configs {
        Configs { uses_proxy: false, ..self.keeping_idle(self.idle_per_server) }
    }

    /// Returns a copy whose pool keeps this many idle connections to each server.
    pub(crate) fn keeping_idle(&self, idle_per_server: usize) -> Configs {
        let (settings, trust) = (self.settings.clone(), self.trust.clone());
        Configs { settings, trust, uses_proxy: self.uses_proxy, idle_per_server, latest: Mutex::default() }
    }

    pub(crate) fn script_connections(&self) -> usize {
        self.settings.number(&SCRIPT_CONNECTIONS).map_or(SCRIPTS.host, |count| count as usize)
    }

    /// Returns the current settings. Until the node knows them it makes no outbound calls, because they may require a
    /// proxy.
    pub(crate) async fn current(&self) -> Result<Arc<Config>> {
        for _ in 0..PENDING_WAITS.0 {
            if self.settings.configured(&PROXY).is_ok() {
                break;
            }
            // tidy: sleep because `Settings` does not signal when the cluster's settings first arrive
            tokio::time::sleep(PENDING_WAITS.1).await;
        }
        let get = |setting| self.settings.get(setting);
        let proxy = get(&PROXY)?.filter(|_| self.uses_proxy);
        let values = [get(&CA)?, get(&CONTACT)?, get(&NO_PROXY)?, proxy, get(&PROXY_BY_NAME)?];
        let mut latest = lock(&self.latest);
        if let Some(config) = latest.as_ref().filter(|config| config.values == values) {
            return Ok(config.clone());
        }
        let config = Config::parse(values, &self.trust, Pool::new(self.idle_per_server))
            .map_err(|why| NOT_CONFIGURED.refuse(format!("one of the outbound.* settings is invalid: {why}")))?;
        Ok(latest.insert(Arc::new(config)).clone())
    }
}

fn certificates(pem: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    if pem.contains("PRIVATE KEY-----") {
        return Err("the text contains a private key; give only certificates".into());
    }
    let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    let certificates = certificates.map_err(|why| format!("the text is not valid PEM: {why}"))?;
    if certificates.is_empty() {
        return Err("expected the contents of a PEM file, starting with -----BEGIN CERTIFICATE-----".into());
    }
    for (number, certificate) in (1..).zip(&certificates) {
        let added = RootCertStore::empty().add(certificate.clone());
        added.map_err(|why| format!("certificate {number} is invalid: {why}"))?;
    }
    Ok(certificates)
}

/// Returns the `User-Agent` value that includes the given contact information.
fn agent(contact: &str) -> Result<String, String> {
    let is_allowed = |byte: u8| matches!(byte, b' '..=b'~') && !b"()\\".contains(&byte);
    if contact.len() > CONTACT_BYTES_MAX || !contact.bytes().all(is_allowed) {
        return Err(format!("expected at most {CONTACT_BYTES_MAX} ASCII characters, without parentheses"));
    }
    Ok(format!("{AGENT} ({contact})"))
}
