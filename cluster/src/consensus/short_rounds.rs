//! Confirms a read with two messages among three voters, where the leader and one follower are a quorum. This is a
//! *short round*. In a *full round*, raft-rs sends a heartbeat to every peer. Raft §5 has the numbered conditions and
//! the proof.

use super::mutants::Mutant;
use super::read_queue::SecondRequest;
use super::replica::Replica;
use super::settings::Settings;
use raft::StateRole;
use raft::eraftpb as pb;
use raft::eraftpb::MessageType::{MsgHeartbeatResponse, MsgReadIndex, MsgReadIndexResp};
use std::time::Duration;
use wire::Format;
use wire::ids::ReplicaId;

/// How long a leader waits for its preferred follower before it asks the other one.
const SECOND_REQUEST_AFTER: Duration = Duration::from_millis(10);
/// How often a leader asks both followers at once. Otherwise it would keep a slow follower that answers just in time.
const FULL_ROUND_EVERY: Duration = Duration::from_secs(1);

/// Whether replicas may begin short rounds while `active` is the cluster's format. They answer them in any format.
pub(super) fn are_allowed(active: Format) -> bool {
    // Gate: short read rounds.
    active >= Format::V7
}

impl Replica {
    /// Shortens the round that raft-rs has just begun, whose messages are in its queue from position `first` on.
    /// Returns the heartbeat that a leader holds back.
    pub(super) fn shorten_round(&mut self, first: usize, now: Duration, settings: &Settings) -> Option<SecondRequest> {
        if !settings.short_rounds {
            return None;
        }
        let raft = &mut self.node.raft;
        if raft.state == StateRole::Follower {
            // The field `term` must stay 0, or raft-rs would panic in a replica that forwards the request.
            let term = raft.term;
            raft.msgs[first..].iter_mut().for_each(|request| request.log_term = term);
            return None;
        }
        let preferred = self.reads.preferred.filter(|follower| self.is_quorum_with(*follower, settings))?;
        if now >= self.reads.next_full_round {
            self.reads.next_full_round = now + FULL_ROUND_EVERY;
            return None;
        }
        let mut second = None;
        for heartbeat in self.node.raft.msgs.split_off(first) {
            if heartbeat.to == preferred.0 {
                self.node.raft.msgs.push(heartbeat);
            } else if self.conf.votes(ReplicaId(heartbeat.to)) {
                second = Some(SecondRequest { heartbeat, due: now + SECOND_REQUEST_AFTER });
            }
        }
        second
    }

    /// Returns when the leader will ask its other follower, unless the round completes first.
    pub(super) fn second_request_due(&self) -> Option<Duration> {
        Some(self.reads.round.as_ref()?.second.as_ref()?.due)
    }

    /// Sends the heartbeat that was held back, if it is due.
    pub(super) fn send_second_request(&mut self, now: Duration) {
        let second = self.reads.round.as_mut().and_then(|round| round.second.take_if(|second| now >= second.due));
        self.node.raft.msgs.extend(second.map(|second| second.heartbeat));
    }

    /// Prefers the sender of `message` from now on, if it is the first voter to answer a round.
    pub(super) fn note_first_answer(&mut self, message: &pb::Message) {
        let (sender, open_rounds) = (ReplicaId(message.from), &self.node.raft.read_only.pending_read_index);
        let is_answer = message.get_msg_type() == MsgHeartbeatResponse;
        if is_answer && open_rounds.contains_key(&message.context[..]) && self.conf.votes(sender) {
            self.reads.preferred = Some(sender);
        }
    }

    /// Whether `message` is a request for a read index that may be answered without a full round. A request without a
    /// term never is, because no leader has term 0.
    pub(super) fn can_answer_at_once(&self, message: &pb::Message, settings: &Settings) -> bool {
        let (raft, mutants) = (&self.node.raft, settings.mutants);
        // Conditions 2 to 4.
        message.get_msg_type() == MsgReadIndex
            && (raft.state == StateRole::Leader || mutants.has(Mutant::FormerLeaderAnswers))
            && (message.log_term == raft.term || mutants.has(Mutant::AnswerAnyTerm))
            && (raft.commit_to_current_term() || mutants.has(Mutant::AnswerBeforeCommit))
            && self.is_quorum_with(ReplicaId(message.from), settings)
    }

    /// Answers a request with the commit index, in the same form as raft-rs does after a full round.
    pub(super) fn answer_at_once(&mut self, mut request: pb::Message, now: Duration, settings: &Settings) {
        let mut answer = pb::Message::default();
        answer.set_msg_type(MsgReadIndexResp);
        (answer.from, answer.to, answer.term) = (self.id.0, request.from, request.log_term);
        answer.index = self.node.raft.raft_log.committed;
        answer.set_entries(request.take_entries());
        self.node.raft.msgs.push(answer);
        // Condition 8.
        if settings.mutants.has(Mutant::LeaseFromRequest) {
            self.grant_lease(now, settings);
        }
    }

    /// Whether this replica and `follower` are two of three voters, in a membership that is not changing (conditions 5
    /// to 7).
    fn is_quorum_with(&self, follower: ReplicaId, settings: &Settings) -> bool {
        let (conf, mutants) = (&self.conf, settings.mutants);
        let is_one_of_three = conf.voters.len() == 3 && self.may_lead(settings);
        let is_other_voter = follower != self.id && conf.voters.contains(&follower);
        // raft-rs counts the entries that a new leader inherits as a pending change. That would hide the mutant of
        // condition 4, so the mutant removes this check too.
        let is_pending = self.node.raft.has_pending_conf() && !mutants.has(Mutant::AnswerBeforeCommit);
        let is_settled = conf.voters_outgoing.is_empty() && !is_pending;
        (is_one_of_three || mutants.has(Mutant::AnswerAmongFive))
            && (is_other_voter || mutants.has(Mutant::AnswerNonVoter))
            && (is_settled || mutants.has(Mutant::AnswerDuringChange))
    }
}
