//! Tests of P1: a leader's speculative state belongs to one term.

use super::scenario::{PROBE, Scenario};
use crate::node::Plan;
use crate::node::calls::{Done, Kind};
use cluster::consensus::Input;
use cluster::runtime::LoopRequest;

/// Returns a plan in which events reach shards so late that the next command runs before the shard learns that its
/// speculative state is invalid.
fn slow_shard_events() -> Plan {
    Plan { settle_us: (20_000, 20_000), ..Plan::quiet() }
}

#[test]
fn p1_a_command_that_builds_on_a_lost_proposal_does_not_run() {
    let mut scenario = Scenario::with(slow_shard_events());
    let client = scenario.bare("alice");
    assert_eq!(scenario.add(client, Kind::Append, "e").len, 1);
    scenario.run_ms(50);
    *scenario.world.process_mut().turned_away.lock().unwrap() = 1;
    let lost = scenario.begin(client, Kind::Append, "e");
    scenario.run_ms(1);
    // This call runs on a view that contains the lost item, and is proposed. Only the fence can reject it.
    let built_on_it = scenario.begin(client, Kind::Append, "e");
    assert_eq!((scenario.end(lost), scenario.end(built_on_it)), (Done::NotRun, Done::NotRun));
    scenario.run_ms(50);
    assert_eq!(scenario.add(client, Kind::Append, "e").len, 2);
    assert_eq!(scenario.look("alice", "e").len, 2);
}

#[test]
fn p1_calls_in_flight_during_a_lost_term_run_exactly_once() {
    let mut scenario = Scenario::with(slow_shard_events());
    let client = scenario.caller("alice");
    scenario.add(client, Kind::Append, "e");
    let before = scenario.begin(client, Kind::Append, "e");
    scenario.run_ms(1);
    scenario.world.process_mut().asks.put(LoopRequest::Input(Input::StepDown { group: PROBE.1 }));
    let later: Vec<usize> = (0..5).map(|_| scenario.begin(client, Kind::Append, "e")).collect();
    // The calls are retried under their ids. Each runs once, however far it had got when the term was lost.
    let all = later.into_iter().chain([before]).map(|call| scenario.end(call)).collect::<Vec<_>>();
    assert!(all.iter().all(|done| matches!(done, Done::Ran(Ok(_)))), "{all:?}");
    assert_eq!(scenario.look("alice", "e").len, 7);
}

#[test]
fn p1_a_dropped_shards_proposal_in_flight_is_applied_before_the_next_command() {
    let mut scenario = Scenario::with(slow_shard_events());
    let client = scenario.bare("alice");
    scenario.add(client, Kind::Append, "e");
    scenario.run_ms(50);
    let proposed = scenario.begin(client, Kind::Append, "e");
    scenario.world.run_until(scenario.world.now + 200, |_| false).unwrap();
    scenario.world.drop_shard(PROBE);
    let next = scenario.begin(client, Kind::Append, "e");
    assert!(matches!((scenario.end(proposed), scenario.end(next)), (Done::Ran(Ok(_)), Done::Ran(Ok(_)))));
    assert_eq!(scenario.look("alice", "e").items, [1, 2, 3]);
}
