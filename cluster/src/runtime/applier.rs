//! Applies committed entries to the rows. Each round writes one batch for all groups and then notifies the callers.
//! Between rounds, the applier also opens and destroys replicas and installs snapshots.

use super::fence::Fences;
use super::phase::{self, Phase};
use super::receive::Received;
use super::{Changes, Fatal, ReplicaCell};
use crate::consensus::{Committed, Conf, EntryPayload, Generation, Input};
use crate::entry::Entry;
use crate::group::{Done, Settled};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::log::Start;
use storage::replica::{Applied, ReplicaState, ReplicaStore, Round};
use storage::state::Op;
use wire::codec;
use wire::ids::{GroupId, Index, ReplicaId};

/// A job for the applier. The jobs of one group run in order.
pub enum ApplyJob {
    Entries {
        group: GroupId,
        entries: Vec<(Committed, Option<Done>)>,
    },
    Flip {
        group: GroupId,
        replica: ReplicaId,
        generation: Generation,
        applied: Start,
        conf: Conf,
    },
    Discard {
        group: GroupId,
        generation: Generation,
    },
    /// Adds a replica to this node.
    Open {
        group: GroupId,
        store: ReplicaStore,
    },
    /// Destroys a replica and its rows.
    Destroy {
        group: GroupId,
        replica: ReplicaId,
    },
}

/// The only writer of the rows of all replicas on this node.
pub struct Applier {
    replicas: BTreeMap<GroupId, ReplicaApplier>,
    slots: Arc<BTreeMap<GroupId, Arc<ReplicaCell>>>,
    received: Arc<Received>,
}

pub(super) struct ReplicaApplier {
    store: ReplicaStore,
    fences: Fences,
    /// The phase after the last entry, once it has been read. A group without one counts as serving.
    phase: Option<Phase>,
}

/// One round of applying: the batch for the engine, and the callers to notify once it is written.
#[derive(Default)]
struct ApplyRound {
    round: Round,
    settled: Vec<(Done, Settled)>,
    reached: BTreeMap<GroupId, Index>,
    /// The changes of the groups that are being watched.
    changed: BTreeMap<GroupId, Option<Changes>>,
}

impl Applier {
    pub(super) fn new(
        stores: BTreeMap<GroupId, ReplicaStore>,
        slots: Arc<BTreeMap<GroupId, Arc<ReplicaCell>>>,
        received: Arc<Received>,
    ) -> Applier {
        let replicas = stores.into_iter().map(|(group, store)| (group, ReplicaApplier::new(store)));
        Applier { replicas: replicas.collect(), slots, received }
    }

    /// Runs the jobs and returns the resulting inputs for the ready loop. An error must stop the node, because
    /// committed entries cannot be skipped.
    pub fn apply(&mut self, jobs: Vec<ApplyJob>) -> Result<Vec<Input>, Fatal> {
        let (mut pending, mut inputs) = (ApplyRound::default(), Vec::new());
        for job in jobs {
            match job {
                ApplyJob::Entries { group, entries } => {
                    // The replica was destroyed before the ready loop learnt of it, and no caller waits for these
                    // entries.
                    let Some(replica_applier) = self.replicas.get_mut(&group) else { continue };
                    let slot = self.slots.get(&group);
                    let is_watched = slot.is_some_and(|slot| slot.is_watched());
                    for (committed, done) in entries {
                        let marker = marker_id(&committed);
                        let changed = pending.changed.entry(group).or_insert_with(|| is_watched.then(Changes::default));
                        pending.reached.insert(group, committed.index);
                        let how = replica_applier.apply(group, committed, &mut pending.round, changed.as_mut())?;
                        pending.settled.extend(done.map(|done| (done, how)));
                        // A round ends at a marker, so that every replica can be read at that index.
                        if let Some((id, slot)) = marker.zip(slot) {
                            std::mem::take(&mut pending).write(&self.slots, &mut inputs)?;
                            slot.reached_marker(id, &replica_applier.store);
                        }
                    }
                }
                // The other jobs are rare, and need all earlier entries to be written first.
                lifecycle_job => {
                    std::mem::take(&mut pending).write(&self.slots, &mut inputs)?;
                    inputs.extend(self.apply_lifecycle_job(lifecycle_job)?);
                }
            }
        }
        pending.write(&self.slots, &mut inputs)?;
        Ok(inputs)
    }

