//! An actor that keeps ending itself while messages arrive (P33).
//!
//! Every amount that the till has accepted reaches the wallet once, and at the end the actor does not exist.

use super::{must_succeed, violation};
use crate::run::{Client, Run};
use crate::till_class::CLASS;
use futures::future::try_join;
use guest::gateway::Context;
use sdk::Json;
use service_actor::{BUSY, CallRequest, DeployRequest, InspectRequest, NOT_FOUND, SendRequest};
use services::wallet;

const KEY: &str = "front";

pub async fn run(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    loop {
        match client.call(DeployRequest::default().source(CLASS.into())).await {
            Err(error) if error.is(&BUSY) => {}
            reply => break must_succeed("a deploy", reply).map(drop)?,
        }
    }
    let (first, second) = try_join(pay(&run, &client), pay(&run, &client)).await?;
    while !run.leapt() {
        match client.call(InspectRequest::default().class(CLASS.into()).key(KEY.into())).await {
            Err(error) if error.is(&NOT_FOUND) => break,
            found => must_succeed("an inspection", found)?,
        };
        run.pause(2000).await;
    }
    let balance = must_succeed("a balance", client.call(wallet::BalanceRequest::default()).await)?.balance;
    if balance != first + second && !run.leapt() {
        return violation(format!("the till accepted {}, but the wallet holds {balance}", first + second));
    }
    Ok(())
}

/// Pays into the till, sometimes with a message that also closes it, and returns the sum.
async fn pay(run: &Run, client: &Client) -> Result<i64, String> {
    let mut sum = 0;
    while sum == 0 || run.goes_on() {
        let amount = run.between(1, 100) as i64;
        let method = String::from(if run.between(0, 2) == 0 { "close" } else { "add" });
        let args = Json(amount.into());
        let reply = if run.between(0, 1) == 0 {
            client
                .call(SendRequest::default().class(CLASS.into()).key(KEY.into()).method(method).args(args))
                .await
                .map(drop)
        } else {
            let call = CallRequest::default().class(CLASS.into()).key(KEY.into()).method(method).args(args);
            // Only a call with a request id has its result kept for retries.
            client.call(call.context(Context { request_id: sum.to_string(), ..Context::default() })).await.map(drop)
        };
        must_succeed("a payment", reply)?;
        sum += amount;
        run.pause(1500).await;
    }
    Ok(sum)
}
