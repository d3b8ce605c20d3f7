//! A group shrinks only to voters that are known to live.
//!
//! The old voters commit the change, the one that goes among them: nothing in Raft asks whether those who stay still have a quorum.
//! And a replica that has just died counts as heard for an election time-out. So an empty entry goes ahead of the change, and a
//! quorum of those who stay has to acknowledge it.

use super::effect::{ChangeRejection, Effect, Outcome};
use super::input::{Change, Ticket};
use super::replica::Replica;
use super::settings::Settings;
use std::time::Duration;
use wire::ids::ReplicaId;

/// A change that waits for those who stay.
pub(super) struct Shrink {
    pub ticket: Ticket,
    change: Change,
    leaver: ReplicaId,
    /// Of the empty entry.
    index: u64,
    until: Duration,
}

impl Replica {
    /// The voter that `change` takes away without a successor.
    pub(super) fn shrinks_by(&self, change: &Change) -> Option<ReplicaId> {
        let (Change::Remove(leaver) | Change::Demote(leaver)) = *change else { return None };
        self.conf.votes(leaver).then_some(leaver)
    }

    pub(super) fn begin_shrink(
        &mut self,
        ticket: Ticket,
        change: Change,
        leaver: ReplicaId,
        until: Duration,
    ) -> Result<(), Outcome> {
        self.node.propose(Vec::new(), Vec::new()).map_err(|_| Outcome::NotRun)?;
        self.shrink = Some(Shrink { ticket, change, leaver, index: self.node.raft.raft_log.last_index(), until });
        Ok(())
    }

    /// Proposes the change once enough have answered. Gives up when its time is over, or this replica leads no more.
    pub(super) fn finish_shrink(&mut self, now: Duration, settings: &Settings, out: &mut Vec<Effect>) {
        let Some(shrink) = self.shrink.take() else { return };
        let done = match self.check(&shrink.change, settings) {
            Err(outcome) => Err(outcome),
            Ok(()) if now >= shrink.until => Err(Outcome::Refused(ChangeRejection::NoQuorum)),
            Ok(()) if self.is_answered(&shrink) => self.propose_change(shrink.ticket, &shrink.change),
            Ok(()) => {
                self.shrink = Some(shrink);
                return;
            }
        };
        out.extend(done.err().map(|outcome| Effect::Answer { ticket: shrink.ticket, outcome }));
    }

    fn is_answered(&self, shrink: &Shrink) -> bool {
        let stay = self.conf.voters.iter().filter(|voter| **voter != shrink.leaver);
        let has = |voter: &&ReplicaId| self.node.raft.prs().get(voter.0).is_some_and(|at| at.matched >= shrink.index);
        stay.clone().filter(has).count() > stay.count() / 2
    }
}
