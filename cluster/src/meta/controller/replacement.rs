//! Replaces a replica whose snapshot does not fit on the disk beside its outdated rows.
//!
//! The replica is retired, as for `commons replicas replace`. Its rows are therefore deleted only after a quorum
//! of the remaining voters has flushed its removal, and that node creates its successor only afterwards.

use super::PlacementController;
use crate::meta::report::Report;
use crate::meta::{Meta, differences};
use crate::topology::{Placement, ReplicaStage};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use wire::ids::{GroupId, ReplicaId};

/// A replica that cannot catch up, because its snapshot does not fit on the disk. Nodes exchange this as JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shortage {
    pub group: GroupId,
    pub replica: ReplicaId,
    /// The space that a snapshot may take at present.
    pub room_bytes: u64,
    /// Whether the replica has outdated rows, whose deletion would make more room.
    pub has_rows: bool,
}

/// The decision to replace a replica. It holds only for the version of meta on which it was made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replacement {
    pub placed: Placement,
    version: u64,
}

impl Replacement {
    /// Retires the replica, and returns whether it did.
    pub fn apply(&self, meta: &mut Meta) -> bool {
        let is_current = meta.version() == self.version;
        if is_current {
            meta.topology.retire(self.placed.replica);
        }
        is_current
    }
}

impl PlacementController {
    /// Returns the replacement of the replica that is short of space, if that is safe and can help.
    pub fn replacement(&self, meta: &Meta, shortage: &Shortage, now: Duration) -> Option<Replacement> {
        let placed = *meta.topology.of(shortage.group).find(|placed| placed.replica == shortage.replica)?;
        // A disk without any room may be full of something else. The meta group is too small to make a difference.
        let can_help = shortage.has_rows && shortage.room_bytes > 0 && placed.group != GroupId::META;
        // A node replaces one replica at a time. If the new one does not fit either, it gives up no more.
        let mut on_node = meta.topology.placed.iter().filter(|other| other.node == placed.node);
        let is_settled = on_node.all(|other| self.is_settled_voter(other));
        let is_safe = is_settled && self.is_dispensable(meta, &placed, now);
        (can_help && is_safe).then_some(Replacement { placed, version: meta.version() })
    }

    fn is_settled_voter(&self, placed: &Placement) -> bool {
        let leader = self.leader_of(placed.group);
        placed.stage == ReplicaStage::Active
            && leader.is_some_and(|leader| leader.conf.voters.contains(&placed.replica))
    }

