//! Failed and slow requests survive a restart in the file `requests`, until their account or installation is erased.

use super::{TIMEOUT, node};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use tests::backups::run_cli;
use tests::cluster::{Cluster, Size};
use tests::http::Http;
use tests::{Node, wait};

fn saved(node: &Node) -> String {
    String::from_utf8_lossy(&std::fs::read(node.path("requests")).unwrap_or_default()).into()
}

/// Waits until the file has all of `present` and none of `absent`.
async fn wait_for_file(node: &Node, present: &[&str], absent: &[&str]) -> Result<()> {
    wait::until(&format!("a file with {present:?} and without {absent:?}"), TIMEOUT, || async {
        let saved = saved(node);
        let has = |text: &&str| saved.contains(*text);
        Ok((present.iter().all(has) && !absent.iter().any(has)).then_some(()))
    })
    .await
}

/// Makes a call of the service `db` that is refused, and whose record has the name of the table.
async fn be_refused(http: &Http, db: &str, table: &str) -> Result<()> {
    let request = json!({"table": table, "record": {"id": "missing"}});
    let reply = http.call(&format!("/v1/{db}/Update"), &request).await?;
    assert_eq!(reply.code, 404, "{}", reply.text());
    Ok(())
}

async fn listed(node: &Node, account: &str) -> Result<String> {
    Ok(node.caller().call_account("RecentCalls", json!({"account": account})).await?["calls"].to_string())
}

/// Returns the spans of a trace without their times, which are converted between clocks.
async fn spans(node: &Node, id: &str) -> Result<Option<Value>> {
    let mut trace = node.caller().call("/v1/account/ReadTrace", &json!({"id": id})).await?.json()?;
    trace["spans"].as_array_mut().into_iter().flatten().for_each(|span| drop(span["at"].take()));
    Ok(Some(trace["spans"].take()).filter(Value::is_array))
}

#[tokio::test]
async fn a_failed_request_survives_a_kill_a_torn_file_and_a_stop() -> Result<()> {
    let mut node = node().await?;
    let http = node.caller();
    let source = "export default async () => { await commons.call('cache', 'Set', { key: 'canary', value: 'canary' });
        console.log('last-words'); throw new Error('broken') }";
    http.deploy("broken", source, json!({})).await?;
    let reply = http.function("Call", json!({"name": "broken", "request": {"password": "canary"}})).await?;
    let id = reply.header("commons-trace-id").context("no trace id")?;
    wait_for_file(&node, &["last-words", r#""endpoint":"Call""#], &["canary"]).await?;
    let before = spans(&node, id).await?.context("no trace")?;
    assert_eq!(before.as_array().map(Vec::len), Some(3), "{before}");

    node.kill()?;
    std::fs::write(node.path("requests"), saved(&node) + "0123abcd {\"account\":\"lo")?;
    node.restart().await?;
    assert_eq!(wait::until("the saved trace", TIMEOUT, || spans(&node, id)).await?, before);
    assert!(run_cli(&node, &["requests", id])?.out.contains("last-words"));

    be_refused(&http, "db", "at_the_last_moment").await?;
    node.stop().await?;
    node.restart().await?;
    assert_eq!(wait::until("the saved trace", TIMEOUT, || spans(&node, id)).await?, before);
    assert!(listed(&node, "local").await?.contains("at_the_last_moment"));
    node.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn erasures_reach_a_running_node_and_one_that_was_down() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 1 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    let operator = cluster.http(0);
    let mut owners = vec![];
    for account in ["deleted", "emptied", "host"] {
        owners.push(operator.new_owner(account).await?);
    }
    owners[2].call("/v1/package/Prepare", &json!({"name": "desk-a"})).await?.done()?;
    let erased = ["of_deleted", "of_emptied", "of_installation"];
    for node in &cluster.nodes[1..] {
        let [deleted, emptied, host] = [0, 1, 2].map(|at| Http::new(node.http(), owners[at].token.clone()));
        be_refused(&deleted, "db", erased[0]).await?;
        be_refused(&emptied, "db", erased[1]).await?;
        be_refused(&host, "desk-a.db", erased[2]).await?;
        be_refused(&host, "db", "of_host").await?;
        wait_for_file(node, &[&erased[..], &["of_host"]].concat(), &[]).await?;
    }

    cluster.nodes[2].stop().await?;
    operator.call_account("Delete", json!({"account": "deleted"})).await?;
    operator.call("/v1/_/Erase", &json!({"account": "emptied"})).await?.done()?;
    owners[2].call("/v1/package/Erase", &json!({"name": "desk-a"})).await?.done()?;
    wait_for_file(&cluster.nodes[1], &["of_host"], &erased).await?;
    be_refused(&owners[1], "db", "after_the_erasure").await?;
    cluster.nodes[2].restart().await?;
    wait::until("the host's requests from both nodes", TIMEOUT, || async {
        let mut all = String::new();
        for account in ["deleted", "emptied", "host"] {
            all += &listed(&cluster.nodes[2], account).await?;
        }
        assert!(!erased.iter().any(|table| all.contains(table)), "{all}");
        Ok((all.matches("of_host").count() == 2 && all.contains("after_the_erasure")).then_some(()))
    })
    .await?;
    wait_for_file(&cluster.nodes[2], &["of_host"], &erased).await?;
    wait_for_file(&cluster.nodes[0], &["after_the_erasure"], &[]).await?;
    cluster.check_no_panic()
}
