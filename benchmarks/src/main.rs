//! Compares Commons with Redis, etcd, PostgreSQL and NATS JetStream on the same work and the same disk. `cargo xtask
//! bench` builds this program, installs those stores (the *peers*) and runs it.
//!
//! Each of the [`cases`] has a fixed number of workers with one command in flight each. A write stores 128 bytes under
//! a random one of 100,000 preloaded keys. Commons is called with an ordinary account's token. Every reply is checked,
//! and means that the write is on disk. The two sides alternate in short rounds, so that a change in the speed of the
//! disk or machine affects both. The printed figures are medians over the rounds.
//!
//! The figures have these limits:
//!
//! - *The loop is closed*, unless `--rate` is given. The load slows down with the store, so p50 and p99 are what these
//!   workers saw, not what independently arriving callers would see (coordinated omission).
//! - *The work is not equal.* A Commons transfer writes a line in each wallet's statement. The peers change two
//!   numbers, and Redis checks no balance. Only in `t1same` does PostgreSQL store the lines and a request id too. Their
//!   transfer is atomic, while ours has two steps.
//! - *There is no network.* All traffic is on loopback, and the workers share the store's cores. The printed CPU time
//!   per command shows how much the store and the workers used.
//! - *The guarantees are not equal.* A write over RPC runs once even if it is retried after a lost reply, because it
//!   carries a request id that is stored with it. The HTTP cases send no id, and Redis has none.
//! - *Redis's rewriting of its append-only file is off*, because it would affect only some rounds. The flushes and
//!   compactions of Commons are on and may overlap a peer's round, so each round waits for the machine to be idle.
//! - *Runs are short and the data is small.* The keys (4,096 for reads) fit in every cache. Compactions that a round
//!   causes but that run after it are not counted. The case `long` is an exception to this item and the one above.
//! - *Redis gets one connection per worker*, while the workers of Commons share one. In `w1pipe`, `r1pipe` and `long`,
//!   those of Redis share one too, which makes it much faster.

mod args;
mod cases;
mod cgroup;
mod commits;
mod compare;
mod curves;
mod database;
mod declarations;
mod disk;
mod endpoint;
mod features;
mod figures;
mod flood;
mod functions;
mod groups;
mod import;
mod load;
mod machine;
mod many;
mod processes;
mod profile;
mod regroup;
mod report;
mod restore;
mod scale;
mod sizes;
mod sql;
mod stall;
mod steps;
mod stores;
mod timers;
mod trigger;
mod vectors;
mod watch;
mod worker;

use anyhow::{Context, Result};
use clap::Parser;
use report::{Comparison, Figure};
use serde_json::json;

/// What all measurements of a run share.
struct Bench {
    args: args::Args,
    scratch: processes::ScratchDir,
    device: disk::Device,
}

// All workers run on one thread, so the workers of every store get the same CPU capacity, and never more than one core.
#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    if let [_, flag, node, concurrency] = &std::env::args().collect::<Vec<_>>()[..]
        && [worker::FLAG, worker::ENDPOINTS_FLAG].contains(&flag.as_str())
    {
        return worker::serve(flag, node, concurrency.parse()?).await;
    }
    let args = args::Args::parse();
    let scratch = processes::ScratchDir::new(&args.data)?;
    let bench = Bench { device: disk::Device::of(scratch.path())?, scratch, args };
    let fsync = disk::probe(bench.scratch.path()).context("cannot measure the disk")?;
    let machine = machine::described(&bench.args.data, &bench.device.filesystem, fsync, stores::versions());
    println!("{machine}");
    if let Some(folder) = &bench.args.profile {
        return profile::run(&bench, folder).await;
    }
    if cases::CASES.iter().map(|case| &case.id).chain(scale::NAMES).chain(vectors::NAMES).any(|id| bench.args.has(id)) {
        println!("\n{}", Comparison::HEAD);
    }
    let mut compared = Vec::new();
    for case in cases::CASES.iter().filter(|case| bench.args.has(case.id)) {
        compared.extend(
            compare::run(&bench, case).await.context(case.id)?.into_iter().inspect(|of| println!("{}", of.line())),
        );
    }
    let (scaled, mut figures) = scale::run(&bench).await.context("scaling")?;
    compared.extend(scaled.into_iter().inspect(|of| println!("{}", of.line())));
    let (searched, search_figures) = vectors::run(&bench).await.context("vectors")?;
    compared.extend(searched.into_iter().inspect(|of| println!("{}", of.line())));
    figures.extend(search_figures);
    if scale::NAMES.iter().chain(vectors::NAMES).chain(figures::NAMES).any(|name| bench.args.has(name)) {
        println!("\n{}", Figure::HEAD);
    }
    figures.iter().for_each(|of| println!("{}", of.line()));
    for &name in figures::NAMES.iter().filter(|name| bench.args.has(name)) {
        let mut measured = figures::run(&bench, &stores::binary()?, name).await.context(name)?;
        if let Some(before) = &bench.args.before {
            let earlier = figures::run(&bench, before, name).await.context(name)?.into_iter();
            measured.extend(earlier.map(|of| report::figure(of.id, format!("{}, before", of.what), of.value)));
        }
        figures.extend(measured.into_iter().inspect(|of| println!("{}", of.line())));
    }
    let results: Vec<_> = compared.iter().map(Comparison::json).chain(figures.iter().map(Figure::json)).collect();
    let curves = if bench.args.names("curves") { curves::run(&bench).await? } else { Vec::new() };
    let json = format!("{:#}\n", json!({"machine": machine, "results": results, "curves": curves}));
    for (path, text) in [(&bench.args.json, json), (&bench.args.svg, report::svg(&compared))] {
        if let Some(path) = path {
            std::fs::write(path, text).with_context(|| path.display().to_string())?;
        }
    }
    Ok(())
}
