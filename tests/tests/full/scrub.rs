//! Tests what a cluster does about damage that only the scrubber has found.

use anyhow::{Result, ensure};
use rand::distr::{Alphanumeric, SampleString};
use rand::{SeedableRng, rngs::StdRng};
use serde_json::json;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::faults::flip_in_largest_table;
use tests::wait;

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_node_is_rebuilt_only_when_the_cluster_can_spare_it() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 1 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    let value = Alphanumeric.sample_string(&mut StdRng::seed_from_u64(1), 600 << 10);
    let rows = [0, 1, 2].map(|n| json!({"key": n.to_string(), "value": value[n * (200 << 10)..][..200 << 10]}));
    for row in &rows {
        cluster.http(2).call("/v1/cache/Set", row).await?.done()?;
    }
    // A read on this node waits until the node has applied the rows. Stopping it then flushes them to a table file.
    cluster.http(2).call("/v1/cache/Get", &json!({"key": "2"})).await?.done()?;
    cluster.nodes[2].stop().await?;
    cluster.nodes[1].stop().await?;
    let node = &mut cluster.nodes[2];
    flip_in_largest_table(&node.data())?;
    node.setup.set("--scrub-interval", "1s");
    node.restart().await?;
    let is_found = || async { Ok((node.metric("scrub_failing").await? == 1.0).then_some(())) };
    wait::until("a report of the damage", TIMEOUT, is_found).await?;
    // Wait for the scrubber to retry. The damaged node must keep running, because the quorum needs it while another
    // node is down.
    wait::pass(Duration::from_secs(2)).await;
    ensure!(node.is_running(), "{}", node.stderr());
    cluster.nodes[1].restart().await?;
    cluster.nodes[2].ended(TIMEOUT).await?;
    cluster.nodes[2].restart().await?;
    cluster.settled(TIMEOUT).await?;
    let is_scrubbed = || async { Ok((cluster.nodes[2].metric("scrub_passes").await? > 0.0).then_some(())) };
    wait::until("a scrubber pass that finds no damage", TIMEOUT, is_scrubbed).await?;
    for row in &rows {
        let read = cluster.http(2).call("/v1/cache/Get", &json!({"key": row["key"]})).await?.done()?;
        ensure!(read["value"] == row["value"]);
    }
    Ok(())
}
