//! The Rust client calls and serves with the types that the manual's recipe generates.

use super::*;
use crate::packages::probe::wait_for;
use crate::projects::{assert_has, node};
use client::actor::{self, Actor, Class, Handle, Message, Methods};
use client::service::{Call, Endpoint, Failure, Server};
use futures::{StreamExt, TryStreamExt, stream};
use recipe::prices::{PayRequest, PayResponse, QuoteRequest, QuoteResponse};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tokio::sync::{Barrier, oneshot};

/// `tests/peers/test_quicktype.py` checks that quicktype makes `prices.rs` of `prices.json`.
mod recipe {
    #[allow(dead_code, reason = "quicktype also writes a type for the document's root")]
    pub mod prices {
        include!("../../../../clients/rust/prices.rs");
    }
    include!("../../../../clients/rust/recipe.rs");
}

impl Endpoint for PayRequest {
    const NAME: &str = "Pay";
    type Reply = PayResponse;
}

#[derive(Default, Serialize, Deserialize)]
struct Till {
    rings: i64,
}

#[derive(Serialize, Deserialize)]
struct Ring;

impl Class for Till {
    const NAME: &str = "Till";
}

impl Message<Till> for Ring {
    const METHOD: &str = "ring";
    type Reply = i64;
}

impl Actor for Till {
    fn methods() -> Methods<Self> {
        Methods::new().with::<Ring>()
    }
}

impl Handle<Ring> for Till {
    async fn handle(&mut self, _: Ring, _: &mut actor::Context<Self>) -> Result<i64, actor::Failure> {
        self.rings += 1;
        Ok(self.rings)
    }
}

async fn price(request: QuoteRequest, _: Call) -> Result<QuoteResponse, Failure> {
    match request.item.as_str() {
        "tea" => Ok(QuoteResponse { cents: 350 * request.count.ok_or("the default is missing")? }),
        "panic" => panic!("the handler is meant to panic"),
        "huge" => Err(Failure::refusal("unknown_item", "").data(json!({"text": "x".repeat(3 << 20)}))),
        _ => Err(Failure::refusal("unknown_item", "Sold out").data(json!({"instead": "tea"}))),
    }
}

/// Starts a worker, and returns once it is registered.
async fn run(worker: Server) -> Result<JoinHandle<Result<(), client::Error>>> {
    let (ready, is_ready) = oneshot::channel();
    let running = tokio::spawn(worker.on_ready(|| ready.send(()).unwrap()).into_future());
    is_ready.await?;
    Ok(running)
}

