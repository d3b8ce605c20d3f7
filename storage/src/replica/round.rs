//! An apply round, which combines the writes of several replicas into one batch of the engine.

use super::{ReplicaState, ReplicaStore, keys, layout};
use crate::state::{self, Batch, Op};
use bytes::{Bytes, BytesMut};
use std::collections::BTreeMap;
use std::sync::Arc;
use wire::ids::{Index, ReplicaId, Term};

/// The keys of a round share allocations of this size.
const KEYS_BYTES: usize = 1024;

/// A replica's applied position after a set of operations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    pub index: Index,
    pub term: Term,
    /// The membership after `index`, if any of the applied entries changed it.
    pub conf_state: Option<Bytes>,
}

/// Collects the applied entries of any number of replicas in one engine. Nothing is visible before [`Round::write`].
///
/// There must be only one round at a time, because the node's applier owns the writes of all its replicas.
#[derive(Default)]
pub struct Round {
    ops: Vec<Op>,
    /// The room for the next keys.
    spare: BytesMut,
    /// The state of each replica after the round. It is sorted by replica, so that equal rounds give equal batches.
    final_states: BTreeMap<ReplicaId, (ReplicaStore, ReplicaState)>,
}

impl Round {
    pub fn new() -> Round {
        Round::default()
    }

    /// Returns whether there is nothing to write yet.
    pub fn is_empty(&self) -> bool {
        self.final_states.is_empty()
    }

    /// Returns the size of the collected keys and values, so that the caller can limit the size of the batch.
    pub fn bytes(&self) -> usize {
        let size = |op: &Op| match op {
            Op::Put { key, value } => key.len() + value.len(),
            Op::Delete { key } => key.len(),
            Op::DeleteRange { from, to } => from.len() + to.len(),
        };
        self.ops.iter().map(size).sum()
    }

    /// Adds the row changes of the entries up to `applied`. The keys are the replica's own row keys.
    ///
    /// # Panics
    /// If the replica has already applied that index, was destroyed, or is in another engine than the round's other
    /// replicas. The applier's ordering is then broken, and its writes cannot be trusted.
    pub fn apply(&mut self, store: &ReplicaStore, applied: Applied, ops: impl IntoIterator<Item = Op>) {
        if let Some((first, _)) = self.final_states.values().next() {
            assert!(Arc::ptr_eq(first.engine(), store.engine()), "a round's replicas must share one engine");
        }
        assert!(store.is_live(), "cannot apply entries to the destroyed replica {}", store.replica());
        let (_, state) = self.final_states.entry(store.replica()).or_insert_with(|| (store.clone(), store.state()));
        assert!(applied.index > state.applied, "{} has already applied entry {}", store.replica(), applied.index);
        assert!(applied.term >= state.applied_term, "{}: the term decreases at {}", store.replica(), applied.index);
        state.applied = applied.index;
        state.applied_term = applied.term;
        if let Some(conf_state) = applied.conf_state {
            state.conf_state = conf_state;
        }
        let prefix = keys::rows_prefix(store.replica(), state.generation);
        let spare = &mut self.spare;
        let mut full_key = |key: &[u8]| {
            let bytes = prefix.len() + key.len();
            if spare.capacity() < bytes {
                *spare = BytesMut::with_capacity(bytes.max(KEYS_BYTES));
            }
            spare.extend_from_slice(&prefix);
            spare.extend_from_slice(key);
            spare.split().freeze()
        };
        self.ops.extend(ops.into_iter().map(|op| match op {
            Op::Put { key, value } => Op::Put { key: full_key(&key), value },
            Op::Delete { key } => Op::Delete { key: full_key(&key) },
            Op::DeleteRange { from, to } => Op::DeleteRange { from: full_key(&from), to: full_key(&to) },
        }));
    }

    /// Writes the rows and state rows in one batch, which is visible at once and durable after a later flush.
    ///
    /// After an error, nothing of the round is applied and every replica keeps its previous state. Unless the error is
    /// fatal, the same entries may be applied again.
    pub fn write(self) -> Result<(), state::Error> {
        let Some((store, _)) = self.final_states.values().next() else { return Ok(()) };
        let engine = store.engine().clone();
        let mut batch = Batch { ops: self.ops };
        batch.ops.extend(self.final_states.iter().map(|(replica, (_, state))| Op::Put {
            key: Bytes::copy_from_slice(&keys::state(*replica)),
            value: layout::live(state),
        }));
        engine.write(batch)?;
        for (store, state) in self.final_states.into_values() {
            store.set_state(state);
        }
        Ok(())
    }
}
