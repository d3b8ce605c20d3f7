//! A publisher sends one event at a time to two idle workers, so that the commit which publishes an event also gives it
//! to a worker. The workers let the first attempt of every third event time out. No event may be lost, and without
//! faults no attempt may be delivered twice.

use super::{lock, must_succeed, services, violation};
use crate::cluster::{Plan, run_with};
use crate::consensus::Trace;
use crate::run::{Client, Run};
use crate::workload::Workload;
use futures::future::{Either, select, try_join_all};
use services::event::*;
use std::pin::pin;
use std::sync::Mutex;

const TOPIC: &str = "relay";
const GROUP: &str = "workers";
const EVENTS_MIN: u64 = 7;

/// The number of an event, and the attempt with which a worker received it.
type Delivery = (u64, i32);

#[test]
fn an_event_offered_to_a_worker_survives_the_loss_of_its_node() {
    // An event that was offered to a lost consumer is redelivered only after its deadline.
    let workloads = [Workload::new("relay", |run| async { relay(run).await.map(drop) }).within_ms(60_000)];
    for seed in 0..if cfg!(feature = "long-tests") { 40 } else { 5 } {
        run_with(Plan::of(seed), Trace::default(), &services(), &workloads)
            .unwrap_or_else(|why| panic!("seed {seed}: {why}"));
    }
}

#[test]
fn an_offered_event_that_is_not_acknowledged_fails_its_first_attempt() {
    let workloads = [Workload::new("relay", each_attempt_once).within_ms(60_000)];
    run_with(Plan::calm(0, 3), Trace::default(), &services(), &workloads)
        .expect("each attempt is delivered exactly once");
}

async fn each_attempt_once(run: Run) -> Result<(), String> {
    let deliveries = relay(run).await?;
    let events = deliveries.last().map_or(0, |(n, _)| n + 1).max(EVENTS_MIN);
    let expected = (0..events).flat_map(|n| (1..=attempts_needed(n)).map(move |attempt| (n, attempt)));
    if deliveries.iter().copied().eq(expected) {
        Ok(())
    } else {
        violation(format!("wrong deliveries: {deliveries:?}"))
    }
}

fn attempts_needed(n: u64) -> i32 {
    if n % 3 == 2 { 2 } else { 1 }
}

/// Returns all deliveries in order.
async fn relay(run: Run) -> Result<Vec<Delivery>, String> {
    let client = run.client(run.account());
    let configure = ConfigureGroupRequest::default().topic(TOPIC.into()).group(GROUP.into());
    must_succeed("the settings", client.call(configure.max_attempts(Some(1000)).backoff_ms(Some(0))).await)?;
    let deliveries = Mutex::default();
    let workers = try_join_all((0..2).map(|_| work(run.client(run.account()), &deliveries)));
    match select(pin!(publish(&run, &client, &deliveries)), pin!(workers)).await {
        Either::Left((published, _)) => published?,
        Either::Right((failed, _)) => failed.map(drop)?,
    }
    Ok(std::mem::take(&mut *lock(&deliveries)))
}

/// Publishes each event once the consumer group has finished the previous one.
async fn publish(run: &Run, client: &Client, deliveries: &Mutex<Vec<Delivery>>) -> Result<(), String> {
    let mut n = 0;
    while run.goes_on() || n < EVENTS_MIN {
        let event = PublishRequest {
            topic: TOPIC.into(),
            message: message("n", &n.to_string()),
            key: "k".into(),
            ..Default::default()
        };
        must_succeed("an event", client.call(event).await)?;
        while must_succeed(
            "the groups",
            client.call(GroupsRequest { topic: TOPIC.into(), ..Default::default() }).await,
        )?
        .groups[0]
            .lag
            > 0
        {
            if run.leapt() {
                return Ok(());
            }
            run.pause(200).await;
        }
        if !lock(deliveries).iter().any(|(got, attempt)| *got == n && *attempt >= attempts_needed(n)) {
            return violation(format!("the group has finished event {n}, but no worker has acknowledged it"));
        }
        n += 1;
    }
    Ok(())
}

/// Runs a worker. It returns only if a call is rejected.
async fn work(client: Client, deliveries: &Mutex<Vec<Delivery>>) -> Result<(), String> {
    let consume = ConsumeRequest::default().topic(TOPIC.into()).group(GROUP.into()).manual_ack(true).ack_wait(2);
    loop {
        let mut events = must_succeed("a stream", client.follow(consume.clone()).await)?;
        while let Some(event) = events.next().await {
            let ConsumeResponse { id, message, attempt, .. } = must_succeed("the next event", event)?;
            let n = message.0["n"].as_str().and_then(|text| text.parse().ok()).unwrap_or(u64::MAX);
            lock(deliveries).push((n, attempt));
            if attempt >= attempts_needed(n) {
                let ack = AckRequest { topic: TOPIC.into(), group: GROUP.into(), ids: vec![id] };
                must_succeed("an Ack", client.call(ack).await)?;
            }
        }
    }
}
