//! Runs one round of workers against a store, and measures throughput, latency and resource use.

mod expected;
mod work;
mod writer;

pub use expected::fill;
pub use work::{Content, Function, RecordCall, WALLETS, Work, Worker};
pub use writer::Writer;

use crate::disk::Device;
use crate::machine::{self, CpuTime};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use std::time::{Duration, Instant};
use tokio::task::LocalSet;

/// The total number of distinct keys that the writers of a round choose from.
pub const KEYS: u64 = 100_000;
/// The size of a value, in bytes.
pub const VALUE_BYTES: usize = 128;
/// The warm-up time, after which connections are established and batches have reached their usual size.
pub const BEGINNING: Duration = Duration::from_millis(300);

/// What a round measured.
#[derive(Clone, Copy, Debug, Default)]
pub struct Round {
    pub commands_per_second: f64,
    /// The number of commands, including those of the warm-up and those that ended after the round.
    pub answered: usize,
    pub p50: Duration,
    pub p99: Duration,
    /// The flush rate of the whole device, from all processes. It is `None` if the kernel does not count flushes.
    pub flushes_per_second: Option<f64>,
    /// The CPU time that the store used per command. The next field is the CPU time that the writers used per command.
    pub store: Duration,
    pub writers: Duration,
    /// The part of `store` that its busiest process used.
    pub busiest: Duration,
    /// The share of the machine's CPU that other processes used during the round.
    pub others: f64,
}

/// The parameters of a round.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    pub work: Work,
    pub workers: usize,
    pub length: Duration,
    /// The number of commands to send per second. With `None`, each worker sends a command as soon as its previous one
    /// is answered.
    pub rate: Option<f64>,
}

/// Runs `writers` against the store with these `pids`.
pub async fn round<W: Writer + 'static>(writers: Vec<W>, load: Load, pids: &[u32], device: &Device) -> Result<Round> {
    // A random tag keeps the values of different rounds from being mistaken for each other.
    let tag = rand::random::<u32>().into();
    let workers =
        writers.into_iter().enumerate().map(|(n, writer)| Worker::prepare(writer, load.work, n, load.workers, tag));
    let workers = try_join_all(workers).await?;
    if load.work.may_be_slow() && load.rate.is_none() {
        return round_of_whole_commands(workers, load.length, pids, device).await;
    }
    let (local, began) = (LocalSet::new(), Instant::now());
    let running = workers.into_iter().enumerate().map(|(n, worker)| local.spawn_local(drive(worker, n, load, began)));
    let running = try_join_all(running.collect::<Vec<_>>());
    local.run_until(wait(BEGINNING)).await;
    let before = CounterReading::now(pids, device)?;
    local.run_until(wait(load.length)).await;
    let after = CounterReading::now(pids, device)?;
    let mut done = local.run_until(running).await?.into_iter().collect::<Result<Vec<_>>>()?;
    let owed = try_join_all(done.iter_mut().map(|(worker, ..)| worker.check())).await?;
    for wallet in 0..WALLETS {
        let missing: i64 = owed.iter().map(|owed| owed[wallet]).sum();
        ensure!(missing == 0, "LOST: wallet or item {wallet} is {missing} below its acknowledged total");
    }
    let answered = done.iter().map(|(.., answered)| answered).sum();
    summary(done.into_iter().flat_map(|(_, seen, _)| seen).collect(), answered, load.length, before, after)
}

/// Runs a round that begins and ends while no command is in flight. It lasts at least `length`.
async fn round_of_whole_commands<W: Writer>(
    mut workers: Vec<Worker<W>>,
    length: Duration,
    pids: &[u32],
    device: &Device,
) -> Result<Round> {
    let warm_up = try_join_all(workers.iter_mut().map(|worker| repeat(worker, BEGINNING))).await?.concat();
    let before = CounterReading::now(pids, device)?;
    let latencies = try_join_all(workers.iter_mut().map(|worker| repeat(worker, length))).await?.concat();
    let after = CounterReading::now(pids, device)?;
    try_join_all(workers.iter_mut().map(Worker::check)).await?;
    let answered = warm_up.len() + latencies.len();
    summary(latencies, answered, after.at - before.at, before, after)
}

