//! Tests of P2: a panic discards only the writes of the command that panicked.

use super::scenario::Scenario;
use crate::node::calls::{Done, Kind};
use wire::error::reasons;

#[test]
fn p2_a_panic_discards_only_the_writes_of_its_own_command() {
    let mut scenario = Scenario::new();
    let client = scenario.caller("alice");
    let calls = [Kind::Append, Kind::Explode, Kind::Append].map(|kind| scenario.begin(client, kind, "e"));
    let [first, panicked, last] = calls.map(|call| scenario.end(call));
    assert!(matches!((first, last), (Done::Ran(Ok(_)), Done::Ran(Ok(_)))));
    assert_eq!(panicked, Done::NotRun);
    assert_eq!(scenario.world.counts.panics, 1);
    assert_eq!(scenario.look("alice", "e").items, [1, 3]);
    scenario.restart();
    assert_eq!(scenario.look("alice", "e").items, [1, 3]);
}

#[test]
fn p2_an_entity_that_panics_repeatedly_is_quarantined_without_affecting_others() {
    let mut scenario = Scenario::new();
    let client = scenario.bare("alice");
    for _ in 0..3 {
        let call = scenario.begin(client, Kind::Explode, "bad");
        scenario.end(call);
    }
    let call = scenario.begin(client, Kind::Append, "bad");
    let id = scenario.world.calls[call].request_id.clone();
    let error = scenario.deliver_copy(call, id, None).unwrap_err();
    assert!(error.is(&reasons::OVERLOADED) && error.retry_after_ms > 0, "{error:?}");
    assert_eq!(scenario.add(client, Kind::Append, "good").len, 1);
    let other = scenario.bare("alic");
    assert_eq!(scenario.add(other, Kind::Append, "bad").len, 1);
    scenario.run_ms(500);
    assert_eq!(scenario.add(client, Kind::Append, "bad").len, 1);
}
