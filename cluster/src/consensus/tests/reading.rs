//! Tests of reads and leases (Raft §5, §6).

use super::harness::{Harness, decode};
use crate::consensus::*;
use raft::eraftpb::MessageType::MsgHeartbeat;
use std::time::Duration;
use wire::ids::Index;

fn contexts(harness: &Harness, id: u64) -> Vec<Vec<u8>> {
    let messages = harness.stands[&id].outbox.iter().map(|(_, bytes)| decode(bytes));
    messages.filter(|message| message.get_msg_type() == MsgHeartbeat).map(|message| message.context.to_vec()).collect()
}

/// A read is answered only when its read index has been applied.
#[test]
fn a_read_waits_until_its_index_is_applied() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.at(1).holds_applies = true;
    harness.propose(1, "one");
    harness.run();
    let read = harness.read(1);
    harness.run();
    assert_eq!(harness.answer(read), None);
    harness.apply(1);
    assert_eq!(harness.answer(read), Some(&Outcome::ReadAt(harness.view(1).commit)));
}

#[test]
fn a_follower_reads_through_its_leader() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.propose(1, "one");
    harness.run();
    let commit = harness.view(1).commit;
    let read = harness.read(3);
    harness.run();
    harness.tick();
    assert_eq!(harness.answer(read), Some(&Outcome::ReadAt(commit)));
}

/// Only one ReadIndex round is in flight at a time. A read that arrives during a round is newer than that round, so it
/// waits for the next round.
#[test]
fn a_read_never_joins_a_round_that_began_before_it() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let first = harness.read(1);
    let round = contexts(&harness, 1);
    assert_eq!(round.len(), 2);
    let second = harness.read(1);
    assert_eq!(contexts(&harness, 1).len(), 2, "a second round must not start while the first is in flight");
    harness.run();
    assert!(harness.answer(first).is_some() && harness.answer(second).is_some());
}

/// P26: raft-rs never reports a lost ReadIndex round. After a deadline the read is retried under a new request context,
/// and finally it fails.
#[test]
fn a_lost_read_round_is_retried_under_a_new_context() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let read = harness.read(1);
    let lost = contexts(&harness, 1);
    harness.at(1).outbox.clear();
    harness.now += harness.settings.read_round_max;
    harness.tick_alone(1);
    let again = contexts(&harness, 1);
    assert!(again.iter().any(|context| !context.is_empty() && !lost.contains(context)));
    harness.run();
    assert!(matches!(harness.answer(read), Some(Outcome::ReadAt(_))));
    harness.cut.insert(1);
    let hopeless = harness.read(1);
    harness.now += harness.settings.read_max;
    harness.tick_alone(1);
    assert_eq!(harness.answer(hopeless), Some(&Outcome::NotRun));
}

/// P26: the context that identifies a ReadIndex round is unique across replicas and restarts.
#[test]
fn read_contexts_are_unique_across_replicas_and_restarts() {
    let mut seen = std::collections::BTreeSet::new();
    let mut harness = Harness::of(3);
    for leader in [1, 2, 1, 1] {
        harness.elect(leader);
        for _ in 0..3 {
            harness.read(leader);
            let round = contexts(&harness, leader).into_iter().find(|context| !context.is_empty());
            assert!(seen.insert(round.expect("a round")));
            harness.run();
        }
        harness.restart(leader);
    }
}

/// Raft §5: raft-rs silently drops a ReadIndex round until the leader has committed an entry of its term, so the read
/// waits.
#[test]
fn a_new_leader_reads_only_after_its_first_commit() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.give(1, Input::Transfer { group: super::harness::GROUP, to: wire::ids::ReplicaId(2) });
    harness.at(2).holds_syncs = true;
    harness.run();
    harness.cut.insert(1);
    // Replica 2 campaigns as soon as its vote is on disk. Its first entry is not synced yet at that point.
    harness.sync(2);
    harness.run();
    let view = harness.view(2);
    assert_eq!(view.role, Role::Leader);
    harness.at(3).holds_syncs = true;
    assert!(view.commit < view.last);
    let read = harness.read(2);
    assert!(contexts(&harness, 2).iter().all(Vec::is_empty), "no round may start before the first commit");
    harness.at(2).holds_syncs = false;
    harness.at(3).holds_syncs = false;
    harness.run();
    harness.ticks(6);
    assert_eq!(harness.answer(read), Some(&Outcome::ReadAt(harness.view(2).commit)));
}

/// The leader drops a read request until it has committed an entry of its term. A follower that asked earlier would
/// wait for the round's deadline after every change of leader.
#[test]
fn a_follower_requests_a_read_index_only_after_the_new_leader_has_committed() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.give(1, Input::Transfer { group: super::harness::GROUP, to: wire::ids::ReplicaId(2) });
    harness.at(2).holds_syncs = true;
    harness.run();
    harness.cut.insert(1);
    harness.sync(2);
    harness.run();
    assert_eq!(harness.view(3).leader, Some(wire::ids::ReplicaId(2)));
    assert!(harness.view(2).commit < harness.view(2).last);
    let read = harness.read(3);
    harness.run();
    assert_eq!(harness.answer(read), None);
    harness.at(2).holds_syncs = false;
    harness.sync(2);
    harness.run();
    assert_eq!(harness.answer(read), Some(&Outcome::ReadAt(harness.view(2).commit)), "the read must not need a tick");
}

fn with_leases() -> Harness {
    Harness::with(3, Settings { lease_drift: Some(Duration::from_millis(10)), ..Settings::default() })
}

/// P25: a lease ends exactly (election_tick − 1) ticks, minus the clock drift, after the start of a ReadIndex round
/// that was answered.
#[test]
fn a_lease_ends_one_tick_plus_the_drift_before_the_election_timeout() {
    let mut harness = with_leases();
    harness.elect(1);
    let lease = |harness: &Harness, after_ms: u64| {
        harness.stands[&1].core.lease(super::harness::GROUP, harness.now + Duration::from_millis(after_ms))
    };
    assert_eq!(lease(&harness, 0), None, "there must be no lease before a round is answered");
    harness.read(1);
    harness.run();
    let commit = harness.view(1).commit;
    assert_eq!(lease(&harness, 539), Some(commit));
    assert_eq!(lease(&harness, 540), None);
}

/// Raft §6: after starting a transfer, a leader has no lease for the rest of its term.
#[test]
fn a_transfer_forfeits_the_lease() {
    let mut harness = with_leases();
    harness.elect(1);
    harness.read(1);
    harness.run();
    harness.cut.insert(2);
    harness.give(1, Input::Transfer { group: super::harness::GROUP, to: wire::ids::ReplicaId(2) });
    harness.ticks(13);
    harness.read(1);
    harness.run();
    assert_eq!(harness.stands[&1].core.lease(super::harness::GROUP, harness.now), None);
    assert_eq!(harness.view(1).role, Role::Leader);
}

#[test]
fn leases_are_off_by_default_and_a_group_of_one_needs_none() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.read(1);
    harness.run();
    assert_eq!(harness.stands[&1].core.lease(super::harness::GROUP, harness.now), None);
    let mut alone = Harness::of(1);
    alone.elect(1);
    assert_eq!(alone.stands[&1].core.lease(super::harness::GROUP, alone.now), Some(alone.view(1).commit));
    assert!(alone.view(1).commit > Index(1));
}
