//! The upgrade drill: `drill --from PROGRAM [--seed S] [--services]`. It upgrades three nodes under load, from an
//! earlier binary to this one.
//!
//! No acknowledged write may be lost or repeated, and every key must be linearizable. Afterwards the cluster must use
//! the newest format, both between nodes and in every data directory. The drill also checks the downgrade: the earlier
//! binary must start on a directory whose format it knows, and must otherwise refuse with an error that names the
//! format.
//!
//! An upgrade from before format 8 stops all nodes, and callers retry across the outage. Any other upgrade replaces one
//! node at a time, and callers must not notice: no call of the Rust client and no HTTP call to a running node may fail.
//!
//! The load includes actors, workflows and retried functions, so the earlier binary must be of release 0.1.2 or later.
//! The callers of actors repeat a call after a temporary error.

mod code;
mod orders;

use anyhow::{Context, Result, bail, ensure};
use code::CodeLoad;
use futures::future::join_all;
use rand::SeedableRng;
use rand::rngs::StdRng;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tests::cluster::{Cluster, Size};
use tests::history::{self, Recorder};
use tests::load::steady::{self, LiveNodes, SteadyLoad};
use tests::load::{self, Keys, Listeners, Until, check, read_all};
use tests::{Setup, binary, wait};

const SIZE: Size = Size { nodes: 3, groups: 16 };
const TIMEOUT: Duration = Duration::from_secs(120);
/// The number of clients of each kind.
const CLIENTS: usize = 3;
/// How long the load runs at least, before the first node is upgraded and after each one.
const STEADY_PERIOD: Duration = Duration::from_secs(3);
/// The oldest format from which a cluster upgrades one node at a time.
const FIRST_ROLLING_FORMAT: u64 = 8;

struct Options {
    from: PathBuf,
    seed: u64,
    /// Whether the nodes are started with `--services`.
    limits_services: bool,
}

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let run = || -> Result<()> {
        let options = parse(&args)?;
        println!("seed {}", options.seed);
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
        runtime.block_on(run(options))
    };
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            println!("VIOLATION {why:#}");
            ExitCode::FAILURE
        }
    }
}

fn parse(args: &[String]) -> Result<Options> {
    let (mut from, mut seed, mut limits_services) = (None, rand::random::<u64>() % 1_000_000, false);
    let mut args = args.iter();
    while let Some(name) = args.next() {
        let mut value = || args.next().with_context(|| format!("{name} needs a value"));
        match name.as_str() {
            "--from" => from = Some(PathBuf::from(value()?)),
            "--seed" => seed = value()?.parse().context("--seed needs a number")?,
            "--services" => limits_services = true,
            _ => bail!("unknown flag {name}; usage: drill --from PROGRAM [--seed S] [--services]"),
        }
    }
    Ok(Options { from: from.context("--from PROGRAM is required: the binary to upgrade from")?, seed, limits_services })
}

/// Returns a node's value of `--services`. The second node runs none, so in a rolling upgrade it first forwards calls
/// from the earlier binary to this one, and then the other way round.
fn services_of(number: usize) -> &'static str {
    match number {
        1 => "none",
        _ => "cache,wallet,db,function,actor,workflow",
    }
}

/// Returns the oldest and the newest format that a binary supports.
fn formats(program: &Path) -> Result<(u64, u64)> {
    let output = Command::new(program).args(["version", "--output", "json"]).output()?;
    let version: Value = serde_json::from_slice(&output.stdout)?;
    let number = |name: &str| version["formats"][name].as_u64();
    match (number("oldest"), number("newest")) {
        (Some(oldest), Some(newest)) => Ok((oldest, newest)),
        _ => bail!("{} reports no format versions, so it is too old to upgrade from", program.display()),
    }
}

