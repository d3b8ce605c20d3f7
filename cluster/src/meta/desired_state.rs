//! Records an operator's request to drain or remove a node.
//!
//! These functions only change meta. [`super::controller::plan`] acts on the change: it places nothing on such a node,
//! and moves the node's replicas to others.

use super::{DesiredState, Meta};
use wire::ids::NodeId;

/// Sets or clears the desired state of a node. It is idempotent.
///
/// It fails for an unknown node and for the last node that accepts replicas. Without `force`, it also fails if fewer
/// nodes would remain than a group has replicas.
pub fn set(meta: &mut Meta, node: NodeId, state: Option<DesiredState>, force: bool) -> Result<(), String> {
    if meta.removed.contains(&node) {
        return match state {
            Some(DesiredState::Leave) => Ok(()),
            _ => Err(removed(node)),
        };
    }
    if meta.node(node).is_none() {
        let known: Vec<String> = meta.nodes.iter().map(|row| row.node.to_string()).collect();
        return Err(format!("{node} is not a node of this cluster; its nodes are {}", known.join(", ")));
    }
    let Some(state) = state else {
        meta.duties.remove(&node);
        return Ok(());
    };
    if !meta.duties.contains_key(&node) {
        check_can_drain(meta, node, state, force)?;
    }
    meta.duties.insert(node, state);
    Ok(())
}

fn check_can_drain(meta: &Meta, node: NodeId, state: DesiredState, force: bool) -> Result<(), String> {
    let stay = meta.nodes.iter().filter(|row| row.node != node && meta.takes_replicas(row.node)).count();
    let (verb, replication) = (verb(state), meta.topology.replication);
    if stay == 0 {
        return Err(format!("{node} cannot be {verb}: no other node can take its replicas. Add a node first"));
    }
    if stay < usize::from(replication) && !force {
        return Err(format!(
            "{node} cannot be {verb}: {stay} nodes would be left for {replication} replicas of each group. Add a \
             node first, or pass --force to continue with {stay} replicas"
        ));
    }
    Ok(())
}

fn verb(state: DesiredState) -> &'static str {
    match state {
        DesiredState::Drain => "drained",
        DesiredState::Leave => "removed",
    }
}

/// Removes the nodes that are to be removed and no longer hold a replica.
pub fn retire(meta: &mut Meta) {
    let holds = |meta: &Meta, node: NodeId| meta.topology.placed.iter().any(|placed| placed.node == node);
    let leaving = meta.duties.iter().filter(|(_, state)| **state == DesiredState::Leave).map(|(node, _)| *node);
    let gone: Vec<NodeId> = leaving.filter(|node| !holds(meta, *node)).collect();
    gone.into_iter().for_each(|node| unregister(meta, node));
}

/// Drops a node from the registry for ever. It must hold no replica.
pub(crate) fn unregister(meta: &mut Meta, node: NodeId) {
    meta.nodes.retain(|row| row.node != node);
    meta.duties.remove(&node);
    meta.absent.remove(&node);
    meta.secret_sources.remove(&node);
    meta.removed.insert(node);
}

/// Returns the error message for a node that was removed. Do not reword it: before format 6, a node recognises its
/// removal by this exact text.
pub fn removed(node: NodeId) -> String {
    format!(
        "{node} was removed from this cluster, and what its folder holds is of no use: join with an empty folder as a new node"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::meta::controller::{plan, register};
    use crate::meta::tests::{meta, row};
    use crate::topology::Placement;

    const N: fn(u64) -> NodeId = NodeId;

    #[test]
    fn draining_moves_all_replicas_off_a_node_and_can_be_cancelled() {
        let mut meta = meta(4);
        set(&mut meta, N(2), Some(DesiredState::Drain), false).unwrap();
        let once = meta.clone();
        set(&mut meta, N(2), Some(DesiredState::Drain), false).unwrap();
        assert_eq!(meta, once);
        plan(&mut meta).unwrap();
        let departing = crate::meta::planning::departing(&meta);
        let stays = |placed: &Placement| !departing.contains(&placed.replica);
        assert!(meta.topology.placed.iter().all(|placed| stays(placed) == (placed.node != N(2))), "{meta:?}");
        retire(&mut meta);
        assert!(meta.node(N(2)).is_some(), "a drained node stays in the cluster");
        set(&mut meta, N(2), None, false).unwrap();
        assert!(meta.duties.is_empty());
    }

    #[test]
    fn going_below_the_replication_factor_requires_force() {
        let mut meta = meta(3);
        let refused = set(&mut meta, N(3), Some(DesiredState::Leave), false).unwrap_err();
        assert!(refused.contains("2 nodes would be left for 3 replicas"), "{refused}");
        set(&mut meta, N(3), Some(DesiredState::Leave), true).unwrap();
        set(&mut meta, N(2), Some(DesiredState::Drain), true).unwrap();
        let refused = set(&mut meta, N(1), Some(DesiredState::Drain), true).unwrap_err();
        assert!(refused.contains("no other node can take"), "{refused}");
        assert!(set(&mut meta, N(9), None, true).unwrap_err().contains("its nodes are n1, n2, n3"));
    }

    #[test]
    fn a_leaving_node_is_removed_once_it_has_no_replicas_and_cannot_rejoin() {
        let mut meta = meta(4);
        set(&mut meta, N(4), Some(DesiredState::Leave), false).unwrap();
        retire(&mut meta);
        assert!(meta.node(N(4)).is_some(), "a node must not be removed while it holds replicas");
        meta.topology.placed.retain(|placed| placed.node != N(4));
        retire(&mut meta);
        assert!(meta.node(N(4)).is_none() && meta.duties.is_empty());
        assert!(register(&mut meta, row(4, 2)).unwrap_err().contains("was removed"));
        set(&mut meta, N(4), Some(DesiredState::Leave), false).unwrap();
        assert!(set(&mut meta, N(4), None, false).unwrap_err().contains("was removed"));
    }
}
