//! The `commons` binary, and the library for building a binary with services of your own: see [`cli::main_with`].
//!
//! This is the only crate that links every service. It is kept small, because it is the only one that must be rebuilt when
//! a service changes. The work is done by four internal crates, whose stable items are re-exported here:
//!
//! | crate | folder | what it does |
//! |---|---|---|
//! | `node-server` | `node/server` | runs a node: listeners, accounts, telemetry, bootstrap and recovery |
//! | `node-cli` | `node/cli` | parses and runs the commands |
//! | `node-push` | `node/push` | plans and applies the push of a project, as a client |
//! | `node-egress` | `node/egress` | makes the HTTP requests of services to other servers |

pub mod cli;
#[cfg(test)]
mod commit;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod crc32c;
#[cfg(target_os = "macos")]
mod full_sync;
mod linked;
pub mod start;
mod unzip;

/// Accounts, tokens, quotas, usage and the audit log: the service `account`.
pub mod accounts {
    pub use node_server::accounts::{LOCAL, SERVICE, api, private, service};
}

/// The wiring of a node's engines, consensus, network and actors.
pub mod assembly {
    pub use node_server::assembly::{Assembled, AssemblyError, NodeParts, Opened};
}

/// `commons dev`: a local cluster of child processes.
pub mod dev {
    pub use node_cli::dev::{Node, Plan, run};
}

/// The HTTP listener.
pub mod http {
    pub use node_server::ingress::http::{Peer, parse_origin, parse_proxy, public_routes, serve, tls};
}

/// What the HTTP and RPC listeners share: the catalogue, authentication, admission limits and the shutdown signal.
pub mod ingress {
    pub use node_server::accounts::{Access, Caller};
    pub use node_server::bootstrap::token;
    pub use node_server::deadline::{DEADLINE_DEFAULT, DEADLINE_GRACE, DEADLINE_MAX, time_for};
    pub use node_server::ingress::{
        Catalogue, DRAIN, Identity, IngressResponse, IngressState, Items, MEDIA, METHOD, NO_SUCH_PATH,
        ResolvedEndpoint, TEXT_BYTES_MAX, TOO_SLOW, catalogue, check_request_id, check_size, json, text_bytes_max,
        too_large, too_late,
    };
    pub use node_server::request::IngressRequest;
    pub use node_server::status::Status;
    pub use node_server::{VERSION, limiter, shutdown};
}

/// The HTTP client through which services call other servers.
pub mod outbound {
    pub use node_egress::{Client, Names, Own, Reach, SystemNames, of, reached_at};
}

/// `commons repair`.
pub mod repair {
    pub use node_server::recovery::repair::repair;
}

/// The RPC listener.
pub mod rpc {
    pub use node_server::ingress::rpc::{Limits, Nodes, Trust, serve, serve_waiting, serve_with, serve_within};
}

/// Metrics, traces and log lines.
pub mod telemetry {
    pub use node_server::telemetry::{Calls, LEVELS, Logs, Observer, Settings, api, endpoints};
}
