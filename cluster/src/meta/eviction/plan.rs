//! Decides from the survivors' replicas which groups have lost their quorum, and which replica each continues from.

use super::{Electorates, Eviction, SILENCE, Source, is_majority, names, rebuild_on};
use crate::consensus::{Conf, CopyView, GroupView, Role};
use crate::meta::report::Report;
use crate::meta::{DesiredState, Meta};
use crate::topology::ReplicaStage;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::ids::{GroupId, Index, NodeId, ReplicaId, Term};

const RECOVER: &str = "stop the other nodes, and run commons recover --lost-quorum on one of them";

/// A node's own description of the replicas that it holds. Any node can provide one, with or without a quorum.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Survey {
    pub report: Report,
    /// The newest meta that the node has.
    pub meta: Meta,
    /// The node has lost any replicas below this id.
    pub floor: ReplicaId,
    pub holdings: Vec<Holding>,
    /// The time since each other node was last in contact.
    pub silence: BTreeMap<NodeId, Duration>,
    /// The nodes whose eviction this node has recorded.
    pub evicted: BTreeSet<NodeId>,
}

/// The state of an undamaged replica, as reported in a survey.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holding {
    pub group: GroupId,
    pub replica: ReplicaId,
    /// The term and index of its last entry. Both are 0 before its first snapshot.
    pub last: (Term, Index),
    pub conf: Conf,
    pub leads: bool,
    /// It is sent beside the survey, see [`crate::meta::request::MetaResponse::DetailedSurvey`].
    #[serde(skip)]
    pub details: HoldingDetails,
}

/// The part of a [`Holding`] that format 8 introduced.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldingDetails {
    /// Whether the replica's log has a change of the members that it has not applied.
    pub has_pending_change: bool,
    /// Set if the replica comes from a copy of a data directory (P44).
    pub copy: Option<CopyView>,
}

impl Holding {
    /// Returns `None` for a damaged replica.
    pub fn of(view: &GroupView) -> Option<Holding> {
        let (last, leads) = ((view.last_term, view.last), view.role == Role::Leader);
        let details = HoldingDetails { has_pending_change: view.has_pending_change, copy: view.copy.clone() };
        let holding =
            Holding { group: view.group, replica: view.replica, last, conf: view.conf.clone(), leads, details };
        (view.role != Role::Damaged).then_some(holding)
    }
}

impl Survey {
    /// Returns how much longer the nodes in `lost` must stay silent before this node may record their eviction.
    pub fn wait_for(&self, lost: &BTreeSet<NodeId>) -> Duration {
        let silences = lost.difference(&self.evicted).filter_map(|node| self.silence.get(node));
        silences.map(|silence| SILENCE.saturating_sub(*silence)).max().unwrap_or_default()
    }
}

/// Plans the eviction of the `named` nodes. `surveys` are from all nodes that answered, and `meta` is the newest of theirs.
///
/// Returns `None` if every group can continue, so that the nodes can be removed in the ordinary way. An error says why
/// an eviction is needed but not allowed.
pub fn plan(meta: &Meta, named: &BTreeSet<NodeId>, surveys: &[Survey]) -> Result<Option<Eviction>, String> {
    let evicted: BTreeSet<NodeId> = surveys.iter().flat_map(|survey| survey.evicted.iter().copied()).collect();
    let is_survivor =
        |survey: &&Survey| meta.node(survey.report.node).is_some() && !evicted.contains(&survey.report.node);
    let survivors: BTreeMap<NodeId, &Survey> =
        surveys.iter().filter(is_survivor).map(|survey| (survey.report.node, survey)).collect();
    let Some(first) = survivors.keys().next().copied() else { return Err("this node was removed".into()) };
    if named.iter().all(|node| survivors.contains_key(node)) {
        return Ok(None);
    }
    let lost: BTreeSet<NodeId> = meta.nodes.iter().map(|row| row.node).filter(|n| !survivors.contains_key(n)).collect();
    let groups: Vec<Remains> = meta.topology.all().map(|group| Remains::of(meta, group, &survivors)).collect();
    let stuck = groups.iter().filter(|remains| !remains.can_continue());
    let rebuilt: BTreeMap<GroupId, Source> = stuck.map(|remains| (remains.group, remains.source(first))).collect();
    let electorates = Electorates::of(meta, &BTreeSet::new());
    if rebuilt.is_empty() && lost.is_disjoint(&evicted) && electorates.prevails(|node| !lost.contains(&node)) {
        return Ok(None);
    }
    // Nodes that cannot renew their leases have stopped. Any others must be shown to hold no quorum.
    if electorates.may_prevail(|node| lost.contains(&node)) {
        let obstacle = if groups.iter().any(|remains| remains.has_quorum_on(meta, &lost)) {
            Some("the unreachable nodes could continue alone")
        } else if !groups.iter().all(|remains| remains.is_settled(meta)) {
            Some("replicas were being moved, and the unreachable nodes may have finished that and continued alone")
        } else {
            None
        };
        if let Some(obstacle) = obstacle {
            return Err(format!(
                "{} cannot be removed safely, because {obstacle}. Start the nodes that are down. If they are lost for \
                 good, {RECOVER}",
                names(&lost, ", ")
            ));
        }
    }
    check_named(meta, named, &lost, &evicted)?;
    Ok(Some(Eviction { lost, rebuilt, earlier: meta.rebuilds.clone() }))
}

