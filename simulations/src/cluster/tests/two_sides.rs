//! Searches for a partition in which a forced removal on one side rebuilds a group that the other side can run (P29).

use super::deaths::{LEASES_END_MS, cluster, fault_delays_ms, join, meta, run_for_ms};
use super::directed::cut_off;
use crate::cluster::World;
use crate::cluster::world::MS;
use crate::partitions::{check_every_partition, rebuilt_by};
use cluster::meta::eviction::{Holding, Survey};
use cluster::meta::request::Report;
use cluster::meta::{DesiredState, Meta, controller, desired_state};
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::NodeId;

/// Returns the surveys of these machines.
fn surveys(world: &World, machines: &[usize]) -> Vec<Survey> {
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
    machines.iter().filter_map(survey).collect()
}

/// Drains a random set of nodes, and returns the others to service.
fn choose_drained_nodes(world: &mut World) {
    let nodes: Vec<NodeId> = meta(world).nodes.iter().map(|row| row.node).collect();
    // Most often three nodes remain, because that is the largest cluster without leases.
    let count = if world.rng.chance(600) { nodes.len().saturating_sub(3) } else { world.rng.below(3) as usize };
    let drained: Vec<NodeId> = (0..count).map(|_| nodes[world.rng.below(nodes.len() as u64) as usize]).collect();
    world.script(move |meta| {
        meta.duties.clear();
        drained.into_iter().try_for_each(|node| desired_state::set(meta, node, Some(DesiredState::Drain), true))?;
        controller::plan(meta)
    });
}

#[test]
fn no_partition_during_drains_lets_one_side_rebuild_a_group_that_the_other_can_run() {
    let run = |seed: u64| -> Result<usize, String> {
        let size = [4, 2, 4, 3, 4, 5][seed as usize % 6];
        let (mut world, mut rebuilds) = (cluster(seed, size), 0);
        for round in 0..8 {
            let ms = world.rng.between(200, 8_000);
            // In every other round the placement changes. A node that is cut off meanwhile misses those changes.
            if round % 2 == 0 {
                choose_drained_nodes(&mut world);
                let (delay_ms, lagging) = (world.rng.below(300), world.rng.below(size as u64) as usize);
                run_for_ms(&mut world, delay_ms)?;
                if world.rng.chance(800) {
                    cut_off(&mut world, lagging, ms);
                }
            }
            let end = world.now + ms * MS;
            while world.now < end {
                let step_ms = world.rng.between(1, 160);
                run_for_ms(&mut world, step_ms)?;
                rebuilds += check_every_partition(
                    &surveys(&world, &Vec::from_iter(0..world.machines.len())),
                    &BTreeMap::new(),
                )?;
            }
        }
        Ok(rebuilds)
    };
    let seeds = if cfg!(feature = "long-tests") { 180 } else { 24 };
    let rebuilds: usize = (0..seeds).map(|seed| run(seed).unwrap_or_else(|why| panic!("seed {seed}: {why}"))).sum();
    assert!(rebuilds > 0, "no forced removal was ever allowed");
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
        for group in [&pair, &rest].into_iter().flat_map(|side| rebuilt_by(&surveys(&world, side))) {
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
