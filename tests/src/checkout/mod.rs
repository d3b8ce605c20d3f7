//! Runs the workflow of `examples/checkout` on three nodes, which are killed in the middle of its steps.
//!
//! Each order has a wallet of its own. It must complete, be charged once, be refunded once if it was rejected, have one
//! record, and reach the carrier at most once.

mod carrier;

use crate::backups::TIMEOUT;
use crate::cluster::{Cluster, Size};
use crate::wait;
use anyhow::{Context, Result, ensure};
use carrier::Carrier;
use client::Client;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use serde_json::{Value, json};
use services::wallet::{BalanceRequest, TransactionsRequest};
use std::path::PathBuf;
use std::time::Duration;

const FUNDS: i64 = 1000;
/// The price of each order, which is large enough to need an approval.
const TOTAL: i64 = 300;
/// The path at which the workflow books a parcel. A run that is stalled there is interrupted after the carrier has
/// received the booking.
const PARCELS: &str = "parcels";
/// Each point at which the mock carrier can stall a workflow run, and the status with which the run must end if nodes
/// are killed at that point.
const GATES: [(&str, &str); 9] = [
    ("before-charge", "shipped"),
    ("after-charge", "shipped"),
    ("before-ship", "ask_carrier"),
    (PARCELS, "ask_carrier"),
    ("after-ship", "ask_carrier"),
    ("before-refund", "refunded"),
    ("after-refund", "refunded"),
    ("before-record", "shipped"),
    ("after-record", "shipped"),
];

/// Which nodes are killed.
#[derive(Clone, Copy, PartialEq)]
pub enum Victims {
    /// The node that runs the steps, which stays down.
    Leader,
    /// All nodes, which are then restarted.
    All,
}

struct Shop {
    cluster: Cluster,
    client: Client,
    carrier: Carrier,
}

/// Stalls one workflow run at each of the [`GATES`], lets another wait for its approval, and then kills nodes.
pub async fn killed_at_every_step(victims: Victims) -> Result<()> {
    // With a single group, one node runs all the steps.
    let mut shop = Shop::open(if victims == Victims::Leader { 1 } else { 3 }).await?;
    let waiting = shop.client.workflow("checkout", "waiting");
    shop.order("waiting", None).await?;
    let is_waiting = || async { Ok(waiting.status().await?.steps.iter().any(|s| s.status == "waiting").then_some(())) };
    wait::until("a step that waits for the approval", TIMEOUT, is_waiting).await?;
    for (gate, status) in GATES {
        shop.carrier.hold(gate, gate);
        shop.order(gate, Some(status != "refunded")).await?;
    }
    shop.until_held(GATES.len(), TIMEOUT).await?;

    let mut killed = vec![];
    for node in 0..3 {
        if victims == Victims::All || shop.cluster.led_by(node).await?.contains(&1) {
            killed.push(node);
        }
    }
    killed.iter().try_for_each(|node| shop.cluster.nodes[*node].kill())?;
    // A step that ran on a surviving node would keep its request open, so this checks that the kill hit all steps.
    shop.until_held(0, Duration::from_secs(5)).await?;
    if victims == Victims::All {
        shop.cluster.nodes.iter_mut().try_for_each(|node| node.spawn())?;
        shop.cluster.settled(TIMEOUT).await?;
    }

    waiting.signal("approval", true).await?;
    ensure!(shop.audit("waiting").await? == "shipped");
    for (gate, expected) in GATES {
        let (status, seen) = (shop.audit(gate).await?, shop.carrier.seen(gate, gate));
        ensure!(status == expected, "the run that was interrupted at {gate} ended as {status}");
        ensure!(seen == if expected == "ask_carrier" { 1 } else { 2 }, "{gate} was reached {seen} times");
    }
    ensure!(shop.carrier.seen("before-ship", PARCELS) == 0);
    let refunded = GATES.iter().filter(|(_, status)| *status == "refunded").count();
    shop.check_revenue(1 + GATES.len() - refunded).await
}

/// In each round, starts orders and kills a node at a random moment. The kill can therefore also interrupt the work
/// between steps: calls, actor turns and the reporting of step results.
pub async fn killed_at_random(rounds: usize) -> Result<()> {
    const ORDERS: usize = 12;
    let (seed, mut shop) = (crate::seed(), Shop::open(3).await?);
    println!("seed {seed}");
    let (mut random, mut paid, mut unknown) = (StdRng::seed_from_u64(seed), 0, 0);
    for round in 0..rounds {
        let orders: Vec<(String, bool)> = (0..ORDERS).map(|n| (format!("{round}-{n}"), n % 4 > 0)).collect();
        // Each order makes at least six requests, so the kill comes while steps are running, however slow the machine.
        let (victim, requests) = (random.random_range(0..3), shop.carrier.total() + random.random_range(1..5 * ORDERS));
        let placing = orders.iter().map(|(id, is_approved)| shop.order(id, Some(*is_approved)));
        let kill = async {
            wait::until("progress", TIMEOUT, || async { Ok((shop.carrier.total() >= requests).then_some(())) }).await?;
            crate::signal(shop.cluster.nodes[victim].pid(), "KILL")
        };
        tokio::try_join!(futures::future::try_join_all(placing), kill)?;
        shop.cluster.nodes[victim].kill()?;
        shop.cluster.nodes[victim].restart().await?;
        for (id, is_approved) in &orders {
            let status = shop.audit(id).await.with_context(|| format!("seed {seed}"))?;
            ensure!((status != "refunded") == *is_approved, "seed {seed}: {id} ended as {status}");
            (paid, unknown) = (paid + usize::from(*is_approved), unknown + usize::from(status == "ask_carrier"));
        }
        shop.cluster.settled(TIMEOUT).await?;
    }
    println!("{} orders under {rounds} kills, of which {unknown} have an unknown shipment", rounds * ORDERS);
    shop.check_revenue(paid).await
}

