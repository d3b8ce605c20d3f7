//! Scripted scenarios with full disks, slow disks and graceful shutdowns.

use super::directed::{cut_off, settled, until};
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use cluster::group::Group;
use cluster::runtime::DiskLevel;
use cluster::topology::ReplicaStage;
use storage::replica::ReplicaStore;
use storage::state::Engine;
use wire::ids::{GroupId, Term};

const GROUP: GroupId = GroupId(1);
const SMALL_DISK_SEEDS: u64 = if cfg!(feature = "long-tests") { 3 } else { 1 };

fn leads(world: &World, machine: usize) -> bool {
    let life = world.machines[machine].life.as_ref();
    life.is_some_and(|life| life.handles.values().any(|handle| handle.leading().is_some()))
}

fn last_index(world: &World, machine: usize) -> u64 {
    let life = world.machines[machine].life.as_ref().expect("the node is up");
    life.ready_loop.core().view(GROUP).expect("the node has a replica").last.0
}

#[test]
fn a_node_with_a_full_disk_stops_leading_and_appending_while_the_other_two_continue() {
    for seed in 0..5 {
        let mut world = settled(Plan::calm(seed, 3));
        let (full, _) = world.leader(GROUP).expect("the group has a leader");
        world.machines[full].full = Some((u64::MAX, DiskLevel::Full));
        until(&mut world, |world| !leads(world, full));
        world.run_until(world.now + 1_000 * MS, |_| false).expect("no checker fails");
        let (before, acknowledged, refused) =
            (last_index(&world, full), world.counts.acknowledged, world.counts.no_rooms);
        world.run_until(world.now + 3_000 * MS, |_| false).expect("no checker fails");
        assert!(!leads(&world, full), "the node with the full disk must not lead");
        assert_eq!(last_index(&world, full), before, "the log on the full disk must not grow");
        assert!(world.counts.acknowledged > acknowledged + 50, "the other nodes must keep accepting writes");
        assert_eq!(world.counts.no_rooms, refused, "no write may be refused for lack of space");
        world.heal().expect("the node catches up once its disk has space");
    }
}

#[test]
fn only_deletes_succeed_while_a_majority_of_disks_is_full() {
    for seed in 0..5 {
        let mut world = settled(Plan::calm(seed, 3));
        for machine in 0..2 {
            world.machines[machine].full = Some((u64::MAX, DiskLevel::Full));
        }
        // Wait until the placement controller's directives have reached all nodes.
        world.run_until(world.now + 4_000 * MS, |_| false).expect("no checker fails");
        let (sent, refused) = (world.counts.acknowledged, world.counts.no_rooms);
        world.run_until(world.now + 3_000 * MS, |_| false).expect("no checker fails");
        assert!(world.counts.no_rooms > refused, "writes that add data must be refused");
        assert!(world.counts.acknowledged > sent + 20, "deletes must succeed, so that space can be freed");
        world.heal().expect("the cluster recovers once the disks have space");
    }
}

#[test]
fn a_node_with_a_slow_disk_transfers_its_leaderships_and_later_regains_its_share() {
    for seed in 0..5 {
        let mut world = settled(Plan::calm(seed, 3));
        let (slow, _) = world.leader(GROUP).expect("the group has a leader");
        world.machines[slow].slow_until = world.now + 8_000 * MS;
        until(&mut world, |world| !leads(world, slow) && world.counts.slows > 0);
        world.heal().expect("the node may lead again once its disk is fast");
    }
}

fn run_for(world: &mut World, ms: u64, stop: impl Fn(&World) -> bool) -> bool {
    world.run_until(world.now + ms * MS, &stop).expect("no checker fails");
    stop(world)
}

/// Returns a settled cluster of three nodes that each lead a group, with few writes.
fn quiet(seed: u64) -> World {
    let mut world = settled(Plan { groups: 2, clients: 1, think_us: (100_000, 300_000), ..Plan::calm(seed, 3) });
    until(&mut world, |world| (0..3).all(|machine| leads(world, machine)));
    world
}

fn terms(world: &World) -> Vec<Option<Term>> {
    (0..3).map(|group| world.leader(GroupId(group)).map(|(_, view)| view.term)).collect()
}

#[test]
fn a_disk_that_is_slower_than_its_peers_loses_its_leaderships_once_and_regains_them_slowly() {
    for (seed, delays_ms) in [(0, [300; 4]), (1, [0, 0, 0, 2_000])] {
        let (mut world, slow) = (quiet(seed), seed as usize);
        world.machines[slow].sync_delays_us = delays_ms.map(|ms| ms * MS).into();
        assert!(run_for(&mut world, 50_000, |world| !leads(world, slow)), "{delays_ms:?}: the node still leads");
        assert!(!run_for(&mut world, 30_000, |world| leads(world, slow)), "{delays_ms:?}: the node leads again");
        world.machines[slow].sync_delays_us.clear();
        assert!(!run_for(&mut world, 45_000, |world| leads(world, slow)), "{delays_ms:?}: the node leads too soon");
        assert!(run_for(&mut world, 45_000, |world| leads(world, slow)), "{delays_ms:?}: the node never leads again");
        assert_eq!(world.counts.slows, 1, "{delays_ms:?}");
        world.heal().expect("the cluster is intact");
    }
}

