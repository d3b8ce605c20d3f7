//! The upgrade drill: `drill --from PROGRAM [--seed S]`. It upgrades three nodes under load, one at a time, from an
//! earlier binary to this one.
//!
//! Callers must not notice. No call of the Rust client and no HTTP call to a running node may fail, no acknowledged
//! write may be lost or repeated, and every key must be linearizable. Afterwards the cluster must use the newest
//! format, both between nodes and in every data directory. The drill also checks the downgrade: the earlier binary must
//! start on a directory whose format it knows, and must otherwise refuse with an error that names the format.

use anyhow::{Context, Result, bail, ensure};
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
use tests::load::steady::{self, Steady, Up};
use tests::load::{self, Keys, Listeners, Until, check, read_all};
use tests::{binary, wait};

const SIZE: Size = Size { nodes: 3, groups: 16 };
const SOON: Duration = Duration::from_secs(120);
/// The number of clients of each kind.
const CLIENTS: usize = 3;
/// How long the load runs before the first upgrade and after the last.
const CALM: Duration = Duration::from_secs(3);

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let run = || -> Result<()> {
        let (from, seed) = parse(&args)?;
        println!("seed {seed}");
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
        runtime.block_on(run(&from, seed))
    };
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            println!("VIOLATION {why:#}");
            ExitCode::FAILURE
        }
    }
}

fn parse(args: &[String]) -> Result<(PathBuf, u64)> {
    let (mut from, mut seed) = (None, rand::random::<u64>() % 1_000_000);
    for pair in args.chunks(2) {
        let [name, value] = pair else { bail!("{} needs a value", pair[0]) };
        match name.as_str() {
            "--from" => from = Some(PathBuf::from(value)),
            "--seed" => seed = value.parse().with_context(|| format!("--seed {value}"))?,
            _ => bail!("unknown flag {name}; usage: drill --from PROGRAM [--seed S]"),
        }
    }
    Ok((from.context("--from PROGRAM is required: the binary to upgrade from")?, seed))
}

/// Returns the oldest and the newest format that a binary supports.
fn formats(program: &Path) -> Result<(u64, u64)> {
    let output = Command::new(program).args(["version", "--output", "json"]).output()?;
    let told: Value = serde_json::from_slice(&output.stdout)?;
    let number = |name: &str| told["formats"][name].as_u64();
    match (number("oldest"), number("newest")) {
        (Some(oldest), Some(newest)) => Ok((oldest, newest)),
        _ => bail!("{} reports no format versions, so it is too old for a rolling upgrade", program.display()),
    }
}

async fn run(from: &Path, seed: u64) -> Result<()> {
    let (earlier, now) = (formats(from)?, formats(&binary::commons()?)?);
    ensure!(now.0 <= earlier.1, "the two binaries have no format in common: {earlier:?} and {now:?}");
    println!("formats: from {} to {}", earlier.1, now.1);
    let mut cluster = Cluster::start_with(SIZE, None, |_, setup| Ok(setup.program(Some(from.into())))).await?;
    cluster.settled(SOON).await?;
    works_in(&cluster, earlier.1).await?;
    let work = Work::begin(&cluster, seed).await?;
    wait::pass(CALM).await;
    for number in 0..SIZE.nodes {
        let _down = work.up.take_down(number).await;
        let began = Instant::now();
        let exit = cluster.nodes[number].stop().await?;
        ensure!(exit.code() == Some(0), "node {} ended with {}: {}", number + 1, exit.status, exit.said);
        let stopped = began.elapsed();
        cluster.nodes[number].setup.set_program(None);
        cluster.nodes[number].restart().await?;
        cluster.settled(SOON).await?;
        println!("node {}: stopped within {stopped:?}, cluster settled after {:?}", number + 1, began.elapsed());
    }
    works_in(&cluster, now.1).await?;
    wait::pass(CALM).await;
    println!("{}", work.end(&cluster).await?);
    back(&mut cluster, from, earlier.1 < now.1).await?;
    cluster.check_no_panic()?;
    println!("no violation");
    Ok(())
}

