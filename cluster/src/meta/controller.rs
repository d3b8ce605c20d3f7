//! What the leader of meta decides: who joins, what is placed where, what has left for good, who should lead.
//!
//! Changes of meta are plain functions over it, run by [`super::amend`]; what nodes report is kept in memory alone, for the
//! next leader hears it all again within a second.

use super::request::{AgedReport, Directives, GroupReport, Overview, Report};
use super::{Meta, NodeRow, desired_state};
use crate::consensus::Conf;
use crate::placement::{NodeSpec, Plan, leaders, place};
use crate::runtime::Exclusion;
use crate::topology::{Placement, ReplicaStage};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::Formats;
use wire::ids::{GroupId, Index, NodeId, ReplicaId, Term};

/// A report older than this says nothing about now.
const REPORT_MAX_AGE: Duration = Duration::from_secs(2);
/// Leaders are handed around only once nothing has changed for so long: a node that just came back has not caught up.
const REBALANCE_DELAY: Duration = Duration::from_secs(3);

/// A new node's number, used once.
pub fn join(meta: &mut Meta, formats: Formats) -> Result<NodeId, String> {
    check_formats(meta, formats)?;
    let node = meta.topology.next_node;
    meta.topology.next_node = NodeId(node.0 + 1);
    Ok(node)
}

/// Whoever is let in reads what all others write.
fn check_formats(meta: &Meta, formats: Formats) -> Result<(), String> {
    let active = meta.active;
    match formats.amiss(active) {
        Some(why) => Err(format!("this cluster works in {active}, and the program here knows {formats}: {why}")),
        None => Ok(()),
    }
}

/// The newest that every node knows is what is written from now on.
fn raise_active_format(meta: &mut Meta) {
    let all = meta.nodes.iter().map(|row| row.formats.newest).min();
    meta.active = meta.active.max(all.unwrap_or_default());
}

/// A node in a new life. An older life is refused: its folder is a copy, or was put back from a backup.
pub fn register(meta: &mut Meta, row: NodeRow) -> Result<(), String> {
    if meta.removed.contains(&row.node) {
        return Err(desired_state::removed(row.node));
    }
    if row.node >= meta.topology.next_node {
        return Err(format!("{} was never let into this cluster", row.node));
    }
    check_formats(meta, row.formats)?;
    match meta.nodes.iter_mut().find(|known| known.node == row.node) {
        Some(known) if *known == row => {}
        Some(known) if known.incarnation >= row.incarnation => {
            return Err(format!(
                "{} was started {} times and this folder knows of {}: it is a copy or an old backup of that node's folder. \
                 Start the newer one, or join with an empty folder as a new node",
                row.node, known.incarnation.0, row.incarnation.0
            ));
        }
        Some(known) => *known = row,
        None => {
            meta.nodes.push(row);
            meta.nodes.sort_unstable_by_key(|row| row.node);
        }
    }
    Ok(())
}

/// Everything that node had is gone: its replicas leave, and others come in their place.
pub fn lost(meta: &mut Meta, node: NodeId) -> Result<(), String> {
    if meta.removed.contains(&node) {
        return Err(desired_state::removed(node));
    }
    for placed in meta.topology.placed.iter_mut().filter(|placed| placed.node == node) {
        placed.stage = ReplicaStage::Leaving;
    }
    apply_plan(meta, Some(node))
}

/// Places what is missing; what is too much leaves.
pub fn plan(meta: &mut Meta) -> Result<(), String> {
    apply_plan(meta, None)
}

