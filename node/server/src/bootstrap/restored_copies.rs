//! Keeps several restores of one backup from serving as if they were one cluster.
//!
//! Each restore makes a cluster of its own. Nodes that were each restored, and are then started with the same `--join`
//! list, would each accept writes to the same data. They still share the secret, so they can recognise each other.

use crate::bootstrap::formats;
use bytes::Bytes;
use cluster::member::Member;
use cluster::meta::Meta;
use cluster::transport::{self, Inbound, Me};
use cluster::trust::Keyring;
use futures::future::join_all;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::sync::{mpsc, watch};
use tokio::time::MissedTickBehavior;
use wire::error::reasons;
use wire::ids::{ClusterId, NodeId};

const EVERY: Duration = Duration::from_secs(1);

/// The file in the data directory that records the address of another restored copy of the cluster. Without this
/// record, two copies that are restarted automatically could each serve while the other is down.
const FILE: &str = "other-copy";

/// A node at a `--join` address has this node's secret, but belongs to another cluster.
#[derive(Debug, thiserror::Error)]
#[error(
    "this node was restored from a backup as a cluster of its own, and it found a node of another cluster with the same \
     secret at {address} in --join. Both would accept writes to the same data, so this node does not serve. Restore on \
     one machine only, and let the others join with empty data directories and --secret-file. If this is the \
     copy to keep, stop the others and delete {}. If it is meant to be separate, start it without --join and --expect",
    file.display()
)]
pub struct OtherCopy {
    address: String,
    file: PathBuf,
}

/// Returns whether the cluster was restored and no node has joined it yet. A restored cluster that other nodes have
/// joined is evidently the copy in use.
pub fn is_lone_copy(meta: &Meta) -> bool {
    meta.nodes.len() == 1 && meta.backup_health.origin.as_ref().is_some_and(|origin| !origin.recovered)
}

/// Fails if a node of another cluster with the same secret answers at one of the addresses, or has done so before.
pub async fn refuse_others(
    data: &Path,
    cluster: ClusterId,
    addresses: &[String],
    keyring: &Keyring,
) -> Result<(), OtherCopy> {
    let file = data.join(FILE);
    if let Ok(address) = std::fs::read_to_string(&file) {
        return Err(OtherCopy { address: address.trim().into(), file });
    }
    let me = Me::asking(Some(cluster), formats::known());
    let answers = join_all(addresses.iter().map(|address| transport::knock(address, keyring, me))).await;
    for (address, answer) in addresses.iter().zip(answers) {
        if matches!(answer, Ok(Some(rejection)) if rejection.label() == "other_cluster") {
            if let Err(error) = std::fs::write(&file, format!("{address}\n")) {
                tracing::warn!(%error, file = %file.display(), "could not record the other copy");
            }
            return Err(OtherCopy { address: address.clone(), file });
        }
    }
    Ok(())
}

/// Ends this process if another copy becomes reachable after the start.
pub async fn watch(member: Member, data: PathBuf, cluster: ClusterId, addresses: Vec<String>, keyring: Keyring) {
    let mut ticker = tokio::time::interval(EVERY);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let is_alone = || is_lone_copy(&member.meta().borrow());
    while !addresses.is_empty() && !member.is_stopping() && is_alone() {
        if let Err(other) = refuse_others(&data, cluster, &addresses, &keyring).await
            && is_alone()
        {
            tracing::error!("{other}");
            std::process::exit(1);
        }
        ticker.tick().await;
    }
}

/// Answers other nodes while this node checks for other restored copies at startup. The handshake has told them the
/// cluster's id, which is all that another copy needs to know.
pub struct Starting;

#[async_trait::async_trait]
impl Inbound for Starting {
    fn raft(&self, _: NodeId, _: Bytes) {}

    async fn call(&self, _: NodeId, _: u8, _: Bytes, _: Duration) -> Result<Bytes, wire::Error> {
        Err(reasons::NO_LEADER.refuse("this node is starting").retry_after_ms(500))
    }

    async fn snapshot(
        &self,
        _: NodeId,
        _: Bytes,
        _: mpsc::Receiver<Bytes>,
        _: watch::Sender<Option<u64>>,
    ) -> Result<(), String> {
        Err("this node is starting".into())
    }
}
