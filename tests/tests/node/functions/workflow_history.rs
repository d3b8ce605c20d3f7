//! Tests that a run's history keeps its meaning across deploys and checkpoints, and that no signal or error gets lost.

use super::*;

const SOURCE: &str = include_str!("workflow_history.js");

struct Run<'a> {
    node: &'a Node,
    name: &'a str,
    id: &'a str,
}

async fn deploy(node: &Node, source: &str) -> Result<()> {
    node.caller().call_compiled("/v1/workflow/Deploy", json!({ "source": source })).await?.done().map(drop)
}

impl<'a> Run<'a> {
    async fn start(node: &'a Node, name: &'a str, id: &'a str) -> Result<Run<'a>> {
        let run = Run { node, name, id };
        run.call("Start", json!({})).await?;
        Ok(run)
    }

    async fn call(&self, endpoint: &str, mut body: Value) -> Result<Value> {
        (body["name"], body["id"]) = (json!(self.name), json!(self.id));
        self.node.caller().call(&format!("/v1/workflow/{endpoint}"), &body).await?.done()
    }

    async fn signal(&self, signals: &[&str]) -> Result<()> {
        for signal in signals {
            self.call("Signal", json!({ "signal": signal, "value": signal })).await?;
        }
        Ok(())
    }

    /// Waits until the run has a step of this name, or has ended.
    async fn reach(&self, name: &str) -> Result<Value> {
        wait::until(self.name, TIMEOUT, || async {
            let run = self.call("Status", json!({})).await?;
            let has_step = run["steps"].as_array().into_iter().flatten().any(|step| step["name"] == name);
            Ok((has_step || run["status"] != "running").then_some(run))
        })
        .await
    }

    async fn completed(&self) -> Result<Value> {
        let run = self.reach("").await?;
        assert_eq!(run["status"], "completed", "{run}");
        Ok(run)
    }
}

#[test]
fn steps_that_are_inserted_or_removed_at_random_change_no_decision() -> Result<()> {
    let script =
        std::path::Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("tests/node/functions/insertions.mjs");
    let output = std::process::Command::new("node").arg(script).output().context("cannot run Node.js")?;
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

#[tokio::test]
async fn a_deploy_changes_no_time_winner_random_number_or_sleep_of_the_past() -> Result<()> {
    let node = node().await?;
    deploy(&node, SOURCE).await?;
    let run = Run::start(&node, "decisions", "a").await?;
    run.reach("shipped").await?;
    run.signal(&["shipped", "late"]).await?;
    run.reach("end").await?;
    deploy(&node, &SOURCE.replace("IS_NEW = false", "IS_NEW = true")).await?;
    run.signal(&["end"]).await?;
    let ended = run.completed().await?;
    assert_eq!(ended["result"][0], ended["result"][1]);
    assert_eq!(ended["result"][0][2], "paid");
    assert_eq!(ended["steps"].to_string().matches("added ").count(), 2, "{ended}");
    node.check_no_panic()
}

#[tokio::test]
async fn checkpoints_give_the_results_of_replays_from_the_top() -> Result<()> {
    let node = node().await?;
    // A script whose top level draws a random number gets no checkpoints.
    for (top, ids) in [("", &["a", "b"][..]), ("Math.random();", &["c"][..])] {
        deploy(&node, &format!("{top}{SOURCE}")).await?;
        for run in futures::future::try_join_all(ids.iter().map(|id| Run::start(&node, "variables", id))).await? {
            assert_eq!(run.completed().await?["result"], json!([[vec![100; 18], 118, 18, 1 << 20], true]));
        }
    }
    node.check_no_panic()
}

#[tokio::test]
async fn lost_waits_take_no_signals_and_failures_are_reported_in_full() -> Result<()> {
    let node = node().await?;
    deploy(&node, SOURCE).await?;
    let run = Run::start(&node, "losers", "a").await?;
    run.reach("end").await?;
    run.signal(&["plain", "mapped", "again", "inner", "end"]).await?;
    let ended = run.completed().await?;
    assert_eq!(ended["result"], json!(["plain", "mapped", "again"]));
    assert!(ended["warnings"].to_string().contains("went to an async function that had lost a race"), "{ended}");

    assert_eq!(Run::start(&node, "oversized", "a").await?.completed().await?["result"], json!([500, "step_failed"]));
    let ended = Run::start(&node, "errors", "a").await?.completed().await?;
    let caught = json!(["StepError", "card_declined", {"last": 4242}, "CardError", "declined", "RangeError: limit"]);
    assert_eq!(ended["result"], caught);
    let warnings: Vec<String> = serde_json::from_value(ended["warnings"].clone())?;
    assert_eq!(warnings.len(), 3, "{warnings:?}");
    for (warning, part) in warnings.iter().zip(["forgotten failure", "last failure", "\"each\" did not await"]) {
        assert!(warning.contains(part), "{warnings:?}");
    }
    wait::until("the warnings in the log", TIMEOUT, || async {
        let logs = node.caller().call("/v1/workflow/Logs", &json!({ "name": "errors" })).await?.done()?;
        Ok((logs.to_string().matches("nothing has awaited").count() == 2).then_some(()))
    })
    .await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_removed_sleep_keeps_its_time() -> Result<()> {
    let node = node().await?;
    deploy(&node, SOURCE).await?;
    let run = Run::start(&node, "removal", "a").await?;
    run.reach("end").await?;
    deploy(&node, &SOURCE.replace("IS_NEW = false", "IS_NEW = true")).await?;
    run.signal(&["end"]).await?;
    let ended = run.completed().await?;
    assert!(ended["result"] == "refund" && !ended["steps"].to_string().contains("ship"), "{ended}");
    node.check_no_panic()
}

#[tokio::test]
async fn a_cancellation_spares_the_catch_of_an_error_that_the_code_has_thrown() -> Result<()> {
    let node = node().await?;
    deploy(&node, SOURCE).await?;
    let run = Run::start(&node, "rejection", "a").await?;
    // On a slow machine the run may have ended, and then refuses the cancellation.
    let cancelled = run.call("Cancel", json!({ "undo": true })).await;
    let ended = run.reach("").await?;
    assert_eq!(
        json!([ended["status"], ended["steps"][1]["status"]]),
        json!(["failed", "completed"]),
        "{ended} {cancelled:?}"
    );
    node.check_no_panic()
}

#[tokio::test]
async fn a_script_whose_top_level_logs_gets_checkpoints() -> Result<()> {
    let node = node().await?;
    let source = "console.log('top level'); export const long = workflow(async (flow) => {
        for (let n = 0; n < 30; n++) await flow.step(`${n}`, () => {});
    });";
    deploy(&node, source).await?;
    Run::start(&node, "long", "a").await?.completed().await?;
    let logs = node.caller().call("/v1/workflow/Logs", &json!({ "name": "long" })).await?.done()?;
    assert!((1..30).contains(&logs.to_string().matches("top level").count()), "{logs}");
    node.check_no_panic()
}