/// `empty`: a node that has nothing any more, whatever is still leaving there.
fn apply_plan(meta: &mut Meta, empty: Option<NodeId>) -> Result<(), String> {
    let groups: Vec<GroupId> = meta.topology.all().collect();
    let wanted = place(&node_specs(meta), &groups, meta.topology.replication.into(), &active_placement(meta));
    for (group, nodes) in wanted {
        let active: Vec<Placement> =
            meta.topology.of(group).filter(|p| p.stage == ReplicaStage::Active).copied().collect();
        let leaving: BTreeSet<NodeId> =
            meta.topology.of(group).filter(|p| p.stage == ReplicaStage::Leaving).map(|p| p.node).collect();
        let comes = |node: &&NodeId| !active.iter().any(|p| p.node == **node);
        // A node has one replica of a group. A new one waits for the old one's end, the old one for somebody to take its
        // vote: placed there now, they would wait for each other.
        let (waits, free): (Vec<&NodeId>, Vec<&NodeId>) =
            nodes.iter().filter(comes).partition(|node| leaving.contains(node) && Some(**node) != empty);
        // Leavers go only once one that stays can lead: if the last of those was lost, its node stands in, wanted or not.
        let stand_in = empty.as_ref().filter(|_| active.is_empty() && free.is_empty() && !waits.is_empty());
        free.into_iter().chain(stand_in).for_each(|node| _ = meta.topology.place(group, *node));
        if !waits.is_empty() {
            continue;
        }
        for placed in meta.topology.placed.iter_mut().filter(|p| p.group == group && !nodes.contains(&p.node)) {
            placed.stage = ReplicaStage::Leaving;
        }
    }
    Ok(())
}

/// The nodes as placement sees them.
pub fn node_specs(meta: &Meta) -> Vec<NodeSpec> {
    let spec = |row: &NodeRow| NodeSpec {
        node: row.node,
        zone: row.zone.clone(),
        weight: row.weight,
        takes: !meta.duties.contains_key(&row.node),
    };
    meta.nodes.iter().map(spec).collect()
}

fn active_placement(meta: &Meta) -> Plan {
    let mut plan = Plan::new();
    for placed in meta.topology.placed.iter().filter(|placed| placed.stage == ReplicaStage::Active) {
        plan.entry(placed.group).or_default().push(placed.node);
    }
    plan.values_mut().for_each(|nodes| nodes.sort_unstable());
    plan
}

/// What is to be done now and then, whatever happens: what has left is forgotten, nodes that were to leave and hold nothing
/// are nodes no more, what is missing is placed, and what all nodes know is used.
pub fn reconcile(meta: &mut Meta, gone: &BTreeSet<ReplicaId>) -> Result<(), String> {
    forget(meta, gone)?;
    desired_state::retire(meta);
    raise_active_format(meta);
    plan(meta)
}

/// Drops replicas that have left their groups: their nodes may delete them.
pub fn forget(meta: &mut Meta, gone: &BTreeSet<ReplicaId>) -> Result<(), String> {
    meta.topology.placed.retain(|placed| placed.stage == ReplicaStage::Active || !gone.contains(&placed.replica));
    Ok(())
}

/// What the nodes last said.
#[derive(Default)]
pub struct PlacementController {
    heard: BTreeMap<NodeId, (Duration, Report)>,
    /// Replicas that are out of their group's membership, and where its leader's log was when that was first seen in its term.
    out: BTreeMap<ReplicaId, (Term, Index)>,
    /// Replicas that leave, and meta's version when that was first seen here.
    leaving: BTreeMap<ReplicaId, u64>,
    /// Who leads, and since when nothing of that changed.
    calm: (BTreeMap<GroupId, NodeId>, Duration),
    /// When reports began to come here, after a time in which none did, and when the last one came.
    hears: Option<(Duration, Duration)>,
}

