//! Chooses the advice for a node whose files are damaged or lost.
//!
//! The storage layers only describe the damage. The remedy depends on whether other nodes hold the same data: an older
//! copy of the data directory can rescue a single node, but in a cluster it has forgotten votes and acknowledged
//! entries, which can lose writes (P17).

use crate::assembly::{AssemblyError, RESTORE};
use crate::bootstrap::cached_meta::{self, CachedMetaError};
use crate::error::StartError;
use cluster::meta::replication;
use cluster::trust::file as secrets;
use std::path::Path;
use storage::data_dir::{DataDirError, Identity};
use storage::replica::OwnerError;

const CHECK_MOUNTS: &str = "If a disk is not mounted, mount it and start again";
const REJOIN: &str = "start this node on an empty data directory, with --join and --secret-file. Never use an older copy of its files, \
                      because that can lose acknowledged writes";

/// Returns the message of `error`, followed by its remedy if it is about damaged or lost files in `data`.
pub fn explain(error: &StartError, data: &Path) -> String {
    match for_start(error, data) {
        Some(remedy) => format!("{error}. {remedy}"),
        None => error.to_string(),
    }
}

/// Logs the remedy, if there is one, for a program that embeds the node and reports the error itself.
pub fn log(error: &StartError, data: &Path) {
    if let Some(remedy) = for_start(error, data) {
        tracing::error!(%error, "{remedy}");
    }
}

/// Returns the remedy for damage that has stopped a running node.
pub(crate) fn after_stop(data: &Path) -> String {
    match has_replicas(data) {
        Some(true) => "Start this node again. It then sets its data aside and copies it from the other nodes".into(),
        unknown_or_single => choose(unknown_or_single, RESTORE),
    }
}

fn for_start(error: &StartError, data: &Path) -> Option<String> {
    let is_missing = match error {
        StartError::Folder(DataDirError::IdentityLost { .. } | DataDirError::EngineLost { .. })
        | StartError::KeptLost(_) => true,
        StartError::Folder(DataDirError::Damaged { .. })
        | StartError::Kept(CachedMetaError::Layout { .. })
        | StartError::Assembly(AssemblyError::Owner(OwnerError::Nobodys)) => false,
        _ if error.is_damage() => false,
        _ => return None,
    };
    let repair = format!(
        "copy the data directory, then run `commons repair --data {}`, which truncates the log at the damage and \
         lists what is lost",
        data.display()
    );
    let is_repairable = matches!(error, StartError::Assembly(AssemblyError::Log(log)) if log.damage().is_some());
    let remedy = choose(has_replicas(data), if is_repairable { &repair } else { RESTORE });
    Some(if is_missing { format!("{CHECK_MOUNTS}. {remedy}") } else { remedy })
}

fn choose(has_replicas: Option<bool>, for_only_copy: &str) -> String {
    match has_replicas {
        Some(true) => format!("Other nodes hold the same data, so {REJOIN}"),
        Some(false) => format!("This node has the only copy of its data, so {for_only_copy}"),
        None => format!("If other nodes hold the same data, {REJOIN}. On a single node, {for_only_copy}"),
    }
}

/// Returns whether other nodes hold the data of this directory, or `None` if its cached metadata cannot be read.
fn has_replicas(data: &Path) -> Option<bool> {
    let keyring = secrets::load_directory(data, None).ok()?.keyring().ok()?;
    let meta = cached_meta::load(data, &keyring).ok()??.meta;
    Some(Identity::peek(data).map_or(meta.is_replicated(), |me| replication::has_copies(&meta, me.node)))
}