    fn apply_lifecycle_job(&mut self, job: ApplyJob) -> Result<Option<Input>, Fatal> {
        match job {
            ApplyJob::Entries { .. } => Ok(None),
            ApplyJob::Flip { group, replica, generation, applied, .. } => {
                let replica_applier = self.replicas.get_mut(&group).ok_or(Fatal::NoReplica(group))?;
                let staged = self.received.take(group, generation).ok_or(Fatal::NotStaged(group))?;
                let header = staged.header();
                if staged.replica() != replica || (header.applied, header.applied_term) != (applied.index, applied.term)
                {
                    return Err(Fatal::NotStaged(group));
                }
                replica_applier.store.flip(&staged)?;
                // The writers' fencing state and the phase are stored in ordinary rows, which the snapshot has replaced,
                // so the cached state is stale.
                *replica_applier = ReplicaApplier::new(replica_applier.store.clone());
                if let Some(slot) = self.slots.get(&group) {
                    slot.changed(None);
                }
                Ok(Some(Input::Flipped { group, generation }))
            }
            ApplyJob::Discard { group, generation } => {
                if let (Some(replica_applier), Some(staged)) =
                    (self.replicas.get(&group), self.received.take(group, generation))
                {
                    drop_staged(&replica_applier.store, staged);
                }
                Ok(None)
            }
            ApplyJob::Open { group, store } => {
                if let Some(slot) = self.slots.get(&group) {
                    slot.set(Some(store.clone()));
                }
                self.replicas.insert(group, ReplicaApplier::new(store));
                Ok(None)
            }
            ApplyJob::Destroy { group, replica } => {
                let is_here =
                    self.replicas.get(&group).is_some_and(|replica_applier| replica_applier.store.replica() == replica);
                if let Some(replica_applier) = is_here.then(|| self.replicas.remove(&group)).flatten() {
                    if let Some(slot) = self.slots.get(&group) {
                        slot.set(None);
                    }
                    // Destroy the rows before the log. In the other order, a crash in between would leave rows without
                    // a log.
                    replica_applier.store.destroy()?;
                }
                Ok(Some(Input::Destroy { group, replica }))
            }
        }
    }
}

/// Deletes a staged snapshot that is no longer needed. Any leftover rows are deleted at the next snapshot installation
/// or restart.
fn drop_staged(store: &ReplicaStore, staged: storage::replica::Staged) {
    if let Err(error) = store.abandon(staged) {
        tracing::debug!(%error, "could not delete a staged snapshot");
    }
}

impl ApplyRound {
    fn write(self, slots: &BTreeMap<GroupId, Arc<ReplicaCell>>, inputs: &mut Vec<Input>) -> Result<(), Fatal> {
        self.round.write()?;
        for (group, changes) in &self.changed {
            if let Some(slot) = slots.get(group) {
                slot.changed(changes.as_ref());
            }
        }
        for (done, how) in self.settled {
            done(how);
        }
        inputs.extend(self.reached.into_iter().map(|(group, index)| Input::Applied { group, index }));
        Ok(())
    }
}

impl ReplicaApplier {
    pub(super) fn new(store: ReplicaStore) -> ReplicaApplier {
        ReplicaApplier { store, fences: Fences::default(), phase: None }
    }

    /// Returns the write that advances the mark of the entry's writer, or `None` if the group's phase (P45) or the
    /// entry's fencing token (P1) forbids the entry.
    fn admit(&mut self, group: GroupId, entry: &Entry) -> Result<Option<Op>, Fatal> {
        let current = match self.phase {
            Some(phase) => phase,
            None => *self.phase.insert(self.store.view(Phase::of)?.unwrap_or(Phase::Serving)),
        };
        if !current.admits(&entry.fence.writer) {
            return Ok(None);
        }
        let mark = self.fences.admit(group, &self.store, entry)?;
        if mark.is_some() && entry.fence.writer == phase::WRITER {
            self.phase = Phase::set_by(&entry.ops)?.or(self.phase);
        }
        Ok(mark)
    }

    /// Adds an entry to the round. Its changes are added to `changed`, if that is given.
    pub(super) fn apply(
        &mut self,
        group: GroupId,
        committed: Committed,
        round: &mut Round,
        changed: Option<&mut Changes>,
    ) -> Result<Settled, Fatal> {
        let (conf_state, ops, how) = match committed.what {
            EntryPayload::Nothing => (None, vec![], Settled::Applied),
            EntryPayload::Members(conf) => (Some(encode_members(group, &conf)), vec![], Settled::Applied),
            EntryPayload::Entry(bytes) => {
                let entry = Entry::decode(bytes)?;
                match self.admit(group, &entry)? {
                    // The writer's fencing state (`mark`) is updated in the same batch as the entry's own writes.
                    Some(mark) => {
                        if let Some(changed) = changed {
                            entry.ops.iter().for_each(|op| changed.add(op));
                        }
                        (None, entry.ops.into_iter().chain([mark]).collect(), Settled::Applied)
                    }
                    None => (None, vec![], Settled::NotRun),
                }
            }
        };
        round.apply(&self.store, Applied { index: committed.index, term: committed.term, conf_state }, ops);
        Ok(how)
    }
}

fn marker_id(committed: &Committed) -> Option<u64> {
    match &committed.what {
        EntryPayload::Entry(bytes) => Entry::marker_id(bytes),
        EntryPayload::Nothing | EntryPayload::Members(_) => None,
    }
}

/// Encodes a replica's group and membership for its state row.
pub(super) fn encode_members(group: GroupId, conf: &Conf) -> Bytes {
    codec::encode(&(group, conf)).expect("numbers always encode").into()
}

/// The group a replica belongs to, and its membership.
pub fn members(state: &ReplicaState) -> Result<(GroupId, Conf), codec::CodecError> {
    codec::decode(&state.conf_state)
}
