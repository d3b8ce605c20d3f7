//! Rewrites meta for a node that continues alone after all other nodes were lost.

use super::eviction::Voters;
use super::{Meta, MetaError, NodeRow, Services};
use crate::topology::Topology;
use storage::state::Op;
use wire::Formats;
use wire::ids::{Incarnation, NodeId};

/// Turns meta into that of a one-node cluster, and returns the id of that node. The node has the attributes of `me`,
/// but a new node id and new replica ids. All former nodes are marked as removed, and the keys and groups stay.
pub fn alone(meta: &mut Meta, me: NodeId) -> NodeId {
    let placeholder = NodeRow {
        node: me,
        incarnation: Incarnation(0),
        listen: String::new(),
        http: String::new(),
        version: String::new(),
        zone: String::new(),
        weight: 1,
        services: Services::All,
        formats: Formats::only(meta.active),
    };
    // The node registers its addresses and services itself when it starts.
    let row = meta.node(me).cloned().unwrap_or(placeholder);
    let node = meta.topology.next_node;
    meta.removed.extend(meta.nodes.drain(..).map(|row| row.node).chain([me]));
    meta.nodes.push(NodeRow { node, incarnation: Incarnation(0), ..row });
    meta.duties.clear();
    meta.absent.clear();
    meta.secret_sources.clear();
    // Recovery creates a new secret, so any rotation is obsolete.
    meta.rotation = None;
    let topology = &mut meta.topology;
    topology.next_node = NodeId(node.0 + 1);
    topology.placed.clear();
    let groups: Vec<_> = topology.all().collect();
    groups.into_iter().for_each(|group| _ = Topology::place(topology, group, node));
    topology.version += 1;
    meta.voters = Voters::of_all(meta);
    node
}

/// Returns the operations that write all of meta, whatever the rows held before.
pub fn rows(meta: &Meta) -> Result<Vec<Op>, MetaError> {
    Ok(meta.overwrite_ops()?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::meta::DesiredState;
    use crate::meta::controller::{join, plan, register};
    use crate::meta::desired_state;
    use crate::meta::tests::{meta, row};
    use std::collections::BTreeSet;
    use wire::ids::ReplicaId;

    #[test]
    fn recovery_leaves_one_node_with_a_new_id_and_a_new_replica_of_each_group() {
        let mut meta = meta(3);
        desired_state::set(&mut meta, NodeId(3), Some(DesiredState::Drain), true).unwrap();
        let before = meta.clone();
        let node = alone(&mut meta, NodeId(2));
        assert_eq!((node, meta.nodes.len(), meta.nodes[0].node), (NodeId(4), 1, NodeId(4)));
        assert_eq!(meta.removed, BTreeSet::from([1, 2, 3].map(NodeId)));
        assert_eq!((meta.duties.len(), &meta.rotation, &meta.data_key), (0, &None, &before.data_key));
        let used: BTreeSet<ReplicaId> = before.topology.placed.iter().map(|placed| placed.replica).collect();
        for group in before.topology.all() {
            let placed: Vec<_> = meta.topology.of(group).collect();
            assert!(placed.len() == 1 && placed[0].node == node && !used.contains(&placed[0].replica), "{placed:?}");
            assert!(placed[0].replica >= before.topology.next_replica);
        }
        assert!(meta.version() > before.version());
        assert!(register(&mut meta, row(2, 99)).unwrap_err().contains("was removed"));
    }

    #[test]
    fn a_recovered_cluster_can_grow_again_and_never_reuses_a_node_id() {
        let mut meta = meta(3);
        let node = alone(&mut meta, NodeId(1));
        register(&mut meta, row(node.0, 2)).unwrap();
        let next = join(&mut meta, Formats::KNOWN).unwrap();
        assert_eq!(next, NodeId(5));
        register(&mut meta, row(next.0, 1)).unwrap();
        plan(&mut meta).unwrap();
        assert!(meta.topology.all().all(|group| meta.topology.of(group).count() == 2));
        let voters = meta.voters.as_ref().unwrap();
        assert!(meta.topology.placed.iter().all(|placed| voters.contains(placed.replica) == (placed.node == node)));
        let again = alone(&mut meta, next);
        assert_eq!((again, meta.removed.len()), (NodeId(6), 5));
    }
}
