//! Tests that restore a node's disk from an old backup, and show when the cluster detects that and when it cannot.

use super::directed::{cut_off, settled, until};
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use cluster::meta::{Meta, NodeRow, controller};
use std::sync::Arc;
use storage::disk::{CrashMode, MemoryDisk};
use storage::state::Memory;
use wire::ids::GroupId;

const GROUP: GroupId = GroupId(1);

/// A copy of a running machine's data directory.
struct Backup {
    machine: usize,
    disk: MemoryDisk,
    engine: Memory,
    meta: Option<Arc<Meta>>,
}

impl Backup {
    fn of(world: &World, machine: usize) -> Backup {
        let host = &world.machines[machine];
        Backup {
            machine,
            disk: host.disk.copy().crash(CrashMode::Kept),
            engine: host.engine.crash(),
            meta: host.meta.clone(),
        }
    }

    fn restore(self, world: &mut World, down_ms: u64) {
        world.crash(self.machine, down_ms * MS);
        let host = &mut world.machines[self.machine];
        (host.disk, host.engine, host.meta, host.put_back) = (self.disk, Arc::new(self.engine), self.meta, true);
    }
}

fn run_for_ms(world: &mut World, ms: u64) {
    world.run_until(world.now + ms * MS, |_| false).expect("no checker fails");
}

/// Returns a cluster of three nodes with stable leaders, and its machines with the group's leader first.
fn three_nodes(seed: u64) -> (World, [usize; 3]) {
    let mut world = settled(Plan::calm(seed, 3));
    run_for_ms(&mut world, 5_000);
    let (leader, _) = world.leader(GROUP).expect("the group has a leader");
    (world, [0, 1, 2].map(|next| (leader + next) % 3))
}

#[test]
fn a_follower_restored_from_an_old_copy_is_detected_and_replaced_if_the_leader_is_unchanged() {
    let mut replaced = 0;
    for seed in 0..20 {
        let (mut world, machines) = three_nodes(seed);
        let backup = Backup::of(&world, machines[1 + seed as usize % 2]);
        // Depending on the seed, the backup misses anything from a few entries to more than the leader's log retains.
        run_for_ms(&mut world, 200 + seed * 200);
        let term = |world: &World| world.leader(GROUP).map(|(_, view)| view.term);
        let (before, down_ms) = (term(&world), seed % 5 * 700);
        // Cut the node off from the leader, which could otherwise refill its log before the first heartbeat.
        world.wires.cut(backup.machine, machines[0], world.now + (down_ms + 300) * MS);
        backup.restore(&mut world, down_ms);
        run_for_ms(&mut world, down_ms + 300);
        // While the node is down, the placement controller may rebalance the leaders.
        assert!(
            world.counts.wipes == 1 || term(&world) != before,
            "seed {seed}: the leader is unchanged, but the restored follower was not detected"
        );
        world.heal().expect("the cluster recovers");
        replaced += world.counts.wipes;
    }
    println!("the replicas were replaced in {replaced} of 20 seeds");
    assert!(replaced >= 8, "the restored node's replicas were replaced in only {replaced} of 20 seeds");
}

#[test]
fn a_restored_node_that_returns_at_once_is_replaced_or_catches_up_without_loss() {
    for seed in 5..15 {
        let (mut world, [_, old, _]) = three_nodes(seed);
        let backup = Backup::of(&world, old);
        run_for_ms(&mut world, 200 + seed * 200);
        backup.restore(&mut world, 0);
        run_for_ms(&mut world, 300);
        world.heal().expect("the cluster recovers");
    }
}

#[test]
fn under_newly_elected_leaders_a_restored_node_catches_up_like_a_lagging_one() {
    for seed in 0..10 {
        let (mut world, [old, others @ ..]) = three_nodes(seed);
        let backup = Backup::of(&world, old);
        run_for_ms(&mut world, 200 + seed * 400);
        backup.restore(&mut world, 6_000);
        others.into_iter().for_each(|machine| world.crash(machine, MS));
        run_for_ms(&mut world, 6_500);
        world.heal().expect("nothing is lost");
        assert_eq!(world.counts.wipes, 0);
    }
}

/// This shows a known limitation: no running node knows of the lost writes. Only the checkers detect the loss.
#[test]
fn a_quorum_of_a_restored_and_a_lagging_node_loses_acknowledged_writes() {
    let (mut world, [leader, old, lagging]) = three_nodes(0);
    let backup = Backup::of(&world, old);
    cut_off(&mut world, lagging, 2_000);
    run_for_ms(&mut world, 1_900);
    world.crash(leader, 60_000 * MS);
    backup.restore(&mut world, 1);
    let why = world.run_until(world.now + 10_000 * MS, |_| false).expect_err("the histories must diverge");
    assert!(why.contains("another applied"), "{why}");
}

#[test]
fn meta_rejects_a_data_directory_that_is_two_incarnations_old() {
    let mut world = settled(Plan::calm(0, 3));
    let mut old_row: NodeRow = world.row(1);
    old_row.incarnation.0 += 1;
    for _ in 0..2 {
        world.crash(1, MS);
        until(&mut world, |world| world.machines[1].life.as_ref().is_some_and(|life| life.member.registered));
    }
    let mut meta = world.newest_meta().expect("the cluster exists").clone();
    let why = controller::register(&mut meta, old_row).expect_err("the registration must be refused");
    assert!(why.contains("old backup"), "{why}");
}
