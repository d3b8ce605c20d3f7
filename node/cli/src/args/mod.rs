//! The flags of commands, and the parsers of their values. clap prints their doc comments as the help text.

mod node_flags;

use actors::system::parked::ParkedRequest;
use actors::system::{PAGE, PAGE_MAX};
use clap::{Args, Subcommand, ValueEnum};
use cluster::meta::layouts::AUTO;
use cluster::topology::GROUPS_MAX;
use cluster::trust::source::Source;
use node_egress::Reach;
use node_restore::location::secret_source;
use node_server::ingress::http::parse_origin;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;

#[derive(Args)]
pub struct PlanArgs {
    /// Plan as if this node were drained or removed; may be repeated
    #[arg(long, value_name = "NODE", value_parser = node)]
    pub without: Vec<u64>,
    /// Plan as if this many nodes were added
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(0..=64))]
    pub add: u32,
}

#[derive(Args)]
pub struct DutyArgs {
    /// The node, such as n3 or 3
    #[arg(id = "of", value_name = "NODE", value_parser = node)]
    pub node: u64,
    /// Proceed even if fewer nodes remain than each group has replicas
    #[arg(long)]
    pub force: bool,
    /// Return at once; the cluster continues in the background
    #[arg(long)]
    pub no_wait: bool,
}

#[derive(Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct Parked {
    #[command(subcommand)]
    pub verb: Option<ParkedVerb>,
    #[command(flatten)]
    pub page: ParkedPage,
}

#[derive(Subcommand)]
pub enum ParkedVerb {
    /// List parked messages, ordered by receiving service, account and time
    List(ParkedPage),
    /// Send parked messages once more; one that is refused is parked again
    Retry(Retried),
    /// Delete parked messages, so that they are never processed
    Drop {
        /// The message ids, as listed by `commons parked`
        #[arg(required = true, value_name = "ID")]
        ids: Vec<String>,
    },
}

#[derive(Args)]
pub struct Filter {
    /// Only messages that this service refused
    #[arg(long, value_name = "SERVICE", default_value = "")]
    pub service: String,
    /// Only messages of this account
    #[arg(long, value_name = "ACCOUNT", default_value = "")]
    pub account: String,
}

#[derive(Args)]
pub struct ParkedPage {
    #[command(flatten)]
    pub filter: Filter,
    /// The maximum number of messages to list
    #[arg(long, value_name = "N", default_value_t = PAGE)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=i64::from(PAGE_MAX)))]
    pub limit: u32,
    /// Continue from this cursor, which the previous page printed
    #[arg(long, value_name = "CURSOR", default_value = "")]
    pub cursor: String,
}

#[derive(Args)]
pub struct Retried {
    /// The message ids, as listed by `commons parked`
    #[arg(required_unless_present = "all", value_name = "ID")]
    pub ids: Vec<String>,
    /// Retry every message that is parked now
    #[arg(long, conflicts_with = "ids")]
    pub all: bool,
    #[command(flatten)]
    pub filter: Filter,
}

impl Filter {
    pub fn request(&self) -> ParkedRequest {
        let Filter { service, account } = self;
        ParkedRequest { service: service.clone(), account: account.clone(), ..Default::default() }
    }
}

impl ParkedPage {
    pub fn request(&self) -> ParkedRequest {
        ParkedRequest { limit: self.limit.into(), cursor: self.cursor.clone(), ..self.filter.request() }
    }
}

#[derive(Args)]
pub struct Outcome {
    /// The request id that was sent as --request-id or Idempotency-Key
    pub id: String,
    /// Refuse every call with this id that has not run yet, so that the answer is final
    #[arg(long)]
    pub fence: bool,
    /// Only calls to this service
    #[arg(long, value_name = "SERVICE", default_value = "")]
    pub service: String,
}

