//! The queue of [`ShardEvent`]s that wait for a shard's actor.
//!
//! Callers get their replies without the actor's help, so an event wakes the actor only if the actor has work that is
//! waiting for an event. Otherwise the actor handles the queued events together with its next message.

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
    /// Adds an event, and returns whether the actor must be woken.
    pub(crate) fn put(&self, event: ShardEvent) -> bool {
        let mut inner = self.lock();
        inner.events.push(event);
        std::mem::take(&mut inner.awaited)
    }

    pub(crate) fn take(&self) -> Vec<ShardEvent> {
        std::mem::take(&mut *self.lock()).events
    }

    /// Makes the next event wake the actor. Returns `false` if an event is already queued.
    pub(crate) fn await_next(&self) -> bool {
        let mut inner = self.lock();
        inner.awaited = inner.events.is_empty();
        inner.awaited
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
