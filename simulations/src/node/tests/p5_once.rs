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
fn p5_a_second_arrival_while_the_first_is_staged_waits_for_it() {
    let mut scenario = Scenario::with(Plan { sync_us: (50_000, 50_000), ..Plan::quiet() });
    let client = scenario.caller("alice");
    scenario.add(client, Kind::Append, "e");
    let call = scenario.begin(client, Kind::Append, "e");
    scenario.run_ms(5);
    let id = scenario.world.calls[call].request_id.clone();
    let mut second = scenario.arriving(call, id, None);
    scenario.run_ms(20);
    assert!(second.try_recv().is_err(), "answered before the first is on disk");
    let Done::Ran(first) = scenario.end(call) else { panic!("it runs") };
    scenario.run_ms(200);
    assert_eq!(digest_of(&second.try_recv().expect("answered by now")), digest_of(&first));
    assert_eq!(scenario.look("alice", "e").len, 2);
}

#[test]
fn p5_another_payload_is_refused_with_422_staged_or_committed() {
    let mut scenario = Scenario::with(Plan { sync_us: (50_000, 50_000), ..Plan::quiet() });
    for client in [scenario.caller("alice"), scenario.session("alice")] {
        let call = scenario.begin(client, Kind::Append, "e");
        scenario.run_ms(1_000);
        let id = scenario.world.calls[call].request_id.clone();
        // For a session the id is good as long as the client waits for the call; here it says that it does.
        for body in [body_of(Kind::Append, "e", 99), body_of(Kind::Append, "e", 98)] {
            let error = scenario.arrive(call, id.clone(), body).unwrap_err();
            assert!(error.is(&reasons::ID_REUSED) && error.code == 422, "{error:?}");
        }
    }
    assert_eq!(scenario.look("alice", "e").len, 2);
}

#[test]
fn p5_a_late_copy_below_the_sessions_low_does_not_run() {
    let mut scenario = Scenario::new();
    let client = scenario.session("alice");
    let first = scenario.begin(client, Kind::Append, "e");
    scenario.end(first);
    let old_id = scenario.world.calls[first].request_id.clone();
    for _ in 0..3 {
        scenario.add(client, Kind::Append, "e");
    }
    let error = scenario.arrive(first, old_id.clone(), None).unwrap_err();
    // Nobody may take it for "did not happen".
    assert!(error.is(&reasons::ID_REUSED) && error.outcome == Outcome::Unknown, "{error:?}");
    scenario.restart();
    assert!(scenario.arrive(first, old_id, None).unwrap_err().is(&reasons::ID_REUSED), "known after a restart too");
    assert_eq!(scenario.look("alice", "e").len, 4);
    let rows = scenario.ending_rows();
    assert!(rows <= 2, "{rows} replies are kept for a session that waits for none but its last");
}

#[test]
fn p5_a_sessions_reply_survives_a_restart_and_a_dropped_shard() {
    let mut scenario = Scenario::new();
    let client = scenario.session("alice");
    let call = scenario.begin(client, Kind::Append, "e");
    let Done::Ran(first) = scenario.end(call) else { panic!("it runs") };
    let id = scenario.world.calls[call].request_id.clone();
    scenario.restart();
    assert_eq!(digest_of(&scenario.arrive(call, id.clone(), None)), digest_of(&first));
    scenario.world.drop_shard(PROBE);
    assert_eq!(digest_of(&scenario.arrive(call, id, None)), digest_of(&first));
    assert_eq!(scenario.look("alice", "e").len, 1);
}

#[test]
fn p5_a_refusal_stays_refused_under_its_id() {
    let mut scenario = Scenario::new();
    let client = scenario.caller("alice");
    let call = scenario.begin(client, Kind::Refuse, "e");
    let Done::Ran(first @ Err(_)) = scenario.end(call) else { panic!("it refuses") };
    let id = scenario.world.calls[call].request_id.clone();
    scenario.add(client, Kind::Append, "e");
    scenario.restart();
    // The words too: they tell the state of that moment.
    assert_eq!(scenario.arrive(call, id, None), first);
}

#[test]
fn p5_a_callers_id_survives_a_restart_and_is_over_after_24_hours() {
    let mut scenario = Scenario::with(Plan { sweep_every_ms: 1000, ..Plan::quiet() });
    let client = scenario.caller("alice");
    let call = scenario.begin(client, Kind::Append, "e");
    let Done::Ran(first) = scenario.end(call) else { panic!("it runs") };
    let id = scenario.world.calls[call].request_id.clone();
    scenario.restart();
    assert_eq!(digest_of(&scenario.arrive(call, id.clone(), None)), digest_of(&first));
    scenario.world.sleep(24 * HOUR_US - 60_000_000);
    assert_eq!(digest_of(&scenario.arrive(call, id.clone(), None)), digest_of(&first), "a minute before");
    scenario.world.sleep(60_000_000);
    scenario.run_ms(3_000);
    assert_eq!(scenario.ending_rows(), 0, "swept");
    assert_ne!(digest_of(&scenario.arrive(call, id, None)), digest_of(&first), "a new call");
}

#[test]
fn p5_ids_of_accounts_endpoints_and_entities_are_apart() {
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
        assert!(scenario.arrive(call, same.clone(), None).is_ok());
    }
    assert!(matches!(same, RequestId::Caller(_)));
}
