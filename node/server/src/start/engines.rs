//! Opens the storage engines of a data directory: the log and the state engine. If they are damaged and other nodes hold
//! the same data, they are replaced.

use super::Config;
use super::budget::Budget;
use crate::assembly::{NodeParts, Opened};
use crate::bootstrap::cached_meta::{self, CachedMeta};
use crate::error::StartError;
use crate::recovery::damage;
use crate::shutdown;
use cluster::trust::Keyring;
use std::sync::Arc;
use storage::data_dir::{DataDir, location};
use storage::disk::RealDisk;
use storage::state::rocks::{Presence, Rocks};
use wire::ids::NodeId;

/// Opens the engines of the data directory. If they are damaged and other nodes hold the same data, they are moved
/// aside and the cluster gives this node new replicas (P17). Returns `None` if the node is stopped while it waits for
/// that.
pub async fn open_or_replace(
    mut folder: DataDir,
    config: &Config,
    budget: Budget,
    mut cached: Option<CachedMeta>,
    keyring: &Keyring,
    token: &str,
    mut stop: shutdown::Stop,
) -> Result<Option<(DataDir, Opened)>, StartError> {
    let me = folder.identity().expect("the node's identity is set before the engines are opened").node;
    let has_copies = |cached: &CachedMeta| cluster::meta::replication::has_copies(&cached.meta, me);
    if let Some(reason) = damage::noted(&config.data)
        && let Some(cached) = cached.as_mut().filter(|cached| has_copies(cached))
    {
        tracing::error!(%reason, "this node last stopped because its data is damaged");
        cached.lost = true;
    }
    loop {
        if let Some(before) = cached.as_ref().filter(|cached| cached.lost) {
            cached = tokio::select! {
                biased;
                () = stop.wait() => return Ok(None),
                replaced = damage::replace(&mut folder, before, &config.data, &config.join, keyring) => Some(replaced?),
            };
        }
        let opening = tokio::task::spawn_blocking({
            let (config, keyring, cached, token) = (config.clone(), keyring.clone(), cached.clone(), token.to_string());
            move || {
                let opened = open(&mut folder, &config, budget, cached, keyring, token);
                (folder, opened)
            }
        });
        let (back, opened) = opening.await.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()));
        folder = back;
        match (opened, cached.as_mut()) {
            (Ok(opened), _) => {
                damage::forget(&config.data);
                return Ok(Some((folder, opened)));
            }
            (Err(error), Some(cached)) if error.is_damage() && has_copies(cached) => {
                tracing::error!(%error, "this node's data is damaged and will be copied from the other nodes");
                cached.lost = true;
            }
            (Err(error), _) => return Err(error),
        }
    }
}

fn open(
    folder: &mut DataDir,
    config: &Config,
    budget: Budget,
    cached: Option<CachedMeta>,
    keyring: Keyring,
    token: String,
) -> Result<Opened, StartError> {
    let identity = folder.identity().expect("the node's identity is set before the engines are opened").clone();
    if cached.is_none() && identity.node != NodeId(1) {
        // Only the node that created the cluster can lack cached metadata. Without it, any other node would treat its
        // empty engines as the start of a new cluster.
        return Err(StartError::KeptLost(config.data.join(cached_meta::FILE)));
    }
    let provenance = location::provenance(&config.data)?;
    if !provenance.may_be_old() {
        location::record(&config.data)?;
    }
    let presence = if identity.complete { Presence::MustExist } else { Presence::MayCreate };
    let engine = Arc::new(Rocks::open(&folder.state(), presence, &budget.engine())?);
    let disk = RealDisk::open(folder.log()).map_err(|error| StartError::LogFolder { folder: folder.log(), error })?;
    let parts = NodeParts {
        engine,
        disk: Arc::new(disk),
        folder: config.data.clone(),
        cluster: identity.cluster,
        node: identity.node,
        incarnation: identity.incarnation,
        is_new: !identity.complete,
        provenance,
        kept: cached,
        token,
        groups: config.groups,
        replication: config.replication,
        public_url: config.browser_url(),
        http: config.http.to_string(),
        listen: config.advertised(),
        zone: config.zone.clone(),
        weight: config.weight,
        services: config.services.clone(),
        outbound: config.outbound,
        ballast: config.ballast,
        move_rate: config.move_rate,
        keyring,
    };
    let opened = Opened::within(parts, budget.consensus())?;
    // The engines now exist on disk. From here on, a missing engine means lost data and is never created anew.
    folder.complete()?;
    Ok(opened)
}
