//! Runs one round of workers against a store, and measures throughput, latency and resource use.

mod expected;
mod work;
mod writer;

pub use expected::fill;
pub use work::{Work, Worker};
pub use writer::Writer;

use crate::disk::Device;
use crate::machine::{self, CpuTime};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use std::time::{Duration, Instant};
use tokio::task::LocalSet;

/// Different keys all writers of a round choose from, together.
pub const KEYS: u64 = 100_000;
/// Bytes of a value.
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
    /// The device's, all of them; `None` if nobody counts them.
    pub flushes_per_second: Option<f64>,
    /// CPU time a command: the store's and the writers'.
    pub store: Duration,
    pub writers: Duration,
    /// The part of the machine that others used meanwhile.
    pub others: f64,
}

/// The parameters of a round.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    pub work: Work,
    pub workers: usize,
    pub length: Duration,
    /// Commands that are due each second; `None` = each when the one before is answered.
    pub rate: Option<f64>,
}

/// Runs `writers` against the store with these `pids`.
pub async fn round<W: Writer + 'static>(writers: Vec<W>, load: Load, pids: &[u32], device: &Device) -> Result<Round> {
    // Values of different rounds must not be taken for each other.
    let tag = rand::random::<u32>().into();
    let workers =
        writers.into_iter().enumerate().map(|(n, writer)| Worker::prepare(writer, load.work, n, load.workers, tag));
    let workers = try_join_all(workers).await?;
    let (local, began) = (LocalSet::new(), Instant::now());
    let running = workers.into_iter().enumerate().map(|(n, worker)| local.spawn_local(drive(worker, n, load, began)));
    let running = try_join_all(running.collect::<Vec<_>>());
    local.run_until(wait(BEGINNING)).await;
    let before = CounterReading::now(pids, device)?;
    local.run_until(wait(load.length)).await;
    let after = CounterReading::now(pids, device)?;
    let mut done = local.run_until(running).await?.into_iter().collect::<Result<Vec<_>>>()?;
    let owed = try_join_all(done.iter_mut().map(|(worker, ..)| worker.check())).await?;
    for wallet in 0..work::WALLETS {
        let missing: i64 = owed.iter().map(|owed| owed[wallet]).sum();
        ensure!(missing == 0, "LOST: wallet {wallet} lacks {missing} of what was acknowledged");
    }
    let answered = done.iter().map(|(.., answered)| answered).sum();
    summary(done.into_iter().flat_map(|(_, seen, _)| seen).collect(), answered, load.length, before, after)
}

/// Works until the round is over. Returns the latencies of the commands within it, and the number of all commands.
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
            // How late our timer is, is not the store's doing.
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
    own: CpuTime,
    machine: Duration,
}

impl CounterReading {
    fn now(pids: &[u32], device: &Device) -> Result<CounterReading> {
        Ok(CounterReading {
            at: Instant::now(),
            flushes: device.flushes(),
            store: CpuTime::together(pids),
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
        others: others.as_secs_f64() / took.as_secs_f64() / machine::cores() as f64,
    })
}

/// Lets a round run.
pub async fn wait(time: Duration) {
    // tidy: sleep because the time that passes is what is measured, nothing is waited for
    tokio::time::sleep(time).await;
}
