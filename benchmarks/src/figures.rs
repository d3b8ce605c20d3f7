//! Measurements of Commons alone, without a comparison.
//!
//! All nodes share one machine and its page cache. A restart therefore reads nothing from disk, and a killed node's
//! peers see its connections close immediately, which they would not after a power failure.

use crate::load::{self, Load, VALUE_BYTES, Work, Writer};
use crate::machine::CpuTime;
use crate::processes::{anonymous_mib, until};
use crate::report::{Figure, figure, median};
use crate::stores::watchers::{USERS, Watchers};
use crate::stores::{Commons, Store};
use crate::{Bench, compare, curves, database, flood, functions, restore, sizes, stall, timers};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use std::path::Path;
use std::time::{Duration, Instant};

/// The names of these measurements on the command line.
pub const NAMES: &[&str] = &[
    "idle",
    "fail",
    "flat",
    "tenfold",
    "flood",
    "stall",
    "groups",
    "bulk",
    "regroup",
    "timers",
    "gather",
    "streams",
    "watchidle",
    "size",
    "sql",
    "many",
    "features",
    "declarations",
    "watchref",
    "commits",
    "trigger",
    "functions",
    "endpoint",
    "steps",
    "dbimport",
    "restore",
    "dbsize",
    "actorsize",
];

pub async fn run(bench: &Bench, binary: &Path, name: &str) -> Result<Vec<Figure>> {
    match name {
        "idle" => idle(bench, binary).await,
        "watchidle" => idle_watchers(bench, binary).await,
        "fail" => fail(bench, binary).await,
        "flat" => flat(bench, binary).await,
        "tenfold" => curves::tenfold(bench, binary).await,
        "sql" => crate::sql::run(bench, binary).await,
        "many" => crate::many::run(bench, binary).await,
        "declarations" => crate::declarations::run(bench, binary).await,
        "features" => crate::features::run(bench, binary).await,
        "watchref" => crate::watch::run(bench, binary).await,
        "commits" => crate::commits::run(bench, binary).await,
        "trigger" => crate::trigger::run(bench, binary).await,
        "stall" => stall::run(bench, binary).await,
        "groups" => crate::groups::costs(bench, binary).await,
        "bulk" => crate::groups::bulk(bench, binary).await,
        "regroup" => crate::regroup::run(bench, binary).await,
        "timers" => timers::run(bench, binary).await,
        "functions" => functions::run(bench, binary).await,
        "endpoint" => crate::endpoint::run(bench, binary).await,
        "steps" => crate::steps::run(bench, binary).await,
        "restore" => restore::run(bench, binary).await,
        "dbsize" => database::run(bench, binary).await,
        "actorsize" => sizes::actors(bench, binary).await,
        "dbimport" => crate::import::run(bench, binary).await,
        "gather" => sizes::gather(bench, binary).await,
        "streams" => sizes::streams(bench, binary).await,
        "size" => sizes::keys(bench, binary).await,
        _ => flood::run(bench, binary).await,
    }
}

async fn idle(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let began = Instant::now();
    let mut ours = Commons::start(bench, binary, 1).await?;
    let started = began.elapsed();
    ours.grow(bench, 2).await?;
    let joined = began.elapsed() - started;
    let percent = percent_of_a_core(bench, &ours, 5 * bench.args.round).await / 3.0;
    Ok(vec![
        figure("start", "s from an empty data directory until every group answers", started.as_secs_f64()),
        figure("join", "s until two more nodes hold their share of an empty cluster", joined.as_secs_f64()),
        Figure { target: Some((2.0, 1.0)), ..figure("idle", "% of a core for each of three idle nodes", percent) },
    ])
}

