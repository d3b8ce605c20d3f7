//! Tests that a call takes effect once under its request id (P5).

use super::fixture::{HOUR, Proposed, TestShard, bump, caller, reply_of, session};
use crate::call_id::{CallId, Origin};
use crate::shard::idempotency::{self, ANY_PAYLOAD, CLAIMED, IdempotencyRecord, StoredReply};
use crate::shard::{Command, Step};
use crate::test_service::{BumpRequest, DENIED, DenyRequest};
use cluster::group::Settled;
use sdk::runtime::Op;
use std::time::Duration;
use wire::Outcome;
use wire::error::reasons;
use wire::rpc::RequestId;

/// Runs a call that must write nothing, completes its ReadIndex round, and returns its reply.
pub(super) fn repeat<R: wire::Request>(
    fixture: &mut TestShard,
    request: &R,
    id: RequestId,
) -> Result<R::Response, wire::Error> {
    let (command, answer) = fixture.command(request, id);
    match fixture.run([command]).pop() {
        Some(Step::Confirm { replies, .. }) => replies.finish(Settled::Applied),
        Some(Step::Propose { entry, .. }) => panic!("the call must write nothing, but proposed {:?}", entry.ops),
        None => {}
    }
    reply_of::<R>(answer).expect("answered")
}

#[test]
fn p5_the_reply_is_stored_in_the_commands_own_entry() {
    for id in [caller("k"), session(1, 1)] {
        let mut fixture = TestShard::new();
        let (proposed, _) = fixture.propose(&bump("e", 1), id.clone());
        // The entry holds the count, the idempotency record and, for a caller's id, the record's expiry index entry.
        assert_eq!(proposed.entry.ops.len(), if matches!(id, RequestId::Caller(_)) { 3 } else { 2 });
        fixture.settle(proposed, Settled::Applied);
        assert_eq!(repeat(&mut fixture, &bump("e", 1), id.clone()).unwrap().count, 1);
        fixture.open();
        assert_eq!(repeat(&mut fixture, &bump("e", 1), id).unwrap().count, 1, "the reply must survive a reopening");
    }
    let mut fixture = TestShard::new();
    assert_eq!(
        fixture.propose(&bump("e", 1), RequestId::None).0.entry.ops.len(),
        1,
        "a call without an id must store no record"
    );
}

#[test]
fn a_full_disk_rejects_new_commands_and_replays_old_ones() {
    let mut fixture = TestShard::new();
    fixture.call(&bump("e", 1), caller("before")).unwrap();
    let disk_full = || Some(reasons::DISK_FULL.refuse("the disk of n1 is full"));
    let (command, answer) = fixture.command(&bump("e", 1), caller("after"));
    fixture.run([Command { disk_full: disk_full(), ..command }]);
    let error = reply_of::<BumpRequest>(answer).unwrap().unwrap_err();
    assert!(error.is(&reasons::DISK_FULL) && error.outcome == Outcome::NotRun, "{error:?}");
    let (command, answer) = fixture.command(&bump("e", 1), caller("before"));
    let again = Command { disk_full: disk_full(), ..command };
    let Some(Step::Confirm { replies, .. }) = fixture.run([again]).pop() else { panic!("the retry ran again") };
    replies.finish(Settled::Applied);
    assert_eq!(reply_of::<BumpRequest>(answer).unwrap().unwrap().count, 1);
    assert_eq!(fixture.call(&bump("e", 1), caller("after")).unwrap().count, 2, "the call must run once there is space");
}

#[test]
fn p5_an_application_error_is_stored_with_its_detail() {
    let mut fixture = TestShard::new();
    let deny = DenyRequest { entity: "e".into() };
    let first = fixture.call(&deny, caller("k")).unwrap_err();
    assert!(first.is(&DENIED));
    fixture.call(&bump("e", 7), RequestId::None).unwrap();
    assert_eq!(repeat(&mut fixture, &deny, caller("k")).unwrap_err(), first);
}

