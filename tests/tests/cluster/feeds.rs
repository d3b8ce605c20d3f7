//! Tests that topics keep delivering to subscribers and consumer groups while nodes are killed and replicas move, and
//! when there are many subscribers.

use anyhow::{Context, Result, ensure};
use client::{Client, Items};
use rand::{Rng, SeedableRng, rngs::SmallRng};
use serde_json::json;
use services::event::{ConsumeRequest, ConsumeResponse, PublishRequest};
use services::{chat, mq};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tests::cluster::{Cluster, OperatorReply, Size};
use tests::wait;
use tokio::task::JoinSet;
use wire::{JsonObject, Rfc3339};

const TIMEOUT: Duration = Duration::from_secs(60);
const THREE: Size = Size { nodes: 3, groups: 8 };
/// The number of ordering keys. Events with the same key are processed in order.
const KEYS: u64 = 5;

/// Returns the number in the environment variable `name`, or else `default`. A manual run can use it to enlarge a test.
fn size_from_env(name: &str, default: usize) -> usize {
    std::env::var(name).ok().and_then(|value| value.parse().ok()).unwrap_or(default)
}

fn message(n: u64) -> JsonObject {
    JsonObject([("n".to_string(), n.into())].into_iter().collect())
}

fn number(event: &JsonObject) -> Result<u64> {
    event.0["n"].as_u64().context("the event has no number `n`")
}

/// Publishes 0, 1, 2 … until it is told to stop, and returns the number of events.
async fn publish(client: Client, topic: &str, stop: Arc<AtomicBool>) -> Result<u64> {
    let mut n = 0;
    while !stop.load(Ordering::Relaxed) {
        let key = format!("k{}", n % KEYS);
        client.call(PublishRequest { topic: topic.into(), message: message(n), key, ..Default::default() }).await?;
        n += 1;
    }
    Ok(n)
}

/// The events that the consumers of a group have received, in the order of their arrival.
#[derive(Clone, Default)]
struct Received(Arc<Mutex<Vec<u64>>>);

impl Received {
    fn push(&self, n: u64) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(n);
    }

    fn distinct(&self) -> BTreeSet<u64> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().copied().collect()
    }

    /// Checks that no event was delivered before all earlier events with the same key had been delivered.
    fn check_order(&self) -> Result<usize> {
        let received = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut next = BTreeMap::new();
        for n in received.iter() {
            let next = next.entry(n % KEYS).or_insert(n % KEYS);
            ensure!(n <= next, "{n} came before {next}, which has the same key");
            if n == next {
                *next += KEYS;
            }
        }
        Ok(received.len())
    }
}

/// Runs one consumer of the group, which reconnects whenever its stream breaks.
async fn consume(client: Client, received: Received) -> Result<()> {
    let request = ConsumeRequest { topic: "work".into(), group: "g".into(), offset: Rfc3339(1), ..Default::default() };
    loop {
        let Ok(mut items) = client.stream(request.clone()).await else { continue };
        while let Some(Ok(event)) = items.next().await {
            received.push(number(&event.message)?);
        }
    }
}

