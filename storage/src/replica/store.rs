//! The handle of one replica, which opens, reads and destroys it. Writes go through [`Round`](super::Round) and
//! snapshots.

use super::{Error, Generation, ReplicaState, Rows, StateHash, hash, keys, layout};
use crate::state::{Batch, Engine, Op, Order, View};
use bytes::Bytes;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use wire::ids::ReplicaId;

/// A handle to a replica's rows and state in the node's engine. Clones refer to the same replica.
///
/// Reads need no lock and continue during writes. Only the node's applier writes.
#[derive(Clone)]
pub struct ReplicaStore {
    shared: Arc<Shared>,
}

struct Shared {
    engine: Arc<dyn Engine>,
    replica: ReplicaId,
    /// A copy of the state row for the applier. Readers take the state from their own view.
    state: Mutex<ReplicaState>,
    /// This lock is held while a staged snapshot is written, installed or dropped, so that nothing is written into a
    /// superseded generation.
    stagings: Mutex<Stagings>,
}

struct Stagings {
    /// The newest generation that was assigned to an incoming snapshot. It is never less than the current generation.
    newest: Generation,
    destroyed: bool,
}

/// Returns the replicas in this engine in order of their ids, without the destroyed ones.
pub fn replicas(engine: &dyn Engine) -> Result<Vec<(ReplicaId, ReplicaState)>, Error> {
    read(engine, |view| {
        let mut found = Vec::new();
        let range = keys::states();
        for (key, row) in view.scan(&range.start..&range.end, Order::Ascending, usize::MAX)? {
            let what = || key.escape_ascii().to_string();
            let replica = keys::replica_of_state(&key)
                .ok_or_else(|| Error::Malformed { what: what(), why: "its key has no replica id" })?;
            found.extend(layout::state(replica, row)?.map(|state| (replica, state)));
        }
        Ok(found)
    })
}

/// Flushes the engine and returns replica states that are certainly on disk. Each replica's log may be purged up to its
/// state (P18).
///
/// The states are read *before* the flush, because entries that are applied during it may or may not be flushed.
pub fn flush(engine: &dyn Engine) -> Result<Vec<(ReplicaId, ReplicaState)>, Error> {
    let states = replicas(engine)?;
    engine.flush()?;
    Ok(states)
}

impl ReplicaStore {
    /// Creates a new replica with the given state and no rows. It is durable when this returns.
    pub fn bootstrap(engine: Arc<dyn Engine>, replica: ReplicaId, state: ReplicaState) -> Result<ReplicaStore, Error> {
        if read(&*engine, |view| Ok(view.get(&keys::state(replica))?))?.is_some() {
            return Err(Error::Used(replica));
        }
        // There should be no rows without a state row. If a bug left some, they do not belong to this replica.
        let all = keys::all_rows(replica);
        engine.write(Batch {
            ops: vec![Op::DeleteRange { from: all.start, to: all.end }, put_state(replica, layout::live(&state))],
        })?;
        engine.flush()?;
        Ok(ReplicaStore::new(engine, replica, state))
    }

    /// Opens an existing replica and deletes the rows of any snapshot that was staged but not installed. Returns `None`
    /// if the replica never existed on this node or was destroyed.
    pub fn open(engine: Arc<dyn Engine>, replica: ReplicaId) -> Result<Option<ReplicaStore>, Error> {
        let row = read(&*engine, |view| Ok(view.get(&keys::state(replica))?))?;
        let Some(state) = row.map(|row| layout::state(replica, row)).transpose()?.flatten() else { return Ok(None) };
        let store = ReplicaStore::new(engine, replica, state);
        store.delete_other_generations()?;
        Ok(Some(store))
    }

    /// Returns whether the replica was destroyed on this node. This distinguishes it from a replica whose state is
    /// lost.
    pub fn is_destroyed(engine: &dyn Engine, replica: ReplicaId) -> Result<bool, Error> {
        let row = read(engine, |view| Ok(view.get(&keys::state(replica))?))?;
        Ok(row.map(|row| layout::state(replica, row)).transpose()?.is_some_and(|state| state.is_none()))
    }

    pub(super) fn new(engine: Arc<dyn Engine>, replica: ReplicaId, state: ReplicaState) -> ReplicaStore {
        let stagings = Mutex::new(Stagings { newest: state.generation, destroyed: false });
        ReplicaStore { shared: Arc::new(Shared { engine, replica, state: Mutex::new(state), stagings }) }
    }

    pub fn replica(&self) -> ReplicaId {
        self.shared.replica
    }

    pub fn engine(&self) -> &Arc<dyn Engine> {
        &self.shared.engine
    }

