//! Linearizable reads through ReadIndex, and the leases that a completed round grants (Raft §5, §6). Each group has at
//! most one round in flight, which serves all reads that were waiting when it began.

use super::effect::Effect;
use super::mutants::Mutant;
use super::read_queue::ReadRound;
use super::replica::Replica;
use super::settings::Settings;
use raft::eraftpb as pb;
use raft::{ReadState, StateRole};
use std::time::Duration;
use wire::ids::{Index, ReplicaId};

/// Returns a read context that is unique across replicas and restarts. A repeated context would let a late response
/// serve a stale read (P26).
fn context(replica: ReplicaId, boot: u64, round: u64, settings: &Settings) -> Vec<u8> {
    let boot = if settings.mutants.has(Mutant::RepeatedContexts) { 0 } else { boot };
    [replica.0, boot, round].iter().flat_map(|part| part.to_be_bytes()).collect()
}

/// The length of the part of a context that names the replica and its incarnation.
const ORIGIN_BYTES: usize = 16;

impl Replica {
    /// Records a peer's request for a full round, and returns whether this leader has seen it or a later one.
    ///
    /// raft-rs would start a second round under the same context. A late answer to the first round would complete it,
    /// and with it every round that began in between (P26).
    pub(super) fn is_repeated_request(&mut self, request: &pb::Message, settings: &Settings) -> bool {
        let mutants = settings.mutants;
        let is_checked = !mutants.has(Mutant::RepeatedRequests) && !mutants.has(Mutant::RepeatedContexts);
        if self.node.raft.state != StateRole::Leader || !is_checked {
            return false;
        }
        let context = request.entries.first().map_or(&[][..], |entry| &entry.data[..]);
        let (origin, round) = context.split_at(ORIGIN_BYTES.min(context.len()));
        let latest = self.reads.latest_requests.entry(origin.to_vec()).or_default();
        let is_repeated = round <= &latest[..];
        if !is_repeated {
            *latest = round.to_vec();
        }
        is_repeated
    }

    /// Begins a round for all waiting reads, unless one is in flight or raft-rs would drop it.
    pub(super) fn start_round(&mut self, now: Duration, settings: &Settings) {
        let raft = &self.node.raft;
        let (term, role) = (raft.term, raft.state);
        if self.reads.round.as_ref().is_some_and(|round| (round.term, round.role) != (term, role)) {
            self.reads.return_round();
        }
        if let Some(round) = self.reads.round.as_mut().filter(|_| settings.mutants.has(Mutant::JoinRound)) {
            round.reads.append(&mut self.reads.waiting);
        }
        if self.reads.round.is_some() || self.reads.waiting.is_empty() {
            return;
        }
        let can_read = match role {
            // P26: a leader that is not a voter serves no reads. The `membership` module makes such a leader step down.
            StateRole::Leader => self.may_lead(settings),
            StateRole::Follower => raft.leader_id != raft::INVALID_ID,
            StateRole::Candidate | StateRole::PreCandidate => false,
        };
        // A leader that has committed nothing in its term drops the request silently. So a follower waits until it
        // knows of a commit in that term. Otherwise reads would wait for the round's deadline after every change of
        // leader.
        let knows_commit = raft.commit_to_current_term() || settings.mutants.has(Mutant::AnswerBeforeCommit);
        if !can_read || !knows_commit {
            return;
        }
        self.reads.rounds += 1;
        let context = context(self.id, settings.boot, self.reads.rounds, settings);
        let first_message = self.node.raft.msgs.len();
        self.node.read_index(context.clone());
        let second = self.shorten_round(first_message, now, settings);
        let reads = std::mem::take(&mut self.reads.waiting);
        self.reads.round = Some(ReadRound { context, reads, started: now, term, role, second });
    }

    /// Handles ReadIndex results. Only the one whose context matches the round in flight counts.
    pub(super) fn take_read_states(&mut self, states: Vec<ReadState>, settings: &Settings, out: &mut Vec<Effect>) {
        for state in states {
            let Some(round) = self.reads.round.take_if(|round| round.context == state.request_ctx) else { continue };
            let tickets = round.reads.iter().map(|read| read.ticket);
            self.reads.confirmed.entry(state.index).or_default().extend(tickets);
            self.reads.applied(self.applied, out);
            if self.node.raft.state == StateRole::Leader && self.node.raft.term == round.term {
                self.grant_lease(round.started, settings);
            }
        }
    }

    /// Gives this leader a lease in its current term, counted from `start`.
    pub(super) fn grant_lease(&mut self, start: Duration, settings: &Settings) {
        self.lease.term = self.node.raft.term;
        self.lease.until = start + lease_length(settings);
    }

    /// Returns the index at which a read may be served now without a ReadIndex round. The read must still wait until
    /// that index is applied.
    pub(super) fn lease(&self, now: Duration, settings: &Settings) -> Option<Index> {
        let raft = &self.node.raft;
        if raft.state != StateRole::Leader || !raft.commit_to_current_term() || !self.may_lead(settings) {
            return None;
        }
        // A sole voter needs no lease, because no other replica can be elected.
        if raft.prs().is_singleton() {
            return Some(Index(raft.raft_log.committed));
        }
        settings.lease_drift?;
        let forfeited = self.lease.forfeited_in == Some(raft.term) && !settings.mutants.has(Mutant::LeaseAfterTransfer);
        let holds = self.lease.term == raft.term && now < self.lease.until && !forfeited;
        holds.then_some(Index(raft.raft_log.committed))
    }

    /// Gives up the lease for the rest of this term. After a transfer or a `MsgTimeoutNow`, voters may grant a vote in
    /// spite of a lease (Raft §6).
    pub(super) fn forfeit_lease(&mut self) {
        self.lease.forfeited_in = Some(self.node.raft.term);
    }
}

/// The lease is one tick shorter than the election timeout, because a voter's first tick may come at once, and shorter
/// again by the allowed clock drift (Raft §6).
fn lease_length(settings: &Settings) -> Duration {
    let length = settings.tick * (settings.election_ticks as u32 - 1);
    let length = length.saturating_sub(settings.lease_drift.unwrap_or_default());
    if settings.mutants.has(Mutant::LeaseTooLong) { length * 3 / 2 } else { length }
}
