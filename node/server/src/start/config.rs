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
    /// Where others reach `listen`, if not there.
    pub advertise: Option<String>,
    /// Where browsers reach the cluster, if not at `http`: `https://example.com`.
    pub public_url: Option<String>,
    /// With them `http` speaks TLS, and nothing else.
    pub tls: Option<http::tls::Files>,
    /// Groups of a cluster that is founded now.
    pub groups: u16,
    /// Replicas of each group in a cluster that is founded now, once it has as many nodes.
    pub replication: u8,
    /// Told to the registry; placement goes by it.
    pub zone: String,
    /// Its share of replicas against others' shares, at least 1.
    pub weight: u32,
    /// Whose handlers and jobs it runs.
    pub services: Services,
    /// Whom its handlers may call.
    pub outbound: Reach,
    pub observe: telemetry::Settings,
    /// Scopes of the endpoints that are MCP tools; none: there is no `/mcp`.
    pub mcp: Vec<String>,
    /// Nodes of the cluster to join. Whoever has any never founds one.
    pub join: Vec<String>,
    /// Found a cluster with so many nodes, whose addresses are those of `join`, once all of them are there.
    pub expect: Option<u16>,
    /// The cluster's secret, if not the one in the folder.
    pub secret_file: Option<PathBuf>,
    /// Bytes kept for deletes on a full disk; by the size of the disk if not said.
    pub ballast: Option<u64>,
    /// Bytes a second that it sends for joins and drains.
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
    /// The proxies whose `X-Forwarded-For` header is believed, each as [`http::parse_proxy`] returns it.
    pub trusted_proxies: Vec<http::IpNet>,
    /// How long an idle HTTP connection stays open, by default 75 seconds.
    pub keep_alive: Option<Duration>,
    /// The time between checks of all stored rows for damage, by default 24 hours. Zero turns them off.
    pub scrub_interval: Option<Duration>,
    /// The engine that runs functions. Without one, the node refuses to run them.
    pub engine: Option<service_support_guest::engine::SharedEngine>,
    /// How long a stopping node goes on serving while `/readyz` fails. By default it is 8 seconds if `/readyz` is being
    /// polled outside dev mode, and otherwise zero.
    pub shutdown_delay: Option<Duration>,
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

/// Who may call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Whoever shows the token in `DIR/token` (P23).
    Token,
    /// Dev mode: on loopback, without a token (P21).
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
        let (http, scheme) = (self.http, if self.tls.is_some() { "https" } else { "http" });
        let is_local = http.ip().is_loopback() || http.ip().is_unspecified();
        if is_local { format!("{scheme}://localhost:{}", http.port()) } else { format!("{scheme}://{http}") }
    }
}
