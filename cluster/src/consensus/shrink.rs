//! Removes a voter only when the remaining voters are known to be alive.
//!
//! The old voters, including the one that leaves, commit the change, and Raft never checks that the remaining ones
//! still form a quorum. A replica that has just died also counts as active for an election timeout. So the leader first
//! proposes an empty entry, and proposes the change only when a quorum of the remaining voters has acknowledged that
//! entry.

use super::effect::{ChangeRejection, Effect, Outcome};
use super::in_progress::Shrink;
use super::input::{Change, Ticket};
use super::replica::Replica;
use super::settings::Settings;
use std::time::Duration;
use wire::ids::ReplicaId;

impl Replica {
    /// Returns the voter that `change` removes or demotes without a replacement, if there is one.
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

    /// Proposes the change once enough voters have responded. Gives up at the deadline, or when leadership is lost.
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