impl PlacementController {
    /// A node's report, at a moment of any steady clock; the answer is for it.
    pub fn hear(&mut self, report: Report, meta: &Meta, now: Duration) -> Directives {
        let (node, leads) = (report.node, led_groups(&report));
        let began =
            self.hears.filter(|(_, last)| now.saturating_sub(*last) <= REPORT_MAX_AGE).map_or(now, |(began, _)| began);
        self.hears = Some((began, now));
        self.heard.insert(node, (now, report));
        let current = self.leaders(now);
        if current != self.calm.0 {
            self.calm = (current.clone(), now);
        }
        let mut orders = Directives { version: meta.version(), hand_over: Vec::new(), full: self.full(now) };
        if now < self.calm.1 + REBALANCE_DELAY {
            return orders;
        }
        let plan = active_placement(meta);
        let excluded = plan.values().flatten().filter(|node| !self.may_lead(meta, **node, now)).copied().collect();
        let wanted = leaders(&plan, &current, &excluded);
        orders.hand_over.extend(leads.into_iter().filter_map(|group| {
            let to = wanted.get(&group).filter(|to| **to != node && self.may_lead(meta, **to, now))?;
            let replica =
                meta.topology.of(group).find(|placed| placed.node == *to && placed.stage == ReplicaStage::Active)?;
            Some((group, replica.replica))
        }));
        orders
    }

    /// Replicas that have left for good: a quorum of what their group is now has that on disk (RAFT §4).
    pub fn gone(&mut self, meta: &Meta) -> BTreeSet<ReplicaId> {
        self.heard.retain(|node, _| meta.nodes.iter().any(|row| row.node == *node));
        let leaving = meta.topology.placed.iter().filter(|placed| placed.stage == ReplicaStage::Leaving);
        let mut gone = BTreeSet::new();
        self.leaving.retain(|replica, _| leaving.clone().any(|placed| placed.replica == *replica));
        self.out.retain(|replica, _| self.leaving.contains_key(replica));
        for placed in leaving {
            let leaving_since_version = *self.leaving.entry(placed.replica).or_insert(meta.version());
            // A leader that has not heard that it leaves may yet take it in, and let it vote.
            let Some((version, leader, conf)) = self.leader_of(placed.group) else { continue };
            if version < leaving_since_version {
                continue;
            }
            if conf.contains(placed.replica) || !conf.voters_outgoing.is_empty() {
                self.out.remove(&placed.replica);
                continue;
            }
            // Another leader has another log: it may have cut what the one before had, and a quiet group never gets that far again.
            let seen = self.out.get(&placed.replica).filter(|(term, _)| *term == leader.term);
            let since = seen.map_or(leader.last, |(_, since)| *since);
            self.out.insert(placed.replica, (leader.term, since));
            if leader.applied < since {
                // What it began before it heard may still be on its way into the membership.
                continue;
            }
            let has = |voter: &&ReplicaId| self.flushed(placed.group, **voter).is_some_and(|index| index >= since);
            if conf.voters.iter().filter(has).count() > conf.voters.len() / 2 {
                gone.insert(placed.replica);
            }
        }
        gone
    }

    /// Whoever has just begun to lead meta knows nothing of anybody: every node has reported, or has had the time to.
    pub fn has_enough_reports(&self, meta: &Meta, now: Duration) -> bool {
        let Some((began, last)) = self.hears else { return false };
        let is_fresh = |at: Duration| now.saturating_sub(at) <= REPORT_MAX_AGE;
        let all = meta.nodes.iter().all(|row| self.heard.get(&row.node).is_some_and(|(at, _)| is_fresh(*at)));
        all || (is_fresh(last) && now.saturating_sub(began) >= REPORT_MAX_AGE)
    }

    /// Everything there is to see, for a person.
    pub fn overview(&self, meta: &Meta, leader: NodeId, now: Duration) -> Overview {
        let heard = self.heard.values().map(|(at, report)| AgedReport {
            age_ms: u64::try_from(now.saturating_sub(*at).as_millis()).unwrap_or(u64::MAX),
            report: report.clone(),
        });
        Overview { meta: meta.clone(), leader, heard: heard.collect() }
    }

    /// Nodes that said just now that their disks are full.
    fn full(&self, now: Duration) -> Vec<NodeId> {
        let fresh = self.heard.values().filter(|(at, _)| now.saturating_sub(*at) <= REPORT_MAX_AGE);
        fresh
            .map(|(_, report)| report)
            .filter(|r| r.yields.contains(&Exclusion::Full))
            .map(|report| report.node)
            .collect()
    }

