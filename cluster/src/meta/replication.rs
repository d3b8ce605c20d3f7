//! Raises the replication factor (P43), and computes how much redundancy the cluster has at present.
//!
//! The factor is only a target. While replicas are being added, a group has fewer voters than that, so nothing that
//! depends on the existence of a copy may be derived from the factor.

use super::eviction::Voters;
use super::{Meta, planning};
use crate::consensus::Conf;
use crate::topology::{Placement, ReplicaStage};
use wire::ids::{GroupId, NodeId, ReplicaId};

/// The highest replication factor.
const FACTOR_MAX: u8 = 7;

/// Raises the replication factor, and places the missing replicas. It is idempotent.
pub fn raise(meta: &mut Meta, factor: u32) -> Result<(), String> {
    let present = meta.topology.replication;
    let factor = u8::try_from(factor).ok().filter(|factor| (1..=FACTOR_MAX).contains(factor));
    let factor = factor.ok_or(format!("factor: must be between 1 and {FACTOR_MAX}"))?;
    if factor < present {
        return Err(format!("the replication factor is {present}, and cannot be lowered"));
    }
    if factor == present {
        return Ok(());
    }
    let is_available = |node: &NodeId| meta.takes_replicas(*node) && !meta.absent.contains_key(node);
    let available = meta.nodes.iter().map(|row| row.node).filter(is_available).count();
    if available < usize::from(factor) {
        return Err(format!(
            "{factor} replicas need {factor} nodes that are running and neither drained nor leaving, but the cluster \
             has {available}. Add, start or undrain nodes first"
        ));
    }
    // Without a record of the electorate, the new factor would decide at once whether leases are used.
    meta.voters = meta.voters.take().or_else(|| Voters::of_all(meta));
    meta.topology.replication = factor;
    planning::plan(meta)
}

/// Returns how many more nodes may fail, whichever they are. `conf_of` returns a group's membership if the caller knows
/// it, and `is_up` says whether a node's replica of a group works.
pub fn tolerated_failures(
    meta: &Meta,
    conf_of: impl Fn(GroupId) -> Option<Conf>,
    is_up: impl Fn(GroupId, NodeId) -> bool,
) -> usize {
    let spare = |group: GroupId, voters: Vec<ReplicaId>| {
        // A voter that meta no longer lists counts as down.
        let nodes = voters.iter().filter_map(|voter| meta.topology.node_of(group, *voter));
        nodes.filter(|node| is_up(group, *node)).count().saturating_sub(voters.len() / 2 + 1)
    };
    let of_group = |group| quorums(meta, group, conf_of(group)).into_iter().map(|voters| spare(group, voters)).min();
    meta.topology.all().filter_map(of_group).min().unwrap_or(0)
}

/// Returns the sets of replicas of which the group needs a majority.
fn quorums(meta: &Meta, group: GroupId, conf: Option<Conf>) -> Vec<Vec<ReplicaId>> {
    let select = |counts: &dyn Fn(&Placement) -> bool| -> Vec<ReplicaId> {
        meta.topology.of(group).filter(|placed| counts(placed)).map(|placed| placed.replica).collect()
    };
    let known = conf.into_iter().flat_map(|conf| [conf.voters, conf.voters_outgoing]);
    let mut sets: Vec<_> = known.filter(|voters| !voters.is_empty()).collect();
    let is_known = !sets.is_empty();
    // The electorate follows the membership with a delay. It stands in for an unknown membership, and it decides who
    // can renew a lease (P29).
    let electorates = meta.voters.iter().flat_map(Voters::electorates);
    let needed = electorates.filter(|(_, uses_leases)| *uses_leases || !is_known);
    sets.extend(needed.map(|(replicas, _)| select(&|placed| replicas.contains(&placed.replica))));
    if sets.is_empty() {
        sets.push(select(&|placed| placed.stage == ReplicaStage::Active));
    }
    sets
}

