//! Refuses a start on a data directory from before format 8, if a peer shows that this is not a proper upgrade.
//!
//! - A peer still runs the earlier release. The handshake refuses it in any case, and this check tells the operator at once.
//! - The cluster has already been upgraded. That needs a start of every member with this release, which the directory has
//!   not recorded, so it is an old copy (P44).

use super::{cached_meta, formats};
use cluster::member::kind;
use cluster::meta::Meta;
use cluster::meta::request::{MetaRequest, MetaResponse};
use cluster::transport::{self, Me};
use cluster::trust::{Keyring, file as secrets};
use futures::future::try_join_all;
use std::path::Path;
use std::time::{Duration, Instant};
use storage::data_dir::{Identity, location};
use tokio::time::timeout;
use wire::Format;
use wire::ids::NodeId;

/// How long to wait for each answer. A peer that does not answer in time is assumed to be stopped.
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// Why the node must not start.
#[derive(Debug, thiserror::Error)]
pub enum Refusal {
    #[error(
        "the node at {0} still runs an earlier release, and this upgrade does not roll. Stop all nodes, and only then \
         start each with the new release. Nothing was changed, so the earlier release can still use this directory"
    )]
    OldPeer(String),
    #[error(
        "this data directory is a copy from before {0} was upgraded, so it lacks later writes. Start {0} on the \
         directory that was upgraded, or join with an empty directory as a new node. Nothing was changed"
    )]
    CopyFromBeforeUpgrade(NodeId),
}

fn is_upgraded(format: Format) -> bool {
    // Gate: peers from before format 8.
    format >= Format::V8
}

/// Asks the node's peers. It only reads the data directory, whose faults a later stage reports.
pub async fn check(data: &Path) -> Result<(), Refusal> {
    let Some((me, keyring, meta)) = read_old_directory(data) else { return Ok(()) };
    let (keyring, asking) = (&keyring, Me::asking(Some(me.cluster), formats::known()));
    let is_recorded = data.join(location::FILE).exists();
    let has_upgraded_me = |theirs: Meta| is_upgraded(theirs.active) && theirs.node(me.node).is_some();
    let check_peer =
        async |address: String| match timeout(ANSWER_WITHIN, transport::knock(&address, keyring, asking)).await {
            Ok(Ok(Some(rejection))) if rejection.label() == "version" => Err(Refusal::OldPeer(address)),
            Ok(Ok(None)) if !is_recorded && meta_of(&address, keyring, asking).await.is_some_and(has_upgraded_me) => {
                Err(Refusal::CopyFromBeforeUpgrade(me.node))
            }
            _ => Ok(()),
        };
    let peers = meta.nodes.into_iter().filter(|row| row.node != me.node).map(|row| row.listen);
    try_join_all(peers.map(check_peer)).await.map(drop)
}

fn read_old_directory(data: &Path) -> Option<(Identity, Keyring, Meta)> {
    let me = Identity::peek(data).filter(|me| !is_upgraded(me.format))?;
    let keyring = secrets::load_directory(data, None).ok()?.keyring().ok()?;
    let meta = cached_meta::load(data, &keyring).ok()??.meta;
    Some((me, keyring, meta))
}

async fn meta_of(address: &str, keyring: &Keyring, asking: Me) -> Option<Meta> {
    let body = wire::codec::encode(&MetaRequest::Get { newer_than: 0 }).ok()?;
    let answer =
        transport::ask(address, keyring, asking, kind::META, body.into(), Instant::now() + ANSWER_WITHIN).await;
    match wire::codec::decode(&answer.ok()?).ok()? {
        MetaResponse::Meta(meta) => meta,
        _ => None,
    }
}
