//! What comes back to a shard's actor. Callers are answered without it, so it is woken only if it has something to go on with;
//! else it finds the words at its next call or tick.

use crate::driver::ShardEvent;
use std::sync::{Mutex, MutexGuard, PoisonError};

#[derive(Default)]
pub(crate) struct EventQueue(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    events: Vec<ShardEvent>,
    awaited: bool,
}

impl EventQueue {
    /// Whether the actor is to be woken.
    pub(crate) fn put(&self, event: ShardEvent) -> bool {
        let mut inner = self.lock();
        inner.events.push(event);
        std::mem::take(&mut inner.awaited)
    }

    pub(crate) fn take(&self) -> Vec<ShardEvent> {
        std::mem::take(&mut *self.lock()).events
    }

    /// Has the next word wake the actor; `false`: there is one already.
    pub(crate) fn await_next(&self) -> bool {
        let mut inner = self.lock();
        inner.awaited = inner.events.is_empty();
        inner.awaited
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
