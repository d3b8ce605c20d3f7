//! `examples/shop` handles every order correctly while a node and the shop itself are killed.

use anyhow::{Context, Result, ensure};
use client::Client;
use services::{cron, file, wallet};
use std::time::Duration;
use tests::cli::CommandOutput;
use tests::cluster::{Cluster, Size};
use tests::{Node, binary, wait};
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(90);
const ORDERS: i64 = 12;
const TEA: i64 = 30;

fn shop(node: &Node, line: &str) -> Result<Command> {
    let mut shop = Command::new("setpriv");
    shop.args(["--pdeathsig", "KILL"]).arg(binary::program("shop")?).args(line.split(' ')).kill_on_drop(true);
    shop.env("COMMONS_NODE", node.listen().to_string()).env("COMMONS_TOKEN", node.token().context("no token")?);
    Ok(shop)
}

async fn run(node: &Node, line: &str) -> Result<String> {
    let output = CommandOutput::from(shop(node, line)?.output().await?);
    ensure!(output.code == Some(0), "shop {line}: {output:?}");
    Ok(output.out.trim().into())
}

async fn written(client: &Client, path: &str) -> Result<String> {
    let read = || client.call(file::ReadRequest { project: "shop".into(), path: path.into() });
    wait::until(path, TIMEOUT, || async { Ok(read().await.ok().map(|found| found.file.content)) }).await
}

#[tokio::test]
async fn each_order_is_paid_once() -> Result<()> {
    let size = Size { nodes: 3, groups: 4 };
    let mut cluster = Cluster::start_with(size, None, |_, setup| Ok(setup.arg("--outbound").arg("private"))).await?;
    cluster.settled(TIMEOUT).await?;
    let client = cluster.client(1).await?;
    let mut serving = shop(&cluster.nodes[0], "serve 127.0.0.1:0")?.spawn()?;
    let ada = run(&cluster.nodes[1], "signup ada@example.com a-long-password").await?;
    let session = run(&cluster.nodes[1], "login ada@example.com a-long-password").await?;
    ensure!(run(&cluster.nodes[1], "buy no-session order-0 tea").await.is_err());
    let receipt = async |order: i64| written(&client, &format!("receipts/{ada}/order-{order}")).await;
    for order in 0..ORDERS {
        for _attempt in 0..2 {
            run(&cluster.nodes[1], &format!("buy {session} order-{order} tea")).await?;
        }
        match order {
            // Waiting for a receipt confirms that the shop works. Order 0 does so before the shop's node is killed, and
            // order 6 after the failover, before the shop itself is killed.
            0 | 6 => drop(receipt(order).await?),
            3 => cluster.nodes[0].kill()?,
            8 => {
                serving.kill().await?;
                serving = shop(&cluster.nodes[2], "serve 127.0.0.1:0")?.spawn()?;
            }
            _ => {}
        }
    }
    run(&cluster.nodes[1], &format!("buy {session} order-{ORDERS} samovar")).await?;
    assert_eq!(receipt(ORDERS).await?, "samovar: declined");
    for order in 0..ORDERS {
        assert_eq!(receipt(order).await?, "tea: paid 30");
    }
    assert_eq!(client.call(wallet::BalanceRequest { id: ada }).await?.balance, 1000 - ORDERS * TEA);
    client.call(cron::TriggerRequest { id: "shop".into() }).await?;
    assert_eq!(written(&client, "report").await?, format!("{} in the till", ORDERS * TEA));
    cluster.check_no_panic()
}
