//! Tests of P5: a request id identifies one call, which runs once.

use super::scenario::{PROBE, Scenario, digest_of};
use crate::node::Plan;
use crate::node::calls::{Done, Kind};
use wire::Outcome;
use wire::error::reasons;
use wire::rpc::RequestId;

const HOUR_US: u64 = 3_600_000_000;

fn body_of(kind: Kind, entity: &str, token: u64) -> Option<bytes::Bytes> {
    Some(kind.request(entity, token).1)
}

#[test]
fn p5_a_duplicate_waits_for_the_uncommitted_first_attempt() {
    let mut scenario = Scenario::with(Plan { sync_us: (50_000, 50_000), ..Plan::quiet() });
    let client = scenario.caller("alice");
    scenario.add(client, Kind::Append, "e");
    let call = scenario.begin(client, Kind::Append, "e");
    scenario.run_ms(5);
    let id = scenario.world.calls[call].request_id.clone();
    let mut second = scenario.begin_copy(call, id, None);
    scenario.run_ms(20);
    assert!(second.try_recv().is_err(), "the duplicate was answered before the first attempt was on disk");
    let Done::Ran(first) = scenario.end(call) else { panic!("the call must run") };
    scenario.run_ms(200);
    assert_eq!(digest_of(&second.try_recv().expect("the duplicate has been answered")), digest_of(&first));
    assert_eq!(scenario.look("alice", "e").len, 2);
}

#[test]
fn p5_a_different_payload_under_the_same_id_gets_422_before_and_after_the_commit() {
    let mut scenario = Scenario::with(Plan { sync_us: (50_000, 50_000), ..Plan::quiet() });
    for client in [scenario.caller("alice"), scenario.session("alice")] {
        scenario.add(client, Kind::Append, "e");
        let call = scenario.begin(client, Kind::Append, "e");
        scenario.run_ms(5);
        let id = scenario.world.calls[call].request_id.clone();
        // A session's request id is valid as long as the client waits for the call. The copied id states that the
        // client is still waiting.
        for body in [body_of(Kind::Append, "e", 99), body_of(Kind::Append, "e", 98)] {
            let error = scenario.deliver_copy(call, id.clone(), body).unwrap_err();
            assert!(error.is(&reasons::ID_REUSED) && error.code == 422, "{error:?}");
            // The first payload arrives during the fsync, and the second after the commit.
            scenario.run_ms(1_000);
        }
    }
    assert_eq!(scenario.look("alice", "e").len, 4);
}

#[test]
fn p5_a_late_duplicate_below_the_sessions_low_water_mark_does_not_run() {
    let mut scenario = Scenario::new();
    let client = scenario.session("alice");
    let first = scenario.begin(client, Kind::Append, "e");
    scenario.end(first);
    let old_id = scenario.world.calls[first].request_id.clone();
    for _ in 0..3 {
        scenario.add(client, Kind::Append, "e");
    }
    let error = scenario.deliver_copy(first, old_id.clone(), None).unwrap_err();
    // The outcome must be unknown, so that no caller concludes that the call never ran.
    assert!(error.is(&reasons::ID_REUSED) && error.outcome == Outcome::Unknown, "{error:?}");
    scenario.restart();
    assert!(
        scenario.deliver_copy(first, old_id, None).unwrap_err().is(&reasons::ID_REUSED),
        "the late duplicate must also be rejected after a restart"
    );
    assert_eq!(scenario.look("alice", "e").len, 4);
    let rows = scenario.leftover_rows();
    assert!(rows <= 2, "{rows} rows are kept, although the session needs only its last reply");
}

#[test]
fn p5_a_sessions_reply_survives_a_restart_and_a_dropped_shard() {
    let mut scenario = Scenario::new();
    let client = scenario.session("alice");
    let call = scenario.begin(client, Kind::Append, "e");
    let Done::Ran(first) = scenario.end(call) else { panic!("the call must run") };
    let id = scenario.world.calls[call].request_id.clone();
    scenario.restart();
    assert_eq!(digest_of(&scenario.deliver_copy(call, id.clone(), None)), digest_of(&first));
    scenario.world.drop_shard(PROBE);
    assert_eq!(digest_of(&scenario.deliver_copy(call, id, None)), digest_of(&first));
    assert_eq!(scenario.look("alice", "e").len, 1);
}

#[test]
fn p5_a_retry_of_a_rejected_call_gets_the_same_error() {
    let mut scenario = Scenario::new();
    let client = scenario.caller("alice");
    let call = scenario.begin(client, Kind::Refuse, "e");
    let Done::Ran(first @ Err(_)) = scenario.end(call) else { panic!("the call must run and return an error") };
    let id = scenario.world.calls[call].request_id.clone();
    scenario.add(client, Kind::Append, "e");
    scenario.restart();
    // The error's text is the same too, and still describes the state at the first attempt.
    assert_eq!(scenario.deliver_copy(call, id, None), first);
}

#[test]
fn p5_a_callers_id_survives_a_restart_and_expires_after_24_hours() {
    let mut scenario = Scenario::with(Plan { sweep_every_ms: 1000, ..Plan::quiet() });
    let client = scenario.caller("alice");
    let call = scenario.begin(client, Kind::Append, "e");
    let Done::Ran(first) = scenario.end(call) else { panic!("the call must run") };
    let id = scenario.world.calls[call].request_id.clone();
    scenario.restart();
    assert_eq!(digest_of(&scenario.deliver_copy(call, id.clone(), None)), digest_of(&first));
    scenario.world.sleep(24 * HOUR_US - 60_000_000);
    assert_eq!(
        digest_of(&scenario.deliver_copy(call, id.clone(), None)),
        digest_of(&first),
        "the id expired too early"
    );
    scenario.world.sleep(60_000_000);
    scenario.run_ms(3_000);
    assert_eq!(scenario.leftover_rows(), 0, "the expired id must be swept");
    assert_ne!(
        digest_of(&scenario.deliver_copy(call, id, None)),
        digest_of(&first),
        "a call whose id has expired must run again"
    );
}

#[test]
fn p5_request_ids_are_scoped_by_account_endpoint_and_entity() {
    let mut scenario = Scenario::new();
    let (alice, alic) = (scenario.caller("alice"), scenario.caller("alic"));
    let id = |scenario: &Scenario, call: usize| scenario.world.calls[call].request_id.clone();
    let first = scenario.begin(alice, Kind::Append, "e");
    scenario.end(first);
    let same = id(&scenario, first);
    let theirs = scenario.begin(alic, Kind::Append, "e");
    scenario.end(theirs);
    for (client, kind, entity) in [(alic, Kind::Append, "e"), (alice, Kind::Peek, "e"), (alice, Kind::Append, "f")] {
        let call = scenario.begin(client, kind, entity);
        assert!(scenario.deliver_copy(call, same.clone(), None).is_ok());
    }
    assert!(matches!(same, RequestId::Caller(_)));
}