async fn run(Options { from, seed, limits_services }: Options) -> Result<()> {
    let (earlier, now) = (formats(&from)?, formats(&binary::commons()?)?);
    ensure!(now.0 <= earlier.1, "the two binaries have no format in common: {earlier:?} and {now:?}");
    println!("formats: from {} to {}", earlier.1, now.1);
    let is_rolling = earlier.1 >= FIRST_ROLLING_FORMAT;
    let configure = |number, setup: Setup| {
        let setup = setup.program(Some(from.clone()));
        Ok(if limits_services { setup.arg("--services").arg(services_of(number)) } else { setup })
    };
    let mut cluster = Cluster::start_with(SIZE, None, configure).await?;
    cluster.settled(TIMEOUT).await?;
    wait_for_format(&cluster, earlier.1).await?;
    let mut workload = Workload::begin(&cluster, seed, is_rolling).await?;
    if is_rolling {
        upgrade_in_turn(&mut cluster, &mut workload).await?;
    } else {
        check_refusal_to_roll(&mut cluster, &mut workload, &from).await?;
        upgrade_together(&mut cluster, &mut workload).await?;
    }
    wait_for_format(&cluster, now.1).await?;
    workload.progress().await?;
    println!("{}", workload.end(&cluster).await?);
    check_downgrade(&mut cluster, &from, earlier.1 < now.1).await?;
    cluster.check_no_panic()?;
    println!("no violation");
    Ok(())
}

async fn upgrade_in_turn(cluster: &mut Cluster, workload: &mut Workload) -> Result<()> {
    for number in 0..SIZE.nodes {
        workload.progress().await?;
        let _down = workload.live_nodes.take_down(number).await;
        let began = Instant::now();
        stop(cluster, number).await?;
        let stopped = began.elapsed();
        cluster.nodes[number].setup.set_program(None);
        cluster.nodes[number].restart().await?;
        cluster.settled(TIMEOUT).await?;
        println!("node {}: stopped within {stopped:?}, cluster settled after {:?}", number + 1, began.elapsed());
    }
    Ok(())
}

/// Checks that this binary does not start beside running nodes of the earlier one, and that the operator can go back.
async fn check_refusal_to_roll(cluster: &mut Cluster, workload: &mut Workload, from: &Path) -> Result<()> {
    workload.progress().await?;
    let _down = workload.live_nodes.take_down(0).await;
    stop(cluster, 0).await?;
    let node = &mut cluster.nodes[0];
    node.setup.set_program(None);
    node.spawn()?;
    let exit = node.ended(TIMEOUT).await?;
    let is_refused = exit.code() == Some(1) && exit.stderr.to_lowercase().contains("stop all nodes");
    ensure!(is_refused, "this binary did not refuse as expected: {}: {}", exit.status, exit.stderr);
    node.setup.set_program(Some(from.into()));
    node.restart().await?;
    println!("this binary refuses to start beside the earlier one and says why");
    cluster.settled(TIMEOUT).await
}

async fn upgrade_together(cluster: &mut Cluster, workload: &mut Workload) -> Result<()> {
    workload.progress().await?;
    let _down = join_all((0..SIZE.nodes).map(|number| workload.live_nodes.take_down(number))).await;
    let began = Instant::now();
    for number in 0..SIZE.nodes {
        stop(cluster, number).await?;
    }
    for node in &mut cluster.nodes {
        node.setup.set_program(None);
        node.spawn()?;
    }
    for node in &mut cluster.nodes {
        node.ready().await?;
    }
    cluster.settled(TIMEOUT).await?;
    println!("all nodes stopped together, cluster settled after {:?}", began.elapsed());
    Ok(())
}

async fn stop(cluster: &mut Cluster, number: usize) -> Result<()> {
    let exit = cluster.nodes[number].stop().await?;
    ensure!(exit.code() == Some(0), "node {} ended with {}: {}", number + 1, exit.status, exit.stderr);
    Ok(())
}

/// Waits until every node reports `format`, both in its status and in its data directory.
async fn wait_for_format(cluster: &Cluster, format: u64) -> Result<()> {
    let poll = || async {
        for (number, node) in cluster.nodes.iter().enumerate() {
            let identity = std::fs::read_to_string(node.path("identity"))?;
            let is_recorded = identity.lines().nth(1) == Some(&format!("format {format}"));
            if !is_recorded || cluster.status(number).await?["format"] != format {
                return Ok(None);
            }
        }
        Ok(Some(()))
    };
    wait::until(&format!("format {format} on all nodes and in their folders"), TIMEOUT, poll).await
}

