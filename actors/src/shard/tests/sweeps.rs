//! Tests that a sweep is a bounded log entry which deletes only what has expired (P15).

use super::fixture::{Proposed, TestShard, bump, session};
use crate::shard::Step;
use crate::test_service::FadeRequest;
use cluster::group::Settled;
use std::time::Duration;
use wire::rpc::RequestId;

/// How many effects a sweep has; it is applied.
fn sweep(fixture: &mut TestShard) -> usize {
    match fixture.shard.sweep(&fixture.rows, fixture.now).unwrap() {
        None => 0,
        Some(Step::Propose { entry, replies, .. }) => {
            let ops = entry.ops.len();
            fixture.settle(Proposed { entry, replies }, Settled::Applied);
            ops
        }
        Some(Step::Confirm { .. }) => panic!("a sweep without effects"),
    }
}

#[test]
fn p15_due_rows_go_in_bounded_portions_and_no_others() {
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
fn p15_sessions_end_ten_minutes_after_their_last_call_in_bounded_portions() {
    let mut fixture = TestShard::new();
    for n in 1..=400 {
        fixture.call(&bump("e", 1), session(n, 1)).unwrap();
    }
    fixture.passes(Duration::from_secs(599));
    assert_eq!(sweep(&mut fixture), 0);
    fixture.passes(Duration::from_secs(1));
    assert_eq!((sweep(&mut fixture), sweep(&mut fixture), sweep(&mut fixture)), (256, 144, 0));
    assert_eq!(fixture.rows.0.len(), 1, "the count alone");
    assert!(fixture.shard.is_idle(fixture.now.time));
}

#[test]
fn p15_a_sweep_that_was_lost_is_made_again() {
    let mut fixture = TestShard::new();
    fixture.call(&bump("e", 1), session(1, 1)).unwrap();
    fixture.passes(Duration::from_secs(600));
    let lost = fixture.shard.sweep(&fixture.rows, fixture.now).unwrap();
    let Some(Step::Propose { entry, replies, .. }) = lost else { panic!("the session is over") };
    fixture.settle(Proposed { entry, replies }, Settled::NotRun);
    fixture.open();
    assert_eq!(sweep(&mut fixture), 0, "it counts its rest from the view's opening");
    fixture.passes(Duration::from_secs(600));
    assert_eq!(sweep(&mut fixture), 1);
}
