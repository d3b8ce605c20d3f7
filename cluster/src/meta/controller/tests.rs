//! Tests of the placement controller's decisions.

use super::*;
use crate::meta::tests::{meta, row};

#[test]
fn a_new_meta_leader_has_enough_reports_once_all_nodes_report_or_time_out() {
    let (meta, at) = (meta(3), Duration::from_millis);
    let report = |node| Report { node: NodeId(node), version: 0, yields: vec![], groups: vec![], incoming: vec![] };
    let hear = |controller: &mut PlacementController, nodes: &[u64], ms| {
        nodes.iter().for_each(|node| _ = controller.record_report(report(*node), &meta, at(ms)));
    };
    let mut controller = PlacementController::default();
    assert!(!controller.has_enough_reports(&meta, at(60_000)), "no node has reported yet");
    hear(&mut controller, &[1, 2], 100);
    assert!(!controller.has_enough_reports(&meta, at(100)));
    hear(&mut controller, &[3], 300);
    assert!(controller.has_enough_reports(&meta, at(300)));
    // Node 3 dies. It has had enough time to report, so the controller does not wait for it.
    (1..=5).for_each(|n| hear(&mut controller, &[1, 2], 300 + 500 * n));
    assert!(controller.has_enough_reports(&meta, at(2_800)));
    // This node loses the leadership and regains it later, which leaves a gap in the reports.
    hear(&mut controller, &[1], 10_000);
    assert!(!controller.has_enough_reports(&meta, at(10_000)));
    (1..=4).for_each(|n| hear(&mut controller, &[1, 2], 10_000 + 500 * n));
    assert!(controller.has_enough_reports(&meta, at(12_000)));
    assert_eq!(controller.overview(&meta, NodeId(1), at(12_000)).heard.len(), 2, "the report of node 3 is outdated");
}

#[test]
fn replication_grows_with_the_cluster_and_replica_ids_are_unique() {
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
fn a_format_is_activated_once_all_nodes_support_it_and_older_nodes_are_rejected() {
    let (mut meta, now) = (meta(3), Formats::KNOWN.newest);
    let next = wire::Format(now.0 + 1);
    let restarted = |node, life, formats| NodeRow { formats, ..row(node, life) };
    let (ahead, far) = (Formats { oldest: now, newest: next }, Formats { oldest: next, newest: next });
    for node in 1..=3 {
        raise_active_format(&mut meta);
        assert_eq!(meta.active, now, "node {node} does not support the next format yet");
        register(&mut meta, restarted(node, 2, ahead)).unwrap();
    }
    // One node is downgraded to its previous release, which is still allowed.
    register(&mut meta, restarted(2, 3, Formats::only(now))).unwrap();
    assert!(register(&mut meta, restarted(3, 3, far)).unwrap_err().contains("it skips a release"));
    raise_active_format(&mut meta);
    assert_eq!(meta.active, now);
    register(&mut meta, restarted(2, 4, ahead)).unwrap();
    raise_active_format(&mut meta);
    assert_eq!(meta.active, next);
    let refused = register(&mut meta, restarted(2, 5, Formats::only(now))).unwrap_err();
    assert!(refused.contains(&format!("this cluster uses {next}")) && refused.contains("too old"), "{refused}");
    assert!(join(&mut meta, Formats::only(now)).is_err());
    join(&mut meta, far).unwrap();
}

#[test]
fn the_migration_begins_once_when_the_last_node_supports_format_8() {
    let mut meta = Meta { active: Format::V6, ..meta(2) };
    meta.nodes[1].formats = Formats::only(Format::V6);
    raise_active_format(&mut meta);
    assert_eq!((meta.active, &meta.migration), (Format::V6, &None));
    assert!(meta.upgrade_pending().unwrap().detail.contains(&format!("waits for {}", NodeId(2))));
    register(&mut meta, row(2, 2)).unwrap();
    raise_active_format(&mut meta);
    assert_eq!(meta.migration.as_ref().map(|migration| migration.from), Some(Format::V6));
    assert!(!meta.is_migrated());
    meta.migration = None;
    raise_active_format(&mut meta);
    assert!(meta.is_migrated() && meta.upgrade_pending().is_none());
}

#[test]
fn an_older_incarnation_is_rejected_and_the_current_one_may_register_twice() {
    let mut meta = meta(2);
    register(&mut meta, row(2, 5)).unwrap();
    register(&mut meta, row(2, 5)).unwrap();
    let moved = NodeRow { listen: "elsewhere".into(), ..row(2, 5) };
    assert!(register(&mut meta, moved).unwrap_err().contains("a copy"));
    assert!(register(&mut meta, row(2, 4)).is_err());
    assert!(register(&mut meta, row(9, 1)).unwrap_err().contains("never joined"));
}

#[test]
fn a_node_that_lost_everything_gets_new_replicas_and_the_old_ones_leave() {
    let mut meta = meta(3);
    let old: Vec<ReplicaId> = meta.topology.placed.iter().filter(|p| p.node == NodeId(2)).map(|p| p.replica).collect();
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
fn a_removed_replica_is_dropped_only_once_a_quorum_has_flushed_its_removal() {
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
        controller.record_report(
            Report { node, version: meta.version(), yields: vec![], groups: vec![one], incoming: vec![] },
            &meta,
            Duration::ZERO,
        );
        controller.gone(&meta)
    };
    assert!(say(1, a, 9, Some(vec![a, b, old])).is_empty(), "the old replica still votes");
    assert!(say(1, a, 9, Some(vec![a, b, c])).is_empty(), "only the leader has flushed the removal");
    assert!(say(2, b, 8, None).is_empty());
    assert_eq!(say(2, b, 9, None), BTreeSet::from([old]));
    let before = meta.topology.placed.len();
    forget(&mut meta, &BTreeSet::from([old, a])).unwrap();
    assert_eq!(meta.topology.placed.len(), before - 1, "only leaving replicas may be dropped");
}

#[test]
fn a_removed_replica_is_dropped_only_once_the_current_leader_has_applied_its_log() {
    let mut meta = meta(3);
    lost(&mut meta, NodeId(3)).unwrap();
    let of = |stage| meta.topology.of(GroupId(1)).find(|placed| placed.stage == stage).unwrap().replica;
    let (replica, old) = (of(ReplicaStage::Active), of(ReplicaStage::Leaving));
    let is_gone = |controller: &mut PlacementController, term, last, applied| {
        let (term, last, applied) = (Term(term), Index(last), Index(applied));
        let (group, leads) = (GroupId(1), Some(Conf::of_voters(vec![replica])));
        let groups = vec![GroupReport { group, replica, term, last, applied, flushed: applied, leads, peers: vec![] }];
        let report = Report { node: NodeId(1), version: meta.version(), yields: vec![], groups, incoming: vec![] };
        controller.record_report(report, &meta, Duration::ZERO);
        controller.gone(&meta).contains(&old)
    };
    let (mut cut, mut longer) = (PlacementController::default(), PlacementController::default());
    assert!(!is_gone(&mut cut, 3, 20, 9) && !is_gone(&mut longer, 3, 20, 9));
    assert!(is_gone(&mut cut, 4, 10, 10), "the new leader's log ends before index 20, and is fully applied");
    assert!(!is_gone(&mut longer, 4, 30, 20), "an unapplied entry after index 20 may still add the replica");
    assert!(is_gone(&mut longer, 4, 40, 30), "entries after index 30 cannot add the replica");
}
