//! One schedule for each condition of a short round (Raft §5). Each ends in a stale read with the mutant that removes
//! the condition, and in none without it.

use super::harness::{GROUP, Harness};
use crate::consensus::*;
use raft::eraftpb::MessageType::{
    MsgAppend, MsgAppendResponse, MsgHeartbeat, MsgReadIndex, MsgReadIndexResp, MsgRequestVote, MsgRequestVoteResponse,
    MsgTimeoutNow,
};
use std::time::Duration;
use wire::ids::{Index, ReplicaId};

/// Runs `schedule` twice on a group that replica 1 leads. The schedule returns whether its read was stale.
fn assert_stale_only_with(mutant: Mutant, voters: u64, schedule: impl Fn(&mut Harness) -> bool) {
    let is_stale = |mutants| {
        let lease_drift = (mutant == Mutant::LeaseFromRequest).then_some(Duration::from_millis(10));
        let settings = Settings { short_rounds: true, lease_drift, mutants, ..Settings::default() };
        let mut harness = Harness::with(voters, settings);
        harness.elect(1);
        harness.ticks(6);
        schedule(&mut harness)
    };
    assert!(!is_stale(Mutants::default()), "the read is stale although every rule is in force");
    assert!(is_stale(Mutants::default().with(mutant)), "{mutant:?} caused no stale read");
}

impl Harness {
    /// Runs `steps` while the nodes in `ids` get no ticks or messages.
    fn while_paused<T>(&mut self, ids: &[u64], steps: impl FnOnce(&mut Harness) -> T) -> T {
        let paused: Vec<_> = ids.iter().filter_map(|id| self.stands.remove_entry(id)).collect();
        let result = steps(self);
        self.stands.extend(paused);
        result
    }

    /// Returns the index at which a write was acknowledged.
    fn acknowledged(&self, write: Ticket) -> Index {
        let Some(Outcome::Committed(index)) = self.answer(write) else { panic!("the write was not acknowledged") };
        *index
    }

    fn write(&mut self, leader: u64) -> Index {
        let write = self.propose(leader, "new");
        self.run();
        self.acknowledged(write)
    }

    fn elect_and_write(&mut self, leader: u64) -> Index {
        self.elect(leader);
        self.write(leader)
    }

    /// Sends replica 1's new entries to `followers`, and commits them with replica 2. No follower learns of the commit.
    fn commit_unannounced(&mut self, followers: &[u64]) {
        followers.iter().for_each(|follower| self.pass(1, *follower, MsgAppend));
        self.pass(2, 1, MsgAppendResponse);
        self.at(1).outbox.clear();
    }

    /// Makes replica 2 the leader with the vote of replica 3. It has not committed anything yet, and replica 1 does not
    /// learn of its term.
    fn transfer_unnoticed(&mut self) {
        self.give(1, Input::Transfer { group: GROUP, to: ReplicaId(2) });
        self.pass(1, 2, MsgTimeoutNow);
        self.pass(2, 3, MsgRequestVote);
        self.pass(3, 2, MsgRequestVoteResponse);
        assert_eq!(self.view(2).role, Role::Leader);
    }

    /// Whether replica `id` has served `read` from rows that lack the entry at `written`.
    fn has_missed(&self, id: u64, read: Ticket, written: Index) -> bool {
        matches!(self.answer(read), Some(Outcome::ReadAt(_))) && self.view(id).applied < written
    }

    /// Reads at replica `id` while the nodes in `paused` are paused, and returns whether the read missed `written`.
    fn read_misses(&mut self, id: u64, paused: &[u64], written: Index) -> bool {
        self.while_paused(paused, |harness| {
            let read = harness.read(id);
            harness.run();
            harness.has_missed(id, read, written)
        })
    }
}

/// The answer to an earlier request is delayed until after a write.
#[test]
fn a_read_needs_a_request_that_was_made_after_it_began() {
    assert_stale_only_with(Mutant::JoinRound, 3, |harness| {
        harness.read(3);
        harness.pass(3, 1, MsgReadIndex);
        let answer = harness.intercept(1);
        let written = harness.while_paused(&[3], |harness| harness.write(1));
        let read = harness.read(3);
        harness.receive(&answer);
        harness.has_missed(3, read, written)
    });
}

