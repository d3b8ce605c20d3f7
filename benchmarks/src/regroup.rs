//! Fills three default nodes with records and files until they regroup by themselves, which takes 4 GiB. It measures the
//! regrouping under a steady load of writes, and then reads the data back.

use crate::Bench;
use crate::load::{self, Writer};
use crate::processes::anonymous_mib;
use crate::report::{Figure, figure};
use crate::stores::call::Call;
use crate::stores::{Commons, Http, Rpc, records};
use anyhow::{Result, ensure};
use futures::future::try_join_all;
use rand::rngs::SmallRng;
use rand::{RngCore, SeedableRng};
use serde_json::{Value, json};
use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

const RECORDS: u64 = 500_000;
const FILE_BYTES: usize = 8 << 20;
/// This is a quarter more than the size at which a cluster regroups.
const FILES_MAX: u64 = 640;
const WRITERS: usize = 16;
const WRITE_INTERVAL: Duration = Duration::from_millis(20);
const REGROUPED_WITHIN: Duration = Duration::from_secs(3600);

/// The largest use of any node, in MiB.
#[derive(Clone, Copy, Default)]
struct Usage {
    disk: f64,
    memory: f64,
}

impl Usage {
    fn include(&mut self, ours: &Commons) -> Result<()> {
        for node in &ours.nodes {
            self.disk = self.disk.max((folder_bytes(&node.data) >> 20) as f64);
            self.memory = self.memory.max(anonymous_mib(node.process.pid())?);
        }
        Ok(())
    }
}

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start_with(bench, binary, 3, None, "").await?;
    ours.create_records("tasks", RECORDS, |number| json!({"record": records::task("ann", number)})).await?;
    let (mut http, mut files) = (ours.http().await?, 0);
    while !is_regrouping(&ours).await? {
        ensure!(files < FILES_MAX, "no regrouping has begun after {files} files");
        http.put(&path(files), &content(files)).await?;
        files += 1;
    }

    let mut before = Usage::default();
    before.include(&ours)?;
    let (began, is_over) = (Instant::now(), Cell::new(false));
    let watching = async { watch(&ours).await.inspect(|_| is_over.set(true)) };
    let writers = ours.rpc(WRITERS, &ours.account_token).await?.into_iter().enumerate();
    let writing = try_join_all(writers.map(|(number, writer)| write_until(writer, number, &is_over)));
    let (peak, latencies) = tokio::try_join!(watching, writing)?;
    let (took, mut latencies) = (began.elapsed(), latencies.concat());
    latencies.sort_unstable();
    let latency_ms = |percent: usize| latencies[(latencies.len() - 1) * percent / 100].as_secs_f64() * 1e3;

    let mut http = ours.http().await?;
    Call::post("/v1/db/Count", &json!({"table": "tasks"})).expecting("/count", RECORDS).send(&mut http).await?;
    for number in 0..files {
        ensure!(http.fetch(&path(number)).await? == content(number), "LOST: the content of file {number}");
    }
    let longest = figure("regroup", "ms for the slowest write", latency_ms(100));
    Ok(vec![
        figure("regroup", format!("s to regroup {RECORDS} records and {files} files of 8 MiB"), took.as_secs_f64()),
        Figure { target: Some((2000.0, 2000.0)), ..longest },
        figure("regroup", format!("ms for the p99 of {} writes", latencies.len()), latency_ms(99)),
        figure("regroup", "MiB on a node's disk before", before.disk),
        figure("regroup", "MiB on a node's disk at the peak", peak.disk),
        figure("regroup", "MiB of a node's anonymous memory before", before.memory),
        figure("regroup", "MiB of a node's anonymous memory at the peak", peak.memory),
    ])
}

fn path(number: u64) -> String {
    format!("/v1/file/bench/{number}")
}

/// Returns a file's bytes, which cannot be compressed.
fn content(number: u64) -> Vec<u8> {
    let mut bytes = vec![0; FILE_BYTES];
    SmallRng::seed_from_u64(number).fill_bytes(&mut bytes);
    bytes
}

async fn is_regrouping(ours: &Commons) -> Result<bool> {
    let mut http = Http::connect(ours.called().http, &ours.token).await?;
    let status: Value = serde_json::from_slice(http.fetch("/status").await?)?;
    Ok(!status["regrouping"].is_null())
}

/// Waits for the end of the regrouping, and returns the peak of the nodes' use.
async fn watch(ours: &Commons) -> Result<Usage> {
    let (began, mut peak) = (Instant::now(), Usage::default());
    while is_regrouping(ours).await? {
        ensure!(began.elapsed() < REGROUPED_WITHIN, "the regrouping has not ended");
        peak.include(ours)?;
        load::wait(Duration::from_millis(500)).await;
    }
    Ok(peak)
}

/// Returns the latency of each write.
async fn write_until(mut writer: Rpc, number: usize, is_over: &Cell<bool>) -> Result<Vec<Duration>> {
    let (key, mut latencies) = (format!("writer-{number}"), vec![]);
    while !is_over.get() {
        let began = Instant::now();
        writer.set(&key, &(latencies.len() + 1).to_string()).await?;
        latencies.push(began.elapsed());
        load::wait(WRITE_INTERVAL).await;
    }
    ensure!(writer.get(&key).await? == latencies.len().to_string(), "LOST: the last write of {key}");
    Ok(latencies)
}

/// Files that the node deletes meanwhile are not counted.
fn folder_bytes(folder: &Path) -> u64 {
    let size = |entry: std::fs::DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => folder_bytes(&entry.path()),
        found => found.map_or(0, |found| found.len()),
    };
    std::fs::read_dir(folder).into_iter().flatten().flatten().map(size).sum()
}