#[derive(Args)]
pub struct Start {
    /// A TOML file whose keys are the names of these flags [env: COMMONS_NODE_CONFIG]
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// The node's data directory
    #[arg(long, value_name = "DIR", default_value = "commons-data")]
    pub data: PathBuf,
    /// The address for HTTP requests
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:8080", value_parser = address)]
    pub http: SocketAddr,
    /// The address for other nodes, Rust clients and this command line
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:7070", value_parser = address)]
    pub listen: SocketAddr,
    /// The address at which others reach this node, if it differs from --listen
    #[arg(long, value_name = "ADDR")]
    pub advertise: Option<String>,
    /// The base URL of links to the cluster, such as https://example.com [default: the --http address]
    #[arg(long, value_name = "URL", value_parser = public_url)]
    pub public_url: Option<String>,
    /// Serve HTTPS at --https, or else at --http, with this certificate chain (PEM), which is reloaded when it changes
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    pub tls_cert: Option<PathBuf>,
    /// The private key of --tls-cert (PEM)
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    pub tls_key: Option<PathBuf>,
    /// Join the cluster of the nodes at these addresses, separated by commas. A node that is already a member stays in
    /// its cluster, and uses the list to find nodes whose addresses have changed
    #[arg(long, value_name = "ADDR", value_delimiter = ',', value_parser = trimmed)]
    pub join: Vec<String>,
    /// Create a cluster when this many nodes have started. Give each the same --secret-file and the same --join list,
    /// which includes its own address. Ignored once the node is a member
    #[arg(long, value_name = "N")]
    pub expect: Option<u16>,
    /// The file that holds the cluster secret, which is copied into the data directory
    #[arg(long, value_name = "FILE")]
    pub secret_file: Option<PathBuf>,
    /// Read the cluster secret from this file at every start, and store neither it nor the operator token in plain text
    #[arg(long, value_name = "FILE", conflicts_with = "secret_file")]
    pub secret_source: Option<PathBuf>,
    /// The node's failure zone, such as a rack or an availability zone
    #[arg(long, value_name = "ZONE")]
    pub zone: Option<String>,
    /// The node's share of the replicas, relative to the weights of the other nodes
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub weight: u32,
    /// Run the handlers and jobs of these services only; with `none` the node only stores data [default: all]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub services: Vec<String>,
    /// Which servers the services may send requests to [default: public]
    #[arg(long, value_name = "REACH")]
    pub outbound: Option<Reach>,
    #[command(flatten)]
    pub mail: super::mail::MailFlags,
    /// Disk space reserved so that deletes work on a full disk, such as 256MiB [default: 1 % of the disk, from 64 to
    /// 256 MiB, and less on a small disk]
    #[arg(long, value_name = "SIZE", value_parser = size)]
    pub ballast: Option<u64>,
    /// How much data this node sends per second for joins and drains. A higher rate finishes them sooner but slows
    /// calls. Lost replicas are replaced at a higher rate
    #[arg(long, value_name = "SIZE", value_parser = size, default_value = "5MiB", env = "COMMONS_MOVE_RATE")]
    pub move_rate: u64,
    /// The number of Raft groups in a new cluster. With `auto`, the cluster starts with one and adds more as it grows. A
    /// number is fixed until `commons restore --groups` changes it [default: auto]
    #[arg(long, value_name = "N|auto", value_parser = groups)]
    pub groups: Option<u16>,
    /// The number of replicas of each group in a new cluster, once it has enough nodes [default: 3]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=7))]
    pub replication: Option<u8>,
    /// The format of log lines
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub log_format: LogFormat,
    #[command(flatten)]
    pub observe: Box<node_server::telemetry::Settings>,
    /// Offer the endpoints in these scopes as MCP tools at /mcp, such as cache,wallet:read
    #[arg(long, env = "COMMONS_MCP", value_name = "SCOPES", value_delimiter = ',', value_parser = mcp_scope)]
    pub mcp: Vec<String>,
    /// Allow web pages of this origin to call the API, such as https://app.example.com; may be repeated
    #[arg(long, env = "COMMONS_CORS_ORIGIN", value_name = "ORIGIN", value_delimiter = ',', value_parser = parse_origin)]
    pub cors_origin: Vec<String>,
    #[command(flatten)]
    pub node_flags: node_flags::NodeFlags,
    /// Accept calls from this machine without a token
    #[arg(long, hide = true)]
    pub dev: bool,
    /// Require a token in spite of --dev
    #[arg(long, hide = true, requires = "dev")]
    pub require_token: bool,
    /// Stop when stdin closes, which means that the parent process has exited
    #[arg(long, hide = true)]
    pub with_parent: bool,
}

#[derive(Args)]
pub struct Dev {
    /// The number of nodes
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=16))]
    pub nodes: u16,
    /// The directory that holds the nodes' data directories: node-1, node-2 and so on
    #[arg(long, value_name = "DIR", default_value = "commons-dev")]
    pub data: PathBuf,
    /// The first node's HTTP address; the other nodes use the following ports
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:8080", value_parser = address)]
    pub http: SocketAddr,
    /// The first node's address for other nodes, Rust clients and this command line
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:7070", value_parser = address)]
    pub listen: SocketAddr,
    /// Which servers the services may send requests to
    #[arg(long, value_name = "REACH", default_value = "private")]
    pub outbound: Reach,
    /// Require a token for every call, as in production; the operator's token is in DIR/node-1/token
    #[arg(long)]
    pub require_token: bool,
}

#[derive(Subcommand)]
pub enum Secret {
    /// Print a new secret, for a --secret-source, or for the --secret-file of nodes that start with --expect
    New,
    /// Print the secret; anyone who has it can join the cluster as a node
    Show(NodeDirectory),
    /// Print the operator token, which a node with --secret-source stores encrypted
    Token(NodeDirectory),
    /// Print the CA certificate, which clients on other machines pass as --ca or COMMONS_CA
    Ca(NodeDirectory),
    /// Change the secret of a running cluster; the old one stays valid for --window hours
    Rotate {
        #[command(flatten)]
        node: NodeDirectory,
        /// How long the old secret and its CA certificate stay valid
        #[arg(long, value_name = "HOURS", default_value_t = 24)]
        window: u32,
    },
    /// Set a stopped node's secret from stdin: commons secret show | ssh OTHER commons secret set
    Set(NodeDirectory),
    /// Store the variables of a .env file as secrets of the account, which its code names as secret:KEY
    Import {
        /// The file, with a line such as KEY=value for each secret
        file: PathBuf,
    },
}

