//! Computes on which nodes each group should be, and places the replicas that are missing there (P30).
//!
//! The *target* is a pure function of the facts in meta: the nodes, their duties and absences, and the replicas that
//! exist. It is not stored, so a move has no state of its own. When the facts change back, the target does too, and the
//! new replica is the one that is no longer wanted. Only [`super::retirement`] takes a step that cannot be undone.

use super::differences::{self, Difference};
use super::{Meta, NodeRow};
use crate::placement::{NodeSpec, Plan, place};
use crate::topology::{Placement, ReplicaStage};
use std::collections::BTreeSet;
use wire::ids::{GroupId, NodeId, ReplicaId};

/// Returns the nodes that should hold each group.
pub fn target(meta: &Meta) -> Plan {
    let factor = usize::from(meta.topology.replication);
    let held: Plan = meta.topology.all().map(|group| (group, holders(meta, group))).collect();
    // Any replicas beyond the oldest are still being copied, so cancelling them costs least.
    let oldest = held.iter().map(|(group, nodes)| (*group, nodes.iter().copied().take(factor).collect()));
    let (nodes, oldest) = (node_specs(meta), oldest.collect());
    let planned: Plan =
        meta.balanced_groups().iter().flat_map(|groups| place(&nodes, groups, factor, &oldest)).collect();
    if !is_degraded(meta) {
        return planned;
    }
    // While a node is down, no replica moves for the sake of balance, and no move is cancelled for it either.
    let complete = |(group, mut nodes): (GroupId, Vec<NodeId>)| {
        let mut free: Vec<NodeId> = planned[&group].iter().copied().filter(|node| !nodes.contains(node)).collect();
        free.sort_by_key(|node| meta.absent.contains_key(node));
        free.truncate(planned[&group].len().saturating_sub(nodes.len()));
        nodes.extend(free);
        (group, nodes)
    };
    held.into_iter().map(complete).collect()
}

/// Returns the nodes that may keep their replica of the group. Older replicas come first, and one with wrong rows last.
fn holders(meta: &Meta, group: GroupId) -> Vec<NodeId> {
    let has_taker = meta.nodes.iter().any(|row| meta.takes_replicas(row.node));
    let may_stay = |placed: &&Placement| meta.takes_replicas(placed.node) || !has_taker;
    let mut replicas: Vec<&Placement> = meta.topology.active(group).filter(may_stay).collect();
    replicas.sort_by_key(|placed| meta.differences.get(&placed.replica) == Some(&Difference::Minority));
    replicas.into_iter().map(|placed| placed.node).collect()
}

/// Whether any group has a replica on an absent node.
fn is_degraded(meta: &Meta) -> bool {
    meta.topology.placed.iter().any(|placed| meta.absent.contains_key(&placed.node))
}

/// Places a new replica on each node of the target that lacks one. A node that still has a retired replica of the group
/// creates the new one when the old one is gone.
pub fn plan(meta: &mut Meta) -> Result<(), String> {
    for (group, nodes) in target(meta) {
        if differences::delays_placement(meta, group) {
            continue;
        }
        for node in nodes {
            if meta.topology.active(group).all(|placed| placed.node != node) {
                meta.topology.place(group, node);
            }
        }
    }
    Ok(())
}

/// Returns the replicas that are retired, or that will be unless the target changes.
pub fn departing(meta: &Meta) -> BTreeSet<ReplicaId> {
    let target = target(meta);
    let is_wanted = |placed: &Placement| target.get(&placed.group).is_some_and(|nodes| nodes.contains(&placed.node));
    let departs = |placed: &&Placement| placed.stage == ReplicaStage::Leaving || !is_wanted(placed);
    meta.topology.placed.iter().filter(departs).map(|placed| placed.replica).collect()
}

/// The nodes as placement sees them.
fn node_specs(meta: &Meta) -> Vec<NodeSpec> {
    let spec = |row: &NodeRow| NodeSpec {
        node: row.node,
        zone: row.zone.clone(),
        weight: row.weight,
        takes: meta.takes_replicas(row.node),
    };
    meta.nodes.iter().map(spec).collect()
}

pub(super) fn active_placement(meta: &Meta) -> Plan {
    let mut plan = Plan::new();
    for placed in meta.topology.placed.iter().filter(|placed| placed.stage == ReplicaStage::Active) {
        plan.entry(placed.group).or_default().push(placed.node);
    }
    plan.values_mut().for_each(|nodes| nodes.sort_unstable());
    plan
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::meta::controller::{join, register};
    use crate::meta::tests::{finish_moves, founded, row};
    use crate::meta::{DesiredState, desired_state};

    fn cluster(nodes: u64, groups: u16) -> Meta {
        let mut meta = founded(groups);
        (1..nodes).for_each(|_| add_node(&mut meta));
        finish_moves(&mut meta);
        meta
    }

    fn add_node(meta: &mut Meta) {
        let node = join(meta, wire::Formats::KNOWN).unwrap();
        register(meta, row(node.0, 1)).unwrap();
    }

    #[test]
    fn after_an_undrain_only_the_new_replicas_depart() {
        for (nodes, groups) in [(4, 4), (4, 16), (5, 16), (7, 16), (9, 64)] {
            for node in (1..=nodes).map(NodeId) {
                let mut meta = cluster(nodes, groups);
                let first_new = meta.topology.next_replica;
                desired_state::set(&mut meta, node, Some(DesiredState::Drain), false).unwrap();
                plan(&mut meta).unwrap();
                desired_state::set(&mut meta, node, None, false).unwrap();
                let before = meta.clone();
                plan(&mut meta).unwrap();
                let new: BTreeSet<_> = (first_new.0..meta.topology.next_replica.0).map(ReplicaId).collect();
                assert_eq!((&meta, departing(&meta)), (&before, new), "{node} of {nodes}, {groups} groups");
            }
        }
    }

    /// The target is computed anew after every move, and each replica that it then gives up was copied in vain.
    #[test]
    fn the_target_hardly_changes_while_its_moves_finish_in_any_order() {
        let (mut needed, mut made) = (0, 0);
        for (nodes, groups, stride) in (3..9).flat_map(|nodes| [(nodes, 16, 1), (nodes, 16, 5), (nodes, 64, 7)]) {
            for drains in [false, true] {
                let mut meta = cluster(nodes, groups);
                match drains {
                    true => desired_state::set(&mut meta, NodeId(2), Some(DesiredState::Drain), true).unwrap(),
                    false => add_node(&mut meta),
                }
                let first_new = meta.topology.next_replica.0;
                plan(&mut meta).unwrap();
                needed += meta.topology.next_replica.0 - first_new;
                for round in 0.. {
                    let departing: Vec<_> = departing(&meta).into_iter().collect();
                    let Some(gone) = departing.get(round * stride % departing.len().max(1)) else { break };
                    meta.topology.placed.retain(|placed| placed.replica != *gone);
                    plan(&mut meta).unwrap();
                    assert!(round < 1000, "the moves do not end");
                }
                made += meta.topology.next_replica.0 - first_new;
            }
        }
        assert!(made * 100 <= needed * 105, "{made} replicas were made for {needed} moves");
    }
}
