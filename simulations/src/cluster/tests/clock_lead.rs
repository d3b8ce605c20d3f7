//! Tests of clusters whose clocks were all ahead, and are corrected one after another while nodes fail (P13).

use super::directed::until;
use crate::cluster::faults::resize;
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use crate::consensus::Trace;
use crate::probe::{AlarmRequest, AppendRequest, LendRequest, LookRequest, RungRequest};
use crate::run::Run;
use crate::workload::Workload;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use wire::ids::GroupId;

const SECOND_NS: i64 = 1_000_000_000;
const HOUR_NS: i64 = 3600 * SECOND_NS;
/// How far the nodes' times may differ while they are ahead of the wall clock. A node's clock may run three seconds
/// past the last time that was recorded in a log, and this limit allows one more heartbeat interval.
const SKEW_MAX_NS: i64 = 4 * SECOND_NS;

/// Checks that time never runs much faster than real time, in whichever group and on whichever node it is read.
async fn time_never_jumps(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    let mut earlier: Vec<(Instant, i64)> = vec![];
    while run.goes_on() {
        let (sent, entity) = (Instant::now(), format!("e{}", run.between(0, 7)));
        let now_ns = client.call(AppendRequest { entity, token: 1 }).await.map_err(|e| e.to_string())?.now_ns;
        for (then, then_ns) in &earlier {
            let gained_ns = now_ns - then_ns - then.elapsed().as_nanos() as i64;
            if gained_ns > SKEW_MAX_NS {
                return Err(format!("the time jumped by {} ms", gained_ns / 1_000_000));
            }
        }
        earlier.push((sent, now_ns));
        run.pause(3000).await;
    }
    Ok(())
}

/// Checks that a row expires and a timer fires after ten seconds without any write, and not after five.
async fn time_moves_on(run: Run) -> Result<(), String> {
    let (client, entity) = (run.client(run.account()), || "e".to_string());
    let check = async {
        while run.goes_on() {
            run.pause(100).await;
        }
        client.call(LendRequest { entity: entity(), token: 1, ttl_ms: 10_000 }).await?;
        client.call(AlarmRequest { entity: entity(), token: 2, ms: 10_000 }).await?;
        let mut seen = vec![];
        for seconds in [5, 10] {
            // tidy: sleep because the virtual time that passes is the input
            sleep(Duration::from_secs(seconds)).await;
            let rows = client.call(LookRequest { entity: entity() }).await?.lent.len();
            seen.push((rows, client.call(RungRequest { entity: entity() }).await?.rung));
        }
        Ok::<_, wire::Error>(seen)
    };
    match check.await.map_err(|error| error.to_string())? {
        seen if seen == [(1, vec![]), (0, vec![(2, 1, false)])] => Ok(()),
        seen => Err(format!("the row and the timer were due at 10 s, but at 5 s and 15 s there were: {seen:?}")),
    }
}

fn correct_clocks(plan: Plan, ahead_ns: i64, mut workloads: Vec<Workload>) -> Result<(), String> {
    workloads.push(Workload::new("jumps", time_never_jumps));
    workloads.push(Workload::new("moves", time_moves_on).within_ms(60_000));
    let plan = Plan { clock_every_ms: 0, chunk_bytes: 64 * plan.chunk_bytes, ..plan };
    let mut world = World::new(plan, Trace::default());
    world.populate(crate::workloads::services(), &workloads);
    world.start();
    world.run_until(5_000 * MS, |_| false)?;
    for machine in 0..world.machines.len() {
        world.machines[machine].wall.corrected_ns = ahead_ns;
        let pause_ms = world.rng.between(0, 3_000);
        world.run_until(world.now + pause_ms * MS, |_| false)?;
    }
    // Crash some nodes and keep the others running. The time of a crashed node does not advance while it is down.
    for machine in 0..world.machines.len().div_ceil(2) {
        if world.machines[machine].life.is_some() {
            world.crash(machine, 10_000 * MS);
        }
    }
    world.run_until(world.now + 20_000 * MS, |_| false)?;
    world.heal()
}