/// Waits until every node reports `format`, both in its status and in its data directory.
async fn works_in(cluster: &Cluster, format: u64) -> Result<()> {
    let look = || async {
        for (number, node) in cluster.nodes.iter().enumerate() {
            let identity = std::fs::read_to_string(node.path("identity"))?;
            let folder = identity.lines().nth(1) == Some(&format!("format {format}"));
            if !folder || cluster.status(number).await?["format"] != format {
                return Ok(None);
            }
        }
        Ok(Some(()))
    };
    wait::until(&format!("format {format} on all nodes and in their folders"), SOON, look).await
}

/// Checks the downgrade by starting the earlier binary on an upgraded data directory. If `refused` is set, it must
/// refuse to start.
async fn back(cluster: &mut Cluster, from: &Path, refused: bool) -> Result<()> {
    let node = &mut cluster.nodes[1];
    node.stop().await?;
    node.setup.set_program(Some(from.into()));
    if refused {
        node.spawn()?;
        let exit = node.ended(SOON).await?;
        let named = exit.code() == Some(1) && exit.said.contains("start the newer program again");
        ensure!(named, "the earlier binary did not refuse as expected: {}: {}", exit.status, exit.said);
        println!("the earlier binary refuses the upgraded data directory and says why");
    } else {
        node.restart().await?;
        cluster.settled(SOON).await?;
        println!("the format has not changed, and the earlier binary still works");
        cluster.nodes[1].stop().await?;
    }
    cluster.nodes[1].setup.set_program(None);
    cluster.nodes[1].restart().await?;
    cluster.settled(SOON).await
}

/// The load that runs against the cluster during the upgrade.
struct Work {
    up: Up,
    stop: Arc<AtomicBool>,
    steady: Steady,
    money: tokio::task::JoinSet<Result<Vec<load::Record>>>,
    keys: tokio::task::JoinSet<Result<Vec<history::Event>>>,
    listeners: Vec<Listeners>,
    recorder: Recorder,
}

impl Work {
    async fn begin(cluster: &Cluster, seed: u64) -> Result<Work> {
        let mut random = StdRng::seed_from_u64(seed);
        let (up, stop, recorder) = (Up::default(), Arc::<AtomicBool>::default(), Recorder::default());
        cluster.https(0).into_iter().for_each(|listener| up.add(listener));
        let (mut listeners, mut counting) = (vec![], vec![]);
        for number in 0..CLIENTS {
            listeners.push(cluster.listeners(number).await?);
            counting.push(cluster.client(number).await?);
        }
        check::create(&listeners[0]).await?;
        let until = Until::Told(stop.clone());
        let money = load::start("drill", &listeners, &mut random, &until);
        let keys = Keys::new("drill", recorder.clone()).start(&listeners, &mut random, &until);
        let steady = Steady::start(counting, &up, false);
        Ok(Work { up, stop, steady, money, keys, listeners, recorder })
    }

    async fn end(self, cluster: &Cluster) -> Result<String> {
        self.stop.store(true, Ordering::Relaxed);
        let worked = self.steady.end().await.context("a call failed")?;
        steady::check(&worked, &cluster.http(1)).await?;
        let told = load::collect(self.money).await?;
        let mut before = Default::default();
        check::era(&self.listeners[0], &told, &mut before).await?;
        for record in told.iter().filter(|record| record.op.has_id()).take(50) {
            check::asked_again(&self.listeners[0], record).await?;
        }
        let mut events = load::collect(self.keys).await?;
        let reads = read_all(&self.listeners, &self.recorder, &events).await?;
        events.extend(reads);
        let checked = tokio::task::spawn_blocking(move || history::check(&events)).await??;
        Ok(format!("{} operations on wallets and counters verified; {checked}", told.len()))
    }
}
