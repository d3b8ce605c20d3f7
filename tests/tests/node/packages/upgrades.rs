//! What the push of an installation must not take away: the values of its records, and the classes of its workers.

use super::calls::{Add, Counter};
use super::{add, assert_has, host, install, node};
use anyhow::Result;
use serde_json::json;
use std::time::Duration;
use tests::wait;

const PACKAGE: &str = "[service]\nmain = 'api.js'\n[endpoints.Go]\n";
const API: (&str, &str) = ("api.js", "export const Go = () => ({})");

#[tokio::test]
async fn a_field_that_records_hold_does_not_leave_a_schema_unnoticed() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "skipping").await?;
    let version = |fields: &[&str], declaration: &str| {
        let properties: String = fields.iter().map(|name| format!("schema.properties.{name} = {{}}\n")).collect();
        format!("{PACKAGE}[databases.main.tables.limits]\n{properties}{declaration}")
    };
    install(&host, "a-one", &[("commons.toml", &version(&["capacity", "unused"], "")), API], &[])?;
    host.call("a-one.db.Create", json!({"table": "main/limits", "record": {"capacity": 2}})).await?;

    add(&host, "a-one", &[("commons.toml", &version(&["burst"], ""))], &[])?;
    let finding = "services.a-one.databases.main: records of tables.limits may hold capacity";
    let warned = host.run("push --dry-run")?.err;
    assert!(warned.contains(finding) && !warned.contains("hold unused"), "{warned}");
    assert_has(&host.refused("push")?, &[finding, "--force"]);

    install(&host, "a-one", &[("commons.toml", &version(&["burst"], "renamed.capacity = 'burst'"))], &[])?;
    install(&host, "a-one", &[("commons.toml", &version(&["burst"], ""))], &[])?;
    assert_eq!(host.call("a-one.db.Read", json!({"table": "main/limits"})).await?["records"][0]["burst"], 2);
    node.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn workers_keep_a_class_until_its_script_changes() -> Result<()> {
    let node = node().await?;
    let mut host = host(&node, "workers").await?;
    // The Rust client has the operator's token.
    host.http = node.caller();
    let file = format!("{PACKAGE}[actors.Counter]\nfile = 'counter.js'");
    let script = |result: i32| format!("export default class Counter extends Actor {{ add() {{ return {result} }} }}");
    install(&host, "a-one", &[("commons.toml", &file), API, ("counter.js", &script(-1))], &[])?;
    let inside = node.client().await?.inside("a-one");
    let worker = tokio::spawn(inside.serve::<Counter>().into_future());
    let runtime =
        async || anyhow::Ok(host.call("a-one.actor.Classes", json!({})).await?["classes"][0]["runtime"].take());
    let has_class = || async { Ok((runtime().await? == "worker").then_some(())) };
    wait::until("the worker", Duration::from_secs(60), has_class).await?;

    let unchanged = host.run("push")?;
    assert!(unchanged.out.is_empty() && unchanged.err.contains("workers run this class"), "{unchanged:?}");
    install(&host, "a-one", &[("api.js", "export const Go = () => ({ version: 2 })")], &[])?;
    assert_eq!(inside.actor::<Counter>("a").call(Add(2)).await?, 2);
    host.done("rollback")?;
    assert_eq!(runtime().await?, "worker");

    assert_has(&host.done("push --force --dry-run")?, &[r#""worker" -> "js""#]);

    // With `workers = true`, in the host or in the class's entry, the workers keep the class despite an edit.
    let edit_host = |old: &str, new: &str| {
        let text = std::fs::read_to_string(host.folder.join("commons.toml"))?;
        host.write("commons.toml", text.replace(old, new))?;
        anyhow::Ok(())
    };
    edit_host("[services.a-one]", "[services.a-one]\nworkers = true")?;
    add(&host, "a-one", &[("counter.js", &script(-3))], &[])?;
    host.done("push --force")?;
    assert_eq!(runtime().await?, "worker");
    edit_host("workers = true", "")?;
    let with_workers = format!("{file}\nworkers = true");
    install(&host, "a-one", &[("commons.toml", &with_workers), ("counter.js", &script(-4))], &[])?;
    assert_eq!(runtime().await?, "worker");

    add(&host, "a-one", &[("commons.toml", &file), ("counter.js", &script(-2))], &[])?;
    assert_has(&host.refused("push")?, &["services.a-one.actors.Counter: workers run this class", "--force"]);
    assert_eq!(runtime().await?, "worker");
    let pushed = host.run("push --force")?;
    assert_has(&(pushed.out + &pushed.err), &["workers run this class", r#""worker" -> "js""#]);
    assert_eq!(runtime().await?, "js");
    worker.abort();

    // A rollback does not bring an earlier script back once workers have taken the class.
    install(&host, "a-one", &[("counter.js", &script(-5))], &[])?;
    let worker = tokio::spawn(inside.serve::<Counter>().into_future());
    wait::until("the second worker", Duration::from_secs(60), has_class).await?;
    host.done("rollback")?;
    assert_eq!(runtime().await?, "worker");
    worker.abort();
    node.check_no_panic()
}
