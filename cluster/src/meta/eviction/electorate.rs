//! Decides which sets of nodes can renew each other's leases (P29).
//!
//! The *electorate* is the set of replicas that count towards a lease. It follows the groups' voters, so that a
//! learner's failure costs no node its lease. Nodes learn of a new electorate at different times, so it changes in two
//! steps, like a joint configuration in Raft. While meta lists both, a lease needs both and an eviction must be safe
//! under both. The old one is dropped when no set of nodes can hold leases without knowing the new one.

use super::is_majority;
use crate::consensus::Conf;
use crate::meta::Meta;
use crate::topology::Placement;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use wire::Format;
use wire::ids::{GroupId, NodeId, ReplicaId};

/// An electorate that spans at most this many nodes uses no leases, because the surviving nodes are always either a
/// quorum or a single node.
const SMALL_CLUSTER: usize = 3;

/// Meta's record of the electorate, the replicas that count towards a node's lease. If there is no record, as before
/// format 5, every placed replica counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Voters {
    pub current: BTreeSet<ReplicaId>,
    pub next: Option<NextVoters>,
}

/// The electorate that is about to replace the current one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NextVoters {
    pub replicas: BTreeSet<ReplicaId>,
    /// The first version of meta that lists it.
    pub since: u64,
}

impl Voters {
    /// Returns a record of all placed replicas, if the active format has one. A new cluster needs it before any node
    /// joins, because that node's learners would otherwise count, and their death could stop the only voter.
    pub(crate) fn of_all(meta: &Meta) -> Option<Voters> {
        let current = meta.topology.placed.iter().map(|placed| placed.replica).collect();
        (meta.active >= Format::V5).then_some(Voters { current, next: None })
    }

    /// Returns the current electorate, and the next one if there is any.
    pub fn sets(&self) -> impl Iterator<Item = &BTreeSet<ReplicaId>> {
        [&self.current].into_iter().chain(self.next.as_ref().map(|next| &next.replicas))
    }

    /// Whether the replica is in either electorate.
    pub fn contains(&self, replica: ReplicaId) -> bool {
        self.sets().any(|set| set.contains(&replica))
    }
}

/// Updates the electorate (the replicas that count towards leases) so that it follows the memberships in `confs`, which
/// the groups' leaders have reported. `running` has the nodes that reported recently, each with its version of meta.
pub fn record_voters(meta: &mut Meta, confs: &BTreeMap<GroupId, Conf>, running: &BTreeMap<NodeId, u64>) {
    let Some(all) = Voters::of_all(meta) else { return };
    let mut voters = meta.voters.clone().unwrap_or(all);
    let finish = |voters: &mut Voters| {
        let is_acknowledged = |next: &mut NextVoters| {
            let knows = |node| running.get(&node).is_some_and(|version| *version >= next.since);
            can_replace(meta, &voters.current, &next.replicas, knows)
        };
        if let Some(next) = voters.next.take_if(is_acknowledged) {
            voters.current = next.replicas;
        }
    };
    finish(&mut voters);
    // A change of the electorate is started, or continued, only if the running nodes can finish it.
    let is_possible =
        |next: &NextVoters| can_replace(meta, &voters.current, &next.replicas, |node| running.contains_key(&node));
    let wanted = NextVoters { replicas: reported_voters(meta, &voters.current, confs), since: meta.version() + 1 };
    let wanted = Some(wanted).filter(|wanted| wanted.replicas != voters.current);
    voters.next = voters.next.clone().into_iter().chain(wanted).find(is_possible);
    finish(&mut voters);
    meta.voters = Some(voters);
}

/// Returns the voters of all groups. For a group that has no leader or is in a joint configuration, the voters are
/// taken from `current`.
fn reported_voters(meta: &Meta, current: &BTreeSet<ReplicaId>, confs: &BTreeMap<GroupId, Conf>) -> BTreeSet<ReplicaId> {
    let votes = |placed: &&Placement| match confs.get(&placed.group).filter(|conf| conf.voters_outgoing.is_empty()) {
        Some(conf) => conf.votes(placed.replica),
        None => current.contains(&placed.replica),
    };
    meta.topology.placed.iter().filter(votes).map(|placed| placed.replica).collect()
}

