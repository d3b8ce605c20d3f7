//! A function runs on every node that offers the service, whichever node it was deployed on.

use anyhow::Result;
use serde_json::json;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::wait;

const TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::test]
async fn a_function_answers_on_every_node_and_after_its_node_is_killed() -> Result<()> {
    // The last node only stores data, and forwards function calls to other nodes.
    let roles = |number, setup: tests::Setup| Ok(if number == 2 { setup.arg("--services").arg("none") } else { setup });
    let mut cluster = Cluster::start_with(Size { nodes: 3, groups: 2 }, None, roles).await?;
    cluster.settled(TIMEOUT).await?;
    let source = "exports.count = () => commons.call('cache', 'Increment', { key: 'calls', value: 1 })";
    cluster.http(0).deploy("count", source, json!({})).await?;
    for (node, calls) in [(0, "1"), (1, "2"), (2, "3")] {
        assert_eq!(cluster.http(node).invoke("count", json!({})).await?["value"], calls);
    }
    let source = "export default { fetch: (request) => new Response(request.body) }";
    cluster.http(0).deploy("echo", source, json!({})).await?;
    let text: String = (0..200_000).map(|n| format!("{n},")).collect();
    assert!(cluster.http(2).send("PUT", "/fn/echo", &[], text.as_bytes()).await?.text() == text);
    cluster.nodes[0].kill()?;
    for (node, calls) in [(1, "4"), (2, "5")] {
        let (visitor, body) = (cluster.http(node).visitor(), json!({}));
        let answer = || async { Ok(visitor.call_with_id("/fn/count", &body, calls).await?.done().ok()) };
        assert_eq!(wait::until("an answer", TIMEOUT, answer).await?["value"], calls);
    }
    assert!(!cluster.nodes[2].stderr().contains("the process that runs functions"));
    cluster.check_no_panic()
}
