//! The placement controller makes the meta leader's decisions: which nodes may join, where replicas go, when a removed
//! replica may be deleted, and which node should lead each group.
//!
//! Changes to meta are plain functions, which the caller runs through [`super::update()`]. The nodes' reports are kept
//! only in memory, in [`PlacementController`], because a new leader receives them all again within a second.

mod observed;
mod replacement;

pub use super::planning::plan;
pub use observed::Observed;
pub use replacement::{Replacement, Shortage};

use super::absence::Absence;
use super::differences::{self, Difference};
use super::planning::active_placement;
use super::report::{GroupReport, Report};
use super::request::{AgedReport, Directives, Overview};
use super::{DesiredState, Meta, MigrationProgress, NodeRow, desired_state};
use crate::consensus::Conf;
use crate::exclusions::Exclusion;
use crate::placement::leaders;
use crate::topology::ReplicaStage;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::ids::{GroupId, Index, NodeId, ReplicaId, Term};
use wire::{Format, Formats};

/// Reports older than this are ignored when deciding which nodes may lead and which disks are full.
const REPORT_MAX_AGE: Duration = Duration::from_secs(2);
/// Leaders are rebalanced only after they have been stable this long, so that a restarted node can catch up first.
const REBALANCE_DELAY: Duration = Duration::from_secs(3);

/// Allocates the id of a new node. Ids are never reused.
pub fn join(meta: &mut Meta, formats: Formats) -> Result<NodeId, String> {
    check_formats(meta, formats)?;
    let node = meta.topology.next_node;
    meta.topology.next_node = NodeId(node.0 + 1);
    Ok(node)
}

/// Checks that a node supports the cluster's active format.
fn check_formats(meta: &Meta, formats: Formats) -> Result<(), String> {
    let active = meta.active;
    match formats.mismatch_advice(active) {
        Some(why) => Err(format!("this cluster uses {active}, but the node's binary supports {formats}: {why}")),
        None => Ok(()),
    }
}

/// Raises the active format to the newest one that every node supports, and begins the migration if one is needed.
fn raise_active_format(meta: &mut Meta) {
    let all = meta.nodes.iter().map(|row| row.formats.newest).min();
    if meta.active < Format::V5 && all >= Some(Format::V6) {
        meta.founded = Some(meta.active);
        // The earlier release did not record whether the operator saved the secret after a rotation.
        meta.backup_health.unsaved_secret = meta.rotation.as_ref().map(|rotation| rotation.to.to_string());
    }
    // Gate: the start of the migration.
    if meta.active < Format::V8 && all >= Some(Format::V8) {
        meta.migration = Some(MigrationProgress { from: meta.active, ..MigrationProgress::default() });
    }
    meta.active = meta.active.max(all.unwrap_or_default());
}

/// Registers a new incarnation of a node. An old incarnation is rejected, because its data directory must be a copy or
/// a restored backup.
pub fn register(meta: &mut Meta, row: NodeRow) -> Result<(), String> {
    if meta.removed.contains(&row.node) {
        return Err(desired_state::removed(row.node));
    }
    if row.node >= meta.topology.next_node {
        return Err(format!("{} has never joined this cluster", row.node));
    }
    check_formats(meta, row.formats)?;
    match meta.nodes.iter_mut().find(|known| known.node == row.node) {
        Some(known) if *known == row => {}
        Some(known) if known.incarnation >= row.incarnation => {
            return Err(format!(
                "{} was started {} times but this data directory records {}: it is a copy or an old backup of \
                 that node's directory. Start the newer one, or join with an empty directory as a new node",
                row.node, known.incarnation.0, row.incarnation.0
            ));
        }
        Some(known) => *known = row,
        None => {
            replace_former_self(meta, &row);
            meta.nodes.push(row);
            meta.nodes.sort_unstable_by_key(|row| row.node);
        }
    }
    Ok(())
}

/// Returns whether registering `row` would remove a member, because it is a new node at that member's address. The
/// caller must then know that the address leads to the new node.
pub fn replaces_member(meta: &Meta, row: &NodeRow) -> bool {
    meta.node(row.node).is_none() && meta.nodes.iter().any(|member| has_address_of(member, row))
}

