//! Instances that have finished a call and have been reset to their snapshot. Most of the cost of a new instance is its
//! page faults, which a reused instance avoids. An instance serves only one script, and so only one account.

use super::host::State;
use super::snapshot::{STACK_END, Snapshot};
use crate::child::call::Call;
use crate::child::wasi::Core;
use crate::lock;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use wasmtime::{Result, Store, Val};

/// The maximum number of idle instances.
const IDLE_MAX: usize = 16;
/// An instance with more memory than this is not reused. A reset may have to compare the whole memory with the
/// snapshot, which can then be slower than creating a new instance.
const MEMORY_BYTES_MAX: usize = 8 << 20;

/// The idle instances, oldest first.
#[derive(Default)]
pub struct IdleInstances(Mutex<VecDeque<Idle>>);

struct Idle {
    script: u64,
    snapshot: Arc<Snapshot>,
    store: Store<State>,
}

impl IdleInstances {
    pub fn take(&self, script: u64, snapshot: &Arc<Snapshot>) -> Option<Store<State>> {
        let mut all = lock(&self.0);
        let at = all.iter().rposition(|idle| idle.script == script && Arc::ptr_eq(&idle.snapshot, snapshot))?;
        all.remove(at).map(|idle| idle.store)
    }

    /// Resets an instance to the `snapshot` that it was restored from, and keeps it for reuse if the reset succeeds. An
    /// instance has no state other than its memory and its stack pointer.
    pub fn put(&self, script: u64, snapshot: &Arc<Snapshot>, mut store: Store<State>) {
        let Some((instance, memory)) = store.data().extra.instance else { return };
        let Some(stack) = instance.get_global(&mut store, "__stack_pointer") else { return };
        let is_reset = snapshot.bytes() <= MEMORY_BYTES_MAX
            && snapshot.reset(memory.data_mut(&mut store))
            && stack.set(&mut store, Val::I32(STACK_END as i32)).is_ok();
        if !is_reset {
            return;
        }
        let state = store.data_mut();
        state.call.end();
        state.extra = state.extra.cleared();
        let mut all = lock(&self.0);
        all.push_back(Idle { script, snapshot: snapshot.clone(), store });
        let oldest = if all.len() > IDLE_MAX { all.pop_front() } else { None };
        // Dropping an instance unmaps its memory, which is slow, so the lock is released first.
        drop(all);
        drop(oldest);
    }

    pub fn remove(&self, script: u64) {
        lock(&self.0).retain(|idle| idle.script != script);
    }
}

/// Assigns an idle instance to a call, and counts the instance's memory against the call's limits.
pub fn reuse(mut store: Store<State>, snapshot: &Snapshot, mut call: Call) -> Result<Store<State>> {
    call.grow(snapshot.bytes())?;
    *store.data_mut() = Core::new(call, store.data().extra.cleared());
    store.set_epoch_deadline(1);
    Ok(store)
}
