//! Scripted scenarios in which two of five nodes are lost and an operator removes them by force (P29).

use super::directed::{cut_off, settled, until};
use crate::cluster::events::Event;
use crate::cluster::world::MS;
use crate::cluster::{Plan, RecoveryMutant, World};
use cluster::meta::Meta;
use cluster::meta::eviction::{self, Eviction, Holding, SILENCE, Survey};
use cluster::meta::request::Report;
use std::collections::BTreeSet;
use std::time::Duration;
use wire::ids::{GroupId, NodeId};

pub(super) const FOR_EVER_MS: u64 = 1_000_000;

type Pair = [usize; 2];

pub(super) fn plan(seed: u64) -> Plan {
    Plan { groups: 4, clients: 1, chunk_bytes: 4_000, think_us: (60_000, 240_000), ..Plan::calm(seed, 5) }
}

pub(super) fn pairs() -> impl Iterator<Item = Pair> {
    (0..5).flat_map(|first| (first + 1..5).map(move |second| [first, second]))
}

pub(super) fn run_for_ms(world: &mut World, ms: u64) -> Result<(), String> {
    world.run_until(world.now + ms * MS, |_| false)
}

/// The machines that hold a group.
pub(super) fn holders(world: &World, group: GroupId) -> Vec<usize> {
    world.newest_meta().expect("the cluster exists").topology.of(group).map(|placed| world.book[&placed.node]).collect()
}

/// Returns the group's leader and a follower, and the third machine that holds it.
pub(super) fn quorum_of(world: &World, group: GroupId) -> (Pair, usize) {
    let (leader, _) = world.leader(group).expect("the group has a leader");
    let others: Vec<usize> = holders(world, group).into_iter().filter(|machine| *machine != leader).collect();
    ([leader, others[0]], others[1])
}

pub(super) fn isolate(world: &mut World, side: &[usize], ms: u64) {
    for (inside, outside) in side.iter().flat_map(|inside| (0..5).map(move |outside| (*inside, outside))) {
        if !side.contains(&outside) {
            world.wires.cut(inside, outside, world.now + ms * MS);
            world.wires.cut(outside, inside, world.now + ms * MS);
        }
    }
}

pub(super) fn kill(world: &mut World, lost: Pair) {
    lost.into_iter().for_each(|machine| world.crash(machine, FOR_EVER_MS * MS));
}

/// The steps of `commons remove --force`.
pub(super) struct Operator {
    pub lost: Pair,
}

impl Operator {
    fn survivors(&self, world: &World) -> Vec<usize> {
        (0..5).filter(|machine| !self.lost.contains(machine) && world.machines[*machine].life.is_some()).collect()
    }

    fn survey(&self, world: &World) -> (Meta, Vec<Survey>) {
        let survey = |machine: usize| {
            let (host, node) = (&world.machines[machine], world.row(machine).node);
            let (life, meta) = (
                host.life.as_ref().expect("a survivor is running"),
                Meta::clone(host.meta.as_ref().expect("a survivor has joined")),
            );
            let core = life.ready_loop.core();
            Survey {
                report: Report { node, version: meta.version(), yields: vec![], groups: vec![], incoming: vec![] },
                floor: host.floor.expect("no disk is lost"),
                holdings: core.groups().filter_map(|group| Holding::of(&core.view(group)?)).collect(),
                silence: meta.nodes.iter().map(|row| (row.node, life.lease.silence(row.node, world.clock()))).collect(),
                evicted: life.lease.evicted().clone(),
                meta,
            }
        };
        let surveys: Vec<Survey> = self.survivors(world).into_iter().map(survey).collect();
        let newest = surveys.iter().map(|survey| &survey.meta).max_by_key(|meta| meta.version());
        (newest.expect("a survivor is up").clone(), surveys)
    }

    /// Waits until an eviction may begin, and makes the survivors record it. Returns `None` if no eviction is needed.
    fn prepare(&self, world: &mut World) -> Result<Option<(Eviction, Meta)>, String> {
        let named: BTreeSet<NodeId> = self.lost.iter().map(|machine| world.row(*machine).node).collect();
        for _ in 0..400 {
            run_for_ms(world, 100)?;
            let (meta, surveys) = self.survey(world);
            let planned = match eviction::plan(&meta, &named, &surveys) {
                Ok(Some(planned)) => planned,
                Ok(None) => return Ok(None),
                // The operator waits for the survivor that is down.
                Err(_) if surveys.len() < 3 => continue,
                Err(why) => return Err(why),
            };
            let allowed = if world.has_mutant(RecoveryMutant::EvictAtOnce) { SILENCE } else { Duration::ZERO };
            if surveys.iter().any(|survey| survey.wait_for(&planned.lost) > allowed) {
                continue;
            }
            for machine in self.survivors(world) {
                if !world.has_mutant(RecoveryMutant::ForgetEviction) {
                    world.machines[machine].evicted.extend(&planned.lost);
                }
                world.process_mut(machine).lease.evict(&planned.lost);
                world.renew_lease(machine);
                run_for_ms(world, 1)?;
            }
            let (meta, surveys) = self.survey(world);
            if planned.is_confirmed_by(&meta, &surveys) {
                return Ok(Some((planned, meta)));
            }
        }
        Err("the eviction never began".into())
    }

