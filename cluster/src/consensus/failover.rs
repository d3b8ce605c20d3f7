//! Elections that do not wait for the election timeout (P37, Raft §11).
//!
//! A follower whose leader's process has ended forgets that leader and campaigns *early*. So does a candidate whose
//! vote was split. An early campaign is an ordinary pre-vote, which a voter that still has a leader ignores. It changes
//! only when an election starts, never who may win it.

use super::in_progress::{Failover, NextCampaign};
use super::mutants::{Mutant, Mutants};
use super::replica::Replica;
use super::settings::Settings;
use raft::StateRole;
use raft::eraftpb as pb;
use std::time::Duration;
use wire::ids::ReplicaId;

/// Voters campaign one after another, this many ticks apart. Nodes tick at different moments, so one tick would not
/// keep them apart.
const TURN_TICKS: usize = 2;
/// The most early campaigns (those that do not wait for the election timeout) that a replica starts before it has a
/// leader again. After that only its election timeout applies.
const CAMPAIGNS_MAX: u32 = 6;

/// What a node knows after it has failed to connect to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FailedDial {
    /// The peer's host answered that nothing listens on the port. This is false after a timeout, a reset or a rejected
    /// handshake.
    pub is_refused: bool,
    /// The Raft connection that the peer dialled is still open, so its messages may still arrive.
    pub has_inbound: bool,
}

impl FailedDial {
    /// Whether the peer's replicas must be reported as [down](super::Input::Down).
    pub fn means_down(self, mutants: Mutants) -> bool {
        (self.is_refused || mutants.has(Mutant::DownWithoutRefusal))
            && (!self.has_inbound || mutants.has(Mutant::DownDespiteInbound))
    }
}

impl Replica {
    /// Handles the report that the process of `peer` has ended. The report may be wrong.
    pub(super) fn peer_down(&mut self, peer: ReplicaId, settings: &Settings) {
        let mutants = settings.mutants;
        let is_leader = self.leader() == Some(peer) || mutants.has(Mutant::ForgetAnyLeader);
        // P25: a lease is safe only if every voter waits for the whole election timeout.
        let has_leases = settings.lease_drift.is_some() && !mutants.has(Mutant::ForgetUnderLease);
        if self.node.raft.state != StateRole::Follower || !is_leader || has_leases {
            return;
        }
        // Without a leader, raft-rs answers vote requests. The leader's next message sets the field again.
        self.node.raft.leader_id = raft::INVALID_ID;
        if !mutants.has(Mutant::KeepRefusingVotes) {
            self.refuse_votes_until = Duration::ZERO;
        }
        self.failover.campaigns = 0;
        self.plan_campaign(Some(peer), 0, settings);
        self.campaign_if_due(settings);
    }

    /// Plans another campaign if `message` denies this candidate a vote. If a voter is down, raft-rs cannot tell that
    /// the vote is split, and would wait for a whole election timeout. A candidate that gets no answer keeps waiting,
    /// because the voters may only be slow.
    pub(super) fn note_denied_vote(&mut self, message: &pb::Message, settings: &Settings) {
        let raft = &self.node.raft;
        let is_denial = message.get_msg_type() == pb::MessageType::MsgRequestVoteResponse && message.reject;
        let is_current = raft.state == StateRole::Candidate && message.term == raft.term;
        if is_denial && is_current && !settings.mutants.has(Mutant::WaitAfterSplitVote) {
            self.plan_campaign(None, TURN_TICKS, settings);
        }
    }

    /// Advances the time until the next early campaign by one tick, or cancels that campaign.
    pub(super) fn tick_failover(&mut self, settings: &Settings) {
        let (mutants, term) = (settings.mutants, self.node.raft.term);
        if self.leader().is_some() && !mutants.has(Mutant::CampaignDespiteLeader) {
            self.failover = Failover::default();
        }
        self.failover.next.take_if(|next| next.term != term && !mutants.has(Mutant::InterruptElections));
        if let Some(next) = &mut self.failover.next {
            next.ticks_left = next.ticks_left.saturating_sub(1);
            self.campaign_if_due(settings);
        }
    }

    /// Schedules this replica's campaign. The voters other than `down` campaign one after another, starting
    /// `after_ticks` from now. The order depends on the group and the term, so that the groups of a lost node get
    /// different leaders.
    fn plan_campaign(&mut self, down: Option<ReplicaId>, after_ticks: usize, settings: &Settings) {
        let raft = &self.node.raft;
        let voters = raft.prs().conf().voters().ids();
        let mut voters: Vec<ReplicaId> = voters.iter().map(ReplicaId).filter(|voter| Some(*voter) != down).collect();
        voters.sort_unstable();
        let Some(position) = voters.iter().position(|voter| *voter == self.id) else { return };
        let turn = match settings.mutants.has(Mutant::CampaignTogether) {
            true => 0,
            false => (position + (self.group.0 + raft.term) as usize) % voters.len(),
        };
        let (ticks_left, round_ticks) = (after_ticks + turn * TURN_TICKS, voters.len() * TURN_TICKS);
        self.failover.next = Some(NextCampaign { term: raft.term, ticks_left, round_ticks });
    }

    fn campaign_if_due(&mut self, settings: &Settings) {
        let mutants = settings.mutants;
        let is_spent = self.failover.campaigns >= CAMPAIGNS_MAX && !mutants.has(Mutant::CampaignForEver);
        if is_spent || self.must_not_campaign(settings) || !self.node.raft.promotable() {
            return;
        }
        let Some(next) = self.failover.next.as_mut().filter(|next| next.ticks_left == 0) else { return };
        // The pre-vote is repeated, because the other voters may not have noticed yet that the leader is gone.
        next.ticks_left = if mutants.has(Mutant::CampaignOnce) { usize::MAX } else { next.round_ticks };
        self.failover.campaigns += 1;
        if mutants.has(Mutant::SkipPreVote) {
            return self.node.raft.campaign(raft::CAMPAIGN_ELECTION);
        }
        let _ = self.node.campaign();
    }
}
