//! Tests of the messages that short rounds send (Raft §5). The module `stale_reads` tests their safety.

use super::harness::{GROUP, Harness};
use crate::consensus::*;
use raft::eraftpb::MessageType::{MsgHeartbeat, MsgHeartbeatResponse, MsgReadIndex, MsgReadIndexResp};
use std::time::Duration;
use wire::Format;
use wire::ids::ReplicaId;

/// Returns a group that replica 1 leads, in which short rounds are allowed.
fn group_of(voters: u64) -> Harness {
    let mut harness = Harness::with(voters, Settings { short_rounds: true, ..Settings::default() });
    harness.elect(1);
    harness.ticks(6);
    harness
}

/// Returns a group of three whose leader prefers replica 2, and has just run its periodic full round.
fn preferring_replica_2() -> Harness {
    let mut harness = group_of(3);
    for _ in 0..2 {
        harness.read(1);
        harness.run();
    }
    harness
}

fn recipients(harness: &Harness, id: u64) -> Vec<u64> {
    let mut ids: Vec<u64> = harness.stands[&id].outbox.iter().map(|(to, _)| to.0).collect();
    ids.sort_unstable();
    ids
}

fn is_served(harness: &Harness, read: Ticket) -> bool {
    matches!(harness.answer(read), Some(Outcome::ReadAt(_)))
}

/// Reads at `follower`, and returns whether replica 1 answered without a full round.
fn is_answered_at_once(harness: &mut Harness, follower: u64) -> bool {
    harness.read(follower);
    harness.pass(follower, 1, MsgReadIndex);
    let kinds = harness.kinds(1);
    assert_ne!(kinds.contains(&MsgReadIndexResp), kinds.contains(&MsgHeartbeat), "the leader sent {kinds:?}");
    harness.run();
    kinds.contains(&MsgReadIndexResp)
}

#[test]
fn a_followers_read_takes_two_messages_and_no_write() {
    let mut harness = group_of(3);
    let read = harness.read(3);
    let request = harness.intercept(3);
    harness.receive(&request);
    let answer = harness.intercept(1);
    harness.receive(&answer);
    assert_eq!(harness.answer(read), Some(&Outcome::ReadAt(harness.view(1).commit)));
    assert!(harness.stands.values().all(|node| node.outbox.is_empty() && node.written.is_empty()));
}

#[test]
fn the_answer_tells_the_follower_of_a_commit_that_was_not_announced() {
    let mut harness = group_of(3);
    for text in ["one", "two"] {
        harness.propose(1, text);
        harness.run();
    }
    assert!(harness.view(3).commit < harness.view(1).commit);
    let read = harness.read(3);
    harness.run();
    assert_eq!(harness.answer(read), Some(&Outcome::ReadAt(harness.view(1).commit)));
}

#[test]
fn a_follower_that_missed_an_entry_reads_after_the_next_heartbeat() {
    let mut harness = group_of(3);
    harness.cut.insert(3);
    harness.propose(1, "one");
    harness.run();
    harness.cut.clear();
    let read = harness.read(3);
    harness.run();
    assert_eq!(harness.answer(read), None);
    harness.ticks(harness.settings.heartbeat_ticks);
    assert_eq!(harness.answer(read), Some(&Outcome::ReadAt(harness.view(1).commit)));
}

/// The leader answers in any format, because nodes learn of a new one a moment apart.
#[test]
fn a_follower_sends_its_term_only_once_format_7_is_active() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.ticks(6);
    assert!(!is_answered_at_once(&mut harness, 3));
    harness.give(3, Input::ActiveFormat(Format::V6));
    assert!(!is_answered_at_once(&mut harness, 3));
    harness.give(3, Input::ActiveFormat(Format::V7));
    assert!(is_answered_at_once(&mut harness, 3));
}

#[test]
fn learners_other_sizes_and_pending_changes_keep_the_full_round() {
    for voters in [2, 4, 5] {
        assert!(!is_answered_at_once(&mut group_of(voters), 2), "{voters} voters");
    }
    let mut harness = group_of(3);
    harness.add_learner(1, 4);
    assert!(!is_answered_at_once(&mut harness, 4));
    assert!(is_answered_at_once(&mut harness, 2));
    harness.change(1, Change::Remove(ReplicaId(4)));
    assert!(!is_answered_at_once(&mut harness, 2));
    assert!(is_answered_at_once(&mut harness, 2));
}

