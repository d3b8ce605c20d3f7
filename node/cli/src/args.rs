//! What may be typed.

use super::connect::ConnectArgs;
use super::output::Format;
use actors::parked::{PAGE, PAGE_MAX, ParkedRequest};
use clap::{Args, Parser, Subcommand, ValueEnum};
use node_egress::Reach;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;

/// Real-world micro services on a cluster that forms itself.
#[derive(Parser)]
#[command(name = "commons", version, arg_required_else_help = true)]
pub struct Cli {
    #[command(flatten)]
    pub target: ConnectArgs,
    /// How to print what was asked for
    #[arg(short, long, global = true, value_name = "FORMAT")]
    pub output: Option<Format>,
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Subcommand)]
pub enum Command {
    /// Run a node; alone it is a whole cluster
    Start(Box<Start>),
    /// Run nodes on this machine, restarted when they die, gone with this command
    Dev(Dev),
    /// Call an endpoint: commons call wallet Credit --amount 5 --reference tip
    Call(Call),
    /// List the services
    Services,
    /// Show a service's endpoints, or an endpoint's fields and an example
    Describe(Describe),
    /// What became of the calls under a request id: commons outcome order-17 --fence
    Outcome(Outcome),
    /// Accounts: make, limit, suspend and erase them; their usage; the audit log
    #[command(subcommand)]
    Account(super::operate::AccountVerb),
    /// Tokens of an account: make, list and revoke them
    Token(super::operate::Tokens),
    /// Show the cluster as a node sees it
    Status,
    /// List the nodes, and how they are
    Nodes,
    /// List the groups, who leads them, and their replicas
    Groups,
    /// Show what placement would move now, or if nodes came and went
    Plan(PlanArgs),
    /// List the replicas that are on their way, and what they wait for
    Moves,
    /// Let a node hold nothing: what it has moves to others; then it can be stopped
    Drain(DutyArgs),
    /// Let a drained node work again
    Undrain {
        /// Its number: n3, or 3
        #[arg(id = "of", value_name = "NODE", value_parser = node)]
        node: u64,
    },
    /// Let a node leave for good, dead or alive
    Remove(DutyArgs),
    /// Messages that were refused with nobody to tell: list them, send them again, drop them
    Parked(Parked),
    #[command(flatten)]
    Watch(super::watch::Watch),
    /// Show a node's actors: what failed, what rests, and its busiest entities
    Tree,
    /// Look for what is wrong, and what mends it; exit code 1 if something is
    Doctor,
    /// The cluster's secret, and the certificate its clients trust
    #[command(subcommand)]
    Secret(Secret),
    /// Write all that an account holds to a folder: commons export --account local DIR
    Export(super::account_data::Export),
    /// Read such a folder into an account that holds nothing, of this cluster or any other
    Import(super::account_data::Import),
    /// After damage to a lone node's log: cut it, and say what is lost
    Repair(Repair),
    /// After most nodes are lost for good: one that is left goes on alone, as a new cluster; says first what is lost
    Recover(Recover),
    /// Keep several clusters by name, and choose among them
    #[command(subcommand)]
    Context(super::context::Verb),
    /// Print a shell's script for completion: source <(commons completion bash)
    Completion {
        #[arg(value_parser = super::complete::SHELLS)]
        shell: String,
    },
    /// Print the version
    Version,
}

impl Command {
    /// How it prints when nobody says: replies are for programs, the rest is for people.
    pub fn format(&self) -> Format {
        if matches!(self, Command::Call(_) | Command::Outcome(_)) { Format::Json } else { Format::Table }
    }
}

#[derive(Args)]
pub struct PlanArgs {
    /// As if this node were drained or removed; may be given several times
    #[arg(long, value_name = "NODE", value_parser = node)]
    pub without: Vec<u64>,
    /// As if so many nodes more were there
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(0..=64))]
    pub add: u32,
}

#[derive(Args)]
pub struct DutyArgs {
    /// Its number: n3, or 3
    #[arg(id = "of", value_name = "NODE", value_parser = node)]
    pub node: u64,
    /// Though fewer nodes are left than a group has replicas
    #[arg(long)]
    pub force: bool,
    /// Say what is wanted and return; it goes on by itself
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
    /// List them, by receiving service, account and time
    List(ParkedPage),
    /// Send them again, each once: as new messages, which may be refused and parked again
    Retry(Retried),
    /// Forget them: what they asked for never happens
    Drop {
        /// Their names, as `commons parked` lists them
        #[arg(required = true, value_name = "ID")]
        ids: Vec<String>,
    },
}

