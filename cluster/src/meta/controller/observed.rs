//! One round of the placement controller: what it concludes from the nodes' reports, and how that changes meta.

use super::{PlacementController, raise_active_format, reconcile};
use crate::consensus::Conf;
use crate::meta::absence::{self, Absence};
use crate::meta::differences::Difference;
use crate::meta::eviction::record_voters;
use crate::meta::report::{GroupReport, Report};
use crate::meta::{DesiredState, Meta, NodeRow};
use crate::topology::{Placement, ReplicaStage};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::ids::{GroupId, Index, NodeId, ReplicaId};

/// How long a removed node has to learn of its removal, before a newer format keeps it from connecting.
const REMOVAL_NOTICE: Duration = Duration::from_secs(5);

/// The controller's conclusions from the reports at one point in time.
pub struct Observed {
    /// The nodes that have stopped reporting.
    pub absent: BTreeMap<NodeId, Absence>,
    /// The new stages of the replicas whose moves are cancelled.
    pub cancelled: BTreeMap<ReplicaId, ReplicaStage>,
    /// The version of meta from which `cancelled` was computed.
    version: u64,
    /// The leaving replicas that are safe to delete.
    gone: BTreeSet<ReplicaId>,
    /// The membership of each group that has a leader.
    confs: BTreeMap<GroupId, Conf>,
    /// The nodes that reported recently, each with its version of meta.
    running: BTreeMap<NodeId, u64>,
    may_raise_format: bool,
}

impl PlacementController {
    /// Draws the conclusions from the reports so far. A node is replaced after it has been down for `replace_after`.
    pub fn observe(&mut self, meta: &Meta, now: Duration, replace_after: Duration) -> Observed {
        let (gone, absent) = (self.gone(meta), self.absent(meta, now, replace_after));
        let reports: BTreeMap<NodeId, &Report> = self.fresh_reports(now).map(|report| (report.node, report)).collect();
        let replicas = reports.values().flat_map(|report| &report.groups);
        let mut leaders: Vec<&GroupReport> = replicas.filter(|replica| replica.leads.is_some()).collect();
        // If two replicas claim to lead one group, sorting makes the one with the higher term overwrite the other in
        // `confs`.
        leaders.sort_by_key(|leader| leader.term);
        let confs: BTreeMap<GroupId, Conf> =
            leaders.into_iter().filter_map(|leader| Some((leader.group, leader.leads.clone()?))).collect();
        let cancel = |(group, conf): (&GroupId, &Conf)| cancel_moves(meta, *group, conf, &absent, &reports);
        let cancelled = confs.iter().flat_map(cancel).collect();
        let running = reports.values().map(|report| (report.node, report.version)).collect();
        let is_leaving = |row: &NodeRow| meta.duties.get(&row.node) == Some(&DesiredState::Leave);
        if meta.nodes.iter().any(|row| row.formats.newest == meta.active && is_leaving(row)) {
            self.keep_format_until = now + REMOVAL_NOTICE;
        }
        let may_raise_format = now >= self.keep_format_until;
        Observed { absent, cancelled, version: meta.version(), gone, confs, running, may_raise_format }
    }
}

impl Observed {
    /// Records the conclusions in meta, and brings the placement in line with them.
    pub fn apply(&self, meta: &mut Meta) -> Result<(), String> {
        absence::record(meta, &self.absent);
        record_voters(meta, &self.confs, &self.running, &self.gone);
        if meta.version() == self.version {
            for placed in &mut meta.topology.placed {
                placed.stage = self.cancelled.get(&placed.replica).copied().unwrap_or(placed.stage);
            }
        }
        if self.may_raise_format {
            raise_active_format(meta);
        }
        reconcile(meta, &self.gone)
    }
}

/// Cancels a group's moves to nodes that are down and accept no more replicas, and returns the new stages.
///
/// Ordinary placement cannot undo such a move if the plan puts the replica back on its original node. It would wait for
/// the old replica to be removed, and that removal waits for the learner on the dead node. So the old replica is kept
/// if it still votes. The group then never has fewer voters, and nothing is copied.
fn cancel_moves(
    meta: &Meta,
    group: GroupId,
    conf: &Conf,
    absent: &BTreeMap<NodeId, Absence>,
    reports: &BTreeMap<NodeId, &Report>,
) -> Vec<(ReplicaId, ReplicaStage)> {
    let placed = || meta.topology.of(group);
    // Ignore reports for an older version of meta. They may have been sent before the node lost its disk, or before the
    // leader learned of the move.
    let current_report = |node| reports.get(&node).filter(|report| report.version == meta.version());
    let is_known = |placed: &Placement| absent.contains_key(&placed.node) || current_report(placed.node).is_some();
    if !conf.voters_outgoing.is_empty() || !placed().all(is_known) {
        return Vec::new();
    }
    let can_stay = |old: &&Placement| {
        let is_intact = |replica: &GroupReport| replica.replica == old.replica && replica.applied > Index(0);
        conf.votes(old.replica)
            && meta.differences.get(&old.replica) != Some(&Difference::Minority)
            && meta.takes_replicas(old.node)
            && placed().filter(|other| other.node == old.node).all(|other| other.stage == ReplicaStage::Leaving)
            && current_report(old.node).is_some_and(|report| report.groups.iter().any(is_intact))
    };
    let is_dead = |new: &&Placement| {
        new.stage == ReplicaStage::Active && absent.contains_key(&new.node) && !meta.takes_replicas(new.node)
    };
    let dead_learners = placed().filter(is_dead).filter(|new| !conf.votes(new.replica)).count();
    // Only a replica that stays can remove the others, so a group without one keeps all that it can.
    let has_successor = placed().any(|new| new.stage == ReplicaStage::Active && !is_dead(&new));
    let needed = if has_successor { dead_learners } else { usize::MAX };
    let staying = placed().filter(can_stay).take(needed).map(|old| (old.replica, ReplicaStage::Active));
    placed().filter(is_dead).map(|new| (new.replica, ReplicaStage::Leaving)).chain(staying).collect()
}
