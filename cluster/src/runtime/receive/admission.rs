//! Admits snapshots and their chunks to the disk, and keeps track of the groups whose snapshots do not fit.

use super::attempt::Attempt;
use super::space::SnapshotSpace;
use crate::meta::controller::Shortage;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use storage::replica::ReplicaStore;
use wire::ids::{GroupId, Index, ReplicaId};

#[derive(Default)]
pub(super) struct Admission {
    pub space: SnapshotSpace,
    failed: Mutex<BTreeMap<GroupId, Attempt>>,
}

/// The space that one transfer may take.
pub(super) struct Allowance {
    /// The transfer stops when no more than this is free.
    floor: u64,
    /// The bytes above the floor when the transfer began.
    room_bytes: u64,
    /// The bytes of its chunks so far.
    chunk_bytes: u64,
    /// The bytes that the engine had yet to write at its last chunk.
    unflushed_bytes: u64,
}

impl Admission {
    pub fn allowance(&self, store: &ReplicaStore) -> Allowance {
        let left = self.space.left();
        let floor = left.map_or(0, |left| left.floor(has_rows(store)));
        let room_bytes = left.map_or(u64::MAX, |left| left.free.saturating_sub(floor));
        Allowance { floor, room_bytes, chunk_bytes: 0, unflushed_bytes: 0 }
    }

    /// Whether a transfer may begin. One that has failed before must be alone, because it may have failed only for
    /// sharing the space with another.
    pub fn admits(&self, group: GroupId, store: &ReplicaStore, is_alone: bool) -> bool {
        let room_bytes = self.allowance(store).room_bytes;
        self.failed().get(&group).is_none_or(|attempt| is_alone && attempt.is_due(room_bytes))
    }

    /// Takes the space for a chunk, if there is enough.
    pub fn take(&self, allowance: &mut Allowance, store: &ReplicaStore, bytes: u64) -> bool {
        allowance.chunk_bytes += bytes;
        allowance.unflushed_bytes = store.engine().stats().unflushed_bytes;
        self.space.take(bytes, allowance.floor + allowance.unflushed_bytes)
    }

    /// Records that a transfer ran out of space. Its rows must have been deleted.
    pub fn ran_out(&self, group: GroupId, store: &ReplicaStore, allowance: &Allowance) {
        let mut failed = self.failed();
        let earlier = failed.get(&group).map_or(0, |attempt| attempt.earlier.saturating_add(1));
        // The first failure may be due to something else that took the space meanwhile. Later ones are put down to the
        // snapshot, or it could be tried again and again with the same room.
        let took_bytes = match earlier {
            0 => allowance.room_bytes.min(allowance.chunk_bytes + allowance.unflushed_bytes),
            _ => allowance.room_bytes,
        };
        failed.insert(group, Attempt { replica: Some(position(store)), took_bytes, earlier, waited_seconds: 0 });
        self.reclaim(&mut failed);
    }

    /// Records a complete transfer. If any has failed, the rows that this one replaces are compacted away for it.
    pub fn received(&self, group: GroupId, store: &ReplicaStore) {
        let mut failed = self.failed();
        failed.remove(&group);
        if !failed.is_empty() {
            // The sweep requests the compaction when this replica has advanced.
            failed.insert(group, Attempt { replica: Some(position(store)), ..Attempt::default() });
            failed.values_mut().for_each(|attempt| attempt.waited_seconds = 0);
        }
    }

    /// Counts a second, and forgets the failures of replicas that have been deleted or have advanced. It first has their
    /// outdated rows compacted away, so that the group's next snapshot finds that space.
    pub fn sweep(&self, store_of: impl Fn(GroupId) -> Option<ReplicaStore>) {
        let mut failed = self.failed();
        if self.space.wanted_reclaim().is_some() {
            return;
        }
        failed.retain(|_, attempt| attempt.replica.is_some());
        for (group, attempt) in failed.iter_mut() {
            attempt.waited_seconds = attempt.waited_seconds.saturating_add(1);
            attempt.replica.take_if(|before| Some(*before) != store_of(*group).as_ref().map(position));
        }
        if failed.values().any(|attempt| attempt.replica.is_none()) {
            self.reclaim(&mut failed);
        }
    }

    /// Has deleted rows compacted away, and postpones all decisions until then.
    fn reclaim(&self, failed: &mut BTreeMap<GroupId, Attempt>) {
        failed.values_mut().for_each(|attempt| attempt.waited_seconds = 0);
        self.space.request_reclaim();
    }

    /// Returns the replicas whose snapshots do not fit.
    pub fn shortages(&self, store_of: impl Fn(GroupId) -> Option<ReplicaStore>) -> Vec<Shortage> {
        let shortage = |(group, attempt): (&GroupId, &Attempt)| {
            let store = store_of(*group).filter(|store| attempt.replica == Some(position(store)))?;
            let room_bytes = self.allowance(&store).room_bytes;
            let shortage = Shortage { group: *group, replica: store.replica(), room_bytes, has_rows: has_rows(&store) };
            attempt.is_lasting(room_bytes).then_some(shortage)
        };
        self.failed().iter().filter_map(shortage).collect()
    }

    fn failed(&self) -> MutexGuard<'_, BTreeMap<GroupId, Attempt>> {
        self.failed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn position(store: &ReplicaStore) -> (ReplicaId, Index) {
    (store.replica(), store.state().applied)
}

fn has_rows(store: &ReplicaStore) -> bool {
    store.state().applied > Index(0)
}
