//! Scripted scenarios in which nodes die for good, or are cut off, while replicas move (P22, P29, P30).

use super::directed::{settled, until};
use crate::cluster::events::Event;
use crate::cluster::machine::Machine;
use crate::cluster::world::MS;
use crate::cluster::{Plan, RecoveryMutant, World};
use crate::consensus::Trace;
use cluster::contact::CutOff;
use cluster::meta::eviction::SILENCE;
use cluster::meta::{DesiredState, Meta, NodeRow, controller, desired_state};
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{GroupId, NodeId};

/// By this time, every lease that cannot be renewed has expired.
pub(super) const LEASES_END_MS: u64 = SILENCE.as_millis() as u64;

pub(super) fn cluster(seed: u64, nodes: usize) -> World {
    // A snapshot takes a few hundred milliseconds.
    let plan = Plan { chunk_bytes: 400, chunk_us: (20_000, 120_000), ..Plan::calm(seed, nodes) };
    settled(Plan { groups: 3, clients: 1, think_us: (60_000, 240_000), snapshot_max_ms: 3_000, ..plan })
}

pub(super) fn run_for_ms(world: &mut World, ms: u64) -> Result<(), String> {
    world.run_until(world.now + ms * MS, |_| false)
}

pub(super) fn meta(world: &World) -> &Meta {
    world.newest_meta().expect("the cluster exists")
}

/// The delays after a join, in milliseconds, at which to inject a fault. They cover every step of the replica moves.
pub(super) fn fault_delays_ms() -> impl Iterator<Item = u64> {
    (0..3_000).step_by(if cfg!(feature = "long-tests") { 50 } else { 500 })
}

/// Adds nodes, and returns once they are registered.
pub(super) fn join(world: &mut World, count: usize) {
    let nodes = meta(world).nodes.len() + count;
    for _ in 0..count {
        let machine = world.machines.len();
        world.machines.push(Machine::new(machine, 7));
        world.at(0, Event::Join(machine));
    }
    until(world, |world| meta(world).nodes.len() == nodes);
}

/// Returns the groups that acknowledge writes after the leases have had time to end.
fn serving(world: &mut World) -> Result<BTreeSet<GroupId>, String> {
    run_for_ms(world, LEASES_END_MS)?;
    world.clients.iter_mut().for_each(|client| client.healed = (0, 0));
    world.run_until(world.now + 6_000 * MS, |world| world.clients.iter().all(|client| client.healed.0 > 0))?;
    Ok(world.clients.iter().filter(|client| client.healed.0 > 0).map(|client| client.group).collect())
}

#[test]
fn two_of_three_nodes_keep_serving_when_the_replacement_of_the_third_dies() {
    let scenario = |ms, mutant: Option<RecoveryMutant>| {
        let mut world = cluster(ms, 3);
        mutant.into_iter().for_each(|mutant| world.remove_rule(mutant));
        let third = world.die(2);
        until(&mut world, |world| meta(world).absent.contains_key(&third));
        join(&mut world, 1);
        world.remove_dead(third);
        run_for_ms(&mut world, ms)?;
        let fourth = world.die(3);
        if serving(&mut world)?.len() < 4 {
            return Err("a group with a quorum has stopped".into());
        }
        assert_eq!([0, 1].map(|machine| world.cut_off_groups(machine).len()), [0, 0]);
        world.remove_dead(fourth);
        world.heal()
    };
    fault_delays_ms().for_each(|ms| scenario(ms, None).unwrap_or_else(|why| panic!("after {ms} ms: {why}")));
    assert!(scenario(50, Some(RecoveryMutant::CountLearners)).is_err_and(|why| why.contains("has stopped")));
}

#[test]
fn a_founder_keeps_serving_when_three_nodes_join_at_once_and_die() {
    let mut world = World::new(Plan { groups: 3, ..Plan::calm(0, 1) }, Trace::default());
    world.start();
    until(&mut world, |world| world.newest_meta().is_some());
    world.script(|meta| {
        for _ in 0..3 {
            let node = controller::join(meta, wire::Formats::KNOWN)?;
            controller::register(meta, NodeRow { node, listen: String::new(), ..meta.nodes[0].clone() })?;
        }
        controller::plan(meta)
    });
    until(&mut world, |world| meta(world).nodes.len() == 4);
    assert!(world.now < 500 * MS, "the nodes must join before the controller's first round");
    assert_eq!(serving(&mut world).map(|groups| groups.len()), Ok(4));
}