#[test]
fn p5_reusing_an_id_for_another_payload_or_entity_is_422_before_and_after_commit() {
    let mut fixture = TestShard::new();
    let (proposed, _) = fixture.propose(&bump("e", 1), session(1, 1));
    let (other, answer) = fixture.command(&bump("e", 2), session(1, 1));
    let Some(Step::Propose { entry, replies, .. }) = fixture.run([other]).pop() else { panic!() };
    fixture.settle(proposed, Settled::Applied);
    fixture.settle(Proposed { entry, replies }, Settled::Applied);
    let error = reply_of::<BumpRequest>(answer).unwrap().unwrap_err();
    assert!(error.is(&reasons::ID_REUSED) && error.code == 422 && error.outcome == Outcome::Ran && !error.is_refusal());
    assert!(repeat(&mut fixture, &bump("other", 1), session(1, 1)).unwrap_err().is(&reasons::ID_REUSED));
    // A caller's id is scoped to one entity, so the same id on another entity is a separate call.
    fixture.call(&bump("e", 1), caller("k")).unwrap();
    assert_eq!(fixture.call(&bump("other", 1), caller("k")).unwrap().count, 1);
    assert!(repeat(&mut fixture, &bump("e", 5), caller("k")).unwrap_err().is(&reasons::ID_REUSED));
}

#[test]
fn p5_a_retry_waits_and_is_never_reported_as_not_run() {
    let mut fixture = TestShard::new();
    let (first, _) = fixture.propose(&bump("e", 1), caller("k"));
    let (copy, mut second) = fixture.command(&bump("e", 1), caller("k"));
    let Some(Step::Propose { entry, replies, .. }) = fixture.run([copy]).pop() else { panic!() };
    assert!(second.try_recv().is_err());
    // The first attempt's entry is applied, but the retry's empty entry is not. The call ran, regardless of what
    // happened to its retry.
    fixture.settle(first, Settled::Applied);
    fixture.settle(Proposed { entry, replies }, Settled::NotRun);
    assert_eq!(reply_of::<BumpRequest>(second).unwrap().unwrap_err().outcome, Outcome::Unknown);
    fixture.open();
    assert_eq!(repeat(&mut fixture, &bump("e", 1), caller("k")).unwrap().count, 1);
}

#[test]
fn p5_records_that_a_client_has_acknowledged_are_deleted_and_their_calls_do_not_rerun() {
    let mut fixture = TestShard::new();
    for n in 1..=5 {
        fixture.call(&bump("e", 1), session(n, 1)).unwrap();
    }
    let rows = fixture.rows.0.len();
    let (proposed, _) = fixture.propose(&bump("e", 1), session(6, 5));
    fixture.settle(proposed, Settled::Applied);
    super::sessions::sweep(&mut fixture);
    assert_eq!(fixture.rows.0.len(), rows + 1 - 4, "one record must be added, and those of calls 1 to 4 deleted");
    for _ in 0..2 {
        let error = repeat(&mut fixture, &bump("e", 1), session(3, 3)).unwrap_err();
        assert!(error.is(&reasons::ID_REUSED) && error.outcome == Outcome::Unknown, "{error:?}");
        assert_eq!(repeat(&mut fixture, &bump("e", 1), session(5, 5)).unwrap().count, 5);
        fixture.open();
    }
}

#[test]
fn p5_a_callers_request_id_is_remembered_for_24_hours() {
    let mut fixture = TestShard::new();
    fixture.call(&bump("e", 1), caller("k")).unwrap();
    fixture.passes(HOUR * 24 - std::time::Duration::from_nanos(1));
    assert_eq!(repeat(&mut fixture, &bump("e", 1), caller("k")).unwrap().count, 1);
    fixture.passes(std::time::Duration::from_nanos(1));
    assert_eq!(fixture.call(&bump("e", 1), caller("k")).unwrap().count, 2);
    // The record was rewritten before the sweep. Sweeping its old expiry index entry must not delete the new record.
    let sweep = fixture.shard.sweep(&fixture.rows, fixture.now).unwrap();
    let Some(Step::Propose { entry, replies, .. }) = sweep else { panic!("the expired index entry was not swept") };
    fixture.settle(Proposed { entry, replies }, Settled::Applied);
    assert_eq!(repeat(&mut fixture, &bump("e", 1), caller("k")).unwrap().count, 2);
}

#[test]
fn p5_request_ids_are_scoped_to_their_account() {
    let mut fixture = TestShard::new();
    fixture.call(&bump("e", 1), caller("k")).unwrap();
    for id in [caller("k"), session(1, 1)] {
        let (theirs, _answer) = fixture.command_of("bob", &bump("e", 5), id);
        let Some(Step::Propose { entry, .. }) = fixture.run([theirs]).pop() else { panic!("bob's call did not run") };
        assert!(!entry.ops.is_empty());
    }
}

