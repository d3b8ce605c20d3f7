//! Tests of P1: a leader's speculative state belongs to one term.

use super::scenario::{PROBE, Scenario};
use crate::node::Plan;
use crate::node::calls::{Done, Kind};
use cluster::consensus::Input;
use cluster::runtime::LoopRequest;

/// Words to shards take so long that the next command runs before the shard knows that its ground is gone.
fn slow_words() -> Plan {
    Plan { settle_us: (20_000, 20_000), ..Plan::quiet() }
}

#[test]
fn p1_what_was_staged_on_a_lost_proposal_is_lost_with_it() {
    let mut scenario = Scenario::with(slow_words());
    let client = scenario.bare("alice");
    assert_eq!(scenario.add(client, Kind::Append, "e").len, 1);
    scenario.run_ms(50);
    *scenario.world.living().turned_away.lock().unwrap() = 1;
    let lost = scenario.begin(client, Kind::Append, "e");
    scenario.run_ms(1);
    // Runs on a view that has the lost item, and is proposed; only the fence can know.
    let built_on_it = scenario.begin(client, Kind::Append, "e");
    assert_eq!((scenario.end(lost), scenario.end(built_on_it)), (Done::NotRun, Done::NotRun));
    scenario.run_ms(50);
    assert_eq!(scenario.add(client, Kind::Append, "e").len, 2);
    assert_eq!(scenario.look("alice", "e").len, 2);
}

#[test]
fn p1_a_lost_term_with_proposals_in_flight() {
    let mut scenario = Scenario::with(slow_words());
    let client = scenario.caller("alice");
    scenario.add(client, Kind::Append, "e");
    let before = scenario.begin(client, Kind::Append, "e");
    scenario.run_ms(1);
    scenario.world.living().asks.put(LoopRequest::Input(Input::StepDown { group: PROBE.1 }));
    let behind: Vec<usize> = (0..5).map(|_| scenario.begin(client, Kind::Append, "e")).collect();
    // Asked again under their ids until they ran: each once, wherever they stood when the term was lost.
    let all = behind.into_iter().chain([before]).map(|call| scenario.end(call)).collect::<Vec<_>>();
    assert!(all.iter().all(|done| matches!(done, Done::Ran(Ok(_)))), "{all:?}");
    assert_eq!(scenario.look("alice", "e").len, 7);
}

#[test]
fn p1_a_shard_dropped_in_flight_leaves_what_it_proposed_and_nothing_else() {
    let mut scenario = Scenario::with(slow_words());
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
