//! Scripted scenarios with skewed clocks (P13).

use super::directed::{settled, until};
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use cluster::group::Group;
use cluster::skew::SkewStatus;
use wire::ids::GroupId;

const GROUP: GroupId = GroupId(1);
/// The time to detect a wrong clock: one second until the next comparison, plus the leadership transfer.
const DETECTION_MS: u64 = 2_000;

fn leads(world: &World, machine: usize) -> bool {
    let life = world.machines[machine].life.as_ref().expect("the node is up");
    life.handles.values().any(|handle| handle.leading().is_some())
}

fn skew_status(world: &World, machine: usize) -> SkewStatus {
    world.machines[machine].life.as_ref().expect("the node is up").compared.standing
}

#[test]
fn a_node_with_a_wrong_clock_stops_leading_in_two_seconds_and_serves_once_corrected() {
    for (seed, ahead_ms) in (0..8).zip([900, -900, 86_400_000, -86_400_000, 5_000, -5_000, 700, -700]) {
        let mut world = settled(Plan::calm(seed, 3));
        let (off, _) = world.leader(GROUP).expect("the group has a leader");
        world.machines[off].wall.ahead_ns += ahead_ms * 1_000_000;
        world.run_until(world.now + DETECTION_MS * MS, |_| false).expect("no checker fails");
        assert!(
            matches!(skew_status(&world, off), SkewStatus::Off(_)),
            "a clock offset of {ahead_ms} ms must be detected, but the status is {:?}",
            skew_status(&world, off)
        );
        assert!(!leads(&world, off), "seed {seed}: the node with the wrong clock still leads after {DETECTION_MS} ms");
        let others: Vec<usize> = (0..3).filter(|at| *at != off).collect();
        assert!(
            others.iter().all(|at| skew_status(&world, *at) == SkewStatus::Fine),
            "the other nodes must consider their clocks correct"
        );
        until(&mut world, |world| world.leader(GROUP).is_some_and(|(at, view)| at != off && view.serving));
        world.set_clocks_right();
        until(&mut world, |world| world.unrest().is_none());
        // Stop the other two nodes, so that leadership moves back to the corrected one.
        (0..2).for_each(|n| world.stop(others[n]));
        until(&mut world, |world| leads(world, off));
        world.heal().expect("the cluster recovers");
    }
}

#[test]
fn two_nodes_cannot_tell_whose_clock_is_wrong_and_keep_serving() {
    for seed in 0..3 {
        let mut world = settled(Plan::calm(seed, 2));
        world.machines[0].wall.ahead_ns += 60_000_000_000;
        world.run_until(world.now + 10_000 * MS, |_| false).expect("no checker fails");
        assert!((0..2).all(|at| matches!(skew_status(&world, at), SkewStatus::Unclear(_))));
        assert!(world.leader(GROUP).is_some_and(|(_, view)| view.serving), "the group must keep serving");
        world.set_clocks_right();
        world.heal().expect("the cluster recovers");
    }
}

#[test]
fn clock_drift_is_tolerated_until_it_exceeds_the_limit() {
    let mut world = settled(Plan::calm(1, 3));
    let (fast, _) = world.leader(GROUP).expect("the group has a leader");
    let since = world.now;
    // The clock gains 50 ms each second.
    world.machines[fast].wall.drift_ppm = 50_000;
    world.machines[fast].wall.ahead_ns -= (since as i64) * 50;
    world.run_until(since + 9_000 * MS, |_| false).expect("no checker fails");
    assert_eq!(skew_status(&world, fast), SkewStatus::Fine, "a drift of less than half a second must be tolerated");
    until(&mut world, |world| matches!(skew_status(world, fast), SkewStatus::Off(_)));
    let took_ms = (world.now - since) / MS;
    assert!((10_000..=19_000).contains(&took_ms), "the drift was detected after {took_ms} ms");
}

/// A worker number belongs to the incarnation that renews it, whatever the clock of the granting node shows.
#[test]
fn a_leader_whose_clock_is_a_day_ahead_does_not_reassign_a_held_worker_number() {
    for seed in 0..5 {
        let mut world = settled(Plan::calm(seed, 2));
        until(&mut world, |world| world.holders.len() == 2);
        let (ahead, _) = world.leader(GroupId::META).expect("the group has a leader");
        // The node restarts with that clock and leads meta again. The current and the next incarnations of both nodes
        // request leases from it.
        for machine in [ahead, 1 - ahead] {
            world.machines[ahead].wall.ahead_ns = 86_400_000_000_000;
            world.crash(machine, 5 * MS);
            world.run_until(world.now + 4_000 * MS, |_| false).expect("no worker number is held twice");
            until(&mut world, |world| world.leader(GroupId::META).is_some_and(|(_, view)| view.serving));
            world.run_until(world.now + 8_000 * MS, |_| false).expect("no worker number is held twice");
        }
        world.set_clocks_right();
        world.heal().expect("the cluster recovers");
    }
}