#[test]
fn disks_that_are_equally_slow_keep_their_leaderships() {
    for (seed, delay_ms) in [(0, 300), (1, 700)] {
        let mut world = quiet(seed);
        let before = terms(&world);
        world.machines.iter_mut().for_each(|host| host.sync_delays_us = [delay_ms * MS].into());
        assert!(
            !run_for(&mut world, if delay_ms > 600 { 10_000 } else { 45_000 }, World::has_slow_disk),
            "{delay_ms} ms"
        );
        // If every fsync takes longer than the election timeout, Raft itself cannot keep its leaders.
        assert!(delay_ms > 600 || terms(&world) == before, "{delay_ms} ms");
    }
}

fn store(world: &World, machine: usize) -> Option<ReplicaStore> {
    world.machines[machine].life.as_ref()?.slots[&GROUP].get()
}

/// Returns a cluster with a machine that needs a snapshot of the group, and has room for most of a second copy.
fn with_small_disk(seed: u64) -> (World, usize) {
    let plan =
        Plan { window_bytes_max: 1_000, value_bytes_max: 600, think_us: (20_000, 60_000), ..Plan::calm(seed, 3) };
    // The chunks are small and slow, so that the free space is measured between them.
    let mut world = settled(Plan { chunk_bytes: 40, ..plan });
    world.plan.chunk_us = (100_000, 110_000);
    run_for(&mut world, 5_000, |_| false);
    let small = seed as usize % 3;
    cut_off(&mut world, small, 4_000);
    run_for(&mut world, 3_500, |_| false);
    world.stop_clients();
    run_for(&mut world, 400, |_| false);
    let group_bytes = store(&world, (small + 1) % 3).expect("the node has a replica").bytes();
    world.machines[small].capacity = Some(world.machines[small].engine.stats().live_bytes + group_bytes * 4 / 5);
    (world, small)
}

#[test]
fn a_replica_whose_snapshot_does_not_fit_beside_it_is_deleted_first() {
    for seed in 0..SMALL_DISK_SEEDS {
        let (mut world, small) = with_small_disk(seed);
        let old = store(&world, small).map(|store| store.replica());
        until(&mut world, |world| store(world, small).is_some_and(|store| Some(store.replica()) != old));
        let is_voter = |world: &World| world.leader(GROUP).is_some_and(|(_, view)| view.conf.voters.len() == 3);
        assert!(run_for(&mut world, 40_000, is_voter), "seed {seed}: {:?}", world.unrest());
        world.machines[small].capacity = None;
        world.settle().expect("the new replica has the same rows");
    }
}

#[test]
fn an_outdated_replica_is_kept_while_another_voter_is_away() {
    for seed in 0..SMALL_DISK_SEEDS {
        let (mut world, small) = with_small_disk(seed);
        let old = store(&world, small).map(|store| store.replica());
        let (leader, _) = world.leader(GROUP).expect("the group has a leader");
        cut_off(&mut world, 3 - small - leader, 15_000);
        let is_leaving = |world: &World| {
            let mut placed = world.newest_meta().expect("the cluster exists").topology.of(GROUP);
            !placed.any(|placed| Some(placed.replica) == old && placed.stage == ReplicaStage::Active)
        };
        assert!(!run_for(&mut world, 14_900, is_leaving), "seed {seed}");
        let life = world.machines[small].life.as_ref().expect("the node is up");
        assert!(life.receiver.shortages().iter().any(|shortage| shortage.group == GROUP), "seed {seed}");
        world.machines[small].capacity = None;
        world.settle().expect("the replica catches up once it has room");
    }
}

#[test]
fn a_graceful_shutdown_transfers_leaderships_without_an_election_timeout() {
    for seed in 0..10 {
        let mut world = settled(Plan { down_ms_max: 1_000, ..Plan::calm(seed, 3) });
        let (stops, _) = world.leader(GROUP).expect("the group has a leader");
        world.stop(stops);
        until(&mut world, |world| world.counts.stops == 1);
        assert_eq!(world.counts.handed_over, 1, "seed {seed}");
        // This is too short for an election timeout, which takes at least 600 ms.
        world.run_until(world.now + 550 * MS, |_| false).expect("no checker fails");
        for group in [GroupId::META, GROUP] {
            assert!(world.leader(group).is_some_and(|(_, view)| view.serving), "seed {seed}: {group} has no leader");
        }
        world.heal().expect("the stopped node comes back");
    }
}
