//! Tests of a group with a single voter (Raft §4, P27).

use super::harness::Harness;
use crate::consensus::*;
use wire::ids::ReplicaId;

/// A group of one leads at its first tick and answers after one fsync.
#[test]
fn a_sole_voter_leads_at_once() {
    let mut harness = Harness::of(1);
    harness.tick();
    assert!(harness.view(1).serving);
    let ticket = harness.propose(1, "one");
    assert_eq!(harness.answer(ticket), None);
    harness.run();
    assert!(matches!(harness.answer(ticket), Some(Outcome::Committed(_))));
}

/// This matters when a group grows from one replica to two. The sole voter wins its election, and the same `Ready`
/// holds both its messages and its unsynced vote. The messages must not be sent until the vote is on disk.
#[test]
fn a_sole_voter_is_silent_until_its_vote_is_durable() {
    let mut harness = Harness::of(1);
    harness.elect(1);
    harness.add_learner(1, 2);
    harness.restart(1);
    harness.at(1).holds_syncs = true;
    harness.tick_alone(1);
    harness.propose(1, "first");
    assert_eq!(harness.view(1).role, Role::Leader);
    assert!(harness.at(1).outbox.is_empty(), "{:?}", harness.kinds(1));
    harness.sync(1);
    assert!(!harness.at(1).outbox.is_empty());
    // From now on the term is durable, so the leader sends messages while its own fsync is still running.
    harness.run();
    harness.at(1).outbox.clear();
    harness.propose(1, "second");
    assert!(!harness.at(1).outbox.is_empty() && !harness.at(1).written.is_empty());
}

/// A follower that becomes the sole voter must not campaign before the end of its log is synced, or raft-rs would
/// panic.
#[test]
fn a_sole_voter_does_not_tick_while_its_log_has_unsynced_entries() {
    let mut harness = Harness::with(2, Settings { leader_may_leave: true, ..Settings::default() });
    harness.elect(1);
    harness.at(2).holds_syncs = true;
    harness.change(1, Change::Remove(ReplicaId(1)));
    // Commit the empty entry that precedes the removal.
    harness.run();
    harness.sync(2);
    harness.run();
    // The removal is now on replica 2's disk, but later entries are not.
    harness.sync(2);
    harness.propose(1, "tail");
    harness.run();
    assert_eq!(harness.view(2).conf.voters, [ReplicaId(2)], "replica 2 must be the only voter");
    assert!(!harness.at(2).written.is_empty());
    harness.ticks(60);
    assert_eq!(harness.view(2).role, Role::Follower);
    harness.at(2).holds_syncs = false;
    harness.ticks(60);
    assert_eq!(harness.view(2).role, Role::Leader);
}

/// A sole *leader* keeps ticking under load, because its learners depend on its heartbeats.
#[test]
fn a_sole_leader_ticks_while_it_writes() {
    let mut harness = Harness::of(1);
    harness.elect(1);
    harness.add_learner(1, 2);
    harness.at(1).holds_syncs = true;
    harness.propose(1, "under way");
    harness.at(1).outbox.clear();
    (0..6).for_each(|_| harness.tick_alone(1));
    assert!(harness.kinds(1).contains(&raft::eraftpb::MessageType::MsgHeartbeat));
}
