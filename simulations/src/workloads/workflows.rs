//! Checkout workflows that are signalled, cancelled, retried and redeployed (P38). Every run ends, no wallet is charged
//! twice, the carrier receives each order at most once, and a run's recorded steps match the effects that occurred.

use super::{must_succeed, violation};
use crate::checkout::{NAME, PRICE, carrier};
use crate::run::{Client, Run};
use futures::future::{try_join, try_join_all};
use guest::gateway::Context;
use services::wallet;
use services::workflow::{
    self, CancelRequest, DeployRequest, RetryRequest, SignalRequest, StartRequest, StatusRequest, StatusResponse,
};

const CREDIT: i64 = 10;

pub async fn run(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    deploy(&client, 0).await?;
    let redeploy = async {
        for version in (1..u64::MAX).take_while(|_| run.goes_on()) {
            run.pause(3000).await;
            deploy(&client, version).await?;
        }
        Ok(())
    };
    let (orders, ()) = try_join(try_join_all(["a", "b", "c"].map(|name| buy(&run, &client, name))), redeploy).await?;
    for order in orders.concat() {
        let Some(ended) = finish(&run, &client, &order).await? else { return Ok(()) };
        audit(&run, &client, ended).await?;
    }
    Ok(())
}

pub async fn deploy(client: &Client, version: impl ToString) -> Result<(), String> {
    loop {
        match client.call(DeployRequest::default().source(version.to_string())).await {
            Err(error) if error.is(&workflow::BUSY) => {}
            reply => return must_succeed("a deploy", reply).map(drop),
        }
    }
}

/// Places orders, and returns their ids. A wallet is filled only after its run has started, so some debits are refused.
async fn buy(run: &Run, client: &Client, customer: &str) -> Result<Vec<String>, String> {
    let mut orders = vec![];
    while orders.is_empty() || run.goes_on() {
        let id = format!("{customer}{}", orders.len());
        // Put a request id into the context. Only then does the service keep the result for as long as retries need it.
        let context = || Context { request_id: id.clone(), ..Context::default() };
        must_succeed("a wallet", client.call(wallet::CreateRequest { id: id.clone(), ..Default::default() }).await)?;
        let start = StartRequest::default().name(NAME.into()).id(id.clone()).context(context());
        let begin = || async { must_succeed("a start", client.call(start.clone()).await) };
        let (first, second) = try_join(begin(), begin()).await?;
        if first.started == second.started && !run.leapt() {
            return violation(format!("two calls to start {id} were answered with {first:?} and {second:?}"));
        }
        run.pause(300).await;
        let credit =
            wallet::CreditRequest { id: id.clone(), amount: CREDIT, reference: id.clone(), ..Default::default() };
        must_succeed("a credit", client.call(credit).await)?;
        approve(client, &id).await?;
        run.pause(1500).await;
        if run.between(0, 4) == 0 {
            let cancel = CancelRequest::default().name(NAME.into()).id(id.clone()).context(context());
            unless_finished("a cancellation", client.call(cancel).await)?;
        }
        orders.push(id);
    }
    Ok(orders)
}

async fn approve(client: &Client, id: &str) -> Result<(), String> {
    let context = Context { request_id: id.into(), ..Context::default() };
    let signal = SignalRequest::default().name(NAME.into()).id(id.into()).signal("approval".into()).context(context);
    unless_finished("a signal", client.call(signal).await)
}

pub fn unless_finished<T>(what: &str, reply: sdk::Result<T>) -> Result<(), String> {
    match reply {
        Err(error) if error.is(&workflow::RUN_FINISHED) => Ok(()),
        reply => must_succeed(what, reply).map(drop),
    }
}

/// Waits until a run has ended, and retries it unless it failed at its last step. A run that is stuck makes the
/// workload exceed its time limit.
async fn finish(run: &Run, client: &Client, id: &str) -> Result<Option<StatusResponse>, String> {
    while !run.leapt() {
        let found =
            must_succeed("a status", client.call(StatusRequest::default().name(NAME.into()).id(id.into())).await)?;
        let has = |name: &str, statuses: &[&str]| {
            found.steps.iter().any(|step| step.name.starts_with(name) && statuses.contains(&step.status.as_str()))
        };
        if found.status == "failed" && !has("ship", &["failed", "unknown"]) {
            must_succeed("a retry", client.call(RetryRequest::default().name(NAME.into()).id(id.into())).await)?;
        } else if found.status != "running" && !has("", &["running"]) {
            return Ok(Some(found));
        }
        run.pause(1000).await;
    }
    Ok(None)
}

async fn audit(run: &Run, client: &Client, ended: StatusResponse) -> Result<(), String> {
    let balance = wallet::BalanceRequest { id: ended.id.clone() };
    let charges = (CREDIT - must_succeed("a balance", client.call(balance).await)?.balance) / PRICE;
    let shipments = run.outbound_requests().iter().filter(|request| request.url == carrier(&ended.id)).count() as i64;
    for (name, effects) in [("charge", charges), ("ship", shipments)] {
        let allowed = match ended.steps.iter().find(|step| step.name == name) {
            Some(step) if step.status == "completed" => 1..=1,
            _ if ended.status == "completed" => return violation(format!("a run completed without {name}: {ended:?}")),
            Some(step) if step.attempts > 0 => 0..=1,
            _ => 0..=0,
        };
        if !allowed.contains(&effects) {
            return violation(format!("the step {name} took effect {effects} times: {ended:?}"));
        }
    }
    Ok(())
}
