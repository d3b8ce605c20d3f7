//! Callers and events run functions that write and sometimes fail. Each invocation takes effect once however often it is
//! attempted, and all successful attempts return the same response. The exception is a response that was returned while
//! a disk was full, because it may not have been stored. Meanwhile the consumer of the events is renamed.

use super::{must_succeed, violation};
use crate::guests::{COUNT, PAY};
use crate::run::{Client, Run};
use futures::future::{try_join, try_join3};
use guest::gateway::Context;
use sdk::{Json, JsonObject};
use services::function::{CallRequest, DeleteRequest, DeployRequest, FAILED};
use services::{cache, event, wallet};

const TOPIC: &str = "orders";
const BALANCE: i64 = 10_000;

pub async fn run(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    let credit = wallet::CreditRequest { amount: BALANCE, reference: "seed".into(), ..Default::default() };
    must_succeed("a credit", client.call(credit).await)?;
    must_succeed(
        "a write",
        client.call(cache::SetRequest { key: COUNT.into(), value: "0".into(), ..Default::default() }).await,
    )?;
    for (name, topic) in [(PAY, TOPIC), (COUNT, "")] {
        let deploy = DeployRequest::default().name(name.into()).runtime("js".into()).source(name.into());
        must_succeed("a deploy", client.call(deploy.topic(topic.into()).concurrency(4).context(context(name))).await)?;
    }
    let (called, published, ()) = try_join3(pay(&run, &client), publish(&run, &client), count(&run, &client)).await?;
    let mut orders = [called, published].concat();
    orders.sort();
    loop {
        let paid = paid_orders(&client).await?;
        if let Some(twice) = paid.windows(2).find(|pair| pair[0] == pair[1]) {
            return violation(format!("the order {} was paid twice", twice[0]));
        }
        // Events may still be waiting for a retry. If an order is never paid, the workload exceeds its time limit.
        if paid == orders || run.leapt() {
            return Ok(());
        }
        run.pause(2000).await;
    }
}

/// Returns the context that the ingress would add to a call with this request id.
pub(super) fn context(id: &str) -> Context {
    Context { scopes: vec!["admin".into()], request_id: id.into(), depth: 0, time_ms: 5000 }
}

fn order_request(order: &str) -> JsonObject {
    [("order".into(), Json(order.into()))].into()
}

/// Retries an invocation until it succeeds.
async fn invoke(run: &Run, client: &Client, name: &str, order: &str) -> Result<JsonObject, String> {
    let request = CallRequest::default().name(name.into()).request(order_request(order)).context(context(order));
    loop {
        match client.call(request.clone()).await {
            Err(error) if error.is(&FAILED) => run.pause(200).await,
            reply => return Ok(must_succeed("an invocation", reply)?.response),
        }
    }
}

/// Sends each order twice at once, and once more afterwards. Returns the orders.
async fn pay(run: &Run, client: &Client) -> Result<Vec<String>, String> {
    let mut orders = vec![];
    while run.goes_on() || orders.is_empty() {
        let order = format!("call {}", orders.len());
        let attempt = || invoke(run, client, PAY, &order);
        let full_disks = run.full_disks();
        let (first, second) = try_join(attempt(), attempt()).await?;
        let is_stored = run.full_disks() == full_disks;
        let third = attempt().await?;
        if is_stored && (first != second || first != third) {
            return violation(format!("{order} was answered with {first:?}, {second:?} and {third:?}"));
        }
        orders.push(order);
        run.pause(600).await;
    }
    Ok(orders)
}

async fn publish(run: &Run, client: &Client) -> Result<Vec<String>, String> {
    let mut orders = vec![];
    for round in (1..usize::MAX).take_while(|round| *round == 1 || run.goes_on()) {
        // A successor has no `concurrency`, so the events that it gets together form a streak.
        let count = if round % 4 >= 2 { 3 } else { 1 };
        let new = Vec::from_iter((0..count).map(|n| format!("event {round}.{n}")));
        let events =
            new.iter().map(|order| event::News { message: order_request(order), key: String::new() }).collect();
        let batch = event::PublishBatchRequest { topic: TOPIC.into(), events, ..Default::default() };
        must_succeed("the events", client.call(batch).await)?;
        orders.extend(new);
        hand_over(client, round).await?;
        run.pause(2000).await;
    }
    Ok(orders)
}

/// After every second round, another function takes over the group of [`PAY`], or is deleted and so gives it back.
async fn hand_over(client: &Client, round: usize) -> Result<(), String> {
    let name = format!("successor-{}", round / 4);
    match round % 4 {
        1 => {
            let deploy = DeployRequest::default().context(context(&name)).name(name).runtime("js".into());
            let deploy = deploy.source(PAY.into()).topic(TOPIC.into()).group(PAY.into());
            must_succeed("a deploy", client.call(deploy).await).map(drop)
        }
        3 => must_succeed("a deletion", client.call(DeleteRequest::default().name(name)).await).map(drop),
        _ => Ok(()),
    }
}

/// Checks that every invocation increments the counter once, although two attempts run at a time and may fail.
async fn count(run: &Run, client: &Client) -> Result<(), String> {
    for n in (1..u64::MAX).take_while(|n| *n == 1 || run.goes_on()) {
        let order = format!("count {n}");
        let full_disks = run.full_disks();
        let (first, _) = try_join(invoke(run, client, COUNT, &order), invoke(run, client, COUNT, &order)).await?;
        let is_stored = run.full_disks() == full_disks;
        if invoke(run, client, COUNT, &order).await? != first && is_stored {
            return violation(format!("the retry of {order} did not return {first:?}"));
        }
        let counted = must_succeed("a read", client.call(cache::GetRequest { key: COUNT.into() }).await)?.value;
        if counted != n.to_string() {
            return violation(format!("after {n} invocations the counter is {counted}"));
        }
        run.pause(600).await;
    }
    Ok(())
}

/// Returns the references of all debits, sorted.
pub(super) async fn paid_orders(client: &Client) -> Result<Vec<String>, String> {
    let (mut paid, mut cursor) = (vec![], String::new());
    loop {
        let request = wallet::TransactionsRequest { limit: 100, cursor, include_hidden: true, ..Default::default() };
        let page = must_succeed("a statement", client.call(request).await)?;
        paid.extend(page.transactions.into_iter().filter(|entry| entry.amount < 0).map(|entry| entry.reference));
        if page.cursor.is_empty() {
            paid.sort();
            return Ok(paid);
        }
        cursor = page.cursor;
    }
}
