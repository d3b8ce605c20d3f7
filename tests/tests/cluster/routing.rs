//! In a cluster with more nodes than replicas, a client still sends each call straight to the leader of its group.

use anyhow::{Context, Result};
use serde_json::json;
use services::cache::SetRequest;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::wait;

const TIMEOUT: Duration = Duration::from_secs(60);
const SIZE: Size = Size { nodes: 5, groups: 10 };

/// Returns how many calls of `cache.Set` each node has received from clients.
async fn calls(cluster: &Cluster) -> Vec<usize> {
    let mut calls = Vec::new();
    for node in &cluster.nodes {
        // The metric is missing until the first call.
        calls.push(node.metric(r#"calls_total{service="cache",endpoint="Set"}"#).await.unwrap_or(0.0) as usize);
    }
    calls
}

#[tokio::test]
async fn a_client_calls_each_leader_directly_even_if_its_seed_node_has_no_replica_of_the_group() -> Result<()> {
    let cluster = Cluster::start(SIZE, None).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    let client = cluster.client(0).await?;
    let topology = client.call_json("_", "Topology", &json!({})).await?;
    let account = topology["account"].as_str().context("the topology names no account")?;
    let key_in = |group| {
        let mut keys = (0..).map(|n: u32| n.to_string());
        keys.find(|key| wire::slot::owner(SIZE.groups, account, "cache", key).0 == group).unwrap_or_default()
    };
    // The client learns the leaders and connects to them in the background. Until it has, its calls are forwarded
    // through other nodes.
    wait::until("a round in which each node gets one call for each group that it leads", TIMEOUT, || async {
        let before = calls(&cluster).await;
        for group in 1..=u64::from(SIZE.groups) {
            client.call(SetRequest { key: key_in(group), value: "v".into(), ..SetRequest::default() }).await?;
        }
        let received: Vec<usize> =
            calls(&cluster).await.iter().zip(before).map(|(now, before)| now.saturating_sub(before)).collect();
        let mut led = Vec::new();
        for number in 0..SIZE.nodes {
            led.push(cluster.led_by(number).await?.into_iter().filter(|group| *group != 0).count());
        }
        Ok((received == led).then_some(()))
    })
    .await
}