    /// Returns the state that was written last. A reader should use the state of its own view, [`Rows::state`].
    pub fn state(&self) -> ReplicaState {
        self.shared.state.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn set_state(&self, state: ReplicaState) {
        *self.shared.state.lock().unwrap_or_else(PoisonError::into_inner) = state;
    }

    /// Runs `read_view` on a consistent view of the replica's rows and state (P4).
    pub fn view<T>(&self, read_view: impl FnOnce(&Rows<'_>) -> Result<T, Error>) -> Result<T, Error> {
        read(&*self.shared.engine, |view| read_view(&Rows::new(view, self.shared.replica)?))
    }

    /// Returns a hash of the rows, with the applied position. It is equal on every replica at the same index.
    pub fn hash(&self) -> Result<StateHash, Error> {
        self.view(hash::of)
    }

    /// Returns the approximate size of the replica's rows, as [`Engine::bytes_in`] estimates it.
    pub fn bytes(&self) -> u64 {
        let rows = keys::rows(self.replica(), self.state().generation);
        self.shared.engine.bytes_in(&rows.start..&rows.end)
    }

    /// Assigns a generation to an incoming snapshot.
    pub(super) fn next_generation(&self) -> Result<Generation, Error> {
        let mut stagings = self.stagings()?;
        stagings.newest.0 = stagings.newest.0.checked_add(1).expect("a replica gets fewer than 2^32 snapshots");
        Ok(stagings.newest)
    }

    /// Writes rows of an incoming snapshot, unless its generation has been superseded.
    pub(super) fn write_staged(&self, generation: Generation, ops: Vec<Op>) -> Result<(), Error> {
        let _held = self.stagings()?;
        self.require_newer(generation)?;
        Ok(self.shared.engine.write(Batch { ops })?)
    }

    /// Deletes the rows of an incoming snapshot that was abandoned.
    pub(super) fn drop_staged(&self, generation: Generation) -> Result<(), Error> {
        let _held = self.stagings()?;
        self.require_newer(generation)?;
        let rows = keys::rows(self.replica(), generation);
        Ok(self.shared.engine.write(Batch { ops: vec![Op::DeleteRange { from: rows.start, to: rows.end }] })?)
    }

    /// Durably replaces the state with that of a complete incoming snapshot, and deletes the earlier generations.
    pub(super) fn install_staged(&self, state: ReplicaState) -> Result<ReplicaState, Error> {
        let held = self.stagings()?;
        self.require_newer(state.generation)?;
        let current = self.state();
        if state.applied <= current.applied {
            return Err(Error::Behind { snapshot: state.applied, applied: current.applied });
        }
        let old = keys::rows_before(self.replica(), state.generation);
        let ops =
            vec![Op::DeleteRange { from: old.start, to: old.end }, put_state(self.replica(), layout::live(&state))];
        self.shared.engine.write(Batch { ops })?;
        self.set_state(state.clone());
        drop(held);
        self.shared.engine.flush_in_time()?;
        Ok(state)
    }

    /// Permanently destroys the replica. Its rows are deleted, and its id stays reserved. This is durable when it
    /// returns, and other handles stop working.
    pub fn destroy(self) -> Result<(), Error> {
        let mut stagings = self.stagings()?;
        let all = keys::all_rows(self.replica());
        let ops =
            vec![Op::DeleteRange { from: all.start, to: all.end }, put_state(self.replica(), layout::destroyed())];
        self.shared.engine.write(Batch { ops })?;
        stagings.destroyed = true;
        drop(stagings);
        Ok(self.shared.engine.flush_in_time()?)
    }

    pub(super) fn is_live(&self) -> bool {
        self.stagings().is_ok()
    }

    fn stagings(&self) -> Result<MutexGuard<'_, Stagings>, Error> {
        let stagings = self.shared.stagings.lock().unwrap_or_else(PoisonError::into_inner);
        if stagings.destroyed { Err(Error::Gone(self.replica())) } else { Ok(stagings) }
    }

    /// Fails unless the staged generation is newer than the current one.
    fn require_newer(&self, staged: Generation) -> Result<(), Error> {
        let current = self.state().generation;
        if staged > current { Ok(()) } else { Err(Error::Superseded { staged, current }) }
    }

    /// Deletes the rows of all generations but the current one. A crash leaves such rows if it happens while a snapshot
    /// is being received.
    fn delete_other_generations(&self) -> Result<(), Error> {
        let generation = self.state().generation;
        let others = [keys::rows_before(self.replica(), generation), keys::rows_after(self.replica(), generation)];
        let mut ops = Vec::new();
        for range in others {
            // Check for rows first, because a range delete makes every later read a little slower.
            let first =
                read(self.engine().as_ref(), |view| Ok(view.scan(&range.start..&range.end, Order::Ascending, 1)?))?;
            if !first.is_empty() {
                ops.push(Op::DeleteRange { from: range.start, to: range.end });
            }
        }
        if !ops.is_empty() {
            self.shared.engine.write(Batch { ops })?;
        }
        Ok(())
    }
}

impl fmt::Debug for ReplicaStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReplicaStore")
            .field("replica", &self.replica())
            .field("state", &self.state())
            .finish_non_exhaustive()
    }
}

fn put_state(replica: ReplicaId, row: Bytes) -> Op {
    Op::Put { key: Bytes::copy_from_slice(&keys::state(replica)), value: row }
}

/// Runs `read_view` on one view of the engine and returns its result.
fn read<T>(engine: &dyn Engine, read_view: impl FnOnce(&dyn View) -> Result<T, Error>) -> Result<T, Error> {
    let (mut read_view, mut answer) = (Some(read_view), None);
    engine.view(&mut |view| answer = read_view.take().map(|read_view| read_view(view)));
    answer.expect("`Engine::view` calls its closure exactly once")
}
