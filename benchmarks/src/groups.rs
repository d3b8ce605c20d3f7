//! Compares the default groups of a small cluster with a single fixed group and with sixteen.
//!
//! `groups` measures a transfer and a page of `wallet.List` on three nodes. `bulk` measures the latency of a small write
//! while another database of the same node is being loaded. The rounds of the clusters alternate.

use crate::Bench;
use crate::load::{self, Load, Work};
use crate::machine::CpuTime;
use crate::report::{Figure, figure, median};
use crate::stores::call::Call;
use crate::stores::{Commons, Http, records};
use anyhow::Result;
use futures::future::try_join_all;
use serde_json::{Value, json};
use std::path::Path;
use std::time::{Duration, Instant};

const CALLERS: usize = 63;
const LOADERS: usize = 4;
/// With sixteen groups, one of these databases is likely to share the group of the loaded one, as users' would.
const SMALL_DATABASES: usize = 8;
const SMALL_WRITE_INTERVAL: Duration = Duration::from_millis(5);

pub async fn costs(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let mut clusters = vec![];
    for groups in [None, Some(1), Some(16)] {
        clusters.push(Commons::start_with(bench, binary, 3, groups, "").await?);
    }
    let (mut transfers, mut pages) = ([vec![], vec![], vec![]], [vec![], vec![], vec![]]);
    let load = Load { work: Work::Transfer, workers: CALLERS, length: bench.args.round, rate: None };
    for _ in 0..bench.args.rounds {
        for (number, ours) in clusters.iter().enumerate() {
            let writers = ours.rpc(CALLERS, &ours.account_token).await?;
            let round = load::round(writers, load, &ours.pids(), &bench.device).await?;
            transfers[number].push(round.store.as_secs_f64() * 1e6);
            pages[number].push(page_micros(ours, bench.args.round).await?);
        }
    }
    let mut figures = vec![];
    for (what, rounds) in [("a transfer", transfers), ("a page of wallet.List", pages)] {
        let [default, one, sixteen] = rounds.map(median);
        let ratio = figure("groups", format!("× the CPU time of {what} with --groups 1"), default / one);
        figures.extend([
            Figure { target: Some((1.3, 1.3)), ..ratio },
            figure("groups", format!("µs of CPU time for {what} by default"), default),
            figure("groups", format!("µs of CPU time for {what} with 16 groups"), sixteen),
        ]);
    }
    Ok(figures)
}

/// Returns the CPU time of all nodes for a page of ten wallets. The callers are spread over the nodes.
async fn page_micros(ours: &Commons, length: Duration) -> Result<f64> {
    let call = Call::post("/v1/wallet/List", &json!({"limit": 10}));
    let (began, before) = (Instant::now(), CpuTime::together(&ours.pids()));
    let caller = async |number: usize| {
        let http = Http::connect(ours.nodes[number % ours.nodes.len()].http, &ours.account_token).await?;
        repeat(&call, http, began + length).await
    };
    let pages: u32 = try_join_all((0..CALLERS).map(caller)).await?.into_iter().sum();
    Ok(CpuTime::together(&ours.pids()).since(before).all().as_secs_f64() * 1e6 / f64::from(pages))
}

/// Returns how often the call was made.
async fn repeat(call: &Call, mut http: Http, end: Instant) -> Result<u32> {
    let mut calls = 0;
    while Instant::now() < end {
        call.send(&mut http).await?;
        calls += 1;
    }
    Ok(calls)
}

pub async fn bulk(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let mut nodes = vec![];
    for groups in [None, Some(16)] {
        let ours = Commons::start_with(bench, binary, 1, groups, "").await?;
        for database in (0..SMALL_DATABASES).map(|number| format!("small{number}")).chain(["large".into()]) {
            let schema = json!({"database": database, "tables": {"tasks": {}}});
            Call::post("/v1/db/SetSchema", &schema).send(&mut ours.http().await?).await?;
        }
        nodes.push(ours);
    }
    let mut figures = vec![];
    for size in [10, 100] {
        let writes: Value = (0..size).map(|number| json!({"record": records::task("ann", number)})).collect();
        let batch = Call::post("/v1/db/Batch", &json!({"table": "large/tasks", "writes": writes}));
        let (mut latencies, mut rates) = ([vec![], vec![]], [vec![], vec![]]);
        for _ in 0..bench.args.rounds {
            for (number, ours) in nodes.iter().enumerate() {
                let end = Instant::now() + bench.args.round;
                let loaders = (0..LOADERS).map(async |_| repeat(&batch, ours.http().await?, end).await);
                let (small, batches) = tokio::try_join!(small_writes_ms(ours, end), try_join_all(loaders))?;
                latencies[number].extend(small);
                rates[number].push(f64::from(batches.into_iter().sum::<u32>()));
            }
        }
        let ([default, sixteen], [loaded, loaded_in_sixteen]) = (latencies.map(median), rates.map(median));
        let beside = format!("a small write beside batches of {size}");
        let ratio = figure("bulk", format!("× the latency with 16 groups of {beside}"), default / sixteen);
        figures.extend([
            Figure { target: Some((1.0, 1.0)), ..ratio },
            figure("bulk", format!("ms for {beside}, the median"), default),
            figure("bulk", format!("× the rate with 16 groups of batches of {size}"), loaded / loaded_in_sixteen),
        ]);
    }
    Ok(figures)
}

async fn small_writes_ms(ours: &Commons, end: Instant) -> Result<Vec<f64>> {
    let (mut http, mut latencies) = (ours.http().await?, vec![]);
    while Instant::now() < end {
        let table = format!("small{}/tasks", latencies.len() % SMALL_DATABASES);
        let began = Instant::now();
        Call::post("/v1/db/Create", &json!({"table": table, "record": {"n": 1}})).send(&mut http).await?;
        latencies.push(began.elapsed().as_secs_f64() * 1e3);
        load::wait(SMALL_WRITE_INTERVAL).await;
    }
    Ok(latencies)
}
