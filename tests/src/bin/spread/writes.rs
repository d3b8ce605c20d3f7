//! An open-loop writer: it writes at a fixed rate without waiting for earlier replies.

use super::figures::Latencies;
use anyhow::Result;
use client::Client;
use rand::distr::{Alphanumeric, SampleString};
use services::cache::SetRequest;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{MissedTickBehavior, interval};

/// The size of each value.
const VALUE_BYTES: usize = 1 << 10;
/// The number of keys, which are overwritten in turn.
const KEYS: u64 = 5_000;

#[derive(Clone, Copy)]
pub enum Phase {
    Before,
    Joining,
    After,
}

pub struct Writes {
    phase: Arc<AtomicUsize>,
    stop: Arc<AtomicBool>,
    writing: JoinHandle<Result<[Latencies; 3]>>,
}

/// Returns random text that does not compress.
pub fn text(bytes: usize) -> String {
    Alphanumeric.sample_string(&mut rand::rng(), bytes)
}

impl Writes {
    pub fn start(client: Client, rate: u64) -> Writes {
        let (phase, stop) = (Arc::new(AtomicUsize::new(Phase::Before as usize)), Arc::new(AtomicBool::new(false)));
        let writing = tokio::spawn(write(client, rate, phase.clone(), stop.clone()));
        Writes { phase, stop, writing }
    }

    /// Attributes the writes that start from now on to `phase`.
    pub fn set_phase(&self, phase: Phase) {
        self.phase.store(phase as usize, Ordering::Relaxed);
    }

    pub async fn end(self) -> Result<[Latencies; 3]> {
        self.stop.store(true, Ordering::Relaxed);
        self.writing.await?
    }
}

async fn write(client: Client, rate: u64, phase: Arc<AtomicUsize>, stop: Arc<AtomicBool>) -> Result<[Latencies; 3]> {
    let mut ticker = interval(Duration::from_secs(1) / u32::try_from(rate)?);
    // Late writes keep their scheduled start times, so a stall of this machine counts as latency.
    ticker.set_missed_tick_behavior(MissedTickBehavior::Burst);
    let (mut latencies, mut writes) = (<[Latencies; 3]>::default(), JoinSet::new());
    let (began, mut number) = (Instant::now(), 0);
    while !stop.load(Ordering::Relaxed) {
        let due: Instant = ticker.tick().await.into();
        let (phase, client, key) = (phase.load(Ordering::Relaxed), client.clone(), format!("steady-{}", number % KEYS));
        number += 1;
        writes.spawn(async move {
            let set = SetRequest { key, value: text(VALUE_BYTES), ..Default::default() };
            let done = client.call(set).await;
            (phase, due - began, due.elapsed(), done.err())
        });
        while let Some(done) = writes.try_join_next() {
            record(&mut latencies, done?);
        }
    }
    while let Some(done) = writes.join_next().await {
        record(&mut latencies, done?);
    }
    Ok(latencies)
}

type Done = (usize, Duration, Duration, Option<client::Error>);

fn record(latencies: &mut [Latencies; 3], (phase, due, time, failed): Done) {
    if let Some(error) = &failed {
        eprintln!("a write failed: {error}");
    }
    latencies[phase].add(due, time, failed.is_some());
}
