//! Measures how throughput grows with more nodes. Every working node is capped to the same share of a core, so that one
//! machine simulates several slow ones. The client is not capped.
//!
//! `scale6` and `scale9` compare durable writes on six and nine nodes with three, and `dbscale6` and `dbscale9` do so
//! for transactions on 1,024 databases. Their client sends each call directly to the node that runs it. `hscale6` and
//! `hscale9` write over HTTP, with the same number of connections to each node, as behind a load balancer. Most of those
//! calls are forwarded.
//!
//! `resize2` and `resize4` compare `image.Resize` on two and four nodes that have `--services image` with one such
//! node. Those clusters also have a node that runs no service.
//!
//! The nodes share a disk and the loopback interface, an idle node already uses part of its cap, and the clusters run
//! one after another. Without control groups, the rate of a cluster is the number of calls per second of its busiest
//! node's CPU time, which is what it would reach with one core for each node.

use crate::Bench;
use crate::cgroup::Cap;
use crate::load::{self, Load, Round, VALUE_BYTES, WALLETS, Work};
use crate::report::{Comparison, Figure, figure, median};
use crate::stores::{Commons, Http, Node, Rpc, binary};
use anyhow::Result;
use futures::future::try_join_all;
use std::time::{Duration, Instant};

/// The names of these measurements on the command line.
pub const NAMES: &[&str] = &["scale6", "scale9", "hscale6", "hscale9", "dbscale6", "dbscale9", "resize2", "resize4"];

/// Three, six and nine nodes can each lead an equal share of this many groups.
const GROUPS: u16 = 18;
const KEYS: u64 = 10_000;
/// The longest wait for the leaders to be spread evenly. An unbalanced cluster is still measured, and the report shows
/// the imbalance.
const BALANCED_WITHIN: Duration = Duration::from_secs(20);

/// A series of measurements that runs the same load on clusters of several sizes.
struct Series {
    what: &'static str,
    work: Work,
    over_http: bool,
    workers_per_node: usize,
    /// The CPU cap of each working node, in cores.
    cores: f64,
    /// The number of working nodes in the baseline cluster, which the other cluster sizes are compared with.
    base: usize,
    sizes: [Size; 2],
}

struct Size {
    id: &'static str,
    nodes: usize,
    target: Option<(f64, f64)>,
}

const WRITES: Series = Series {
    what: "writes",
    work: Work::Set { keys: KEYS, bytes: VALUE_BYTES },
    over_http: false,
    workers_per_node: 64,
    cores: 0.15,
    base: 3,
    sizes: [
        Size { id: "scale6", nodes: 6, target: Some((1.9, 2.0)) },
        Size { id: "scale9", nodes: 9, target: Some((2.8, 3.0)) },
    ],
};

const SERIES: [Series; 4] = [
    WRITES,
    Series {
        what: "writes over HTTP",
        over_http: true,
        sizes: [
            Size { id: "hscale6", nodes: 6, target: Some((1.6, 1.9)) },
            Size { id: "hscale9", nodes: 9, target: Some((2.2, 2.8)) },
        ],
        ..WRITES
    },
    Series {
        what: "orders",
        work: Work::Order { databases: WALLETS },
        sizes: [Size { id: "dbscale6", nodes: 6, target: None }, Size { id: "dbscale9", nodes: 9, target: None }],
        ..WRITES
    },
    Series {
        what: "resizes",
        work: Work::Resize,
        over_http: false,
        workers_per_node: 4,
        cores: 0.3,
        base: 1,
        sizes: [Size { id: "resize2", nodes: 2, target: None }, Size { id: "resize4", nodes: 4, target: None }],
    },
];

/// Returns the ratios, and the work of the busiest node in each cluster.
pub async fn run(bench: &Bench) -> Result<(Vec<Comparison>, Vec<Figure>)> {
    let (mut compared, mut figures) = (Vec::new(), Vec::new());
    for series in &SERIES {
        let sizes: Vec<_> = series.sizes.iter().filter(|size| bench.args.has(size.id)).collect();
        if sizes.is_empty() {
            continue;
        }
        let (base, is_capped) = measure(bench, series, series.base, bench.args.caps, &mut figures).await?;
        let rate = if is_capped { "capped" } else { "rates per CPU second of the busiest node" };
        for &Size { id, nodes, target } in sizes {
            let (rounds, is_also_capped) = measure(bench, series, nodes, is_capped, &mut figures).await?;
            anyhow::ensure!(is_also_capped == is_capped, "only the smallest cluster could be capped");
            compared.push(Comparison {
                id,
                what: series.what,
                workers: nodes * series.workers_per_node,
                peer: format!("{nodes} nodes against {}, {rate}", series.base),
                ranked: true,
                target,
                cpu_target: None,
                rounds: [rounds, base.clone()],
            });
        }
    }
    Ok((compared, figures))
}

