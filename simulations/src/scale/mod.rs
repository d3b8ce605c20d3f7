//! Estimates how large a cluster can become. It measures the production code for placement and gossip from 10 to 10,000
//! nodes. `cargo xtask simulate --scale` regenerates the table and the plots.

mod chart;
mod gossip;
mod placement;

use chart::Series;
use std::path::Path;

const NODES: [usize; 7] = [10, 30, 100, 300, 1_000, 3_000, 10_000];

/// The largest cluster for which gossip is simulated. The work grows faster than the square of the number of nodes, and
/// 1,000 nodes take minutes.
const GOSSIP_NODES_MAX: usize = 300;

/// Prints the table, and writes the plots to `folder`.
pub fn run(folder: &Path) -> std::io::Result<()> {
    let placed: Vec<_> = NODES.iter().map(|nodes| placement::measure(*nodes)).collect();
    let gossiped: Vec<_> =
        NODES.iter().filter(|nodes| **nodes <= GOSSIP_NODES_MAX).map(|nodes| gossip::measure(*nodes)).collect();
    println!(
        "| nodes | gossip per node | until all know a new node | datagram | topology | replicas per node | replicas moved for a new node | groups that lose their leader with one node | plan |"
    );
    println!("|---:|---:|---:|---:|---:|---:|---:|---:|---:|");
    for (at, nodes) in NODES.iter().enumerate() {
        let placed = &placed[at];
        let (traffic, spread) = match gossiped.get(at) {
            Some(gossip) => {
                (format!("{}/s", bytes(gossip.bytes_per_second)), format!("{:.1} s", gossip.spread_ms as f64 / 1000.0))
            }
            None => ("—".into(), "—".into()),
        };
        println!(
            "| {nodes} | {traffic} | {spread} | {} | {} | {}–{} | {} | {:.2} % | {:.1} ms |",
            bytes(gossip::digest_bytes(*nodes)),
            bytes(placed.meta_bytes as f64),
            placed.replicas_min,
            placed.replicas_max,
            placed.moved,
            placed.leaderless * 100.0,
            placed.plan_ms,
        );
    }
    let xs = |of: usize| NODES[..of].iter().map(|nodes| *nodes as f64);
    let line = |name, ys: Vec<f64>| Series { name, points: xs(ys.len()).zip(ys).collect() };
    std::fs::create_dir_all(folder)?;
    let traffic = line("gossip a node, bytes/s", gossiped.iter().map(|gossip| gossip.bytes_per_second).collect());
    let topology = line("topology, bytes", placed.iter().map(|placed| placed.meta_bytes as f64).collect());
    let digest = line("a digest, bytes", NODES.iter().map(|nodes| gossip::digest_bytes(*nodes)).collect());
    let limit = line("the largest datagram", NODES.iter().map(|_| gossip::DATAGRAM).collect());
    std::fs::write(folder.join("traffic.svg"), chart::draw("Bytes, by nodes", &[traffic, topology, digest, limit]))?;
    let plan = line("one plan, ms", placed.iter().map(|placed| placed.plan_ms).collect());
    let spread = line("a new node known to all, ms", gossiped.iter().map(|gossip| gossip.spread_ms as f64).collect());
    std::fs::write(folder.join("time.svg"), chart::draw("Milliseconds, by nodes", &[plan, spread]))
}

fn bytes(count: f64) -> String {
    match count {
        count if count < 1e3 => format!("{count:.0} B"),
        count if count < 1e6 => format!("{:.1} kB", count / 1e3),
        count => format!("{:.1} MB", count / 1e6),
    }
}
