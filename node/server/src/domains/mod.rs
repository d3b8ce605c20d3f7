//! The custom domains of apps, and the certificates that the cluster gets by ACME.
//!
//! | module | job |
//! |---|---|
//! | `replica` | Keeps this node's [`Domains`] current, so that routing and TLS handshakes wait for no other node |
//! | `orders` | On the leader of the meta group, orders what is due and removes the domains of deleted accounts |
//! | `acme` | One attempt's conversation with the authority |
//! | `directory` | Calls to the `app` service, which stores the domains |
//! | `findings`, `validity` | What `commons doctor` reports |
//!
//! The rows of certificates are in `accounts::certificates`.

mod acme;
mod directory;
mod findings;
mod orders;
mod replica;
pub(crate) mod validity;

use crate::accounts::ask;
use crate::accounts::certificates::{ReadChallengeRequest, Summary};
use actors::call::Dispatch;
use cluster::meta::Meta;
use cluster::runtime::GroupHandle;
pub(crate) use directory::Attachment;
use guest::site::{self, CertificateState, NodeHosts};
use sdk::settings::Setting;
use sdk::{Resources, Service};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_rustls::rustls::sign::CertifiedKey;
use wire::{Error, Rfc3339 as Time};

static ACME_URL: Setting = Setting::url(
    "tls.acme_url",
    "The directory URL of the ACME authority. Changing it replaces all certificates. For a private authority, \
     set outbound.ca.",
)
.default("https://acme-v02.api.letsencrypt.org/directory");
static ORDERS_PER_DAY: Setting = Setting::number(
    "tls.orders_per_day",
    "The most certificates that are ordered for one account's domains in a day, failed orders included. Renewals \
     are counted separately, with the same limit.",
)
.default("40");

/// The settings of ACME.
pub(crate) static SETTINGS: [&Setting; 3] = [&site::TLS_DOMAINS, &ACME_URL, &ORDERS_PER_DAY];

/// The timeout of one call to the cluster. It outlasts an election.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a request waits for a starting node to load the domains.
const FIRST_READ_WAIT: Duration = Duration::from_secs(1);

/// A node's copy of the domains and certificates.
#[derive(Default)]
pub(crate) struct Domains {
    snapshot: watch::Sender<Arc<Snapshot>>,
    /// Whether the copy is loaded and empty, which lets most requests skip all lookups.
    is_unused: AtomicBool,
}

#[derive(Default)]
struct Snapshot {
    is_loaded: bool,
    /// The names in `tls.domains`. ACME is off without them.
    own: Vec<String>,
    /// The domains of apps, except those that the cluster has since reserved for itself.
    apps: BTreeMap<String, Attachment>,
    /// The summaries and the certificates of the names above, while ACME is on.
    summaries: BTreeMap<String, Summary>,
    certificates: BTreeMap<String, Arc<CertifiedKey>>,
}

/// The parts of a running node that the background tasks use.
pub(crate) struct Node {
    pub router: Arc<dyn Dispatch>,
    pub resources: Resources,
    pub meta: watch::Receiver<Arc<Meta>>,
    pub meta_group: GroupHandle,
    pub public_url: String,
}

impl Snapshot {
    /// Returns whether the cluster gets a certificate for this name.
    fn is_managed(&self, name: &str) -> bool {
        !self.own.is_empty() && (self.apps.contains_key(name) || self.own.iter().any(|own| own == name))
    }
}

impl Domains {
    /// Starts the background tasks, which end when the result is dropped.
    pub fn start(self: &Arc<Domains>, node: Node, services: &[Service]) -> JoinSet<()> {
        let public_host = sdk::fetch::Url::parse(&node.public_url).map(|url| url.host.to_string()).unwrap_or_default();
        let routes = services.iter().flat_map(Service::routes).map(|routed| routed.route.name());
        let (routes, domains) = (routes.map(|name| format!("{name}.{public_host}")).collect::<Vec<_>>(), self.clone());
        let certificate = Box::new(move |name: &str| domains.state(name));
        node.resources.insert(Arc::new(NodeHosts { routes: routes.clone(), certificate }));
        let directory = Arc::new(directory::Directory::new(services, node.router.clone()));
        let (node, mut tasks) = (Arc::new(node), JoinSet::new());
        tasks.spawn(replica::run(self.clone(), node.clone(), directory.clone(), routes));
        tasks.spawn(orders::forget_deleted_accounts(node.clone(), directory));
        tasks.spawn(orders::run(self.clone(), node));
        tasks
    }

    pub fn is_unused(&self) -> bool {
        self.is_unused.load(Ordering::Relaxed)
    }

    /// Waits briefly for this node to load the domains for the first time.
    pub async fn wait_until_loaded(&self) {
        if !self.snapshot.borrow().is_loaded {
            let mut snapshots = self.snapshot.subscribe();
            let _ = tokio::time::timeout(FIRST_READ_WAIT, snapshots.wait_for(|snapshot| snapshot.is_loaded)).await;
        }
    }

    /// Returns the app that has this domain.
    pub fn app(&self, host: &str) -> Option<Attachment> {
        self.snapshot.borrow().apps.get(host).cloned()
    }

    /// Returns whether `tls.domains` is set.
    pub fn uses_acme(&self) -> bool {
        !self.snapshot.borrow().own.is_empty()
    }

    /// Returns the certificate of a host name, and whether it is still valid. If `name` is `None`, the first name in
    /// `tls.domains` is used.
    pub fn certificate(&self, name: Option<&str>) -> Option<(Arc<CertifiedKey>, bool)> {
        let snapshot = self.snapshot.borrow();
        let name = name.or_else(|| snapshot.own.first().map(String::as_str))?;
        Some((snapshot.certificates.get(name)?.clone(), snapshot.summaries.get(name)?.expires > now()))
    }

    /// Returns the answer to an HTTP challenge. It is read from the cluster and not from this node's copy, because the
    /// authority requests it as soon as it has been stored.
    pub async fn challenge(&self, router: &dyn Dispatch, host: &str, token: &str) -> Result<Option<String>, Error> {
        // The host is not looked up in this node's copy of the domains, because it may have been added a moment ago.
        if !self.uses_acme() || !site::is_domain(host) {
            return Ok(None);
        }
        let answer =
            ask(router, &ReadChallengeRequest::default().name(host.into()), deadline()).await?.key_authorization;
        Ok(Some(answer).filter(|answer| answer.split_once('.').is_some_and(|(stored, _)| stored == token)))
    }

    fn state(&self, name: &str) -> Option<CertificateState> {
        let Summary { id, expires, error, .. } = self.snapshot.borrow().summaries.get(name)?.clone();
        Some(CertificateState { expires: (id != 0).then_some(expires), error })
    }

    fn latest(&self) -> Arc<Snapshot> {
        self.snapshot.borrow().clone()
    }

    fn replace(&self, snapshot: Snapshot) {
        let is_unused = snapshot.own.is_empty() && snapshot.apps.is_empty();
        self.snapshot.send_replace(Arc::new(snapshot));
        self.is_unused.store(is_unused, Ordering::Relaxed);
    }
}

fn now() -> Time {
    use actors::env::{Env, SystemEnv};
    Time(SystemEnv.wall_ns())
}

fn deadline() -> Instant {
    Instant::now() + CALL_TIMEOUT
}
