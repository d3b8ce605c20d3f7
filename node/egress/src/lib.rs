//! The HTTP client behind `cx.fetch`, which is the node's only way to call servers outside the cluster.
//!
//! For each request and redirect it resolves the host once, has `guard` check every address, and connects to one of
//! those same addresses. There is no second lookup whose answer could differ (DNS rebinding).
//!
//! It has no connection pool, because the address of a pooled connection was checked some time ago. It also does not
//! support proxies or their environment variables, cookies or HTTP/2.

mod exchange;
mod guard;
mod names;
mod permits;
#[cfg(test)]
mod tests;

pub use guard::Reach;
pub use names::{Names, SystemNames};

use exchange::{HopOutcome, dial, exchange};
use futures::future::BoxFuture;
use permits::Permits;
use sdk::Result;
use sdk::fetch::{
    BAD_ANSWER, FORBIDDEN_ADDRESS, Fetch, Fetched, Host, NO_ANSWER, OUTBOUND_BUSY, REDIRECTS_MAX, UNREACHABLE, Url,
};
use sdk::runtime::{Offline, Outbound};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use wire::error::Outcome;

const AGENT: &str = concat!("Commons/", env!("CARGO_PKG_VERSION"));
/// The most concurrent requests of this node, and to one host.
const CALLS_A_NODE: usize = 256;
const CALLS_A_HOST: usize = 10;

/// The addresses at which the cluster's own nodes are reached, as `host:port`.
pub type Own = Arc<dyn Fn() -> Vec<String> + Send + Sync>;

/// Calls servers. Cloning it shares its bounds.
#[derive(Clone)]
pub struct Client {
    reach: Reach,
    names: Arc<dyn Names>,
    own: Own,
    tls: TlsConnector,
    permits: Arc<Permits>,
}

/// Returns the addresses at which a node is reached. A listener on all addresses is also on the advertised one.
pub fn reached_at(listen: &str, http: &str) -> Vec<String> {
    let host = listen.rsplit_once(':').map_or(listen, |(host, _)| host);
    let port = http.rsplit_once(':').map_or(http, |(_, port)| port);
    vec![listen.into(), http.into(), format!("{host}:{port}")]
}

/// What a node calls others with, as its operator wants it.
pub fn of(reach: Reach, own: Own) -> Arc<dyn Outbound> {
    if reach == Reach::Off {
        return Arc::new(Offline);
    }
    // Mozilla's, in the binary: whom a node trusts does not depend on its machine.
    let roots = webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect();
    Arc::new(Client::new(reach, Arc::new(SystemNames::default()), own, roots))
}

impl Client {
    pub fn new(reach: Reach, names: Arc<dyn Names>, own: Own, roots: RootCertStore) -> Client {
        let tls = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .expect("ring speaks TLS 1.2 and 1.3")
            .with_root_certificates(roots)
            .with_no_client_auth();
        let permits = Arc::new(Permits::new(CALLS_A_NODE, CALLS_A_HOST));
        Client { reach, names, own, tls: TlsConnector::from(Arc::new(tls)), permits }
    }

    async fn follow(&self, mut fetch: Fetch, mut url: Url, in_flight: &InFlight) -> Result<Fetched> {
        for hop in 0..=REDIRECTS_MAX {
            match self.hop(&fetch, &url, in_flight).await? {
                HopOutcome::Answer(answer) => return Ok(answer),
                HopOutcome::Elsewhere { .. } if hop == REDIRECTS_MAX => break,
                HopOutcome::Elsewhere { status, location } => match fetch.redirected(&url, status, &location)? {
                    Some(next) => (fetch, url) = next,
                    None => break,
                },
            }
        }
        let why = format!("{}: more than {REDIRECTS_MAX} redirects", url.host);
        Err(BAD_ANSWER.refuse(why).with_outcome(Outcome::Unknown))
    }

    async fn hop(&self, fetch: &Fetch, url: &Url, in_flight: &InFlight) -> Result<HopOutcome> {
        let Some(_permit) = self.permits.take(&url.host).await else {
            return Err(OUTBOUND_BUSY.refuse("the node is stopping"));
        };
        in_flight.has_permit.store(true, Ordering::Relaxed);
        let checked = self.addresses(url).await?;
        let stream = dial(url, &checked).await?;
        let stream = self.secure(url, stream).await?;
        exchange(fetch, url, stream, AGENT, &in_flight.sent).await
    }

    /// Looked up once, and judged: what comes out may be dialled, and nothing else.
    async fn addresses(&self, url: &Url) -> Result<Vec<SocketAddr>> {
        let found = self.names.look_up(&url.host, url.port).await;
        let found = found.map_err(|why| UNREACHABLE.refuse(format!("{}: {why}", url.host)))?;
        if !guard::admits(self.reach, &found, &self.own_addresses().await) {
            return Err(FORBIDDEN_ADDRESS.refuse("forbidden address"));
        }
        Ok(found)
    }

    async fn own_addresses(&self) -> Vec<SocketAddr> {
        let mut addresses = vec![];
        for own in (self.own)() {
            if let Ok(address) = own.parse() {
                addresses.push(address);
            } else if let Some((name, port)) = own.rsplit_once(':')
                && let Ok(port) = port.parse()
            {
                // One that has no address just now has none to be called at.
                addresses.extend(self.names.look_up(&Host::Name(name.into()), port).await.unwrap_or_default());
            }
        }
        addresses
    }
}

/// How far a call has come, for whoever gives it up.
#[derive(Default)]
struct InFlight {
    has_permit: AtomicBool,
    sent: AtomicBool,
}

impl Outbound for Client {
    fn fetch(&self, fetch: Fetch, url: Url) -> BoxFuture<'static, Result<Fetched>> {
        let client = self.clone();
        Box::pin(async move {
            let in_flight = InFlight::default();
            let (host, timeout) = (url.host.clone(), fetch.timeout);
            let answer = tokio::time::timeout(timeout, client.follow(fetch, url, &in_flight)).await;
            let sent = in_flight.sent.load(Ordering::Relaxed);
            let answer = answer.unwrap_or_else(|_| {
                let why = format!("{host}: no answer within {timeout:?}");
                match in_flight.has_permit.load(Ordering::Relaxed) {
                    true => Err(NO_ANSWER.refuse(why)),
                    false => Err(OUTBOUND_BUSY.refuse(format!("{host}: too many calls are under way"))),
                }
            });
            // An earlier hop may have done something, whatever became of the last.
            answer.map_err(|error| if sent { error.with_outcome(Outcome::Unknown) } else { error })
        })
    }
}
