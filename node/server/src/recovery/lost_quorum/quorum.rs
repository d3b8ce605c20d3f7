//! Decides whether the nodes that are still running are enough for the cluster to continue.

use cluster::consensus::Conf;
use cluster::meta::Meta;
use cluster::topology::ReplicaStage;
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{GroupId, NodeId, ReplicaId};

/// What is left of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Left {
    /// It never comes back without those that are not there.
    Nothing,
    /// Meta decides, with others: they hold rows too, and lost nodes can be taken out.
    OfMeta,
    /// Every group decides, with this node alone.
    OfAll,
}

/// With the nodes that are `there`, this one among them; `known`: memberships that replicas here know.
pub fn left(meta: &Meta, known: &BTreeMap<GroupId, Vec<Conf>>, there: &BTreeSet<NodeId>) -> Left {
    let decides = |group: GroupId| match known.get(&group) {
        // Whichever of them it is by now.
        Some(memberships) => memberships.iter().all(|conf| decides(meta, group, conf, there)),
        None => decides(meta, group, &placed(meta, group), there),
    };
    match (decides(GroupId::META), there.len()) {
        (false, _) => Left::Nothing,
        (true, 0 | 1) if meta.topology.owners().all(decides) => Left::OfAll,
        // A group whose replicas were all elsewhere: nobody but this node could found it anew.
        (true, 0 | 1) => Left::Nothing,
        (true, _) => Left::OfMeta,
    }
}

/// The membership that meta wants, where no replica knows better.
fn placed(meta: &Meta, group: GroupId) -> Conf {
    let here = meta.topology.of(group).filter(|placed| placed.stage == ReplicaStage::Active);
    Conf::of_voters(here.map(|placed| placed.replica))
}

fn decides(meta: &Meta, group: GroupId, conf: &Conf, there: &BTreeSet<NodeId>) -> bool {
    // Where a replica was that meta has forgotten nobody knows: it is not there.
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

    /// One group beside meta, each on these nodes.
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
            rotation,
            backups: Default::default(),
            duties,
            removed,
            absent: BTreeMap::new(),
            rebuilds: BTreeMap::new(),
            voters: None,
        }
    }

    fn of(meta: &Meta, there: &[u64]) -> Left {
        left(meta, &BTreeMap::new(), &there.iter().copied().map(NodeId).collect())
    }

    #[test]
    fn a_quorum_is_a_majority_of_those_that_hold_meta() {
        let three = meta(&[1, 2, 3], &[1, 2, 3]);
        assert_eq!(
            (of(&three, &[1]), of(&three, &[1, 3]), of(&three, &[1, 9])),
            (Left::Nothing, Left::OfMeta, Left::Nothing)
        );
        assert_eq!(of(&meta(&[1, 2], &[1, 2]), &[1]), Left::Nothing);
        // Whoever holds nothing of meta is none of those who decide.
        assert_eq!(of(&meta(&[1, 2, 3], &[3, 4, 5]), &[1, 4, 5]), Left::Nothing);
        // Lost is a group, not the cluster: the others' rows are worth more than an empty group.
        assert_eq!(of(&meta(&[1, 2, 3], &[3, 4, 5]), &[1, 2]), Left::OfMeta);
    }

    #[test]
    fn one_replica_of_each_is_enough_unless_one_is_gone() {
        assert_eq!(of(&meta(&[1], &[1]), &[1]), Left::OfAll);
        assert_eq!(of(&meta(&[1], &[2]), &[1]), Left::Nothing);
        assert_eq!(of(&meta(&[1], &[2]), &[1, 2]), Left::OfMeta);
    }

    #[test]
    fn a_replica_here_knows_better_and_both_halves_of_a_change_count() {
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
