//! Tests steps that wait for a slow server, a slot, a connection or memory.

use super::*;
use tests::slow_server::SlowServer;

struct Steps {
    node: Node,
    server: SlowServer,
}

impl Steps {
    async fn deployed(memory: &str) -> Result<Steps> {
        let setup = Setup::new(Verb::Start)?.arg("--groups=2").arg("--outbound=private").arg("--memory").arg(memory);
        let (node, server) = (setup.start().await?, SlowServer::start(Duration::ZERO, |_| json!(1)).await?);
        let source =
            std::fs::read_to_string(std::env::var("CARGO_MANIFEST_DIR")? + "/tests/node/functions/slow_steps.js")?;
        let deploy = json!({"source": source, "env_vars": {"SERVER": server.url}});
        node.caller().call_compiled("/v1/workflow/Deploy", deploy).await?.done()?;
        Ok(Steps { node, server })
    }

    async fn call(&self, endpoint: &str, body: Value) -> Result<Value> {
        self.node.caller().call(&format!("/v1/workflow/{endpoint}"), &body).await?.done()
    }

    async fn start(&self, name: &str, id: &str, input: impl Into<Value>) -> Result<()> {
        let input: Value = input.into();
        self.call("Start", json!({"name": name, "id": id, "input": input})).await.map(drop)
    }

    /// Waits until a run and its steps have ended, and returns its result or else its error.
    async fn outcome(&self, name: &str, id: &str) -> Result<Value> {
        wait::until(name, TIMEOUT, || async {
            let run = self.call("Status", json!({"name": name, "id": id})).await?;
            let is_over =
                run["steps"].as_array().into_iter().flatten().chain([&run]).all(|one| one["status"] != "running");
            Ok(is_over.then(|| run[if run["status"] == "failed" { "error" } else { "result" }].clone()))
        })
        .await
    }

    fn check_each_was_sent_once(&self, requests: usize) -> Result<()> {
        assert_eq!(self.server.counts().seen.into_values().collect::<Vec<_>>(), vec![1; requests]);
        self.node.check_no_panic()
    }
}

#[tokio::test]
async fn waiting_steps_leave_callers_their_slots() -> Result<()> {
    let steps = Steps::deployed("4GiB").await?;
    for id in ["a", "b", "c"] {
        steps.start("wide", id, 15).await?;
    }
    steps.server.until_open(45).await?;
    steps.node.caller().deploy("ping", "export const ping = () => ({ n: 1 })", json!({})).await?;
    assert_eq!(steps.node.caller().invoke("ping", json!({})).await?, json!({"n": 1}));
    steps.server.release();
    for id in ["a", "b", "c"] {
        assert_eq!(steps.outcome("wide", id).await?, 15);
    }
    steps.check_each_was_sent_once(45)
}

#[tokio::test]
async fn concurrency_limits_the_steps_of_all_runs_and_a_cancelled_run_leaves_the_queue() -> Result<()> {
    let steps = Steps::deployed("4GiB").await?;
    steps.start("limited", "first", 4).await?;
    steps.server.until_open(3).await?;
    steps.start("limited", "cancelled", 4).await?;
    steps.start("limited", "last", 4).await?;
    steps.call("Cancel", json!({"name": "limited", "id": "cancelled"})).await?;
    assert_eq!(steps.outcome("limited", "cancelled").await?, Value::Null);
    steps.server.release();
    for id in ["first", "last"] {
        assert_eq!(steps.outcome("limited", id).await?, 4);
    }
    assert_eq!(steps.server.counts().open_max, 3);
    steps.check_each_was_sent_once(8)
}

#[tokio::test]
async fn steps_wait_for_memory_instead_of_starting_again() -> Result<()> {
    let steps = Steps::deployed("512MiB").await?;
    steps.start("hungry", "a", 6).await?;
    steps.server.until_open(6).await?;
    steps.server.release();
    assert_eq!(steps.outcome("hungry", "a").await?, 6);
    steps.check_each_was_sent_once(6)
}

#[tokio::test]
async fn waiting_for_a_connection_is_not_the_time_of_a_step() -> Result<()> {
    let steps = Steps::deployed("4GiB").await?;
    let setting = json!({"key": "outbound.script_connections", "value": "1"});
    steps.node.caller().call("/v1/_/SetSetting", &setting).await?.done()?;
    steps.start("wide", "a", 1).await?;
    steps.server.until_open(1).await?;
    steps.start("brief", "a", 1).await?;
    wait::pass(Duration::from_secs(4)).await;
    assert_eq!(steps.server.counts().open_max, 1);
    steps.server.release();
    assert_eq!(steps.outcome("brief", "a").await?, 1);
    steps.check_each_was_sent_once(2)
}

#[tokio::test]
async fn the_options_of_a_step_set_its_time_limit_and_the_size_of_its_result() -> Result<()> {
    let steps = Steps::deployed("4GiB").await?;
    let cases = [
        ("large", json!(1 << 20), "524287"),
        ("large", json!((1 << 20) + 2), "the result is too large"),
        ("endless", json!("1s"), "time limit of 1.0 s"),
        ("endless", json!("16m"), "RangeError"),
    ];
    for (number, (name, input, expected)) in cases.into_iter().enumerate() {
        steps.start(name, &number.to_string(), input).await?;
        let outcome = steps.outcome(name, &number.to_string()).await?.to_string();
        assert!(outcome.contains(expected), "{outcome}");
    }
    steps.node.check_no_panic()
}
