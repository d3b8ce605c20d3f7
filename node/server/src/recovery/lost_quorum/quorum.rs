//! Decides whether the nodes that are still running are enough for the cluster to continue.

use cluster::consensus::Conf;
use cluster::meta::Meta;
use cluster::topology::ReplicaStage;
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{GroupId, NodeId, ReplicaId};

/// Which quorums the running nodes still form.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Left {
    /// The cluster cannot continue without the missing nodes.
    Nothing,
    /// The meta group has a quorum, and other nodes are running. Those nodes also hold data, and the cluster can remove
    /// the lost nodes normally.
    OfMeta,
    /// This node alone is a quorum of every group.
    OfAll,
}

/// Returns which quorums remain. `there` is the set of running nodes, including this one, and `known` holds the
/// memberships that this node's replicas know.
pub fn left(meta: &Meta, known: &BTreeMap<GroupId, Vec<Conf>>, there: &BTreeSet<NodeId>) -> Left {
    let decides = |group: GroupId| match known.get(&group) {
        // Any of these memberships may be the current one, so each must have a quorum.
        Some(memberships) => memberships.iter().all(|conf| decides(meta, group, conf, there)),
        None => decides(meta, group, &placed(meta, group), there),
    };
    match (decides(GroupId::META), there.len()) {
        (false, _) => Left::Nothing,
        (true, 0 | 1) if meta.topology.data_groups().all(decides) => Left::OfAll,
        // The lost nodes held the quorum of some group, and this is the only node left that could recreate the group.
        (true, 0 | 1) => Left::Nothing,
        (true, _) => Left::OfMeta,
    }
}

/// Returns a group's membership according to the cluster metadata. It is used if no local replica knows the actual
/// membership.
fn placed(meta: &Meta, group: GroupId) -> Conf {
    let here = meta.topology.of(group).filter(|placed| placed.stage == ReplicaStage::Active);
    Conf::of_voters(here.map(|placed| placed.replica))
}

fn decides(meta: &Meta, group: GroupId, conf: &Conf, there: &BTreeSet<NodeId>) -> bool {
    // If the metadata no longer lists a replica, its node is unknown, so the replica counts as missing.
    let is_there =
        |replica: &&ReplicaId| meta.topology.node_of(group, **replica).is_some_and(|node| there.contains(&node));
    let most = |voters: &[ReplicaId]| voters.iter().filter(is_there).count() * 2 > voters.len();
    most(&conf.voters) && (conf.voters_outgoing.is_empty() || most(&conf.voters_outgoing))
}

#[cfg(test)]
mod tests {
    use super::*;
    use cluster::meta::DataKey;
    use cluster::topology::Topology;

    /// Returns metadata with the meta group on the nodes `of_meta` and one data group on the nodes `of_group`.
    fn meta(of_meta: &[u64], of_group: &[u64]) -> Meta {
        let mut topology = Topology::founded(NodeId(9), 1);
        topology.placed.clear();
        for (group, nodes) in [(GroupId::META, of_meta), (GroupId(1), of_group)] {
            nodes.iter().for_each(|node| _ = topology.place(group, NodeId(*node)));
        }
        let (nodes, rotation, duties, removed) = (vec![], None, BTreeMap::new(), BTreeSet::new());
        Meta {
            topology,
            nodes,
            data_key: DataKey::Plain([0; 32]),
            active: Default::default(),
            founded: None,
            layouts: None,
            rotation,
            backups: Default::default(),
            backup_health: Default::default(),
            duties,
            removed,
            absent: BTreeMap::new(),
            rebuilds: BTreeMap::new(),
            voters: None,
            differences: Default::default(),
            secret_sources: BTreeSet::new(),
            migration: None,
        }
    }

    fn of(meta: &Meta, there: &[u64]) -> Left {
        left(meta, &BTreeMap::new(), &there.iter().copied().map(NodeId).collect())
    }

    #[test]
    fn a_quorum_is_a_majority_of_the_nodes_with_a_meta_replica() {
        let three = meta(&[1, 2, 3], &[1, 2, 3]);
        assert_eq!(
            (of(&three, &[1]), of(&three, &[1, 3]), of(&three, &[1, 9])),
            (Left::Nothing, Left::OfMeta, Left::Nothing)
        );
        assert_eq!(of(&meta(&[1, 2], &[1, 2]), &[1]), Left::Nothing);
        // Nodes without a replica of the meta group do not count towards its quorum.
        assert_eq!(of(&meta(&[1, 2, 3], &[3, 4, 5]), &[1, 4, 5]), Left::Nothing);
        // Only one group is lost, not the cluster. Preserving the data on the other nodes matters more than recreating
        // that group without its data.
        assert_eq!(of(&meta(&[1, 2, 3], &[3, 4, 5]), &[1, 2]), Left::OfMeta);
    }

    #[test]
    fn a_single_node_is_enough_only_if_it_holds_the_sole_replica_of_every_group() {
        assert_eq!(of(&meta(&[1], &[1]), &[1]), Left::OfAll);
        assert_eq!(of(&meta(&[1], &[2]), &[1]), Left::Nothing);
        assert_eq!(of(&meta(&[1], &[2]), &[1, 2]), Left::OfMeta);
    }

    #[test]
    fn quorums_follow_the_local_raft_membership_including_a_joint_configuration() {
        let meta = meta(&[1, 2, 3, 4], &[1]);
        let ids: Vec<ReplicaId> = meta.topology.of(GroupId::META).map(|placed| placed.replica).collect();
        let joint = Conf { voters_outgoing: vec![ids[0], ids[1]], ..Conf::of_voters([ids[0], ids[2], ids[3]]) };
        let left = |there: &[u64]| {
            let known = BTreeMap::from([(GroupId::META, vec![Conf::of_voters([ids[0]]), joint.clone()])]);
            left(&meta, &known, &there.iter().copied().map(NodeId).collect())
        };
        assert_eq!((left(&[1, 3]), left(&[1, 2]), left(&[1, 2, 3])), (Left::Nothing, Left::Nothing, Left::OfMeta));
    }
}
