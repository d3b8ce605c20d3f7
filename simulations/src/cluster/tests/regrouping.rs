//! Regroupings under random faults, and with one fault at each of their steps (P45).

use super::directed::cut_off;
use super::lost_nodes::{Operator, holders, kill, quorum_of, run_for_ms};
use crate::cluster::world::MS;
use crate::cluster::{Plan, World, run_with};
use crate::consensus::Trace;
use crate::workload::Workload;
use crate::workloads::{self, bank_after_loss};
use cluster::meta::eviction::Rebuild;
use cluster::meta::layouts::Layouts;
use cluster::runtime::{Phase, mark};
use std::sync::Arc;
use wire::ids::{GroupId, ReplicaId};

/// The first source and the first target, with the layouts of [`plan`].
const SOURCE: GroupId = GroupId(1);
const TARGET: GroupId = GroupId(3);

/// The conditions that hold from each step of a regrouping on.
const STEPS: [fn(&World) -> bool; 6] = [
    |world| world.phase(TARGET).is_some(),
    |world| world.phase(SOURCE).is_some(),
    |world| !matches!(world.phase(TARGET), None | Some(Phase::Filling)),
    |world| layouts(world).serving == 1,
    |world| world.phase(SOURCE) == Some(Phase::Retired),
    |world| world.phase(TARGET) == Some(Phase::Serving),
];
const FROZEN: usize = 1;
const DECIDED: usize = 3;

fn plan(seed: u64, nodes: usize) -> Plan {
    Plan::calm(seed, nodes).roomy().with_layouts(vec![2, 4])
}

fn layouts(world: &World) -> &Layouts {
    world.newest_meta().and_then(|meta| meta.layouts.as_ref()).expect("the cluster has layouts")
}

fn wait(world: &mut World, what: &str, condition: impl Fn(&World) -> bool) -> Result<(), String> {
    world.run_until(world.now + 30_000 * MS, &condition)?;
    if condition(world) { Ok(()) } else { Err(format!("{what} has not come: {:?}", world.unrest())) }
}

/// Returns a cluster under load whose regrouping has reached a step.
fn at_step(plan: Plan, step: usize) -> Result<World, String> {
    at_step_under(plan, step, &workloads::of_moving_rows())
}

fn at_step_under(plan: Plan, step: usize, load: &[Workload]) -> Result<World, String> {
    let mut world = World::new(plan, Trace::default());
    world.populate(workloads::services(), load);
    world.start();
    run_for_ms(&mut world, 4_000)?;
    // A request is lost if another change of meta overtakes it.
    while layouts(&world).regrouping.is_none() {
        world.spread();
        world.run_until(world.now + 1_000 * MS, |world| layouts(world).regrouping.is_some())?;
    }
    wait(&mut world, "the step", STEPS[step])?;
    Ok(world)
}

/// Lets the clients go on in the new groups, and runs the final checks.
fn finish(mut world: World) -> Result<(), String> {
    wait(&mut world, "the end of the regrouping", STEPS[STEPS.len() - 1])?;
    run_for_ms(&mut world, 1_000)?;
    world.heal()
}

#[test]
fn random_seeds_pass_all_checks() {
    let mut regroupings = 0;
    for seed in if cfg!(feature = "long-tests") { 0..60 } else { 1..4 } {
        let (services, workloads) = workloads::of_any_world(seed);
        let report = run_with(Plan::regrouping(seed), Trace::default(), &services, &workloads).unwrap_or_else(|why| {
            panic!("seed {seed}: {why}\nreplay: cargo xtask simulate --world regroup --seed {seed} --trace")
        });
        regroupings += report.counts.regroupings + report.counts.late_regroupings;
    }
    assert!(regroupings >= 3);
}

