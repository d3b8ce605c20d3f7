//! Tests of the outcomes of a proposal (Raft §5).

use super::harness::{GROUP, Harness};
use crate::consensus::*;
use bytes::Bytes;
use wire::ids::{ReplicaId, Term};

#[test]
fn a_proposal_is_accepted_only_by_the_leader_of_the_term_it_names() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let term = harness.view(1).term;
    let wrong_node = harness.propose(2, "x");
    let wrong_term = harness.ticket();
    let entry = Bytes::from_static(b"x");
    harness.give(1, Input::Propose { group: GROUP, ticket: wrong_term, entry, term: Term(term.0 - 1) });
    let hint = Some(ReplicaId(1));
    assert_eq!(harness.answer(wrong_node), Some(&Outcome::NotLeader(hint)));
    assert_eq!(harness.answer(wrong_term), Some(&Outcome::NotLeader(hint)));
}

/// A partitioned leader proposes entries, and its successor commits different ones. All of the proposals are definitely
/// `NotRun`, even those beyond the last index that the successor ever writes.
#[test]
fn an_overwritten_proposal_is_definitely_not_run() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.cut.insert(1);
    let lost: Vec<_> = ["a", "b", "c", "d"].into_iter().map(|text| harness.propose(1, text)).collect();
    harness.run();
    harness.elect(2);
    harness.cut.clear();
    harness.ticks(12);
    for ticket in lost {
        assert_eq!(harness.answer(ticket), Some(&Outcome::NotRun));
    }
    assert_eq!(harness.view(1).leader, Some(ReplicaId(2)));
}

/// A quorum has the entry, but the leader is partitioned before it learns that. The log decides the outcome, so the
/// proposal is committed.
#[test]
fn a_proposal_that_reached_a_quorum_commits_after_its_leader_is_partitioned() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.at(1).holds_syncs = true;
    let ticket = harness.propose(1, "kept");
    let appends = std::mem::take(&mut harness.at(1).outbox);
    for (to, bytes) in appends {
        harness.give(to.0, Input::Message { group: GROUP, to, bytes });
    }
    harness.cut.insert(1);
    harness.run();
    harness.elect(2);
    assert_eq!(harness.answer(ticket), None);
    harness.cut.clear();
    harness.at(1).holds_syncs = false;
    harness.ticks(12);
    assert!(matches!(harness.answer(ticket), Some(Outcome::Committed(_))));
}

#[test]
fn proposals_during_a_transfer_are_not_run() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.cut.insert(2);
    harness.propose(1, "2 is behind");
    harness.give(1, Input::Transfer { group: GROUP, to: ReplicaId(2) });
    let ticket = harness.propose(1, "x");
    assert_eq!(harness.answer(ticket), Some(&Outcome::NotRun));
}

#[test]
fn proposals_that_arrive_together_are_sent_in_order_in_one_message() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let term = harness.view(1).term;
    let tickets: Vec<_> = (0..5).map(|_| harness.ticket()).collect();
    let ask = |ticket: &Ticket| Input::Propose { group: GROUP, ticket: *ticket, entry: Bytes::from_static(b"x"), term };
    harness.turn(1, tickets.iter().map(ask).collect());
    assert_eq!(harness.at(1).outbox.len(), 2, "the leader must send one message to each peer");
    harness.run();
    let indexes: Vec<_> = tickets.iter().map(|ticket| harness.answer(*ticket).cloned()).collect();
    let first = harness.view(1).commit.0 - 4;
    let expected: Vec<_> = (first..first + 5).map(|at| Some(Outcome::Committed(wire::ids::Index(at)))).collect();
    assert_eq!(indexes, expected);
}

#[test]
fn a_destroyed_replica_answers_all_pending_requests() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.cut.insert(1);
    let (write, read) = (harness.propose(1, "x"), harness.read(1));
    harness.run();
    harness.give(1, Input::Destroy { group: GROUP, replica: ReplicaId(9) });
    assert_eq!(harness.answer(write), None, "a Destroy for another replica must be ignored");
    harness.give(1, Input::Destroy { group: GROUP, replica: ReplicaId(1) });
    assert_eq!(harness.answer(write), Some(&Outcome::Unknown));
    assert_eq!(harness.answer(read), Some(&Outcome::NotRun));
    let farewell = harness.at(1).written.last().map(|(_, batch, _)| batch.appends[0].destroy);
    assert_eq!(farewell, Some(true));
}

#[test]
fn only_an_idle_leader_announces_a_commit_at_once() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let wait = std::time::Duration::from_millis(10);
    harness.now += wait;
    harness.propose(1, "alone");
    harness.run();
    assert_eq!(harness.view(2).commit, harness.view(1).last);

    harness.propose(1, "right behind it");
    harness.run();
    assert!(harness.view(2).commit < harness.view(1).commit);
    assert!(harness.stands[&1].core.next_turn() <= harness.now + wait, "a turn must be due to announce the commit");
    harness.now += wait;
    harness.turn(1, vec![]);
    harness.run();
    assert_eq!(harness.view(2).commit, harness.view(1).last);
    harness.now += wait;

    harness.at(2).holds_syncs = true;
    harness.at(3).holds_syncs = true;
    harness.propose(1, "first");
    harness.run();
    harness.sync(2);
    harness.propose(1, "second");
    harness.run();
    assert!(harness.view(2).commit < harness.view(1).commit);
    harness.now += wait;
    harness.turn(1, vec![]);
    harness.run();
    assert_eq!(harness.view(2).commit, harness.view(1).commit, "the commit must be announced without a new entry");
}
