//! The drill's load on deployed code: the actors of the bank, and the functions and workflows of the orders.

use crate::orders::Orders;
use anyhow::{Result, ensure};
use client::Client;
use rand::SeedableRng;
use rand::rngs::StdRng;
use serde_json::json;
use tests::bank::{self, Tellers};
use tests::cluster::Cluster;
use tests::load::steady::LiveNodes;

pub struct CodeLoad {
    clients: Vec<Client>,
    tellers: Tellers,
    orders: Orders,
}

impl CodeLoad {
    pub async fn start(cluster: &Cluster, nodes: &LiveNodes, seed: u64) -> Result<CodeLoad> {
        let clients = cluster.members().into_iter().map(|first| cluster.client(first));
        let clients = futures::future::try_join_all(clients).await?;
        bank::deploy_script(&cluster.http(0), 0, 1).await?;
        bank::open_accounts(&clients[0]).await?;
        let orders = Orders::start(cluster, nodes.clone(), StdRng::seed_from_u64(seed)).await?;
        Ok(CodeLoad { tellers: Tellers::start(&clients, seed), clients, orders })
    }

    /// Waits until some more transfers and orders have been made.
    pub async fn progress(&mut self) -> Result<()> {
        tokio::try_join!(self.tellers.progress(), self.orders.progress()).map(drop)
    }

    /// Stops the load, retries every call, and checks that each has taken effect once.
    pub async fn end(self) -> Result<()> {
        let (transfers, orders) = tokio::try_join!(self.tellers.stop(), self.orders.end())?;
        bank::check_retries(&self.clients[1], &transfers).await?;
        bank::check_statements(&self.clients[2], &transfers).await?;
        let failing = self.clients[0].call_json("actor", "List", &json!({"dead_letters": true})).await?;
        ensure!(failing["actors"] == json!([]), "there are dead letters: {failing}");
        let transfers = transfers.len();
        println!(
            "{transfers} transfers between actors, {orders} retried functions and {orders} workflow runs verified"
        );
        Ok(())
    }
}
