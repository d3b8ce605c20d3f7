//! Tests a forced node removal with transfers in flight, and the audit that follows it (P31).

use super::directed::{cut_off, until};
use super::lost_nodes::{Operator, kill, plan, quorum_of, run_for_ms};
use crate::cluster::world::MS;
use crate::cluster::{Services, World};
use crate::consensus::Trace;
use crate::workload::Workload;
use crate::workloads::bank_after_loss;
use actors::system::losses::Loss;
use std::sync::{Arc, Mutex};
use storage::state::{Order, View};
use wire::ids::GroupId;

/// The tag of a saga's row.
const SAGA: u8 = 9;

/// The number of sagas in a machine's replica of a group.
fn sagas(world: &World, machine: usize, group: GroupId) -> usize {
    let store = world.machines[machine].life.as_ref().and_then(|life| life.slots[&group].get());
    let scan = |store: storage::replica::ReplicaStore| {
        store.view(|rows| Ok(rows.scan(&[SAGA][..]..&[SAGA + 1][..], Order::Ascending, usize::MAX)?.len())).ok()
    };
    store.and_then(scan).unwrap_or(0)
}

/// Loses two nodes after a survivor has missed some transfers. Returns the losses that the cluster reported.
fn lose_writes(seed: u64) -> Result<Vec<Loss>, String> {
    let reported = Arc::new(Mutex::new(vec![]));
    let shared = reported.clone();
    let bank = Workload::new("bank", move |run| {
        let reported = shared.clone();
        async move { bank_after_loss::run(run).await.map(|losses| *reported.lock().expect("not poisoned") = losses) }
    });
    let mut world = World::new(plan(seed).roomy(), Trace::default());
    let services: Services = Arc::new(|| vec![services::wallet::service()]);
    world.populate(services, &[bank.within_ms(20_000)]);
    world.start();
    let is_placed =
        |world: &World| world.newest_meta().is_some_and(|it| (it.nodes.len(), it.topology.placed.len()) == (5, 15));
    until(&mut world, |world| world.counts.joins == 4 && is_placed(world));
    run_for_ms(&mut world, 3_000)?;

    let group = GroupId(1 + seed % 4);
    let (lost, survivor) = quorum_of(&world, group);
    until(&mut world, |world| sagas(world, survivor, group) > 0);
    cut_off(&mut world, survivor, 2_000);
    run_for_ms(&mut world, 700)?;
    // Other groups may lose their quorum too, and be rolled back to a later point.
    let other =
        (0..5).find(|machine| *machine != survivor && !lost.contains(machine)).expect("a fourth machine exists");
    cut_off(&mut world, other, 700);
    run_for_ms(&mut world, 700)?;
    kill(&mut world, lost);
    Operator { lost }.finish(&mut world)?;
    lost.into_iter().for_each(|machine| world.machines[machine].removed = true);

    // Transfers continue during the audit. For every second seed, the audit is interrupted.
    let ms = world.rng.below(1_200);
    run_for_ms(&mut world, ms)?;
    if let Some((auditor, _)) = world.leader(GroupId(1)).filter(|_| seed % 2 == 1) {
        world.crash(auditor, 50 * MS);
    }
    run_for_ms(&mut world, 2_000)?;
    world.heal()?;
    let left: usize = (0..5)
        .flat_map(|machine| (1..=4).map(move |group| (machine, GroupId(group))))
        .map(|(machine, group)| sagas(&world, machine, group))
        .sum();
    if left > 0 {
        return Err(format!("{left} sagas never finished"));
    }
    let losses = reported.lock().expect("not poisoned").clone();
    Ok(losses)
}

#[test]
fn all_money_is_present_or_reported_lost_after_a_forced_removal() {
    // These five seeds together produce every kind of loss that is expected below.
    let seeds: Vec<u64> = if cfg!(feature = "long-tests") { (0..60).collect() } else { vec![0, 1, 4, 6, 9] };
    let run = |seed| lose_writes(seed).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    let losses: Vec<Loss> = seeds.into_iter().flat_map(run).collect();
    for expected in ["is finished now", "was refunded", "was credited again", "was reversed", "too much", "messages"] {
        assert!(losses.iter().any(|loss| loss.what.contains(expected)), "no loss mentions {expected:?}: {losses:#?}");
    }
}
