//! Measures the cost of large numbers of rows and streams on one node.

use crate::load::{KEYS, VALUE_BYTES, Writer};
use crate::processes::{anonymous_mib, resident_mib};
use crate::report::{Figure, figure, median};
use crate::stores::Commons;
use crate::stores::actors::Actors;
use crate::{Bench, compare};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use services::{cache, mq};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

/// Measures one reader that pages through the keys of all groups. The keys were just written, so none is read from
/// disk.
pub async fn gather(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start(bench, binary, 1).await?;
    ours.fill(0..KEYS).await?;
    let (client, mut pages, mut walks) = (ours.client(&ours.account_token).await?, Vec::new(), Vec::new());
    for _ in 0..bench.args.rounds {
        let (began, mut keys, mut cursor) = (Instant::now(), Vec::new(), String::new());
        loop {
            let asked = Instant::now();
            let page = client.call(cache::ListKeysRequest { limit: 1000, cursor, ..Default::default() }).await?;
            pages.push(asked.elapsed().as_secs_f64() * 1e3);
            keys.extend(page.keys);
            cursor = page.cursor;
            if cursor.is_empty() {
                break;
            }
        }
        walks.push(began.elapsed().as_secs_f64());
        ensure!(keys.len() as u64 == KEYS, "LOST: {} of {KEYS} keys were listed", keys.len());
        ensure!(keys.is_sorted_by(|a, b| a < b), "keys were listed twice or out of order");
    }
    Ok(vec![
        figure("gather", format!("ms for a page of 1000 out of {KEYS} rows"), median(pages)),
        figure("gather", "s for all pages", median(walks)),
    ])
}

/// Measures many subscribers of one `mq` topic, which involves no disk. One thread reads all streams, and its time is
/// included in the latency. Socket buffers are not included in the memory figure.
pub async fn streams(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    const CONNECTIONS: usize = 50;
    const STREAMS: usize = 5000;
    let ours = Commons::start(bench, binary, 1).await?;
    let (publisher, node) = (ours.client(&ours.token).await?, &ours.nodes[0].process);
    let (empty, mut streams, mut times) = (node.resident_mib()?, Vec::new(), Vec::new());
    for _ in 0..CONNECTIONS {
        let client = ours.client(&ours.token).await?;
        for _ in 0..STREAMS / CONNECTIONS {
            streams.push(client.stream(mq::SubscribeRequest { topic: "all".into() }).await?);
        }
    }
    let kib = (node.resident_mib()? - empty) * 1024.0 / STREAMS as f64;
    for n in 0..10 * bench.args.rounds {
        let mut publish = mq::PublishRequest { topic: "all".into(), ..Default::default() };
        publish.message.0.insert("m".into(), format!("{n:VALUE_BYTES$}").into());
        let began = Instant::now();
        publisher.call(publish.clone()).await?;
        for stream in &mut streams {
            let heard =
                tokio::time::timeout(Duration::from_secs(30), stream.next()).await.context("LOST: a message")?;
            ensure!(heard.context("a stream has ended")??.message == publish.message, "received an unexpected message");
        }
        times.push(began.elapsed().as_secs_f64() * 1e3);
    }
    Ok(vec![
        figure("streams", format!("KiB resident for each of {STREAMS} streams on {CONNECTIONS} connections"), kib),
        figure("streams", "ms until a message has reached them all", median(times)),
    ])
}

/// Measures memory and disk use per million keys. Memory is mostly fixed-size caches, so the memory figure falls with
/// more keys (see `flat`). The newest rows are only in memory and in the log, so the figure for the state on disk rises
/// with more keys. The `ballast` file, which only reserves disk space, is not counted.
pub async fn keys(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let keys = (bench.args.keys / 2).min(1_000_000);
    let ours = Commons::start(bench, binary, 1).await?;
    let node = &ours.nodes[0];
    let state = || disk_mib(&node.data.join("state"));
    let (memory, disk) = (node.process.resident_mib()?, state()?);
    ours.fill(0..keys).await?;
    if !bench.args.busy {
        compare::quiet().await?;
    }
    let scaled = |what: &str, mib: f64| {
        let what = format!("MiB {what} per million keys of {VALUE_BYTES} bytes, measured with {keys}");
        figure("size", what, mib * 1e6 / keys as f64)
    };
    Ok(vec![
        scaled("of additional resident memory", node.process.resident_mib()? - memory),
        scaled("of flushed state on disk", state()? - disk),
        figure("size", "MiB of log on disk in total, not per million keys", disk_mib(&node.data.join("log"))?),
    ])
}

/// Measures the memory of a node and its sandbox process while idle actors accumulate. Each has handled one call. The
/// memory of the state engine, which is its cache and its unflushed rows, has a fixed limit and is shown separately.
pub async fn actors(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    const CALLERS: usize = 64;
    let (all, ours) = (bench.args.keys.min(1_000_000), Actors::in_scripts(bench, binary).await?);
    let (mut figures, mut created) = (Vec::new(), 0);
    for count in [all / 10, all / 4, all / 2, all / 4 * 3, all] {
        let create = async |first: u64| {
            let mut caller = ours.caller().await?;
            for key in (first..count).step_by(CALLERS) {
                ensure!(caller.count(&key.to_string(), 1).await? == 1, "the actor {key} is not new");
            }
            Ok(())
        };
        try_join_all((created..).take(CALLERS).map(create)).await?;
        created = count;
        let resident = ours.pids().into_iter().map(resident_mib).sum::<Result<f64>>()?;
        let names = ["commons_state_cache_bytes", "commons_state_unflushed_bytes"];
        let engine =
            ours.commons.metrics(&ours.commons.nodes[0], names).await?.iter().sum::<f64>() / f64::from(1 << 20);
        figures.push(figure("actorsize", format!("MiB resident with {count} idle actors"), resident));
        figures.push(figure("actorsize", "MiB of that outside the state engine's caches", resident - engine));
        let anonymous = ours.pids().into_iter().map(anonymous_mib).sum::<Result<f64>>()?;
        figures.push(figure("actorsize", "MiB anonymous", anonymous));
    }
    ensure!(ours.caller().await?.count("0", 1).await? == 2, "LOST: the state of the first actor");
    Ok(figures)
}

/// Returns the size of the files in a directory. A file that is deleted meanwhile counts as 0.
pub fn disk_mib(folder: &Path) -> Result<f64> {
    let blocks = std::fs::read_dir(folder)?.filter_map(|file| Some(file.ok()?.metadata().ok()?.blocks()));
    Ok(blocks.sum::<u64>() as f64 / 2048.0)
}