#[test]
fn a_node_that_dies_while_it_joins_is_removed_and_no_group_loses_a_voter() {
    let scenario = |ms| {
        let mut world = cluster(ms, 3);
        let before = meta(&world).topology.placed.clone();
        join(&mut world, 1);
        run_for_ms(&mut world, ms)?;
        let fourth = world.die(3);
        world.remove_dead(fourth);
        world.heal()?;
        assert!(ms > 0 || meta(&world).topology.placed == before, "a replica that never left was copied again");
        Ok::<_, String>(())
    };
    fault_delays_ms().for_each(|ms| scenario(ms).unwrap_or_else(|why| panic!("after {ms} ms: {why}")));
}

#[test]
fn a_group_keeps_its_leaving_replicas_when_the_only_one_that_was_to_stay_dies() {
    for machine in 0..3 {
        let mut world = cluster(1, 3);
        let others: Vec<NodeId> = world.book.iter().filter(|(_, at)| **at != machine).map(|(node, _)| *node).collect();
        world.script(move |meta| {
            others.iter().try_for_each(|node| desired_state::set(meta, *node, Some(DesiredState::Drain), true))?;
            controller::plan(meta)
        });
        until(&mut world, |world| meta(world).duties.len() == 2);
        let dead = world.die(machine);
        world.remove_dead(dead);
        world.heal().unwrap_or_else(|why| panic!("without machine {machine}: {why}"));
    }
}

#[test]
fn a_group_whose_only_voter_is_retired_and_whose_successor_dies_goes_on_once_a_node_is_added() {
    let mut world = cluster(1, 1);
    until(&mut world, |world| world.newest_meta().is_some() && world.unrest().is_none());
    let voter = *meta(&world).topology.of(GroupId(1)).next().expect("the group has a replica");
    join(&mut world, 1);
    let dead = world.die(1);
    until(&mut world, |world| meta(world).absent.contains_key(&dead));
    world.counts.moves += u64::from(world.script(move |meta| {
        meta.topology.retire(voter.replica);
        Ok(())
    }));
    until(&mut world, |world| meta(world).topology.active(voter.group).all(|placed| placed.node == dead));
    world.remove_dead(dead);
    assert_eq!(world.heal(), Ok(()));
    assert_eq!(world.machines.len(), 3, "the cluster must have asked for another node");
}

#[test]
fn groups_with_a_quorum_keep_serving_after_a_learner_and_the_meta_quorum_are_lost() {
    let mut world = cluster(1, 5);
    let holders = |world: &World, group| meta(world).topology.of(group).map(|placed| placed.node).collect::<Vec<_>>();
    let lost: Vec<NodeId> = holders(&world, GroupId::META)[..2].to_vec();
    let has_quorum = |group: &GroupId| !lost.iter().all(|node| holders(&world, *group).contains(node));
    let (healthy, stuck): (BTreeSet<_>, BTreeSet<_>) = meta(&world).topology.all().partition(has_quorum);
    join(&mut world, 1);
    world.die(5);
    lost.iter().for_each(|node| _ = world.die(world.book[node]));
    assert!(!healthy.is_empty() && serving(&mut world) == Ok(healthy));
    let expected: BTreeMap<_, _> = stuck.into_iter().map(|group| (group, CutOff::Group)).collect();
    world.book.values().for_each(|machine| assert_eq!(world.cut_off_groups(*machine), expected));
}

#[test]
fn the_cluster_recovers_when_joining_nodes_die_at_random() {
    let seeds = if cfg!(feature = "long-tests") { 60 } else { 6 };
    let run = |seed| {
        let mut world = World::new(Plan { nodes: 5, ..Plan::of(seed) }, Trace::default());
        world.death_pm = 200;
        world.start();
        let faulty_ms = world.plan.faulty_ms;
        run_for_ms(&mut world, faulty_ms)
            .and_then(|()| world.heal())
            .unwrap_or_else(|why| panic!("seed {seed}: {why}"));
        world.deaths
    };
    assert!((0..seeds).map(run).sum::<u64>() >= seeds / 2);
}
