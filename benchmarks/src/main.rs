//! Commons beside Redis, etcd, PostgreSQL and NATS JetStream, on the same work and the same disk. `cargo xtask bench` builds what
//! it needs, installs the peers, and runs it.
//!
//! What is measured ([`cases`]): a fixed number of workers, each with one command in flight; a write is 128 bytes under a random
//! one of 100,000 keys. Every reply is checked, and means that the write is on disk. Short rounds of both sides take turns, so
//! that a disk or machine that changes its mind hits both; what is printed are medians over the rounds.
//!
//! What the numbers leave out:
//! - *Open load*, unless `--rate` is given. A closed loop slows down with the store it measures: p50 and p99 are what these
//!   workers saw, not what callers see who arrive whether the store is ready or not (coordinated omission).
//! - *Equal work.* Our transfer writes a line of each wallet's statement; the peers' change two numbers, and Redis's checks no
//!   balance. Theirs is atomic, ours two steps.
//! - *The network.* All is loopback, and the writers take their share of the same cores. The printed CPU time a command says
//!   which part of a core store and writers used.
//! - *Equal promises.* A write over our RPC door is done once even if its reply is lost and it is asked again: it carries a
//!   request id whose row is written along. Over HTTP no id is sent here, and Redis has none.
//! - *Redis's rewriting of its file* is off: it would fall into some rounds and not into others. Our own flushes and
//!   compactions are on, and may reach into the rounds of others; each round begins when the machine is quiet.
//! - *Long runs and big data.* The keys (4,096 for reads) fit into every cache there is. Compactions that a round causes and
//!   that run after it are not counted.
//! - *More than one connection to Redis a writer, or pipelining*: `redis-benchmark -P` shows other, higher numbers.

mod args;
mod cases;
mod compare;
mod curves;
mod disk;
mod figures;
mod flood;
mod load;
mod machine;
mod processes;
mod profile;
mod report;
mod sizes;
mod stores;
mod timers;

use anyhow::{Context, Result};
use clap::Parser;
use report::{Compared, Figure};
use serde_json::json;

/// What all measurements of a run share.
struct Bench {
    wanted: args::Wanted,
    place: processes::Place,
    device: disk::Device,
}

// One thread for all workers of all stores: each store's workers get the same, and never more than one core.
#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let wanted = args::Wanted::parse();
    let place = processes::Place::new(&wanted.data)?;
    let bench = Bench { device: disk::Device::of(place.path())?, place, wanted };
    let fsync = disk::probe(bench.place.path()).context("cannot measure the disk")?;
    let machine = machine::described(&bench.wanted.data, &bench.device.filesystem, fsync);
    println!("{machine}");
    if let Some(folder) = &bench.wanted.profile {
        return profile::run(&bench, folder).await;
    }
    if cases::CASES.iter().any(|case| bench.wanted.has(case.id)) {
        println!("\n{}", Compared::HEAD);
    }
    let mut compared = Vec::new();
    for case in cases::CASES.iter().filter(|case| bench.wanted.has(case.id)) {
        compared.extend(
            compare::run(&bench, case).await.context(case.id)?.into_iter().inspect(|of| println!("{}", of.line())),
        );
    }
    if figures::NAMES.iter().any(|name| bench.wanted.has(name)) {
        println!("\n{}", Figure::HEAD);
    }
    let mut results: Vec<_> = compared.iter().map(Compared::json).collect();
    for &name in figures::NAMES.iter().filter(|name| bench.wanted.has(name)) {
        results.extend(
            figures::run(&bench, name)
                .await
                .context(name)?
                .iter()
                .inspect(|of| println!("{}", of.line()))
                .map(Figure::json),
        );
    }
    let curves = if bench.wanted.names("curves") { curves::run(&bench).await? } else { Vec::new() };
    let json = format!("{:#}\n", json!({"machine": machine, "results": results, "curves": curves}));
    for (path, text) in [(&bench.wanted.json, json), (&bench.wanted.svg, report::svg(&compared))] {
        if let Some(path) = path {
            std::fs::write(path, text).with_context(|| path.display().to_string())?;
        }
    }
    Ok(())
}
