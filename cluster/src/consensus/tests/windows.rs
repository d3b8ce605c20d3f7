//! Tests of the memory budget that the logs of all replicas of a node share (Raft §3).

use super::harness::{GROUP, Harness};
use crate::consensus::*;
use std::time::Duration;
use wire::ids::{GroupId, Index, ReplicaId};

const BUDGET: usize = 3_000;
const FLOOR: usize = 1_000;

fn elected(archive_start_hold: Duration) -> Harness {
    let (window_bytes_max, all_windows_bytes_max) = (64 * FLOOR, BUDGET);
    let settings = Settings { window_bytes_max, all_windows_bytes_max, archive_start_hold, ..Settings::default() };
    let mut harness = Harness::with(3, settings);
    harness.elect(1);
    harness
}

fn write(harness: &mut Harness, entries: usize) {
    for _ in 0..entries {
        harness.propose(1, "some text that fills the log");
        harness.run();
    }
}

#[test]
fn logs_are_purged_only_as_far_as_the_memory_budget_requires() {
    let mut harness = elected(Duration::ZERO);
    write(&mut harness, 60);
    assert!(harness.view(1).log_bytes > 2 * BUDGET);
    harness.ticks(20);
    for id in 1..=3 {
        let bytes = harness.view(id).log_bytes;
        assert!((BUDGET / 2..=BUDGET + FLOOR).contains(&bytes), "{bytes}");
    }
}

#[test]
fn exceeding_the_budget_requests_a_flush_and_purges_only_flushed_entries() {
    let mut harness = elected(Duration::ZERO);
    harness.at(1).holds_applies = true;
    write(&mut harness, 60);
    let GroupView { last, log_bytes, .. } = harness.view(1);
    harness.give(1, Input::Applied { group: GROUP, index: last });
    harness.ticks(5);
    assert!(harness.view(1).log_bytes > log_bytes - 500);
    assert_eq!(harness.at(1).effects.iter().filter(|effect| matches!(effect, Effect::Flush { .. })).count(), 1);
    harness.give(1, Input::Flushed { group: GROUP, index: last });
    harness.ticks(20);
    assert!(harness.view(1).log_bytes <= BUDGET + FLOOR);
}

/// Lets a node with two groups apply an entry of each size, and returns whether it then requests a flush.
fn requests_flush(sizes: [usize; 2]) -> bool {
    let settings = Settings { window_bytes_max: 4_000, flush_slack_bytes: 12_000, ..Settings::default() };
    let groups = [(GroupId(0), ReplicaId(1)), (GroupId(1), ReplicaId(2))];
    let seeds = groups.map(|(group, replica)| ReplicaSeed::founder(group, replica, [replica]));
    let mut core = Core::open(settings, seeds.into(), Duration::ZERO).unwrap();
    let mut inputs = vec![];
    for turn in 0..100 {
        for (at, (group, _)) in groups.into_iter().enumerate().filter(|_| turn == 80) {
            let (term, entry) = (core.view(group).unwrap().term, vec![1; sizes[at]].into());
            inputs.push(Input::Propose { group, term, entry, ticket: Ticket(at as u64) });
        }
        inputs.push(Input::Tick);
        let mut out = vec![];
        core.turn(std::mem::take(&mut inputs), Duration::from_millis(50 * turn), &mut out);
        for effect in out {
            match effect {
                Effect::Append { id, .. } => inputs.push(Input::Synced(id)),
                Effect::Apply { group, entries, .. } => {
                    inputs.extend(entries.last().map(|entry| Input::Applied { group, index: entry.index }));
                }
                Effect::Flush { .. } => return true,
                _ => {}
            }
        }
    }
    false
}

#[test]
fn a_flush_waits_until_the_logs_have_used_up_their_shared_slack() {
    let sizes = [[15_000, 3_000], [9_000, 9_000], [17_000, 1], [11_000, 11_000]];
    assert_eq!(sizes.map(requests_flush), [false, false, true, true]);
}

#[test]
fn entries_retained_for_the_archive_survive_an_exceeded_budget_and_a_restart() {
    let mut harness = elected(Duration::from_secs(30));
    harness.now += Duration::from_secs(31);
    harness.give(1, Input::HoldLog { group: GROUP, after: Index(0) });
    write(&mut harness, 60);
    let before = harness.view(1).log_bytes;
    harness.ticks(10);
    assert!(harness.view(1).log_bytes >= before && harness.view(2).log_bytes < before);
    harness.restart(1);
    harness.ticks(10);
    assert!(harness.view(1).log_bytes >= before);
    harness.now += Duration::from_secs(31);
    harness.ticks(20);
    assert!(harness.view(1).log_bytes <= BUDGET + FLOOR);
}

#[test]
fn a_followers_log_does_not_keep_the_buffer_of_a_message_alive() {
    let mut harness = Harness::of(2);
    harness.elect(1);
    harness.propose(1, "a small entry");
    harness.sync(1);
    let (to, message) = harness.at(1).outbox.pop().expect("the leader sends the entry");
    let (buffer, last) = (bytes::Bytes::from(message.to_vec()), harness.view(2).last);
    harness.give(2, Input::Message { group: GROUP, to, bytes: buffer.clone() });
    harness.run();
    assert!(harness.view(2).last > last && buffer.is_unique());
}
