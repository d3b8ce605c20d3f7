//! The stores that are measured: Commons and its *peers*, the systems that it is compared with.
//!
//! The peers' protocols are implemented here with less overhead than their client libraries have, because a client
//! competes for CPU time with the store on the same machine.

pub mod actors;
pub mod call;
mod commons;
mod content;
mod delay;
mod etcd;
mod exchange;
mod functions;
mod http;
mod jetstream;
mod nginx;
mod pipeline;
pub mod pocketbase;
pub mod postgres;
pub mod records;
mod redis;
mod redis_protocol;
mod restate;
mod rpc;
mod served;
mod setup;
pub mod sqlite;
pub mod trio;
pub mod watchers;
mod workerd;

pub use commons::{Commons, Node, binary};
pub use http::Http;
pub use rpc::Rpc;

use crate::Bench;
use crate::load::{self, Content, Load, Round};
use crate::processes::Process;
use anyhow::{Result, bail};
use content::Resource;
use futures::future::try_join_all;
use pocketbase::PocketBase;
use serde_json::{Value, json};
use std::fmt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use trio::Role;

/// A store, with its number of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Rpc(usize),
    /// Like `Rpc`, with the log archived to a directory. A restore point is taken every second, so that even a short
    /// round includes that cost.
    Archiving(usize),
    Http,
    /// HTTP with the same number of connections to each of three nodes, as behind a load balancer.
    Balanced,
    /// A table of `db` over HTTP, called by a signed-in user or with an ordinary token.
    Records {
        is_end_user: bool,
    },
    /// Like `Records` for a signed-in user, with up to a million records that refer to another table.
    ReferringRecords,
    /// Like `Records`, with a thousand users who watch their own records.
    Watchers,
    /// Like `Records` with an ordinary token, on the one of three nodes that has this role.
    RecordsOn(Role),
    /// One node that serves this content over HTTP.
    Web(Content),
    /// A large file on three nodes, which is transferred through a follower.
    FileOnFollower {
        round_trip_ms: u64,
    },
    /// Functions at their public URLs.
    Functions,
    /// Actors in JavaScript and a trivial function, over HTTP.
    Scripts,
    /// An installed package with a trivial endpoint, over HTTP.
    Package,
    /// Actors on one Rust worker, over HTTP.
    Worker,
    /// Actors on this many Rust workers, each capped to a share of a core.
    CappedWorkers(usize),
    /// A package's endpoints on one Rust worker, over HTTP. Only the node's CPU time is counted.
    Served,
    /// The same on this many workers, each capped to a share of a core.
    CappedServed(usize),
    Restate,
    Workerd,
    /// PocketBase with the table of `Records`, called by a signed-in user.
    PocketBase,
    Nginx(Content),
    /// Redis with a connection for each worker.
    Redis,
    /// Redis with one connection for all workers.
    RedisPipelined,
    Etcd(usize),
    Postgres,
    /// PostgreSQL whose transfers also store two statement lines and a request id.
    PostgresLedger,
    JetStream,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Kind::Rpc(_) => "our RPC",
            Kind::Archiving(_) => "our RPC, archiving",
            Kind::Http | Kind::Balanced | Kind::Web(_) => "our HTTP",
            Kind::RecordsOn(Role::Leader) => "our leader",
            Kind::FileOnFollower { round_trip_ms: 0 } => "no delay",
            Kind::RecordsOn(Role::Follower) | Kind::FileOnFollower { .. } => "our follower",
            Kind::Nginx(_) => "nginx",
            Kind::Records { is_end_user: true } | Kind::ReferringRecords => "our end user",
            Kind::Records { is_end_user: false } => "our token, no rule",
            Kind::Watchers => "our watchers",
            Kind::Scripts | Kind::Functions => "our function",
            Kind::Package => "our package",
            Kind::Workerd => "workerd",
            Kind::PocketBase => "pocketbase",
            Kind::Worker | Kind::CappedWorkers(1) | Kind::Served | Kind::CappedServed(1) => "one worker",
            Kind::CappedWorkers(_) | Kind::CappedServed(_) => "workers",
            Kind::Restate => "restate",
            Kind::Redis => "redis",
            Kind::RedisPipelined => "redis, pipelined",
            Kind::Etcd(_) => "etcd",
            Kind::Postgres => "postgres",
            Kind::PostgresLedger => "postgres, same work",
            Kind::JetStream => "jetstream",
        })
    }
}