/// Returns a shard that has the record of an earlier release for `bump("e", 1)` under the id `k`.
fn with_record(hash: u128, low: u64, result: Result<wire::Bytes, wire::Error>) -> TestShard {
    let mut fixture = TestShard::new();
    let (command, _answer) = fixture.command(&bump("e", 1), caller("k"));
    let (hash, reply) = (hash.to_be_bytes(), StoredReply::Plain(result));
    let record = IdempotencyRecord { hash, low, reply, call: None, hashed: None };
    for op in idempotency::store("kit", idempotency::key(&command, None).unwrap(), &record, None).unwrap() {
        let Op::Put { key, value } = op else { panic!("storing a record deletes nothing") };
        fixture.rows.0.insert(key, value);
    }
    fixture
}

#[test]
fn p5_a_retry_whose_record_has_the_hash_of_an_earlier_format_does_not_run_again() {
    let mut fixture = with_record(0x5875f9a7_966601e9_025166ae_419742b6, 0, Ok(wire::Bytes::default()));
    let error = repeat(&mut fixture, &bump("e", 1), caller("k")).unwrap_err();
    assert!(error.is(&reasons::ID_REUSED) && error.outcome == Outcome::Ran, "{error}");
}

#[test]
fn p5_a_stored_claim_refuses_every_retry_and_is_never_its_reply() {
    for flags in [0, ANY_PAYLOAD] {
        let mut fixture = with_record(1, flags, Err(CLAIMED.because("")));
        let error = repeat(&mut fixture, &bump("e", 1), caller("k")).unwrap_err();
        assert!(error.is(&reasons::ID_REUSED) && error.outcome == Outcome::Unknown, "{error}");
    }
}

/// Hashes are stored, so they must never change.
#[test]
fn the_hash_of_a_call_is_fixed() {
    let fixture = TestShard::new();
    let (mut command, _answer) = fixture.command(&bump("e", 1), caller("k"));
    command.body = "body".into();
    assert_eq!(u128::from_be_bytes(fixture.shard.hash(&command, "e", None)), 0xce2dc8e3_5726a25a_c136a852_4e76c5ad);
    command.endpoint.sensitive = true;
    assert_eq!(u128::from_be_bytes(fixture.shard.hash(&command, "e", None)), 0x8a8b709e_382b3792_cdcd207a_2edcf727);
}

#[test]
fn p5_how_long_a_request_id_is_remembered_depends_on_who_created_it() {
    let end_user = |user: sdk::EndUser| CallId::end_user(&user, b"body", &caller("k")).unwrap().into();
    let (minutes, day) = (|n: u64| Duration::from_secs(60 * n), 24 * HOUR);
    let rows: [(RequestId, Duration); 10] = [
        (caller("k"), day),
        (CallId::inner(&caller("k"), 0).unwrap().into(), day),
        (end_user(sdk::EndUser::default().id("ann".into())), day),
        (end_user(sdk::EndUser::default()), day),
        (CallId::guest("ab", Origin::Guest).into(), day),
        (caller(" enqueue 1 0"), day),
        (CallId::inner(&session(1, 1), 0).unwrap().into(), minutes(10)),
        (CallId::guest("ab", Origin::Session).into(), minutes(10)),
        (caller(" job 5 0"), 7 * day),
        (CallId::guest("ab", Origin::Job).into(), 7 * day),
    ];
    for (id, retention) in rows {
        let mut fixture = TestShard::new();
        fixture.call(&bump("e", 1), id.clone()).unwrap();
        fixture.passes(retention - Duration::from_millis(1));
        assert_eq!(repeat(&mut fixture, &bump("e", 1), id.clone()).unwrap().count, 1, "{id:?}");
        fixture.passes(Duration::from_millis(1));
        assert_eq!(fixture.call(&bump("e", 1), id.clone()).unwrap().count, 2, "{id:?}");
    }
}

#[test]
fn p5_a_call_from_a_function_run_by_a_job_finds_the_record_stored_before_format_5() {
    let mut fixture = TestShard::new();
    fixture.call(&bump("e", 1), caller(" guest ab")).unwrap();
    assert_eq!(repeat(&mut fixture, &bump("e", 1), CallId::guest("ab", Origin::Job).into()).unwrap().count, 1);
}