    fn apply(&self, world: &mut World, (mut planned, meta): (Eviction, Meta)) -> Result<(), String> {
        for (group, source) in &mut planned.rebuilt {
            let processes =
                self.survivors(world).into_iter().filter_map(|machine| world.machines[machine].life.as_ref());
            let held = processes.filter_map(|life| Some(life.slots[group].get()?.state().applied)).max();
            world.checkers.history.must_keep(*group, held.unwrap_or_default());
            if world.has_mutant(RecoveryMutant::AnySurvivor) {
                let mut others = meta.topology.of(*group).filter(|placed| !planned.lost.contains(&placed.node));
                if let Some(other) = others.find(|placed| placed.node != source.node) {
                    (source.node, source.replica) = (other.node, Some(other.replica));
                }
            }
        }
        match planned.rebuilt.get(&GroupId::META) {
            Some(source) => world.adopt_meta(world.book[&source.node], &planned.next_meta(&meta)?)?,
            None => _ = world.script(move |meta| planned.apply(meta)),
        }
        Ok(())
    }

    /// Repeats the removal until every group has a leader among the survivors.
    pub fn finish(&self, world: &mut World) -> Result<(), String> {
        for _ in 0..100 {
            if let Some(prepared) = self.prepare(world)? {
                self.apply(world, prepared)?;
                continue;
            }
            let (meta, surveys) = self.survey(world);
            let is_led = |group| surveys.iter().flat_map(|it| &it.holdings).any(|it| it.group == group && it.leads);
            if meta.removed.len() == 2 && meta.topology.all().all(is_led) {
                return Ok(());
            }
            // No group lost its quorum, so the ordinary removal is enough.
            let nodes = self.lost.map(|machine| world.row(machine).node);
            if surveys.iter().all(|survey| survey.evicted.is_empty()) && meta.topology.all().all(is_led) {
                let leave = Some(cluster::meta::DesiredState::Leave);
                world.script(move |meta| {
                    nodes.into_iter().try_for_each(|node| cluster::meta::desired_state::set(meta, node, leave, true))
                });
            }
        }
        Err(format!("the removal never finished: {:?}", world.unrest()))
    }

    /// Restarts the lost nodes, first connected only to each other and then to the survivors. They must then exit.
    pub fn restart_lost_nodes(&self, world: &mut World) -> Result<(), String> {
        isolate(world, &self.lost, 4_000);
        self.lost.into_iter().for_each(|machine| world.at(0, Event::Start(machine)));
        run_for_ms(world, 4_000)?;
        world.wires.heal();
        until(world, |world| self.lost.iter().all(|machine| world.machines[*machine].removed));
        world.heal()
    }
}

pub(super) fn assert_detected(
    mutant: RecoveryMutant,
    expected: &str,
    scenario: impl Fn(&mut World) -> Result<(), String>,
    plan: Plan,
) {
    scenario(&mut settled(plan.clone())).expect("the scenario passes with the rule");
    let mut world = settled(plan);
    world.remove_rule(mutant);
    let violation = scenario(&mut world).expect_err("the scenario must fail without the rule");
    assert!(violation.contains(expected), "{mutant:?}: {violation}");
}

#[test]
fn survivors_keep_their_data_whichever_two_of_five_nodes_are_lost() {
    let mut meta_rebuilds = 0;
    for lost in pairs() {
        let (mut world, operator) = (settled(plan(0)), Operator { lost });
        let is_stuck = |group: &GroupId| lost.iter().all(|machine| holders(&world, *group).contains(machine));
        let stuck: Vec<GroupId> = (0..=4).map(GroupId).filter(is_stuck).collect();
        kill(&mut world, lost);
        operator.finish(&mut world).unwrap_or_else(|why| panic!("{lost:?}: {why}"));
        operator.restart_lost_nodes(&mut world).unwrap_or_else(|why| panic!("{lost:?}: {why}"));
        assert_eq!(
            world.newest_meta().expect("the cluster exists").rebuilds.keys().copied().collect::<Vec<_>>(),
            stuck,
            "{lost:?}"
        );
        meta_rebuilds += usize::from(stuck.contains(&GroupId::META));
    }
    assert_eq!(meta_rebuilds, 3);
}

