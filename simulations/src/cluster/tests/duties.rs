//! Scripted scenarios in which an operator drains and removes nodes.

use super::directed::{settled, until};
use crate::cluster::{Plan, World};
use crate::consensus::Trace;
use cluster::meta::{DesiredState, controller, desired_state};
use wire::ids::NodeId;

/// Requests a state for the node. As in production the request is repeated, because a concurrent update of meta, such
/// as the lease of a worker number, can cause it to be rejected.
fn request_state(world: &mut World, node: u64, wanted: Option<DesiredState>) {
    let is_recorded = move |world: &World| {
        let meta = world.newest_meta().expect("the cluster exists");
        meta.duties.get(&NodeId(node)).copied() == wanted || meta.removed.contains(&NodeId(node))
    };
    for _ in 0..3 {
        until(world, |world| (0..world.machines.len()).any(|at| world.leads_meta(at)));
        let asked = world.script(move |meta| {
            desired_state::set(meta, NodeId(node), wanted, false)?;
            controller::plan(meta)
        });
        assert!(asked);
        world.run_until(world.now + 1_000_000, is_recorded).expect("no checker fails");
        if is_recorded(world) {
            return;
        }
    }
    panic!("{wanted:?} was not recorded for node {node}");
}

fn replicas(world: &World, node: u64) -> usize {
    let placed = world.newest_meta().expect("the cluster exists").topology.placed.iter();
    placed.filter(|placed| placed.node == NodeId(node)).count()
}

#[test]
fn a_drained_node_holds_no_replicas_until_it_is_returned_to_service() {
    for seed in 0..5 {
        let mut world = settled(Plan::calm(seed, 4));
        let node = 1 + seed % 4;
        request_state(&mut world, node, Some(DesiredState::Drain));
        until(&mut world, |world| replicas(world, node) == 0 && world.unrest().is_none());
        let life = world.machines[world.book[&NodeId(node)]].life.as_ref().expect("the node is up");
        assert!(life.slots.values().all(|slot| slot.get().is_none()), "the drained node's replicas must be deleted");
        request_state(&mut world, node, None);
        until(&mut world, |world| world.unrest().is_none());
        assert!(replicas(&world, node) > 0, "the node must get replicas again");
        world.heal().expect("the cluster recovers");
    }
}

#[test]
fn a_removed_node_exits_and_cannot_rejoin_with_its_data_directory() {
    for seed in 0..5 {
        let mut world = settled(Plan::calm(seed, 4));
        let node = 1 + seed % 4;
        let machine = world.book[&NodeId(node)];
        request_state(&mut world, node, Some(DesiredState::Leave));
        until(&mut world, |world| world.counts.removes == 1 && world.machines[machine].life.is_none());
        world.start_again(machine);
        let lives = world.machines[machine].lives;
        world.run_until(world.now + 2_000_000, |_| false).expect("no checker fails");
        let host = &world.machines[machine];
        assert!(
            host.lives == lives && host.removed && host.life.is_none(),
            "the removed node must exit after its restart"
        );
        world.heal().expect("the cluster recovers without the removed node");
    }
}

#[test]
fn a_node_that_is_removed_while_down_learns_of_it_when_it_restarts() {
    for seed in 0..5 {
        let mut world = settled(Plan::calm(seed, 4));
        let node = 1 + seed % 4;
        let machine = world.book[&NodeId(node)];
        world.crash(machine, 15_000_000);
        request_state(&mut world, node, Some(DesiredState::Leave));
        until(&mut world, |world| world.counts.removes == 1);
        assert!(world.machines[machine].life.is_none(), "the node must still be down");
        until(&mut world, |world| world.machines[machine].removed);
        world.heal().expect("the cluster recovers without the removed node");
    }
}

#[test]
fn a_removed_founder_that_knows_only_removed_nodes_stays_unaware_and_leads_nothing() {
    let (mut world, first) = (World::new(Plan { join_every_ms: 5_000, ..Plan::calm(1, 6) }, Trace::default()), 0);
    world.start();
    until(&mut world, |world| world.counts.joins == 2 && world.now > 14_000_000);
    world.crash(first, 600_000_000);
    until(&mut world, |world| world.newest_meta().is_some_and(|meta| meta.nodes.len() == 6));
    for node in 1..=3 {
        request_state(&mut world, node, Some(DesiredState::Leave));
        until(&mut world, |world| world.counts.removes == node);
        assert_eq!(
            world.is_stranded(&world.machines[first]),
            node == 3,
            "the founder must be stranded only once nodes 1 to 3 are all removed"
        );
    }
    until(&mut world, |world| world.machines[1..3].iter().all(|machine| machine.removed));
    world.start_again(first);
    world.heal().expect("the cluster recovers without the removed node");
    let life = world.machines[first].life.as_ref().expect("the founder runs, unaware of its removal");
    assert!(!life.member.registered);
}

#[test]
fn a_node_that_knows_only_removed_nodes_learns_of_its_removal_from_its_join_address() {
    let (mut world, second) = (World::new(Plan { join_every_ms: 5_000, ..Plan::calm(1, 6) }, Trace::default()), 1);
    world.start();
    until(&mut world, |world| world.counts.joins == 2 && world.now > 14_000_000);
    world.crash(second, 600_000_000);
    until(&mut world, |world| world.newest_meta().is_some_and(|meta| meta.nodes.len() == 6));
    for (removes, node) in (1..).zip([2, 1, 3]) {
        request_state(&mut world, node, Some(DesiredState::Leave));
        until(&mut world, |world| world.counts.removes == removes);
    }
    until(&mut world, |world| world.machines[0].removed && world.machines[2].removed);
    world.start_again(second);
    until(&mut world, |world| world.machines[second].removed);
    world.heal().expect("the cluster recovers without the removed node");
}
