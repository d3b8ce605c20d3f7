//! Runs concurrent clients.

use super::{Listeners, Op, OpResult, Record};
use crate::wait;
use anyhow::{Context, Result};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// The time limit for all clients to finish, whatever faults occur.
const CLIENTS_WITHIN: Duration = Duration::from_secs(150);

/// The condition that stops a client.
#[derive(Clone, Debug)]
pub enum Until {
    /// The client has completed this many operations.
    Done(usize),
    /// The flag has been set.
    Stopped(Arc<AtomicBool>),
}

impl Until {
    /// Returns whether a client that has completed `done` operations should stop.
    pub fn is_over(&self, done: usize) -> bool {
        match self {
            Until::Done(each) => done >= *each,
            Until::Stopped(stop) => stop.load(Ordering::Relaxed),
        }
    }
}

/// Starts one client for each element of `listeners`. `name` is the prefix of all their operations' labels, and must be
/// unique.
pub fn start(name: &str, listeners: &[Listeners], random: &mut StdRng, until: &Until) -> JoinSet<Result<Vec<Record>>> {
    start_counted(name, listeners, random, until, &Arc::default())
}

/// Works like [`start`], and then waits until ten operations per client have completed.
pub async fn start_and_warm_up(
    name: &str,
    listeners: &[Listeners],
    random: &mut StdRng,
    until: &Until,
) -> Result<JoinSet<Result<Vec<Record>>>> {
    let ended = Arc::new(AtomicUsize::new(0));
    let clients = start_counted(name, listeners, random, until, &ended);
    let enough = || ended.load(Ordering::Relaxed) >= 10 * listeners.len();
    wait::until("load", CLIENTS_WITHIN, || async { Ok(enough().then_some(())) }).await?;
    Ok(clients)
}

fn start_counted(
    name: &str,
    listeners: &[Listeners],
    random: &mut StdRng,
    until: &Until,
    ended: &Arc<AtomicUsize>,
) -> JoinSet<Result<Vec<Record>>> {
    let mut clients = JoinSet::new();
    for (number, listeners) in listeners.iter().enumerate() {
        let random = StdRng::seed_from_u64(random.random());
        clients.spawn(client(format!("{name}-k{number}"), listeners.clone(), random, until.clone(), ended.clone()));
    }
    clients
}

/// Waits for all clients, and returns their records.
pub async fn collect<T: Send + 'static>(mut clients: JoinSet<Result<Vec<T>>>) -> Result<Vec<T>> {
    let mut records = vec![];
    let all = async {
        while let Some(client) = clients.join_next().await {
            records.append(&mut client.context("a client panicked")??);
        }
        anyhow::Ok(())
    };
    timeout(CLIENTS_WITHIN, all).await.context("the clients did not finish in time")??;
    Ok(records)
}

async fn client(
    name: String,
    listeners: Listeners,
    mut random: StdRng,
    until: Until,
    ended: Arc<AtomicUsize>,
) -> Result<Vec<Record>> {
    let mut records = vec![];
    while !until.is_over(records.len()) {
        let op = Op::random(&mut random, format!("{name}-{}", records.len()));
        let result = listeners.perform(&op).await?;
        if result == OpResult::NotRun {
            // The node is down. Pause, so that a client that does not retry its calls does not run in a busy loop.
            wait::pass(Duration::from_millis(2)).await;
        }
        records.push(Record { op, result });
        ended.fetch_add(1, Ordering::Relaxed);
    }
    Ok(records)
}
