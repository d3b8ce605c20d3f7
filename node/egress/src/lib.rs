//! The node's only way to reach servers outside the cluster. It is the HTTP client behind `cx.fetch` and `cx.open`, and
//! every other protocol connects through [`Client::dial`].
//!
//! For a target that a caller chose, it resolves the host once, has `guard` check every address, and connects to one of
//! those same addresses, also through a proxy. There is no second lookup whose answer could differ (DNS rebinding). Such
//! connections are not pooled, because the address of a pooled connection was checked some time ago.
//!
//! A server that the operator chose in a setting may be private, and its connections are pooled. Backups reach
//! their bucket through [`for_backups`].
//!
//! Proxy environment variables, cookies and HTTP/2 are not supported.

mod backups;
mod body;
mod browser;
mod config;
mod decoder;
mod dial;
mod environment;
mod exchange;
mod grants;
mod guard;
mod icmp;
mod names;
mod permits;
mod pool;
mod proxy;
mod smtp;
mod sockets;
mod stream;
#[cfg(test)]
mod tests;

pub use backups::{for_backups, for_direct_backups};
pub use config::settings;
pub use decoder::Decoder;
pub use dial::{OUTBOUND_PAUSED, Pause};
pub use environment::through_https_proxy;
pub use grants::Grants;
pub use guard::Reach;
pub use names::{Names, SystemNames};
pub use permits::{Permit, Permits};
pub use stream::Stream;

use config::{Configs, Trust};
use sdk::Resources;
use sdk::fetch::ChosenBy;
use sdk::runtime::{Offline, Outbound};
use service_support_network::Network;
use service_support_network::browser::NodeBrowser;
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::rustls::RootCertStore;

/// When this variable is `1`, only loopback addresses and `localhost` are called. Tests set it, so that they cannot
/// reach a provider's default server.
const LOOPBACK_ONLY: &str = "COMMONS_TEST_LOOPBACK_ONLY";

/// The addresses at which the cluster's own nodes are reached, as `host:port`.
pub type Own = Arc<dyn Fn() -> Vec<String> + Send + Sync>;

/// Calls servers. Clones share their limits and pooled connections.
#[derive(Clone)]
pub struct Client {
    reach: Reach,
    own: Own,
    callers: Lane,
    operator: Lane,
    /// The limits of deployed code, whose long responses must not delay webhooks. Its targets count as chosen by callers.
    scripts: Arc<Permits>,
    configs: Arc<Configs>,
    pause: Arc<Pause>,
    grants: Arc<Grants>,
    is_loopback_only: bool,
    /// Whether addresses must pass `guard`. Only the backup client is exempt, because callers cannot choose its target.
    is_guarded: bool,
    /// The time for connecting to one address.
    connect_timeout: Duration,
}

/// The resolver and the concurrency limits for one class of targets: those that callers choose, or the operator's
/// servers. The classes share neither, so that slow hosts and unresponsive nameservers in one cannot delay the other.
#[derive(Clone)]
struct Lane {
    names: Arc<dyn Names>,
    permits: Arc<Permits>,
}

/// Returns the addresses at which a node can be reached. They include the HTTP port on the host of `listen`, because
/// the HTTP listener may be bound to all interfaces.
pub fn reached_at(listen: &str, http: &str) -> Vec<String> {
    let host = listen.rsplit_once(':').map_or(listen, |(host, _)| host);
    let port = http.rsplit_once(':').map_or(http, |(_, port)| port);
    vec![listen.into(), http.into(), format!("{host}:{port}")]
}

/// Creates a client that follows neither the cluster's settings nor [`Pause`].
pub fn of(reach: Reach, own: Own) -> Arc<dyn Outbound> {
    if reach == Reach::Off {
        return Arc::new(Offline);
    }
    Arc::new(Client::system(reach, own, &Resources::default()))
}

impl Client {
    /// Creates a client with its own resolver and roots, which follows neither the cluster's settings nor [`Pause`].
    pub fn new(reach: Reach, names: Arc<dyn Names>, own: Own, roots: RootCertStore) -> Client {
        Client::from_parts(reach, [names.clone(), names], own, Trust::only(roots), &Resources::default())
    }

    /// Creates the client of a node and adds it to `resources`, with the sockets and the browser that services use.
    /// `resources` must already hold the node's settings.
    pub fn for_node(reach: Reach, own: Own, resources: &Resources) -> Arc<Client> {
        let client = Arc::new(Client::system(reach, own, resources));
        resources.insert(Arc::new(service_support_smtp::Smtp(Box::new(Client::clone(&client)))));
        resources.insert(client.clone());
        resources.insert(Arc::new(Network(client.clone())));
        resources.insert(Arc::new(NodeBrowser(Arc::new(browser::Chromium::new(Client::clone(&client))))));
        client
    }

    /// Lowers the number of concurrent calls, for a process that may open few files. Call it once, at startup.
    pub fn limit_calls(&self, calls: usize) {
        self.callers.permits.reduce(calls / 5);
        self.operator.permits.reduce(calls / 5 * 2);
        self.scripts.reduce(calls / 5 * 2);
    }

    fn system(reach: Reach, own: Own, resources: &Resources) -> Client {
        let resolver = || Arc::new(SystemNames::default()) as Arc<dyn Names>;
        Client::from_parts(reach, [resolver(), resolver()], own, Trust::system(), resources)
    }

    fn from_parts(reach: Reach, names: [Arc<dyn Names>; 2], own: Own, trust: Trust, resources: &Resources) -> Client {
        let [for_callers, for_operator] = names;
        Client {
            reach,
            own,
            callers: Lane { names: for_callers, permits: Arc::new(Permits::new(permits::CALLERS)) },
            operator: Lane { names: for_operator, permits: Arc::new(Permits::new(permits::OPERATOR)) },
            scripts: Arc::new(Permits::for_scripts()),
            configs: Arc::new(Configs::new(resources.get_or_default(), trust)),
            pause: resources.get_or_default(),
            grants: resources.get_or_default(),
            // This crate's tests are exempt, because they resolve made-up names to loopback. In those tests,
            // `dial::connect` prevents connections to other machines instead.
            is_loopback_only: !cfg!(test) && std::env::var_os(LOOPBACK_ONLY).is_some_and(|value| value == "1"),
            is_guarded: true,
            connect_timeout: Duration::from_secs(2),
        }
    }

    fn lane(&self, chosen_by: ChosenBy) -> &Lane {
        match chosen_by {
            ChosenBy::Caller => &self.callers,
            ChosenBy::Operator => &self.operator,
        }
    }
}