/// Returns the advice on how to continue without the nodes that have not answered, or `None` if no group needs them. It
/// comes from a dry run, so the command that it names is accepted.
pub fn remedy(meta: &Meta, surveys: &[Survey]) -> Option<String> {
    let is_silent = |node: &NodeId| surveys.iter().all(|survey| survey.report.node != *node);
    let silent: BTreeSet<NodeId> = meta.nodes.iter().map(|row| row.node).filter(is_silent).collect();
    let Ok(planned) = plan(meta, &silent, surveys) else { return Some(RECOVER.into()) };
    let eviction = planned?;
    let command = format!("commons remove {} --force", names(&eviction.lost, " "));
    let emptied: Vec<String> = eviction.emptied(meta).map(|group| group.0.to_string()).collect();
    Some(match emptied.is_empty() {
        true => command,
        false => {
            format!("restore a backup, or give up all rows of groups {}: {command} --allow-empty", emptied.join(", "))
        }
    })
}

/// Checks that the operator has named exactly the nodes that are down.
fn check_named(
    meta: &Meta,
    named: &BTreeSet<NodeId>,
    lost: &BTreeSet<NodeId>,
    evicted: &BTreeSet<NodeId>,
) -> Result<(), String> {
    if let Some(running) = named.iter().find(|node| !lost.contains(node) && !meta.removed.contains(node)) {
        return Err(format!(
            "{running} is running, and the cluster needs it to regain its quorum. Remove it afterwards"
        ));
    }
    let is_given_up = |node: &&NodeId| {
        named.contains(node) || evicted.contains(node) || meta.duties.get(node) == Some(&DesiredState::Leave)
    };
    let unnamed = names(lost.iter().filter(|node| !is_given_up(node)), ", ");
    match unnamed.is_empty() {
        true => Ok(()),
        false => Err(format!(
            "the cluster has lost a quorum, and more nodes are down than were named: {unnamed}. Nothing was changed. \
             Start the nodes that can be started, which loses no data. If all of them are lost for good: commons remove {} --force",
            names(lost, " ")
        )),
    }
}

/// The surviving replicas of one group.
struct Remains<'a> {
    group: GroupId,
    replicas: Vec<(NodeId, &'a Holding)>,
    /// A survivor is still carrying out an earlier rebuild.
    is_rebuilding: bool,
}

impl<'a> Remains<'a> {
    fn of(meta: &Meta, group: GroupId, survivors: &BTreeMap<NodeId, &'a Survey>) -> Remains<'a> {
        // A replica that meta has dropped is about to be deleted, so it does not count.
        let held = meta.topology.of(group).filter_map(|placed| {
            let holdings = &survivors.get(&placed.node).copied()?.holdings;
            Some((placed.node, holdings.iter().find(|holding| holding.replica == placed.replica)?))
        });
        let replicas: Vec<_> = held.collect();
        let mut rebuilds = survivors.iter().filter_map(|(node, survey)| rebuild_on(meta, group, *node, survey.floor));
        let is_rebuilding = rebuilds.any(|rebuild| replicas.iter().all(|(_, held)| held.replica != rebuild.into));
        Remains { group, replicas, is_rebuilding }
    }

    /// Whether a surviving replica leads a quorum of survivors, or could win an election among them.
    fn can_continue(&self) -> bool {
        let can_lead = |candidate: &Holding| {
            // The surveys are not simultaneous, so the followers of a working leader can appear to be ahead of it.
            let follows = |held: &Holding| candidate.leads || held.last <= candidate.last;
            let may_vote = |copy: &CopyView| {
                copy.waits_for.iter().all(|member| self.replicas.iter().any(|(_, held)| held.replica == *member))
                    && (candidate.leads || copy.needs <= candidate.last)
            };
            let is_supporter = |held: &Holding| follows(held) && held.details.copy.as_ref().is_none_or(may_vote);
            let supports = |voter| self.replicas.iter().any(|(_, held)| held.replica == voter && is_supporter(held));
            candidate.conf.votes(candidate.replica) && is_quorum(&candidate.conf, supports)
        };
        self.is_rebuilding || self.replicas.iter().any(|(_, held)| can_lead(held))
    }

    fn with_rows(&self) -> impl Iterator<Item = (NodeId, &'a Holding)> {
        self.replicas.iter().copied().filter(|(_, held)| held.last.1 > Index(0))
    }

    /// Chooses the newest log, as an election would. It contains every entry that any survivor knows to be committed.
    fn source(&self, fallback: NodeId) -> Source {
        match self.with_rows().max_by_key(|(node, held)| (held.last, Reverse(*node))) {
            Some((node, held)) => Source { node, replica: Some(held.replica), last: held.last },
            None => Source { node: fallback, replica: None, last: (Term(0), Index(0)) },
        }
    }

    /// Whether most of the group's replicas are on `nodes`.
    fn has_quorum_on(&self, meta: &Meta, nodes: &BTreeSet<NodeId>) -> bool {
        let holders: Vec<NodeId> = meta.topology.of(self.group).map(|placed| placed.node).collect();
        is_majority(&holders, |node| nodes.contains(&node))
    }

    /// Whether the group has no unfinished move: its voters are the replicas that meta lists, and no survivor has
    /// accepted a change of them. A minority cannot change them afterwards, however old the survivors' meta is.
    fn is_settled(&self, meta: &Meta) -> bool {
        let placed = Conf::of_voters(meta.topology.of(self.group).map(|placed| placed.replica));
        meta.topology.of(self.group).all(|placed| placed.stage == ReplicaStage::Active)
            && self.with_rows().next().is_some()
            && self.replicas.iter().all(|(_, held)| held.conf == placed && !held.details.has_pending_change)
    }
}

fn is_quorum(conf: &Conf, is_in: impl Fn(ReplicaId) -> bool + Copy) -> bool {
    is_majority(&conf.voters, is_in) && (conf.voters_outgoing.is_empty() || is_majority(&conf.voters_outgoing, is_in))
}