/// Runs the rounds on a new cluster with this many working nodes, and returns whether they were capped.
async fn measure(
    bench: &Bench,
    series: &Series,
    nodes: usize,
    wants_caps: bool,
    figures: &mut Vec<Figure>,
) -> Result<(Vec<Round>, bool)> {
    let ours = start(bench, series.work, nodes).await?;
    let working = &ours.nodes[ours.nodes.len() - nodes..];
    let workers = nodes * series.workers_per_node;
    // All rounds use one client, which learns the topology and connects to every node during the warm-up.
    let client = ours.client(&ours.account_token).await?.with_deadline(Duration::from_secs(60));
    let run = async |load| match series.over_http {
        true => {
            let connect = |n: usize| Http::connect(working[n % nodes].http, &ours.account_token);
            load::round(try_join_all((0..workers).map(connect)).await?, load, &ours.pids(), &bench.device).await
        }
        false => {
            let writers = (0..workers).map(|_| Rpc { client: client.clone(), events: None });
            load::round(writers.collect(), load, &ours.pids(), &bench.device).await
        }
    };
    let load = Load { work: series.work, workers, length: 3 * bench.args.round, rate: None };
    run(Load { length: bench.args.round, ..load }).await?;

    let capping = working.iter().filter(|_| wants_caps).map(|node| Cap::new(&node.process, series.cores));
    let caps = capping.collect::<Result<Vec<_>>>().unwrap_or_else(|error| {
        eprintln!("measuring without caps: {error:#}");
        Vec::new()
    });
    let is_capped = !caps.is_empty();
    let (before, mut rounds) = (counters(&ours, working).await?, Vec::new());
    for _ in 0..bench.args.rounds {
        let mut round = run(load).await?;
        if !is_capped {
            round.commands_per_second = round.busiest.as_secs_f64().recip();
        }
        rounds.push(round);
    }
    drop(caps);

    let after = counters(&ours, working).await?;
    let calls = rounds.iter().map(|round| round.answered).sum::<usize>() as f64;
    let most = |n: usize| after.iter().zip(&before).map(|(after, before)| after[n] - before[n]).fold(0.0, f64::max);
    let mut report = |what: &str, value: f64| {
        figures.push(figure("scale", format!("{what}: {} on {nodes} nodes", series.what), value));
    };
    let busiest = median(rounds.iter().map(|round| round.busiest.as_secs_f64()).collect());
    report("µs of CPU time per call on the busiest node", busiest * 1e6);
    if let Work::Set { .. } = series.work {
        report("log bytes per call, maximum over all nodes", most(0) / calls);
        report("Raft frames sent per call, maximum over all nodes", most(1) / calls);
        report("groups led, maximum over all nodes", after.iter().map(|node| node[2]).fold(0.0, f64::max));
    }
    Ok((rounds, is_capped))
}

async fn start(bench: &Bench, work: Work, nodes: usize) -> Result<Commons> {
    let groups = bench.args.groups.or(Some(GROUPS));
    if let Work::Resize = work {
        let mut ours = Commons::start_with(bench, &binary()?, 1, groups, "--services none").await?;
        ours.flags = "--services image";
        ours.grow(bench, nodes).await?;
        return Ok(ours);
    }
    let ours = Commons::start_with(bench, &binary()?, nodes, groups, "").await?;
    if let Work::Set { .. } = work {
        ours.fill(0..KEYS).await?;
    }
    let began = Instant::now();
    while began.elapsed() < BALANCED_WITHIN {
        let leads = ours.leads().await?;
        if leads.iter().max().zip(leads.iter().min()).is_some_and(|(most, least)| most - least <= 1) {
            break;
        }
        load::wait(Duration::from_millis(200)).await;
    }
    ours.settled().await?;
    Ok(ours)
}

/// Returns each node's log bytes, sent Raft frames and number of groups led.
async fn counters(ours: &Commons, nodes: &[Node]) -> Result<Vec<[f64; 3]>> {
    let names = ["commons_log_written_bytes", "commons_raft_frames_sent", "commons_groups_led"];
    try_join_all(nodes.iter().map(|node| ours.metrics(node, names))).await
}