#[test]
fn forced_removal_succeeds_if_nodes_are_lost_during_moves_and_survivors_crash() {
    let seeds = if cfg!(feature = "long-tests") { 300 } else { 5 };
    for (seed, lost) in (0..seeds).zip(pairs().collect::<Vec<_>>().into_iter().cycle()) {
        let (mut world, operator) = (settled(plan(seed)), Operator { lost });
        let mut run = || {
            let choice = world.rng.next();
            world.script(move |meta| crate::cluster::faults::move_one(meta, choice));
            let (ms, lagging) = (world.rng.below(500), world.rng.below(5) as usize);
            cut_off(&mut world, lagging, ms);
            run_for_ms(&mut world, ms)?;
            kill(&mut world, lost);
            if let Some(prepared) = operator.prepare(&mut world)? {
                if world.rng.chance(800) {
                    operator.apply(&mut world, prepared)?;
                }
                let (rebuilds, deadline) = (world.checkers.history.rebuilds(), world.now + world.rng.below(900) * MS);
                world.run_until(deadline, |world| world.checkers.history.rebuilds() > rebuilds)?;
                let us = world.rng.below(1_500);
                world.run_until(world.now + us, |_| false)?;
                operator.survivors(&world).into_iter().for_each(|machine| world.crash(machine, 50 * MS));
            }
            operator.finish(&mut world)?;
            operator.restart_lost_nodes(&mut world)
        };
        run().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

/// Removes two nodes that are partitioned from the others but keep running, and that hold a quorum of the meta group.
fn partitioned(world: &mut World) -> Result<(), String> {
    let operator = Operator { lost: quorum_of(world, GroupId::META).0 };
    isolate(world, &operator.lost, FOR_EVER_MS);
    operator.finish(world)?;
    operator.restart_lost_nodes(world)
}

#[test]
fn nodes_that_were_only_cut_off_have_stopped_before_their_groups_are_rebuilt() {
    assert_detected(RecoveryMutant::NoLease, "after its group was rebuilt", partitioned, plan(1));
    assert_detected(RecoveryMutant::EvictAtOnce, "after its group was rebuilt", partitioned, plan(2));
}

#[test]
fn a_survivor_that_restarts_among_the_evicted_nodes_still_refuses_them() {
    let scenario = |world: &mut World| {
        let (lost, survivor) = quorum_of(world, GroupId::META);
        let (operator, restarted) = (
            Operator { lost },
            (0..5).find(|at| !lost.contains(at) && *at != survivor).expect("a fourth machine exists"),
        );
        isolate(world, &lost, FOR_EVER_MS);
        let prepared = operator.prepare(world)?.ok_or("expected an eviction, because meta has lost its quorum")?;
        world.crash(restarted, 10 * MS);
        world.wires.heal();
        isolate(world, &[lost[0], lost[1], restarted], 5_000);
        operator.apply(world, prepared)?;
        run_for_ms(world, 5_000)?;
        operator.finish(world)?;
        operator.restart_lost_nodes(world)
    };
    assert_detected(RecoveryMutant::ForgetEviction, "after its group was rebuilt", scenario, plan(3));
}

#[test]
fn entries_that_the_survivor_had_not_applied_are_kept() {
    let scenario = |world: &mut World| {
        let (lost, survivor) = quorum_of(world, GroupId(1));
        let view = |world: &World| world.machines[survivor].life.as_ref()?.ready_loop.core().view(GroupId(1));
        until(world, |world| view(world).is_some_and(|view| view.last > view.commit));
        isolate(world, &lost, 1_000);
        kill(world, lost);
        Operator { lost }.finish(world)
    };
    assert_detected(RecoveryMutant::DropTail, "its survivor's log ends", scenario, plan(4));
}

#[test]
fn a_group_is_rebuilt_from_the_survivor_with_the_newest_log() {
    let scenario = |world: &mut World| {
        // A replica is moving in. It has its snapshot and is ahead of the surviving voter, which is cut off.
        let (group, (lost, voter)) = (GroupId(1), quorum_of(world, GroupId(1)));
        let (before, from) = (holders(world, group), world.row(voter).node);
        lost.into_iter().for_each(|machine| world.wires.cut(machine, voter, world.now + 5_000 * MS));
        until(world, |world| (0..5).any(|machine| world.leads_meta(machine)));
        world.script(move |meta| {
            cluster::meta::desired_state::set(meta, from, Some(cluster::meta::DesiredState::Drain), false)?;
            cluster::meta::controller::plan(meta)
        });
        let store = |world: &World, machine: usize| world.machines[machine].life.as_ref()?.slots[&group].get();
        let has_rows = |world: &World, machine| store(world, machine).is_some_and(|store| store.state().applied.0 > 0);
        until(world, |world| (0..5).any(|machine| !before.contains(&machine) && has_rows(world, machine)));
        kill(world, lost);
        let operator = Operator { lost };
        operator.finish(world)?;
        operator.restart_lost_nodes(world)
    };
    assert_detected(RecoveryMutant::AnySurvivor, "a survivor had applied", scenario, plan(5));
}