/// This is about full rounds. An answer to a follower's round arrives after a change of leader, and after a copy of the
/// follower's request.
#[test]
fn a_duplicated_request_starts_no_second_round() {
    assert_stale_only_with(Mutant::RepeatedRequests, 3, |harness| {
        harness.read(3);
        let mut request = harness.intercept(3);
        request.log_term = 0;
        harness.receive(&request);
        harness.pass(1, 2, MsgHeartbeat);
        harness.sync(2);
        let late_answer = harness.intercept(2);
        harness.run();
        let written = harness.while_paused(&[1], |harness| harness.elect_and_write(2));
        let read = harness.read(1);
        harness.receive(&request);
        harness.receive(&late_answer);
        harness.has_missed(1, read, written)
    });
}

/// The leader restarts in the same term, with a commit index from before its last write.
#[test]
fn a_replica_that_no_longer_leads_does_not_answer() {
    assert_stale_only_with(Mutant::FormerLeaderAnswers, 3, |harness| {
        let flushed = harness.at(1).state.clone();
        let write = harness.propose(1, "new");
        harness.commit_unannounced(&[2]);
        harness.apply(1);
        harness.at(1).state = flushed;
        harness.restart(1);
        harness.read_misses(3, &[2], harness.acknowledged(write))
    });
}

/// A request reaches a deposed leader. No replica sends it there, so the test changes its address.
#[test]
fn a_leader_does_not_answer_a_request_of_a_later_term() {
    assert_stale_only_with(Mutant::AnswerAnyTerm, 3, |harness| {
        let written = harness.while_paused(&[1], |harness| {
            harness.elect(2);
            harness.ticks(6);
            harness.at(3).holds_applies = true;
            harness.write(2)
        });
        let read = harness.read(3);
        let mut request = harness.intercept(3);
        request.to = 1;
        harness.receive(&request);
        harness.run();
        harness.has_missed(3, read, written)
    });
}

/// The new leader has its predecessor's last write, but does not know that it is committed.
#[test]
fn a_leader_does_not_answer_before_its_first_commit() {
    assert_stale_only_with(Mutant::AnswerBeforeCommit, 3, |harness| {
        let write = harness.propose(1, "new");
        harness.commit_unannounced(&[2, 3]);
        harness.apply(1);
        harness.transfer_unnoticed();
        harness.pass(2, 3, MsgAppend);
        let read = harness.read(3);
        harness.pass(3, 2, MsgReadIndex);
        harness.pass(2, 3, MsgReadIndexResp);
        harness.has_missed(3, read, harness.acknowledged(write))
    });
}

#[test]
fn two_of_five_voters_cannot_confirm_a_read() {
    assert_stale_only_with(Mutant::AnswerAmongFive, 5, |harness| {
        let written = harness.while_paused(&[1, 2], |harness| harness.elect_and_write(3));
        harness.read_misses(2, &[3, 4, 5], written)
    });
}

#[test]
fn a_leader_and_a_learner_cannot_confirm_a_read() {
    assert_stale_only_with(Mutant::AnswerNonVoter, 3, |harness| {
        harness.add_learner(1, 4);
        let written = harness.while_paused(&[1, 4], |harness| harness.elect_and_write(2));
        harness.read_misses(4, &[2, 3], written)
    });
}

/// Replicas 1 and 4 are two of the three incoming voters. Replicas 2 and 3 do not know that the swap is committed, so
/// they elect a leader and commit a write under the old membership.
#[test]
fn two_incoming_voters_cannot_confirm_a_read_in_a_joint_membership() {
    assert_stale_only_with(Mutant::AnswerDuringChange, 3, |harness| {
        harness.add_learner(1, 4);
        harness.change(1, Change::Swap { into: ReplicaId(4), out: ReplicaId(3) });
        harness.commit_unannounced(&[2, 3, 4]);
        harness.transfer_unnoticed();
        let write = harness.propose(2, "new");
        // The first append is lost, so the write is committed together with the swap.
        harness.sync(2);
        harness.at(2).outbox.clear();
        harness.while_paused(&[1, 4], |harness| harness.ticks(6));
        harness.read_misses(4, &[2, 3], harness.acknowledged(write))
    });
}

/// A request is delayed until its sender has elected another leader.
#[test]
fn answering_a_request_grants_no_lease() {
    assert_stale_only_with(Mutant::LeaseFromRequest, 3, |harness| {
        harness.read(3);
        let request = harness.intercept(3);
        let written = harness.while_paused(&[1], |harness| harness.elect_and_write(2));
        harness.receive(&request);
        harness.stands[&1].core.lease(GROUP, harness.now).is_some_and(|index| index < written)
    });
}
