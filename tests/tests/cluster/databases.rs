//! Transactions of the Rust client do not oversell while the database's leader is killed.

use anyhow::{Context, Result};
use client::Client;
use futures::future::try_join_all;
use serde_json::json;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

const BUYERS: usize = 40;
const ITEMS: usize = 5;

/// Returns whether the buyer got an item. The schema allows a negative stock, so only the transaction prevents
/// overselling.
async fn buy(client: Client, buyer: usize, sold: UnboundedSender<()>) -> Result<bool> {
    let bought = client.transaction("shop", |tx| async move {
        let left = tx.get("stock", "jam").await?.and_then(|jam| jam["left"].as_i64()).context("no stock record")?;
        if left > 0 {
            tx.update("stock", "jam", json!({"left": left - 1}));
            tx.create("orders", json!({"buyer": buyer, "item": "jam"}));
        }
        anyhow::Ok(left > 0)
    });
    let bought = bought.await?;
    if bought {
        sold.send(())?;
    }
    Ok(bought)
}

#[tokio::test]
async fn forty_buyers_of_five_items_make_five_orders_while_the_leader_is_killed() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 1 }, None).await?;
    cluster.settled(Duration::from_secs(120)).await?;
    let client = cluster.client(0).await?;
    let tables = json!({"stock": {}, "orders": {"references": {"item": "stock restrict"}}});
    client.call_json("db", "SetSchema", &json!({"database": "shop", "tables": tables})).await?;
    client.call_json("db", "Create", &json!({"table": "shop/stock", "record": {"id": "jam", "left": ITEMS}})).await?;
    let (mut clients, mut leader) = (vec![], None);
    for buyer in 0..BUYERS {
        clients.push(cluster.client(buyer % 3).await?);
    }
    for number in cluster.members() {
        leader = leader.or(cluster.led_by(number).await?.contains(&1).then_some(number));
    }

    let (sold, mut sales) = unbounded_channel();
    let buyers: Vec<_> = clients.into_iter().zip(0..).map(|(own, n)| tokio::spawn(buy(own, n, sold.clone()))).collect();
    drop(sold);
    sales.recv().await.context("no buyer got an item")?;
    cluster.nodes[leader.context("the group has no leader")?].kill()?;
    let bought = try_join_all(buyers).await?.into_iter().collect::<Result<Vec<bool>>>()?;

    let winners: Vec<_> = (0..BUYERS).filter(|buyer| bought[*buyer]).map(|buyer| json!(buyer)).collect();
    let orders = client.call_json("db", "Read", &json!({"table": "shop/orders", "orderBy": "buyer"})).await?;
    let orders = orders["records"].as_array().context("the reply has no records")?;
    assert_eq!(winners.len(), ITEMS);
    assert_eq!(orders.iter().map(|order| order["buyer"].clone()).collect::<Vec<_>>(), winners);
    assert_eq!(client.call_json("db", "Read", &json!({"table": "shop/stock"})).await?["records"][0]["left"], 0);
    cluster.check_no_panic()
}