/// Whether the electorate `old` may be dropped once the nodes selected by `is_in` have saved the electorate `new`.
/// Those nodes must keep their leases. The other nodes must be unable to renew theirs or, if `old` uses no leases,
/// unable to run any group.
fn can_replace(
    meta: &Meta,
    old: &BTreeSet<ReplicaId>,
    new: &BTreeSet<ReplicaId>,
    is_in: impl Fn(NodeId) -> bool + Copy,
) -> bool {
    let (old, new) = (Electorate::of_set(meta, old), Electorate::of_set(meta, new));
    match old.uses_leases {
        true => old.prevails(is_in) && new.prevails(is_in),
        false => !new.uses_leases || new.holds_all(is_in),
    }
}

/// The electorates (sets of replicas that count towards leases) that are in force: one, or two during a change.
pub(crate) struct Electorates(Vec<Electorate>);

impl Electorates {
    pub(crate) fn of(meta: &Meta, evicted: &BTreeSet<NodeId>) -> Electorates {
        let of = |set: Option<&BTreeSet<ReplicaId>>| {
            let is_listed = |placed: &Placement| set.is_none_or(|set| set.contains(&placed.replica));
            Electorate::of(meta, |placed| is_listed(placed) && !evicted.contains(&placed.node))
        };
        Electorates(match &meta.voters {
            Some(voters) => voters.sets().map(Some).map(of).collect(),
            None => vec![of(None)],
        })
    }

    /// Whether the nodes of a set can renew each other's leases. Where leases are used, two disjoint sets never can.
    pub(crate) fn prevails(&self, is_in: impl Fn(NodeId) -> bool + Copy) -> bool {
        self.0.iter().all(|electorate| electorate.prevails(is_in))
    }

    /// Whether the nodes of a set could renew each other's leases with an older or a newer version of meta.
    pub(super) fn may_prevail(&self, is_in: impl Fn(NodeId) -> bool + Copy) -> bool {
        self.0.iter().any(|electorate| electorate.prevails(is_in))
    }

    /// Whether the nodes of a set hold a majority of any group.
    pub(super) fn holds_any(&self, is_in: impl Fn(NodeId) -> bool + Copy) -> bool {
        self.0.iter().flat_map(|electorate| electorate.groups.values()).any(|nodes| is_majority(nodes, is_in))
    }
}

/// The nodes that hold the replicas of one electorate.
struct Electorate {
    nodes: Vec<NodeId>,
    groups: BTreeMap<GroupId, Vec<NodeId>>,
    uses_leases: bool,
}

impl Electorate {
    fn of(meta: &Meta, counts: impl Fn(&Placement) -> bool) -> Electorate {
        let mut groups: BTreeMap<GroupId, Vec<NodeId>> = BTreeMap::new();
        for placed in meta.topology.placed.iter().filter(|placed| counts(placed)) {
            groups.entry(placed.group).or_default().push(placed.node);
        }
        let nodes: BTreeSet<NodeId> = groups.values().flatten().copied().collect();
        let is_large = nodes.len() > SMALL_CLUSTER.max(meta.topology.replication.into());
        Electorate { nodes: nodes.into_iter().collect(), groups, uses_leases: is_large && meta.active >= Format::V4 }
    }

    fn of_set(meta: &Meta, replicas: &BTreeSet<ReplicaId>) -> Electorate {
        Electorate::of(meta, |placed| replicas.contains(&placed.replica))
    }

    fn holds_all(&self, is_in: impl Fn(NodeId) -> bool + Copy) -> bool {
        self.groups.values().all(|nodes| is_majority(nodes, is_in))
    }

    /// A set with a majority of the nodes can renew its leases, unless the remaining nodes hold a majority of every
    /// group. In that case the remaining nodes must keep running, as when the largest of three zones fails.
    fn prevails(&self, is_in: impl Fn(NodeId) -> bool + Copy) -> bool {
        !self.uses_leases
            || self.holds_all(is_in)
            || (is_majority(&self.nodes, is_in) && !self.holds_all(|node| !is_in(node)))
    }
}