/// Checks the downgrade by starting the earlier binary on an upgraded data directory. If `refused` is set, it must
/// refuse to start.
async fn check_downgrade(cluster: &mut Cluster, from: &Path, refused: bool) -> Result<()> {
    let node = &mut cluster.nodes[1];
    node.stop().await?;
    node.setup.set_program(Some(from.into()));
    if refused {
        node.spawn()?;
        let exit = node.ended(TIMEOUT).await?;
        let is_refused = exit.code() == Some(1) && exit.stderr.contains("start the newer program again");
        ensure!(is_refused, "the earlier binary did not refuse as expected: {}: {}", exit.status, exit.stderr);
        println!("the earlier binary refuses the upgraded data directory and says why");
    } else {
        node.restart().await?;
        cluster.settled(TIMEOUT).await?;
        println!("the format has not changed, and the earlier binary still works");
        cluster.nodes[1].stop().await?;
    }
    cluster.nodes[1].setup.set_program(None);
    cluster.nodes[1].restart().await?;
    cluster.settled(TIMEOUT).await
}

/// The load that runs against the cluster during the upgrade.
struct Workload {
    live_nodes: LiveNodes,
    stop: Arc<AtomicBool>,
    /// The calls that must never fail. They run only during a rolling upgrade.
    steady: Option<SteadyLoad>,
    wallet_clients: tokio::task::JoinSet<Result<Vec<load::Record>>>,
    keys: tokio::task::JoinSet<Result<Vec<history::Event>>>,
    listeners: Vec<Listeners>,
    recorder: Recorder,
    code: CodeLoad,
}

impl Workload {
    async fn begin(cluster: &Cluster, seed: u64, is_rolling: bool) -> Result<Workload> {
        let mut random = StdRng::seed_from_u64(seed);
        let (live_nodes, stop, recorder) = (LiveNodes::default(), Arc::<AtomicBool>::default(), Recorder::default());
        cluster.http_clients(0).into_iter().for_each(|listener| live_nodes.add(listener));
        let (mut listeners, mut counting) = (vec![], vec![]);
        for number in 0..CLIENTS {
            listeners.push(cluster.listeners(number).await?);
            counting.push(cluster.client(number).await?);
        }
        check::create(&listeners[0]).await?;
        let code = CodeLoad::start(cluster, &live_nodes, seed).await?;
        let until = Until::Stopped(stop.clone());
        let wallet_clients = load::start("drill", &listeners, &mut random, &until);
        let keys = Keys::new("drill", recorder.clone()).start(&listeners, &mut random, &until);
        let steady = is_rolling.then(|| SteadyLoad::start(counting, &live_nodes, false));
        Ok(Workload { live_nodes, stop, steady, wallet_clients, keys, listeners, recorder, code })
    }

    /// Lets the load run on the nodes as they are now.
    async fn progress(&mut self) -> Result<()> {
        wait::pass(STEADY_PERIOD).await;
        self.code.progress().await
    }

    async fn end(self, cluster: &Cluster) -> Result<String> {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(steady) = self.steady {
            let stats = steady.end().await.context("a call failed")?;
            steady::check(&stats, &cluster.http(1)).await?;
        }
        self.code.end().await?;
        let records = load::collect(self.wallet_clients).await?;
        let mut before = Default::default();
        check::era(&self.listeners[0], &records, &mut before).await?;
        for record in records.iter().filter(|record| record.op.has_id()).take(50) {
            check::idempotent_retry(&self.listeners[0], record).await?;
        }
        let mut events = load::collect(self.keys).await?;
        let reads = read_all(&self.listeners, &self.recorder, &events).await?;
        events.extend(reads);
        let checked = tokio::task::spawn_blocking(move || history::check(&events)).await??;
        Ok(format!("{} operations on wallets and counters verified; {checked}", records.len()))
    }
}
