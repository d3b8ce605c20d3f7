//! `commons restore`, which builds the data directory of a new one-node cluster from a backup (P24) and the
//! archived log that follows it (P32).
//!
//! The new cluster has its own id, and node and replica ids that the original had not used, so nodes of the two reject
//! each other. It keeps the secret, the data key and the operator's token.
//!
//! The directory is built in a subdirectory, and its `identity` is moved up last. A node refuses to start in what an
//! interrupted restore leaves behind.

use super::regroup::Regroup;
use crate::bootstrap::cached_meta::{self, CachedMeta};
use crate::bootstrap::{formats, secret_source, token};
use actors::clock::differed_from_wall_clock;
use actors::env::{Env, SystemEnv};
use backup::Progress;
use backup::archive::{self, Route, RowFilter, Wanted};
use backup::manifest::Manifest;
use backup::read::{Downloaded, Unlocked};
use backup::store::Store;
use cluster::meta::eviction::SKIPPED;
use cluster::meta::layouts::{AUTO, groups_created};
use cluster::meta::{self, Backups, DataKey, LastBackup, Meta, MetaError, NodeRow, Services};
use cluster::runtime::{CopiedReplica, SoleReplica};
use cluster::trust::source::Source;
use cluster::trust::{Keyring, Secret, file as secrets};
use futures::StreamExt;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};
use storage::data_dir::DataDir;
use storage::disk::RealDisk;
use storage::log::{Log, LogBatch, Options};
use storage::replica::{ReplicaStore, keys};
use storage::state::rocks::{Presence, Rocks, Settings};
use storage::state::{Batch, Engine, Memory, Op};
use tokio::task::JoinSet;
use wire::ids::{ClusterId, GroupId, NodeId, ReplicaId};

const DRAFT: &str = "unfinished-restore";
const IDENTITY: &str = "identity";
/// How many chunks are decoded and written at a time.
const WRITERS: usize = 4;

/// Why a backup was not restored. The data directory holds no node afterwards.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    #[error("{0}")]
    Backup(#[from] backup::Error),
    #[error("{} is not empty: a backup is restored only into a new or empty directory", .0.display())]
    NotEmpty(PathBuf),
    #[error("{} holds an interrupted restore: delete that directory, and run the command again", .0.display())]
    Interrupted(PathBuf),
    #[error("cannot write the data directory: {0}")]
    Write(String),
    #[error("cannot change the number of groups: {0}")]
    Regroup(#[from] Box<dyn std::error::Error + Send + Sync>),
}

/// A description of the cluster that the restore created.
pub struct Restored {
    pub cluster: ClusterId,
    pub node: NodeId,
    /// The format of the restored data. A node migrates an earlier one when it starts.
    pub format: wire::Format,
    /// The manifest of the backup that the restore started from.
    pub manifest: Manifest,
    /// The point in time to which the data was restored, in nanoseconds since 1970.
    pub point_ns: i64,
    /// Reasons why `point_ns` may not be the time that the operator expects.
    pub warnings: Vec<String>,
}

/// How the new cluster differs from the one in the backup.
#[derive(Default)]
pub struct Changes<'a> {
    pub regroup: Option<Regroup<'a>>,
    /// Selects the rows to restore, for a cluster from which only some are read.
    pub keeps: Option<RowFilter>,
    /// The secret source of the new node, under which its secret and token are encrypted.
    pub source: Option<&'a Source>,
}

fn unwritable(error: impl std::fmt::Display) -> RestoreError {
    RestoreError::Write(error.to_string())
}

