//! One round of the placement controller: what it concludes from the nodes' reports, and how that changes meta.

use super::{PlacementController, forget, plan, raise_active_format};
use crate::consensus::Conf;
use crate::meta::absence::{self, Absence};
use crate::meta::eviction::record_voters;
use crate::meta::report::{GroupReport, Report};
use crate::meta::{DesiredState, Meta, NodeRow, desired_state, retirement};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::ids::{GroupId, NodeId, ReplicaId};

/// How long a removed node has to learn of its removal, before a newer format keeps it from connecting.
const REMOVAL_NOTICE: Duration = Duration::from_secs(5);

/// The controller's conclusions from the reports at one point in time.
pub struct Observed {
    /// The nodes that have stopped reporting.
    pub absent: BTreeMap<NodeId, Absence>,
    /// The leaving replicas that are safe to delete.
    gone: BTreeSet<ReplicaId>,
    /// The report of each group's leader.
    leaders: BTreeMap<GroupId, GroupReport>,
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
        // If two replicas claim to lead one group, sorting makes the one with the higher term overwrite the other.
        leaders.sort_by_key(|leader| leader.term);
        let leaders = leaders.into_iter().map(|leader| (leader.group, leader.clone())).collect();
        let running = reports.values().map(|report| (report.node, report.version)).collect();
        let is_leaving = |row: &NodeRow| meta.duties.get(&row.node) == Some(&DesiredState::Leave);
        if meta.nodes.iter().any(|row| row.formats.newest == meta.active && is_leaving(row)) {
            self.keep_format_until = now + REMOVAL_NOTICE;
        }
        let may_raise_format = now >= self.keep_format_until;
        Observed { absent, gone, leaders, running, may_raise_format }
    }
}

impl Observed {
    /// Records the conclusions in meta, and brings the placement in line with them.
    pub fn apply(&self, meta: &mut Meta) -> Result<(), String> {
        absence::record(meta, &self.absent);
        let confs: BTreeMap<GroupId, Conf> =
            self.leaders.iter().filter_map(|(group, leader)| Some((*group, leader.leads.clone()?))).collect();
        record_voters(meta, &confs, &self.running, &self.gone);
        if self.may_raise_format {
            raise_active_format(meta);
        }
        forget(meta, &self.gone)?;
        desired_state::retire(meta);
        plan(meta)?;
        retirement::retire(meta, &self.leaders);
        Ok(())
    }
}
