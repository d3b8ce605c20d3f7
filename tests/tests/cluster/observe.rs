//! Traces one call across three nodes, and inspects a cluster that has no quorum.

use anyhow::Result;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::wait;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the names of the spans from the ingress down to `span`.
fn path(spans: &[Value], span: &Value) -> String {
    let (name, parent) =
        (span["name"].as_str().unwrap_or_default(), spans.iter().find(|one| one["span"] == span["parent"]));
    parent.map_or(name.into(), |parent| format!("{} > {name}", path(spans, parent)))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_is_traced_from_any_listener_to_the_disks_of_three_nodes() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 2 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    cluster.wait_until_idle(TIMEOUT).await?;
    let (operator, mut paths) = (cluster.http(0), BTreeSet::new());
    for listener in 0..3 {
        let id = format!("{:032x}", listener + 1);
        let headers = [("traceparent", &*format!("00-{id}-00000000000000aa-01")), ("Idempotency-Key", &id)];
        cluster
            .http(listener)
            .send("POST", "/v1/cache/Increment", &headers, br#"{"key":"k","value":1}"#)
            .await?
            .done()?;
        let found = wait::until("an fsync on each node", TIMEOUT, || async {
            let reply = operator.call("/v1/_/Trace", &json!({"id": id})).await?.done()?;
            let spans = reply["spans"].as_array().cloned().unwrap_or_default();
            let fsyncs = spans.iter().filter(|span| span["name"] == "fsync");
            let nodes: BTreeSet<_> = fsyncs.clone().map(|span| span["node"].to_string()).collect();
            Ok((nodes.len() == 3).then(|| fsyncs.map(|span| path(&spans, span)).collect::<Vec<_>>()))
        });
        paths.extend(found.await?);
    }
    paths.remove("cache.Increment > command > commit > fsync");
    assert_eq!(Vec::from_iter(paths), ["cache.Increment > forward > command > commit > fsync"]);

    let joined = json!({"contains": "admitted to the cluster"});
    let lines = operator.call("/v1/_/Logs", &joined).await?.done()?["lines"].take();
    assert_eq!([&lines[0]["node"], &lines[1]["node"]], ["2", "3"]);

    cluster.nodes[1..].iter_mut().try_for_each(|node| node.kill())?;
    let top = operator.call("/v1/_/Top", &json!({})).await?.done()?;
    assert_eq!((&top["unreachable"], &top["nodes"][0]["endpoints"][0]["calls"]), (&json!(["2", "3"]), &json!("1")));
    let not_ready = || async { Ok(operator.get("/metrics").await?.text().contains("\ncommons_ready 0").then_some(())) };
    wait::until("the metrics to show that the node is not ready", TIMEOUT, not_ready).await?;
    cluster.check_no_panic()
}
