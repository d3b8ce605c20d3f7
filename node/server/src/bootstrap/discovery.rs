//! Starts the gossip through which nodes discover each other's addresses and notice failures.

use cluster::gossip::{self, Gossip};
use cluster::member::Member;
use cluster::trust::Keyring;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

/// The part of a node's configuration that gossip needs.
pub struct Settings<'a> {
    /// The data directory, in which the times of recent starts are recorded.
    pub data: &'a Path,
    /// The addresses of `--join`. Gossip contacts them as well as the registered nodes.
    pub seeds: &'a [String],
    /// The address to bind.
    pub listen: SocketAddr,
    /// The address at which other nodes reach `listen`, if it differs.
    pub advertise: Option<String>,
    pub http: SocketAddr,
    pub zone: String,
}

/// Starts gossip. The start is delayed if the node has been restarting repeatedly.
pub fn begin(
    settings: Settings<'_>,
    identity: &storage::data_dir::Identity,
    member: &Member,
    keyring: &Keyring,
    gossip: &Arc<OnceLock<Gossip>>,
) -> Result<(), gossip::GossipError> {
    let (known, given, me) = (member.meta(), settings.seeds.to_vec(), identity.node);
    let seeds = move || {
        let meta = known.borrow().clone();
        let others = meta.nodes.iter().filter(|row| row.node != me).map(|row| row.listen.clone());
        given.iter().cloned().chain(others).collect()
    };
    let options = gossip::Options {
        cluster: identity.cluster,
        member: gossip::Member {
            node: identity.node,
            incarnation: identity.incarnation,
            listen: settings.advertise.clone().unwrap_or_else(|| settings.listen.to_string()),
            http: settings.http.to_string(),
            version: crate::VERSION.into(),
            zone: settings.zone,
        },
        bind: settings.listen,
        advertise: settings.advertise,
        keyring: keyring.clone(),
        seeds: Arc::new(seeds),
    };
    let wait = gossip::starts::record(settings.data, SystemTime::now()).unwrap_or_else(|error| {
        tracing::warn!(%error, "cannot record the time of this start");
        Duration::ZERO
    });
    if wait.is_zero() {
        let _ = gossip.set(Gossip::start(options)?);
        return Ok(());
    }
    tracing::warn!(
        wait_s = wait.as_secs(),
        "this node restarted several times in a row, so it waits before it starts gossip"
    );
    let gossip = gossip.clone();
    tokio::spawn(async move {
        tokio::time::sleep_until(tokio::time::Instant::now() + wait).await;
        match Gossip::start(options) {
            Ok(started) => drop(gossip.set(started)),
            Err(error) => {
                tracing::error!(%error, "cannot start gossip; failures are still detected through the connections between nodes")
            }
        }
    });
    Ok(())
}
