//! `_.Nodes`, which lists the nodes and their states.

use super::api::{NodeInfo, NodesResponse};
use super::held;
use crate::health::NetworkHealth;
use cluster::meta::request::{AgedReport, Overview};
use cluster::meta::{NodeRow, Services, planning};
use cluster::topology::Placement;
use std::collections::BTreeSet;
use wire::ids::{NodeId, ReplicaId};

/// A node whose last report is older counts as dead.
const DEAD_AFTER_MS: u64 = 2_500;

/// Lists all nodes.
pub fn nodes(seen: &Overview, network: &NetworkHealth) -> NodesResponse {
    let departing = planning::departing(&seen.meta);
    NodesResponse { nodes: seen.meta.nodes.iter().map(|row| shown(seen, network, &departing, row)).collect() }
}

fn shown(seen: &Overview, network: &NetworkHealth, departing: &BTreeSet<ReplicaId>, row: &NodeRow) -> NodeInfo {
    let heard = heard(seen, row.node);
    let held_here = seen.meta.topology.placed.iter().filter(|placed| placed.node == row.node);
    let (leaving, staying): (Vec<&Placement>, Vec<_>) =
        held_here.partition(|placed| departing.contains(&placed.replica));
    let yields = heard.iter().flat_map(|heard| &heard.report.yields);
    let reports = heard.iter().flat_map(|heard| &heard.report.groups);
    let leads = reports.filter(|report| report.leads.is_some() && seen.meta.may_have_rows(report.group)).count();
    NodeInfo {
        node: row.node.0,
        state: if is_unreachable(seen, network, row.node) {
            "unreachable".into()
        } else if is_dead(seen, row.node) {
            "dead".into()
        } else {
            held(&seen.meta, row.node).state
        },
        yields: yields.map(|reason| format!("{reason:?}").to_lowercase()).collect(),
        leads: if is_dead(seen, row.node) { 0 } else { leads as u64 },
        replicas: staying.iter().filter(|placed| seen.meta.may_have_rows(placed.group)).count() as u64,
        leaving: leaving.len() as u64,
        zone: row.zone.clone(),
        weight: row.weight,
        services: match &row.services {
            Services::All => vec!["all".into()],
            Services::Only(those) => those.iter().cloned().collect(),
        },
        version: row.version.clone(),
        listen: row.listen.clone(),
        http: row.http.clone(),
        heard_ms: heard.map_or(-1, |heard| i64::try_from(heard.age_ms).unwrap_or(i64::MAX)),
    }
}

/// Returns the node's latest report.
pub fn heard(seen: &Overview, node: NodeId) -> Option<&AgedReport> {
    seen.heard.iter().find(|heard| heard.report.node == node)
}

/// Returns whether the node has not reported recently.
pub fn is_dead(seen: &Overview, node: NodeId) -> bool {
    heard(seen, node).is_none_or(|heard| heard.age_ms > DEAD_AFTER_MS)
}

/// Returns whether some node hears this node, although its reports do not arrive or no node can connect to it.
pub fn is_unreachable(seen: &Overview, network: &NetworkHealth, node: NodeId) -> bool {
    network.unreachable.contains(&node) || (is_dead(seen, node) && network.running.contains(&node))
}
