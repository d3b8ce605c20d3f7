//! Membership changes: which ones a leader may propose, and what happens when one is committed (Raft §4).

use super::convert::conf_from_raft;
use super::effect::{ChangeRejection, Outcome};
use super::input::{Change, Ticket};
use super::mutants::Mutant;
use super::replica::Replica;
use super::seed::Conf;
use super::settings::Settings;
use protobuf::Message as _;
use raft::eraftpb as pb;
use raft::{Changer, ProgressState, StateRole};
use std::time::Duration;
use wire::ids::ReplicaId;

fn single(replica: ReplicaId, kind: pb::ConfChangeType) -> pb::ConfChangeSingle {
    let mut single = pb::ConfChangeSingle { node_id: replica.0, ..pb::ConfChangeSingle::default() };
    single.set_change_type(kind);
    single
}

/// Converts a change to its raft-rs form. A change with one step is a simple change, and one with two steps uses a
/// joint configuration that ends automatically (`Implicit`).
fn to_raft(change: &Change) -> pb::ConfChangeV2 {
    use pb::ConfChangeType::{AddLearnerNode, AddNode, RemoveNode};
    let steps = match *change {
        Change::AddLearner(replica) | Change::Demote(replica) => vec![single(replica, AddLearnerNode)],
        Change::Promote(replica) => vec![single(replica, AddNode)],
        Change::Remove(replica) => vec![single(replica, RemoveNode)],
        Change::Swap { into, out } => vec![single(into, AddNode), single(out, RemoveNode)],
    };
    let mut out = pb::ConfChangeV2::default();
    if steps.len() > 1 {
        out.set_transition(pb::ConfChangeTransition::Implicit);
    }
    out.set_changes(steps.into());
    out
}

impl Replica {
    /// Whether this replica votes, in either half of a joint membership. Only a voter may lead or serve reads (P26).
    pub(super) fn may_lead(&self, settings: &Settings) -> bool {
        self.node.raft.promotable() || settings.mutants.has(Mutant::NonVoterLeads)
    }

    /// Starts a membership change. If this returns an error, the change was not appended to any log.
    pub(super) fn change(
        &mut self,
        ticket: Ticket,
        change: Change,
        now: Duration,
        settings: &Settings,
    ) -> Result<(), Outcome> {
        self.check(&change, settings)?;
        match self.shrinks_by(&change).filter(|_| !settings.mutants.has(Mutant::ShrinkUnasked)) {
            Some(leaver) => self.begin_shrink(ticket, change, leaver, now + settings.election_max()),
            None => self.propose_change(ticket, &change),
        }
    }

    pub(super) fn propose_change(&mut self, ticket: Ticket, change: &Change) -> Result<(), Outcome> {
        let pending = self.node.raft.pending_conf_index;
        if self.node.propose_conf_change(Vec::new(), to_raft(change)).is_err() {
            // raft-rs marks a change as pending before it checks that the entry fits the limit on uncommitted bytes. A
            // group that gets no further entry would then refuse every later change.
            self.node.raft.pending_conf_index = pending;
            return Err(Outcome::NotRun);
        }
        self.remember_last(ticket);
        Ok(())
    }

