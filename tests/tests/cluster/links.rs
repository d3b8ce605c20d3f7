//! A public link works on every node, not only on the node that made it.

use anyhow::Result;
use serde_json::json;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::{visitor::content, wait};

const TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::test]
async fn a_link_works_on_any_node_even_after_the_node_that_made_it_is_killed() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 2 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    let (maker, whole) = (cluster.http(0), content(700_000));
    let upload = maker.link("space/Upload", json!({"name": "a"})).await?;
    assert_eq!(cluster.http(1).visitor().send("PUT", &upload, &[], &whole).await?.code, 200);
    let download = maker.link("space/Download", json!({"name": "a"})).await?;
    cluster.nodes[0].kill()?;
    let answer = || async { Ok(Some(cluster.http(2).visit(&download, &[]).await?).filter(|reply| reply.code < 503)) };
    assert!(wait::until("a new leader", TIMEOUT, answer).await?.body == whole);
    cluster.check_no_panic()
}
