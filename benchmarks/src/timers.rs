//! Measures how late `cron` makes its callbacks. The delay includes the timer's command, a durable job and an HTTP
//! call, and a node has only a few calls in flight to one host. Only the first call of each job counts.

use crate::report::{Figure, figure, median};
use crate::stores::Commons;
use crate::{Bench, load};
use anyhow::{Context, Result, ensure};
use client::Client;
use futures::{StreamExt, TryStreamExt};
use serde_json::json;
use services::cron::{ScheduleRequest, TriggerResponse};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant, UNIX_EPOCH};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

/// `SPREAD` jobs become due one by one within a second. After them, `BURST` jobs become due all at once.
const SPREAD: u32 = 100;
const BURST: u32 = 2000;

/// A time for each job, in seconds since 1970.
type Times = BTreeMap<u32, f64>;

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let (mut due, called) = fire(bench, binary).await?;
    let burst = due.split_off(&SPREAD);
    let late: Vec<f64> = due.iter().map(|(job, due)| (called[job] - due) * 1e3).collect();
    let latest = late.iter().copied().fold(0.0, f64::max);
    let took = called.into_values().fold(0.0, f64::max) - burst.into_values().fold(f64::MAX, f64::min);
    Ok(vec![
        figure("timers", format!("ms from the due time to cron's callback, the median of {SPREAD}"), median(late)),
        figure("timers", "ms for the most delayed of those callbacks", latest),
        figure("timers", format!("callbacks per second for {BURST} jobs scheduled at once"), f64::from(BURST) / took),
    ])
}

/// Schedules the jobs on a new node. Returns when each job was due, and when its callback arrived.
async fn fire(bench: &Bench, binary: &Path) -> Result<(Times, Times)> {
    let ours = Commons::start_with(bench, binary, 1, bench.args.groups, "--outbound private").await?;
    let (client, listener) = (ours.client(&ours.token).await?, TcpListener::bind("127.0.0.1:0").await?);
    let (at, began, jobs) = (listener.local_addr()?, Instant::now(), SPREAD + BURST);
    let scheduling = futures::stream::iter(0..jobs).map(|job| schedule(&client, job, began, at));
    let both = futures::future::try_join(scheduling.buffer_unordered(128).try_collect::<Times>(), hear(listener, jobs));
    let (due, called) = tokio::time::timeout(Duration::from_secs(60), both).await.context("LOST: a callback")??;
    ensure!(due.iter().all(|(job, due)| called.get(job).is_some_and(|at| at >= due)), "a timer fired early");
    Ok((due, called))
}

async fn schedule(client: &Client, job: u32, began: Instant, at: SocketAddr) -> Result<(u32, f64)> {
    let after = if job < SPREAD { Duration::from_millis(10) * job } else { Duration::from_secs(2) };
    load::wait(after.saturating_sub(began.elapsed())).await;
    // This is the shortest interval that `cron` accepts.
    let (name, interval, callback) = ("bench".into(), "@every 10s".into(), format!("http://{at}/{job}"));
    let made = client.call(ScheduleRequest { name, interval, callback, ..Default::default() }).await?;
    // `next` is a time as text. Deserializing it into this response type parses it.
    let next: TriggerResponse = serde_json::from_value(json!({"fire": made.job.next}))?;
    Ok((job, next.fire.0 as f64 / 1e9))
}

/// Receives callbacks until every job has made one, and returns their arrival times.
async fn hear(listener: TcpListener, jobs: u32) -> Result<Times> {
    let ((tell, mut told), mut called) = (mpsc::unbounded_channel::<(u32, f64)>(), Times::new());
    while called.len() < jobs as usize {
        tokio::select! {
            biased;
            Some((job, at)) = told.recv() => {
                called.entry(job).or_insert(at);
            }
            accepted = listener.accept() => {
                tokio::spawn(answer(accepted?.0, tell.clone()));
            }
        }
    }
    Ok(called)
}

async fn answer(mut stream: TcpStream, tell: mpsc::UnboundedSender<(u32, f64)>) -> Result<()> {
    let (input, mut output) = stream.split();
    let mut lines = BufReader::new(input).lines();
    while let Some(line) = lines.next_line().await? {
        if let Some((job, _)) = line.strip_prefix("GET /").and_then(|rest| rest.split_once(' ')) {
            tell.send((job.parse()?, UNIX_EPOCH.elapsed()?.as_secs_f64()))?;
        } else if line.is_empty() {
            output.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n").await?;
        }
    }
    Ok(())
}
