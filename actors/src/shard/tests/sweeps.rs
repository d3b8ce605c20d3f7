//! Tests that a sweep is a bounded log entry which deletes only what has expired (P15).

use super::fixture::{Committed, Proposed, TestShard, bump, session};
use crate::shard::Step;
use crate::shard::batch::Batch;
use crate::test_service::FadeRequest;
use bytes::Bytes;
use cluster::group::Settled;
use sdk::runtime::{Op, Order, Rows, keys};
use std::cell::RefCell;
use std::ops::Range;
use std::time::Duration;
use wire::rpc::RequestId;

/// Runs one sweep, applies it, and returns the number of its effects.
fn sweep(fixture: &mut TestShard) -> usize {
    let steps = fixture.shard.sweep(&fixture.rows, fixture.now).unwrap();
    apply(fixture, steps)
}

fn apply(fixture: &mut TestShard, steps: impl IntoIterator<Item = Step>) -> usize {
    let mut ops = 0;
    for step in steps {
        let Step::Propose { entry, replies, .. } = step else { panic!("expected a proposal") };
        ops += entry.ops.len();
        fixture.settle(Proposed { entry, replies }, Settled::Applied);
    }
    ops
}

/// Writes a row for each number, all of which expire after a millisecond.
fn write(fixture: &mut TestShard, rows: Range<usize>) -> Vec<Step> {
    let request = |n| FadeRequest { entity: format!("e{n}"), ttl_ms: 1 };
    let (commands, _answers): (Vec<_>, Vec<_>) = rows.map(|n| fixture.command(&request(n), RequestId::None)).unzip();
    let steps = fixture.run(commands);
    fixture.passes(Duration::from_millis(1));
    steps
}

#[test]
fn p15_only_expired_rows_are_deleted_and_in_bounded_batches() {
    let mut fixture = TestShard::new();
    for n in 0..600 {
        let ttl_ms = if n < 300 { 10 } else { 60_000 };
        fixture.call(&FadeRequest { entity: format!("e{n}"), ttl_ms }, RequestId::None).unwrap();
    }
    let all = fixture.rows.0.len();
    assert_eq!(sweep(&mut fixture), 0, "nothing is due");
    fixture.passes(Duration::from_millis(10));
    assert_eq!((sweep(&mut fixture), sweep(&mut fixture), sweep(&mut fixture)), (512, 88, 0));
    assert_eq!(fixture.rows.0.len(), all - 600);
}

#[test]
fn p15_sessions_are_deleted_in_bounded_batches_ten_minutes_after_their_last_call() {
    let mut fixture = TestShard::new();
    for n in 1..=400 {
        fixture.call(&bump("e", 1), session(n, 1)).unwrap();
    }
    fixture.passes(Duration::from_secs(599));
    assert_eq!(sweep(&mut fixture), 0);
    fixture.passes(Duration::from_secs(1));
    assert_eq!((sweep(&mut fixture), sweep(&mut fixture), sweep(&mut fixture)), (256, 144, 0));
    assert_eq!(fixture.rows.0.len(), 1, "only the counter's row must remain");
    assert!(fixture.shard.is_idle(fixture.now.time));
}

#[test]
fn p15_a_sweep_whose_entry_was_lost_is_repeated() {
    let mut fixture = TestShard::new();
    fixture.call(&bump("e", 1), session(1, 1)).unwrap();
    fixture.passes(Duration::from_secs(600));
    let lost = fixture.shard.sweep(&fixture.rows, fixture.now).unwrap();
    let Some(Step::Propose { entry, replies, .. }) = lost else { panic!("the expired session was not swept") };
    fixture.settle(Proposed { entry, replies }, Settled::NotRun);
    fixture.open();
    assert_eq!(sweep(&mut fixture), 0, "a session's idle time must restart when the shard reopens");
    fixture.passes(Duration::from_secs(600));
    assert_eq!(sweep(&mut fixture), 1);
}

#[test]
fn p15_a_backlog_shrinks_however_many_rows_are_written_during_one_commit() {
    let mut fixture = TestShard::new();
    let mut steps = write(&mut fixture, 0..2048);
    steps.extend(fixture.shard.sweep(&fixture.rows, fixture.now).unwrap());
    apply(&mut fixture, steps);
    let service = fixture.shard.shard_id.service;
    let backlog = |rows: &Committed| rows.0.keys().filter(|key| keys::parse_due(service, key).is_some()).count();
    for commit in 1..=5 {
        let before = backlog(&fixture.rows);
        let mut steps = write(&mut fixture, commit * 2048..(commit + 1) * 2048);
        while fixture.shard.is_sweep_due() {
            steps.extend(fixture.shard.sweep(&fixture.rows, fixture.now).unwrap());
        }
        apply(&mut fixture, steps);
        assert_eq!(backlog(&fixture.rows), before - 256);
    }
}

#[test]
fn p15_each_sweep_of_a_backlog_waits_for_the_previous_sweep() {
    let mut fixture = TestShard::new();
    let steps = write(&mut fixture, 0..300);
    apply(&mut fixture, steps);
    let first = fixture.shard.sweep(&fixture.rows, fixture.now).unwrap();
    assert!(fixture.shard.awaits_event() && !fixture.shard.is_sweep_due());
    assert_eq!(sweep(&mut fixture), 0);
    apply(&mut fixture, first);
    assert_eq!(sweep(&mut fixture), 2 * 44);
    assert!(!fixture.shard.awaits_event() && !fixture.shard.is_sweep_due());
}

/// A wrapper around the committed rows that records the start key of each scan.
struct Watched<'a>(&'a Committed, RefCell<Vec<Vec<u8>>>);

impl Rows for Watched<'_> {
    fn get(&self, key: &[u8]) -> sdk::Result<Option<Bytes>> {
        self.0.get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> sdk::Result<Vec<(Bytes, Bytes)>> {
        self.1.borrow_mut().push(from.to_vec());
        self.0.scan(from, to, order, limit)
    }
}

/// Commits an index entry that has no corresponding row, as an import of old data may do.
fn add_entry(fixture: &mut TestShard, key: Bytes) {
    let mut batch = Batch::new(1, fixture.shard.proposed() + 1);
    fixture.shard.stage(&mut batch, vec![Op::Put { key, value: Bytes::new() }]);
    let step = fixture.shard.propose(super::fixture::TERM, batch, fixture.now);
    apply(fixture, [step]);
}

#[test]
fn p15_sweeps_and_timers_skip_deleted_index_ranges_but_find_new_entries_in_them() {
    for key in [keys::due, keys::timer] {
        let mut fixture = TestShard::new();
        let service = fixture.shard.shard_id.service;
        let (now_ns, first) = (fixture.now.time.0, key(service, fixture.now.time.0, b"row"));
        for (due_ns, is_after_first) in [(now_ns, false), (now_ns + 5, true), (7, false)] {
            add_entry(&mut fixture, key(service, due_ns, b"row"));
            let rows = Watched(&fixture.rows, RefCell::default());
            let mut steps = Vec::from_iter(fixture.shard.sweep(&rows, fixture.now).unwrap());
            steps.extend(fixture.shard.fire(&rows, fixture.now, None, &mut || [5; 32]).unwrap());
            let mut starts = rows.1.into_inner().into_iter().filter(|from| from[0] == first[0]);
            assert!(!is_after_first || starts.all(|from| from > first));
            assert_eq!((apply(&mut fixture, steps), fixture.rows.0.len()), (1, 0));
            fixture.passes(Duration::from_millis(1));
        }
    }
}
