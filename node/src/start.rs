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
    /// The provider that delivers the emails of the `user` service.
    pub mail: services::user::MailProvider,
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
