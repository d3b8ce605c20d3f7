//! Clients that each increment their own key and tolerate no failure. Any reply other than the next number means that a
//! write was lost, repeated or rejected.

use crate::http::Http;
use anyhow::{Context, Result, bail, ensure};
use client::Client;
use serde_json::json;
use services::cache;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, PoisonError, RwLock as Lock};
use std::time::{Duration, Instant};
use tokio::sync::{OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLock};
use tokio::task::{AbortHandle, JoinSet};

/// The HTTP listeners of running nodes. Each is read-locked during a call, and write-locked while its node is down.
#[derive(Clone, Default)]
pub struct LiveNodes(Arc<Lock<Vec<Listener>>>);

type Listener = (Http, Arc<RwLock<()>>);

impl LiveNodes {
    pub fn add(&self, listener: Http) {
        self.0.write().unwrap_or_else(PoisonError::into_inner).push((listener, Arc::default()));
    }

    /// Waits for the calls to this listener to end, and blocks new ones while the guard is held.
    pub async fn take_down(&self, number: usize) -> OwnedRwLockWriteGuard<()> {
        let (_, lock) = self.0.read().unwrap_or_else(PoisonError::into_inner)[number].clone();
        lock.write_owned().await
    }

    /// Waits for the calls to this listener to end, and removes it.
    pub async fn close(&self, number: usize) {
        std::mem::forget(self.take_down(number).await);
    }

    /// Returns a running node with its number. It is not taken down while the guard is held.
    pub fn any(&self, turn: usize) -> Option<(usize, Http, OwnedRwLockReadGuard<()>)> {
        let all = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let mut turns = (0..all.len()).map(|n| (turn + n) % all.len());
        turns.find_map(|n| Some((n, all[n].0.clone(), all[n].1.clone().try_read_owned().ok()?)))
    }
}

#[derive(Default)]
pub struct SteadyLoad {
    stop: Arc<AtomicBool>,
    clients: JoinSet<Result<ClientStats>>,
    handles: Vec<AbortHandle>,
}

/// A client's own counter as of its last reply, and the latency of each call.
pub struct ClientStats {
    pub key: String,
    pub count: i64,
    pub latencies: Vec<Duration>,
}

impl SteadyLoad {
    /// Starts a worker for each Rust client in `rust`, and as many HTTP workers. If `ids` is set, every write has a
    /// request id. Otherwise most writes have none.
    pub fn start(rust: Vec<Client>, live_nodes: &LiveNodes, ids: bool) -> SteadyLoad {
        let mut load = SteadyLoad::default();
        for (number, client) in rust.into_iter().enumerate() {
            load.add_rust_worker(client, number, ids);
            load.add_http_worker(live_nodes, number, ids);
        }
        load
    }

    pub fn add_rust_worker(&mut self, client: Client, number: usize, ids: bool) {
        self.handles.push(self.clients.spawn(over_rust(client, number, ids, self.stop.clone())));
    }

    pub fn add_http_worker(&mut self, live_nodes: &LiveNodes, number: usize, ids: bool) {
        self.handles.push(self.clients.spawn(over_http(live_nodes.clone(), number, ids, self.stop.clone())));
    }

    /// Returns whether a client has ended because one of its calls failed.
    pub fn failed(&self) -> bool {
        self.handles.iter().any(AbortHandle::is_finished)
    }

    /// Stops the clients and prints the latencies. Fails if any call of any client failed.
    pub async fn end(mut self) -> Result<Vec<ClientStats>> {
        self.stop.store(true, Ordering::Relaxed);
        let mut stats = vec![];
        while let Some(one) = self.clients.join_next().await {
            stats.push(one??);
        }
        let mut latencies: Vec<Duration> = stats.iter().flat_map(|stats| stats.latencies.clone()).collect();
        latencies.sort_unstable();
        let at = |share: f64| latencies[((latencies.len() - 1) as f64 * share) as usize];
        let calls = latencies.len();
        println!("{calls} calls: p50 {:?}, p99 {:?}, p99.9 {:?}, longest {:?}", at(0.5), at(0.99), at(0.999), at(1.0));
        Ok(stats)
    }
}

/// Checks that every counter has the value that its client last saw.
pub async fn check(stats: &[ClientStats], listener: &Http) -> Result<()> {
    for ClientStats { key, count, .. } in stats {
        ensure!(*count > 0, "the client of {key} completed no increment");
        let reply = listener.call("/v1/cache/Get", &json!({"key": key})).await?.done()?;
        ensure!(reply["value"] == json!(count.to_string()), "{key} should be {count}, but the reply is {reply}");
    }
    Ok(())
}

/// Increments, reads and lists keys with the Rust client.
async fn over_rust(client: Client, number: usize, ids: bool, stop: Arc<AtomicBool>) -> Result<ClientStats> {
    let mut stats = ClientStats { key: format!("rust-{number}"), count: 0, latencies: vec![] };
    let increment = |key| cache::IncrementRequest { key, value: 1, ..Default::default() };
    for turn in 0.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let (key, began) = (stats.key.clone(), Instant::now());
        let under_id = client.with_request_id(format!("{key}-{turn}"));
        let what = format!("call {turn} of {key}");
        let seen = match turn % 8 {
            0..3 if !ids => client.call(increment(key)).await.map(|reply| reply.value),
            0..5 => under_id.call(increment(key)).await.map(|reply| reply.value),
            5..7 => client.call(cache::GetRequest { key }).await.map(|reply| reply.value.parse().unwrap_or_default()),
            _ => client.call(cache::ListKeysRequest::default()).await.map(|_| stats.count),
        };
        stats.latencies.push(began.elapsed());
        let seen = seen.with_context(|| format!("{what}, after {:?}", began.elapsed()))?;
        stats.count += i64::from(turn % 8 < 5);
        ensure!(seen == stats.count, "{what} returned {seen}, expected {}", stats.count);
    }
    Ok(stats)
}

/// Increments and reads over HTTP, at nodes that are up. There are no retries, so any status but 200 is a failure.
async fn over_http(live_nodes: LiveNodes, number: usize, ids: bool, stop: Arc<AtomicBool>) -> Result<ClientStats> {
    let mut stats = ClientStats { key: format!("http-{number}"), count: 0, latencies: vec![] };
    for turn in 0.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let Some((node, listener, _held)) = live_nodes.any(turn) else { bail!("no node is up") };
        let (path, body) = match turn % 4 {
            0..3 => ("/v1/cache/Increment", json!({"key": stats.key, "value": 1})),
            _ => ("/v1/cache/Get", json!({"key": stats.key})),
        };
        let began = Instant::now();
        let reply = match ids {
            true => listener.call_with_id(path, &body, &format!("{}-{turn}", stats.key)).await,
            false => listener.call(path, &body).await,
        };
        stats.latencies.push(began.elapsed());
        let what = || format!("call {turn} of {} by node {}, after {:?}", stats.key, node + 1, began.elapsed());
        let reply = reply.with_context(what)?.done().with_context(what)?;
        stats.count += i64::from(turn % 4 < 3);
        ensure!(reply["value"] == json!(stats.count.to_string()), "{} got {reply}, not {}", what(), stats.count);
    }
    Ok(stats)
}
