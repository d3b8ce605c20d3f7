//! Measures how the production placement algorithm distributes replicas.

use cluster::meta::{DataKey, Meta, NodeRow, Services, controller, planning};
use cluster::topology::{GROUPS_MAX, Topology};
use std::collections::BTreeMap;
use std::time::Instant;
use wire::Formats;
use wire::ids::{Incarnation, NodeId};

/// The measurements for one cluster size, with the maximum number of groups.
pub struct Placement {
    /// The fewest replicas on any node. `replicas_max` is the highest number.
    pub replicas_min: usize,
    pub replicas_max: usize,
    /// The number of replicas that move when one more node joins.
    pub moved: usize,
    /// The share of groups that the busiest node leads. These groups must wait for an election if that node dies.
    pub leaderless: f64,
    /// The size of the meta state, which every node receives after any change.
    pub meta_bytes: usize,
    pub plan_ms: f64,
}

pub fn measure(nodes: usize) -> Placement {
    let mut meta = Meta::founding(row(1), Topology::founded(NodeId(1), GROUPS_MAX), DataKey::Plain([3; 32]));
    for _ in 1..nodes {
        join(&mut meta);
    }
    settle(&mut meta);
    let mut held: BTreeMap<NodeId, usize> = meta.nodes.iter().map(|row| (row.node, 0)).collect();
    meta.topology.placed.iter().for_each(|placed| *held.entry(placed.node).or_default() += 1);
    let (replicas_min, replicas_max) =
        (held.values().min().copied().unwrap_or(0), held.values().max().copied().unwrap_or(0));
    let groups = usize::from(GROUPS_MAX) + 1;
    let meta_bytes = wire::codec::encode(&meta).map_or(0, |bytes| bytes.len());
    join(&mut meta);
    let began = Instant::now();
    controller::plan(&mut meta).expect("the cluster has nodes");
    let plan_ms = began.elapsed().as_secs_f64() * 1000.0;
    let moved = planning::departing(&meta).len();
    // Leaders are spread evenly over the nodes that hold replicas.
    let holders = held.values().filter(|held| **held > 0).count().max(1);
    let leaderless = groups.div_ceil(holders) as f64 / groups as f64;
    Placement { replicas_min, replicas_max, moved, leaderless, meta_bytes, plan_ms }
}

fn join(meta: &mut Meta) {
    let node = controller::join(meta, Formats::KNOWN).expect("the new node supports the cluster's format");
    controller::register(meta, row(node.0)).expect("the node has just joined");
}

/// Plans and completes moves until none are left.
fn settle(meta: &mut Meta) {
    for _ in 0..10 {
        let before = meta.topology.placed.len();
        controller::plan(meta).expect("the cluster has nodes");
        let departing = planning::departing(meta);
        meta.topology.placed.retain(|placed| !departing.contains(&placed.replica));
        if departing.is_empty() && before == meta.topology.placed.len() {
            return;
        }
    }
}

fn row(node: u64) -> NodeRow {
    NodeRow {
        node: NodeId(node),
        incarnation: Incarnation(1),
        listen: format!("10.0.{}.{}:7070", node / 250, node % 250),
        http: format!("10.0.{}.{}:8080", node / 250, node % 250),
        version: "0.1.0".into(),
        zone: "a".into(),
        weight: 1,
        services: Services::All,
        formats: Formats::KNOWN,
    }
}
