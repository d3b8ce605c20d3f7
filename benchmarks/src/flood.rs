//! Measures isolation between accounts. One account floods a node while another writes 200 times per second.
//!
//! The flood runs first at about ten times its quota, and then without a quota and with ten times as many calls in
//! flight as saturate the node. The phases alternate, and the figures are medians over the rounds.
//!
//! The flooding clients use some of the node's cores, and back off for about as long as `Retry-After` says.

use crate::Bench;
use crate::cases::SET;
use crate::load::{self, Load, Round, VALUE_BYTES, Writer};
use crate::report::{Figure, figure, median};
use crate::stores::Commons;
use anyhow::Result;
use futures::future::try_join_all;
use rand::distr::{Alphanumeric, SampleString};
use serde_json::json;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The flooding account's quota, in calls per second.
const QUOTA: u32 = 2000;

/// The flooding account has `CLIENTS` connections. `PEAK` callers per connection saturate the node, and `FLOOD` is ten
/// times `PEAK`.
const CLIENTS: usize = 10;
const PEAK: usize = 26;
const FLOOD: usize = 10 * PEAK;

/// The flooding account's throughput, and the other account's latency at the same time.
#[derive(Clone, Copy)]
struct PhaseResult {
    done: f64,
    refused: f64,
    p99_ms: f64,
}

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Arc::new(Commons::start(bench, binary, 1).await?);
    let limited = ours.create_account("limited", json!([{"calls_per_second": QUOTA}])).await?;
    let (greedy, modest) =
        (ours.create_account("greedy", json!([])).await?, ours.create_account("modest", json!([])).await?);
    load::fill(ours.rpc(256, &greedy).await?, 0..load::KEYS, VALUE_BYTES).await?;
    // A second cluster is the control. Flooding it shows the cost of sharing the machine without sharing any queue in
    // Commons.
    let apart = Arc::new(Commons::start(bench, binary, 1).await?);
    let other_cluster = apart.create_account("greedy", json!([])).await?;
    load::fill(apart.rpc(256, &other_cluster).await?, 0..load::KEYS, VALUE_BYTES).await?;
    let phases = [
        ("alone", &ours, &greedy, 0),
        ("during a flood with a quota", &ours, &limited, FLOOD),
        ("at the node's peak load", &ours, &greedy, PEAK),
        ("during a flood without a quota", &ours, &greedy, FLOOD),
        ("right after a flood", &ours, &greedy, 0),
        ("while another cluster on this machine is flooded", &apart, &other_cluster, FLOOD),
    ];
    let (length, mut rounds) = (2 * bench.args.round, phases.map(|_| Vec::new()));
    for _ in 0..bench.args.rounds {
        for ((_, target, token, callers), seen) in phases.iter().zip(&mut rounds) {
            let ((done, refused), beside) = tokio::try_join!(
                flood(target, token, *callers, length),
                write_steadily(bench, &ours, &modest, length)
            )?;
            seen.push(PhaseResult { done, refused, p99_ms: beside.p99.as_secs_f64() * 1e3 });
        }
    }
    let medians = rounds.map(|seen| {
        let of = |part: fn(&PhaseResult) -> f64| median(seen.iter().map(part).collect());
        PhaseResult { done: of(|seen| seen.done), refused: of(|seen| seen.refused), p99_ms: of(|seen| seen.p99_ms) }
    });
    let waits = phases.iter().zip(medians);
    let mut figures: Vec<_> = waits
        .map(|((when, ..), seen)| figure("flood", format!("ms p99 of a low-traffic account {when}"), seen.p99_ms))
        .collect();
    let [_, with, peak, without, _, control] = medians;
    let ratio = "× the p99 during a flood without a quota, relative to a flood of another cluster";
    figures.push(Figure { target: Some((1.3, 1.3)), ..figure("flood", ratio, without.p99_ms / control.p99_ms) });
    for (of, most, PhaseResult { done, refused, .. }) in [("quota", QUOTA.into(), with), ("peak", peak.done, without)] {
        let what = format!("% of the {of} of {most:.0} calls/s completed, {refused:.0}/s rejected");
        figures.push(figure("flood", what, 100.0 * done / most));
    }
    figures.push(figure("flood", "MiB resident at the end", ours.nodes[0].process.resident_mib()?));
    Ok(figures)
}

/// Runs the other account's steady writes on a separate thread. Otherwise their latency would include time spent
/// waiting for the flooding clients.
async fn write_steadily(bench: &Bench, ours: &Arc<Commons>, token: &str, length: Duration) -> Result<Round> {
    let (ours, token, device) = (ours.clone(), token.to_string(), bench.device.clone());
    let load = Load { work: SET, workers: 8, length, rate: Some(200.0) };
    let run = move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime
            .block_on(async { load::round(ours.rpc(load.workers, &token).await?, load, &ours.pids(), &device).await })
    };
    tokio::task::spawn_blocking(run).await?
}

/// Floods the node with `callers` callers on each connection. Returns the completed and the rejected calls per second.
async fn flood(ours: &Commons, token: &str, callers: usize, length: Duration) -> Result<(f64, f64)> {
    let flooders = try_join_all((0..CLIENTS).map(|_| ours.rpc(callers, token))).await?;
    let (began, rest) = (Instant::now(), || load::wait(Duration::from_millis(rand::random_range(0..200))));
    let all = flooders.into_iter().flatten().map(|mut writer| {
        tokio::spawn(async move {
            let (value, mut counts) = (Alphanumeric.sample_string(&mut rand::rng(), VALUE_BYTES), [0.0; 2]);
            rest().await;
            loop {
                let key = format!("key:{:012}", rand::random_range(0..load::KEYS));
                let refused = writer.set(&key, &value).await.is_err();
                match began.elapsed().checked_sub(load::BEGINNING) {
                    Some(time) if time >= length => return counts,
                    Some(_) => counts[usize::from(refused)] += 1.0 / length.as_secs_f64(),
                    None => {}
                }
                if refused {
                    rest().await;
                }
            }
        })
    });
    Ok(try_join_all(all).await?.iter().fold((0.0, 0.0), |sum, [done, refused]| (sum.0 + done, sum.1 + refused)))
}