/// Writes the data directory `data`. Each file is verified as it is copied, and a restore that finds damage removes
/// what it has written.
pub async fn restore(
    store: &dyn Store,
    secrets: &[Secret],
    wanted: &Wanted,
    data: &Path,
    changes: Changes<'_>,
    progress: Progress<'_>,
) -> Result<Restored, RestoreError> {
    let mut route = archive::choose(store, wanted, SystemEnv.wall_ns()).await?;
    let backup = Unlocked::new(route.manifest.clone(), secrets)?;
    check_empty(data)?;
    let meta = meta_of_backup(store, &backup).await?;
    let created: Vec<&Path> = data.ancestors().take_while(|folder| !folder.exists()).collect();
    let draft = data.join(DRAFT);
    // The lock keeps a node from starting in this directory during the restore.
    let _locked =
        DataDir::open(data, formats::known()).map_err(unwritable).and_then(|folder| match folder.identity() {
            None => Ok(folder),
            Some(_) => Err(RestoreError::NotEmpty(data.into())),
        })?;
    let (cluster, node, format) = build(store, &backup, &mut route, meta, changes, &draft, progress)
        .await
        .inspect_err(|_| discard(data, &created))?;
    publish(&draft, data).map_err(unwritable)?;
    Ok(Restored { cluster, node, format, manifest: route.manifest, point_ns: route.point_ns, warnings: route.warnings })
}

/// Removes the files of a failed restore, and the directories that it has `created`. Errors are ignored, because the
/// restore's own error matters more, and no node starts in what is left.
fn discard(data: &Path, created: &[&Path]) {
    let _ = fs::remove_dir_all(data.join(DRAFT));
    if created.contains(&data) {
        let _ = fs::remove_file(data.join("lock"));
        let _ = created.iter().try_for_each(fs::remove_dir);
    }
}

/// Fails unless `data` is missing or empty.
pub fn check_empty(data: &Path) -> Result<(), RestoreError> {
    let entries = match fs::read_dir(data) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        entries => entries.map_err(|error| unwritable(format!("{}: {error}", data.display())))?,
    };
    let names: Vec<_> = entries.flatten().map(|entry| entry.file_name()).collect();
    if names.iter().any(|name| name == DRAFT) && !names.iter().any(|name| name == IDENTITY) {
        return Err(RestoreError::Interrupted(data.into()));
    }
    match names.iter().all(|name| name == "lost+found" || name == "lock") {
        true => Ok(()),
        false => Err(RestoreError::NotEmpty(data.into())),
    }
}

/// Reads the original cluster's metadata as of the backup.
async fn meta_of_backup(store: &dyn Store, backup: &Unlocked) -> Result<Meta, RestoreError> {
    let engine: Arc<dyn Engine> = Arc::new(Memory::new());
    let replica = CopiedReplica::empty(&engine, GroupId::META, ReplicaId(1)).map_err(unwritable)?;
    copy(store, backup, std::slice::from_ref(&replica), None, &mut |_| ()).await?;
    read_meta(backup, &replica)
}

/// Reads the metadata from a copy of the meta group, and checks that this binary knows its format.
fn read_meta(backup: &Unlocked, replica: &CopiedReplica) -> Result<Meta, RestoreError> {
    let name = backup.manifest.name.clone();
    match meta::read(&replica.store) {
        Ok(meta) if meta.active <= formats::known().newest => Ok(meta),
        Ok(_) | Err(MetaError::Newer { .. }) => Err(backup::Error::Newer(name).into()),
        Err(error) => Err(backup::Error::Damaged { name, why: error.to_string() }.into()),
    }
}

