//! Tests of retaining and reading the log for the archive (P32).

use super::harness::{GROUP, Harness};
use crate::consensus::*;
use crate::group::LogSlice;
use std::time::Duration;
use wire::ids::Index;

/// Returns a harness whose leader retains its whole log for the archive, and the index of the leader's next entry.
fn holding() -> (Harness, u64) {
    let archive_start_hold = Duration::from_secs(30);
    let settings =
        Settings { window_bytes_max: 2_000, archive_bytes_max: 10_000, archive_start_hold, ..Settings::default() };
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
    assert!(held.held_bytes > 0 && read(&harness, 2, next).first.0 > next);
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