fn has_address_of(member: &NodeRow, new: &NodeRow) -> bool {
    !member.listen.is_empty() && member.listen == new.listen
}

/// Starts the removal of any node that is registered at the same address as the node `new`. A new node at an old
/// address means that the machine's disk was replaced.
fn replace_former_self(meta: &mut Meta, new: &NodeRow) {
    for former in meta.nodes.iter().filter(|member| has_address_of(member, new)) {
        meta.duties.insert(former.node, DesiredState::Leave);
        if meta.active >= Format::V4 {
            meta.absent.entry(former.node).or_insert(Absence::Down);
        }
    }
}

/// Handles the loss of a node's data: all its replicas are retired, and replacements are placed.
pub fn lost(meta: &mut Meta, node: NodeId) -> Result<(), String> {
    if meta.removed.contains(&node) {
        return Err(desired_state::removed(node));
    }
    let held: Vec<ReplicaId> = meta.topology.placed.iter().filter(|it| it.node == node).map(|it| it.replica).collect();
    held.into_iter().for_each(|replica| meta.topology.retire(replica));
    meta.absent.remove(&node);
    plan(meta)
}

/// Drops from the topology the replicas that have left their groups and no longer count towards the quorum for node
/// leases (P29). Their nodes may then delete them.
pub fn forget(meta: &mut Meta, gone: &BTreeSet<ReplicaId>) -> Result<(), String> {
    let is_needed =
        |replica| !gone.contains(&replica) || meta.voters.as_ref().is_some_and(|voters| voters.contains(replica));
    meta.topology.placed.retain(|placed| placed.stage == ReplicaStage::Active || is_needed(placed.replica));
    Ok(())
}

/// The meta leader's in-memory view of the cluster, built from the nodes' reports.
///
/// All times are readings of one monotonic clock, which the caller supplies.
#[derive(Default)]
pub struct PlacementController {
    /// The latest report of each node.
    reports: BTreeMap<NodeId, ReceivedReport>,
    /// For each leaving replica that is no longer in its group's membership, the log position that proves it.
    removal_points: BTreeMap<ReplicaId, RemovalPoint>,
    /// For each leaving replica, the version of meta at which this controller first saw it leaving.
    leaving_since: BTreeMap<ReplicaId, u64>,
    /// For each node that has never reported, the time at which this controller first noticed that.
    missed_since: BTreeMap<NodeId, Duration>,
    stable_leaders: StableLeaders,
    /// Until when the active format stays, because a node that knows no newer one is being removed.
    keep_format_until: Duration,
    /// `None` until the first report arrives.
    reporting: Option<ReportingPeriod>,
}

/// A node's report and the time at which it arrived.
struct ReceivedReport {
    at: Duration,
    report: Report,
}

impl ReceivedReport {
    fn is_fresh(&self, now: Duration) -> bool {
        is_fresh(self.at, now)
    }
}

/// The end of a leader's log when that leader first reported a membership without the leaving replica.
#[derive(Clone, Copy)]
struct RemovalPoint {
    term: Term,
    index: Index,
}

/// The node that leads each group, and the time at which that last changed.
#[derive(Default)]
struct StableLeaders {
    leaders: BTreeMap<GroupId, NodeId>,
    since: Duration,
}

/// A period in which reports arrived without a gap longer than [`REPORT_MAX_AGE`].
#[derive(Clone, Copy)]
struct ReportingPeriod {
    first_at: Duration,
    last_at: Duration,
}

/// What the leader of a group last reported.
struct LeaderReport {
    /// The version of meta that the leader's node had.
    meta_version: u64,
    replica: GroupReport,
    conf: Conf,
}

fn is_fresh(at: Duration, now: Duration) -> bool {
    now.saturating_sub(at) <= REPORT_MAX_AGE
}

