//! Opens the runtime on the log engine and the state engine. It bootstraps a new cluster or recovers the existing
//! replicas, and checks the two engines against each other (P17, P18).

use super::ReplicaCell;
use super::applier::{Applier, encode_members, members};
use super::handle::{GroupHandle, SendRequest};
use super::leadership::{Leadership, Leaderships};
use super::ready_loop::ReadyLoop;
use super::receive::{Received, Receiver};
use super::writer::LogWriter;
use crate::consensus::{Conf, Core, Damage, LogHealth, LogSeed, ReplicaSeed, Settings, StateSeed};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::Duration;
use storage::log::{Log, Recovered, Start};
use storage::replica::{self, Generation, ReplicaState, ReplicaStore};
use storage::state::Engine;
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// Where the log of a bootstrapped group begins.
const BOOTSTRAP_START: Start = Start { index: Index(1), term: Term(1) };

/// The parts of the runtime, opened and ready to run.
pub struct RuntimeParts {
    pub ready_loop: ReadyLoop,
    pub writer: LogWriter,
    pub applier: Applier,
    /// The replicas that were here when the node opened.
    pub stores: BTreeMap<GroupId, ReplicaStore>,
    /// One cell for each group of the cluster, which holds the local replica if there is one.
    pub slots: Arc<BTreeMap<GroupId, Arc<ReplicaCell>>>,
    leaderships: Leaderships,
    received: Arc<Received>,
}

/// Whether an empty data directory bootstraps a new cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// Bootstrap a one-node cluster with this many groups beside meta, unless the directory already holds one.
    Founded(u16),
    /// The node belongs to a cluster with this many groups, and gets replicas when meta places them.
    Joined(u16),
}