/// Writes the rows of their groups into empty replicas, and passes the size of each chunk to `copied`.
async fn copy(
    store: &dyn Store,
    backup: &Unlocked,
    replicas: &[CopiedReplica],
    keeps: Option<&RowFilter>,
    copied: &mut dyn FnMut(u64),
) -> Result<(), RestoreError> {
    let end = replicas.iter().map(|replica| replica.group.0 + 1).max().unwrap_or(0);
    let (mut chunks, mut writers) = (backup.download(store, 0..end), JoinSet::<Result<u64, RestoreError>>::new());
    let copying = async {
        loop {
            tokio::select! {
                biased;
                Some(written) = writers.join_next() => copied(written.map_err(unwritable)??),
                Some(chunk) = chunks.next(), if writers.len() < WRITERS => {
                    let chunk: Downloaded = chunk?;
                    let replica = replicas.iter().find(|replica| replica.group.0 == chunk.group);
                    let missing = || unwritable(format!("group {} has no replica", chunk.group));
                    let to = replica.ok_or_else(missing)?.store.clone();
                    let keeps = keeps.cloned();
                    writers.spawn_blocking(move || write_chunk(chunk, &to, keeps));
                }
                else => return Ok::<(), RestoreError>(()),
            }
        }
    };
    let result = copying.await;
    // The files of a failed restore can be removed only when nothing writes to them any more.
    writers.shutdown().await;
    result
}

/// Returns the stored size of the chunk. No two chunks have a key in common, so their order does not matter.
fn write_chunk(chunk: Downloaded, to: &ReplicaStore, keeps: Option<RowFilter>) -> Result<u64, RestoreError> {
    let ((rows, bytes), prefix) = (chunk.decode()?, keys::rows_prefix(to.replica(), to.state().generation));
    let rows = rows.into_iter().filter(|(key, _)| keeps.as_ref().is_none_or(|keeps| keeps(key)));
    let ops = rows.map(|(key, value)| Op::Put { key: keys::row(&prefix, &key), value }).collect();
    to.engine().write(Batch { ops }).map_err(unwritable)?;
    Ok(bytes)
}

/// Turns the original cluster's metadata into that of the new one, and returns the id of its only node.
fn renew(meta: &mut Meta, backup: &Unlocked) -> NodeId {
    let former = meta.nodes.first().map_or(NodeId(1), |row| row.node);
    let node = meta::recover::alone(meta, former);
    // The new node inherits no machine-specific settings from a former node, in particular not its addresses.
    for NodeRow { listen, http, zone, weight, services, .. } in &mut meta.nodes {
        (*listen, *http, *zone, *weight, *services) = (String::new(), String::new(), String::new(), 1, Services::All);
    }
    let last = LastBackup { name: backup.manifest.name.clone(), taken_ns: backup.manifest.taken_ns };
    meta.backups = Backups { paused: true, last: Some(last), scheduled_ns: 0 };
    let origin =
        meta::Origin { cluster: backup.manifest.cluster.clone(), made_ns: SystemEnv.wall_ns(), recovered: false };
    meta.backup_health = meta::BackupHealth::of_new_cluster(origin, backup.manifest.secret.clone());
    node
}

