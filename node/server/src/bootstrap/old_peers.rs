//! Detects a peer that still runs a release from before format 8, with which this node cannot work.
//!
//! The handshake refuses such a peer in any case. This check tells the operator at once, before anything is written.

use super::{cached_meta, formats};
use cluster::transport::{self, Me};
use cluster::trust::file as secrets;
use futures::future::join_all;
use std::path::Path;
use std::time::Duration;
use storage::data_dir::Identity;
use tokio::time::timeout;
use wire::Format;

/// How long to wait for each peer. A peer that does not answer in time is assumed to be stopped.
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// Returns the address of such a peer. It only reads the data directory, whose faults a later stage reports.
pub async fn find(data: &Path) -> Option<String> {
    // Gate: peers from before format 8.
    let me = Identity::peek(data).filter(|me| me.format < Format::V8)?;
    let keyring = secrets::load_directory(data, None).ok()?.keyring().ok()?;
    let meta = cached_meta::load(data, &keyring).ok()??.meta;
    let (keyring, asking) = (&keyring, Me::asking(Some(me.cluster), formats::known()));
    let knock = |address: String| async move {
        let rejection = timeout(ANSWER_WITHIN, transport::knock(&address, keyring, asking)).await.ok()?.ok()??;
        (rejection.label() == "version").then_some(address)
    };
    let peers = meta.nodes.into_iter().filter(|row| row.node != me.node).map(|row| row.listen);
    join_all(peers.map(knock)).await.into_iter().flatten().next()
}
