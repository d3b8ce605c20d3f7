//! Runs concurrent clients.

use super::{Fate, Listeners, Op, Record};
use crate::wait;
use anyhow::{Context, Result};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// All clients have their answers within this, whatever happens.
const CLIENTS_WITHIN: Duration = Duration::from_secs(150);

/// When a client has done enough.
#[derive(Clone, Debug)]
pub enum Until {
    /// So many operations.
    Done(usize),
    /// Somebody says so.
    Told(Arc<AtomicBool>),
}

impl Until {
    /// Has a client that did so many operations done enough?
    pub fn is_over(&self, done: usize) -> bool {
        match self {
            Until::Done(each) => done >= *each,
            Until::Told(stop) => stop.load(Ordering::Relaxed),
        }
    }
}

/// Starts one client at each of the listeners. `name` begins the labels of all they do, and must be used once.
pub fn start(name: &str, listeners: &[Listeners], random: &mut StdRng, until: &Until) -> JoinSet<Result<Vec<Record>>> {
    start_counted(name, listeners, random, until, &Arc::default())
}

/// As [`start`], and waits until there is load: ten operations a client have ended.
pub async fn under_way(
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

/// Waits for all of them: what they were told.
pub async fn collect<T: Send + 'static>(mut clients: JoinSet<Result<Vec<T>>>) -> Result<Vec<T>> {
    let mut told = vec![];
    let all = async {
        while let Some(client) = clients.join_next().await {
            told.append(&mut client.context("a client panicked")??);
        }
        anyhow::Ok(())
    };
    timeout(CLIENTS_WITHIN, all).await.context("clients still wait for answers")??;
    Ok(told)
}

async fn client(
    name: String,
    listeners: Listeners,
    mut random: StdRng,
    until: Until,
    ended: Arc<AtomicUsize>,
) -> Result<Vec<Record>> {
    let mut told = vec![];
    while !until.is_over(told.len()) {
        let op = Op::random(&mut random, format!("{name}-{}", told.len()));
        let fate = listeners.perform(&op).await?;
        if fate == Fate::NotRun {
            // The node is down: a client without an id would spin.
            wait::pass(Duration::from_millis(2)).await;
        }
        told.push(Record { op, fate });
        ended.fetch_add(1, Ordering::Relaxed);
    }
    Ok(told)
}