    /// It said something just now, nothing keeps it from it, and nobody wants it to go.
    fn may_lead(&self, meta: &Meta, node: NodeId, now: Duration) -> bool {
        let able =
            |(at, report): &(Duration, Report)| now.saturating_sub(*at) <= REPORT_MAX_AGE && report.yields.is_empty();
        self.heard.get(&node).is_some_and(able) && !meta.duties.contains_key(&node)
    }

    fn leaders(&self, now: Duration) -> BTreeMap<GroupId, NodeId> {
        let fresh = self.heard.values().filter(|(at, _)| now.saturating_sub(*at) <= REPORT_MAX_AGE);
        fresh.flat_map(|(_, report)| led_groups(report).into_iter().map(|group| (group, report.node))).collect()
    }

    /// Who leads the group, and by which version of meta it goes.
    fn leader_of(&self, group: GroupId) -> Option<(u64, GroupReport, Conf)> {
        let all = self.heard.values().flat_map(|(_, said)| said.groups.iter().map(|report| (said.version, report)));
        let leaders = all.filter(|(_, report)| report.group == group && report.leads.is_some());
        let (version, leader) = leaders.max_by_key(|(_, report)| report.term)?;
        Some((version, leader.clone(), leader.leads.clone()?))
    }

    fn flushed(&self, group: GroupId, replica: ReplicaId) -> Option<Index> {
        let mut all = self.heard.values().flat_map(|(_, report)| &report.groups);
        all.find(|report| report.group == group && report.replica == replica).map(|report| report.flushed)
    }
}

fn led_groups(report: &Report) -> Vec<GroupId> {
    report.groups.iter().filter(|group| group.leads.is_some()).map(|group| group.group).collect()
}

pub use self::PlacementController as Steward; // TEMPORARY-ALIAS
pub use self::reconcile as turn; // TEMPORARY-ALIAS

#[cfg(test)]
mod tests {
    use super::*;
    use crate::meta::tests::{meta, row};

    #[test]
    fn a_new_leader_of_meta_knows_how_nodes_are_once_all_have_said_so_or_had_the_time_to() {
        let (meta, at) = (meta(3), Duration::from_millis);
        let report = |node| Report { node: NodeId(node), version: 0, yields: vec![], groups: vec![], incoming: vec![] };
        let hear = |controller: &mut PlacementController, nodes: &[u64], ms| {
            nodes.iter().for_each(|node| _ = controller.hear(report(*node), &meta, at(ms)));
        };
        let mut controller = PlacementController::default();
        assert!(!controller.has_enough_reports(&meta, at(60_000)), "it hears from nobody");
        hear(&mut controller, &[1, 2], 100);
        assert!(!controller.has_enough_reports(&meta, at(100)));
        hear(&mut controller, &[3], 300);
        assert!(controller.has_enough_reports(&meta, at(300)));
        // The third is dead: it has had its time.
        (1..=5).for_each(|n| hear(&mut controller, &[1, 2], 300 + 500 * n));
        assert!(controller.has_enough_reports(&meta, at(2_800)));
        // It led no more, and leads again.
        hear(&mut controller, &[1], 10_000);
        assert!(!controller.has_enough_reports(&meta, at(10_000)));
        (1..=4).for_each(|n| hear(&mut controller, &[1, 2], 10_000 + 500 * n));
        assert!(controller.has_enough_reports(&meta, at(12_000)));
    }

    #[test]
    fn replication_follows_the_cluster_up_and_ids_are_used_once() {
        for (nodes, replicas) in [(1, 1), (2, 2), (3, 3), (5, 3)] {
            let meta = meta(nodes);
            for group in meta.topology.all() {
                let active: Vec<_> = meta.topology.of(group).filter(|p| p.stage == ReplicaStage::Active).collect();
                let on: BTreeSet<NodeId> = active.iter().map(|placed| placed.node).collect();
                assert_eq!((active.len(), on.len()), (replicas, replicas), "{group} on {nodes} nodes");
            }
            let ids: BTreeSet<ReplicaId> = meta.topology.placed.iter().map(|placed| placed.replica).collect();
            assert_eq!(ids.len(), meta.topology.placed.len());
            assert!(ids.iter().all(|id| *id < meta.topology.next_replica));
        }
    }

