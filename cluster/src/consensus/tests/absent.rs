//! Tests of the log that is held for an absent voter, and of when that voter counts as caught up (Raft §3).

use super::harness::{GROUP, Harness};
use crate::consensus::*;
use raft::eraftpb::MessageType::MsgAppend;
use wire::ids::{Index, ReplicaId};

const WINDOW: usize = 2_000;
const BUDGET: usize = 20_000;

/// Returns a group of three that replica 1 leads.
fn elected() -> Harness {
    let usual = Settings { message_bytes_max: 400, ..Settings::default() };
    let mut harness = Harness::with(3, Settings { window_bytes_max: WINDOW, held_bytes_max: BUDGET, ..usual });
    harness.elect(1);
    harness.ticks(10);
    harness
}

/// Writes about 150 bytes for each entry.
fn write(harness: &mut Harness, leader: u64, entries: usize) {
    for _ in 0..entries {
        harness.propose(leader, "some text that fills the log");
        harness.tick();
    }
}

/// Ends the partition, and returns whether the leader then wants to send a snapshot.
fn needs_snapshot(harness: &mut Harness, leader: u64) -> bool {
    harness.cut.clear();
    harness.ticks(40);
    harness.at(leader).effects.iter().any(|effect| matches!(effect, Effect::Build { .. }))
}

#[test]
fn an_absent_voter_catches_up_from_the_log_which_then_shrinks() {
    let mut harness = elected();
    harness.cut.insert(3);
    write(&mut harness, 1, 100);
    assert_eq!(harness.view(1).voters_behind().collect::<Vec<_>>(), [ReplicaId(3)]);
    assert!(!needs_snapshot(&mut harness, 1));
    assert_eq!((harness.view(3).applied, harness.view(1).copies()), (harness.view(1).applied, 3));
    assert!((1..=3).all(|id| harness.view(id).log_bytes <= WINDOW));
}

#[test]
fn the_hold_survives_a_restart_of_a_follower_and_changes_of_the_leader() {
    let mut harness = elected();
    harness.cut.insert(3);
    write(&mut harness, 1, 50);
    harness.restart(2);
    write(&mut harness, 1, 20);
    for (from, to) in [(1, 2), (2, 1)] {
        harness.give(from, Input::Transfer { group: GROUP, to: ReplicaId(to) });
        harness.ticks(2);
        assert!(harness.view(to).serving);
        write(&mut harness, to, 20);
    }
    assert!(!needs_snapshot(&mut harness, 1));
    assert_eq!(harness.view(3).applied, harness.view(1).applied);
}

#[test]
fn a_new_leader_holds_the_log_for_its_predecessor() {
    let mut harness = elected();
    write(&mut harness, 1, 30);
    harness.cut.insert(1);
    harness.elect(2);
    write(&mut harness, 2, 100);
    assert!(!needs_snapshot(&mut harness, 2));
    assert_eq!(harness.view(1).applied, harness.view(2).applied);
}

#[test]
fn a_voter_that_missed_more_than_the_budget_is_not_caught_up_until_it_has_a_snapshot() {
    let mut harness = elected();
    harness.cut.insert(3);
    for _ in 0..200 {
        write(&mut harness, 1, 1);
        // A follower gets the entry after its tick, at which the budget is enforced.
        assert!((1..=2).all(|id| harness.view(id).log_bytes <= BUDGET + 200));
    }
    assert!(
        (1..=2).all(|id| harness.view(id).log_bytes <= WINDOW),
        "nothing is held for a voter that needs a snapshot"
    );
    assert!(needs_snapshot(&mut harness, 1));
    let view = harness.view(1);
    assert!(view.peers[1].active && view.peers[1].matched.0 + GroupView::IN_FLIGHT > view.last.0);
    assert_eq!(view.copies(), 2);
    for _ in 0..20 {
        harness.carry_snapshots();
        harness.tick();
    }
    assert_eq!(harness.view(1).copies(), 3);
}

#[test]
fn the_hold_for_a_voter_is_dropped_before_that_for_the_archive() {
    let mut harness = elected();
    harness.cut.insert(3);
    write(&mut harness, 1, 100);
    let archived = harness.view(1).last.0;
    harness.give(1, Input::HoldLog { group: GROUP, after: Index(archived) });
    write(&mut harness, 1, 100);
    let slice = harness.at(1).core.read_log(GROUP, 0..=u64::MAX).expect("a replica");
    assert_eq!(slice.first.0, archived + 1);
}

#[test]
fn nothing_is_held_for_a_voter_while_the_disk_is_low() {
    let mut harness = elected();
    harness.cut.insert(3);
    write(&mut harness, 1, 50);
    harness.at(1).core.set_disk_low(true);
    harness.tick();
    assert!(harness.view(1).log_bytes <= WINDOW);
}

/// Ticks the leader and delivers all messages but those with entries, which a node with a full disk drops too.
fn tick_without_entries(harness: &mut Harness, ticks: usize) {
    for _ in 0..ticks {
        harness.tick_alone(1);
        for from in 1..=3 {
            harness.sync(from);
            let messages = std::mem::take(&mut harness.at(from).outbox);
            for (to, bytes) in messages.into_iter().filter(|(_, bytes)| !brings_entries(bytes)) {
                harness.give(to.0, Input::Message { group: GROUP, to, bytes });
            }
        }
    }
}

#[test]
fn a_voter_that_answers_but_lacks_one_old_entry_is_not_caught_up() {
    let mut harness = elected();
    harness.cut.insert(3);
    write(&mut harness, 1, 1);
    tick_without_entries(&mut harness, 50);
    assert_eq!(harness.view(1).copies(), 3);
    tick_without_entries(&mut harness, 20);
    assert!(harness.view(1).peers[1].active);
    assert_eq!(harness.view(1).copies(), 2);
}

#[test]
fn a_returning_voter_gets_a_few_messages_at_a_time() {
    let mut harness = elected();
    harness.cut.insert(3);
    write(&mut harness, 1, 100);
    harness.cut.clear();
    harness.at(3).holds_syncs = true;
    harness.ticks(10);
    harness.sync(3);
    for (to, bytes) in std::mem::take(&mut harness.at(3).outbox) {
        harness.give(1, Input::Message { group: GROUP, to, bytes });
    }
    let appends = harness.kinds(1).into_iter().filter(|kind| *kind == MsgAppend).count();
    assert!((2..=5).contains(&appends), "{appends}");
}