/// Why the runtime could not be opened. The caller adds the remedy for damaged or lost data.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("could not read the stored state: {0}")]
    State(#[from] replica::Error),
    #[error("could not decode the stored membership of {0} ({1}): start the version that wrote this data directory")]
    Members(ReplicaId, wire::codec::CodecError),
    #[error("{0}: this node's log and state contradict each other")]
    Damage(#[from] Damage),
    #[error("this node has a replica's Raft log but not its stored state: the state directory was lost or replaced")]
    StateLost,
    #[error("{0} has stored state but no Raft log: the log directory was lost or replaced")]
    LogLost(ReplicaId),
}

impl RuntimeParts {
    /// Opens the existing replicas. In an empty directory, bootstraps a one-node cluster with `groups` groups beside
    /// meta.
    pub fn open(
        engine: Arc<dyn Engine>,
        log: Log,
        recovered: Recovered,
        groups: u16,
        settings: Settings,
        now: Duration,
    ) -> Result<RuntimeParts, OpenError> {
        RuntimeParts::open_as(Origin::Founded(groups), engine, log, recovered, settings, now)
    }

    /// Opens the existing replicas. `origin` decides what happens in an empty directory.
    pub fn open_as(
        origin: Origin,
        engine: Arc<dyn Engine>,
        log: Log,
        recovered: Recovered,
        settings: Settings,
        now: Duration,
    ) -> Result<RuntimeParts, OpenError> {
        let stores = open_stores(&engine, &recovered, origin)?;
        let mut seeds = Vec::new();
        for (group, (store, conf)) in &stores {
            let health = if settings.is_copy { LogHealth::Copied } else { LogHealth::Whole };
            seeds.push(ReplicaSeed { health, ..seed(*group, store, conf.clone(), &recovered)? });
        }
        let stores: BTreeMap<_, _> = stores.into_iter().map(|(group, (store, _))| (group, store)).collect();
        let groups = match origin {
            Origin::Founded(groups) | Origin::Joined(groups) => u64::from(groups),
        };
        let groups = (0..=groups).map(GroupId).chain(stores.keys().copied());
        let slots: BTreeMap<_, _> = groups.map(|group| (group, cell_for(stores.get(&group)))).collect();
        let leaderships: Leaderships =
            Arc::new(slots.keys().map(|group| (*group, Arc::new(Leadership::default()))).collect());
        let mut core = Core::open(settings, seeds, now)?;
        let is_local = |id: &ReplicaId| stores.values().any(|store| store.replica() == *id);
        for id in recovered.replicas.keys().filter(|id| !is_local(id)) {
            if !ReplicaStore::is_destroyed(&*engine, *id)? {
                return Err(OpenError::StateLost);
            }
            // The node stopped after it destroyed the rows and before it deleted the log.
            core.forget(*id);
        }
        let (slots, received) = (Arc::new(slots), Arc::<Received>::default());
        let applier = Applier::new(stores.clone(), slots.clone(), received.clone());
        let (ready_loop, writer) = (ReadyLoop::new(core, leaderships.clone()), LogWriter::new(log));
        Ok(RuntimeParts { ready_loop, writer, applier, stores, slots, leaderships, received })
    }

    /// Returns the receiver of snapshots from other nodes.
    pub fn receiver(&self, send: SendRequest) -> Receiver {
        Receiver { slots: self.slots.clone(), received: self.received.clone(), send, disk: self.ready_loop.room() }
    }

    /// Returns a handle for each group.
    pub fn handles(&self, send: SendRequest) -> BTreeMap<GroupId, GroupHandle> {
        let handle = |(group, cell): (&GroupId, &Arc<Leadership>)| {
            (*group, GroupHandle::new(*group, cell.clone(), send.clone()))
        };
        self.leaderships.iter().map(handle).collect()
    }
}

pub(super) type Stores = BTreeMap<GroupId, (ReplicaStore, Conf)>;

fn cell_for(store: Option<&ReplicaStore>) -> Arc<ReplicaCell> {
    store.cloned().map(ReplicaCell::of).unwrap_or_default()
}

pub(super) fn open_stores(
    engine: &Arc<dyn Engine>,
    recovered: &Recovered,
    origin: Origin,
) -> Result<Stores, OpenError> {
    let mut stores = Stores::new();
    for (id, state) in replica::replicas(&**engine)? {
        // Skip the unfinished copy of a replica that an interrupted rebuild leaves behind. At first the copy has no
        // membership. Later it is recognised by having a higher id than the replica that it copies.
        if state.conf_state.is_empty() {
            continue;
        }
        let (group, conf) = members(&state).map_err(|e| OpenError::Members(id, e))?;
        if stores.contains_key(&group) {
            continue;
        }
        if let Some(store) = ReplicaStore::open(engine.clone(), id)? {
            stores.insert(group, (store, conf));
        }
    }
    let Origin::Founded(groups) = origin else { return Ok(stores) };
    if stores.contains_key(&GroupId::META) {
        return Ok(stores);
    }
    if !recovered.replicas.is_empty() {
        return Err(OpenError::StateLost);
    }
    // The meta group is created last. If it is missing, the bootstrap was interrupted before any request was served,
    // and is repeated.
    for n in (0..=u64::from(groups)).rev() {
        let (group, id) = (GroupId(n), ReplicaId(n + 1));
        if let Entry::Vacant(place) = stores.entry(group) {
            let conf = Conf::of_voters([id]);
            let state = ReplicaState {
                generation: Generation(0),
                applied: BOOTSTRAP_START.index,
                applied_term: BOOTSTRAP_START.term,
                conf_state: encode_members(group, &conf),
            };
            place.insert((ReplicaStore::bootstrap(engine.clone(), id, state)?, conf));
        }
    }
    Ok(stores)
}

pub(super) fn seed(
    group: GroupId,
    store: &ReplicaStore,
    conf: Conf,
    recovered: &Recovered,
) -> Result<ReplicaSeed, OpenError> {
    let (replica, state) = (store.replica(), store.state());
    let log = match recovered.replicas.get(&replica) {
        Some(found) => LogSeed { start: found.start, entries: found.entries.clone(), hard_state: found.hard_state },
        // The replica was created, but the node stopped before it began the log.
        None if state.applied <= BOOTSTRAP_START.index || super::rebuild_mark::is_unused(store)? => LogSeed::default(),
        None => return Err(OpenError::LogLost(replica)),
    };
    let state = StateSeed { applied: state.applied, applied_term: state.applied_term, conf };
    Ok(ReplicaSeed { group, replica, log, state, health: LogHealth::Whole })
}

/// Durably creates an empty replica that meta has placed on this node. It can be repeated after a crash.
pub fn join(
    engine: &Arc<dyn Engine>,
    group: GroupId,
    replica: ReplicaId,
) -> Result<(ReplicaSeed, ReplicaStore), replica::Error> {
    let state = ReplicaState { conf_state: encode_members(group, &Conf::default()), ..ReplicaState::default() };
    let store = ReplicaStore::bootstrap(engine.clone(), replica, state)?;
    Ok((ReplicaSeed::joiner(group, replica), store))
}
