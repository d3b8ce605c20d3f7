//! Measures whether expensive calls delay cheap ones. One client reads a key 100 times per second, while another client of
//! the same account keeps four unindexed sorts running on the same node.
//!
//! The control is four busy processes, which take the same cores but share no thread or queue with the node. Each read is
//! sent when it is due, however many are still waiting. The phases alternate, and their samples are pooled.

use crate::load::Writer;
use crate::processes::Process;
use crate::report::{Figure, figure};
use crate::stores::{Commons, Rpc};
use crate::{Bench, load};
use anyhow::{Result, ensure};
use client::Client;
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt};
use serde_json::json;
use services::db::{CreateRequest, ReadRequest};
use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

const RECORDS: u64 = 60_000;
const NEIGHBOURS: usize = 4;
const READ_INTERVAL: Duration = Duration::from_millis(10);
const PAGE: u64 = 10;

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start(bench, binary, 1).await?;
    let connect = async || anyhow::Ok(ours.client(&ours.account_token).await?.with_deadline(Duration::from_secs(60)));
    let (reader, sorter) = (connect().await?, connect().await?);
    Rpc { client: reader.clone(), events: None }.set("key", "value").await?;
    futures::stream::iter(0..RECORDS).map(|n| create(&sorter, n)).buffer_unordered(256).try_collect::<()>().await?;

    let length = 2 * bench.args.round;
    let (mut alone, mut control, mut beside_sorts, mut sorts) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for _ in 0..bench.args.rounds {
        alone.extend(read_steadily(&reader, length).await?);

        let spin = |_| Process::start(&bench.scratch.folder("busy")?, "sh", ["-c", "while :; do :; done"]);
        let busy = (0..NEIGHBOURS).map(spin).collect::<Result<Vec<_>>>()?;
        control.extend(read_steadily(&reader, length).await?);
        drop(busy);

        let is_over = Cell::new(false);
        let reading = async { read_steadily(&reader, length).await.inspect(|_| is_over.set(true)) };
        let (reads, sorted) =
            tokio::try_join!(reading, try_join_all((0..NEIGHBOURS).map(|_| sort_until(&sorter, &is_over))))?;
        beside_sorts.extend(reads);
        sorts.extend(sorted.concat());
    }

    let [alone, control, beside_sorts, sorts] = [alone, control, beside_sorts, sorts].map(percentiles_ms);
    let mut figures = Vec::new();
    for (n, (name, target)) in [("median", Some((3.0, 3.0))), ("p99", None)].into_iter().enumerate() {
        let ratio = format!("× the {name} of cache.Get beside four sorts, relative to four busy processes");
        figures.extend([
            Figure { target, ..figure("stall", ratio, beside_sorts[n] / control[n]) },
            figure("stall", format!("ms {name} beside four sorts of {RECORDS} records"), beside_sorts[n]),
            figure("stall", format!("ms {name} beside four busy processes"), control[n]),
            figure("stall", format!("ms {name} on an idle node"), alone[n]),
        ]);
    }
    figures.push(figure("stall", "ms for one of the sorts, the median", sorts[0]));
    Ok(figures)
}

async fn create(client: &Client, n: u64) -> Result<()> {
    // The factor is a prime, so the ranks are a permutation of the numbers below `RECORDS`.
    let record = serde_json::from_value(json!({"rank": n * 7919 % RECORDS, "name": format!("record {n}")}))?;
    client.call(CreateRequest { id: n.to_string(), record, ..Default::default() }).await?;
    Ok(())
}

/// Returns the latency of each read.
async fn read_steadily(client: &Client, length: Duration) -> Result<Vec<Duration>> {
    let reads = (0..length.div_duration_f64(READ_INTERVAL) as u32).map(async |n| {
        load::wait(load::BEGINNING + READ_INTERVAL * n).await;
        let began = Instant::now();
        let value = Rpc { client: client.clone(), events: None }.get("key").await?;
        ensure!(value == "value", "LOST: the key holds {value:?}");
        Ok(began.elapsed())
    });
    try_join_all(reads).await
}

/// Returns the latency of each sort.
async fn sort_until(client: &Client, is_over: &Cell<bool>) -> Result<Vec<Duration>> {
    let mut latencies = Vec::new();
    while !is_over.get() {
        let began = Instant::now();
        let page =
            client.call(ReadRequest { order_by: "rank".into(), limit: PAGE as i32, ..Default::default() }).await?;
        let ranks = page.records.iter().map(|record| record.0.get("rank").and_then(|rank| rank.as_f64()));
        ensure!(ranks.eq((0..PAGE).map(|rank| Some(rank as f64))), "the sort returned {:?}", page.records);
        latencies.push(began.elapsed());
    }
    Ok(latencies)
}

/// Returns the median and the 99th percentile.
fn percentiles_ms(mut latencies: Vec<Duration>) -> [f64; 2] {
    latencies.sort_unstable();
    [50, 99].map(|percent| latencies[latencies.len() * percent / 100].as_secs_f64() * 1e3)
}