/// Writes a complete data directory at `draft`. `base` is the metadata as of the backup. Everything is on disk and
/// closed when this returns. What the rows say about the point is added to the warnings of `route`.
async fn build(
    store: &dyn Store,
    backup: &Unlocked,
    route: &mut Route,
    base: Meta,
    Changes { regroup, keeps, source }: Changes<'_>,
    draft: &Path,
    progress: Progress<'_>,
) -> Result<(ClusterId, NodeId, wire::Format), RestoreError> {
    // The rows need their replica ids before the log is read, and the log may show that the original used more ids.
    let floor = ReplicaId(base.topology.next_replica.0 + if route.log_bytes() > 0 { SKIPPED } else { 0 });
    let regroup = regroup.filter(|regroup| regroup.groups == AUTO || regroup.groups != base.groups_option());
    let groups = regroup.map_or(base.topology.groups, |regroup| groups_created(regroup.groups));

    let mut folder = DataDir::open(draft, formats::known()).map_err(unwritable)?;
    fs::DirBuilder::new().mode(0o700).create(folder.state()).map_err(unwritable)?;
    let engine = Rocks::open(&folder.state(), Presence::MayCreate, &Settings::default()).map_err(unwritable)?;
    let engine: Arc<dyn Engine> = Arc::new(engine);
    let empty = |group| CopiedReplica::empty(&engine, GroupId(group), ReplicaId(floor.0 + group));
    let mut replicas = (0..=u64::from(groups)).map(empty).collect::<Result<Vec<_>, _>>().map_err(unwritable)?;
    let regrouping = regroup.map(|regroup| regroup.begin(&base, draft, &mut replicas)).transpose()?;
    let (mut closed, mut done, total) = (Vec::new(), 0, route.bytes());
    let mut copied = |bytes| {
        done += bytes;
        progress(done, total);
    };
    copy(store, backup, &replicas, keeps.as_ref(), &mut copied).await?;
    let replayed = |bytes: u64, _: u64| progress(done + bytes, total);
    route.replay_rows(store, backup, &mut replicas, keeps.as_ref(), &replayed).await?;
    let differed = |replica: &CopiedReplica| differed_from_wall_clock(&replica.store, route.point_ns).unwrap_or(false);
    if replicas.iter().any(differed) {
        let warning = "the cluster's time differed from the system clock at this point. Points have the cluster's \
                       time, so take the time for --at from the audit log or from a record";
        route.warnings.push(warning.into());
    }

    let mut meta = read_meta(backup, &replicas[0])?;
    if meta.topology.next_replica > floor {
        return Err(unwritable(format!("over {SKIPPED} replicas were created after this backup; name a later one")));
    }
    if let Some(regrouping) = regrouping {
        regrouping.finish(&mut meta, &mut replicas, backup.header.data_key)?;
    }
    (meta.topology.groups, meta.topology.next_replica) = (groups, floor);
    let (cluster, node) = (ClusterId(rand::random()), renew(&mut meta, backup));
    let keyring = Keyring::new(backup.secret.clone()).map_err(unwritable)?;
    meta.data_key = DataKey::founding(backup.header.data_key, meta.active, &keyring);
    folder.settle(meta.active, cluster, node).map_err(unwritable)?;
    storage::replica::claim(&*engine, cluster, node, true).map_err(unwritable)?;
    for replica in replicas {
        let placed = meta.topology.node_of(replica.group, replica.store.replica());
        assert_eq!(placed, Some(node), "the new replicas are numbered in the order of their groups");
        let mut ops =
            if replica.group == GroupId::META { meta::recover::rows(&meta).map_err(unwritable)? } else { vec![] };
        ops.push(cluster::runtime::begin_history(&replica.store, SystemEnv.wall_ns()).map_err(unwritable)?);
        closed.push(replica.close(ops).map_err(unwritable)?);
    }
    engine.flush().map_err(unwritable)?;

    let disk = Arc::new(RealDisk::open(folder.log()).map_err(unwritable)?);
    let (mut log, _) = Log::open(disk, &Options::new(cluster, node).create(rand::random())).map_err(unwritable)?;
    let batch = LogBatch { appends: closed.iter().map(SoleReplica::log).collect() };
    log.append(&batch).and_then(|()| log.write_idle_marker()).map_err(unwritable)?;
    secret_source::write_restored(draft, &backup.secret, &backup.header.token, source).map_err(unwritable)?;
    let format = meta.active;
    cached_meta::save(draft, &keyring, &CachedMeta { floor, lost: false, meta }).map_err(unwritable)?;
    folder.complete().map_err(unwritable)?;
    Ok((cluster, node, format))
}

/// Moves the restored files from the subdirectory `draft` up into the data directory `data`.
fn publish(draft: &Path, data: &Path) -> io::Result<()> {
    let sync = || fs::File::open(data)?.sync_all();
    let plain_token = (!secrets::is_encrypted(&draft.join(secrets::FILE))).then_some(token::FILE);
    for name in ["log", "state", secrets::FILE, cached_meta::FILE].into_iter().chain(plain_token) {
        fs::rename(draft.join(name), data.join(name))?;
    }
    sync()?;
    fs::rename(draft.join(IDENTITY), data.join(IDENTITY))?;
    sync()?;
    fs::remove_dir_all(draft)
}
