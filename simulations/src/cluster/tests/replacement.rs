//! Scripted scenarios in which the cluster replaces lost replicas without an operator's command (P30).

use super::directed::{settled, until};
use crate::cluster::events::Event;
use crate::cluster::machine::Machine;
use crate::cluster::world::MS;
use crate::cluster::{Plan, RecoveryMutant, World};
use cluster::meta::Meta;
use std::collections::BTreeSet;
use std::time::Duration;
use wire::ids::NodeId;

const FOR_EVER_US: u64 = 1_000_000 * MS;

fn three_nodes(seed: u64) -> World {
    settled(Plan { groups: 4, clients: 1, chunk_bytes: 4_000, think_us: (20_000, 80_000), ..Plan::calm(seed, 3) })
}

fn meta(world: &World) -> &Meta {
    world.newest_meta().expect("the cluster exists")
}

fn leaving(world: &World) -> BTreeSet<NodeId> {
    let departing = cluster::meta::planning::departing(meta(world));
    let leaving = meta(world).topology.placed.iter().filter(|placed| departing.contains(&placed.replica));
    leaving.map(|placed| placed.node).collect()
}

#[test]
fn all_three_disks_are_replaced_one_after_another() {
    for seed in 0..3 {
        let mut world = three_nodes(seed);
        for machine in 0..3 {
            let old = world.row(machine).node;
            world.crash(machine, FOR_EVER_US);
            world.book.remove(&old);
            let (lives, disks) = (world.machines[machine].lives, world.machines[machine].disks + 1);
            world.machines[machine] = Machine { lives, disks, ..Machine::new(machine, seed + 100) };
            world.at(seed * 1_500 * MS, Event::Join(machine));
            // The next disk is lost at the moment when the new node would report that it is ready.
            let is_replaced =
                |world: &World| world.machines[machine].meta.as_ref().is_some_and(|it| it.removed.contains(&old));
            until(&mut world, |world| is_replaced(world) || leaving(world).iter().any(|node| *node != old));
            assert!(is_replaced(&world), "replicas are being moved off running nodes: {:?}", leaving(&world));
        }
        world.heal().expect("every acknowledged write is on the three new disks");
        assert!(meta(&world).rebuilds.is_empty());
    }
}

/// Kills a node and adds a new one at another address. Returns the nodes from which replicas move away within the next
/// three seconds.
fn kill_and_add(world: &mut World) -> BTreeSet<NodeId> {
    world.crash(2, FOR_EVER_US);
    world.machines.push(Machine::new(3, 7));
    world.at(6_000 * MS, Event::Join(3));
    until(world, |world| meta(world).nodes.len() == 4);
    world.run_until(world.now + 3_000 * MS, |world| !leaving(world).is_empty()).expect("no checker fails");
    leaving(world)
}

#[test]
fn a_dead_node_is_replaced_after_the_delay_and_no_running_node_gives_up_a_replica() {
    let mut world = three_nodes(1);
    world.replace_after = Duration::from_secs(15);
    let (dead, holds) = (world.row(2).node, |meta: &Meta, node| meta.topology.placed.iter().any(|it| it.node == node));
    assert_eq!(kill_and_add(&mut world), BTreeSet::new());
    until(&mut world, |world| !leaving(world).is_empty());
    assert_eq!(leaving(&world), BTreeSet::from([dead]));
    until(&mut world, |world| !holds(meta(world), dead));
    // The cluster tolerates a failure again, and the dead node may still return.
    world.crash(0, 3_000 * MS);
    world.start_again(2);
    until(&mut world, |world| holds(meta(world), dead));
    world.heal().expect("the cluster recovers");

    let mut world = three_nodes(1);
    world.remove_rule(RecoveryMutant::IgnoreAbsence);
    assert!(
        kill_and_add(&mut world).iter().any(|node| *node != dead),
        "the mutant must move replicas off running nodes"
    );
}