#[derive(Args)]
pub struct Filter {
    /// Only those that this service refused
    #[arg(long, value_name = "SERVICE", default_value = "")]
    pub service: String,
    /// Only those of this account
    #[arg(long, value_name = "ACCOUNT", default_value = "")]
    pub account: String,
}

#[derive(Args)]
pub struct ParkedPage {
    #[command(flatten)]
    pub filter: Filter,
    /// How many at most
    #[arg(long, value_name = "N", default_value_t = PAGE, value_parser = clap::value_parser!(u32).range(1..=i64::from(PAGE_MAX)))]
    pub limit: u32,
    /// Where the page before ended
    #[arg(long, value_name = "CURSOR", default_value = "")]
    pub cursor: String,
}

#[derive(Args)]
pub struct Retried {
    /// Their names, as `commons parked` lists them
    #[arg(required_unless_present = "all", value_name = "ID")]
    pub ids: Vec<String>,
    /// All that are parked now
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
    /// The id: what --request-id or Idempotency-Key said
    pub id: String,
    /// Forbid the id to all calls that have not run by now, so that the answer is final
    #[arg(long)]
    pub fence: bool,
    /// Only what this service did under it
    #[arg(long, value_name = "SERVICE", default_value = "")]
    pub service: String,
}

#[derive(Args)]
pub struct Start {
    /// Where this node keeps everything
    #[arg(long, value_name = "DIR", default_value = "commons-data")]
    pub data: PathBuf,
    /// Where HTTP is answered
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:8080", value_parser = address)]
    pub http: SocketAddr,
    /// Where nodes and Rust clients are answered
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:7070", value_parser = address)]
    pub listen: SocketAddr,
    /// Where others reach --listen, if not there
    #[arg(long, value_name = "ADDR")]
    pub advertise: Option<String>,
    /// Where browsers reach the cluster, as https://example.com: what links to it begin with. This node's --http when not given
    #[arg(long, value_name = "URL", value_parser = public_url)]
    pub public_url: Option<String>,
    /// Answer HTTPS at --http with this certificate chain (PEM); it is read again whenever it changes
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    pub tls_cert: Option<PathBuf>,
    /// The private key of --tls-cert (PEM)
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    pub tls_key: Option<PathBuf>,
    /// A node of the cluster to join; may be given several times. A folder that is a node's already ignores it
    #[arg(long, value_name = "ADDR")]
    pub join: Vec<String>,
    /// Found a cluster of this many nodes once all are there: each is started with the same --join for all of them, its own
    /// address among them, and the same --secret-file. A folder that is a node's already ignores it
    #[arg(long, value_name = "N")]
    pub expect: Option<u16>,
    /// The file with the cluster's secret
    #[arg(long, value_name = "FILE")]
    pub secret_file: Option<PathBuf>,
    /// Which failure zone this node is in
    #[arg(long, value_name = "ZONE")]
    pub zone: Option<String>,
    /// Its share of all replicas against other nodes' shares
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub weight: u32,
    /// Run handlers and jobs of these services only; none: keep rows and nothing else. All when not given
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub services: Vec<String>,
    /// Which servers its services may call on behalf of callers; public when not given
    #[arg(long, value_name = "REACH")]
    pub outbound: Option<Reach>,
    #[command(flatten)]
    pub mail: super::mail::MailFlags,
    /// Room kept for deletes on a full disk, as 256MiB; 1 % of the disk when not given, 64 to 256 MiB, less on a small disk
    #[arg(long, value_name = "SIZE", value_parser = size)]
    pub ballast: Option<u64>,
    /// What this node sends a second for joins and drains: more ends them sooner and slows calls. Lost copies are replaced faster
    #[arg(long, value_name = "SIZE", value_parser = size, default_value = "5MiB", env = "COMMONS_MOVE_RATE")]
    pub move_rate: u64,
    /// How many groups a new cluster has; fixed from then on
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub groups: u16,
    /// Replicas of each group in a new cluster, once it has as many nodes
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=7))]
    pub replication: u8,
    /// How log lines look
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub log_format: LogFormat,
    #[command(flatten)]
    pub observe: Box<node_server::telemetry::Settings>,
    /// Offer the endpoints within these scopes to agents, as MCP tools at /mcp: cache,wallet:read
    #[arg(long, env = "COMMONS_MCP", value_name = "SCOPES", value_delimiter = ',', value_parser = mcp_scope)]
    pub mcp: Vec<String>,
    /// Answer callers of this machine without a token
    #[arg(long, hide = true)]
    pub dev: bool,
    /// Stop when stdin ends: whoever holds its other end is gone
    #[arg(long, hide = true)]
    pub with_parent: bool,
}

