//! Opens connections under the node's rules: `--outbound`, [`Pause`], grants, the address guard, the proxy and the limits.

use crate::config::Config;
use crate::proxy::Proxy;
use crate::stream::Stream;
use crate::{Client, LOOPBACK_ONLY, Permit, Reach, guard};
use sdk::fetch::{ChosenBy, FORBIDDEN_ADDRESS, Host, OUTBOUND_OFF, TLS_FAILED, UNREACHABLE};
use sdk::{Error, Reason, Result};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};

/// Outbound calls are paused. See [`Pause`].
pub const OUTBOUND_PAUSED: Reason = Reason::unavailable("outbound_paused");

/// The most addresses of one name that are tried.
const ADDRESSES_TRIED: usize = 4;

/// A switch that makes the node refuse every new outbound call, on every protocol. Get it from the node's
/// [`Resources`](sdk::Resources) with `get_or_default`.
#[derive(Debug, Default)]
pub struct Pause(AtomicBool);

impl Pause {
    /// Pauses or resumes outbound calls.
    pub fn set(&self, is_paused: bool) {
        self.0.store(is_paused, Ordering::SeqCst);
    }

    /// Returns whether outbound calls are paused.
    pub fn is_set(&self) -> bool {
        self.0.load(Ordering::SeqCst)
    }
}

/// A server to connect to.
#[derive(Clone, Copy)]
pub(crate) struct Target<'a> {
    pub host: &'a Host,
    pub port: u16,
    pub chosen_by: ChosenBy,
}

/// The reason why a connection could not be opened.
pub(crate) enum DialError {
    /// A rule of this node forbids it, or the proxy cannot be reached.
    Refused(Error),
    Lookup(io::Error),
    Connect(io::Error),
}

impl From<Error> for DialError {
    fn from(error: Error) -> DialError {
        DialError::Refused(error)
    }
}

impl DialError {
    pub(crate) fn at(self, host: &Host) -> Error {
        match self {
            DialError::Refused(error) => error,
            DialError::Lookup(why) | DialError::Connect(why) => UNREACHABLE.refuse(format!("{host}: {why}")),
        }
    }
}

impl Client {
    /// Opens a TCP connection. The caller must hold the permit while the stream is open, and must limit how long it
    /// keeps them.
    pub async fn dial(&self, host: &Host, port: u16, chosen_by: ChosenBy) -> Result<(Box<dyn Stream>, Permit)> {
        self.dial_for(None, Target { host, port, chosen_by }).await.map_err(|error| error.at(host))
    }

    /// Makes a TLS handshake with `host` over `stream`, and verifies its certificate against [`Client::roots`].
    pub async fn secure(&self, host: &Host, stream: Box<dyn Stream>) -> Result<Box<dyn Stream>> {
        secure(&*self.configs.current().await?, host, stream).await
    }

    /// Returns all certificate authorities that are trusted now.
    pub async fn roots(&self) -> Result<Arc<RootCertStore>> {
        Ok(self.configs.current().await?.roots.clone())
    }

