//! Tests of whole clusters whose machines sleep, or whose clocks jump forward (P13). `actors::clock::simulation` tries
//! many more orders of such faults on the clocks alone, and has the mutants.

use super::directed::until;
use crate::cluster::wall::true_ns;
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use crate::consensus::Trace;
use crate::probe::AppendRequest;
use crate::run::Run;
use crate::workload::Workload;
use actors::call::Dispatch;
use std::time::Duration;

const SECOND_NS: i64 = 1_000_000_000;
const WEEKEND_NS: i64 = 60 * 3600 * SECOND_NS;
const SEEDS: u64 = if cfg!(feature = "long-tests") { 40 } else { 4 };

/// Repeats one call under one request id for the whole run, and checks that it takes effect once.
async fn retry(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    loop {
        let is_last = !run.goes_on();
        match client.try_once("id", Duration::from_secs(2), AppendRequest { entity: "e".into(), token: 1 }).await {
            Ok(position) if position.len > 1 => return Err("a retried call ran twice".into()),
            Ok(_) if is_last => return Ok(()),
            _ => run.pause(300).await,
        }
    }
}

fn start(seed: u64, nodes: usize) -> World {
    let plan =
        Plan { groups: 2, clients: 1, think_us: (100_000, 400_000), chunk_bytes: 64 << 10, ..Plan::calm(seed, nodes) };
    let mut world = World::new(plan, Trace::default());
    world.populate(crate::workloads::services(), &[Workload::new("retry", retry)]);
    world.start();
    until(&mut world, |world| world.counts.joins as usize == nodes - 1 && world.unrest().is_none());
    run_for(&mut world, 3_000);
    world
}

fn run_for(world: &mut World, ms: u64) {
    world.run_until(world.now + ms * MS, |_| false).unwrap_or_else(|why| panic!("seed {}: {why}", world.plan.seed));
}

/// Checks that every node serves, and that its time is `ahead_ns` ahead of the world's monotonic time.
fn check_time(world: &World, ahead_ns: i64) {
    for host in &world.machines {
        let tasks = host.life.as_ref().and_then(|life| life.tasks.as_ref()).expect("the node is up");
        let runtime = tasks.handle();
        let _entered = runtime.enter();
        let time = tasks.router().expect("the router has started").cluster_time().expect("the node knows the time");
        let error_ns = time.0 - true_ns(world.now) - ahead_ns;
        assert!(error_ns.abs() < 2 * SECOND_NS, "seed {}: a node's time is off by {error_ns} ns", world.plan.seed);
    }
}

fn restart_all(world: &mut World) {
    (0..world.machines.len()).for_each(|machine| world.crash(machine, 100 * MS));
    run_for(world, 6_000);
}

#[test]
fn p13_ten_seconds_after_all_machines_have_slept_no_node_is_behind_and_no_retry_runs_twice() {
    for (seed, nodes) in (0..SEEDS).zip([1, 2, 3, 5].into_iter().cycle()) {
        let mut world = start(seed, nodes);
        for machine in 0..nodes {
            world.machines[machine].wall.slept_ns = WEEKEND_NS;
            let pause_ms = world.rng.between(0, 1_000);
            run_for(&mut world, pause_ms);
        }
        run_for(&mut world, 9_000);
        check_time(&world, WEEKEND_NS);
        restart_all(&mut world);
        world.heal().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn p13_neither_one_clock_of_three_nor_a_large_unexplained_jump_moves_the_time() {
    for seed in 0..SEEDS / 4 {
        let mut world = start(seed, 3);
        world.machines[0].wall.slept_ns = WEEKEND_NS;
        run_for(&mut world, 8_000);
        check_time(&world, 0);
        world.machines[0].wall.slept_ns = 0;
        run_for(&mut world, 3_000);
        world.machines.iter_mut().for_each(|host| host.wall.corrected_ns = -WEEKEND_NS);
        run_for(&mut world, 8_000);
        check_time(&world, 0);
        // These machines keep no record of a refusal, so a restart ends the lag, with a grace for the retried call.
        world.started_ahead = true;
        restart_all(&mut world);
        check_time(&world, WEEKEND_NS);
        world.heal().unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}