    #[test]
    fn what_all_nodes_know_is_used_and_who_does_not_know_it_is_kept_out() {
        let (mut meta, now) = (meta(3), Formats::KNOWN.newest);
        let next = wire::Format(now.0 + 1);
        let restarted = |node, life, formats| NodeRow { formats, ..row(node, life) };
        let (ahead, far) = (Formats { oldest: now, newest: next }, Formats { oldest: next, newest: next });
        for node in 1..=3 {
            reconcile(&mut meta, &BTreeSet::new()).unwrap();
            assert_eq!(meta.active, now, "before {node} knows more");
            register(&mut meta, restarted(node, 2, ahead)).unwrap();
        }
        // One of them goes back to the program it had: that is still possible.
        register(&mut meta, restarted(2, 3, Formats::only(now))).unwrap();
        assert!(register(&mut meta, restarted(3, 3, far)).unwrap_err().contains("it skips a release"));
        reconcile(&mut meta, &BTreeSet::new()).unwrap();
        assert_eq!(meta.active, now);
        register(&mut meta, restarted(2, 4, ahead)).unwrap();
        reconcile(&mut meta, &BTreeSet::new()).unwrap();
        assert_eq!(meta.active, next);
        let refused = register(&mut meta, restarted(2, 5, Formats::only(now))).unwrap_err();
        assert!(refused.contains(&format!("this cluster works in {next}")) && refused.contains("too old"), "{refused}");
        assert!(join(&mut meta, Formats::only(now)).is_err());
        join(&mut meta, far).unwrap();
    }

    #[test]
    fn an_older_life_is_refused_and_the_same_one_may_say_it_twice() {
        let mut meta = meta(2);
        register(&mut meta, row(2, 5)).unwrap();
        register(&mut meta, row(2, 5)).unwrap();
        let moved = NodeRow { listen: "elsewhere".into(), ..row(2, 5) };
        assert!(register(&mut meta, moved).unwrap_err().contains("a copy"));
        assert!(register(&mut meta, row(2, 4)).is_err());
        assert!(register(&mut meta, row(9, 1)).unwrap_err().contains("never let in"));
    }

    #[test]
    fn a_node_that_lost_everything_gets_new_replicas_and_the_old_ones_leave() {
        let mut meta = meta(3);
        let old: Vec<ReplicaId> =
            meta.topology.placed.iter().filter(|p| p.node == NodeId(2)).map(|p| p.replica).collect();
        lost(&mut meta, NodeId(2)).unwrap();
        for placed in meta.topology.placed.iter().filter(|placed| placed.node == NodeId(2)) {
            assert_eq!(placed.stage == ReplicaStage::Leaving, old.contains(&placed.replica), "{placed:?}");
        }
        assert_eq!(
            meta.topology.placed.iter().filter(|p| p.node == NodeId(2) && p.stage == ReplicaStage::Active).count(),
            5
        );
    }

    #[test]
    fn no_replica_is_placed_where_another_of_its_group_is_still_leaving() {
        let mut meta = meta(2);
        let stage = |meta: &Meta, node: u64| -> Vec<ReplicaStage> {
            let on = |placed: &&Placement| placed.group == GroupId(1) && placed.node == NodeId(node);
            meta.topology.placed.iter().filter(on).map(|placed| placed.stage).collect()
        };
        meta.topology.replication = 1;
        plan(&mut meta).unwrap();
        let leaver = (1..=2).find(|node| stage(&meta, *node) == [ReplicaStage::Leaving]).unwrap();
        let old = meta.topology.of(GroupId(1)).find(|p| p.stage == ReplicaStage::Leaving).unwrap().replica;
        meta.topology.replication = 2;
        plan(&mut meta).unwrap();
        assert_eq!(stage(&meta, leaver), [ReplicaStage::Leaving], "it waits for the old one");
        assert_eq!(stage(&meta, 3 - leaver), [ReplicaStage::Active]);
        forget(&mut meta, &BTreeSet::from([old])).unwrap();
        plan(&mut meta).unwrap();
        assert_eq!(stage(&meta, leaver), [ReplicaStage::Active]);
    }

