//! Records which replicas differ from the others of their group, and replaces them when the operator asks.

use super::Meta;
use crate::topology::{Placement, ReplicaStage};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{GroupId, NodeId, ReplicaId};

/// What a comparison says about a replica whose rows may be wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Difference {
    /// A majority of the group's replicas agree on other rows.
    Minority,
    /// No majority agrees, so it is not known which replica is right.
    Undecided,
}

/// The replicas whose rows may be wrong.
pub type Differences = BTreeMap<ReplicaId, Difference>;

/// Compares the hashes that all replicas of a group have at one log index.
pub fn find<H: PartialEq>(hashes: &BTreeMap<ReplicaId, H>) -> Differences {
    let is_majority = |hash: &H| hashes.values().filter(|other| *other == hash).count() * 2 > hashes.len();
    let how = if hashes.values().any(is_majority) { Difference::Minority } else { Difference::Undecided };
    hashes.iter().filter(|(_, hash)| !is_majority(hash)).map(|(replica, _)| (*replica, how)).collect()
}

/// Replaces the result of the group's previous comparison, and forgets the replicas that no longer exist.
pub fn record(meta: &mut Meta, group: GroupId, mut found: Differences) {
    found.extend(all(meta).filter(|(placed, _)| placed.group != group).map(|(placed, how)| (placed.replica, how)));
    meta.differences = found;
}

/// Returns the existing replicas of a group whose rows may be wrong.
pub fn of(meta: &Meta, group: GroupId) -> Vec<(Placement, Difference)> {
    let recorded = |placed: &Placement| Some((*placed, *meta.differences.get(&placed.replica)?));
    let found: Vec<_> = meta.topology.of(group).filter_map(recorded).collect();
    // Once all the others have been replaced, no replica is left from which this one could differ.
    if matches!(found[..], [(_, Difference::Undecided)]) { Vec::new() } else { found }
}

/// Like [`of`], for all groups.
pub fn all(meta: &Meta) -> impl Iterator<Item = (Placement, Difference)> {
    meta.topology.all().filter(|_| !meta.differences.is_empty()).flat_map(|group| of(meta, group))
}

/// Retires the group's replicas on `nodes`. The placement controller creates new ones when they have left.
pub fn replace(meta: &mut Meta, group: GroupId, nodes: &BTreeSet<NodeId>) -> Result<(), String> {
    let (number, differing) = (group.0, of(meta, group));
    if let Some(node) = nodes.iter().find(|node| !differing.iter().any(|(placed, _)| placed.node == **node)) {
        return Err(format!(
            "{node} has no replica of group {number} that is known to differ. Run commons replicas compare"
        ));
    }
    let stays = |placed: &&Placement| placed.stage == ReplicaStage::Active && !nodes.contains(&placed.node);
    let staying: Vec<NodeId> = meta.topology.of(group).filter(stays).map(|placed| placed.node).collect();
    if staying.is_empty() {
        return Err(format!("one replica of group {number} must stay, because the new ones are copied from it"));
    }
    if let Some(down) = staying.iter().find(|node| meta.absent.contains_key(node)) {
        return Err(format!("{down} is down, and group {number} needs it for its quorum. Start or replace it first"));
    }
    let replaced = differing.iter().filter(|(placed, _)| nodes.contains(&placed.node));
    replaced.for_each(|(placed, _)| meta.topology.retire(placed.replica));
    Ok(())
}

/// Whether a group must get no new replica yet. Until a differing replica has left, it could lead and send its rows to
/// the new one. A group does not wait if one of its other replicas is down, because the removal may then be impossible.
pub(super) fn delays_placement(meta: &Meta, group: GroupId) -> bool {
    let staying = || meta.topology.active(group);
    of(meta, group).iter().any(|(placed, _)| placed.stage == ReplicaStage::Leaving)
        && staying().next().is_some()
        && staying().all(|placed| !meta.absent.contains_key(&placed.node))
}