    /// Returns the certificate authorities of `outbound.ca` and `SSL_CERT_FILE`.
    pub async fn private_roots(&self) -> Result<Vec<CertificateDer<'static>>> {
        Ok(self.configs.current().await?.private_roots.clone())
    }

    pub(crate) async fn dial_for(
        &self,
        account: Option<&Arc<str>>,
        target: Target<'_>,
    ) -> Result<(Box<dyn Stream>, Permit), DialError> {
        let permit = self.admit(account, target).await?;
        let config = self.configs.current().await?;
        Ok((self.reach_server(&config, target, config.proxy_for(target.host)).await?, permit))
    }

    /// Fails if this node makes no outbound calls now.
    pub(crate) fn check_enabled(&self) -> Result<()> {
        if self.reach == Reach::Off {
            return Err(OUTBOUND_OFF.refuse("this node makes no calls to other servers: see --outbound"));
        }
        if self.pause.is_set() {
            return Err(
                OUTBOUND_PAUSED.refuse("calls to other servers are paused until an operator resumes the cluster")
            );
        }
        Ok(())
    }

    /// Applies the rules that need no DNS lookup.
    pub(crate) fn check(&self, target: Target<'_>) -> Result<()> {
        self.check_enabled()?;
        match target.chosen_by {
            _ if !self.is_loopback_only || is_loopback(target.host) => Ok(()),
            ChosenBy::Caller => Err(forbidden()),
            ChosenBy::Operator => {
                Err(OUTBOUND_OFF.refuse(format!("{} is not called, because {LOOPBACK_ONLY} is set", target.host)))
            }
        }
    }

    /// Waits until a call to the target may start.
    pub(crate) async fn admit(&self, account: Option<&Arc<str>>, target: Target<'_>) -> Result<Permit> {
        self.grants.check(account, target.host).await?;
        self.check(target)?;
        let host = match target.chosen_by {
            ChosenBy::Caller => target.host.to_string(),
            ChosenBy::Operator => format!("{}:{}", target.host, target.port),
        };
        // Calls to the operator's servers are counted together for all accounts, which protects those servers from
        // overload.
        let account = account.filter(|_| target.chosen_by == ChosenBy::Caller);
        let permit = self.lane(target.chosen_by).permits.take(account, host).await;
        // The node may have been paused during the wait.
        self.check_enabled()?;
        Ok(permit)
    }

    /// Connects to the target, directly or through `proxy`.
    pub(crate) async fn reach_server(
        &self,
        config: &Config,
        target: Target<'_>,
        proxy: Option<&Proxy>,
    ) -> Result<Box<dyn Stream>, DialError> {
        let Some(proxy) = proxy else {
            return connect(&self.addresses(target).await?, self.connect_timeout).await.map_err(DialError::Connect);
        };
        let destinations = match (target.chosen_by, target.host) {
            // A network with a proxy often cannot resolve external names, so the proxy resolves the names that the
            // operator configured.
            (ChosenBy::Operator, Host::Name(name)) => vec![format!("{name}:{}", target.port)],
            (ChosenBy::Caller, Host::Name(name)) if config.passes_name(proxy, target.host) => {
                // The guard still refuses a name whose forbidden address this node can see.
                if let Err(DialError::Refused(error)) = self.addresses(target).await {
                    return Err(error.into());
                }
                vec![format!("{name}:{}", target.port)]
            }
            _ => self.addresses(target).await?.iter().map(SocketAddr::to_string).collect(),
        };
        let mut failure = io::Error::other("the name has no address");
        for destination in destinations.iter().take(ADDRESSES_TRIED) {
            match proxy.tunnel(self.reach_proxy(config, proxy).await?, destination).await {
                Ok(stream) => return Ok(stream),
                Err(error) => failure = error,
            }
        }
        Err(DialError::Connect(failure))
    }

    /// Connects to a proxy. Errors do not name it, because callers see them and the setting is secret.
    async fn reach_proxy(&self, config: &Config, proxy: &Proxy) -> Result<Box<dyn Stream>> {
        let failed = |why: &str| UNREACHABLE.refuse(format!("the outbound proxy cannot be used: {why}"));
        let target = Target { host: &proxy.url.host, port: proxy.url.port, chosen_by: ChosenBy::Operator };
        let addresses = self.addresses(target).await.map_err(|_| failed("its address is unknown or forbidden"))?;
        let stream = connect(&addresses, self.connect_timeout).await.map_err(|why| failed(&why.to_string()))?;
        match proxy.url.https {
            true => secure(config, target.host, stream).await.map_err(|_| failed("the TLS handshake failed")),
            false => Ok(stream),
        }
    }

    /// Resolves the target once and checks the result. Only the returned addresses may be dialled.
    pub(crate) async fn addresses(&self, target: Target<'_>) -> Result<Vec<SocketAddr>, DialError> {
        self.check(target)?;
        let names = &self.lane(target.chosen_by).names;
        let found = names.look_up(target.host, target.port).await.map_err(DialError::Lookup)?;
        let is_admitted = match target.chosen_by {
            ChosenBy::Caller => guard::admits(self.reach, &found, &self.own_addresses().await),
            ChosenBy::Operator => !self.is_guarded || guard::admits_for_operator(&found),
        };
        if is_admitted { Ok(found) } else { Err(forbidden().into()) }
    }

    async fn own_addresses(&self) -> Vec<SocketAddr> {
        let mut addresses = vec![];
        for own in (self.own)() {
            if let Ok(address) = own.parse() {
                addresses.push(address);
            } else if let Some((name, port)) = own.rsplit_once(':')
                && let (host, Ok(port)) = (Host::Name(name.into()), port.parse())
                && (!self.is_loopback_only || is_loopback(&host))
            {
                // Skip a node whose name does not resolve, because a caller cannot reach it by that name either.
                addresses.extend(self.operator.names.look_up(&host, port).await.unwrap_or_default());
            }
        }
        addresses
    }
}

fn forbidden() -> Error {
    FORBIDDEN_ADDRESS.refuse("forbidden address")
}

fn is_loopback(host: &Host) -> bool {
    match host {
        Host::Name(name) => name == "localhost",
        Host::Address(address) => address.to_canonical().is_loopback(),
    }
}

/// Stops a test of this crate before it sends anything off the machine, even if the guard is broken.
pub(crate) fn assert_safe_in_tests(address: &SocketAddr) {
    assert!(!cfg!(test) || address.ip().to_canonical().is_loopback(), "the guard let {address} through");
}

/// Connects to one of the checked addresses, and to nothing else.
async fn connect(checked: &[SocketAddr], limit: Duration) -> io::Result<Box<dyn Stream>> {
    let mut failure = io::Error::other("the name has no address");
    for address in checked.iter().take(ADDRESSES_TRIED) {
        assert_safe_in_tests(address);
        failure = match tokio::time::timeout(limit, TcpStream::connect(address)).await {
            Ok(Ok(stream)) => {
                let _ = stream.set_nodelay(true);
                return Ok(Box::new(stream));
            }
            Ok(Err(error)) => error,
            Err(_) => io::Error::new(io::ErrorKind::TimedOut, format!("no connection within {} s", limit.as_secs())),
        };
    }
    Err(failure)
}

pub(crate) async fn secure(config: &Config, host: &Host, stream: Box<dyn Stream>) -> Result<Box<dyn Stream>> {
    let failed = |why: String| TLS_FAILED.refuse(format!("{host}: {why}"));
    let name = match host {
        Host::Name(name) => ServerName::try_from(name.trim_end_matches('.').to_string()),
        Host::Address(address) => Ok(ServerName::from(*address)),
    };
    let name = name.map_err(|why| failed(why.to_string()))?;
    Ok(Box::new(config.tls.connect(name, stream).await.map_err(|why| failed(why.to_string()))?))
}
