//! `cargo xtask profile` shows where the nodes spend their time in a benchmark case.
//!
//! It observes the release binary from outside, in a separate pass for each measurement because observing has a cost. A
//! *command* is one step of the case (for `e1`: publish, consume and acknowledge). The figures are sums over all nodes.
//!
//! The figures exclude time spent waiting and compactions after a pass, and inlined functions are attributed to their
//! callers. They include a node's background work. That matters most for allocations, whose probes slow the node and
//! change its batch sizes.

mod flame;
mod perf;

use crate::Bench;
use crate::cases::{CASES, Case};
use crate::load::{Work, Worker, Writer};
use crate::stores::{Commons, Store, binary};
use anyhow::{Context, Result, bail};
use futures::future::try_join_all;
use perf::{Perf, Probes};
use std::path::Path;
use std::time::Instant;

pub async fn run(bench: &Bench, folder: &Path) -> Result<()> {
    std::fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
    let ids = &bench.args.ids;
    for id in ids.iter().map(String::as_str).chain(ids.is_empty().then_some("w1")) {
        let case = CASES.iter().find(|case| case.id == id);
        let case = case.with_context(|| format!("{id} cannot be profiled: name a comparison, such as w1"))?;
        for &workers in bench.args.writers.as_deref().unwrap_or(&case.workers[..1]) {
            println!("\n## {id}: {}, {workers} workers\n", case.what);
            let svg = folder.join(format!("{id}-{workers}.svg"));
            match Store::start(bench, case.ours.0, &binary()?).await? {
                Store::Rpc(ours) => {
                    passes(bench, case, &ours, ours.rpc(workers, &ours.account_token).await?, &svg).await?;
                }
                Store::Http(ours) => {
                    passes(bench, case, &ours, try_join_all((0..workers).map(|_| ours.http())).await?, &svg).await?;
                }
                Store::Records(ours) => passes(bench, case, &ours.commons, ours.writers(workers).await?, &svg).await?,
                Store::Web(ours, resource) => {
                    passes(bench, case, &ours, resource.browsers(workers).await?, &svg).await?;
                }
                _ => bail!("{id} cannot be profiled, because its work is done outside the node"),
            }
        }
    }
    Ok(())
}

async fn passes(bench: &Bench, case: &Case, ours: &Commons, writers: Vec<impl Writer>, svg: &Path) -> Result<()> {
    let (work, all) = (case.ours.1, writers.len());
    let workers = writers.into_iter().enumerate().map(|(n, writer)| Worker::prepare(writer, work, n, all, 1));
    let mut watched = ProfiledCluster { bench, pids: ours.pids(), workers: try_join_all(workers).await? };
    // This pass is only a warm-up.
    watched.work().await?;
    watched.disk(work).await?;
    for (what, events) in [
        ("syscalls", "raw_syscalls:sys_enter"),
        ("fsyncs", "syscalls:sys_enter_fsync,syscalls:sys_enter_fdatasync"),
        ("context switches", "context-switches"),
    ] {
        print_figure(&format!("{what} per thousand commands"), watched.count(events).await?.map(|each| each * 1e3));
    }
    for (whose, probes) in [("Rust", Probes::mimalloc(&binary()?)), ("RocksDB and libc", Probes::malloc())] {
        let each = match probes {
            Ok(probes) => watched.count(&probes.events).await?,
            Err(why) => Err(why),
        };
        print_figure(&format!("allocations per command, {whose}"), each);
    }
    watched.sample(svg).await
}

fn print_figure(what: &str, value: Result<f64>) {
    match value {
        Ok(value) => println!("- {what}: {value:.1}"),
        Err(why) => println!("- {what}: not available ({why:#})"),
    }
}

/// The nodes that are profiled, and the prepared workers that put load on them.
struct ProfiledCluster<'a, W> {
    bench: &'a Bench,
    pids: Vec<u32>,
    workers: Vec<Worker<W>>,
}

impl<W: Writer> ProfiledCluster<'_, W> {
    /// Runs one pass of the load, and returns the number of commands in it.
    async fn work(&mut self) -> Result<f64> {
        let end = Instant::now() + 2 * self.bench.args.round;
        let each = try_join_all(self.workers.iter_mut().map(|worker| steps(worker, end))).await?;
        Ok(each.into_iter().sum::<u64>() as f64)
    }

    /// Measures disk writes with the device's counters, because `/proc/PID/io` counts whole folios of the page cache
    /// and omits the filesystem journal.
    async fn disk(&mut self, work: Work) -> Result<()> {
        const KEY_BYTES: usize = 16;
        // Flush first, so that pending writes from a build are not attributed to the node.
        std::process::Command::new("sync").arg("-f").arg(self.bench.scratch.path()).status()?;
        let (before, commands) = (self.bench.device.written(), self.work().await?);
        let each = before.zip(self.bench.device.written()).map(|(before, after)| (after - before) as f64 / commands);
        print_figure("bytes written to the whole device per command", each.context("the kernel does not count them"));
        if let (Some(each), Work::Set { bytes, .. }) = (each, work) {
            print_figure("bytes written per byte of keys and values", Ok(each / (KEY_BYTES + bytes) as f64));
        }
        Ok(())
    }

    /// Returns the number of these perf `events` per command. The outer error comes from the load, and the inner one
    /// from perf.
    async fn count(&mut self, events: &str) -> Result<Result<f64>> {
        let perf = match Perf::attach(&format!("stat -x, -e {events}"), &self.pids, self.bench.scratch.path()) {
            Ok(perf) => perf,
            Err(why) => return Ok(Err(why)),
        };
        let commands = self.work().await?;
        Ok(perf.count().map(|count| count / commands))
    }

    async fn sample(&mut self, svg: &Path) -> Result<()> {
        // The node has no frame pointers, so stacks are copied and unwound afterwards.
        let args = "record -N -B -e cpu-clock -F 499 --call-graph dwarf,32768";
        match Perf::attach(args, &self.pids, self.bench.scratch.path()) {
            Ok(perf) => {
                self.work().await?;
                let script = perf.script()?;
                let stacks = flame::stacks(&script);
                anyhow::ensure!(!stacks.is_empty(), "perf took no samples");
                std::fs::write(svg, flame::svg(&stacks))?;
                println!("- flame graph of {} samples: {}\n\n{}", stacks.len(), svg.display(), flame::top(&stacks));
            }
            Err(why) => print_figure("flame graph", Err(why)),
        }
        Ok(())
    }
}

async fn steps(worker: &mut Worker<impl Writer>, end: Instant) -> Result<u64> {
    let mut done = 0;
    while Instant::now() < end {
        worker.step().await?;
        done += 1;
    }
    Ok(done)
}