#[tokio::test]
async fn the_manuals_recipe_calls_a_rust_worker() -> Result<()> {
    let mut node = node().await?;
    let (host, serving) = shop(&node).await?;
    let read = |path: &str| std::fs::read_to_string(format!("{}/{path}", env!("CARGO_MANIFEST_DIR")));
    assert_has(&read("../docs/guides/workers.md")?, &[&read("clients/rust/recipe.rs")?]);
    let calling = host.http.new_token(ACCOUNT, &[NAME]).await?;
    let schema = command(&node, &calling, "types --json-schema --installation shop-prices")?;
    assert_eq!(schema, read("clients/rust/prices.json")?);

    let client = connect(&node, &calling).await?;
    let refused = client.service(NAME).serve().handle(price).await.err().context("the scope NAME has served")?;
    assert_has(&refused.to_string(), &["serve"]);
    run(connect(&node, &serving).await?.service(NAME).serve().handle(price).concurrency(1)).await?;
    for item in ["panic", "huge"] {
        assert_has(&error_of(quote(&calling, item)).await?, &["500 function_failed"]);
    }
    assert_eq!(recipe::offer(&client, "tea").await?, "350 cents");
    assert_eq!(recipe::offer(&client, "coffee").await?, r#"try "tea""#);
    let untyped = client.call_json(NAME, "Quote", &json!({"item": "coffee"})).await.err().context("it was sold")?;
    assert_eq!(untyped.answer().context("no answer")?.detail, "Sold out");

    node.kill()?;
    node.restart().await?;
    assert_eq!(recipe::offer(&client, "tea").await?, "350 cents");
    node.check_no_panic()
}

#[tokio::test]
async fn a_call_outlasts_its_first_worker_and_writes_once() -> Result<()> {
    let node = node().await?;
    let (host, serving) = shop(&node).await?;
    let client = connect(&node, &serving).await?;
    tokio::spawn(client.inside(NAME).serve::<Till>().into_future());
    wait_for(&host, "shop-prices.actor.Classes", json!({}), "Till").await?;
    // The handler meets the test after its writes, and again before it answers.
    let worker = |meeting: Arc<Barrier>| {
        client.service(NAME).serve().handle(move |_: PayRequest, call: Call| {
            let meeting = meeting.clone();
            async move {
                let credit = json!({"amount": 1, "reference": "order"});
                call.host().with_request_id(call.request_id("credit")).call_json("wallet", "Credit", &credit).await?;
                let paid = call.inside().with_request_id(call.request_id("ring")).actor::<Till>("a").call(Ring).await?;
                meeting.wait().await;
                meeting.wait().await;
                Ok(PayResponse { paid: Some(paid) })
            }
        })
    };
    let [first, second] = [(); 2].map(|()| Arc::new(Barrier::new(2)));
    let killed = run(worker(first.clone())).await?;
    let prices = connect(&node, &host.http).await?.service(NAME);
    let call = tokio::spawn(async move { prices.call(PayRequest { order: None }).await });
    first.wait().await;
    let (stop, stopped) = oneshot::channel::<()>();
    let draining = run(worker(second.clone()).until(async { stopped.await.unwrap_or_default() })).await?;
    killed.abort();
    second.wait().await;
    drop(stop);
    wait_for(&host, "package.Workers", json!({ "name": NAME }), "draining").await?;
    second.wait().await;
    assert_eq!(call.await??.paid, Some(1));
    draining.await??;
    assert_eq!(host.call("wallet.Balance", json!({})).await?["balance"], "1");
    node.check_no_panic()
}

#[tokio::test]
async fn some_reads_add_no_row() -> Result<()> {
    reads_add_no_row(400).await
}

#[tokio::test]
async fn ten_thousand_reads_add_no_row() -> Result<()> {
    reads_add_no_row(10_000).await
}

/// More calls run at once than the account's window admits, so the worker's own calls must not wait behind them.
async fn reads_add_no_row(count: usize) -> Result<()> {
    let node = node().await?;
    let (host, serving) = shop(&node).await?;
    let reading = |request: QuoteRequest, call: Call| async move {
        call.inside().call(services::cache::GetRequest { key: "price".into() }).await?;
        price(request, call).await
    };
    let paying = |_: PayRequest, _| async { Ok(PayResponse { paid: None }) };
    run(connect(&node, &serving).await?.service(NAME).serve().handle(reading).handle(paying).concurrency(200)).await?;
    let id = host.call("package.Read", json!({ "name": NAME })).await?["installation"]["id"].take();
    let account = json!({"account": format!("{ACCOUNT}.{}", id.as_str().context("no id")?)});
    let stored = async || node.caller().call("/v1/_/Stored", &account).await?.done();
    let before = stored().await?;
    let client = &connect(&node, &host.http).await?;
    let call = |number: usize| async move { recipe::offer(&client.with_request_id(format!("r{number}")), "tea").await };
    let replies: Vec<String> = stream::iter(0..count).map(call).buffer_unordered(150).try_collect().await?;
    assert_eq!(replies, vec!["350 cents"; count]);
    assert_eq!(stored().await?, before);
    pay(&host.http, "key").await?.done()?;
    assert_ne!(stored().await?, before);
    node.check_no_panic()
}