/// A running store.
pub enum Store {
    Rpc(Commons),
    Http(Commons),
    Records(records::Records),
    Watchers(watchers::Watchers),
    Web(Commons, Resource),
    Nginx(Process, Resource),
    Functions(Commons),
    Actors(actors::Actors),
    Served(served::Served),
    Workerd(workerd::Workerd),
    PocketBase(PocketBase),
    Restate(restate::Restate),
    Redis(redis::Redis),
    RedisPipelined(redis::Redis),
    Etcd(etcd::Etcd),
    Postgres(postgres::Postgres),
    JetStream(jetstream::JetStream),
}

impl Store {
    /// Starts a store of this kind. `binary` is the path of the Commons binary.
    pub async fn start(bench: &Bench, kind: Kind, binary: &Path) -> Result<Store> {
        Ok(match kind {
            Kind::Rpc(nodes) => Store::Rpc(Commons::start(bench, binary, nodes).await?),
            Kind::Archiving(nodes) => {
                let mut ours = Commons::start(bench, binary, nodes).await?;
                ours.start_archive(bench).await?;
                Store::Rpc(ours)
            }
            Kind::Http => Store::Http(Commons::start(bench, binary, 1).await?),
            Kind::Balanced => Store::Http(Commons::start(bench, binary, 3).await?),
            Kind::ReferringRecords => Store::Records(records::Records::start_referring(bench, binary).await?),
            Kind::Records { is_end_user } => Store::Records(records::Records::start(bench, binary, is_end_user).await?),
            Kind::Watchers => Store::Watchers(watchers::Watchers::start(bench, binary).await?),
            Kind::RecordsOn(role) => Store::Records(records::Records::start_on(bench, binary, role).await?),
            Kind::Web(content) => Store::web(bench, Commons::start(bench, binary, 1).await?, content).await?,
            Kind::FileOnFollower { round_trip_ms } => {
                let round_trip = (round_trip_ms > 0).then(|| Duration::from_millis(round_trip_ms));
                Store::web(bench, trio::start(bench, binary, Role::Follower, round_trip).await?, Content::File).await?
            }
            Kind::Nginx(content) => {
                let (process, resource) = nginx::start(bench, binary, content).await?;
                Store::Nginx(process, resource)
            }
            Kind::Functions => Store::Functions(functions::start(bench, binary).await?),
            Kind::Workerd => Store::Workerd(workerd::Workerd::start(&bench.scratch).await?),
            Kind::PocketBase => Store::PocketBase(PocketBase::with_tasks(bench, records::count(bench)).await?),
            Kind::Scripts => Store::Actors(actors::Actors::in_scripts(bench, binary).await?),
            Kind::Package => Store::Actors(actors::Actors::with_package(bench, binary).await?),
            Kind::Worker => Store::Actors(actors::Actors::on_workers(bench, binary, 1, false).await?),
            Kind::CappedWorkers(count) => Store::Actors(actors::Actors::on_workers(bench, binary, count, true).await?),
            Kind::Served => Store::Served(served::Served::start(bench, binary, 1, false).await?),
            Kind::CappedServed(count) => Store::Served(served::Served::start(bench, binary, count, true).await?),
            Kind::Restate => Store::Restate(restate::Restate::start(&bench.scratch).await?),
            Kind::Redis => Store::Redis(redis::Redis::start(&bench.scratch).await?),
            Kind::RedisPipelined => Store::RedisPipelined(redis::Redis::start(&bench.scratch).await?),
            Kind::Etcd(nodes) => Store::Etcd(etcd::Etcd::start(&bench.scratch, nodes).await?),
            Kind::Postgres => Store::Postgres(postgres::Postgres::start(&bench.scratch, false).await?),
            Kind::PostgresLedger => Store::Postgres(postgres::Postgres::start(&bench.scratch, true).await?),
            Kind::JetStream => Store::JetStream(jetstream::JetStream::start(&bench.scratch).await?),
        })
    }

    async fn web(bench: &Bench, ours: Commons, content: Content) -> Result<Store> {
        let resource = Resource::publish(bench, &ours, content).await?;
        Ok(Store::Web(ours, resource))
    }

