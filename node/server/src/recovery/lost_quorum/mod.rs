//! `commons recover --lost-quorum`, with which one node continues alone with the data that it holds, after the operator
//! has declared the other nodes lost (P19).
//!
//! The node becomes a new node of a new cluster, with a new secret, a new cluster id, and node and replica ids that
//! were never used. Any node of the old cluster that returns is therefore rejected. The new data directory is built
//! inside the old one and takes its place by one rename ([`storage::data_dir::Draft`]). The old one is kept next to it.

mod others;
mod quorum;

pub use others::{Other, Reachability};

use crate::assembly::AssemblyError;
use crate::bootstrap::cached_meta::{self, CachedMeta};
use crate::bootstrap::formats;
use crate::disk;
use crate::error::StartError;
use actors::env::{Env, SystemEnv};
use actors::system::losses::Loss;
use actors::system::losses::offline::RecoveredGroups;
use cluster::meta::{self, BackupHealth, DataKey, Meta, MetaError, Origin};
use cluster::runtime::{CopiedReplica, Fatal, OpenError, Phase, SoleReplica, SurvivingReplica, surviving_replicas};
use cluster::trust::file::{self as secrets, FILE, Secrets};
use cluster::trust::source::Source;
use cluster::trust::{Keyring, Secret};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use sdk::Service;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use storage::data_dir::{DataDir, DataDirError, Identity};
use storage::disk::RealDisk;
use storage::log::{Log, LogBatch, Options};
use storage::replica::OwnerError;
use storage::state::Engine;
use storage::state::rocks::{Presence, Rocks, Settings};
use wire::ids::{ClusterId, GroupId, NodeId};

/// The extra disk space that a recovery needs for a new log and for working space.
const ROOM_BYTES: u64 = 128 << 20;

