//! Installations are paused, measured, audited and erased with their host.

use super::probe::{Server, TIMEOUT, add_probe, attempt, codes, wait_for};
use super::{assert_has, host};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::time::Duration;
use tests::faults::FastForward;
use tests::wait::{pass, until};
use tests::{Node, Setup, Verb};

/// An account with the longest possible name.
const ACCOUNT: &str = "a-name-of-thirty-two-characters0";
const HOUR: Duration = Duration::from_hours(1);
const PAY: &str = "export default () => commons.call('host.wallet', 'Credit', { amount: 1, reference: 'r' })";
const ALARM: &str = "export class Alarm {
  set() { this.after(1800, 'ring'); }
  ring() { this.call('host.wallet', 'Credit', { amount: 10, reference: 'r' }); }
}";

async fn start(clock: &FastForward) -> Result<Node> {
    clock.install(Setup::new(Verb::Start)?).arg("--groups=2").arg("--outbound=private").start().await
}

async fn stored(node: &Node, account: &str) -> Result<u64> {
    let stored = node.caller().call("/v1/_/Stored", &json!({ "account": account })).await?.done()?;
    let bytes = |field: &str| stored[field].to_string().trim_matches('"').parse::<u64>();
    Ok(bytes("bytes")? + bytes("kept_bytes")?)
}

#[tokio::test]
async fn background_work_waits_during_a_removal_or_suspension_and_then_runs_once() -> Result<()> {
    let (mut clock, server) = (FastForward::new()?, Server::start().await?);
    let node = start(&clock).await?;
    let (root, host) = (node.caller(), host(&node, ACCOUNT).await?);
    let grants = ["wallet:Credit", "fetch:127.0.0.1"];
    add_probe(&host, "a-one", &grants)?;
    host.done("push")?;
    let trigger = json!({"name": "pay", "runtime": "js", "source": PAY, "private": true, "topic": "t"});
    host.call("a-one.function.Deploy", trigger).await?;
    host.call("a-one.actor.Deploy", json!({ "source": ALARM })).await?;
    host.call("a-one.event.SetWebhook", json!({"topic": "t", "group": "g", "url": server.url("/hook")})).await?;
    let set_alarm = || host.call("a-one.actor.Call", json!({"class": "Alarm", "key": "k", "method": "set"}));
    let status = async || anyhow::Ok(host.http.call("/v1/a-one/Try", &json!({"steps": []})).await?.code);
    let installed = host.call("package.Read", json!({"name": "a-one"})).await?;

    set_alarm().await?;
    host.call("package.Remove", json!({"name": "a-one"})).await?;
    host.call("a-one.event.Publish", json!({"topic": "t", "message": {}})).await?;
    clock.advance(HOUR)?;
    pass(Duration::from_secs(2)).await;
    assert_eq!(wait_for(&host, "wallet.Balance", json!({}), "balance").await?["balance"], "0");
    assert_eq!((status().await?, server.paths().len()), (404, 0));
    let interface = &installed["interface"];
    host.call("package.Prepare", json!({"name": "a-one", "grants": grants, "interface": interface})).await?;
    host.call("package.Activate", json!({"name": "a-one", "interface": interface})).await?;
    wait_for(&host, "wallet.Balance", json!({}), r#""balance":"11""#).await?;
    until("the webhook", TIMEOUT, || async { Ok(server.paths().pop()) }).await?;

    set_alarm().await?;
    root.call_account("Update", json!({"account": ACCOUNT, "suspended": true})).await?;
    pass(Duration::from_secs(1)).await;
    assert_eq!(status().await?, 403);
    clock.advance(HOUR)?;
    pass(Duration::from_secs(2)).await;
    let timers = root.call("/v1/_/Timers", &json!({"account": ACCOUNT, "service": "actor"})).await?;
    assert_has(&timers.text(), &["Ring", &rows_of(&installed)?]);
    root.call_account("Update", json!({"account": ACCOUNT, "suspended": false})).await?;
    wait_for(&host, "wallet.Balance", json!({}), r#""balance":"21""#).await?;
    assert_eq!(server.paths(), ["/hook"]);
    node.check_no_panic()
}

/// Returns the account name of the rows of the installation that `package.Read` has shown.
fn rows_of(read: &Value) -> Result<String> {
    Ok(format!("{ACCOUNT}.{}", read["installation"]["id"].as_str().context("no id")?))
}

#[tokio::test]
async fn installations_count_against_their_host_and_are_erased_even_across_a_crash() -> Result<()> {
    let mut clock = FastForward::new()?;
    let mut node = start(&clock).await?;
    let (root, host) = (node.caller(), host(&node, ACCOUNT).await?);
    let (names, mut rows) = (["a-one", "b-two", "c-three"], vec![]);
    names.iter().try_for_each(|name| add_probe(&host, name, &[]))?;
    host.done("push")?;
    for name in names {
        host.call(&format!("{name}.db.CreateIndex"), json!({"table": "t", "field": "n"})).await?;
        let steps = json!([
            ["cache", "Set", {"key": "k", "value": "v".repeat(100_000)}],
            ["db", "Create", {"table": "t", "record": {"id": "1"}}],
            ["db", "Truncate", {"table": "t"}],
        ]);
        assert_eq!(codes(&attempt(&host, name, steps).await?), [200; 3]);
        rows.push(rows_of(&host.call("package.Read", json!({ "name": name })).await?)?);
    }
    assert_has(&host.call("account.Usage", json!({})).await?.to_string(), &["package.Call", "cache.Set"]);
    let audit = root.call_account("Audit", json!({})).await?.to_string();
    assert_has(&audit, &["package.Prepare", "b-two.db.Truncate", &format!("{ACCOUNT}/b-two.")]);

    for (quota, code) in [(json!({"bytes": 250_000}), 403), (json!({"calls_per_second": 1}), 429), (json!({}), 200)] {
        root.call_account("Update", json!({"account": ACCOUNT, "quotas": [quota]})).await?;
        pass(Duration::from_secs(1)).await;
        until(&format!("the status {code}"), TIMEOUT, || async {
            Ok((host.http.call("/v1/a-one/Try", &json!({"steps": []})).await?.code == code).then_some(()))
        })
        .await?;
    }

    host.call("package.Erase", json!({"name": "a-one"})).await?;
    assert_eq!(stored(&node, &rows[0]).await?, 0);
    // The node waits for a second between the commit and the deletion, and is killed then.
    let is_marked = || async { Ok(host.call("package.Read", json!({"name": "b-two"})).await.err().map(drop)) };
    tokio::select! {
        biased;
        erased = host.call("package.Erase", json!({"name": "b-two"})) => drop(erased?),
        marked = until("the commit", TIMEOUT, is_marked) => marked?,
    }
    node.kill()?;
    node.restart().await?;
    clock.advance(HOUR)?;
    until("the jobs to finish", TIMEOUT, || async {
        Ok(host.call("package.List", json!({})).await.ok().filter(|list| list["installations"][0]["name"] == "c-three"))
    })
    .await?;
    assert_eq!(stored(&node, &rows[1]).await?, 0);

    // The name of this account is a prefix of the host's name.
    root.new_account("a-name").await?;
    root.call_account("Delete", json!({"account": "a-name"})).await?;
    assert!(stored(&node, &rows[2]).await? > 100_000);
    root.call_account("Delete", json!({ "account": ACCOUNT })).await?;
    assert_eq!((stored(&node, ACCOUNT).await?, stored(&node, &rows[2]).await?), (0, 0));
    node.check_no_panic()
}
