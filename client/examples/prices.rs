//! A worker for the installation `shop-prices`, as in `docs/guides/workers.md`. It drains on SIGTERM.
//!
//! `COMMONS_URL` has the addresses of some nodes, separated by commas, and `COMMONS_TOKEN` has the scope
//! `shop-prices:serve`.

use client::Client;
use client::service::{Call, Endpoint, Failure};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};

#[derive(Deserialize)]
struct Quote {
    item: String,
}

#[derive(Serialize)]
struct Price {
    cents: i64,
    worker: &'static str,
}

impl Endpoint for Quote {
    const NAME: &str = "Quote";
    type Reply = Price;
}

#[derive(Deserialize)]
struct Pay {
    order: String,
}

#[derive(Serialize)]
struct Paid {
    worker: &'static str,
}

impl Endpoint for Pay {
    const NAME: &str = "Pay";
    type Reply = Paid;
}

async fn quote(request: Quote, _: Call) -> Result<Price, Failure> {
    if request.item == "none" {
        return Err(Failure::refusal("unknown_item", "we do not sell that").data(json!({"item": request.item})));
    }
    Ok(Price { cents: 100, worker: "rust" })
}

async fn pay(request: Pay, call: Call) -> Result<Paid, Failure> {
    let credit = json!({"id": "till", "amount": 1, "reference": request.order});
    // A handler can run twice, and the request id makes the credit count once.
    call.host().with_request_id(call.request_id("credit")).call_json("wallet", "Credit", &credit).await?;
    Ok(Paid { worker: "rust" })
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut terminate = signal(SignalKind::terminate())?;
    let addresses = std::env::var("COMMONS_URL").map_err(|why| format!("COMMONS_URL: {why}"))?;
    let builder = addresses.split(',').fold(Client::builder(), |builder, address| builder.node(address.trim()));
    let worker = builder.connect().await?.service("shop-prices").serve().handle(quote).handle(pay).concurrency(8);
    worker.on_ready(|| println!("ready")).until(async move { terminate.recv().await.unwrap_or_default() }).await?;
    Ok(())
}
