//! `_.Plan`, which shows what placement would change. It runs the real planner on a copy of the metadata.

use super::api::{PlanRequest, PlanResponse, PlannedMove};
use cluster::meta::layouts::Layouts;
use cluster::meta::{DesiredState, Meta, NodeRow, Services, controller, planning};
use std::collections::BTreeSet;
use wire::Formats;
use wire::ids::{Incarnation, NodeId};

/// Returns the moves that placement would make now if the nodes in `asked` were removed or added.
pub fn plan(meta: &Meta, asked: &PlanRequest) -> Result<PlanResponse, String> {
    let mut after = meta.clone();
    for node in asked.without.iter().copied().map(NodeId) {
        if after.node(node).is_none() {
            return Err(format!("without: {node} is not a node of this cluster"));
        }
        after.duties.insert(node, DesiredState::Drain);
    }
    for _ in 0..asked.add {
        let formats = Formats::only(after.active);
        let node = controller::join(&mut after, formats)?;
        after.nodes.push(hypothetical_node(node, formats));
    }
    let (present, planned) = (planning::target(meta), planning::target(&after));
    let changes = meta.topology.all().filter(|group| meta.may_have_rows(*group)).filter_map(|group| {
        let (before, then) = (BTreeSet::from_iter(&present[&group]), BTreeSet::from_iter(&planned[&group]));
        let from: Vec<u64> = before.difference(&then).map(|node| node.0).collect();
        let to: Vec<u64> = then.difference(&before).map(|node| node.0).collect();
        (!from.is_empty() || !to.is_empty()).then_some(PlannedMove { group: group.0, from, to })
    });
    let next = after.layouts.as_ref().and_then(Layouts::next).filter(|_| after.has_outgrown_layout());
    Ok(PlanResponse { moves: changes.collect(), regroups_to: next.map_or(0, |next| next.count().into()) })
}

/// Returns the row of a hypothetical new node, which has no zone and a weight of 1.
fn hypothetical_node(node: NodeId, formats: Formats) -> NodeRow {
    let text = String::new;
    let (incarnation, services) = (Incarnation(0), Services::All);
    let (listen, http, version, zone) = (text(), text(), text(), text());
    NodeRow { node, incarnation, listen, http, version, zone, weight: 1, services, formats }
}
