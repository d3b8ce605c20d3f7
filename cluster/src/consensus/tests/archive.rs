//! Tests of retaining and reading the log for the archive (P32).

use super::harness::{GROUP, Harness};
use crate::consensus::*;
use crate::group::LogSlice;
use std::time::Duration;
use wire::ids::Index;

const LARGE: &str = "a longer text, which counts as a large write";

/// Returns a harness whose leader retains its whole log for the archive, and the index of the leader's next entry.
fn holding() -> (Harness, u64) {
    let archive_start_hold = Duration::from_secs(30);
    let usual = Settings { keeps_log_for_voters: false, delayed_bytes_min: LARGE.len(), ..Settings::default() };
    let settings = Settings { window_bytes_max: 2_000, held_bytes_max: 10_000, archive_start_hold, ..usual };
    let mut harness = Harness::with(3, settings);
    harness.elect(1);
    harness.give(1, Input::HoldLog { group: GROUP, after: Index(0) });
    let next = harness.view(1).last.0 + 1;
    (harness, next)
}

fn write(harness: &mut Harness, entries: usize) {
    for _ in 0..entries {
        harness.propose(1, "some text that fills the log");
        harness.run();
    }
    harness.tick();
}

fn read(harness: &Harness, id: u64, from: u64) -> LogSlice {
    harness.stands[&id].core.read_log(GROUP, from..=u64::MAX).expect("a replica")
}

#[test]
fn entries_are_retained_for_the_archive_until_they_exceed_its_memory_limit() {
    let (mut harness, next) = holding();
    write(&mut harness, 40);
    let held = read(&harness, 1, next);
    assert_eq!((held.first.0, held.entries.len(), held.applied.0), (next, 40, next + 39));
    assert!(held.unarchived_percent > 50 && read(&harness, 2, next).first.0 > next);
    write(&mut harness, 40);
    assert!(read(&harness, 1, next).first.0 > next && harness.view(1).log_bytes <= 2_000);
}

#[test]
fn retention_for_the_archive_survives_a_restart_and_expires_unless_renewed() {
    let (mut harness, next) = holding();
    write(&mut harness, 40);
    harness.restart(1);
    harness.tick_alone(1);
    assert_eq!(read(&harness, 1, next).first.0, next);
    harness.now += Duration::from_secs(31);
    harness.tick_alone(1);
    assert!(read(&harness, 1, next).first.0 > next);
}

/// Returns the number of ticks that it takes to commit `text`.
fn ticks_to_commit(harness: &mut Harness, text: &'static str) -> usize {
    let ticket = harness.propose(1, text);
    harness.run();
    let mut ticks = 0;
    while harness.answer(ticket).is_none() {
        assert!(ticks <= 41, "a write must not wait longer than the longest delay");
        harness.tick();
        ticks += 1;
    }
    assert!(matches!(harness.answer(ticket), Some(Outcome::Committed(_))));
    ticks
}

#[test]
fn only_large_writes_are_delayed_and_the_more_the_fuller_the_budget_is() {
    let (mut harness, _) = holding();
    let mut delays = Vec::new();
    for entries in [25, 20, 12] {
        write(&mut harness, entries);
        assert_eq!(ticks_to_commit(&mut harness, "small"), 0);
        delays.push(ticks_to_commit(&mut harness, LARGE));
    }
    assert!(delays[0] == 0 && delays[1] > 0 && delays[2] > 2 * delays[1], "{delays:?}");
}

#[test]
fn delayed_writes_keep_their_order_and_go_on_as_soon_as_the_archive_advances() {
    let (mut harness, _) = holding();
    write(&mut harness, 60);
    let last = harness.view(1).last;
    let tickets = [LARGE, "small"].map(|text| harness.propose(1, text));
    harness.ticks(2);
    assert_eq!(tickets.map(|ticket| harness.answer(ticket)), [None, None]);
    harness.give(1, Input::HoldLog { group: GROUP, after: last });
    harness.tick();
    let outcomes = tickets.map(|ticket| harness.answer(ticket).cloned());
    assert_eq!(outcomes, [1, 2].map(|offset| Some(Outcome::Committed(Index(last.0 + offset)))));
}

#[test]
fn a_delayed_write_is_refused_when_the_leader_steps_down() {
    let (mut harness, _) = holding();
    write(&mut harness, 60);
    let ticket = harness.propose(1, LARGE);
    harness.give(1, Input::StepDown { group: GROUP });
    harness.tick();
    assert_eq!(harness.answer(ticket), Some(&Outcome::NotLeader(None)));
}

#[test]
fn writes_do_not_wait_for_an_archive_that_has_a_gap_or_has_stopped_asking() {
    let (mut harness, _) = holding();
    write(&mut harness, 80);
    harness.give(1, Input::HoldLog { group: GROUP, after: Index(0) });
    write(&mut harness, 50);
    assert!(harness.view(1).held_bytes > 8_000);
    assert_eq!(ticks_to_commit(&mut harness, LARGE), 0);
    harness.give(1, Input::HoldLog { group: GROUP, after: Index(2) });
    harness.tick();
    assert!(ticks_to_commit(&mut harness, LARGE) > 0);
    harness.now += Duration::from_secs(15);
    harness.tick();
    assert_eq!(ticks_to_commit(&mut harness, LARGE), 0);
}

#[test]
fn writes_stop_waiting_for_an_archive_that_keeps_asking_but_stores_nothing() {
    let (mut harness, next) = holding();
    write(&mut harness, 55);
    let delays = [60, 60].map(|seconds| {
        harness.now += Duration::from_secs(seconds);
        harness.give(1, Input::HoldLog { group: GROUP, after: Index(0) });
        harness.tick();
        ticks_to_commit(&mut harness, LARGE)
    });
    assert!(delays[0] > 0 && delays[1] == 0, "{delays:?}");
    assert!(read(&harness, 1, 0).first.0 <= next, "the entries must still be held");
}