/// In this seed, several calls wait for the end of the hold.
#[test]
fn the_same_seed_gives_the_same_trace() {
    let seed = 20_284_000_522;
    let (services, workloads) = workloads::of_any_world(seed);
    let hash = || run_with(Plan::regrouping(seed), Trace::default(), &services, &workloads).unwrap().trace_hash;
    let first = hash();
    assert_eq!([hash(), hash()], [first; 2]);
}

#[test]
fn a_crash_at_any_step_loses_and_repeats_nothing() {
    for seed in 0..if cfg!(feature = "long-tests") { 4 * 6 * 3 } else { 6 } {
        let scenario = || {
            let mut world = at_step(plan(seed as u64, 4), seed % 6)?;
            let victims = match [GroupId::META, SOURCE, TARGET].get((seed + seed / 6) % 4) {
                Some(group) => world.leader(*group).map(|(machine, _)| machine).into_iter().collect(),
                None => vec![0, 1, 2, 3],
            };
            victims.into_iter().for_each(|machine| world.crash(machine, 1_500 * MS));
            finish(world)
        };
        scenario().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn all_money_is_present_or_reported_lost_after_a_forced_removal_at_any_step() {
    for seed in if cfg!(feature = "long-tests") { (0..54).collect() } else { vec![2, 4] } {
        let scenario = || {
            // Five nodes begin the regrouping by themselves.
            let mut world = World::new(plan(seed as u64, 5), Trace::default());
            let bank = Workload::new("bank", async |run| bank_after_loss::run(run).await.map(drop));
            world.populate(Arc::new(|| vec![services::wallet::service()]), &[bank.within_ms(20_000)]);
            world.start();
            run_for_ms(&mut world, 1_000)?;
            wait(&mut world, "the step", STEPS[seed % 6])?;
            let (lost, _) = quorum_of(&world, [GroupId::META, SOURCE, TARGET][seed / 6 % 3]);
            kill(&mut world, lost);
            Operator { lost }.finish(&mut world)?;
            lost.into_iter().for_each(|machine| world.machines[machine].removed = true);
            finish(world)
        };
        scenario().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

/// Cuts a follower of a target off during the hold, and checks every replica when the switch is decided.
fn lose_a_follower(plan: Plan) -> Result<(), String> {
    let mut world = at_step(plan, FROZEN)?;
    let (_, follower) = quorum_of(&world, TARGET);
    cut_off(&mut world, follower, 1_500);
    wait(&mut world, "the decision", STEPS[DECIDED])?;
    let replicas = |group| -> Vec<_> {
        let replica = |machine: usize| world.machines[machine].life.as_ref()?.slots[&group].get();
        holders(&world, group).into_iter().filter_map(replica).collect()
    };
    let clock = |store| mark(&store, "wallet").expect("the rows can be read").map(|mark| mark.now_ns);
    let earliest = replicas(SOURCE).into_iter().map(clock).max();
    for target in replicas(TARGET) {
        let phase = target.view(Phase::of);
        // The entry that lets it serve follows the copy in its log.
        if !matches!(phase, Ok(Some(Phase::Filled(_) | Phase::Serving))) {
            return Err(format!("the switch is decided, but {} has the phase {phase:?}", target.replica()));
        }
        if Some(clock(target)) < earliest {
            return Err("the clock of a target is behind that of its source".into());
        }
    }
    finish(world)
}

#[test]
fn a_switch_waits_until_every_replica_has_the_rows_and_the_clocks() {
    lose_a_follower(plan(0, 4)).unwrap();
}

/// Gives meta the layouts that it has when it is rebuilt from a replica that missed the decision.
fn lose_the_decision(plan: Plan) -> Result<(), String> {
    let mut world = at_step(plan, FROZEN)?;
    let mut undecided = layouts(&world).clone();
    wait(&mut world, "the end of the regrouping", STEPS[STEPS.len() - 1])?;
    run_for_ms(&mut world, 500)?;
    let rebuild = Rebuild { number: 1, from: None, into: ReplicaId(1) };
    undecided.regrouping.iter_mut().for_each(|regrouping| _ = regrouping.rebuilds.insert(GroupId::META, rebuild));
    world.script(move |meta| {
        meta.layouts = Some(undecided);
        Ok(())
    });
    wait(&mut world, "the loss", |world| layouts(world).serving == 0)?;
    wait(&mut world, "the decision", STEPS[DECIDED])?;
    finish(world)
}

#[test]
fn a_decision_that_meta_has_lost_is_learned_from_the_groups() {
    lose_the_decision(plan(0, 3)).unwrap();
}

#[cfg(feature = "mutants")]
mod mutants {
    use super::*;
    use crate::hunt;
    use crate::probe::{AppendRequest, PeekRequest};
    use crate::run::Run;
    use actors::mutants::Mutant;
    use futures::future::try_join_all;
    use std::time::Duration;
    use wire::rpc::RequestId;

    /// Disks are slow, so that much is in flight at each step. The seed must pass without the mutant.
    fn assert_detected(mutant: Mutant, scenario: fn(Plan) -> Result<(), String>) {
        let slow = |seed| Plan { sync_us: (2_000, 10_000 * (1 + seed % 4)), ..plan(seed, 4) };
        let mutated = |seed| slow(seed).with_mutant(crate::cluster::Mutant::Shard(mutant));
        let seed = hunt::find_failing_seed(mutant, 40, |seed| scenario(mutated(seed)).err());
        scenario(slow(seed)).expect("the seed passes without the mutant");
    }

    fn without_faults(plan: Plan) -> Result<(), String> {
        finish(at_step(plan, 0)?)
    }

    fn only_with_commands_that_write_nothing(plan: Plan) -> Result<(), String> {
        finish(at_step_under(plan, 0, &[Workload::new("peeks", peek)])?)
    }

    /// A shard learns that its group has retired when the log refuses a proposal. These commands lead to none.
    async fn peek(run: Run) -> Result<(), String> {
        let (run, client) = (&run, &run.client(run.account()));
        let of_entity = |entity: String| async move {
            client.call(AppendRequest { entity: entity.clone(), token: 1 }).await.map_err(|error| error.to_string())?;
            while run.goes_on() {
                let request = PeekRequest { entity: entity.clone() };
                match client.attempt(RequestId::None, Duration::from_secs(2), request).await {
                    Ok(seen) if seen.items != [1] => return Err(format!("{entity} has the items {:?}", seen.items)),
                    _ => run.pause(20).await,
                }
            }
            Ok(())
        };
        try_join_all((0..8).map(|number| of_entity(format!("e{number}")))).await.map(drop)
    }

    #[test]
    fn detects_a_query_or_a_command_that_reads_a_retired_group() {
        assert_detected(Mutant::TrustRouter, without_faults);
        assert_detected(Mutant::RunOnRetiredRows, only_with_commands_that_write_nothing);
    }

    #[test]
    fn detects_a_source_that_changes_after_its_last_copy() {
        assert_detected(Mutant::SkipFreeze, without_faults);
        assert_detected(Mutant::ThawWithoutDecision, without_faults);
    }

    #[test]
    fn detects_a_copy_that_leaves_something_out() {
        assert_detected(Mutant::DropRangeDelete, without_faults);
        assert_detected(Mutant::SealWithoutChanges, without_faults);
        assert_detected(Mutant::ForgetRecords, without_faults);
        assert_detected(Mutant::ClockZero, lose_a_follower);
    }

    #[test]
    fn detects_a_switch_that_comes_too_early() {
        assert_detected(Mutant::SwitchWithMessages, without_faults);
        assert_detected(Mutant::SwitchOnQuorum, lose_a_follower);
    }

    #[test]
    fn detects_a_lost_decision_that_is_not_recovered() {
        assert_detected(Mutant::RebuildForgetsSwitch, lose_the_decision);
    }
}
