//! Tests that the records of a session overwrite released ones, and that every call still runs once (P5).

use super::fixture::{HOUR, Proposed, TestShard, bump, session};
use super::idempotency::repeat;
use crate::shard::Step;
use cluster::group::Settled;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use std::collections::BTreeMap;
use wire::error::reasons;

pub(super) fn sweep(fixture: &mut TestShard) {
    if let Some(Step::Propose { entry, replies, .. }) = fixture.shard.sweep(&fixture.rows, fixture.now).unwrap() {
        fixture.settle(Proposed { entry, replies }, Settled::Applied);
    }
}

/// Makes calls in a session whose client acknowledges replies eight at a time. Returns the number of row operations.
fn operations(fixture: &mut TestShard, calls: std::ops::Range<u64>) -> usize {
    let call = |n| {
        let (proposed, _) = fixture.propose(&bump("e", 1), session(n, n / 8 * 8));
        let operations = proposed.entry.ops.len();
        fixture.settle(proposed, Settled::Applied);
        operations
    };
    calls.map(call).sum()
}

#[test]
fn a_write_takes_two_row_operations() {
    let mut fixture = TestShard::new();
    operations(&mut fixture, 8..16);
    assert_eq!(operations(&mut fixture, 16..96), 80 * 2);
    assert_eq!(fixture.rows.0.len(), 1 + 8);
}

#[test]
fn the_next_sweep_deletes_acknowledged_records_that_no_call_has_overwritten() {
    let mut fixture = TestShard::new();
    operations(&mut fixture, 8..17);
    assert_eq!(fixture.rows.0.len(), 1 + 8);
    sweep(&mut fixture);
    assert_eq!(fixture.rows.0.len(), 1 + 1);
    assert_eq!(repeat(&mut fixture, &bump("e", 1), session(16, 16)).unwrap().count, 9);
}

#[test]
fn a_record_from_before_the_shard_reopened_is_never_overwritten() {
    let mut fixture = TestShard::new();
    operations(&mut fixture, 8..24);
    let before = fixture.rows.0.clone();
    fixture.open();
    operations(&mut fixture, 24..40);
    assert_eq!(fixture.rows.0.keys().filter(|key| before.contains_key(*key)).count(), 1, "old records must be gone");
}

/// All calls have the same payload, so a call that matched another call's record would return that call's count.
#[test]
fn p5_random_calls_retries_and_changes_of_leader_run_each_call_once() {
    for seed in 0..30 {
        let (mut fixture, mut random) = (TestShard::new(), SmallRng::seed_from_u64(seed));
        let (mut counts, mut low, mut told) = (BTreeMap::new(), 1, 1);
        for _ in 0..150 {
            low += random.random_range(0..4) / 3 * random.random_range(0..5);
            // The call may be a late duplicate, in which both its own number and the lowest awaited number are old.
            let n = (low + random.random_range(0..12_u64)).saturating_sub(3).max(1);
            let said = low.min(n).saturating_sub(random.random_range(0..3));
            let id = session(n, said);
            if n < told {
                assert!(repeat(&mut fixture, &bump("e", 1), id).unwrap_err().is(&reasons::ID_REUSED), "seed {seed}");
            } else if let Some(count) = counts.get(&n) {
                assert_eq!(repeat(&mut fixture, &bump("e", 1), id).unwrap().count, *count, "seed {seed}");
            } else if random.random_ratio(1, 20) {
                let (lost, _) = fixture.propose(&bump("e", 1), id);
                fixture.settle(lost, Settled::NotRun);
                fixture.open();
            } else {
                counts.insert(n, fixture.call(&bump("e", 1), id).unwrap().count);
                assert_eq!(counts[&n] as usize, counts.len(), "seed {seed}");
                told = told.max(said);
            }
            match random.random_range(0..20) {
                0 => drop(fixture.open()),
                1 => sweep(&mut fixture),
                _ => {}
            }
        }
        fixture.passes(HOUR);
        sweep(&mut fixture);
        assert_eq!(fixture.rows.0.len(), 1, "seed {seed}: a record is left behind");
    }
}

#[test]
fn a_shard_with_too_many_sessions_is_recognised_without_the_errors_text() {
    use crate::shard::sessions::{is_sessions_full, sessions_full};
    assert!(is_sessions_full(&wire::Error { detail: "other words".into(), ..sessions_full() }));
    assert!(!is_sessions_full(&reasons::OVERLOADED.refuse(sessions_full().detail)));
}
