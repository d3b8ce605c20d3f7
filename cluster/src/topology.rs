//! The topology says which groups exist and which nodes hold their replicas. It is versioned, and the authoritative copy
//! is in meta.

use serde::{Deserialize, Serialize};
use wire::ids::{GroupId, NodeId, ReplicaId};

/// The most groups that a cluster can be created with.
pub const GROUPS_MAX: u16 = 1024;

/// Maps groups to replicas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topology {
    /// Every change increments the version.
    pub version: u64,
    /// The number of data groups in all layouts. Their ids start at 1, and the number is fixed when the cluster is
    /// created.
    pub groups: u16,
    /// The placements of all replicas, including those of the meta group, sorted by group and replica.
    pub placed: Vec<Placement>,
    /// The next replica id; none is ever used twice (Raft §4).
    pub next_replica: ReplicaId,
    /// The next node id; none is ever used twice either.
    pub next_node: NodeId,
    /// The number of replicas of each group, once there are enough nodes.
    pub replication: u8,
}

/// The default number of replicas of each group.
pub const REPLICATION_DEFAULT: u8 = 3;

/// Whether a replica has been retired. [`crate::meta::planning`] decides whether it is meant to stay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ReplicaStage {
    /// It belongs to its group, or is about to.
    #[default]
    #[serde(rename = "Here")]
    Active,
    /// It is retired: its group's leader may remove it, and it is deleted afterwards. That is never undone.
    Leaving,
}

/// The placement of one replica on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Placement {
    pub group: GroupId,
    pub replica: ReplicaId,
    pub node: NodeId,
    pub stage: ReplicaStage,
}

impl Topology {
    /// Returns the topology of a one-node cluster, in which group `n` has the single replica `n + 1`.
    pub fn founded(node: NodeId, groups: u16) -> Topology {
        let placed = (0..=u64::from(groups)).map(|n| Placement {
            group: GroupId(n),
            replica: ReplicaId(n + 1),
            node,
            stage: ReplicaStage::Active,
        });
        Topology {
            version: 1,
            groups,
            placed: placed.collect(),
            next_replica: ReplicaId(u64::from(groups) + 2),
            next_node: NodeId(node.0 + 1),
            replication: REPLICATION_DEFAULT,
        }
    }

    /// Meta and all data groups.
    pub fn all(&self) -> impl Iterator<Item = GroupId> + use<> {
        (0..=u64::from(self.groups)).map(GroupId)
    }

    /// A group's replicas.
    pub fn of(&self, group: GroupId) -> impl Iterator<Item = &Placement> + Clone {
        let from = self.placed.partition_point(|placed| placed.group < group);
        self.placed[from..].iter().take_while(move |placed| placed.group == group)
    }

    /// Returns the node that holds a replica. It is called for every message to another node.
    pub fn node_of(&self, group: GroupId, replica: ReplicaId) -> Option<NodeId> {
        self.of(group).find(|placed| placed.replica == replica).map(|placed| placed.node)
    }

    /// Places a new replica of `group` on `node`.
    pub fn place(&mut self, group: GroupId, node: NodeId) -> ReplicaId {
        let replica = self.next_replica;
        self.next_replica = ReplicaId(replica.0 + 1);
        self.placed.push(Placement { group, replica, node, stage: ReplicaStage::Active });
        self.placed.sort_unstable();
        replica
    }

    /// Retires a replica, which cannot be undone (P30).
    pub fn retire(&mut self, replica: ReplicaId) {
        for placed in self.placed.iter_mut().filter(|placed| placed.replica == replica) {
            placed.stage = ReplicaStage::Leaving;
        }
    }

    /// The replicas of a group that are not retired, oldest first.
    pub fn active(&self, group: GroupId) -> impl Iterator<Item = &Placement> + Clone {
        self.of(group).filter(|placed| placed.stage == ReplicaStage::Active)
    }

    /// All groups but meta, whether or not they serve.
    pub fn data_groups(&self) -> impl Iterator<Item = GroupId> + use<> {
        (1..=u64::from(self.groups)).map(GroupId)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_replica_id_is_greater_than_every_assigned_one() {
        let topology = Topology::founded(NodeId(1), 3);
        assert!(topology.placed.iter().all(|p| p.replica < topology.next_replica));
        assert_eq!(topology.placed.len(), 4);
    }

    #[test]
    fn a_groups_replicas_are_found_wherever_they_were_placed() {
        let mut topology = Topology::founded(NodeId(1), 3);
        let placed: Vec<_> = [2, 0, 3].map(|group| (GroupId(group), topology.place(GroupId(group), NodeId(2)))).into();
        for (group, replica) in placed {
            assert_eq!(topology.node_of(group, replica), Some(NodeId(2)));
            assert_eq!(topology.of(group).count(), 2);
        }
        assert_eq!(topology.of(GroupId(1)).count(), 1);
        assert_eq!(topology.node_of(GroupId(1), ReplicaId(3)), None, "the replica belongs to another group");
        assert_eq!(topology.of(GroupId(9)).count(), 0);
    }
}
