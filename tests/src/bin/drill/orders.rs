//! The drill's load of retried functions and workflows.
//!
//! Placing an order calls `pay.js`, which fails between its writes, and starts a run of `ship.js`, which waits for a
//! signal. Approving the order retries the call under its request id and sends the signal. Orders are placed faster than
//! they are approved, so the two halves of an order meet different releases and formats.

use crate::TIMEOUT;
use anyhow::{Context, Result, ensure};
use rand::Rng;
use rand::rngs::StdRng;
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;
use tests::cluster::Cluster;
use tests::http::Reply;
use tests::load::steady::LiveNodes;
use tests::wait;
use tokio::task::JoinHandle;

/// The scripts increment each of these counters once for each order.
const COUNTERS: [&str; 4] = ["reserved", "paid", "packed", "shipped"];
/// The pause between two orders, which lets the workflows keep up.
const PAUSE: Duration = Duration::from_millis(100);

/// A caller that places and approves orders until it is stopped.
pub struct Orders {
    shop: Arc<Shop>,
    task: JoinHandle<Result<()>>,
}

#[derive(Default)]
struct Shop {
    nodes: LiveNodes,
    calls: AtomicUsize,
    placed: AtomicUsize,
    is_stopped: AtomicBool,
}

impl Orders {
    pub async fn start(cluster: &Cluster, nodes: LiveNodes, random: StdRng) -> Result<Orders> {
        let node = cluster.http(0);
        node.call("/v1/db/SetSchema", &json!({"database": "shop", "tables": {"payments": {}}})).await?.done()?;
        let scopes = ["cache:Increment", "cache:Get", "db:Create"];
        node.deploy("pay", include_str!("pay.js"), json!({"scopes": scopes})).await?;
        let workflow = json!({"source": include_str!("ship.js"), "scopes": scopes});
        // A deploy makes its node load the script engine. On a busy machine, that could outlast an order's deadline.
        for at in 0..cluster.nodes.len() {
            cluster.http(at).call_compiled("/v1/workflow/Deploy", workflow.clone()).await?.done()?;
        }
        let shop = Arc::new(Shop { nodes, ..Shop::default() });
        Ok(Orders { task: tokio::spawn(shop.clone().run(random)), shop })
    }

    /// Waits until ten more orders have been placed.
    pub async fn progress(&mut self) -> Result<()> {
        let (placed, wanted) = (&self.shop.placed, self.shop.placed.load(Relaxed) + 10);
        let poll = || async { Ok((placed.load(Relaxed) >= wanted).then_some(())) };
        tokio::select! {
            biased;
            ended = &mut self.task => ended?,
            done = wait::until("more orders", TIMEOUT, poll) => done,
        }
    }

    /// Approves the remaining orders, checks all of them, and returns their number.
    pub async fn end(self) -> Result<usize> {
        self.shop.is_stopped.store(true, Relaxed);
        self.task.await??;
        Ok(self.shop.placed.load(Relaxed))
    }
}

impl Shop {
    async fn run(self: Arc<Self>, mut random: StdRng) -> Result<()> {
        let (mut waiting, mut approved) = (Vec::new(), Vec::new());
        while !self.is_stopped.load(Relaxed) {
            let order = format!("order-{}", self.placed.fetch_add(1, Relaxed));
            self.place(&order).await?;
            waiting.push(order);
            // The first order waits until the end, so that at least one spans the whole upgrade.
            if waiting.len() > 1 && random.random_ratio(2, 3) {
                let order = waiting.swap_remove(random.random_range(1..waiting.len()));
                approved.push((self.approve(&order).await?, order));
            }
            wait::pass(PAUSE).await;
        }
        for order in waiting {
            approved.push((self.approve(&order).await?, order));
        }
        for (payment, order) in &approved {
            self.check(order, payment).await.with_context(|| order.clone())?;
        }
        Ok(())
    }

    async fn place(&self, order: &str) -> Result<()> {
        let reply = self.pay(order).await?.text();
        ensure!(reply.contains("the order is not approved"), "the first attempt of {order} was answered with {reply}");
        self.call("workflow/Start", json!({"name": "ship", "id": order})).await.map(drop)
    }

    /// Returns the function's reply.
    async fn approve(&self, order: &str) -> Result<Value> {
        self.call("workflow/Signal", json!({"name": "ship", "id": order, "signal": "approval", "value": order}))
            .await?;
        self.call("cache/Set", json!({"key": format!("approved-{order}"), "value": "yes"})).await?;
        self.pay(order).await?.done().with_context(|| format!("the retry of {order}"))
    }

    async fn check(&self, order: &str, payment: &Value) -> Result<()> {
        let again = self.pay(order).await?.done()?;
        ensure!(again == *payment, "a retry was answered with {again} instead of {payment}");
        let ended = || async {
            let run = self.call("workflow/Status", json!({"name": "ship", "id": order})).await?;
            Ok((run["status"] != "running").then_some(run))
        };
        let run = wait::until("the end of the run", TIMEOUT, ended).await?;
        ensure!(run["result"]["approval"] == order, "the run did not complete with its signal: {run}");
        ensure!(run["result"]["replayed"] == run["result"]["stored"], "the run's past has changed: {run}");
        for counter in COUNTERS {
            let count = self.call("cache/Get", json!({"key": format!("{counter}-{order}")})).await?;
            ensure!(count["value"] == "1", "a write was lost or repeated: {count}");
        }
        let query = format!("purchase == \"{order}\"");
        let found = self.call("db/Read", json!({"table": "shop/payments", "query": query})).await?;
        let expected = json!([{"id": payment["response"]["id"], "purchase": order}]);
        ensure!(found["records"] == expected, "expected the records {expected}, but found {found}");
        Ok(())
    }

    async fn pay(&self, order: &str) -> Result<Reply> {
        let body = json!({"name": "pay", "request": {"order": order}});
        self.send("function/Call", &[("Idempotency-Key", order)], &body).await
    }

    async fn call(&self, endpoint: &str, body: Value) -> Result<Value> {
        self.send(endpoint, &[], &body).await?.done().with_context(|| format!("{endpoint} {body}"))
    }

    /// Calls the running nodes in turn, and waits while there is none. A call is repeated only if its node is still
    /// compiling the script engine.
    async fn send(&self, endpoint: &str, headers: &[(&str, &str)], body: &Value) -> Result<Reply> {
        let (path, body) = (format!("/v1/{endpoint}"), body.to_string());
        let attempt = || async {
            let Some((_, node, _held)) = self.nodes.any(self.calls.fetch_add(1, Relaxed)) else { return Ok(None) };
            let reply = node.send("POST", &path, headers, body.as_bytes()).await?;
            Ok((reply.code != 503 || reply.json()?["reason"] != "compiling").then_some(reply))
        };
        wait::until("a running node that has compiled the script engine", TIMEOUT, attempt).await
    }
}