/// Why the recovery was not carried out. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    /// The data directory or its contents cannot be used.
    #[error("{0}")]
    Start(Box<StartError>),
    #[error("{} is not a node's data directory: there is nothing to recover", .0.display())]
    NoNode(PathBuf),
    #[error(
        "{} is a cluster of one node: there is nothing to recover. Start it with commons start --data", .0.display()
    )]
    Alone(PathBuf),
    #[error(
        "a quorum still answers: {who}, and this node. A recovery would discard what the others hold. Start this node again (commons start --data {}), and run commons doctor: it names the lost nodes and the command that removes them", data.display()
    )]
    Quorum { data: PathBuf, who: String },
    #[error(
        "no other node answers, but this node alone is a quorum of every group. No data is lost: start it \
         (commons start --data {}), and remove the lost nodes with commons remove", .0.display()
    )]
    Enough(PathBuf),
    #[error(
        "{} holds no rows of any group: nothing can be recovered from it. Try another node's data directory", .0.display()
    )]
    Nothing(PathBuf),
    #[error(
        "the data in {} was damaged and has been set aside: nothing can be recovered from it. \
         Try another node's data directory", .0.display()
    )]
    SetAside(PathBuf),
    #[error(
        "the recovery needs about {needs} bytes in addition to the old data, and the disk of {} has {free} free: \
         free some space, then try again", data.display()
    )]
    NoRoom { data: PathBuf, needs: u64, free: u64 },
    #[error("cannot copy this node's data: {0}")]
    Copying(#[from] Fatal),
    #[error("messages between entities cannot be read: {0}")]
    Lanes(String),
    #[error("{0}: {1}")]
    File(&'static str, io::Error),
}

/// The result of examining a data directory for recovery.
pub enum Assessment {
    /// An earlier recovery was interrupted, and has now been completed.
    Finished(Done),
    /// A recovery is possible with this plan.
    Possible(Box<Plan>),
}

/// The plan for recovering from a lost quorum.
pub struct Plan {
    data: PathBuf,
    folder: DataDir,
    pub me: Identity,
    /// The newest cluster metadata found on this node or on any node that answered the probe.
    pub meta: Meta,
    pub survivors: Vec<SurvivingReplica>,
    pub others: Vec<Other>,
    /// The cluster's data key. The new cluster keeps it, because stored replies are encrypted with it.
    data_key: [u8; 32],
    /// The old cluster's secrets. The new secret is stored in the same form.
    secrets: Secrets,
    engine: Arc<dyn Engine>,
}

/// The new node that the data directory holds after a recovery.
pub struct Done {
    pub cluster: ClusterId,
    pub node: NodeId,
    /// The directory to which the old node's engines were moved.
    pub aside: PathBuf,
}

/// Determines what can be recovered, and whether a recovery is warranted. It changes nothing that a normal start would
/// not change. `source` replaces the secret source that the directory names.
pub async fn look(data: &Path, source: Option<&Source>) -> Result<Assessment, RecoverError> {
    if !data.is_dir() {
        return Err(RecoverError::NoNode(data.to_path_buf()));
    }
    let folder = DataDir::open(data, formats::known())?;
    let Some(me) = folder.identity().cloned() else { return Err(RecoverError::NoNode(data.to_path_buf())) };
    if let Some(aside) = folder.recovered() {
        return Ok(Assessment::Finished(Done { cluster: me.cluster, node: me.node, aside: aside.to_path_buf() }));
    }
    let keyring = secrets::load_directory(data, source).map_err(StartError::from)?.keyring();
    let keyring = keyring.map_err(StartError::from)?;
    let cached = cached_meta::load(data, &keyring).map_err(StartError::from)?;
    if cached.as_ref().is_some_and(|cached| cached.lost) {
        return Err(RecoverError::SetAside(data.to_path_buf()));
    }
    if !me.complete {
        return Err(RecoverError::Nothing(data.to_path_buf()));
    }
    let engine = Rocks::open(&folder.state(), Presence::MustExist, &Settings::default()).map_err(StartError::from)?;
    let engine: Arc<dyn Engine> = Arc::new(engine);
    let survivors = read(&folder, &me, &engine)?;
    let meta = newest(cached, &survivors)?.filter(|meta| meta.nodes.iter().any(|row| row.node != me.node));
    let Some(meta) = meta else { return Err(RecoverError::Alone(data.to_path_buf())) };
    let (meta, others) = others::ask(meta, &me, &keyring).await;
    refuse_if_it_goes_on(data, &me, &meta, &survivors, &others)?;
    if survivors.is_empty() {
        return Err(RecoverError::Nothing(data.to_path_buf()));
    }
    // Decrypt the data key before reporting that a recovery is possible. Without it, stored data cannot be decrypted.
    let data_key = meta.data_key.open(&keyring).map_err(StartError::from)?;
    let (data, secrets) = (data.to_path_buf(), keyring.secrets());
    Ok(Assessment::Possible(Box::new(Plan { data, folder, me, meta, survivors, others, data_key, secrets, engine })))
}

/// Reads the surviving replicas from the log and the state engine, and closes the log again.
fn read(folder: &DataDir, me: &Identity, engine: &Arc<dyn Engine>) -> Result<Vec<SurvivingReplica>, RecoverError> {
    storage::replica::claim(&**engine, me.cluster, me.node, false)?;
    let (_, recovered) = Log::open(disk(folder.log())?, &Options::new(me.cluster, me.node))?;
    Ok(surviving_replicas(engine, &recovered)?)
}

/// Returns the newer of the cached metadata and the metadata in this node's replica of the meta group.
fn newest(cached: Option<CachedMeta>, survivors: &[SurvivingReplica]) -> Result<Option<Meta>, RecoverError> {
    let held = survivors.iter().find(|one| one.group == GroupId::META).map(SurvivingReplica::meta).transpose();
    let held = match held {
        // The group was created, but the node stopped before anything was written to it.
        Err(MetaError::Missing(_)) => None,
        held => held?,
    };
    let known = held.into_iter().chain(cached.map(|cached| cached.meta));
    Ok(known.max_by_key(Meta::version))
}

fn refuse_if_it_goes_on(
    data: &Path,
    me: &Identity,
    meta: &Meta,
    survivors: &[SurvivingReplica],
    others: &[Other],
) -> Result<(), RecoverError> {
    let answer = others.iter().filter(|other| matches!(other.reachability, Reachability::Answers));
    let there = answer.clone().map(|other| other.node).chain([me.node]).collect();
    let (data, who) = (data.to_path_buf(), answer.map(Other::to_string).collect::<Vec<_>>().join(", "));
    let known = survivors.iter().map(|survivor| (survivor.group, survivor.memberships.clone())).collect();
    match quorum::left(meta, &known, &there) {
        quorum::Left::Nothing => Ok(()),
        quorum::Left::OfMeta => Err(RecoverError::Quorum { data, who }),
        quorum::Left::OfAll => Err(RecoverError::Enough(data)),
    }
}

impl Plan {
    /// Returns this node's surviving replica of a group, if it has one.
    pub fn of(&self, group: GroupId) -> Option<&SurvivingReplica> {
        self.survivors.iter().find(|survivor| survivor.group == group)
    }

    /// Carries out the recovery. A crash during it leaves either the old node unchanged or the complete new node.
    pub fn carry_out(self) -> Result<Done, RecoverError> {
        self.carry_out_for(&[]).map(|(done, _)| done)
    }

    /// Like [`Plan::carry_out`]. It also returns the lost messages, and the data of `services` that the node will have
    /// to repair or report when it starts.
    pub fn carry_out_for(self, services: &[Service]) -> Result<(Done, Vec<Loss>), RecoverError> {
        let mut random = StdRng::from_os_rng();
        self.has_room()?;
        let mut meta = self.meta.clone();
        let floor = meta.topology.next_replica;
        let (cluster, node) = (ClusterId(random.random()), meta::recover::alone(&mut meta, self.me.node));
        let new = self.secrets.with(Secret::random(), Vec::new());
        let keyring: Keyring = new.clone().keyring().map_err(StartError::from)?;
        meta.data_key = DataKey::founding(self.data_key, meta.active, &keyring);
        // The operator has not seen the new secret, so `doctor` reports the first backup that needs it.
        let saved = Some(meta.backup_health.saved_secret.clone()).filter(|saved| !saved.is_empty());
        let origin = Origin { cluster: self.me.cluster.to_string(), made_ns: SystemEnv.wall_ns(), recovered: true };
        let saved = saved.unwrap_or_else(|| self.secrets.current.key_id().to_string());
        meta.backup_health = BackupHealth::of_new_cluster(origin, saved);
        let draft = self.folder.draft()?;
        let (heirs, losses) = self.copy(&draft.state(), cluster, node, &mut meta, services)?;
        let options = Options::new(cluster, node).create(random.random());
        let (mut log, _) = Log::open(disk(draft.log())?, &options)?;
        let batch = LogBatch { appends: heirs.iter().map(SoleReplica::log).collect() };
        log.append(&batch).and_then(|()| log.write_idle_marker()).map_err(Fatal::from)?;
        drop(log);
        secrets::save(&draft.dir().join(FILE), &new).map_err(StartError::from)?;
        cached_meta::save(draft.dir(), &keyring, &CachedMeta { floor, lost: false, meta })
            .map_err(|error| RecoverError::File("the cached cluster metadata", error))?;
        let Plan { mut folder, survivors, engine, .. } = self;
        // The engine must be closed before its directory is moved.
        drop((survivors, engine));
        let aside = folder.replace_with(draft, cluster, node)?;
        Ok((Done { cluster, node, aside }, losses))
    }

    fn has_room(&self) -> Result<(), RecoverError> {
        let needs = self.engine.stats().live_bytes.saturating_add(ROOM_BYTES);
        let free = disk::free(&self.data).map_err(|error| RecoverError::File("checking the free disk space", error))?;
        if free < needs { Err(RecoverError::NoRoom { data: self.data.clone(), needs, free }) } else { Ok(()) }
    }

    /// Writes a replica of each group into a new state engine. The engine is on disk and closed when this returns.
    fn copy(
        &self,
        state: &Path,
        cluster: ClusterId,
        node: NodeId,
        meta: &mut Meta,
        services: &[Service],
    ) -> Result<(Vec<SoleReplica>, Vec<Loss>), RecoverError> {
        let engine = Rocks::open(state, Presence::MayCreate, &Settings::default()).map_err(StartError::from)?;
        let engine: Arc<dyn Engine> = Arc::new(engine);
        storage::replica::claim(&*engine, cluster, node, true)?;
        let mut copied = Vec::new();
        for placed in &meta.topology.placed {
            copied.push(match self.of(placed.group) {
                Some(survivor) => survivor.copy_to(&engine, placed.replica)?,
                None => CopiedReplica::empty(&engine, placed.group, placed.replica)?,
            });
        }
        let unreadable = |error: wire::Error| RecoverError::Lanes(error.to_string());
        // The survivor's copy of meta may lack the decision of a regrouping that its groups have carried out (P45).
        for replica in &copied {
            let phase = replica.store.view(Phase::of).map_err(Fatal::from)?;
            meta.layouts.iter_mut().for_each(|layouts| layouts.learn_decision(replica.group, phase));
        }
        let layout = meta.layout();
        let stores = copied.iter().filter(|it| layout.contains(it.group)).map(|it| (it.group, it.store.clone()));
        let emptied = layout.groups().filter(|group| self.of(*group).is_none());
        let groups = RecoveredGroups::new(stores.collect(), meta.clone(), emptied).map_err(unreadable)?;
        let (gaps, mut changes) = groups.reconcile().map_err(unreadable)?;
        // This is only a preview. The node audits these rows again when it starts, so a failure here must not prevent
        // the recovery.
        let mut losses = groups.preview(services, wire::Rfc3339(SystemEnv.wall_ns())).unwrap_or_else(|error| {
            vec![Loss::default().what(format!("transfers cannot be checked until the node starts: {}", error.detail))]
        });
        losses.extend(gaps);
        changes.insert(GroupId::META, meta::recover::rows(meta)?);
        let close = |copied: CopiedReplica| {
            let mut ops = changes.remove(&copied.group).unwrap_or_default();
            ops.push(cluster::runtime::begin_history(&copied.store, SystemEnv.wall_ns())?);
            copied.close(ops)
        };
        let heirs = copied.into_iter().map(close).collect::<Result<_, _>>()?;
        engine.flush().map_err(Fatal::from)?;
        Ok((heirs, losses))
    }
}

fn disk(folder: PathBuf) -> Result<Arc<RealDisk>, StartError> {
    let disk = RealDisk::open(&folder).map_err(|error| StartError::LogFolder { folder, error })?;
    Ok(Arc::new(disk))
}

/// Converts these errors through [`StartError`], so that a recovery reports them as a normal start would.
macro_rules! as_at_a_start {
    ($($error:ty),*) => { $(
        impl From<$error> for RecoverError {
            fn from(error: $error) -> RecoverError {
                StartError::from(AssemblyError::from(error)).into()
            }
        }
    )* };
}

as_at_a_start!(storage::log::OpenError, OwnerError, OpenError, MetaError);

impl From<StartError> for RecoverError {
    fn from(error: StartError) -> RecoverError {
        RecoverError::Start(Box::new(error))
    }
}

impl From<DataDirError> for RecoverError {
    fn from(error: DataDirError) -> RecoverError {
        StartError::from(error).into()
    }
}