#[derive(Args)]
pub struct Dev {
    /// How many nodes
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=16))]
    pub nodes: u16,
    /// Their folders are node-1, node-2 … in here
    #[arg(long, value_name = "DIR", default_value = "commons-dev")]
    pub data: PathBuf,
    /// Where the first node answers HTTP; the others on the next ports
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:8080", value_parser = address)]
    pub http: SocketAddr,
    /// Where the first node answers nodes and Rust clients
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:7070", value_parser = address)]
    pub listen: SocketAddr,
    /// Which servers the nodes' services may call on behalf of callers
    #[arg(long, value_name = "REACH", default_value = "private")]
    pub outbound: Reach,
}

#[derive(Subcommand)]
pub enum Secret {
    /// Print a new secret, for the --secret-file of nodes that are to form a cluster with --expect
    New,
    /// Print the secret: whoever has it can be a node of the cluster
    Show {
        /// The folder of a node
        #[arg(long, value_name = "DIR", default_value = "commons-data")]
        data: PathBuf,
    },
    /// Print the CA certificate, which clients on other machines need: --ca FILE, COMMONS_CA
    Ca {
        /// The folder of a node
        #[arg(long, value_name = "DIR", default_value = "commons-data")]
        data: PathBuf,
    },
    /// Change the secret while the cluster runs: all nodes take a new one, the old one is accepted for a while
    Rotate {
        /// The folder of a node
        #[arg(long, value_name = "DIR", default_value = "commons-data")]
        data: PathBuf,
        /// How long the old one, and the certificate clients have, are good for
        #[arg(long, value_name = "HOURS", default_value_t = 24)]
        window: u32,
    },
    /// Give a stopped node the secret that stdin holds: commons secret show | ssh OTHER commons secret set
    Set {
        /// The folder of the node, which is started afterwards
        #[arg(long, value_name = "DIR", default_value = "commons-data")]
        data: PathBuf,
    },
}

#[derive(Args)]
pub struct Repair {
    /// The folder of the node, which must not be running
    #[arg(long, value_name = "DIR")]
    pub data: PathBuf,
}

#[derive(Args)]
pub struct Recover {
    /// The others are lost for good: they are never started again
    #[arg(long, required = true)]
    pub lost_quorum: bool,
    /// The folder of the node that goes on, which must not be running
    #[arg(long, value_name = "DIR")]
    pub data: PathBuf,
    /// Do it; without, it is only said what would be done and what is lost
    #[arg(long)]
    pub yes: bool,
}

#[derive(Args)]
pub struct Call {
    /// Do it once under this id; the same id again gets the same reply
    #[arg(long, value_name = "ID")]
    pub request_id: Option<String>,
    /// How long it may take, in milliseconds
    #[arg(long, value_name = "MS")]
    pub timeout: Option<u64>,
    /// A read takes what the node has, though it may be behind; stderr says so when it may
    #[arg(long)]
    pub stale_ok: bool,
    /// Have it traced; stderr says how to see the trace
    #[arg(long)]
    pub trace: bool,
    pub service: String,
    pub endpoint: String,
    /// --field value …, or a JSON object, or - to read one from stdin. The options above may stand here too, where no
    /// field has their name; --help shows the fields
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "FIELDS")]
    pub rest: Vec<String>,
}

#[derive(Args)]
pub struct Describe {
    pub service: String,
    pub endpoint: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    Text,
    Json,
}

/// `n3`, `3`.
pub fn node(text: &str) -> Result<u64, String> {
    let number = text.strip_prefix('n').unwrap_or(text).parse::<u64>().ok().filter(|node| *node > 0);
    number.ok_or_else(|| "a node is called n3, or 3; `commons nodes` lists them".into())
}

/// `127.0.0.1:8080`, `[::1]:8080`, `localhost:8080`.
fn address(text: &str) -> Result<SocketAddr, String> {
    let mut found = text.to_socket_addrs().map_err(|why| format!("{why}; an address looks like 127.0.0.1:8080"))?;
    found.next().ok_or_else(|| "this name has no address".into())
}