impl PlacementController {
    /// Records a node's report and returns the directives for that node.
    pub fn record_report(&mut self, report: Report, meta: &Meta, now: Duration) -> Directives {
        let (node, leads) = (report.node, led_groups(&report));
        let ongoing = self.reporting.filter(|period| is_fresh(period.last_at, now));
        let first_at = ongoing.map_or(now, |period| period.first_at);
        self.reporting = Some(ReportingPeriod { first_at, last_at: now });
        self.reports.insert(node, ReceivedReport { at: now, report });
        let current = self.leaders(now);
        if current != self.stable_leaders.leaders {
            self.stable_leaders = StableLeaders { leaders: current.clone(), since: now };
        }
        let mut directives = Directives { version: meta.version(), hand_over: Vec::new(), full: self.full_nodes(now) };
        if now < self.stable_leaders.since + REBALANCE_DELAY {
            return directives;
        }
        let mut plan = active_placement(meta);
        // A leader computes all writes and snapshots from its own rows, so it would pass wrong rows on.
        for (placed, _) in differences::all(meta).filter(|(_, how)| *how == Difference::Minority) {
            plan.entry(placed.group).or_default().retain(|node| *node != placed.node);
        }
        let excluded = plan.values().flatten().filter(|node| !self.may_lead(meta, **node, now)).copied().collect();
        let mut wanted = BTreeMap::new();
        for groups in meta.balanced_groups() {
            let placed = groups.iter().filter_map(|group| plan.remove_entry(group)).collect();
            wanted.extend(leaders(&placed, &current, &excluded));
        }
        directives.hand_over.extend(leads.into_iter().filter_map(|group| {
            let to = wanted.get(&group).filter(|to| **to != node && self.may_lead(meta, **to, now))?;
            let replica =
                meta.topology.of(group).find(|placed| placed.node == *to && placed.stage == ReplicaStage::Active)?;
            Some((group, replica.replica))
        }));
        directives
    }

    /// Returns the leaving replicas that are safe to delete: a quorum of their group's new membership has flushed
    /// their removal (Raft §4).
    fn gone(&mut self, meta: &Meta) -> BTreeSet<ReplicaId> {
        self.reports.retain(|node, _| meta.nodes.iter().any(|row| row.node == *node));
        let leaving = meta.topology.placed.iter().filter(|placed| placed.stage == ReplicaStage::Leaving);
        let mut gone = BTreeSet::new();
        self.leaving_since.retain(|replica, _| leaving.clone().any(|placed| placed.replica == *replica));
        self.removal_points.retain(|replica, _| self.leaving_since.contains_key(replica));
        for placed in leaving {
            let leaving_since = *self.leaving_since.entry(placed.replica).or_insert(meta.version());
            let Some(LeaderReport { meta_version, replica: leader, conf }) = self.leader_of(placed.group) else {
                continue;
            };
            // A leader that does not know yet that the replica is leaving may still add it and make it a voter.
            if meta_version < leaving_since {
                continue;
            }
            if conf.contains(placed.replica) || !conf.voters_outgoing.is_empty() {
                self.removal_points.remove(&placed.replica);
                continue;
            }
            // A removal point holds for one term only. A new leader may have truncated its predecessor's log, and an
            // idle group would then never reach the old index again.
            let known = self.removal_points.get(&placed.replica).filter(|point| point.term == leader.term);
            let point = known.copied().unwrap_or(RemovalPoint { term: leader.term, index: leader.last });
            self.removal_points.insert(placed.replica, point);
            if leader.applied < point.index {
                // A change that the leader proposed before it knew of the removal may not be applied yet.
                continue;
            }
            let has_flushed =
                |voter: &&ReplicaId| self.flushed(placed.group, **voter).is_some_and(|index| index >= point.index);
            if conf.voters.iter().filter(has_flushed).count() > conf.voters.len() / 2 {
                gone.insert(placed.replica);
            }
        }
        gone
    }

