//! Decides which sets of nodes can renew each other's leases (P29).
//!
//! The *electorate* is the set of replicas that count towards a lease. It follows the groups' voters, so that a
//! learner's failure costs no node its lease. Nodes learn of a new electorate at different times, so it changes in two
//! steps, like a joint configuration in Raft. While meta lists both, a lease needs both and an eviction must be safe
//! under both. The old one is dropped when no set of nodes can hold leases without knowing the new one.
//!
//! Whether leases are used at all is part of the electorate, and changes in the same two steps (P43).

use super::is_majority;
use crate::consensus::Conf;
use crate::meta::Meta;
use crate::topology::{Placement, Topology};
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
    /// Whether the current electorate uses leases. It is stored in a row of its own.
    #[serde(skip)]
    pub uses_leases: bool,
    pub next: Option<NextVoters>,
}

/// The electorate that is about to replace the current one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NextVoters {
    pub replicas: BTreeSet<ReplicaId>,
    /// Whether it uses leases. It is stored in the same row as [`Voters::uses_leases`].
    #[serde(skip)]
    pub uses_leases: bool,
    /// The first version of meta that lists it.
    pub since: u64,
}

impl Voters {
    /// Returns a record of all placed replicas, if the active format has one. A new cluster needs it before any node
    /// joins, because that node's learners would otherwise count, and their death could stop the only voter.
    pub(crate) fn of_all(meta: &Meta) -> Option<Voters> {
        let current = meta.topology.placed.iter().map(|placed| placed.replica).collect();
        let uses_leases = Layout::of_set(&meta.topology, &current).implies_leases(&meta.topology);
        (meta.active >= Format::V5).then_some(Voters { current, uses_leases, next: None })
    }

    /// Returns the record after an eviction. Every placed replica counts until the groups report their membership, and
    /// that usually needs no record. It does if the factor would begin or end the use of leases in one step.
    /// `uses_leases` says whether the survivors use them, once they have recorded the eviction.
    pub(super) fn after_eviction(meta: &Meta, uses_leases: bool) -> Option<Voters> {
        let all = Voters::of_all(meta).filter(|all| all.uses_leases != uses_leases)?;
        Layout::of_set(&meta.topology, &all.current).may_add_leases(meta).then_some(Voters { uses_leases, ..all })
    }

    /// Returns the replicas of each electorate, and whether it uses leases.
    pub fn electorates(&self) -> impl Iterator<Item = (&BTreeSet<ReplicaId>, bool)> {
        let next = self.next.as_ref().map(|next| (&next.replicas, next.uses_leases));
        [(&self.current, self.uses_leases)].into_iter().chain(next)
    }

    /// Returns whether each electorate uses leases, or `None` if the replication factor implies all of that. Before
    /// format 7 it always does.
    pub(crate) fn leases_to_store(&self, topology: &Topology) -> Option<Vec<bool>> {
        let actual: Vec<bool> = self.electorates().map(|(_, uses_leases)| uses_leases).collect();
        (actual != self.implied_leases(topology)).then_some(actual)
    }

    /// Completes a decoded record with the result of [`Voters::leases_to_store`].
    pub(crate) fn with_leases(mut self, stored: Option<Vec<bool>>, topology: &Topology) -> Voters {
        let values = stored.unwrap_or_else(|| self.implied_leases(topology));
        let fields = [&mut self.uses_leases].into_iter().chain(self.next.as_mut().map(|next| &mut next.uses_leases));
        fields.zip(values).for_each(|(field, value)| *field = value);
        self
    }

    fn implied_leases(&self, topology: &Topology) -> Vec<bool> {
        self.sets().map(|set| Layout::of_set(topology, set).implies_leases(topology)).collect()
    }

    /// Returns the current electorate, and the next one if there is any.
    pub fn sets(&self) -> impl Iterator<Item = &BTreeSet<ReplicaId>> {
        self.electorates().map(|(replicas, _)| replicas)
    }

