//! Scripted scenarios in which nodes die for good, or are cut off, while replicas move (P22, P29, P30).

use super::directed::{settled, until};
use crate::cluster::events::Event;
use crate::cluster::machine::Machine;
use crate::cluster::world::MS;
use crate::cluster::{Plan, RecoveryMutant, World};
use crate::consensus::Trace;
use cluster::contact::CutOff;
use cluster::meta::eviction::{self, Holding, SILENCE, Survey};
use cluster::meta::request::Report;
use cluster::meta::{Meta, NodeRow, controller};
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{GroupId, NodeId};

/// By this time, every lease that cannot be renewed has expired.
const LEASES_END_MS: u64 = SILENCE.as_millis() as u64;

fn cluster(seed: u64, nodes: usize) -> World {
    // A snapshot takes a few hundred milliseconds.
    let plan = Plan { chunk_bytes: 400, chunk_us: (20_000, 120_000), ..Plan::calm(seed, nodes) };
    settled(Plan { groups: 3, clients: 1, think_us: (60_000, 240_000), snapshot_max_ms: 3_000, ..plan })
}

fn run_for_ms(world: &mut World, ms: u64) -> Result<(), String> {
    world.run_until(world.now + ms * MS, |_| false)
}

fn meta(world: &World) -> &Meta {
    world.newest_meta().expect("the cluster exists")
}

/// The delays after a join, in milliseconds, at which to inject a fault. They cover every step of the replica moves.
fn fault_delays_ms() -> impl Iterator<Item = u64> {
    (0..3_000).step_by(if cfg!(feature = "long-tests") { 50 } else { 500 })
}

/// Adds nodes, and returns once they are registered.
fn join(world: &mut World, count: usize) {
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
    let scenario = |ms, mutant: Option<RecoveryMutant>| {
        let mut world = cluster(ms, 3);
        mutant.into_iter().for_each(|mutant| world.remove_rule(mutant));
        let before = meta(&world).topology.placed.clone();
        join(&mut world, 1);
        run_for_ms(&mut world, ms)?;
        let fourth = world.die(3);
        world.remove_dead(fourth);
        world.heal()?;
        assert!(ms > 0 || meta(&world).topology.placed == before, "a replica that never left was copied again");
        Ok::<_, String>(())
    };
    fault_delays_ms().for_each(|ms| scenario(ms, None).unwrap_or_else(|why| panic!("after {ms} ms: {why}")));
    assert!(scenario(0, Some(RecoveryMutant::KeepDeadMoves)).is_err_and(|why| why.contains("was not removed")));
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

/// Returns the groups that the nodes on `side` would rebuild if an operator removed the others by force.
fn rebuilt_by(world: &World, side: &[usize]) -> BTreeSet<GroupId> {
    let survey = |machine: &usize| {
        let (host, node) = (&world.machines[*machine], world.row(*machine).node);
        let (life, meta) = (host.life.as_ref()?, Meta::clone(host.meta.as_ref()?));
        let core = life.ready_loop.core();
        Some(Survey {
            report: Report { node, version: meta.version(), yields: vec![], groups: vec![], incoming: vec![] },
            floor: host.floor?,
            holdings: core.groups().filter_map(|group| Holding::of(&core.view(group)?)).collect(),
            silence: BTreeMap::new(),
            evicted: BTreeSet::new(),
            meta,
        })
    };
    let surveys: Vec<Survey> = side.iter().filter_map(survey).collect();
    let newest = surveys.iter().map(|survey| &survey.meta).max_by_key(|meta| meta.version()).expect("a node is up");
    let others = newest.nodes.iter().map(|row| row.node).filter(|node| !side.contains(&world.book[node])).collect();
    let planned = eviction::plan(newest, &others, &surveys).ok().flatten();
    planned.into_iter().flat_map(|eviction| eviction.rebuilt.into_keys()).collect()
}

#[test]
fn a_partition_during_a_join_never_lets_one_side_rebuild_a_group_that_the_other_leads() {
    let pairs = (0..5).flat_map(|first| (first + 1..5).map(move |second| vec![first, second]));
    let in_turn = fault_delays_ms().chain([4_000, 5_000, 6_000, 7_000]).zip(pairs.clone().cycle());
    // Leases begin with the first promotions, so every pair is cut off at those times.
    let early_ms = if cfg!(feature = "long-tests") { 0..500 } else { 50..100 };
    let early = early_ms.step_by(50).flat_map(|ms| pairs.clone().map(move |pair| (ms, pair)));
    let mut rebuilds = 0;
    for (ms, pair) in in_turn.chain(early) {
        let mut world = cluster(ms, 3);
        join(&mut world, 2);
        run_for_ms(&mut world, ms).expect("no checker fails");
        let rest: Vec<usize> = (0..5).filter(|machine| !pair.contains(machine)).collect();
        for (one, other) in pair.iter().flat_map(|one| rest.iter().map(move |other| (*one, *other))) {
            world.wires.cut(one, other, u64::MAX);
            world.wires.cut(other, one, u64::MAX);
        }
        run_for_ms(&mut world, LEASES_END_MS).expect("no checker fails");
        for group in [&pair, &rest].into_iter().flat_map(|side| rebuilt_by(&world, side)) {
            assert!(
                world.leader(group).is_none(),
                "{pair:?} were cut off after {ms} ms, and {group} could be rebuilt although it still has a leader"
            );
            rebuilds += 1;
        }
        world.heal().expect("the cluster recovers");
    }
    assert!(rebuilds > 0, "no forced removal was ever allowed");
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