/// Whether other nodes hold copies of all of this node's data. If not, its damaged files must be kept, because most
/// rows in them are intact.
pub fn has_copies(meta: &Meta, node: NodeId) -> bool {
    let newest = meta.voters.as_ref().and_then(|voters| voters.sets().last());
    let votes = |placed: &&Placement| newest.is_none_or(|replicas| replicas.contains(&placed.replica));
    let is_only_voter = |group| meta.topology.of(group).filter(votes).map(|placed| placed.node).eq([node]);
    meta.is_replicated() && !meta.topology.all().any(is_only_voter)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::meta::DesiredState;
    use crate::meta::absence::Absence;
    use crate::meta::eviction::record_voters;
    use crate::meta::tests::meta;
    use std::collections::BTreeMap;

    /// Returns the meta of a cluster in which every group has `factor` voters.
    fn settled(nodes: u64, factor: u8) -> Meta {
        let mut meta = meta(nodes);
        meta.topology.replication = factor;
        meta.topology.placed.clear();
        planning::plan(&mut meta).unwrap();
        meta.voters = Voters::of_all(&meta);
        meta
    }

    fn all_placed(meta: &Meta, group: GroupId) -> Conf {
        Conf::of_voters(meta.topology.of(group).map(|placed| placed.replica))
    }

    /// Records that all replicas of these groups vote.
    fn promote(meta: &mut Meta, groups: impl Iterator<Item = GroupId>) {
        let confs: BTreeMap<_, _> = groups.map(|group| (group, all_placed(meta, group))).collect();
        for _ in 0..2 {
            let running = meta.nodes.iter().map(|row| (row.node, meta.version())).collect();
            record_voters(meta, &confs, &running, &Default::default());
            meta.topology.version += 1;
        }
    }

    #[test]
    fn raising_the_factor_adds_replicas_to_every_group_and_is_idempotent() {
        let mut meta = settled(5, 3);
        raise(&mut meta, 5).unwrap();
        assert!(meta.topology.all().all(|group| meta.topology.of(group).count() == 5), "{meta:?}");
        assert!(meta.topology.placed.iter().all(|placed| placed.stage == ReplicaStage::Active));
        meta.absent.insert(NodeId(2), Absence::Down);
        let once = meta.clone();
        raise(&mut meta, 5).unwrap();
        assert_eq!(meta, once);
    }

    #[test]
    fn a_refused_factor_changes_nothing() {
        let mut meta = settled(7, 3);
        meta.absent.insert(NodeId(1), Absence::Down);
        meta.duties.extend([(NodeId(2), DesiredState::Drain), (NodeId(3), DesiredState::Leave)]);
        let (range, before) = ("must be between 1 and 7", meta.clone());
        for (factor, why) in [(0, range), (8, range), (261, range), (2, "cannot be lowered"), (5, "cluster has 4")] {
            let refusal = raise(&mut meta, factor).unwrap_err();
            assert!(refusal.contains(why), "{factor}: {refusal}");
            assert_eq!(meta, before);
        }
    }

    #[test]
    fn a_raise_keeps_the_leases_of_a_cluster_without_a_recorded_electorate() {
        let mut meta = Meta { voters: None, ..settled(5, 3) };
        raise(&mut meta, 5).unwrap();
        assert_eq!(meta.voters.map(|voters| (voters.current.len(), voters.uses_leases)), Some((15, true)));
    }

    #[test]
    fn new_replicas_count_towards_tolerated_failures_only_once_they_vote_and_renew_leases() {
        let mut meta = settled(5, 3);
        raise(&mut meta, 5).unwrap();
        let by_record = |meta: &Meta| tolerated_failures(meta, |_| None, |_, _| true);
        let by_membership = |meta: &Meta| tolerated_failures(meta, |group| Some(all_placed(meta, group)), |_, _| true);
        assert_eq!((by_record(&meta), by_membership(&meta)), (1, 1));
        let owners = meta.topology.data_groups();
        promote(&mut meta, owners);
        assert_eq!(by_record(&meta), 1, "the meta group has only three voters");
        promote(&mut meta, [GroupId::META].into_iter());
        assert_eq!((by_record(&meta), by_membership(&meta)), (2, 2));
        assert_eq!(tolerated_failures(&meta, |_| None, |_, node| node != NodeId(4)), 1);
        let joint = |group| {
            let conf = all_placed(&meta, group);
            Some(Conf { voters_outgoing: conf.voters[..4].to_vec(), ..conf })
        };
        assert_eq!(tolerated_failures(&meta, joint, |_, _| true), 1);
    }

    #[test]
    fn a_node_has_the_only_copy_until_its_groups_have_other_voters() {
        let mut meta = settled(6, 1);
        let holder = meta.topology.of(GroupId(1)).next().unwrap().node;
        let idle = (1..=6).map(NodeId).find(|node| meta.topology.placed.iter().all(|placed| placed.node != *node));
        raise(&mut meta, 3).unwrap();
        assert!(!has_copies(&meta, holder) && has_copies(&meta, idle.unwrap()));
        promote(&mut meta, [GroupId(1)].into_iter());
        assert!(has_copies(&meta, holder));
    }
}
