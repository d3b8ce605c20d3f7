//! Decides which nodes hold the replicas of each group, and which of them leads it. The method is consistent hashing
//! with bounded loads (Mirrokni, Thorup and Zadimoghaddam, 2016). It spreads replicas over zones first, and moves as
//! few as it can.
//!
//! A plan is a pure function of its arguments and uses only integers, so every node computes the same plan, and a plan
//! can be shown before it is carried out. It is computed in three steps:
//!
//! 1. `share` computes each node's fair share of all replicas by weight, as far as the zones allow, and rounds it down
//!    or up to a *quota*. Nodes that already hold more are rounded up first.
//! 2. `layout` keeps existing replicas where the zones and quotas allow it. A missing replica goes to the node with
//!    spare quota that ranks highest for the group (rendezvous order, by XXH3 of group and node). Nodes that are still
//!    below their quota take replicas from nodes above theirs.
//! 3. If no node with spare quota may take a replica, other replicas move along the shortest chain that frees a place,
//!    preferring those that are moving anyway. Such a chain always exists, because the shares themselves are a valid
//!    fractional plan.
//!
//! [`leaders()`] moves leaders along the same kind of chain, until no node leads two groups more than another node that
//! could take one of them.
//!
//! For 1,000 nodes in 7 zones and 16,384 groups of three replicas, a plan takes 0.28 s from scratch, 8 ms after a node
//! is added or removed, and 0.18 s after all weights change. Choosing leaders takes 8 ms. This was measured on one core
//! of a two-core cloud machine, with the checks of the release profile on, by `PLACEMENT_NODES=1000
//! PLACEMENT_GROUPS=16384 cargo test --release -p cluster cost -- --nocapture`.

mod layout;
mod leaders;
mod share;
#[cfg(test)]
mod tests;

pub use leaders::leaders;

use layout::{Layout, Rule};
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{GroupId, NodeId};
use xxhash_rust::xxh3::xxh3_64;

/// A node as placement sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSpec {
    pub node: NodeId,
    /// The replicas of a group go to different zones where possible. The empty string is a zone like any other.
    pub zone: String,
    /// Its relative share of the replicas. 0 counts as 1.
    pub weight: u32,
    /// Whether it accepts replicas. If not, the plan drains it.
    pub takes: bool,
}

/// Nodes that hold a replica of each group, in ascending order.
pub type Plan = BTreeMap<GroupId, Vec<NodeId>>;

/// Plans where the replicas of `groups` should be, moving as few as possible from `current`.
///
/// - Each group gets `replication` distinct nodes (at least 1), or all nodes that accept replicas if those are fewer.
/// - A group's nodes are in as many different zones as possible, and as few of them as possible are in any one zone.
/// - Each node holds its share by weight, rounded down or up, as far as the zones allow. A node that is alone in one of
///   three zones holds all groups, whatever its weight.
/// - If no node accepts replicas, the plan is `current`.
pub fn place(specs: &[NodeSpec], groups: &[GroupId], replication: usize, current: &Plan) -> Plan {
    let specs: BTreeMap<NodeId, &NodeSpec> = specs.iter().filter(|s| s.takes).map(|spec| (spec.node, spec)).collect();
    let groups: BTreeSet<GroupId> = groups.iter().copied().collect();
    let nodes: Vec<NodeId> = specs.keys().copied().collect();
    if nodes.is_empty() {
        let stays = |group: &GroupId| Some((*group, current.get(group)?.clone()));
        return groups.iter().filter_map(stays).collect();
    }
    let named: BTreeSet<&str> = specs.values().map(|spec| spec.zone.as_str()).collect();
    let named: Vec<&str> = named.into_iter().collect();
    // Every zone is in `named`, which is sorted.
    let zone: Vec<usize> = specs.values().filter_map(|spec| named.binary_search(&spec.zone.as_str()).ok()).collect();
    let weight: Vec<u32> = specs.values().map(|spec| spec.weight.max(1)).collect();
    let rule = Rule::of(replication.clamp(1, nodes.len()), named.len(), &zone);
    // Groups are placed in order of id, so meta, which is group 0, chooses first.
    let groups: Vec<GroupId> = groups.into_iter().collect();
    let held: Vec<Vec<usize>> = groups.iter().map(|group| held(current, *group, &nodes)).collect();
    let mut counts = vec![0; nodes.len()];
    held.iter().flatten().for_each(|node| counts[*node] += 1);
    let quota = share::quotas(&rule, groups.len(), &zone, &weight, &counts);
    let rank = |group: usize, node: usize| rank(groups[group], nodes[node]);
    let layout = Layout::of(rule, zone, quota, held).planned(&rank);
    let planned = groups.iter().zip(layout);
    planned.map(|(group, on)| (*group, on.into_iter().map(|node| nodes[node]).collect())).collect()
}

/// Returns the sorted, distinct indexes in `nodes` of the nodes that hold the group now.
fn held(current: &Plan, group: GroupId, nodes: &[NodeId]) -> Vec<usize> {
    let on = current.get(&group).map(Vec::as_slice).unwrap_or_default();
    let on: BTreeSet<usize> = on.iter().filter_map(|node| nodes.binary_search(node).ok()).collect();
    on.into_iter().collect()
}

/// Returns a group's preference for a node. It never changes, and does not depend on the other nodes.
fn rank(group: GroupId, node: NodeId) -> u64 {
    let mut bytes = [0; 16];
    bytes[..8].copy_from_slice(&group.0.to_le_bytes());
    bytes[8..].copy_from_slice(&node.0.to_le_bytes());
    xxh3_64(&bytes)
}