    /// Fills the store with `keys` keys, writing each key once.
    pub async fn fill(&self, keys: u64, bytes: usize) -> Result<()> {
        match self {
            Store::Rpc(ours) | Store::Http(ours) => {
                load::fill(ours.rpc(256, &ours.account_token).await?, 0..keys, bytes).await
            }
            Store::Redis(peer) | Store::RedisPipelined(peer) => {
                load::fill(peer.pipelined(256).await?, 0..keys, bytes).await
            }
            Store::Etcd(peer) => load::fill(vec![peer.writer().await?; 256], 0..keys, bytes).await,
            Store::Postgres(peer) => {
                load::fill(try_join_all((0..16).map(|_| peer.writer())).await?, 0..keys, bytes).await
            }
            _ => bail!("this store has no keys"),
        }
    }

    /// Runs one round. Workers share one connection for Commons RPC, etcd's gRPC and pipelined Redis. For other stores
    /// each worker has its own.
    pub async fn round(&self, bench: &Bench, load: Load) -> Result<Round> {
        let (each, device) = (0..load.workers, &bench.device);
        match self {
            Store::Rpc(ours) => {
                let writers = ours.rpc(load.workers, &ours.account_token).await?;
                let round = load::round(writers, load, &ours.pids(), device).await?;
                ours.archived().await.map(|()| round)
            }
            Store::Http(ours) => {
                let connect = |n: usize| Http::connect(ours.nodes[n % ours.nodes.len()].http, &ours.account_token);
                load::round(try_join_all(each.map(connect)).await?, load, &ours.pids(), device).await
            }
            Store::Records(ours) => {
                let round = load::round(ours.writers(load.workers).await?, load, &ours.commons.pids(), device).await?;
                trio::ensure_same_roles(&ours.commons).await.map(|()| round)
            }
            Store::Web(ours, resource) => {
                let round = load::round(resource.browsers(load.workers).await?, load, &ours.families(), device).await?;
                trio::ensure_same_roles(ours).await.map(|()| round)
            }
            Store::Nginx(peer, resource) => {
                load::round(resource.browsers(load.workers).await?, load, &[peer.pid()], device).await
            }
            Store::Watchers(ours) => {
                load::round(ours.writers(load.workers).await?, load, &ours.records.commons.pids(), device).await
            }
            Store::Functions(ours) => {
                let visitors = try_join_all(each.map(|_| Http::connect(ours.nodes[0].http, ""))).await?;
                load::round(visitors, load, &ours.nodes[0].process.family(), device).await
            }
            Store::Workerd(peer) => {
                load::round(try_join_all(each.map(|_| peer.caller())).await?, load, &[peer.process.pid()], device).await
            }
            Store::PocketBase(peer) => {
                load::round(try_join_all(each.map(|_| peer.caller())).await?, load, &[peer.process.pid()], device).await
            }
            Store::Actors(ours) => {
                load::round(try_join_all(each.map(|_| ours.caller())).await?, load, &ours.pids(), device).await
            }
            Store::Served(ours) => {
                load::round(try_join_all(each.map(|_| ours.caller())).await?, load, &ours.commons.pids(), device).await
            }
            Store::Restate(peer) => {
                load::round(try_join_all(each.map(|_| peer.caller())).await?, load, &peer.pids(), device).await
            }
            Store::Redis(peer) => load::round(peer.writers(load.workers).await?, load, &[peer.pid()], device).await,
            Store::RedisPipelined(peer) => {
                load::round(peer.pipelined(load.workers).await?, load, &[peer.pid()], device).await
            }
            Store::Etcd(peer) => {
                load::round(vec![peer.writer().await?; load.workers], load, &peer.pids(), device).await
            }
            Store::Postgres(peer) => {
                load::round(try_join_all(each.map(|_| peer.writer())).await?, load, &peer.pids()?, device).await
            }
            Store::JetStream(peer) => {
                load::round(try_join_all(each.map(|_| peer.writer())).await?, load, &[peer.pid()], device).await
            }
        }
    }
}

/// Returns the version that each peer reports, or null if the peer is not installed.
pub fn versions() -> Value {
    let of = |program: &str| {
        let script = format!("{}; {program} --version", postgres::FIND_PROGRAMS);
        let output = Command::new("sh").args(["-c", &script]).output().ok()?;
        Some(String::from_utf8(output.stdout).ok()?.lines().next()?.to_string())
    };
    json!({
        "redis": of("redis-server"),
        "postgres": of("postgres"),
        "etcd": of("etcd"),
        "restate": restate::server().ok().and_then(|server| of(server.to_str()?)),
        "workerd": of("workerd"),
        "pocketbase": of("pocketbase"),
        "sqlite": of("sqlite3"),
        "nginx": nginx::version(),
        "nats": of("/usr/sbin/nats-server"),
    })
}