    /// Whether the replica is behind, while at least two other voters exist and all of them are healthy and current.
    fn is_dispensable(&self, meta: &Meta, placed: &Placement, now: Duration) -> bool {
        let Some(leader) = self.leader_of(placed.group) else { return false };
        let is_current = |one: &Placement| {
            let mut peers = leader.replica.peers.iter().filter(|peer| peer.active && !peer.snapshot);
            one.replica == leader.replica.replica
                || peers.any(|peer| peer.replica == one.replica && peer.matched >= leader.replica.applied)
        };
        let is_healthy = |one: &Placement| {
            let is_fine = |report: &Report| report.node == one.node && report.yields.is_empty();
            self.fresh_reports(now).any(is_fine) && meta.takes_replicas(one.node) && self.is_settled_voter(one)
        };
        let others: Vec<&Placement> = meta.topology.of(placed.group).filter(|other| *other != placed).collect();
        others.len() >= 2
            && others.iter().all(|other| is_healthy(other) && is_current(other))
            && !is_current(placed)
            && leader.conf.voters_outgoing.is_empty()
            && differences::of(meta, placed.group).is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consensus::Conf;
    use crate::exclusions::Exclusion;
    use crate::meta::differences::Difference;
    use crate::meta::report::{GroupReport, PeerReport};
    use crate::meta::tests::meta;
    use wire::ids::{Index, NodeId, Term};

    const GROUP: GroupId = GroupId(1);

    /// Node 1 leads all groups, and the last node is behind in all of them.
    struct Case {
        meta: Meta,
        reports: Vec<Report>,
        shortage: Shortage,
    }

    impl Case {
        fn new(nodes: u64) -> Case {
            let meta = meta(nodes);
            let led = |group| {
                let peer = |placed: &Placement| PeerReport {
                    replica: placed.replica,
                    matched: Index(if placed.node.0 == nodes { 5 } else { 90 }),
                    snapshot: false,
                    active: true,
                };
                GroupReport {
                    group,
                    replica: on(&meta, group, 1).replica,
                    term: Term(2),
                    last: Index(99),
                    applied: Index(90),
                    flushed: Index(0),
                    leads: Some(Conf::of_voters(meta.topology.of(group).map(|placed| placed.replica))),
                    peers: meta.topology.of(group).filter(|placed| placed.node.0 != 1).map(peer).collect(),
                }
            };
            let report = |node| Report {
                node: NodeId(node),
                version: meta.version(),
                yields: vec![],
                groups: meta.topology.all().filter(|_| node == 1).map(led).collect(),
                incoming: vec![],
            };
            let reports = (1..=nodes).map(report).collect();
            let replica = on(&meta, GROUP, nodes).replica;
            Case { meta, reports, shortage: Shortage { group: GROUP, replica, room_bytes: 9, has_rows: true } }
        }

        fn peer(&mut self, node: u64) -> &mut PeerReport {
            let replica = on(&self.meta, GROUP, node).replica;
            self.reports[0].groups[1].peers.iter_mut().find(|peer| peer.replica == replica).unwrap()
        }

        fn leave(&mut self, group: GroupId, node: u64) {
            assert!(
                Replacement { placed: on(&self.meta, group, node), version: self.meta.version() }.apply(&mut self.meta)
            );
        }

        fn decide(&self) -> Option<Replacement> {
            let mut controller = PlacementController::default();
            for report in &self.reports {
                controller.record_report(report.clone(), &self.meta, Duration::ZERO);
            }
            controller.replacement(&self.meta, &self.shortage, Duration::ZERO)
        }
    }

    fn on(meta: &Meta, group: GroupId, node: u64) -> Placement {
        *meta.topology.of(group).find(|placed| placed.node == NodeId(node)).unwrap()
    }

    #[test]
    fn an_outdated_replica_is_replaced_unless_meta_has_changed_since_the_decision() {
        let mut case = Case::new(3);
        let replacement = case.decide().unwrap();
        let mut newer = case.meta.clone();
        newer.topology.version += 1;
        assert!(!replacement.apply(&mut newer));
        assert!(replacement.apply(&mut case.meta));
        assert_eq!(on(&case.meta, GROUP, 3).stage, ReplicaStage::Leaving);
        assert_eq!(case.decide(), None);
    }

    #[test]
    fn no_replica_is_replaced_if_that_is_unsafe_or_useless() {
        type Change = fn(&mut Case);
        let cases: [(&str, Change); 12] = [
            ("only one copy would remain", |case| *case = Case::new(2)),
            ("another voter is down", |case| drop(case.reports.remove(1))),
            ("the leader is down", |case| drop(case.reports.remove(0))),
            ("another voter does not answer its leader", |case| case.peer(2).active = false),
            ("another voter lacks an entry", |case| case.peer(2).matched = Index(89)),
            ("another voter's disk is full", |case| case.reports[1].yields = vec![Exclusion::Full]),
            ("another voter is leaving", |case| case.leave(GROUP, 2)),
            ("another voter's rows differ", |case| {
                case.meta.differences.insert(on(&case.meta, GROUP, 2).replica, Difference::Minority);
            }),
            ("the replica has caught up", |case| case.peer(3).matched = Index(90)),
            ("the node is replacing another replica", |case| case.leave(GroupId(2), 3)),
            ("the replica has no rows to delete", |case| case.shortage.has_rows = false),
            ("the disk has no room at all", |case| case.shortage.room_bytes = 0),
        ];
        for (why, change) in cases {
            let mut case = Case::new(3);
            change(&mut case);
            assert_eq!(case.decide(), None, "{why}");
        }
    }
}
