//! Tests the extension of idempotency records (P5).

use super::fixture::{HOUR, Proposed, TestShard, bump, caller, reply_of};
use super::idempotency::repeat;
use crate::call::Call;
use crate::router::rules::Extension;
use crate::shard::{Command, Step};
use crate::test_service::{self, BumpRequest, TakeRequest, WhisperRequest};
use cluster::group::Settled;
use sdk::retain::{RetainRequest, unless_refused};
use std::sync::Arc;
use std::time::Duration;
use wire::rpc::RequestId;

/// Runs a command to its end, and returns whether it has written anything.
fn writes(fixture: &mut TestShard, command: Command) -> bool {
    match fixture.run([command]).pop().unwrap() {
        Step::Propose { entry, replies, .. } => fixture.settle(Proposed { entry, replies }, Settled::Applied),
        Step::Confirm { replies, .. } => {
            replies.finish(Settled::Applied);
            return false;
        }
    }
    true
}

/// Extends Alice's ids that start with `work`, and returns the number of records that have changed.
fn retain(fixture: &mut TestShard, time: Duration) -> usize {
    let until = fixture.now.time.plus(time);
    extend(fixture, &RetainRequest { prefixes: vec!["work".into()], until, ..RetainRequest::default() })
}

/// Runs a request for Alice, and then one for the further prefixes that each record names.
fn extend(fixture: &mut TestShard, request: &RetainRequest) -> usize {
    let (service, mut changed) = (Arc::new(test_service::service()), 0);
    for found in Extension::find(&fixture.rows, "alice", &request.prefixes, &[]).unwrap().0 {
        let (command, mut answer) = fixture.command(&bump(&found.entity, 0), RequestId::None);
        let outer = Call {
            account: command.account.clone(),
            endpoint: command.endpoint.clone(),
            request_id: RequestId::None,
            deadline: command.deadline,
            trace: Default::default(),
            body: Default::default(),
            stale_ok: false,
        };
        let (call, run) = found.command(&service, &outer, request, &[3; 32]).unwrap();
        changed += usize::from(writes(fixture, Command { account: call.account, run, ..command }));
        let prefixes = wire::endpoint::decode(&answer.try_recv().unwrap().unwrap()).unwrap();
        changed += extend(fixture, &RetainRequest { prefixes, ..request.clone() });
    }
    changed
}

#[test]
fn p5_an_extended_request_id_lasts_until_the_latest_time_that_was_asked_for() {
    let mut fixture = TestShard::new();
    fixture.call(&bump("e", 1), caller("work:credit")).unwrap();
    let rows = fixture.rows.0.len();
    assert_eq!([100, 100, 50].map(|hours| retain(&mut fixture, hours * HOUR)), [1, 0, 0]);
    assert_eq!(fixture.rows.0.len(), rows);
    fixture.passes(100 * HOUR - Duration::from_millis(1));
    assert_eq!(repeat(&mut fixture, &bump("e", 1), caller("work:credit")).unwrap().count, 1);
    fixture.passes(Duration::from_millis(1));
    assert_eq!(fixture.call(&bump("e", 1), caller("work:credit")).unwrap().count, 2);
}

#[test]
fn an_extension_reaches_the_installations_of_an_account_but_no_other_account_or_id() {
    let mut fixture = TestShard::new();
    let calls = [("alice", "work"), ("alice.7", "work 0"), ("alice", "other"), ("alice2", "work"), ("bob.7", "work")];
    let bump_all = |fixture: &mut TestShard| {
        calls.map(|(account, id)| {
            let (command, answer) = fixture.command_of(account, &bump(id, 1), caller(id));
            writes(fixture, command);
            reply_of::<BumpRequest>(answer).unwrap().unwrap().count
        })
    };
    bump_all(&mut fixture);
    retain(&mut fixture, 100 * HOUR);
    fixture.passes(99 * HOUR);
    assert_eq!(bump_all(&mut fixture), [1, 1, 2, 2, 2]);
}

#[test]
fn a_reply_whose_command_has_shortened_its_retention_is_not_extended() {
    let mut fixture = TestShard::new();
    fixture.call(&WhisperRequest { entity: "e".into(), ttl_ms: 60_000 }, caller("work")).unwrap();
    assert_eq!(retain(&mut fixture, 100 * HOUR), 0);
}

#[test]
fn a_refusal_under_a_marked_prefix_expires_unless_its_handler_went_on_to_write() {
    let mut fixture = TestShard::new();
    let take = TakeRequest { entity: "shut".into(), by: 1, then: String::new() };
    let take_all = |fixture: &mut TestShard| {
        ["kept", "work:handler 0", "work:handler 2", "work:debit"].map(|id| {
            let (command, answer) = fixture.command(&take, caller(id));
            writes(fixture, command);
            reply_of::<TakeRequest>(answer).unwrap().is_ok()
        })
    };
    assert_eq!(take_all(&mut fixture), [false; 4]);
    fixture.call(&bump("shut", 1), caller("work:handler 1")).unwrap();
    let (prefixes, until) = (vec!["kept".into(), unless_refused("work")], fixture.now.time.plus(100 * HOUR));
    extend(&mut fixture, &RetainRequest { prefixes, until, ..RetainRequest::default() });
    assert_eq!(take_all(&mut fixture), [false; 4]);
    fixture.passes(25 * HOUR);
    assert_eq!(take_all(&mut fixture), [false, false, true, true]);
}
