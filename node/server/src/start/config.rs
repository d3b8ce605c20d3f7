//! A node's configuration, and the addresses that follow from it.

use crate::error::StartError;
use crate::ingress::http;
use crate::telemetry;
use cluster::meta::Services;
use node_egress::Reach;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

/// The configuration of a node.
#[derive(Clone, Debug)]
pub struct Config {
    pub data: PathBuf,
    pub http: SocketAddr,
    pub listen: SocketAddr,
    /// The address that others use to reach this node, if it differs from `listen`.
    pub advertise: Option<String>,
    /// The URL at which browsers reach the cluster, such as `https://example.com`, if it differs from `http`.
    pub public_url: Option<String>,
    /// The TLS certificate and key files. If they are set, the `http` listener accepts only TLS.
    pub tls: Option<http::tls::Files>,
    /// The number of groups, if this node creates a new cluster. With 0, the cluster starts with one and grows.
    pub groups: u16,
    /// The number of replicas of each group, if this node creates a new cluster. It is reached once the cluster has
    /// that many nodes.
    pub replication: u8,
    /// The node's zone, which is recorded in the cluster's metadata and used to place replicas.
    pub zone: String,
    /// The node's share of replicas relative to other nodes, at least 1.
    pub weight: u32,
    /// The services whose handlers and jobs this node runs.
    pub services: Services,
    /// The addresses that this node's handlers may connect to.
    pub outbound: Reach,
    pub observe: telemetry::Settings,
    /// The scopes of the endpoints that are offered as MCP tools. If this is empty, `/mcp` is not served.
    pub mcp: Vec<String>,
    /// The addresses of nodes of the cluster to join. If any are given, this node never creates a cluster by itself.
    pub join: Vec<String>,
    /// Creates a cluster of this many nodes once all of them are running. `join` lists their addresses.
    pub expect: Option<u16>,
    /// The file with the cluster secret, if it is not the one in the data directory.
    pub secret_file: Option<PathBuf>,
    /// The bytes of disk space that are reserved so that deletes work on a full disk. The default depends on the size
    /// of the disk.
    pub ballast: Option<u64>,
    /// The most bytes per second that this node sends to move replicas for joins and drains.
    pub move_rate: u64,
    pub access: Mode,
}

/// Optional settings of a node. Start from `Options::default()`, so that later releases can add more.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// Requires a token in dev mode too. The node still listens on loopback only.
    pub require_token: bool,
    /// The origins whose pages may read responses, each as [`http::parse_origin`] returns it. Empty means all.
    pub cors_origins: Vec<String>,
    /// The memory that the node may use. By default it is the limit of its control group, or the machine's memory.
    pub memory_bytes: Option<u64>,
    /// The proxies whose `X-Forwarded-For` header is trusted, each as [`http::parse_proxy`] returns it.
    pub trusted_proxies: Vec<http::IpNet>,
    /// How long an idle HTTP connection stays open, by default 75 seconds.
    pub keep_alive: Option<Duration>,
    /// The time between checks of all stored rows for damage, by default 24 hours. Zero turns them off.
    pub scrub_interval: Option<Duration>,
    /// The engine that runs functions. Without one, the node refuses to run them.
    pub engine: Option<guest::engine::SharedEngine>,
    /// The engine that answers `db.Sql`. Without one, the node refuses that call.
    #[doc(hidden)]
    pub sql_engine: Option<service_support_sql::SqlEngine>,
    /// The reader behind `db.ReadWorkbook`. Without one, the node refuses that call.
    #[doc(hidden)]
    pub workbook_reader: Option<service_support_common::workbook::WorkbookReader>,
    /// How long a stopping node goes on serving while `/readyz` fails. By default it is 8 seconds if `/readyz` is being
    /// polled outside dev mode, and otherwise zero.
    pub shutdown_delay: Option<Duration>,
    /// The address of a second HTTP listener, which accepts only TLS. [`Config::tls`] then applies to this one, and
    /// [`Config::http`] is plain.
    pub https: Option<SocketAddr>,
    /// A file outside the data directory that lists the cluster secret. The node then stores the secret and the
    /// operator token only encrypted. It excludes [`Config::secret_file`].
    pub secret_source: Option<PathBuf>,
    /// The value of `--groups`, if that flag was given. The node warns if its cluster differs.
    #[doc(hidden)]
    pub given_groups: Option<u16>,
    /// The same for `--replication`.
    #[doc(hidden)]
    pub given_replication: Option<u8>,
}

impl Options {
    /// Sets `require_token`.
    #[must_use]
    pub fn require_token(self, require_token: bool) -> Options {
        Options { require_token, ..self }
    }

    /// Sets `cors_origins`.
    #[must_use]
    pub fn cors_origins(self, cors_origins: Vec<String>) -> Options {
        Options { cors_origins, ..self }
    }
}

/// How callers are authenticated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Callers must present the token in `DIR/token` (P23).
    Token,
    /// Dev mode, in which the node listens on loopback and needs no token (P21).
    Dev,
}

impl Config {
    /// Rejects addresses that are unsafe for dev mode, or that other nodes could not dial.
    pub(super) fn validate(&self) -> Result<(), StartError> {
        if self.access == Mode::Dev
            && let Some(open) = [self.http, self.listen].into_iter().find(|address| !address.ip().is_loopback())
        {
            return Err(StartError::NotLoopback(open));
        }
        if self.advertise.is_none() && self.listen.ip().is_unspecified() {
            return Err(StartError::Unreachable(self.listen));
        }
        Ok(())
    }

    /// The address at which other nodes reach this one.
    pub fn advertised(&self) -> String {
        self.advertise.clone().unwrap_or_else(|| self.listen.to_string())
    }

    /// The URL at which browsers reach the cluster: `public_url` if it is set, and otherwise the HTTP listener.
    pub(super) fn browser_url(&self) -> String {
        if let Some(url) = &self.public_url {
            return url.clone();
        }
        url_of(if self.tls.is_some() { "https" } else { "http" }, self.http)
    }
}

/// Returns the URL of a listener.
pub(super) fn url_of(scheme: &str, address: SocketAddr) -> String {
    let is_local = address.ip().is_loopback() || address.ip().is_unspecified();
    if is_local { format!("{scheme}://localhost:{}", address.port()) } else { format!("{scheme}://{address}") }
}
