//! End-to-end tests of actors: a bank under faults, backups and exports, the clients, and `examples/auction`.

use super::browser::drive;
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use tests::backups::{restore, run_cli};
use tests::bank::{self, Runtime, Tellers};
use tests::cluster::{Cluster, Size};
use tests::place::TempDir;
use tests::python::{Environment, output};
use tests::{Node, Setup, Verb, binary, wait};

const TIMEOUT: Duration = Duration::from_secs(120);
const ALARM: &str = r#"export class Alarm {
  state = { rung: 0 };
  set() { this.after(3600, "ring", null, { name: "bell" }); }
  ring() { this.state.rung += 1; }
}"#;

/// Runs the command line against a node, and returns what it printed.
fn run(node: &Node, args: &[&str]) -> Result<String> {
    let output = run_cli(node, args)?;
    ensure!(output.code == Some(0), "{args:?}: {output:?}");
    Ok(output.out.trim().into())
}

#[tokio::test]
async fn a_bank_in_javascript_keeps_its_total_and_replies_consistent_under_faults() -> Result<()> {
    bank::under_faults(Runtime::JavaScript, 1).await
}

#[tokio::test]
async fn a_bank_on_rust_workers_keeps_its_total_and_replies_consistent_under_faults() -> Result<()> {
    bank::under_faults(Runtime::RustWorkers, 1).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn actors_keep_working_after_a_restore_and_after_an_import() -> Result<()> {
    let (node, temp_dir) = (Setup::new(Verb::Start)?.arg("--groups=3").start().await?, TempDir::new()?);
    let [store, export] = ["backups", "export"].map(|name| temp_dir.path().join(name).display().to_string());
    let client = node.client().await?;
    bank::deploy_script(&node.caller(), 0, 1).await?;
    bank::open_accounts(&client).await?;
    client.call_json("actor", "Deploy", &json!({"source": ALARM})).await?;
    let alarm = json!({"class": "Alarm", "key": "a"});
    client.call_json("actor", "Call", &json!({"class": "Alarm", "key": "a", "method": "set"})).await?;
    let inspected = client.call_json("actor", "Inspect", &alarm).await?;
    assert_eq!(inspected["timers"][0]["name"], "bell");

    let mut tellers = Tellers::start(std::slice::from_ref(&client), tests::seed());
    tellers.progress().await?;
    let before = tellers.entries();
    run(&node, &["backup", "create", "--to", &store])?;
    let entries = tellers.stop().await?;
    bank::check_statements(&client, &entries).await?;

    let restored = restore(store.as_ref(), &node.path("secret"), Setup::new(Verb::Start)?).await?;
    run(&restored, &["resume"])?;
    let second = restored.client().await?;
    let statements = bank::statements(&second).await?;
    bank::check_retries(&second, &before).await?;
    assert_eq!(second.call_json("actor", "Inspect", &alarm).await?, inspected);
    assert!(statements.iter().map(|one| one.transfers).sum::<u64>() > 0);
    restored.check_no_panic()?;
    drop(restored);

    run(&node, &["export", "--account", "local", &export])?;
    run(&node, &["account", "create", "copy"])?;
    let imported = run_cli(&node, &["import", "--account", "copy", &export])?;
    assert!(imported.code == Some(0) && imported.err.contains("stay paused"), "{imported:?}");
    run(&node, &["resume", "--account", "copy"])?;
    let token = run(&node, &["token", "create", "--account", "copy", "--scope", "actor"])?;
    let copy =
        client::Client::builder().node(node.listen().to_string()).token(token).deadline(TIMEOUT).connect().await?;
    bank::check_retries(&copy, &entries).await?;
    bank::check_statements(&copy, &entries).await?;
    assert_eq!(copy.call_json("actor", "Inspect", &alarm).await?, inspected);
    // The imported actors send their deposits to each other, and not to the actors of the original account.
    let mut tellers = Tellers::start(std::slice::from_ref(&copy), tests::seed() + 100);
    tellers.progress().await?;
    tellers.stop().await?;
    bank::statements(&copy).await?;
    bank::check_statements(&client, &entries).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn the_command_line_functions_javascript_and_python_use_an_actor() -> Result<()> {
    let (node, environment) = (Setup::new(Verb::Start)?.start().await?, Environment::new()?);
    let clients = Path::new(&std::env::var_os("CARGO_MANIFEST_DIR").context("run with cargo")?).join("clients/npm");
    let source = "export default () => commons.actor('Counter', 'k').add(-1).then((count) => ({ count }))";
    node.caller().deploy("take", source, json!({})).await?;

    let deployed = run(&node, &["actor", "deploy", &clients.join("counter.ts").to_string_lossy(), "--scope", "none"])?;
    assert!(deployed.starts_with("deployed Counter, version 1\n  methods  add"), "{deployed}");
    for _ in 0..2 {
        assert_eq!(run(&node, &["actor", "call", "Counter", "k", "add", "5", "--request-id", "five"])?, "5");
    }
    assert_eq!(node.caller().invoke("take", json!({})).await?, json!({"count": 4}));
    let refused = run_cli(&node, &["actor", "call", "Counter", "k", "add", "-6"])?;
    assert!(refused.code == Some(1) && refused.err.contains("below zero"), "{refused:?}");
    run(&node, &["actor", "send", "Counter", "k", "add", "-6"])?;
    let letters = || run(&node, &["actor", "dead-letters", "Counter", "k"]);
    wait::until("a dead letter", TIMEOUT, || async { Ok(letters()?.contains("too_low").then_some(())) }).await?;
    assert!(run(&node, &["actor", "list", "--dead-letters"])?.contains("Counter"));
    run(&node, &["actor", "call", "Counter", "k", "add", "3"])?;
    assert_eq!(run(&node, &["actor", "dead-letters", "Counter", "k", "--replay"])?, "replayed 1, and 0 remain");
    assert_eq!(run(&node, &["actor", "call", "Counter", "k", "add", "0"])?, "1");
    let inspected: Value = serde_json::from_str(&run(&node, &["actor", "inspect", "Counter", "k"])?)?;
    assert_eq!(inspected["state"], json!({"count": 1}));
    run(&node, &["actor", "delete", "Counter", "k"])?;
    assert_eq!(run(&node, &["actor", "list", "-o", "json"])?, r#"{"actors":[]}"#);

    let (url, token) = (format!("http://{}", node.http()), node.token().context("the node has no token")?);
    let (mut javascript, mut python) = (Command::new("node"), environment.program("actors.py"));
    javascript.arg(clients.join("actors.mjs")).args([&url, &token]);
    python.env("COMMONS_URLS", url).env("COMMONS_TOKEN", token);
    for task in [javascript, python].map(|mut program| tokio::task::spawn_blocking(move || output(&mut program))) {
        task.await??;
    }
    node.check_no_panic()
}

#[tokio::test]
async fn two_browsers_bid_in_an_auction_and_the_winner_pays_while_a_node_is_killed() -> Result<()> {
    let cluster = Cluster::start(Size { nodes: 3, groups: 3 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    let (nodes, victim) = (&cluster.nodes, &cluster.nodes[1]);
    cluster.http(0).call_compiled("/v1/actor/Deploy", json!({"source": ALARM})).await?.done()?;
    let mut args = vec![binary::commons()?.display().to_string(), nodes[0].listen().to_string()];
    // The pages connect to the victim node first, so it is serving their streams when it is killed.
    args.push(victim.pid().to_string());
    args.extend([victim, &nodes[2], &nodes[0]].map(|node| format!("http://{}", node.http())));
    drive("auction", &nodes[0], &args).await?;
    cluster.check_no_panic()
}
