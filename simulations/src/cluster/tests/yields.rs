//! Scripted scenarios with full disks, slow disks and graceful shutdowns.

use super::directed::{settled, until};
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};
use cluster::group::Group;
use cluster::runtime::DiskLevel;
use wire::ids::GroupId;

const GROUP: GroupId = GroupId(1);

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