impl Shop {
    /// Deploys the example's workflow with `gates.js`, through each node so that all have compiled the engine.
    async fn open(groups: u16) -> Result<Shop> {
        let size = Size { nodes: 3, groups };
        let cluster = Cluster::start_with(size, None, |_, setup| Ok(setup.arg("--outbound=private"))).await?;
        cluster.settled(TIMEOUT).await?;
        let root = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").context("run this test with cargo")?);
        let (example, carrier) = (root.join("../examples/checkout"), Carrier::start().await?);
        let read = std::fs::read_to_string;
        let source = read(root.join("src/checkout/gates.js"))? + &read(example.join("checkout.js"))?;

        let scopes = ["wallet:Transfer", "db:Create"];
        let env_vars = json!({ "CARRIER": carrier.url });
        let deploy = json!({ "source": source, "scopes": scopes, "env_vars": env_vars });
        for node in cluster.http_clients(0) {
            node.call_compiled("/v1/workflow/Deploy", deploy.clone()).await?.done()?;
        }
        let client = cluster.client(0).await?;
        client.call_json("db", "SetSchema", &json!({ "database": "shop", "tables": { "orders": {} } })).await?;
        client.call_json("wallet", "Create", &json!({ "id": "shop" })).await?;
        Ok(Shop { cluster, client, carrier })
    }

    /// Funds a new wallet, starts its order, and sends the approval if there is one.
    async fn order(&self, id: &str, approval: Option<bool>) -> Result<()> {
        self.client.call_json("wallet", "Create", &json!({ "id": id })).await?;
        self.client.call_json("wallet", "Credit", &json!({ "id": id, "amount": FUNDS, "reference": "funds" })).await?;
        let run = self.client.workflow("checkout", id);
        ensure!(run.start(json!({ "user": id, "total": TOTAL, "address": "12 Elm Street" })).await?);
        if let Some(is_approved) = approval {
            run.signal("approval", is_approved).await?;
        }
        Ok(())
    }

    async fn until_held(&self, count: usize, within: Duration) -> Result<()> {
        let what = format!("exactly {count} stalled requests");
        wait::until(&what, within, || async { Ok((self.carrier.held() == count).then_some(())) }).await
    }

    /// Waits for an order, checks its effects, and returns its status.
    async fn audit(&self, id: &str) -> Result<String> {
        let run = self.client.workflow("checkout", id);
        let Ok(Ok(result)) = tokio::time::timeout(TIMEOUT, run.result::<Value>()).await else {
            anyhow::bail!("{id} has not completed: {:#?}", run.status().await);
        };
        let status = result["status"].as_str().context("the result has no status")?;
        let request = TransactionsRequest { id: id.into(), include_hidden: true, ..Default::default() };
        let mut amounts: Vec<_> = self.client.call(request).await?.transactions.iter().map(|one| one.amount).collect();
        amounts.sort_unstable();
        let (expected, parcels): (&[i64], _) = match status {
            "shipped" => (&[-TOTAL, FUNDS], 1..=1),
            "refunded" => (&[-TOTAL, TOTAL, FUNDS], 0..=0),
            _ => (&[-TOTAL, FUNDS], 0..=1),
        };
        ensure!(amounts == expected, "{id} is {status}, and its wallet has the transactions {amounts:?}");
        let booked = self.carrier.seen(id, PARCELS);
        ensure!(parcels.contains(&booked), "{id} is {status}, and the carrier has {booked} bookings");
        let steps = run.status().await?.steps;
        let is_unknown = steps.iter().any(|step| step.name == "ship" && step.status == "unknown");
        ensure!(is_unknown == (status == "ask_carrier"), "{id} is {status}: {steps:#?}");
        let stored = self.client.call_json("db", "Read", &json!({ "table": "shop/orders", "id": id })).await?;
        ensure!(stored["records"][0]["status"] == status, "{id} is {status}, and its record is {stored}");
        Ok(status.into())
    }

    async fn check_revenue(&self, paid: usize) -> Result<()> {
        let balance = self.client.call(BalanceRequest { id: "shop".into() }).await?.balance;
        ensure!(balance == TOTAL * paid as i64, "the shop's balance of {balance} is wrong for {paid} paid orders");
        self.cluster.check_no_panic()
    }
}
