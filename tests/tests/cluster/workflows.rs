//! End-to-end tests of workflows: a checkout while nodes are killed, a long sleep, the clients and the console.

use super::browser::drive;
use anyhow::{Context, Result, ensure};
use client::workflow::{RUN_CANCELLED, RUN_FAILED};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use tests::backups::{restore, run_cli};
use tests::checkout::{Victims, killed_at_every_step};
use tests::faults::FastForward;
use tests::http::Http;
use tests::place::TempDir;
use tests::python::{Environment, output};
use tests::{Node, Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(120);
const DAY: Duration = Duration::from_hours(24);
const BALLAST: u64 = 32 << 20;
/// A workflow that allocates `ballast` bytes and reads them after its sleep. A run that stayed in memory while it slept
/// would therefore keep all of those bytes.
const TRIAL: &str = r#"export const trial = workflow(async (flow, { time, ballast = 1 }) => {
  const bytes = new Uint8Array(ballast).fill(7);
  const credit = (amount) => commons.call("wallet", "Credit", { amount, reference: flow.id });
  await flow.step("begin", () => credit(1));
  await flow.sleep("trial", time);
  await flow.step("end", () => credit(1000));
  return bytes.at(-1);
})"#;

/// Runs the command line against a node, and returns what it printed with single spaces between the words.
fn run(node: &Node, args: &[&str]) -> Result<String> {
    let output = run_cli(node, args)?;
    ensure!(output.code == Some(0), "{args:?}: {output:?}");
    Ok(output.out.split_whitespace().collect::<Vec<_>>().join(" "))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_checkout_continues_on_another_node_when_its_node_is_killed_at_any_step() -> Result<()> {
    killed_at_every_step(Victims::Leader).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_checkout_continues_after_all_nodes_are_killed_at_any_step() -> Result<()> {
    killed_at_every_step(Victims::All).await
}

/// Returns the resident memory of a process and all its descendants, which include the engine, in bytes.
fn resident(pid: &str) -> u64 {
    let read = |path: &Path| std::fs::read_to_string(path).unwrap_or_default();
    let folder = Path::new("/proc").join(pid);
    let status = read(&folder.join("status"));
    let kib = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.split_whitespace().next()?.parse().ok());
    let threads = std::fs::read_dir(folder.join("task")).into_iter().flatten().flatten();
    let children: String = threads.map(|thread| read(&thread.path().join("children"))).collect();
    kib.unwrap_or(0u64) * 1024 + children.split_whitespace().map(resident).sum::<u64>()
}

/// Waits until a run of `trial` has `completed`, or is `waiting` in its sleep, and returns its state.
async fn wait_for_status(http: &Http, id: &str, status: &str) -> Result<Value> {
    wait::until(&format!("run {id} to have the status {status}"), TIMEOUT, || async {
        // A node is briefly unavailable after its clock has jumped.
        let run = http.call("/v1/workflow/Status", &json!({ "name": "trial", "id": id })).await?.json()?;
        let found = if status == "waiting" { &run["steps"][1]["status"] } else { &run["status"] };
        Ok((found == status).then_some(run))
    })
    .await
}

async fn start(http: &Http, id: &str, input: Value) -> Result<()> {
    let request = json!({ "name": "trial", "id": id, "input": input });
    let is_started = || async { Ok(http.call("/v1/workflow/Start", &request).await?.done().ok().map(drop)) };
    wait::until("the run to start", TIMEOUT, is_started).await
}

async fn balance(http: &Http) -> Result<Value> {
    Ok(http.call("/v1/wallet/Balance", &json!({})).await?.done()?["balance"].take())
}

#[tokio::test]
async fn a_run_that_sleeps_for_thirty_days_holds_no_memory_and_survives_a_restore_and_an_export() -> Result<()> {
    let (mut node, temp_dir) = (Setup::new(Verb::Start)?.arg("--groups=2").start().await?, TempDir::new()?);
    let [store, export] = ["backups", "export"].map(|name| temp_dir.path().join(name).display().to_string());
    let (http, ids) = (node.caller(), Vec::from_iter((0..25).map(|n| n.to_string())));
    http.call_compiled("/v1/workflow/Deploy", json!({ "source": TRIAL })).await?.done()?;
    let mut memory = vec![];
    for id in &ids {
        start(&http, id, json!({ "time": "30d", "ballast": BALLAST })).await?;
        wait_for_status(&http, id, "waiting").await?;
        memory.push(resident(&node.pid().to_string()));
    }
    // If sleeping runs stayed in memory, the last twenty would add twenty times `BALLAST`. The margin allows for
    // buffers that the JavaScript engine has not freed yet.
    assert!(memory[24] < memory[4] + 3 * BALLAST, "{memory:?}");
    let has_no_jobs = || async {
        Ok((http.call("/v1/_/Jobs", &json!({ "service": "actor" })).await?.done()?["jobs"] == json!([])).then_some(()))
    };
    wait::until("all jobs to end", TIMEOUT, has_no_jobs).await?;
    let asleep = wait_for_status(&http, "0", "waiting").await?;
    node.kill()?;
    node.restart().await?;
    run(&node, &["backup", "create", "--to", &store])?;

    let mut clock = FastForward::new()?;
    let restored = restore(store.as_ref(), &node.path("secret"), clock.install(Setup::new(Verb::Start)?)).await?;
    run(&restored, &["resume"])?;
    run(&node, &["export", "--account", "local", &export])?;
    run(&restored, &["account", "create", "copy"])?;
    run(&restored, &["import", "--account", "copy", &export])?;
    run(&restored, &["resume", "--account", "copy"])?;
    node.check_no_panic()?;
    drop(node);
    let accounts = [restored.caller(), restored.caller().new_token("copy", &["*"]).await?];

    clock.advance(30 * DAY - Duration::from_hours(1))?;
    for http in &accounts {
        // A short run completes, which proves that timers fire and that the long runs are not merely stuck.
        start(http, "short", json!({ "time": "1ms" })).await?;
        wait_for_status(http, "short", "completed").await?;
        assert_eq!(wait_for_status(http, "0", "waiting").await?, asleep);
        assert_eq!(balance(http).await?, "1026");
    }
    clock.advance(Duration::from_hours(2))?;
    for http in &accounts {
        for id in &ids {
            assert_eq!(wait_for_status(http, id, "completed").await?["result"], 7);
        }
        assert_eq!(balance(http).await?, "26026");
    }
    restored.check_no_panic()
}

#[tokio::test]
async fn the_command_line_and_the_three_clients_use_a_workflow() -> Result<()> {
    let (node, environment) = (Setup::new(Verb::Start)?.arg("--groups=2").start().await?, Environment::new()?);
    let clients = Path::new(&std::env::var_os("CARGO_MANIFEST_DIR").context("not run by cargo")?).join("clients");
    let workflow = |line: &str| run(&node, &[vec!["workflow"], line.split(' ').collect()].concat());
    let file = clients.join("browser/review.ts").display().to_string();
    // This waits until the node has compiled its engine.
    node.caller().call_compiled("/v1/workflow/Deploy", json!({ "source": TRIAL })).await?.done()?;
    let deployed = run(&node, &["workflow", "deploy", &file, "--scope", "none", "--topic", "posts"])?;
    assert_eq!(deployed, "deployed review, version 1 scopes none topic posts");

    assert_eq!(workflow(r#"start review a {"title":"Tea"}"#)?, "started review a");
    assert_eq!(workflow("start review a")?, "review a was started before, and is running");
    workflow("signal review a verdict false")?;
    let failed = run_cli(&node, &["workflow", "result", "review", "a"])?;
    assert!(failed.code == Some(1) && failed.out.is_empty() && failed.err.contains("rejected"), "{failed:?}");
    let shown = workflow("status review a")?;
    assert!(shown.starts_with("review a is failed") && shown.contains("publish step failed 1"), "{shown}");
    assert!(workflow("list --status failed")?.contains("review a failed"));
    assert!(workflow("logs review")?.contains("rejected"));
    run(&node, &["workflow", "deploy", &file, "--env", "LENIENT=yes"])?;
    workflow("retry review a --upgrade")?;
    assert_eq!(workflow("result review a")?, r#"{"title":"TEA"}"#);
    workflow(r#"start review b {"title":"Jam"}"#)?;
    assert_eq!(workflow("cancel review b")?, "review b is cancelled");
    run(&node, &["workflow", "deploy", &file, "--env", "LENIENT="])?;

    let client = node.client().await?;
    assert!(client.workflow("review", "b").result::<Value>().await.is_err_and(|error| error.is(&RUN_CANCELLED)));
    assert!(client.workflow("review", "").start(()).await.is_err());
    let rejected = client.workflow("review", "rust");
    let input = json!({ "title": "Rust" });
    assert!(rejected.start(&input).await? && !rejected.start(&input).await?);
    rejected.signal("verdict", false).await?;
    assert!(rejected.result::<Value>().await.is_err_and(|error| error.is(&RUN_FAILED)));

    let (url, token) = (format!("http://{}", node.http()), node.token().context("no token")?);
    let (mut javascript, mut python) = (Command::new("node"), environment.program("workflows.py"));
    javascript.arg(clients.join("npm/workflows.mjs")).args([&url, &token]);
    python.env("COMMONS_URLS", url).env("COMMONS_TOKEN", token);
    for task in [javascript, python].map(|mut program| tokio::task::spawn_blocking(move || output(&mut program))) {
        task.await??;
    }
    node.check_no_panic()
}

#[tokio::test]
async fn the_console_can_show_retry_signal_and_cancel_runs() -> Result<()> {
    let node = Setup::new(Verb::Dev)?.start().await?;
    drive("workflows", &node, &[]).await?;
    node.check_no_panic()
}