/// Replica 3 has missed its replacement, so it still takes itself for one of three voters.
#[test]
fn a_replaced_voter_gets_the_full_round() {
    let mut harness = group_of(3);
    harness.add_learner(1, 4);
    harness.cut.insert(3);
    harness.change(1, Change::Swap { into: ReplicaId(4), out: ReplicaId(3) });
    harness.ticks(6);
    assert!(harness.view(3).conf.votes(ReplicaId(3)) && !harness.view(1).conf.votes(ReplicaId(3)));
    assert!(!is_answered_at_once(&mut harness, 3));
    assert!(is_answered_at_once(&mut harness, 4));
}

/// The library forwards the request, as it would on a node of an older release.
#[test]
fn a_forwarded_request_keeps_its_origin_and_its_term() {
    let mut harness = group_of(3);
    harness.read(3);
    let request = harness.intercept(3);
    harness.give(1, Input::Transfer { group: GROUP, to: ReplicaId(2) });
    harness.ticks(6);
    harness.receive(&request);
    let forwarded = harness.intercept(1);
    assert_eq!((forwarded.from, forwarded.to, forwarded.term, forwarded.log_term), (3, 2, 0, request.log_term));
    harness.receive(&forwarded);
    assert_eq!(harness.kinds(2), [MsgHeartbeat, MsgHeartbeat]);
}

#[test]
fn a_repeated_request_confirms_no_later_read_even_after_a_restart() {
    let mut harness = group_of(3);
    harness.read(3);
    let request = harness.intercept(3);
    harness.receive(&request);
    harness.run();
    for restarts in [false, true] {
        if restarts {
            harness.restart(3);
            harness.ticks(6);
        }
        let read = harness.read(3);
        harness.intercept(3);
        harness.receive(&request);
        harness.run();
        assert_eq!(harness.answer(read), None);
    }
}

#[test]
fn a_leaders_read_takes_two_messages() {
    let mut harness = preferring_replica_2();
    let read = harness.read(1);
    assert_eq!(recipients(&harness, 1), [2]);
    harness.run();
    assert!(is_served(&harness, read));
    assert_eq!(harness.at(1).core.next_turn(), harness.at(1).core.next_tick(), "nothing more is due");
}

#[test]
fn a_leader_asks_the_other_follower_after_a_delay_and_then_prefers_it() {
    let mut harness = preferring_replica_2();
    let read = harness.read(1);
    let late = harness.intercept(1);
    let due = harness.at(1).core.next_turn();
    assert_eq!(due, harness.now + Duration::from_millis(10));
    harness.now = due;
    harness.give(1, Input::Tick);
    assert_eq!(recipients(&harness, 1), [3]);
    harness.run();
    assert!(is_served(&harness, read));
    harness.receive(&late);
    harness.run();
    harness.read(1);
    assert_eq!(recipients(&harness, 1), [3]);
}

#[test]
fn a_leader_asks_both_followers_once_a_second_and_prefers_the_faster() {
    let mut harness = preferring_replica_2();
    harness.ticks(20);
    harness.read(1);
    assert_eq!(recipients(&harness, 1), [2, 3]);
    harness.pass(1, 3, MsgHeartbeat);
    harness.pass(3, 1, MsgHeartbeatResponse);
    harness.run();
    harness.read(1);
    assert_eq!(recipients(&harness, 1), [3]);
}

#[test]
fn a_leader_that_steps_down_or_is_destroyed_sends_no_second_request() {
    for input in [Input::StepDown { group: GROUP }, Input::Destroy { group: GROUP, replica: ReplicaId(1) }] {
        let mut harness = preferring_replica_2();
        let read = harness.read(1);
        harness.intercept(1);
        harness.give(1, input);
        harness.now += Duration::from_millis(10);
        harness.give(1, Input::Tick);
        assert!(harness.kinds(1).is_empty() && !is_served(&harness, read));
        assert!(harness.stands[&1].core.next_turn() > harness.now, "the driver would never sleep");
    }
}
