//! Instances that have finished a call and have been reset to their snapshot. Most of the cost of a new instance is its
//! page faults, which a reused instance avoids. An instance serves only one script, and so only one account.

use super::session::State;
use super::snapshot::{STACK_END, Snapshot};
use crate::child::call::Call;
use crate::child::task;
use crate::child::wasi::Core;
use crate::lock;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};
use wasmtime::{Result, Store, Val};

/// The maximum number of idle instances, which is the most calls that an account can have in progress.
const IDLE_MAX: usize = 256;
/// The most memory that idle instances have to themselves. A small node allows an eighth of what its guests may use.
const IDLE_BYTES_MAX: u64 = 256 << 20;
/// All but this many instances are dropped when they have been idle for [`IDLE_TIME`].
const LASTING_MAX: usize = 16;
pub const IDLE_TIME: Duration = Duration::from_secs(10);
/// An instance is replaced after this many calls, because a reset compares every page that any of them has written.
const CALLS_MAX: u32 = 1000;

/// The idle instances, oldest first.
#[derive(Default)]
pub struct IdleInstances(Mutex<VecDeque<Idle>>);

pub struct Idle {
    script: u64,
    snapshot: Weak<Snapshot>,
    store: Store<State>,
    memory_bytes: usize,
    /// The part of the memory that is not shared with the snapshot.
    own_bytes: u64,
    since: Instant,
}

impl IdleInstances {
    /// Returns the instance that was used last, among those whose memory is within the limit of `call`.
    pub fn take(&self, script: u64, snapshot: &Arc<Snapshot>, call: &Call) -> Option<Idle> {
        let (mut all, max) = (lock(&self.0), call.limits.memory_bytes + call.engine_bytes);
        let at = all.iter().rposition(|idle| {
            idle.script == script && idle.snapshot.as_ptr() == Arc::as_ptr(snapshot) && idle.memory_bytes <= max
        })?;
        all.remove(at)
    }

    /// Resets an instance to the `snapshot` that it was restored from, and keeps it if that is worthwhile. An instance
    /// has no state other than its memory and its stack pointer.
    pub fn put(&self, script: u64, snapshot: &Arc<Snapshot>, mut store: Store<State>) {
        let session = &mut store.data_mut().extra;
        let Some(exports) = session.exports.clone().filter(|_| session.calls < CALLS_MAX) else { return };
        // Asking the kernel is slow, and needless after a call without page faults. An instance's first call always has
        // some, which shows whether the system counts them.
        let (known, has_faulted) = (session.copied.take(), task::page_faults() > 0);
        let (are_counted, memory) = (has_faulted || known.is_some(), exports.memory.data_mut(&mut store));
        let copied = known.filter(|_| !has_faulted).unwrap_or_else(|| snapshot.copied(memory));
        let Some(own_bytes) = snapshot.reset(memory, &copied) else { return };
        if exports.stack_pointer.set(&mut store, Val::I32(STACK_END as i32)).is_err() {
            return;
        }
        let (memory_bytes, state) = (exports.memory.data_size(&store), store.data_mut());
        state.call.end();
        state.extra = state.extra.for_next_call();
        state.extra.copied = are_counted.then_some(copied);
        let (max, snapshot) = (IDLE_BYTES_MAX.min(state.call.shared_memory_bytes / 8), Arc::downgrade(snapshot));
        lock(&self.0).push_back(Idle { script, snapshot, store, memory_bytes, own_bytes, since: Instant::now() });
        self.drop_oldest_while(|all| all.len() > IDLE_MAX || all.iter().map(|idle| idle.own_bytes).sum::<u64>() > max);
    }

    /// Frees the instances that a burst of calls has left behind.
    pub fn drop_unused(&self) {
        self.drop_oldest_while(|all| all.len() > LASTING_MAX && all[0].since.elapsed() >= IDLE_TIME);
    }

    fn drop_oldest_while(&self, is_too_much: impl Fn(&VecDeque<Idle>) -> bool) {
        let (mut all, mut oldest) = (lock(&self.0), vec![]);
        while is_too_much(&all) {
            oldest.extend(all.pop_front());
        }
        // Dropping an instance unmaps its memory, which is slow, so the lock is released first.
        drop(all);
        drop(oldest);
    }

    /// Drops the instances of a script, and those whose snapshot is gone.
    pub fn remove(&self, script: u64) {
        lock(&self.0).retain(|idle| idle.script != script && idle.snapshot.strong_count() > 0);
    }
}

impl Idle {
    /// Assigns the instance to a call, and counts its memory against the call's limits.
    pub fn reuse(self, mut call: Call) -> Result<Store<State>> {
        call.grow(self.memory_bytes)?;
        let mut store = self.store;
        *store.data_mut() = Core::new(call, std::mem::take(&mut store.data_mut().extra));
        store.set_epoch_deadline(1);
        Ok(store)
    }
}
