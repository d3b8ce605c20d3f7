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

const CHECKOUT: &str = "export const checkout = workflow(async (flow) => {
  await flow.step('reserve', () => commons.call('cache', 'Set', { key: flow.id, value: 'held' }));
  await flow.sleep('pause', '1s');
  await flow.step('charge', () => { throw new Error('declined') }, { retries: 0 });
});";
const BUY: &str =
    "export const buy = ({ body }) => commons.call('workflow', 'Start', { name: 'checkout', id: body.id })";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_leads_to_the_line_at_which_its_workflow_failed_on_any_node() -> Result<()> {
    let cluster = Cluster::start(Size { nodes: 3, groups: 1 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    let (owner, mut ids) = (cluster.http(0), vec![]);
    owner.call_compiled("/v1/workflow/Deploy", json!({"source": CHECKOUT})).await?.done()?;
    owner.deploy("buy", BUY, json!({})).await?;
    for (id, http) in cluster.http_clients(0).iter().enumerate() {
        let reply = http.function("Call", json!({"name": "buy", "request": {"id": id.to_string()}})).await?;
        reply.done()?;
        ids.push(json!(reply.header("commons-trace-id")));
    }
    let developer = owner.new_token("local", &["account:read", "workflow:Logs"]).await?;
    for id in &ids {
        // The node that received the request must have been told of the failure.
        wait::until("the request to be listed as failed", TIMEOUT, || async {
            let listed = developer.call_account("RecentCalls", json!({"requests": true, "failed": true})).await?;
            let mut calls = listed["calls"].as_array().into_iter().flatten();
            Ok(calls.any(|call| call["id"] == *id && call["caused_failure"] == true).then_some(()))
        })
        .await?;
        let trace = developer.call_account("ReadTrace", json!({"id": id})).await?;
        let spans = trace["spans"].as_array().cloned().unwrap_or_default();
        let at = |end: &str| {
            let wanted = format!("function.Call > function:buy > workflow.Start > {end}");
            spans.iter().find(|span| path(&spans, span) == wanted)
        };
        assert!(at("reserve > cache.Set").is_some(), "{trace}");
        let line = at("charge").map(|step| step["logs"][0].to_string()).unwrap_or_default();
        assert!(["\"error\"", "declined", ".js:4:"].iter().all(|part| line.contains(part)), "{trace}");
    }
    cluster.check_no_panic()
}
