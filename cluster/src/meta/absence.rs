//! Records which nodes are down. Placement is restricted while any is (P30).

use super::Meta;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::Format;
use wire::ids::NodeId;

/// The state of a node that has stopped reporting. It ends with the node's next report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Absence {
    /// The node keeps its replicas.
    Down,
    /// The node has been down for so long that its replicas move to other nodes.
    Replaced,
}

/// Records the nodes that are absent. A node is replaced only if enough running nodes remain for all replicas of a
/// group, because a group with fewer voters would tolerate no more failures than before.
pub fn record(meta: &mut Meta, absent: &BTreeMap<NodeId, Absence>) {
    if meta.active < Format::V4 {
        return;
    }
    let can_take = |node: &NodeId| !absent.contains_key(node) && !meta.duties.contains_key(node);
    let takers = meta.nodes.iter().map(|row| row.node).filter(can_take).count();
    let has_room = takers >= usize::from(meta.topology.replication);
    let registered = absent.iter().filter(|(node, _)| meta.node(**node).is_some());
    let states = registered.map(|(node, absence)| match meta.absent.get(node) {
        Some(Absence::Replaced) => (*node, Absence::Replaced),
        _ => (*node, if has_room { *absence } else { Absence::Down }),
    });
    meta.absent = states.collect();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::meta::controller::{join, plan, register};
    use crate::meta::tests::{meta, row};
    use crate::meta::{DesiredState, NodeRow};
    use std::collections::BTreeSet;

    fn leaving(meta: &Meta) -> BTreeSet<u64> {
        let departing = crate::meta::planning::departing(meta);
        let leaving = meta.topology.placed.iter().filter(|placed| departing.contains(&placed.replica));
        leaving.map(|placed| placed.node.0).collect()
    }

    fn add(meta: &mut Meta, listen: &str) {
        let node = join(meta, wire::Formats::KNOWN).unwrap();
        register(meta, NodeRow { listen: listen.into(), ..row(node.0, 1) }).unwrap();
        plan(meta).unwrap();
    }

    #[test]
    fn only_a_dead_nodes_replicas_move_and_only_if_enough_nodes_remain() {
        let mut meta = meta(3);
        let step = |meta: &mut Meta, absence| {
            record(meta, &BTreeMap::from([(NodeId(3), absence)]));
            plan(meta).unwrap();
            leaving(meta)
        };
        assert!(step(&mut meta, Absence::Replaced).is_empty(), "two nodes cannot hold three replicas");
        add(&mut meta, "other:7070");
        assert!(step(&mut meta, Absence::Down).is_empty(), "no running node gives up a replica");
        assert_eq!(step(&mut meta, Absence::Replaced), BTreeSet::from([3]));
        assert!(meta.topology.all().all(|group| meta.topology.of(group).any(|placed| placed.node == NodeId(4))));
    }

    #[test]
    fn a_new_node_at_a_registered_address_replaces_the_old_one() {
        let mut meta = meta(3);
        meta.nodes[2].listen = "c:7070".into();
        add(&mut meta, "c:7070");
        assert_eq!(meta.duties, BTreeMap::from([(NodeId(3), DesiredState::Leave)]));
        assert_eq!((leaving(&meta), meta.predecessor(NodeId(4))), (BTreeSet::from([3]), Some(NodeId(3))));
        // An existing member that restarts at another member's former address does not replace that member.
        register(&mut meta, NodeRow { listen: "c:7070".into(), ..row(1, 2) }).unwrap();
        assert_eq!(meta.duties.len(), 1);
    }
}