fn public_url(text: &str) -> Result<String, String> {
    let url = sdk::fetch::Url::parse(text)?;
    let scheme = if url.https { "https" } else { "http" };
    match url.path.as_str() {
        "/" => Ok(format!("{scheme}://{}", url.authority())),
        _ => Err("must have no path: links get their own".into()),
    }
}

fn size(text: &str) -> Result<u64, String> {
    let units = [("KiB", 1 << 10), ("MiB", 1 << 20), ("GiB", 1 << 30), ("", 1)];
    let found = units.iter().find_map(|(unit, bytes)| Some((text.strip_suffix(unit)?, bytes)));
    let (number, bytes): (&str, &u64) = found.unwrap_or((text, &1));
    let size = number.trim().parse::<u64>().ok().and_then(|number| number.checked_mul(*bytes));
    size.ok_or_else(|| "a size looks like 256MiB".into())
}

fn mcp_scope(scope: &str) -> Result<String, String> {
    node_server::ingress::http::mcp::parse_scope(scope, &crate::linked::services())
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn sizes_have_units() {
        assert_eq!([size("7"), size("3KiB"), size("256 MiB")], [Ok(7), Ok(3 << 10), Ok(256 << 20)]);
        assert!(size("1GB").is_err() && size("MiB").is_err() && size("99999999999GiB").is_err());
    }

    #[test]
    fn the_contract_is_understood() {
        Cli::command().debug_assert();
        let parse = |line: &str| Cli::try_parse_from(line.split(' ')).map(|cli| cli.command);
        let start = "commons start --data d --http [::1]:0 --listen 127.0.0.1:0 --advertise a:1 --public-url https://x.org/ --join b:1 --join c:1 \
                     --expect 3 --secret-file s --zone z --outbound off --groups 1024 --log-format json";
        let Ok(Command::Start(start)) = parse(start) else { panic!() };
        assert_eq!((start.join.len(), start.groups, start.http.is_ipv6()), (2, 1024, true));
        assert_eq!((start.outbound, start.public_url.as_deref()), (Some(Reach::Off), Some("https://x.org")));
        let Ok(Command::Dev(dev)) =
            parse("commons dev --nodes 3 --data d --http 127.0.0.1:8080 --listen 127.0.0.1:7070")
        else {
            panic!()
        };
        assert_eq!((dev.nodes, dev.outbound), (3, Reach::Private));
        let Ok(Command::Call(call)) = parse("commons call --request-id k wallet Credit --amount -5 --visible {}")
        else {
            panic!()
        };
        assert_eq!(call.rest, ["--amount", "-5", "--visible", "{}"]);
        let Ok(Command::Secret(Secret::Ca { data })) = parse("commons secret ca --data d") else { panic!() };
        assert_eq!(data, PathBuf::from("d"));
        let Ok(Command::Parked(parked)) = parse("commons parked --service wallet --account a") else { panic!() };
        assert_eq!(
            (parked.page.filter.service.as_str(), parked.page.limit, parked.verb.is_none()),
            ("wallet", 100, true)
        );
        let Ok(Command::Parked(Parked { verb: Some(ParkedVerb::Retry(retried)), .. })) =
            parse("commons parked retry --all --service wallet")
        else {
            panic!()
        };
        assert_eq!((retried.all, retried.filter.service.as_str()), (true, "wallet"));
        let Ok(Command::Parked(Parked { verb: Some(ParkedVerb::List(page)), .. })) =
            parse("commons parked list --cursor wallet.3.local.17.user.5.7")
        else {
            panic!()
        };
        assert_eq!(page.cursor, "wallet.3.local.17.user.5.7");
        let with_ca = Cli::try_parse_from("commons status --ca cluster.pem".split(' ')).unwrap();
        assert_eq!(with_ca.target.ca, Some(PathBuf::from("cluster.pem")));
        for wrong in [
            "commons start --groups 0",
            "commons start --outbound on",
            "commons start --public-url x.org",
            "commons start --public-url https://x.org/a",
            "commons recover --data d --yes",
            "commons drain three",
            "commons parked retry",
            "commons parked drop",
            "commons parked retry --all an-id",
            "commons parked --limit 0",
            "commons start --http nowhere",
            "commons nonsense",
            "commons call wallet",
        ] {
            assert_eq!(parse(wrong).err().unwrap().exit_code(), 2, "{wrong}");
        }
    }
}
