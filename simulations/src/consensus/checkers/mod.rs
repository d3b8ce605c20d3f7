//! The invariants and client guarantees that the consensus world checks.

mod caught_up;
mod outcomes;

pub use crate::invariants::Violation;
pub use outcomes::Outcomes;

use super::disk::StoredReplica;
use crate::invariants::{EqualReplicas, OneLeaderATerm};
use crate::oracle::ReadsNeverGoBack;
use caught_up::CaughtUp;
use cluster::consensus::Core;
use std::time::Duration;
use wire::ids::{GroupId, Term};

/// All checkers of a world.
#[derive(Default)]
pub struct Checkers {
    /// Compares replicas by their term, hash and entry count.
    replicas: EqualReplicas<(Term, u64, u64)>,
    caught_up: CaughtUp,
    pub leaders: OneLeaderATerm,
    pub outcomes: Outcomes,
    pub reads: ReadsNeverGoBack,
}

impl Checkers {
    /// Checks a node just after a tick: its holds are within their budget, and it judges its peers correctly.
    pub(super) fn ticked(
        &mut self,
        core: &Core,
        held_bytes_max: usize,
        appended_bytes: usize,
        clock: Duration,
    ) -> Result<(), Violation> {
        let views: Vec<_> = core.groups().filter_map(|group| core.view(group)).collect();
        // The holds are limited before the turn's new entries reach the log.
        let held: usize = views.iter().map(|view| view.held_bytes).sum();
        if held > held_bytes_max + appended_bytes {
            return Err(format!("a node holds {held} bytes of log, but its budget is {held_bytes_max}"));
        }
        views.iter().try_for_each(|view| self.caught_up.ticked(view, clock))
    }

    /// Checks a replica's state after it has applied an entry or installed a snapshot.
    pub fn applied(
        &mut self,
        group: GroupId,
        StoredReplica { replica, live, .. }: &StoredReplica,
    ) -> Result<(), Violation> {
        self.replicas.has(group, *replica, live.applied, (live.term, live.hash, live.count))
    }
}
