//! Tests of when a caller gets its reply, and of what the reply says (P3, P14).

use super::fixture::{HOUR, Proposed, TERM, TestShard, bump, reply_of};
use crate::shard::Step;
use crate::test_service::{BumpRequest, DENIED, DenyRequest};
use cluster::group::Settled;
use wire::Outcome;
use wire::error::reasons;
use wire::rpc::RequestId;

#[test]
fn p3_a_reply_waits_for_its_proposal() {
    let mut fixture = TestShard::new();
    let (proposed, mut answer) = fixture.propose(&bump("e", 1), RequestId::None);
    assert!(answer.try_recv().is_err());
    fixture.settle(proposed, Settled::Applied);
    assert_eq!(reply_of::<BumpRequest>(answer).unwrap().unwrap().count, 1);
}

#[test]
fn p3_a_read_index_confirms_a_reply_without_effects_if_no_proposal_is_in_flight() {
    let mut fixture = TestShard::new();
    for refuses in [true, false] {
        let (deny, denied) = fixture.command(&DenyRequest { entity: "e".into() }, RequestId::None);
        let (look, mut looked) = fixture.command(&bump("e", 0), RequestId::None);
        let mut steps = fixture.run(if refuses { vec![deny] } else { vec![look] });
        let Some(Step::Confirm { term, replies }) = steps.pop() else { panic!("expected a ReadIndex round") };
        assert_eq!(term, TERM);
        if refuses {
            replies.finish(Settled::Applied);
            assert!(reply_of::<DenyRequest>(denied).unwrap().unwrap_err().is(&DENIED));
        } else {
            assert!(looked.try_recv().is_err(), "the reply was sent before the read was confirmed");
            replies.finish(Settled::NotRun);
            assert_eq!(reply_of::<BumpRequest>(looked).unwrap().unwrap_err().outcome, Outcome::NotRun);
        }
    }
}

#[test]
fn p3_an_error_computed_from_staged_rows_is_held_until_they_are_committed() {
    let mut fixture = TestShard::new();
    let (in_flight, _) = fixture.propose(&bump("e", 5), RequestId::None);
    let (deny, mut denied) = fixture.command(&DenyRequest { entity: "e".into() }, RequestId::None);
    let Some(Step::Propose { entry, replies, .. }) = fixture.run([deny]).pop() else {
        panic!("the error must wait for a proposal that follows the uncommitted rows it read")
    };
    assert!(entry.ops.is_empty());
    fixture.settle(in_flight, Settled::Applied);
    assert!(denied.try_recv().is_err());
    fixture.settle(Proposed { entry, replies }, Settled::Applied);
    assert_eq!(reply_of::<DenyRequest>(denied).unwrap().unwrap_err().detail, "saw 5");
}

#[test]
fn p14_a_command_that_has_expired_or_lost_its_caller_does_not_run() {
    let mut fixture = TestShard::new();
    let (late, answer) = fixture.command(&bump("e", 1), super::fixture::caller("k"));
    let (gone, nobody) = fixture.command(&bump("e", 1), RequestId::None);
    drop(nobody);
    let (fine, _answer) = fixture.command(&bump("e", 1), RequestId::None);
    let late = crate::shard::Command { deadline: fixture.now.instant, ..late };
    let Some(Step::Propose { entry, .. }) = fixture.run([late, gone, fine]).pop() else { panic!() };
    assert_eq!(entry.ops.len(), 1);
    let error = reply_of::<BumpRequest>(answer).unwrap().unwrap_err();
    assert!(error.is(&reasons::DEADLINE) && error.outcome == Outcome::NotRun);
    assert!(fixture.now.instant + HOUR > fixture.start);
}

#[test]
fn a_shard_is_idle_only_without_proposals_and_sessions() {
    let mut fixture = TestShard::new();
    assert!(fixture.shard.is_idle(fixture.now.time));
    let (proposed, _) = fixture.propose(&bump("e", 1), RequestId::None);
    assert!(!fixture.shard.is_idle(fixture.now.time));
    fixture.settle(proposed, Settled::Applied);
    assert!(fixture.shard.is_idle(fixture.now.time));
    fixture.call(&bump("e", 1), super::fixture::session(1, 1)).unwrap();
    assert!(!fixture.shard.is_idle(fixture.now.time));
}
