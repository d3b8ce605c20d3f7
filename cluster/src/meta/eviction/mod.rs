//! Eviction removes nodes that are down from a cluster, and rebuilds the groups that lost their quorum with them.
//!
//! Raft cannot change the membership of such a group, so the group starts again under a new replica id, from the
//! surviving replica with the newest log. That is safe only if the old group never makes progress again, whatever the
//! evicted nodes do. Three rules ensure it (P29):
//!
//! 1. A node takes part in consensus only while it holds a [`NodeLease`], which other nodes renew.
//! 2. Nodes are evicted only if they cannot renew each other's leases, and only after their leases have expired.
//! 3. Every survivor records the eviction on disk before any group is rebuilt, and refuses those nodes from then on.
//!
//! This module has no I/O. [`plan()`] decides what to rebuild, and [`Eviction::apply`] records that in meta.
//! `crate::member` carries the steps out, and `crate::runtime::rebuild` copies the rows.

mod electorate;
mod lease;
mod plan;
#[cfg(test)]
mod tests;

pub(crate) use electorate::Electorates;
pub use electorate::{NextVoters, Voters, record_voters};
pub use lease::{LEASE, NodeLease, SILENCE};
pub use plan::{Holding, HoldingDetails, Survey, plan, remedy};

use super::planning;
use crate::meta::{Meta, desired_state};
use crate::topology::Placement;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{GroupId, Index, NodeId, ReplicaId, Term};

/// How many meta versions, replica ids and terms an eviction skips, because the evicted nodes may have used some that
/// no survivor has seen.
pub const SKIPPED: u64 = 1_000_000;

/// How many node ids an eviction skips, because the evicted nodes may have allocated some before their leases ended. It
/// is lower than `SKIPPED` because operators read and type node ids, but it still exceeds the maximum size of a
/// cluster.
const SKIPPED_NODES: u64 = 1_000;

/// The nodes to evict and the groups to rebuild.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Eviction {
    pub lost: BTreeSet<NodeId>,
    pub rebuilt: BTreeMap<GroupId, Source>,
    /// The rebuilds that meta had recorded when this eviction was planned. Any later rebuild makes the plan obsolete.
    earlier: BTreeMap<GroupId, Rebuild>,
}

/// Where a group is rebuilt, and from what.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    pub node: NodeId,
    /// `None` if no replica survived, so that the group starts empty.
    pub replica: Option<ReplicaId>,
    /// The term and index at which that replica's log ends.
    pub last: (Term, Index),
}

/// Meta's record of a group's latest rebuild.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rebuild {
    /// Counts the group's rebuilds, from 1.
    pub number: u64,
    /// The surviving replica, if there was one.
    pub from: Option<ReplicaId>,
    /// The first replica of the rebuilt group. It is on the same node as `from`.
    pub into: ReplicaId,
}

impl Eviction {
    /// Returns the rebuilt groups that may lose writes. `meta` must be the newest of the survivors.
    ///
    /// That meta may be outdated, but a switch waits until every node with a replica of the serving layout has stored
    /// the regrouping (P45). So if it misses one, none of those replicas has survived, and their groups are returned.
    pub fn rebuilt_with_rows(&self, meta: &Meta) -> impl Iterator<Item = (GroupId, Source)> {
        self.rebuilt.iter().map(|(group, source)| (*group, *source)).filter(|(group, _)| meta.may_have_rows(*group))
    }

    /// Returns the groups that would lose all their rows. Meta is never among them, because every node has a copy.
    pub fn emptied(&self, meta: &Meta) -> impl Iterator<Item = GroupId> {
        let is_emptied = |(group, source): &(GroupId, Source)| *group != GroupId::META && source.replica.is_none();
        self.rebuilt_with_rows(meta).filter(is_emptied).map(|(group, _)| group)
    }

    /// Whether a second round of surveys confirms this eviction: every survivor has recorded it, and planning it again
    /// gives the same result. Two equal rounds show that the groups to rebuild have really stopped.
    pub fn is_confirmed_by(&self, meta: &Meta, surveys: &[Survey]) -> bool {
        // Include the nodes that were removed earlier, because an eviction that only rebuilds groups names those nodes.
        let named = self.lost.union(&meta.removed).copied().collect();
        surveys.iter().all(|survey| self.lost.is_subset(&survey.evicted))
            && plan(meta, &named, surveys).is_ok_and(|again| again.as_ref() == Some(self))
    }

    /// Removes the lost nodes from meta, and replaces the replicas of each rebuilt group with a new one.
    pub fn apply(&self, meta: &mut Meta) -> Result<(), String> {
        let is_there = |(group, source): (&GroupId, &Source)| match source.replica {
            Some(replica) => meta.topology.node_of(*group, replica) == Some(source.node),
            None => meta.node(source.node).is_some(),
        };
        if meta.rebuilds != self.earlier || !self.rebuilt.iter().all(is_there) {
            return Err("the cluster changed while the removal was planned".into());
        }
        let uses_leases = Electorates::of(meta, &self.lost).use_leases();
        let stays = |placed: &Placement| !self.lost.contains(&placed.node) && !self.rebuilt.contains_key(&placed.group);
        meta.topology.placed.retain(stays);
        self.lost.iter().for_each(|node| desired_state::unregister(meta, *node));
        for (group, source) in &self.rebuilt {
            let number = meta.rebuilds.get(group).map_or(0, |before| before.number) + 1;
            let into = meta.topology.place(*group, source.node);
            meta.rebuilds.insert(*group, Rebuild { number, from: source.replica, into });
        }
        planning::plan(meta)?;
        meta.voters = Voters::after_eviction(meta, uses_leases);
        Ok(())
    }

    /// Returns the next version of meta when the meta group itself is rebuilt. Only the node that rebuilds it may call
    /// this, which makes the result unique without consensus.
    pub fn next_meta(&self, meta: &Meta) -> Result<Meta, String> {
        let mut next = meta.clone();
        next.topology.version += SKIPPED;
        next.topology.next_replica.0 += SKIPPED;
        next.topology.next_node.0 += SKIPPED_NODES;
        self.apply(&mut next).map(|()| next)
    }
}

/// Returns the group's latest rebuild if meta places the rebuilt replica on `node`. The node has lost all replicas with
/// ids below `floor`, so the result is `None` for those.
pub fn rebuild_on(meta: &Meta, group: GroupId, node: NodeId, floor: ReplicaId) -> Option<Rebuild> {
    let rebuild = *meta.rebuilds.get(&group)?;
    (meta.topology.node_of(group, rebuild.into) == Some(node) && rebuild.into >= floor).then_some(rebuild)
}

/// Joins the names of nodes.
pub fn names<'a>(nodes: impl IntoIterator<Item = &'a NodeId>, separator: &str) -> String {
    nodes.into_iter().map(NodeId::to_string).collect::<Vec<_>>().join(separator)
}

fn is_majority<T: Copy>(all: &[T], is_in: impl Fn(T) -> bool) -> bool {
    all.iter().filter(|one| is_in(**one)).count() * 2 > all.len()
}
