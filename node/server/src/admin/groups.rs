//! `_.Groups`, which lists the Raft groups and their replicas.

use super::api::{GroupInfo, GroupsResponse, ReplicaInfo};
use super::nodes::is_dead;
use crate::health::NetworkHealth;
use cluster::meta::planning;
use cluster::meta::request::{GroupReport, Overview};
use cluster::topology::Placement;
use std::collections::BTreeSet;
use wire::ids::{GroupId, NodeId, ReplicaId};

/// Lists all groups.
pub fn groups(seen: &Overview, network: &NetworkHealth) -> GroupsResponse {
    let departing = planning::departing(&seen.meta);
    let groups = seen.meta.topology.all().map(|group| shown(seen, network, &departing, group)).collect();
    let next = seen.meta.layouts.as_ref().and_then(|layouts| layouts.next());
    GroupsResponse { groups, next: next.map_or(0, |next| next.count().into()) }
}

fn shown(seen: &Overview, network: &NetworkHealth, departing: &BTreeSet<ReplicaId>, group: GroupId) -> GroupInfo {
    let leader = leader(seen, group);
    let replicas = seen.meta.topology.of(group).map(|placed| ReplicaInfo {
        replica: placed.replica.0,
        node: placed.node.0,
        role: match leader {
            None if is_dead(seen, placed.node) && !network.running.contains(&placed.node) => "down".into(),
            _ if departing.contains(&placed.replica) => "leaving".into(),
            _ => role(leader.map(|(_, report)| report), placed).into(),
        },
        lag: leader.and_then(|(_, report)| lag(report, placed)).map_or(-1, |lag| lag as i64),
    });
    GroupInfo {
        group: group.0,
        idle: group != GroupId::META && !seen.meta.layout().contains(group),
        leader: leader.map_or(0, |(node, _)| node.0),
        term: leader.map_or(0, |(_, report)| report.term.0),
        last: leader.map_or(0, |(_, report)| report.last.0),
        replicas: replicas.collect(),
    }
}

/// Returns the group's leader according to recent reports, and that leader's report on the group.
pub fn leader(seen: &Overview, group: GroupId) -> Option<(NodeId, &GroupReport)> {
    let alive = seen.heard.iter().filter(|heard| !is_dead(seen, heard.report.node));
    let reports = alive.flat_map(|heard| heard.report.groups.iter().map(|report| (heard.report.node, report)));
    reports.filter(|(_, report)| report.group == group && report.leads.is_some()).max_by_key(|(_, report)| report.term)
}

fn role(leader: Option<&GroupReport>, placed: &Placement) -> &'static str {
    match leader.and_then(|report| report.leads.as_ref()) {
        None => "placed",
        Some(conf) if conf.voters.contains(&placed.replica) => "voter",
        Some(conf) if conf.contains(placed.replica) => "learner",
        Some(_) => "coming",
    }
}

/// Returns the number of log entries that the replica lacks.
pub fn lag(leader: &GroupReport, placed: &Placement) -> Option<u64> {
    if placed.replica == leader.replica {
        return Some(0);
    }
    let peer = leader.peers.iter().find(|peer| peer.replica == placed.replica)?;
    Some(leader.last.0.saturating_sub(peer.matched.0))
}
