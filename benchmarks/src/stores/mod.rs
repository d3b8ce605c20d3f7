//! The stores that are measured: Commons and its peers.
//!
//! The peers' protocols are implemented here with less overhead than their client libraries have, because a client
//! takes its CPU time from the store on the same machine.

mod commons;
mod etcd;
mod exchange;
mod http;
mod jetstream;
mod postgres;
mod redis;
mod rpc;

pub use commons::{Commons, binary};
pub use http::Http;

use crate::Bench;
use crate::load::{self, Load, Round};
use anyhow::{Result, bail};
use futures::future::try_join_all;
use std::fmt;
use std::path::Path;

/// One worker's connection to a store, with one command in flight. A write returns once the store reports that it is on
/// disk, and any other reply is an error. A store implements only the methods of the cases that it takes part in.
pub trait Writer {
    async fn set(&mut self, _key: &str, _value: &str) -> Result<()> {
        bail!("this store has no keys")
    }

    async fn get(&mut self, _key: &str) -> Result<String> {
        bail!("this store has no keys")
    }

    async fn open(&mut self, wallet: &str, funds: i64) -> Result<()> {
        self.set(wallet, &funds.to_string()).await
    }

    async fn balance(&mut self, wallet: &str) -> Result<i64> {
        Ok(self.get(wallet).await?.parse()?)
    }

    /// Moves one unit.
    async fn transfer(&mut self, _from: &str, _to: &str) -> Result<()> {
        bail!("this store has no transfers")
    }

    async fn subscribe(&mut self, _topic: &str) -> Result<()> {
        bail!("this store has no topics")
    }

    /// Publishes, receives just that, and acknowledges it.
    async fn relay(&mut self, _topic: &str, _message: &str) -> Result<()> {
        bail!("this store has no topics")
    }
}

/// A store, with its number of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Rpc(usize),
    Http,
    Redis,
    Etcd(usize),
    Postgres,
    JetStream,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Kind::Rpc(_) => "our RPC",
            Kind::Http => "our HTTP",
            Kind::Redis => "redis",
            Kind::Etcd(_) => "etcd",
            Kind::Postgres => "postgres",
            Kind::JetStream => "jetstream",
        })
    }
}

/// One that runs.
pub enum Store {
    Rpc(Commons),
    Http(Commons),
    Redis(redis::Redis),
    Etcd(etcd::Etcd),
    Postgres(postgres::Postgres),
    JetStream(jetstream::JetStream),
}

impl Store {
    /// `binary`: of our node.
    pub async fn start(bench: &Bench, kind: Kind, binary: &Path) -> Result<Store> {
        Ok(match kind {
            Kind::Rpc(nodes) => Store::Rpc(Commons::start(bench, binary, nodes).await?),
            Kind::Http => Store::Http(Commons::start(bench, binary, 1).await?),
            Kind::Redis => Store::Redis(redis::Redis::start(&bench.scratch).await?),
            Kind::Etcd(nodes) => Store::Etcd(etcd::Etcd::start(&bench.scratch, nodes).await?),
            Kind::Postgres => Store::Postgres(postgres::Postgres::start(&bench.scratch).await?),
            Kind::JetStream => Store::JetStream(jetstream::JetStream::start(&bench.scratch).await?),
        })
    }

    /// Workers share a connection where the protocol lets them (our RPC, etcd's gRPC), and have one each elsewhere.
    pub async fn round(&self, bench: &Bench, load: Load) -> Result<Round> {
        let (each, device) = (0..load.workers, &bench.device);
        match self {
            Store::Rpc(ours) => {
                load::round(ours.rpc(load.workers, &ours.token).await?, load, &ours.pids(), device).await
            }
            Store::Http(ours) => {
                load::round(try_join_all(each.map(|_| ours.http())).await?, load, &ours.pids(), device).await
            }
            Store::Redis(peer) => load::round(peer.writers(load.workers).await?, load, &[peer.pid()], device).await,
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
