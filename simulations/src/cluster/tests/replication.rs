//! Raises the replication factor under partitions, crashes and forced removals (P43).

use super::directed::{cut_off, settled, until};
use super::lost_nodes::{FOR_EVER_MS, Operator, assert_detected, isolate, kill, pairs, plan, quorum_of, run_for_ms};
use crate::cluster::world::MS;
use crate::cluster::{Plan, RecoveryMutant, World};
use crate::consensus::Trace;
use cluster::meta::eviction::SILENCE;
use cluster::meta::{Meta, replication};
use cluster::runtime;
use wire::ids::GroupId;

/// Returns how many seeds a test runs. The variable `RAISE_SEEDS` overrides that.
fn seeds(usual: u64) -> u64 {
    let chosen = std::env::var("RAISE_SEEDS").ok().and_then(|seeds| seeds.parse().ok());
    chosen.unwrap_or(if cfg!(feature = "long-tests") { 30 } else { usual })
}

/// Asks the meta leader once, if there is one.
fn request_raise(world: &mut World, factor: u8) {
    let derives_leases = world.has_mutant(RecoveryMutant::LeasesFromFactor);
    world.script(move |meta| {
        replication::raise(meta, factor.into())?;
        meta.voters.iter_mut().for_each(|voters| voters.uses_leases &= !derives_leases);
        Ok(())
    });
}

fn has_factor(world: &World, factor: u8) -> bool {
    world.newest_meta().is_some_and(|meta| meta.topology.replication == factor)
}

/// Raises the factor of a calm cluster to 5, and returns as soon as the first node knows that.
fn raise(world: &mut World) {
    until(world, |world| (0..5).any(|machine| world.leads_meta(machine)));
    request_raise(world, 5);
    until(world, |world| has_factor(world, 5));
}

/// Returns the failures that the status of a machine says are tolerated, while all nodes are up.
fn reported_tolerance(world: &World, machine: usize) -> usize {
    let host = &world.machines[machine];
    let (Some(meta), Some(life)) = (host.meta.as_deref(), &host.life) else { return 0 };
    if world.has_mutant(RecoveryMutant::CountPlacedReplicas) {
        return replication::tolerated_failures(&Meta { voters: None, ..meta.clone() }, |_| None, |_, _| true);
    }
    let conf_of = |group: GroupId| Some(runtime::members(&life.slots[&group].get()?.state()).ok()?.1);
    replication::tolerated_failures(meta, conf_of, |_, _| true)
}

/// Kills two nodes as soon as any node reports that two may fail, and checks that every group writes even after the
/// last leases from before have expired.
fn lose_two_once_reported_safe(world: &mut World, lost: [usize; 2]) -> Result<(), String> {
    raise(world);
    until(world, |world| (0..5).any(|machine| reported_tolerance(world, machine) == 2));
    kill(world, lost);
    world.run_until(world.now + SILENCE.as_micros() as u64, |_| false)?;
    world.clients.iter_mut().for_each(|client| client.healed = (0, 0));
    let stuck = |world: &World| world.clients.iter().find(|client| client.healed.0 == 0).map(|client| client.group);
    world.run_until(world.now + 4_000 * MS, |world| stuck(world).is_none())?;
    world.call_leaders()?;
    world.run_until(world.now + 1_000 * MS, |world| stuck(world).is_none())?;
    stuck(world).map_or(Ok(()), |group| Err(format!("{group} accepts no writes without {lost:?}")))
}

#[test]
fn two_nodes_may_fail_as_soon_as_any_node_reports_that() {
    let scenario = |world: &mut World| {
        let lost = quorum_of(world, GroupId::META).0;
        lose_two_once_reported_safe(world, lost)
    };
    assert_detected(RecoveryMutant::CountPlacedReplicas, "accepts no writes", scenario, plan(0));
}

#[test]
fn any_two_nodes_may_fail_after_a_raise() {
    for (seed, lost) in (0..seeds(1)).zip(pairs().collect::<Vec<_>>().into_iter().cycle()) {
        lose_two_once_reported_safe(&mut settled(plan(seed)), lost).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn a_minority_that_alone_knows_of_a_raise_stops_before_its_groups_are_rebuilt() {
    let scenario = |world: &mut World| {
        until(world, |world| (0..5).any(|machine| world.leads_meta(machine)));
        let operator = Operator { lost: quorum_of(world, GroupId::META).0 };
        isolate(world, &operator.lost, FOR_EVER_MS);
        raise(world);
        operator.finish(world)?;
        operator.restart_lost_nodes(world)
    };
    assert_detected(RecoveryMutant::LeasesFromFactor, "after its group was rebuilt", scenario, plan(1));
}

#[test]
fn two_nodes_can_be_removed_by_force_while_replicas_are_being_added() {
    let scenario = |world: &mut World| {
        let operator = Operator { lost: quorum_of(world, GroupId::META).0 };
        // Every snapshot breaks off, so the new replicas stay learners.
        (world.faulty, world.plan.break_chunk_pm) = (true, 1_000);
        raise(world);
        run_for_ms(world, 3_000)?;
        world.faulty = false;
        isolate(world, &operator.lost, FOR_EVER_MS);
        operator.finish(world)?;
        assert!(has_factor(world, 5) && world.checkers.history.rebuilds() > 0);
        operator.restart_lost_nodes(world)
    };
    assert_detected(RecoveryMutant::EndLeasesEarly, "cannot be removed safely", scenario, plan(3));
}

#[test]
fn forced_removal_succeeds_at_any_moment_of_a_raise() {
    for (seed, lost) in (0..seeds(2)).zip(pairs().collect::<Vec<_>>().into_iter().cycle()) {
        let (mut world, operator) = (settled(plan(seed)), Operator { lost });
        let mut run = || {
            raise(&mut world);
            let (ms, lagging) = (world.rng.below(2_500), world.rng.below(5) as usize);
            let lag_ms = world.rng.below(ms + 1);
            run_for_ms(&mut world, ms - lag_ms)?;
            cut_off(&mut world, lagging, lag_ms);
            run_for_ms(&mut world, lag_ms)?;
            match world.rng.chance(500) {
                true => kill(&mut world, lost),
                false => isolate(&mut world, &lost, FOR_EVER_MS),
            }
            operator.finish(&mut world)?;
            operator.restart_lost_nodes(&mut world)
        };
        run().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn a_raise_under_random_faults_passes_all_checks() {
    let (seeds, mut raises) = (seeds(4), 0);
    for seed in 0..seeds {
        let (nodes, factor) = [(5, 5), (6, 5), (5, 4), (7, 7), (7, 5)][seed as usize % 5];
        let plan = Plan { nodes, join_every_ms: 100, faulty_ms: 10_000, resize_every_ms: 0, ..Plan::of(seed) };
        let mut world = World::new(plan, Trace::default());
        world.start();
        let mut run = || {
            let wait_ms = world.rng.below(4_000);
            run_for_ms(&mut world, wait_ms)?;
            while world.now < world.plan.faulty_ms * MS {
                if !has_factor(&world, factor) {
                    request_raise(&mut world, factor);
                }
                run_for_ms(&mut world, 300)?;
            }
            world.heal()
        };
        run().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
        raises += u64::from(has_factor(&world, factor));
    }
    assert!(raises * 3 >= seeds, "the factor was raised in only {raises} of {seeds} runs");
}
