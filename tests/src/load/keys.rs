//! Concurrent clients that read, set and increment a few keys. They record every operation for [`crate::history`] to
//! check.

use super::{Listeners, clients::Until};
use crate::history::{Answer, Event, Operation, Recorder};
use crate::http::{Http, Lost, Reply};
use crate::wait;
use anyhow::{Context, Result, bail};
use client::{Client, Outcome};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use serde_json::{Value, json};
use services::cache;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// The number of keys in use at a time.
const LANES: usize = 4;
/// The number of operations on a key before a new key replaces it. Histories must be short for the linearizability
/// search.
const OPERATIONS_PER_KEY: usize = 50;
/// How long a client waits for a reply before it continues without one.
const REPLY_TIMEOUT: Duration = Duration::from_secs(5);

/// What the clients of a round share.
#[derive(Clone)]
pub struct Keys {
    name: Arc<str>,
    recorder: Recorder,
    /// The number of operations started so far in each lane. A lane is a sequence of keys, of which one is in use at a
    /// time.
    begun: Arc<[AtomicUsize; LANES]>,
    /// The next value to set, so that no two writes set the same one.
    next: Arc<AtomicI64>,
}

impl Keys {
    /// `name` is the prefix of all keys, and must be unique.
    pub fn new(name: &str, recorder: Recorder) -> Keys {
        Keys { name: name.into(), recorder, begun: Arc::default(), next: Arc::new(AtomicI64::new(1)) }
    }

    /// Starts one client for each element of `listeners`.
    pub fn start(&self, listeners: &[Listeners], random: &mut StdRng, until: &Until) -> JoinSet<Result<Vec<Event>>> {
        let mut clients = JoinSet::new();
        for (number, listeners) in listeners.iter().enumerate() {
            let random = StdRng::seed_from_u64(random.random());
            clients.spawn(self.clone().client(number, listeners.clone(), random, until.clone()));
        }
        clients
    }

    async fn client(self, number: usize, listeners: Listeners, mut random: StdRng, until: Until) -> Result<Vec<Event>> {
        let mut events = vec![];
        while !until.is_over(events.len()) {
            let lane = random.random_range(0..LANES);
            let generation = self.begun[lane].fetch_add(1, Ordering::Relaxed) / OPERATIONS_PER_KEY;
            let key = format!("{}-{lane}-{generation}", self.name);
            let operation = match random.random_range(0..20) {
                0..8 => Operation::Get,
                8..12 => Operation::Set(self.next.fetch_add(1, Ordering::Relaxed) << 20),
                12..19 => Operation::Add(random.random_range(1..1 << 16)),
                _ => Operation::Delete,
            };
            let (over_rpc, listener) = (random.random(), listeners.any(&mut random));
            let call = async {
                if over_rpc {
                    over_rust(&listeners.client, &key, operation).await
                } else {
                    over_http(listener, &key, operation).await
                }
            };
            let event = self.recorder.record(number, &key, operation, call).await;
            let event = event.with_context(|| format!("{operation:?} of {key}"))?;
            match event {
                Some(event) => events.push(event),
                // The call did not run, because the node is down or partitioned.
                None => wait::pass(Duration::from_millis(5)).await,
            }
        }
        Ok(events)
    }
}

/// Reads every key that occurs in `events` through each listener, to reveal lost writes.
pub async fn read_all(listeners: &[Listeners], recorder: &Recorder, events: &[Event]) -> Result<Vec<Event>> {
    let keys: BTreeSet<&str> = events.iter().map(|event| event.key.as_str()).collect();
    let (mut reads, readers) = (vec![], 1_000);
    for (n, key) in keys.into_iter().enumerate() {
        let listener = &listeners[n % listeners.len()];
        let read = over_http(&listener.http, key, Operation::Get);
        reads.extend(recorder.record(readers, key, Operation::Get, read).await?);
        let read = over_rust(&listener.client, key, Operation::Get);
        reads.extend(recorder.record(readers + 1, key, Operation::Get, read).await?);
    }
    Ok(reads)
}

/// Returns `None` if the call did not run and never will.
async fn over_rust(client: &Client, key: &str, operation: Operation) -> Result<Option<Answer>> {
    let (client, key) = (client.with_deadline(REPLY_TIMEOUT), key.to_string());
    let done = match operation {
        Operation::Get => client.call(cache::GetRequest { key }).await.map(|reply| Some(reply.value)),
        Operation::Set(value) => {
            let request = cache::SetRequest { key, value: value.to_string(), ..Default::default() };
            client.call(request).await.map(|_| None)
        }
        Operation::Add(value) => client
            .call(cache::IncrementRequest { key, value, ..Default::default() })
            .await
            .map(|reply| Some(reply.value.to_string())),
        Operation::Delete => client.call(cache::DeleteRequest { key, ..Default::default() }).await.map(|_| None),
    };
    match done {
        Ok(returned) => Ok(Some(Answer::Done(returned.map(parse_value).transpose()?.flatten()))),
        Err(error) => match error.outcome() {
            Outcome::NotRun => Ok(None),
            Outcome::Unknown => Ok(Some(Answer::Unknown)),
            Outcome::Ran => bail!("refused: {error}"),
        },
    }
}

async fn over_http(listener: &Http, key: &str, operation: Operation) -> Result<Option<Answer>> {
    let (path, body) = match operation {
        Operation::Get => ("/v1/cache/Get", json!({"key": key})),
        Operation::Set(value) => ("/v1/cache/Set", json!({"key": key, "value": value.to_string()})),
        Operation::Add(value) => ("/v1/cache/Increment", json!({"key": key, "value": value.to_string()})),
        Operation::Delete => ("/v1/cache/Delete", json!({"key": key})),
    };
    match timeout(REPLY_TIMEOUT, listener.call(path, &body)).await {
        Err(_) | Ok(Err(Lost::Unknown(_))) => Ok(Some(Answer::Unknown)),
        Ok(Err(Lost::NotSent(_))) => Ok(None),
        Ok(Ok(reply)) => parse_reply(operation, &reply),
    }
}

fn parse_reply(operation: Operation, reply: &Reply) -> Result<Option<Answer>> {
    let body: Value = reply.json()?;
    match (reply.code, operation, body["outcome"].as_str()) {
        (200, Operation::Get | Operation::Add(_), _) => {
            let value = body["value"].as_str().with_context(|| format!("no value in {body}"))?;
            Ok(Some(Answer::Done(parse_value(value.to_string())?)))
        }
        (200, Operation::Set(_) | Operation::Delete, _) => Ok(Some(Answer::Done(None))),
        (_, _, Some("not_run")) => Ok(None),
        (_, _, Some("unknown")) => Ok(Some(Answer::Unknown)),
        (code, ..) => bail!("answered {code}: {body}"),
    }
}

/// Parses a value. The empty string means that the key does not exist.
fn parse_value(value: String) -> Result<Option<i64>> {
    if value.is_empty() {
        Ok(None)
    } else {
        Ok(Some(value.parse().with_context(|| format!("{value:?} is not a number"))?))
    }
}
