//! Test fixtures that build node rows and metadata.

use super::controller::{join, register};
use super::planning::{departing, plan};
use super::{DataKey, Meta, NodeRow, Services};
use crate::topology::Topology;
use wire::Formats;
use wire::ids::{Incarnation, NodeId};

pub fn row(node: u64, incarnation: u64) -> NodeRow {
    let (node, incarnation) = (NodeId(node), Incarnation(incarnation));
    let (text, services, formats) = (String::new, Services::All, Formats::KNOWN);
    let (listen, http, version, zone) = (text(), text(), text(), text());
    NodeRow { node, incarnation, listen, http, version, zone, weight: 1, services, formats }
}

/// Returns the meta of a one-node cluster with `groups` groups in addition to the meta group.
pub fn founded(groups: u16) -> Meta {
    Meta::founding(row(1, 1), Topology::founded(NodeId(1), groups), DataKey::Plain([0; 32]))
}

/// Returns the meta of a cluster with this many nodes, in which all replicas are placed.
pub fn meta(nodes: u64) -> Meta {
    let mut meta = founded(4);
    for _ in 1..nodes {
        let node = join(&mut meta, Formats::KNOWN).unwrap();
        register(&mut meta, row(node.0, 1)).unwrap();
    }
    finish_moves(&mut meta);
    meta
}

/// Places the missing replicas, and drops those that depart.
pub fn finish_moves(meta: &mut Meta) {
    loop {
        let before = meta.topology.clone();
        plan(meta).unwrap();
        let departing = departing(meta);
        meta.topology.placed.retain(|placed| !departing.contains(&placed.replica));
        if meta.topology == before {
            return;
        }
    }
}
