//! A group's *gate* makes its commands and timers wait for the last moment of a regrouping, so that the messages in
//! flight can arrive. It is only in the leader's memory, and no guarantee depends on it (P45).

use crate::clock::monotonic_now;
use sdk::Error;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use wire::error::reasons;
use wire::ids::GroupId;

/// A gate opens by itself after this time, in case the node that closed it has failed.
const CLOSED_MAX: Duration = Duration::from_millis(1600);

pub(crate) struct Gates(BTreeMap<GroupId, Gate>);

#[derive(Default)]
struct Gate {
    closed_until: Mutex<Option<Instant>>,
    /// A `watch` channel would wake the calls in a random order, so that a simulation could not be replayed.
    opened: Notify,
}

impl Gates {
    pub(crate) fn of(groups: impl Iterator<Item = GroupId>) -> Gates {
        Gates(groups.map(|group| (group, Gate::default())).collect())
    }

    pub(crate) fn close(&self, group: GroupId) {
        if let Some(gate) = self.0.get(&group) {
            *gate.closed_until.lock().unwrap_or_else(PoisonError::into_inner) = Some(monotonic_now() + CLOSED_MAX);
        }
    }

    pub(crate) fn open(&self, group: GroupId) {
        if let Some(gate) = self.0.get(&group) {
            *gate.closed_until.lock().unwrap_or_else(PoisonError::into_inner) = None;
            gate.opened.notify_waiters();
        }
    }

    pub(crate) fn closed_until(&self, group: GroupId) -> Option<Instant> {
        let until = *self.0.get(&group)?.closed_until.lock().unwrap_or_else(PoisonError::into_inner);
        until.filter(|until| monotonic_now() < *until)
    }

    /// Waits until the gate is open.
    pub(crate) async fn pass(&self, group: GroupId, deadline: Instant) -> Result<(), Error> {
        // The wait is created before the gate is read, so that it misses no opening.
        let opened = self.0.get(&group).map(|gate| gate.opened.notified());
        let Some((opened, until)) = opened.zip(self.closed_until(group)) else { return Ok(()) };
        let _ = tokio::time::timeout_at(until.min(deadline).into(), opened).await;
        match monotonic_now() < deadline {
            true => Ok(()),
            false => Err(reasons::DEADLINE.refuse("the call's deadline passed while the cluster changed its groups")),
        }
    }
}
