//! `spread [--mib N] [--rate N] [--move-mib N] [--groups N] [--nodes N]` measures how a cluster with data takes in one
//! more node.
//!
//! It fills the nodes with `cache` rows, writes small values at a fixed rate without waiting for replies, and then lets
//! another node join. It prints how long the rebalancing took, and the write latency before, during and after it. It
//! asserts no threshold, because the figures depend on what else the machine is doing.

mod figures;
mod writes;

use anyhow::{Context, Result, bail};
use client::Client;
use figures::{Latencies, MachineCounters};
use services::cache::SetRequest;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tests::cluster::{Cluster, Size};
use tests::{Setup, Verb, wait};
use writes::{Phase, Writes};

/// The size of the values that fill the cluster, which is just under the limit of `cache`.
const VALUE_BYTES: usize = 60 << 10;
/// The number of concurrent writers that fill the cluster.
const FILLERS: u64 = 8;
/// How long the steady writes run before the join, and again after the rebalancing.
const STEADY_PERIOD: Duration = Duration::from_secs(20);
/// The time limit for rebalancing, which allows for a gigabyte on a slow machine.
const SPREAD_WITHIN: Duration = Duration::from_secs(900);

#[derive(Clone, Copy)]
struct Options {
    mib: u64,
    rate: u64,
    /// The nodes' `--move-rate` in MiB. The default is the same as the nodes' own.
    move_mib: u64,
    groups: u16,
    nodes: usize,
}

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let run = || -> Result<()> {
        let options = parse(&args)?;
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
        runtime.block_on(run(options))
    };
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("spread: {why:#}");
            ExitCode::FAILURE
        }
    }
}

fn parse(args: &[String]) -> Result<Options> {
    let mut options = Options { mib: 1024, rate: 200, move_mib: 5, groups: 16, nodes: 3 };
    for pair in args.chunks(2) {
        let [name, value] = pair else { bail!("{} needs a number", pair[0]) };
        let number: u64 = value.parse().with_context(|| format!("{name} {value}"))?;
        match name.as_str() {
            "--mib" => options.mib = number,
            "--rate" => options.rate = number.max(1),
            "--move-mib" => options.move_mib = number,
            "--groups" => options.groups = u16::try_from(number)?,
            "--nodes" => options.nodes = usize::try_from(number)?,
            other => {
                bail!("bad flag {other}; usage: spread [--mib N] [--rate N] [--move-mib N] [--groups N] [--nodes N]")
            }
        }
    }
    Ok(options)
}

async fn run(options: Options) -> Result<()> {
    let (size, rate) = (Size { nodes: options.nodes, groups: options.groups }, format!("{}MiB", options.move_mib));
    let mut cluster = Cluster::start_with(size, None, |_, setup| Ok(setup.arg("--move-rate").arg(&rate))).await?;
    cluster.settled(Duration::from_secs(60)).await?;
    let client = cluster.client(0).await?;
    let began = Instant::now();
    fill(&client, options.mib).await?;
    println!("{} MiB written in {:.1} s", options.mib, began.elapsed().as_secs_f32());
    cluster.settled(Duration::from_secs(60)).await?;
    // Let the flushes and compactions from the filling finish, so that they are not measured.
    wait::pass(STEADY_PERIOD).await;

    let writes = Writes::start(client.clone(), options.rate);
    wait::pass(STEADY_PERIOD).await;
    writes.set_phase(Phase::Joining);
    let (machine, joined) = (MachineCounters::now(&cluster)?, Instant::now());
    add_node(&mut cluster).await?;
    println!("joined after {:.1} s", joined.elapsed().as_secs_f32());
    wait_for_rebalancing(&cluster, joined).await?;
    let spread = joined.elapsed();
    machine.print_usage_since(&cluster, spread)?;
    writes.set_phase(Phase::After);
    wait::pass(STEADY_PERIOD).await;
    let latencies = writes.end().await?;
    println!("spread evenly after {:.1} s", spread.as_secs_f32());
    let [before, meanwhile, after] = latencies;
    for (when, latencies) in [("before", &before), ("meanwhile", &meanwhile), ("after", &after)] {
        println!("writes {when:<10} {latencies}");
    }
    println!("slowest writes since the join at {:.2} s: {}", STEADY_PERIOD.as_secs_f32(), meanwhile.slowest(30));
    println!("p99 during rebalancing ÷ p99 before: {:.1}", Latencies::ratio(&meanwhile, &before));
    cluster.check_no_panic()
}

/// Writes `mib` MiB of values, each under a new key.
async fn fill(client: &Client, mib: u64) -> Result<()> {
    let (count, next) = (mib * (1 << 20) / VALUE_BYTES as u64, Arc::new(AtomicU64::new(0)));
    let mut filling = tokio::task::JoinSet::new();
    for _ in 0..FILLERS {
        let (client, next) = (client.clone(), next.clone());
        filling.spawn(async move {
            loop {
                let n = next.fetch_add(1, Ordering::Relaxed);
                if n >= count {
                    return Ok::<(), client::Error>(());
                }
                let (key, value) = (format!("filled-{n}"), writes::text(VALUE_BYTES));
                client.call(SetRequest { key, value, ..Default::default() }).await?;
            }
        });
    }
    while let Some(done) = filling.join_next().await {
        done??;
    }
    Ok(())
}

/// Adds one node to the cluster.
async fn add_node(cluster: &mut Cluster) -> Result<()> {
    let first = &cluster.nodes[0];
    let token = first.token().context("the first node has no token")?;
    let setup = Setup::new(Verb::Start)?.token(&token)?.arg("--join").arg(first.listen().to_string());
    let node = setup.arg("--secret-file").arg(first.path("secret")).start().await?;
    cluster.nodes.push(node);
    Ok(())
}

/// Waits until every group has finished its membership changes, and the new node has its share of the replicas.
async fn wait_for_rebalancing(cluster: &Cluster, joined: Instant) -> Result<()> {
    let newest = cluster.nodes.len() - 1;
    // The meta group counts too.
    let share = (usize::from(cluster.size.groups) + 1) * 3 / cluster.nodes.len();
    let mut last_printed = usize::MAX;
    loop {
        let mut statuses = vec![];
        for number in 0..cluster.nodes.len() {
            statuses.extend(cluster.status(number).await.ok());
        }
        let left = figures::unsettled(&statuses, 3);
        let placed = statuses.get(newest).map_or(0, figures::placed);
        if left != last_printed {
            last_printed = left;
            println!(
                "{:>6.1} s: {placed} replicas placed on the new node, {left} groups still moving",
                joined.elapsed().as_secs_f32()
            );
        }
        if placed >= share && left == 0 && cluster.settled(Duration::ZERO).await.is_ok() {
            return Ok(());
        }
        if joined.elapsed() > SPREAD_WITHIN {
            cluster.settled(Duration::ZERO).await.context("rebalancing did not finish in time")?;
            anyhow::ensure!(placed >= share, "the new node got only {placed} of its {share} replicas in time");
        }
        wait::pass(Duration::from_millis(100)).await;
    }
}