    /// Validates a change in advance, because raft-rs returns `Ok` for a change that it rejects and silently turns it
    /// into an empty entry (Raft §4).
    pub(super) fn check(&self, change: &Change, settings: &Settings) -> Result<(), Outcome> {
        let raft = &self.node.raft;
        if raft.state != StateRole::Leader {
            return Err(Outcome::NotLeader(self.leader()));
        }
        let conf = &self.conf;
        let changing = raft.has_pending_conf() || self.shrink.is_some();
        if changing || !raft.apply_to_current_term() || !conf.voters_outgoing.is_empty() {
            return Err(Outcome::Refused(ChangeRejection::ChangePending));
        }
        let sensible = match *change {
            Change::AddLearner(replica) => !conf.contains(replica),
            Change::Promote(replica) => conf.learners.contains(&replica),
            Change::Swap { into, out } => conf.learners.contains(&into) && conf.voters.contains(&out),
            Change::Demote(replica) => conf.voters.contains(&replica),
            Change::Remove(replica) => conf.contains(replica),
        };
        let change_v2 = to_raft(change);
        let mut changer = Changer::new(raft.prs());
        let possible = match change_v2.enter_joint() {
            Some(auto_leave) => changer.enter_joint(auto_leave, &change_v2.changes).is_ok(),
            None => changer.simple(&change_v2.changes).is_ok(),
        };
        if !sensible || !possible {
            return Err(Outcome::Refused(ChangeRejection::Impossible));
        }
        // Raft §4: never propose to remove or demote the leader, although the core must cope if that happens anyway.
        let leaver = match *change {
            Change::Swap { out, .. } => Some(out),
            Change::Demote(replica) | Change::Remove(replica) => Some(replica),
            Change::AddLearner(_) | Change::Promote(_) => None,
        };
        if leaver == Some(self.id) && !settings.leader_may_leave {
            return Err(Outcome::Refused(ChangeRejection::Leader));
        }
        // Raft §4: promote a learner only when it has nearly the whole log.
        let (Change::Promote(newcomer) | Change::Swap { into: newcomer, .. }) = *change else { return Ok(()) };
        let near = raft.prs().get(newcomer.0).is_some_and(|peer| {
            let lag = raft.raft_log.last_index().saturating_sub(peer.matched);
            // A learner that still needs a snapshot has not caught up, however short the log is.
            let follows = peer.state != ProgressState::Snapshot && peer.matched + 1 >= raft.raft_log.first_index();
            follows && lag <= settings.promote_lag_max
        });
        if near { Ok(()) } else { Err(Outcome::Refused(ChangeRejection::Behind)) }
    }

    /// Applies a committed membership change. This must happen before any later entry is emitted and before
    /// `advance_apply_to` reaches its index, so that a joint configuration can end by itself (Raft §1.7). The driver
    /// gets the new membership with the entry and writes both in one state batch (Raft §2).
    pub(super) fn apply_change(&mut self, entry: &pb::Entry, settings: &Settings) -> Conf {
        // Raft §2: an error here means that the membership and the log disagree, and it is unsafe to continue.
        let conf = self.changed(entry).expect("a committed change fits the membership before it");
        if (&conf.voters, &conf.voters_outgoing) != (&self.conf.voters, &self.conf.voters_outgoing) {
            self.unflushed_voter_change = Some(entry.index);
        }
        self.conf = conf.clone();
        self.step_down_unless_voter(settings);
        conf
    }

    /// Applies a change to the membership in raft-rs and returns the result.
    pub(super) fn changed(&mut self, entry: &pb::Entry) -> Result<Conf, String> {
        let unread = |why: protobuf::ProtobufError| format!("it does not decode: {why}");
        let conf = match entry.get_entry_type() {
            pb::EntryType::EntryConfChange => {
                let change = pb::ConfChange::parse_from_carllerche_bytes(&entry.data).map_err(unread)?;
                self.node.apply_conf_change(&change)
            }
            _ => {
                let change = pb::ConfChangeV2::parse_from_carllerche_bytes(&entry.data).map_err(unread)?;
                self.node.apply_conf_change(&change)
            }
        };
        Ok(conf_from_raft(&conf.map_err(|why| why.to_string())?))
    }

    /// Steps down if this leader is no longer a voter, which happens when it was elected before it applied its own
    /// removal. It would otherwise panic at its next commit, or answer reads without a quorum (Raft §4).
    fn step_down_unless_voter(&mut self, settings: &Settings) {
        if self.node.raft.state == StateRole::Leader && !self.may_lead(settings) {
            self.step_down();
        }
    }

    pub(super) fn step_down(&mut self) {
        if self.node.raft.state == StateRole::Leader {
            let term = self.node.raft.term;
            self.node.raft.become_follower(term, raft::INVALID_ID);
        }
    }

    /// Transfers leadership to a voter. Proposals are rejected in the meantime. The transfer is silently abandoned one
    /// election timeout after the first request, and repeating the request does not restart it (Raft §4).
    pub(super) fn transfer(&mut self, to: ReplicaId) {
        let raft = &mut self.node.raft;
        if raft.state != StateRole::Leader || to == self.id || !raft.prs().conf().voters().contains(to.0) {
            return;
        }
        if raft.lead_transferee == Some(to.0) {
            let last = raft.raft_log.last_index();
            if raft.prs().get(to.0).is_some_and(|peer| peer.matched == last) {
                // The earlier `MsgTimeoutNow` was lost, or arrived when the peer could not campaign.
                raft.send_timeout_now(to.0);
            }
            return;
        }
        // Raft §6: the lease must end before the library can send `MsgTimeoutNow`.
        self.forfeit_lease();
        self.node.transfer_leader(to.0);
    }
}