/// Starts commands until `length` has passed, and returns their latencies.
async fn repeat<W: Writer>(worker: &mut Worker<W>, length: Duration) -> Result<Vec<Duration>> {
    let (began, mut latencies) = (Instant::now(), Vec::new());
    while began.elapsed() < length {
        let sent = Instant::now();
        worker.step().await?;
        latencies.push(sent.elapsed());
    }
    Ok(latencies)
}

/// Runs one worker until the round is over. Returns the latencies of the commands within the measured period, and the
/// total number of commands.
async fn drive<W: Writer>(
    mut worker: Worker<W>,
    n: usize,
    load: Load,
    began: Instant,
) -> Result<(Worker<W>, Vec<Duration>, usize)> {
    let (mut latencies, mut answered) = (Vec::with_capacity(1 << 10), 0);
    for turn in (n..).step_by(load.workers) {
        let mut due = load.rate.map_or_else(Instant::now, |rate| began + Duration::from_secs_f64(turn as f64 / rate));
        if due > Instant::now() {
            tokio::time::sleep_until(due.into()).await;
            // Any lateness of our own timer must not count towards the store's latency.
            due = Instant::now();
        }
        worker.step().await.with_context(|| format!("worker {n}"))?;
        answered += 1;
        match began.elapsed() {
            time if time < BEGINNING => {}
            time if time < BEGINNING + load.length => latencies.push(due.elapsed()),
            _ => break,
        }
    }
    Ok((worker, latencies, answered))
}

/// A reading of the resource counters.
struct CounterReading {
    at: Instant,
    flushes: Option<u64>,
    store: CpuTime,
    processes: Vec<CpuTime>,
    own: CpuTime,
    machine: Duration,
}

impl CounterReading {
    fn now(pids: &[u32], device: &Device) -> Result<CounterReading> {
        Ok(CounterReading {
            at: Instant::now(),
            flushes: device.flushes(),
            store: CpuTime::together(pids),
            processes: pids.iter().map(|&pid| CpuTime::together(&[pid])).collect(),
            own: CpuTime::own()?,
            machine: machine::user_time()?,
        })
    }
}

fn summary(
    mut latencies: Vec<Duration>,
    answered: usize,
    length: Duration,
    before: CounterReading,
    after: CounterReading,
) -> Result<Round> {
    let commands = latencies.len();
    ensure!(commands > 0, "no command was answered in the whole round");
    latencies.sort_unstable();
    let percentile = |part: usize| latencies[(commands * part / 100).min(commands - 1)];
    let took = after.at - before.at;
    let (store, own) = (after.store.since(before.store), after.own.since(before.own));
    let each = after.processes.iter().zip(&before.processes).map(|(after, before)| after.since(*before).all());
    let machine = after.machine.saturating_sub(before.machine);
    let others = machine.saturating_sub(store.user + own.user);
    let flushes = before.flushes.zip(after.flushes).map(|(before, after)| after - before);
    Ok(Round {
        commands_per_second: commands as f64 / length.as_secs_f64(),
        answered,
        p50: percentile(50),
        p99: percentile(99),
        flushes_per_second: flushes.map(|flushes| flushes as f64 / took.as_secs_f64()),
        store: store.all() / commands as u32,
        writers: own.all() / commands as u32,
        busiest: each.max().unwrap_or_default() / commands as u32,
        others: others.as_secs_f64() / took.as_secs_f64() / machine::cores() as f64,
    })
}

/// Sleeps for `time`, for example while a round runs.
pub async fn wait(time: Duration) {
    // tidy: sleep because the measurement lasts for a fixed time, and there is no event to wait for
    tokio::time::sleep(time).await;
}