    #[test]
    fn what_left_is_forgotten_only_once_a_quorum_has_flushed_that() {
        let mut meta = meta(3);
        lost(&mut meta, NodeId(3)).unwrap();
        let of = |node: u64, stage| {
            let mut placed = meta.topology.placed.iter();
            placed.find(|p| p.group == GroupId(1) && p.node == NodeId(node) && p.stage == stage).unwrap().replica
        };
        let (a, b, c, old) = (
            of(1, ReplicaStage::Active),
            of(2, ReplicaStage::Active),
            of(3, ReplicaStage::Active),
            of(3, ReplicaStage::Leaving),
        );
        let mut controller = PlacementController::default();
        let mut say = |node: u64, replica, flushed, leads: Option<Vec<ReplicaId>>| {
            let leads = leads.map(Conf::of_voters);
            let one = GroupReport {
                group: GroupId(1),
                replica,
                term: Term(3),
                last: Index(9),
                applied: Index(9),
                flushed: Index(flushed),
                leads,
                peers: vec![],
            };
            let node = NodeId(node);
            controller.hear(
                Report { node, version: meta.version(), yields: vec![], groups: vec![one], incoming: vec![] },
                &meta,
                Duration::ZERO,
            );
            controller.gone(&meta)
        };
        assert!(say(1, a, 9, Some(vec![a, b, old])).is_empty(), "it still votes");
        assert!(say(1, a, 9, Some(vec![a, b, c])).is_empty(), "only the leader has it on disk");
        assert!(say(2, b, 8, None).is_empty());
        assert_eq!(say(2, b, 9, None), BTreeSet::from([old]));
        let before = meta.topology.placed.len();
        forget(&mut meta, &BTreeSet::from([old, a])).unwrap();
        assert_eq!(meta.topology.placed.len(), before - 1, "only what is leaving is ever forgotten");
    }

    #[test]
    fn what_left_waits_for_the_log_of_who_leads_now() {
        let mut meta = meta(3);
        lost(&mut meta, NodeId(3)).unwrap();
        let of = |stage| meta.topology.of(GroupId(1)).find(|placed| placed.stage == stage).unwrap().replica;
        let (replica, old) = (of(ReplicaStage::Active), of(ReplicaStage::Leaving));
        let is_gone = |controller: &mut PlacementController, term, last, applied| {
            let (term, last, applied) = (Term(term), Index(last), Index(applied));
            let (group, leads) = (GroupId(1), Some(Conf::of_voters(vec![replica])));
            let groups =
                vec![GroupReport { group, replica, term, last, applied, flushed: applied, leads, peers: vec![] }];
            let report = Report { node: NodeId(1), version: meta.version(), yields: vec![], groups, incoming: vec![] };
            controller.hear(report, &meta, Duration::ZERO);
            controller.gone(&meta).contains(&old)
        };
        let (mut cut, mut longer) = (PlacementController::default(), PlacementController::default());
        assert!(!is_gone(&mut cut, 3, 20, 9) && !is_gone(&mut longer, 3, 20, 9));
        assert!(is_gone(&mut cut, 4, 10, 10), "entries up to 20 will never be");
        assert!(!is_gone(&mut longer, 4, 30, 20), "what lies behind 20 may still take it in");
        assert!(is_gone(&mut longer, 4, 40, 30), "what came since cannot");
    }
}