#[derive(Args)]
pub struct NodeDirectory {
    /// The data directory of a node
    #[arg(long, value_name = "DIR", default_value = "commons-data")]
    pub data: PathBuf,
    #[command(flatten)]
    pub source: OtherSource,
}

#[derive(Args)]
pub struct OtherSource {
    /// For a node with --secret-source, read this file or pipe instead of the one that the node last started with
    #[arg(long, value_name = "FILE", value_parser = secret_source)]
    pub secret_source: Option<Source>,
}

#[derive(Args)]
pub struct Repair {
    /// The data directory of the node, which must be stopped
    #[arg(long, value_name = "DIR")]
    pub data: PathBuf,
}

#[derive(Args)]
pub struct Recover {
    /// Confirm that the other nodes are lost and will never be started again
    #[arg(long, required = true)]
    pub lost_quorum: bool,
    /// The data directory of the surviving node, which must be stopped
    #[arg(long, value_name = "DIR")]
    pub data: PathBuf,
    #[command(flatten)]
    pub source: OtherSource,
    /// Carry out the recovery; without this flag, only print the plan and what would be lost
    #[arg(long)]
    pub yes: bool,
}

#[derive(Args)]
pub struct Call {
    /// An idempotency key: repeating the call with the same id returns the first reply
    #[arg(long, value_name = "ID")]
    pub request_id: Option<String>,
    /// The time limit of the call, in milliseconds
    #[arg(long, value_name = "MS")]
    pub timeout: Option<u64>,
    /// Let a read return the node's local data, with a warning on stderr if it may be out of date
    #[arg(long)]
    pub stale_ok: bool,
    /// Trace the call, and print the command that shows the trace on stderr
    #[arg(long)]
    pub trace: bool,
    /// The service, such as wallet
    pub service: String,
    /// The endpoint, such as Credit
    pub endpoint: String,
    /// The request: --field value …, a JSON object, or - to read JSON from stdin. Options may also go here unless a
    /// field has the same name. --help after the endpoint lists its fields
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "FIELDS")]
    pub rest: Vec<String>,
}

#[derive(Args)]
pub struct Describe {
    /// The service, such as wallet
    pub service: String,
    /// The endpoint, such as Credit; without it, list the service's endpoints
    pub endpoint: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    Text,
    Json,
}

/// Parses a node id, such as `n3` or `3`.
pub fn node(text: &str) -> Result<u64, String> {
    let number = text.strip_prefix('n').unwrap_or(text).parse::<u64>().ok().filter(|node| *node > 0);
    number.ok_or_else(|| "expected a node such as n3 or 3; `commons nodes` lists them".into())
}

/// Resolves an address, such as `127.0.0.1:8080`, `[::1]:8080` or `localhost:8080`.
fn address(text: &str) -> Result<SocketAddr, String> {
    let mut found = text.to_socket_addrs().map_err(|why| format!("{why}; an address looks like 127.0.0.1:8080"))?;
    found.next().ok_or_else(|| "this name has no address".into())
}

fn trimmed(text: &str) -> Result<String, std::convert::Infallible> {
    Ok(text.trim().into())
}

fn public_url(text: &str) -> Result<String, String> {
    let url = sdk::fetch::Url::parse(text)?;
    let scheme = if url.https { "https" } else { "http" };
    match url.path.as_str() {
        "/" => Ok(format!("{scheme}://{}", url.authority())),
        _ => Err("the URL must not have a path".into()),
    }
}

pub fn size(text: &str) -> Result<u64, String> {
    let units = [("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30), ("", 1)];
    let found = units.iter().find_map(|(unit, bytes)| Some((text.strip_suffix(unit)?, bytes)));
    let (number, bytes): (&str, &u64) = found.unwrap_or((text, &1));
    let size = number.trim().parse::<u64>().ok().and_then(|number| number.checked_mul(*bytes));
    size.ok_or_else(|| "a size looks like 256MiB".into())
}

fn mcp_scope(scope: &str) -> Result<String, String> {
    node_server::ingress::http::mcp::parse_scope(scope, node_command::linked::services())
}

#[cfg(test)]
mod tests;

/// Parses the value of `--groups`.
pub fn groups(text: &str) -> Result<u16, String> {
    match text.parse() {
        Ok(groups @ 1..=GROUPS_MAX) => Ok(groups),
        _ if text == "auto" => Ok(AUTO),
        _ => Err(format!("give a number from 1 to {GROUPS_MAX}, or auto")),
    }
}
