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

fn last(world: &World, machine: usize) -> u64 {
    let life = world.machines[machine].life.as_ref().expect("it is up");
    life.ready_loop.core().view(GROUP).expect("it has a replica").last.0
}

#[test]
fn a_node_with_a_full_disk_stops_leading_and_appending_while_the_other_two_continue() {
    for seed in 0..5 {
        let mut world = settled(Plan::calm(seed, 3));
        let (full, _) = world.leader(GROUP).expect("led");
        world.machines[full].full = Some((u64::MAX, DiskLevel::Full));
        until(&mut world, |world| !leads(world, full));
        world.run_until(world.now + 1_000 * MS, |_| false).expect("nothing is violated");
        let (before, acknowledged, refused) = (last(&world, full), world.counts.acknowledged, world.counts.no_rooms);
        world.run_until(world.now + 3_000 * MS, |_| false).expect("nothing is violated");
        assert!(!leads(&world, full), "it is given nothing to lead");
        assert_eq!(last(&world, full), before, "nothing comes to its log");
        assert!(world.counts.acknowledged > acknowledged + 50, "the others go on");
        assert_eq!(world.counts.no_rooms, refused, "and refuse nothing");
        world.heal().expect("it catches up");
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
        world.run_until(world.now + 4_000 * MS, |_| false).expect("nothing is violated");
        let (sent, refused) = (world.counts.acknowledged, world.counts.no_rooms);
        world.run_until(world.now + 3_000 * MS, |_| false).expect("nothing is violated");
        assert!(world.counts.no_rooms > refused, "what only grows is refused");
        assert!(world.counts.acknowledged > sent + 20, "deletes go on: a full disk never locks itself");
        world.heal().expect("with room all goes on");
    }
}

#[test]
fn a_node_with_a_slow_disk_transfers_its_leaderships_and_later_regains_its_share() {
    for seed in 0..5 {
        let mut world = settled(Plan::calm(seed, 3));
        let (slow, _) = world.leader(GROUP).expect("led");
        world.machines[slow].slow_until = world.now + 8_000 * MS;
        until(&mut world, |world| !leads(world, slow) && world.counts.slows > 0);
        world.heal().expect("it leads again or may");
    }
}

#[test]
fn a_graceful_shutdown_transfers_leaderships_without_an_election_timeout() {
    for seed in 0..10 {
        let mut world = settled(Plan { down_ms_max: 1_000, ..Plan::calm(seed, 3) });
        let (stops, _) = world.leader(GROUP).expect("led");
        world.stop(stops);
        until(&mut world, |world| world.counts.stops == 1);
        assert_eq!(world.counts.handed_over, 1, "seed {seed}");
        // This is too short for an election timeout, which takes at least 600 ms.
        world.run_until(world.now + 550 * MS, |_| false).expect("nothing is violated");
        for group in [GroupId::META, GROUP] {
            assert!(world.leader(group).is_some_and(|(_, view)| view.serving), "seed {seed}: {group} is led");
        }
        world.heal().expect("it comes back");
    }
}
