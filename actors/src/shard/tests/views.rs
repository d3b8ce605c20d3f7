//! Tests of the speculative state: its epochs (P1), and its isolation from panics (P2).

use super::fixture::{TERM, TestShard, bump, reply_of};
use crate::shard::{EFFECTS_BYTES_MAX, Step};
use crate::test_service::{BigRequest, BoomRequest, BumpRequest};
use cluster::group::Settled;
use std::time::Duration;
use wire::Outcome;
use wire::error::reasons;
use wire::rpc::RequestId;

#[test]
fn consecutive_commands_share_a_proposal_and_later_ones_do_not_wait_for_it() {
    let mut fixture = TestShard::new();
    let (commands, answers): (Vec<_>, Vec<_>) =
        (0..10).map(|_| fixture.command(&bump("e", 1), RequestId::None)).unzip();
    let mut steps = fixture.run(commands);
    let Some(Step::Propose { term, entry, replies, .. }) = steps.pop() else { panic!("no proposal") };
    assert!(steps.is_empty());
    assert_eq!((term, entry.fence.n, entry.ops.len()), (TERM, 1, 1), "the entry holds only the last count");
    let (next, later) = fixture.propose(&bump("e", 1), RequestId::None);
    assert_eq!((next.entry.fence.epoch, next.entry.fence.n), (entry.fence.epoch, 2));
    fixture.settle(super::fixture::Proposed { entry, replies }, Settled::Applied);
    let counts: Vec<i64> = answers.into_iter().map(|a| reply_of::<BumpRequest>(a).unwrap().unwrap().count).collect();
    assert_eq!(counts, (1..=10).collect::<Vec<_>>());
    fixture.settle(next, Settled::Applied);
    assert_eq!(reply_of::<BumpRequest>(later).unwrap().unwrap().count, 11);
}

#[test]
fn a_large_batch_is_split_into_consecutively_numbered_entries() {
    let mut fixture = TestShard::new();
    let big = BigRequest { entity: "e".into(), rows: 10, bytes: 60_000 };
    let (commands, _answers): (Vec<_>, Vec<_>) = (0..4).map(|_| fixture.command(&big, RequestId::None)).unzip();
    let id_generator: Vec<u64> = fixture.run(commands).iter().map(number).collect();
    assert_eq!(id_generator, [1, 2, 3, 4]);
}

fn number(step: &Step) -> u64 {
    match step {
        Step::Propose { entry, .. } => entry.fence.n,
        Step::Confirm { .. } => 0,
    }
}

#[test]
fn p1_a_lost_proposal_closes_the_speculative_state_and_discards_staged_writes() {
    for how in [Settled::NotRun, Settled::Unknown] {
        let mut fixture = TestShard::new();
        fixture.call(&bump("e", 1), RequestId::None).unwrap();
        let (lost, answer) = fixture.propose(&bump("e", 10), RequestId::None);
        let (behind, _) = fixture.propose(&bump("e", 100), RequestId::None);
        fixture.settle(lost, how);
        let outcome = reply_of::<BumpRequest>(answer).unwrap().unwrap_err().outcome;
        assert_eq!(outcome, if how == Settled::NotRun { Outcome::NotRun } else { Outcome::Unknown });
        assert!(fixture.shard.is_closed());
        // The old proposal's outcome arrives when the shard is already open under another epoch, and must not affect
        // the new epoch.
        fixture.open();
        fixture.settle(behind, Settled::NotRun);
        assert!(fixture.shard.is_open());
        assert_eq!(fixture.call(&bump("e", 1), RequestId::None).unwrap().count, 2);
    }
}

#[test]
fn p1_no_command_runs_while_the_shard_is_opening() {
    let mut fixture = TestShard::new();
    fixture.shard.open(TERM, 99, fixture.now);
    let (command, answer) = fixture.command(&bump("e", 1), RequestId::None);
    assert!(fixture.run([command]).is_empty());
    assert!(reply_of::<BumpRequest>(answer).unwrap().unwrap_err().is(&reasons::NO_LEADER));
}

#[test]
fn p2_a_panic_discards_only_its_own_writes_and_the_rest_of_the_batch_runs() {
    let mut fixture = TestShard::new();
    let (first, one) = fixture.command(&bump("e", 1), RequestId::None);
    let (boom, panicked) = fixture.command(&BoomRequest { entity: "e".into() }, super::fixture::caller("k"));
    let (last, two) = fixture.command(&bump("e", 1), RequestId::None);
    let Some(Step::Propose { entry, replies, .. }) = fixture.run([first, boom, last]).pop() else { panic!() };
    let error = reply_of::<BoomRequest>(panicked).unwrap().unwrap_err();
    assert!(error.is(&reasons::PANICKED) && error.code == 500 && error.outcome == Outcome::NotRun);
    assert_eq!(entry.ops.len(), 1, "the panic must leave neither a row nor an idempotency record");
    fixture.settle(super::fixture::Proposed { entry, replies }, Settled::Applied);
    assert_eq!(reply_of::<BumpRequest>(one).unwrap().unwrap().count, 1);
    assert_eq!(reply_of::<BumpRequest>(two).unwrap().unwrap().count, 2);
}

#[test]
fn p2_a_quarantine_applies_to_one_entity_and_expires() {
    let mut fixture = TestShard::new();
    for _ in 0..3 {
        let (boom, _answer) = fixture.command(&BoomRequest { entity: "e".into() }, RequestId::None);
        assert!(fixture.run([boom]).is_empty());
    }
    let (quarantined, answer) = fixture.command(&bump("e", 1), RequestId::None);
    fixture.run([quarantined]);
    let error = reply_of::<BumpRequest>(answer).unwrap().unwrap_err();
    assert!(error.code == 429 && error.retry_after_ms > 0, "{error:?}");
    let (other, _answer) = fixture.command_of("bob", &bump("e", 1), RequestId::None);
    assert_eq!(fixture.run([other]).len(), 1);
    fixture.passes(Duration::from_secs(1));
    let (again, _answer) = fixture.command(&bump("e", 1), RequestId::None);
    assert_eq!(fixture.run([again]).len(), 1);
}

#[test]
fn a_command_that_changes_too_much_is_rejected_and_the_rest_of_the_batch_runs() {
    let mut fixture = TestShard::new();
    let rows = (EFFECTS_BYTES_MAX / 60_000 + 2) as u32;
    let (huge, answer) =
        fixture.command(&BigRequest { entity: "e".into(), rows, bytes: 60_000 }, super::fixture::caller("k"));
    let (small, _answer) = fixture.command(&bump("e", 1), RequestId::None);
    let Some(Step::Propose { entry, .. }) = fixture.run([huge, small]).pop() else { panic!() };
    let error = reply_of::<BigRequest>(answer).unwrap().unwrap_err();
    assert!(error.is(&reasons::TOO_LARGE) && error.outcome == Outcome::NotRun, "{error:?}");
    assert_eq!(entry.ops.len(), 1);
}

#[test]
fn p13_the_time_of_an_opening_entry_is_never_before_the_groups_latest_time() {
    let mut fixture = TestShard::new();
    let seen = fixture.now.time.plus(Duration::from_secs(60));
    fixture.shard.not_before(seen);
    assert_eq!(fixture.open().now_ns, seen.0);
    let (proposed, _) = fixture.propose(&bump("e", 1), RequestId::None);
    assert_eq!(proposed.entry.now_ns, seen.0);
}
