//! Detects a second process that runs as this node, which happens when a data directory is copied. The two must not
//! both serve.

use crate::bootstrap::cached_meta::CachedMeta;
use crate::bootstrap::formats;
use cluster::gossip::Gossip;
use cluster::member::kind;
use cluster::meta::request::{MetaRequest, MetaResponse};
use cluster::transport::{self, Me};
use cluster::trust::Keyring;
use futures::future::join_all;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use storage::data_dir::Identity;
use tokio::time::sleep_until;

/// How long to wait for each peer. A peer that does not answer in time is assumed to know of no duplicate.
const ANSWER_WITHIN: Duration = Duration::from_millis(700);
/// How long peers consider a killed node alive. A node that restarts at another address waits for this time to pass.
const FORGOTTEN_AFTER: Duration = Duration::from_millis(3500);
const EVERY: Duration = Duration::from_millis(300);

/// Returns the address of another process that runs as this node, if there is one. Call it before this node votes.
pub async fn find(identity: &Identity, cached: Option<&CachedMeta>, here: &str, keyring: &Keyring) -> Option<String> {
    let cached = cached?;
    let others: Vec<&str> =
        cached.meta.nodes.iter().filter(|row| row.node != identity.node).map(|row| row.listen.as_str()).collect();
    let deadline = Instant::now() + FORGOTTEN_AFTER;
    loop {
        let answers = join_all(others.iter().map(|address| ask(address, identity, keyring))).await;
        let elsewhere = answers.into_iter().flatten().find(|lives| lives != here)?;
        if Instant::now() >= deadline {
            return Some(elsewhere);
        }
        sleep_until((Instant::now() + EVERY).into()).await;
    }
}

/// Asks the peer at `address` for the address at which it sees this node alive, if any.
async fn ask(address: &str, identity: &Identity, keyring: &Keyring) -> Option<String> {
    let body = wire::codec::encode(&MetaRequest::Lives(identity.node)).ok()?;
    let nobody = Me::asking(Some(identity.cluster), formats::known());
    let deadline = Instant::now() + ANSWER_WITHIN;
    let answer = transport::ask(address, keyring, nobody, kind::META, body.into(), deadline).await.ok()?;
    match wire::codec::decode(&answer).ok()? {
        MetaResponse::Lives(lives) => lives,
        _ => None,
    }
}

/// Ends this process once gossip shows another process with the same node id. This catches a duplicate that was
/// unreachable during the check at startup.
pub async fn watch(data: PathBuf, gossip: Arc<OnceLock<Gossip>>) {
    let mut looks = tokio::time::interval(EVERY);
    looks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        looks.tick().await;
        if let Some(twin) = gossip.get().and_then(Gossip::duplicate) {
            let (folder, elsewhere) = (data.display(), twin.listen);
            tracing::error!(
                "this node also runs at {elsewhere}, so either {folder} or that process's data directory is a copy. \
                 This process is stopping; delete the copy, and join with an empty directory as a new node"
            );
            std::process::exit(1);
        }
    }
}
