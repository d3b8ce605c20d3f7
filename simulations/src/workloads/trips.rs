//! Runs that restart, have a child and are cancelled with `undo`, during deploys and upgrades. No signal is lost,
//! every parent learns how its child has ended, and a wallet stays charged only if its run has completed.

use super::workflows::{deploy, unless_finished};
use super::{must_succeed, violation};
use crate::checkout::PRICE;
use crate::run::{Client, Run};
use crate::trip::NAME;
use futures::future::{try_join, try_join_all};
use guest::gateway::Context;
use sdk::Json;
use serde_json::json;
use services::wallet;
use services::workflow::{
    CancelRequest, RetryAllRequest, RetryRequest, SignalRequest, StartRequest, StatusRequest, StatusResponse,
    UpgradeRequest,
};

pub async fn run(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    deploy(&client, NAME).await?;
    let redeploy = async {
        for version in (1..u64::MAX).take_while(|_| run.goes_on()) {
            run.pause(3000).await;
            deploy(&client, format!("{NAME} {version}")).await?;
            if version % 2 == 0 {
                must_succeed("an upgrade", client.call(UpgradeRequest::default().name(NAME.into())).await)?;
            }
        }
        Ok(())
    };
    let (trips, ()) = try_join(try_join_all(["a", "b", "c"].map(|name| book(&run, &client, name))), redeploy).await?;
    for id in trips.concat() {
        while !run.leapt() {
            let found = status(&client, &id).await?;
            if found.status == "failed" {
                retry(&client, &found).await?;
            } else if found.status != "running" {
                audit(&client, found).await?;
                break;
            }
            run.pause(1000).await;
        }
    }
    Ok(())
}

async fn book(run: &Run, client: &Client, customer: &str) -> Result<Vec<String>, String> {
    let mut trips = vec![];
    while trips.is_empty() || run.goes_on() {
        let id = format!("{NAME}-{customer}{}", trips.len());
        let context = || Context { request_id: id.clone(), ..Context::default() };
        must_succeed("a wallet", client.call(wallet::CreateRequest { id: id.clone(), ..Default::default() }).await)?;
        let credit =
            wallet::CreditRequest { id: id.clone(), amount: 2 * PRICE, reference: id.clone(), ..Default::default() };
        must_succeed("a credit", client.call(credit).await)?;
        let start = StartRequest::default().name(NAME.into()).id(id.clone()).context(context());
        must_succeed("a start", client.call(start).await)?;
        for city in ["Oslo", "Rome"] {
            let signal = SignalRequest::default().name(NAME.into()).id(id.clone()).signal("city".into());
            unless_finished("a signal", client.call(signal.value(Json(json!(city))).context(context())).await)?;
        }
        run.pause(2000).await;
        if run.between(0, 2) == 0 {
            let cancel = CancelRequest::default().name(NAME.into()).id(id.clone()).undo(true).context(context());
            unless_finished("a cancellation", client.call(cancel).await)?;
        }
        trips.push(id);
    }
    Ok(trips)
}

/// A child that has failed during the cancellation is given up, and the audit treats its charge as being in doubt.
async fn retry(client: &Client, failed: &StatusResponse) -> Result<(), String> {
    let skip = RetryRequest::default().name(NAME.into()).id(failed.id.clone()).skip(vec!["book".into()]);
    if client.call(skip).await.is_ok() {
        return Ok(());
    }
    must_succeed("a retry", client.call(RetryAllRequest::default().name(NAME.into())).await).map(drop)
}

async fn status(client: &Client, id: &str) -> Result<StatusResponse, String> {
    must_succeed("a status", client.call(StatusRequest::default().name(NAME.into()).id(id.into())).await)
}

async fn audit(client: &Client, ended: StatusResponse) -> Result<(), String> {
    let balance = must_succeed("a balance", client.call(wallet::BalanceRequest { id: ended.id.clone() }).await)?;
    let (charges, mut child) = (2 - balance.balance / PRICE, StatusResponse::default());
    if ended.steps.iter().any(|step| !step.child.is_empty()) {
        child = status(client, &format!("{}-booking", ended.id)).await?;
    }
    let is_in_doubt = child.status == "failed" || child.steps.iter().any(|step| step.status == "unknown");
    let is_right = match ended.status.as_str() {
        "completed" => charges == 1 && ended.result.0 == json!(["Oslo", "Rome", "booked"]),
        _ => charges == 0 || charges == 1 && is_in_doubt,
    };
    if !is_right || child.status == "running" {
        return violation(format!("a trip was charged {charges} times: {ended:?}, with the child {child:?}"));
    }
    Ok(())
}