    /// Whether the replica is in either electorate.
    pub fn contains(&self, replica: ReplicaId) -> bool {
        self.sets().any(|set| set.contains(&replica))
    }
}

/// Updates the electorate (the replicas that count towards leases) so that it follows the memberships in `confs`, which
/// the groups' leaders have reported. `running` has the nodes that reported recently, each with its version of meta.
/// The replicas in `gone` have left their groups for good.
pub fn record_voters(
    meta: &mut Meta,
    confs: &BTreeMap<GroupId, Conf>,
    running: &BTreeMap<NodeId, u64>,
    gone: &BTreeSet<ReplicaId>,
) {
    let Some(all) = Voters::of_all(meta) else { return };
    let mut voters = meta.voters.clone().unwrap_or(all);
    let finish = |voters: &mut Voters| {
        let is_acknowledged = |next: &NextVoters| {
            let knows = |node| running.get(&node).is_some_and(|version| *version >= next.since);
            can_replace(meta, voters, next, gone, knows)
        };
        if let Some(next) = voters.next.clone().filter(is_acknowledged) {
            *voters = Voters { current: next.replicas, uses_leases: next.uses_leases, next: None };
        }
    };
    finish(&mut voters);
    let replicas = reported_voters(meta, &voters.current, confs);
    let uses_leases = Layout::of_set(&meta.topology, &replicas).needs_leases(meta);
    let is_new = replicas != voters.current || uses_leases != voters.uses_leases;
    let wanted = is_new.then(|| NextVoters { replicas, uses_leases, since: meta.version() + 1 });
    // A change of the electorate is started, or continued, only if the running nodes can finish it.
    let is_possible = |next: &NextVoters| can_replace(meta, &voters, next, gone, |node| running.contains_key(&node));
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

/// Whether the current electorate of `old` may be dropped once the nodes selected by `is_in` have saved the electorate
/// `new`. Those nodes must keep their leases. The other nodes must be unable to renew theirs or, if `old` uses no
/// leases, unable to run any group.
fn can_replace(
    meta: &Meta,
    old: &Voters,
    new: &NextVoters,
    gone: &BTreeSet<ReplicaId>,
    is_in: impl Fn(NodeId) -> bool + Copy,
) -> bool {
    let of = |replicas, uses_leases| Electorate { layout: Layout::of_set(&meta.topology, replicas), uses_leases };
    match old.uses_leases {
        true => of(&old.current, true).prevails(is_in) && of(&new.replicas, new.uses_leases).prevails(is_in),
        false => !new.uses_leases || !may_gain_quorum(&meta.topology, new, gone, |node| !is_in(node)),
    }
}

/// Whether the nodes of a set could hold half of a group's voters once its moves have gone on. Their learners count too,
/// because a group promotes a learner before meta hears of it.
fn may_gain_quorum(
    topology: &Topology,
    new: &NextVoters,
    gone: &BTreeSet<ReplicaId>,
    is_in: impl Fn(NodeId) -> bool,
) -> bool {
    let has_left = |placed: &Placement| gone.contains(&placed.replica) && !new.replicas.contains(&placed.replica);
    let held = |group: GroupId| topology.of(group).filter(|placed| is_in(placed.node) && !has_left(placed)).count();
    Layout::of_set(topology, &new.replicas).groups.iter().any(|(group, voters)| held(*group) * 2 >= voters.len())
}

/// The electorates (sets of replicas that count towards leases) that are in force: one, or two during a change.
pub(crate) struct Electorates(Vec<Electorate>);

impl Electorates {
    pub(crate) fn of(meta: &Meta, evicted: &BTreeSet<NodeId>) -> Electorates {
        let (topology, remains) = (&meta.topology, |placed: &Placement| !evicted.contains(&placed.node));
        let Some(voters) = &meta.voters else {
            let layout = Layout::of(topology, remains);
            let uses_leases = layout.implies_leases(topology) && meta.active >= Format::V4;
            return Electorates(vec![Electorate { layout, uses_leases }]);
        };
        let of = |(replicas, uses_leases): (&BTreeSet<ReplicaId>, bool)| {
            let layout = Layout::of(topology, |placed| replicas.contains(&placed.replica) && remains(placed));
            Electorate { uses_leases: uses_leases && layout.nodes.len() > SMALL_CLUSTER, layout }
        };
        Electorates(voters.electorates().map(of).collect())
    }

    /// Whether any of the electorates uses leases.
    pub(super) fn use_leases(&self) -> bool {
        self.0.iter().any(|electorate| electorate.uses_leases)
    }

    /// Whether the nodes of a set can renew each other's leases. Where leases are used, two disjoint sets never can.
    pub(crate) fn prevails(&self, is_in: impl Fn(NodeId) -> bool + Copy) -> bool {
        self.0.iter().all(|electorate| electorate.prevails(is_in))
    }

    /// Whether the nodes of a set could renew each other's leases with an older or a newer version of meta.
    pub(super) fn may_prevail(&self, is_in: impl Fn(NodeId) -> bool + Copy) -> bool {
        self.0.iter().any(|electorate| electorate.prevails(is_in))
    }
}

struct Electorate {
    layout: Layout,
    uses_leases: bool,
}

impl Electorate {
    /// A set with a majority of the nodes can renew its leases, unless the remaining nodes hold a majority of every
    /// group. In that case the remaining nodes must keep running, as when the largest of three zones fails.
    fn prevails(&self, is_in: impl Fn(NodeId) -> bool + Copy) -> bool {
        !self.uses_leases
            || self.layout.holds_all(is_in)
            || (is_majority(&self.layout.nodes, is_in) && !self.layout.holds_all(|node| !is_in(node)))
    }
}

/// The nodes that hold the replicas of one electorate.
struct Layout {
    nodes: Vec<NodeId>,
    groups: BTreeMap<GroupId, Vec<NodeId>>,
}

impl Layout {
    fn of(topology: &Topology, counts: impl Fn(&Placement) -> bool) -> Layout {
        let mut groups: BTreeMap<GroupId, Vec<NodeId>> = BTreeMap::new();
        for placed in topology.placed.iter().filter(|placed| counts(placed)) {
            groups.entry(placed.group).or_default().push(placed.node);
        }
        let nodes: BTreeSet<NodeId> = groups.values().flatten().copied().collect();
        Layout { nodes: nodes.into_iter().collect(), groups }
    }

    fn of_set(topology: &Topology, replicas: &BTreeSet<ReplicaId>) -> Layout {
        Layout::of(topology, |placed| replicas.contains(&placed.replica))
    }

    fn holds_all(&self, is_in: impl Fn(NodeId) -> bool + Copy) -> bool {
        self.groups.values().all(|nodes| is_majority(nodes, is_in))
    }

    /// Whether a new electorate with this layout uses leases. It does while any group lacks a voter on one of its nodes,
    /// because a minority of the nodes may then hold that group's quorum, and evicting them needs leases.
    fn needs_leases(&self, meta: &Meta) -> bool {
        let is_partial = self.groups.values().any(|nodes| nodes.len() < self.nodes.len());
        self.implies_leases(&meta.topology) || (is_partial && self.may_add_leases(meta))
    }

    /// Whether the electorate uses leases if meta stores nothing about that.
    fn implies_leases(&self, topology: &Topology) -> bool {
        self.nodes.len() > SMALL_CLUSTER.max(topology.replication.into())
    }

    /// Whether the electorate may use leases although the replication factor does not imply them.
    fn may_add_leases(&self, meta: &Meta) -> bool {
        // Gate: stored use of leases.
        meta.active >= Format::V7 && self.nodes.len() > SMALL_CLUSTER
    }
}