    /// Returns the nodes that have stopped reporting. A node is due to be replaced after it has been absent for
    /// `replace_after`. That timer restarts with each new meta leader.
    fn absent(&mut self, meta: &Meta, now: Duration, replace_after: Duration) -> BTreeMap<NodeId, Absence> {
        // If no node reports at all, the fault is more likely in this node than in the others.
        let Some(period) = self.reporting.filter(|period| is_fresh(period.last_at, now)) else {
            return meta.absent.clone();
        };
        self.missed_since.retain(|node, _| meta.node(*node).is_some());
        let mut absent = BTreeMap::new();
        for node in meta.nodes.iter().map(|row| row.node) {
            let since = match self.reports.get(&node) {
                Some(latest) if latest.is_fresh(now) => continue,
                Some(latest) => latest.at,
                None => *self.missed_since.entry(node).or_insert(now),
            };
            let silence = now.saturating_sub(since.max(period.first_at));
            if silence > REPORT_MAX_AGE.max(replace_after) {
                absent.insert(node, Absence::Replaced);
            } else if silence > REPORT_MAX_AGE || meta.absent.contains_key(&node) {
                absent.insert(node, Absence::Down);
            }
        }
        absent
    }

    /// Whether every node has either reported recently or had enough time to report. A new meta leader starts without
    /// reports.
    pub fn has_enough_reports(&self, meta: &Meta, now: Duration) -> bool {
        let Some(ReportingPeriod { first_at, last_at }) = self.reporting else { return false };
        let all = meta.nodes.iter().all(|row| self.reports.get(&row.node).is_some_and(|latest| latest.is_fresh(now)));
        all || (is_fresh(last_at, now) && now.saturating_sub(first_at) >= REPORT_MAX_AGE)
    }

    /// Returns meta and the latest report of each node, for display to an operator.
    pub fn overview(&self, meta: &Meta, leader: NodeId, now: Duration) -> Overview {
        // A report from an earlier leadership of this node would overstate how long its sender has been silent.
        let since = self.reporting.map_or(Duration::ZERO, |period| period.first_at);
        let reports = self.reports.values().filter(|latest| latest.at >= since).map(|latest| AgedReport {
            age_ms: u64::try_from(now.saturating_sub(latest.at).as_millis()).unwrap_or(u64::MAX),
            report: latest.report.clone(),
        });
        Overview { meta: meta.clone(), leader, heard: reports.collect() }
    }

    fn fresh_reports(&self, now: Duration) -> impl Iterator<Item = &Report> {
        self.reports.values().filter(move |latest| latest.is_fresh(now)).map(|latest| &latest.report)
    }

    /// Returns the nodes that recently reported a full disk.
    fn full_nodes(&self, now: Duration) -> Vec<NodeId> {
        let full = self.fresh_reports(now).filter(|report| report.yields.contains(&Exclusion::Full));
        full.map(|report| report.node).collect()
    }

    /// A node may lead if it reported recently, gave no reason not to lead (such as a slow disk), and is not being
    /// drained or removed.
    fn may_lead(&self, meta: &Meta, node: NodeId, now: Duration) -> bool {
        let able = |latest: &ReceivedReport| latest.is_fresh(now) && latest.report.yields.is_empty();
        self.reports.get(&node).is_some_and(able) && !meta.duties.contains_key(&node)
    }

    fn leaders(&self, now: Duration) -> BTreeMap<GroupId, NodeId> {
        let reports = self.fresh_reports(now);
        reports.flat_map(|report| led_groups(report).into_iter().map(|group| (group, report.node))).collect()
    }

    /// Returns the report of the replica that leads `group` in the highest term.
    fn leader_of(&self, group: GroupId) -> Option<LeaderReport> {
        let nodes = self.reports.values().map(|latest| &latest.report);
        let all = nodes.flat_map(|node| node.groups.iter().map(|report| (node.version, report)));
        let leaders = all.filter(|(_, report)| report.group == group && report.leads.is_some());
        let (meta_version, leader) = leaders.max_by_key(|(_, report)| report.term)?;
        Some(LeaderReport { meta_version, replica: leader.clone(), conf: leader.leads.clone()? })
    }

    fn flushed(&self, group: GroupId, replica: ReplicaId) -> Option<Index> {
        let mut all = self.reports.values().flat_map(|latest| &latest.report.groups);
        all.find(|report| report.group == group && report.replica == replica).map(|report| report.flushed)
    }
}

fn led_groups(report: &Report) -> Vec<GroupId> {
    report.groups.iter().filter(|group| group.leads.is_some()).map(|group| group.group).collect()
}

#[cfg(test)]
mod tests;
