//! Tests that restore a node's disk from an old copy (P17, P44).

use super::directed::{cut_off, settled, until};
use crate::cluster::world::MS;
use crate::cluster::{Plan, RecoveryMutant, World, run};
use crate::consensus::Trace;
use cluster::meta::{NodeRow, controller};
use wire::ids::GroupId;

const GROUP: GroupId = GroupId(1);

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
        let old = machines[1 + seed as usize % 2];
        let backup = world.copy_disk(old);
        // Depending on the seed, the backup misses anything from a few entries to more than the leader's log retains.
        run_for_ms(&mut world, 200 + seed * 200);
        let term = |world: &World| world.leader(GROUP).map(|(_, view)| view.term);
        let (before, down_ms) = (term(&world), seed % 5 * 700);
        // Cut the node off from the leader, which could otherwise refill its log before the first heartbeat.
        world.wires.cut(old, machines[0], world.now + (down_ms + 300) * MS);
        world.restore(old, backup, down_ms * MS);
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
        let backup = world.copy_disk(old);
        run_for_ms(&mut world, 200 + seed * 200);
        world.restore(old, backup, 0);
        run_for_ms(&mut world, 300);
        world.heal().expect("the cluster recovers");
    }
}

#[test]
fn under_newly_elected_leaders_a_restored_node_catches_up_like_a_lagging_one() {
    for seed in 0..10 {
        let (mut world, [old, others @ ..]) = three_nodes(seed);
        let backup = world.copy_disk(old);
        run_for_ms(&mut world, 200 + seed * 400);
        world.restore(old, backup, 6_000 * MS);
        others.into_iter().for_each(|machine| world.crash(machine, MS));
        run_for_ms(&mut world, 6_500);
        world.heal().expect("nothing is lost");
        assert_eq!(world.counts.wipes, 0);
    }
}

#[test]
fn a_restored_and_a_lagging_node_wait_for_the_third_and_lose_no_write() {
    let scenario = |seed, mutant: Option<RecoveryMutant>| {
        let (mut world, [leader, old, lagging]) = three_nodes(seed);
        mutant.into_iter().for_each(|mutant| world.remove_rule(mutant));
        let backup = world.copy_disk(old);
        cut_off(&mut world, lagging, 2_000);
        run_for_ms(&mut world, 1_900);
        world.crash(leader, 10_000 * MS);
        world.restore(old, backup, MS);
        world.run_until(world.now + 9_900 * MS, |_| false)?;
        assert!(world.leader(GROUP).is_none());
        world.heal()
    };
    (0..5).for_each(|seed| scenario(seed, None).expect("nothing is lost"));
    let why = scenario(0, Some(RecoveryMutant::IgnoreCopy)).expect_err("the histories must diverge");
    assert!(why.contains("another applied"), "{why}");
}

#[test]
fn a_copy_does_not_wait_for_a_replica_whose_predecessor_cannot_leave_without_it() {
    let scenario = |mutant: Option<RecoveryMutant>| {
        let (mut world, [_, copied, replaced]) = three_nodes(0);
        mutant.into_iter().for_each(|mutant| world.remove_rule(mutant));
        let (backup, node) = (world.copy_disk(copied), world.row(replaced).node);
        world.restore(copied, backup, 8_000 * MS);
        run_for_ms(&mut world, 4_000);
        assert!(world.script(move |meta| {
            let old = meta.topology.of(GROUP).find(|placed| placed.node == node).ok_or("no replica")?.replica;
            meta.topology.retire(old);
            meta.topology.place(GROUP, node);
            Ok(())
        }));
        run_for_ms(&mut world, 3_000);
        world.heal()
    };
    scenario(None).expect("the replica is replaced");
    let why = scenario(Some(RecoveryMutant::AddLearnerEarly)).expect_err("the copy must wait for ever");
    assert!(why.contains("converge"), "{why}");
}

#[test]
fn random_runs_start_nodes_from_old_copies() {
    let restored = |seed| {
        let plan = Plan { nodes: 3 + seed as usize % 3, copy_every_ms: 500, faulty_ms: 20_000, ..Plan::of(seed) };
        run(plan, Trace::default()).unwrap_or_else(|why| panic!("seed {seed}: {why}")).counts.restored_copies
    };
    let seeds = if cfg!(feature = "long-tests") { 600 } else { 40 };
    assert!((0..seeds).map(restored).sum::<u64>() >= seeds / 4);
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
