//! Runs a node inside your own process, without the command line.

pub use node_server::error::StartError;
pub use node_server::start::{Mode, Options};

use crate::ingress::IngressState;
use crate::ingress::shutdown::Stop;
use crate::outbound::Reach;
use crate::{http, linked, telemetry};
use cluster::meta::Services;
use node_server::start::Config;
use std::net::SocketAddr;
use std::path::PathBuf;

/// The configuration of a node.
#[derive(Clone, Debug)]
pub struct Start {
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
    /// Who takes the mails of the service `user`.
    pub mail: services::user::MailProvider,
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

/// Runs a node until `stop` fires; then lets the calls in flight finish and closes it. `ready` is called once, when the node
/// first answers calls.
pub async fn run(
    start: Start,
    stop: Stop,
    ready: impl FnOnce(&IngressState) + Send + 'static,
) -> Result<(), StartError> {
    run_with(start, Options::default(), stop, ready).await
}

/// Like [`run`], with optional settings.
pub async fn run_with(
    start: Start,
    options: Options,
    stop: Stop,
    ready: impl FnOnce(&IngressState) + Send + 'static,
) -> Result<(), StartError> {
    let services = linked::services_with_mail(start.mail.clone());
    let data = start.data.clone();
    let ran = node_server::start::run_with(config(start), options, services, stop, Box::new(ready)).await;
    ran.inspect_err(|error| node_server::recovery::remedy::log(error, &data))
}

/// The address at which other nodes reach this one.
pub fn advertised(start: &Start) -> String {
    config(start.clone()).advertised()
}

/// The server's part of the configuration, which is everything but the mail provider.
fn config(start: Start) -> Config {
    Config {
        data: start.data,
        http: start.http,
        listen: start.listen,
        advertise: start.advertise,
        public_url: start.public_url,
        tls: start.tls,
        groups: start.groups,
        replication: start.replication,
        zone: start.zone,
        weight: start.weight,
        services: start.services,
        outbound: start.outbound,
        observe: start.observe,
        mcp: start.mcp,
        join: start.join,
        expect: start.expect,
        secret_file: start.secret_file,
        ballast: start.ballast,
        move_rate: start.move_rate,
        access: start.access,
    }
}