#[test]
fn p13_time_moves_on_after_clocks_that_were_hours_days_or_years_ahead_are_corrected() {
    for (seed, nodes) in (0..).zip([1, 2, 3, 5]) {
        for hours in [2, 3 * 24, 10 * 365 * 24] {
            let plan = Plan { groups: 2, clients: 1, think_us: (100_000, 400_000), ..Plan::calm(seed, nodes) };
            correct_clocks(plan, hours * HOUR_NS, vec![])
                .unwrap_or_else(|why| panic!("{nodes} nodes, {hours} hours: {why}"));
        }
    }
}

#[test]
fn p13_services_keep_their_guarantees_when_all_clocks_are_corrected_under_faults() {
    for seed in 0..if cfg!(feature = "long-tests") { 20 } else { 2 } {
        let is_wanted = |workload: &Workload| ["bank", "counters", "jobs", "timers"].contains(&workload.name);
        let workloads = crate::workloads::all().into_iter().filter(is_wanted).collect();
        correct_clocks(Plan::of(seed), 24 * HOUR_NS, workloads).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn p13_time_does_not_jump_when_all_clocks_are_corrected_under_faults() {
    let run = |seed| Some((seed, correct_clocks(Plan::of(seed), 24 * HOUR_NS, vec![]).err()?));
    let failures: Vec<_> = (1..=if cfg!(feature = "long-tests") { 50 } else { 1 }).filter_map(run).collect();
    assert!(failures.is_empty(), "{failures:#?}");
}

/// Returns a world whose groups have one replica each, and a machine that holds one data group and nothing else.
fn separate_groups(plan: Plan) -> (World, usize) {
    let plan = Plan { groups: 2, clients: 1, think_us: (100_000, 400_000), chunk_bytes: 64 << 10, ..plan };
    let mut world = World::new(plan, Trace::default());
    world.populate(crate::workloads::services(), &[Workload::new("jumps", time_never_jumps)]);
    world.start();
    until(&mut world, |world| world.counts.joins == 2 && world.unrest().is_none());
    assert!(world.script(|meta| resize(meta, 1)));
    let sole = |world: &World, group| Some(world.leader(GroupId(group)).filter(|(_, view)| view.peers.is_empty())?.0);
    until(&mut world, |world| (0..=2).all(|group| sole(world, group).is_some()) && sole(world, 1) != sole(world, 2));
    let group = if sole(&world, 1) == sole(&world, 0) { 2 } else { 1 };
    let machine = sole(&world, group).expect("the group has a leader");
    (world, machine)
}

/// Corrects all clocks, and then stops a node that shares no group with the others for twelve seconds.
fn restart_separate_node(plan: Plan, ahead_ns: i64) -> Result<(), String> {
    let (mut world, machine) = separate_groups(plan);
    world.machines.iter_mut().for_each(|host| host.wall.corrected_ns = ahead_ns);
    world.run_until(world.now + 4_000 * MS, |_| false)?;
    world.crash(machine, 12_000 * MS);
    world.run_until(world.now + 30_000 * MS, |_| false)
}

#[test]
fn p13_a_restarted_node_learns_the_time_from_peers_with_which_it_shares_no_group() {
    // The wall clock overtakes the shorter lead of the node while it is down.
    for ahead_ns in [24 * HOUR_NS, 10 * SECOND_NS] {
        restart_separate_node(Plan::calm(0, 3), ahead_ns).unwrap_or_else(|why| panic!("{ahead_ns} ns: {why}"));
    }
}

#[cfg(feature = "mutants")]
#[test]
fn detects_a_node_that_ignores_the_time_of_its_peers() {
    let mutant = crate::cluster::Mutant::Shard(actors::mutants::Mutant::IgnorePeerTimes);
    for ahead_ns in [24 * HOUR_NS, 10 * SECOND_NS] {
        let why = restart_separate_node(Plan::calm(0, 3).with_mutant(mutant), ahead_ns).unwrap_err();
        assert!(why.contains("the time jumped"), "{why}");
    }
}