/// Waits until the group has received this many events. On a timeout, the error describes the group's state.
async fn wait_for_events(cluster: &Cluster, received: &Received, events: usize, when: &str) -> Result<()> {
    let has_enough = || async { Ok((received.distinct().len() >= events).then_some(())) };
    let Err(timeout) = wait::until("more events", TIMEOUT, has_enough).await else { return Ok(()) };
    let mut details = format!("{when}: {} of {events} events", received.distinct().len());
    for number in cluster.members() {
        for (endpoint, body) in [("Groups", json!({"topic": "work"})), ("Topics", json!({}))] {
            let reply = cluster.http(number).call(&format!("/v1/event/{endpoint}"), &body).await;
            details +=
                &format!("\nnode {}: {}", number + 1, reply.map_or_else(|lost| lost.to_string(), |reply| reply.text()));
        }
    }
    Err(timeout.context(details))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_consumer_group_gets_every_event_in_order_while_nodes_are_killed_and_replaced() -> Result<()> {
    let mut cluster = Cluster::start(THREE, None).await?;
    cluster.settled(TIMEOUT).await?;
    let (received, stop, mut consumers) = (Received::default(), Arc::new(AtomicBool::new(false)), JoinSet::new());
    for number in 0..6 {
        consumers.spawn(consume(cluster.client(number % 3).await?, received.clone()));
    }
    let publisher = tokio::spawn(publish(cluster.client(1).await?, "work", stop.clone()));
    for round in 0..size_from_env("GROUP_ROUNDS", 1) {
        for number in cluster.members() {
            wait_for_events(
                &cluster,
                &received,
                received.distinct().len() + 50,
                &format!("before killing node {}", number + 1),
            )
            .await?;
            cluster.nodes[number].kill()?;
            wait_for_events(
                &cluster,
                &received,
                received.distinct().len() + 50,
                &format!("after killing node {}", number + 1),
            )
            .await?;
            cluster.nodes[number].restart().await?;
            cluster.settled(TIMEOUT).await?;
        }
        // A new node joins, and an old one leaves and hands over all its replicas.
        let new = cluster.join()?;
        cluster.nodes[new].ready().await?;
        let leaver = cluster.members()[0];
        let OperatorReply::Done(node) = cluster.describe_node(leaver).await? else { anyhow::bail!("no node answered") };
        cluster.operator_call("Remove", &json!({"node": node["node"]})).await?;
        cluster.nodes[leaver].ended(TIMEOUT).await?;
        cluster.leave(leaver)?;
        cluster.wait_until_idle(TIMEOUT).await?;
        println!("round {round}: {} events", received.distinct().len());
    }
    stop.store(true, Ordering::Relaxed);
    let published = publisher.await??;
    wait_for_events(&cluster, &received, published as usize, "after the last event was published").await?;
    println!("{published} events were published, and there were {} deliveries", received.check_order()?);
    consumers.shutdown().await;
    cluster.check_no_panic()
}

async fn next(items: &mut Items<ConsumeResponse>) -> Option<ConsumeResponse> {
    items.next().await?.ok()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repeatedly_resumed_event_stream_has_no_gaps_or_duplicates() -> Result<()> {
    let mut cluster = Cluster::start(THREE, None).await?;
    cluster.settled(TIMEOUT).await?;
    let stop = Arc::new(AtomicBool::new(false));
    let publisher = tokio::spawn(publish(cluster.client(0).await?, "feed", stop.clone()));
    let mut clients = vec![];
    for number in 0..3 {
        clients.push(cluster.client(number).await?);
    }
    let (seed, resumes) = (tests::seed(), size_from_env("RESUMES", 300));
    println!("seed {seed}");
    let random = &mut SmallRng::seed_from_u64(seed);
    let (mut seen, mut after, began) = (0, String::new(), Instant::now());
    for resumed in 0..resumes {
        if resumed % (resumes / 2).max(1) == resumes / 4 {
            let node = random.random_range(0..3);
            cluster.nodes[node].kill()?;
            cluster.nodes[node].spawn()?;
        }
        let offset = if after.is_empty() { Rfc3339(1) } else { Rfc3339::default() };
        let request = ConsumeRequest { topic: "feed".into(), after: after.clone(), offset, ..Default::default() };
        let Ok(mut items) = clients[random.random_range(0..3)].stream(request).await else { continue };
        for _ in 0..random.random_range(0..10) {
            let Some(event) = next(&mut items).await else { break };
            let n = number(&event.message)?;
            ensure!(n == seen, "seed {seed}, resumed {resumed} times: expected event {seen}, but got {n}");
            ensure!(!event.gap);
            (seen, after) = (n + 1, event.id);
        }
    }
    stop.store(true, Ordering::Relaxed);
    let published = publisher.await??;
    println!("{seen} of {published} events, resumed {resumes} times within {:?}", began.elapsed());
    cluster.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_subscriber_on_three_nodes_receives_all_events_in_order() -> Result<()> {
    const MESSAGES: u64 = 20;
    let cluster = Cluster::start(THREE, None).await?;
    cluster.settled(TIMEOUT).await?;
    let subscribers = size_from_env("SUBSCRIBERS", 150);
    let mut clients = vec![];
    for number in 0..3 {
        clients.push(cluster.client(number).await?);
    }
    let group = clients[0].call(chat::CreateRequest { name: "all".into(), ..Default::default() }).await?.group.id;
    let user = |n: usize| format!("user-{n}");
    let mut listening = JoinSet::new();
    for n in 0..subscribers {
        let client = &clients[n % 3];
        let mut stream = client.stream(mq::SubscribeRequest { topic: "all".into() }).await?;
        listening.spawn(async move {
            for n in 0..MESSAGES {
                let item = stream.next().await.context("the stream ended early")??;
                ensure!(number(&item.message)? == n, "expected message {n}, but got {item:?}");
            }
            Ok(())
        });
        let join = chat::JoinRequest { group_id: group.clone(), user_id: user(n), ..Default::default() };
        let mut stream = client.stream(join).await?;
        listening.spawn(async move {
            for n in 0..MESSAGES {
                let item = stream.next().await.context("the stream ended early")??.message;
                ensure!(item.text == n.to_string(), "expected message {n}, but got {item:?}");
            }
            Ok(())
        });
    }
    clients[0].call(chat::InviteRequest { group_id: group.clone(), user_id: "speaker".into() }).await?;
    let began = Instant::now();
    for n in 0..MESSAGES {
        clients[n as usize % 3].call(mq::PublishRequest { topic: "all".into(), message: message(n) }).await?;
        let (group_id, user_id, text) = (group.clone(), "speaker".to_string(), n.to_string());
        clients[0].call(chat::SendRequest { group_id, user_id, text, ..Default::default() }).await?;
    }
    while let Some(result) =
        tokio::time::timeout(TIMEOUT, listening.join_next()).await.context("a message is missing")?
    {
        result??;
    }
    println!("{subscribers} subscribers per service received {MESSAGES} messages within {:?}", began.elapsed());
    cluster.check_no_panic()
}