async fn idle_watchers(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    /// This is long enough for every stream to send a heartbeat and to check its session.
    const LENGTH: Duration = Duration::from_secs(30);
    let watchers = Watchers::start(bench, binary).await?;
    let ours = &watchers.records.commons;
    until(async || ours.ensure_compacted().await).await?;
    let alone = percent_of_a_core(bench, ours, LENGTH / 2).await;
    let _streams = watchers.writers(8).await?;
    let what = format!("% of a core for a node with {USERS} idle watchers");
    Ok(vec![
        Figure { target: Some((2.0, 2.0)), ..figure("watchidle", what, percent_of_a_core(bench, ours, LENGTH).await) },
        figure("watchidle", "% of a core for that node without watchers", alone),
    ])
}

/// Lets the nodes settle for a round, and then measures their CPU use for `length`.
async fn percent_of_a_core(bench: &Bench, ours: &Commons, length: Duration) -> f64 {
    load::wait(bench.args.round).await;
    let before = CpuTime::together(&ours.pids());
    load::wait(length).await;
    100.0 * CpuTime::together(&ours.pids()).since(before).all().div_duration_f64(length)
}

async fn fail(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let (mut ours, mut longest) = (Commons::start(bench, binary, 3).await?, Duration::ZERO);
    for round in 0..bench.args.rounds {
        // Each round kills the leader of another group, if there are several.
        let groups = ours.client(&ours.token).await?.call_json("_", "Groups", &serde_json::json!({})).await?;
        let serving = groups["groups"].as_array().into_iter().flatten().skip(1).filter(|group| group["idle"] != true);
        let leader = serving.cycle().nth(round).and_then(|group| group["leader"].as_str()?.parse::<usize>().ok());
        let victim = leader.and_then(|node| node.checked_sub(1)).context("a group has no leader")?;
        let mut writers = ours.rpc(256, &ours.token).await?;
        // With this many keys, every group gets some of the writes.
        let mut write = async || {
            try_join_all(writers.iter_mut().zip(0..).map(async |(writer, n)| writer.set(&format!("k{n}"), "v").await))
                .await
        };
        write().await?;
        let killed = Instant::now();
        ours.nodes[victim].process.kill();
        write().await?;
        longest = longest.max(killed.elapsed());
        // The killed node's last status report stays valid for a while, and makes the cluster look settled. Without
        // this wait, the next round would kill a second node before the first is back.
        until(async || {
            let nodes = ours.client(&ours.token).await?.call_json("_", "Nodes", &serde_json::json!({})).await?;
            ensure!(nodes["nodes"][victim]["state"] == "dead", "the killed node still counts as running");
            Ok(())
        })
        .await?;
        ours.nodes[victim].process.restart()?;
        ours.settled().await?;
    }
    let what = format!("s without writes after kill -9 of a leader, the longest of {}", bench.args.rounds);
    Ok(vec![Figure { target: Some((0.5, 0.2)), ..figure("fail", what, longest.as_secs_f64()) }])
}

async fn flat(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let (mut costs, mut figures, keys) = (Vec::new(), Vec::new(), bench.args.keys);
    for keys in [1000, keys] {
        let ours = Commons::start(bench, binary, 1).await?;
        ours.fill(0..keys).await?;
        // Wait for the compaction that the preloading causes, so that it is not counted as a cost of the measured
        // writes.
        until(async || ours.ensure_compacted().await).await?;
        let node = &ours.nodes[0].process;
        figures.push(figure("memory", format!("MiB resident with {keys} keys"), node.resident_mib()?));
        figures.push(figure("memory", format!("MiB anonymous with {keys} keys"), anonymous_mib(node.pid())?));
        let load =
            Load { work: Work::Set { keys, bytes: VALUE_BYTES }, workers: 64, length: bench.args.round, rate: None };
        let (store, mut rounds) = (Store::Rpc(ours), Vec::new());
        for _ in 0..bench.args.rounds {
            rounds.push(compare::round(bench, &store, load).await?.store.as_secs_f64());
        }
        costs.push(median(rounds));
    }
    let flat = figure("flat", format!("× CPU time per write, {keys} keys relative to 1000"), costs[1] / costs[0]);
    figures.push(Figure { target: (keys >= 3_000_000).then_some((2.0, 1.3)), ..flat });
    Ok(figures)
}
