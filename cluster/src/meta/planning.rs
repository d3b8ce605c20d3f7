//! Places the replicas on the nodes that meta lists, and records the result in its topology.

use super::{Meta, NodeRow, absence, differences};
use crate::placement::{NodeSpec, Plan, place};
use crate::topology::{Placement, ReplicaStage};
use std::collections::BTreeSet;
use wire::ids::{GroupId, NodeId};

/// Places missing replicas, and marks surplus ones as leaving.
pub fn plan(meta: &mut Meta) -> Result<(), String> {
    apply_plan(meta, None)
}

/// Brings the topology in line with the placement plan. `empty` is a node that has lost its data, so it can take a new
/// replica of a group even while its old replica of that group is still being removed.
pub(super) fn apply_plan(meta: &mut Meta, empty: Option<NodeId>) -> Result<(), String> {
    let groups: Vec<GroupId> = meta.topology.all().collect();
    let wanted = place(&node_specs(meta), &groups, meta.topology.replication.into(), &active_placement(meta));
    let is_degraded = absence::is_degraded(meta);
    for (group, nodes) in wanted {
        if empty.is_none() && differences::delays_placement(meta, group) {
            continue;
        }
        let nodes = if is_degraded { absence::urgent_moves(meta, group, &nodes) } else { nodes };
        let active: Vec<Placement> =
            meta.topology.of(group).filter(|p| p.stage == ReplicaStage::Active).copied().collect();
        let leaving: BTreeSet<NodeId> =
            meta.topology.of(group).filter(|p| p.stage == ReplicaStage::Leaving).map(|p| p.node).collect();
        let comes = |node: &&NodeId| !active.iter().any(|p| p.node == **node);
        // A node holds only one replica of a group. A new replica would wait for the old one to be deleted, and the old
        // one would wait for a replacement voter, so placing the new one there now would deadlock.
        let (waits, free): (Vec<&NodeId>, Vec<&NodeId>) =
            nodes.iter().filter(comes).partition(|node| leaving.contains(node) && Some(**node) != empty);
        // Leaving replicas can be removed only if a replica that stays can become the leader. If the last staying
        // replica was lost, its node gets a temporary replacement, even if the plan places no replica there.
        let stand_in = empty.as_ref().filter(|_| active.is_empty() && free.is_empty() && !waits.is_empty());
        free.into_iter().chain(stand_in).for_each(|node| _ = meta.topology.place(group, *node));
        if !waits.is_empty() {
            continue;
        }
        for placed in meta.topology.placed.iter_mut().filter(|p| p.group == group && !nodes.contains(&p.node)) {
            placed.stage = ReplicaStage::Leaving;
        }
    }
    Ok(())
}

/// The nodes as placement sees them.
pub fn node_specs(meta: &Meta) -> Vec<NodeSpec> {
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
