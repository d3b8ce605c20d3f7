//! Tests that a run's history keeps its meaning across checkpoints, and that no error gets lost.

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

#[tokio::test]
async fn checkpoints_give_the_results_of_replays_from_the_top() -> Result<()> {
    let node = node().await?;
    // A workflow that reads the real clock outside its steps gets no checkpoints.
    for (first, ids) in [("", &["a", "b"][..]), ("performance.now();", &["c"][..])] {
        deploy(&node, &SOURCE.replace("const seen = [];", &format!("{first} const seen = [];"))).await?;
        for run in futures::future::try_join_all(ids.iter().map(|id| Run::start(&node, "variables", id))).await? {
            assert_eq!(run.completed().await?["result"], json!([[vec![100; 18], 118, 18, 1 << 20], true]));
        }
    }
    node.check_no_panic()
}

#[tokio::test]
async fn failures_are_reported_in_full() -> Result<()> {
    let node = node().await?;
    deploy(&node, SOURCE).await?;
    let ended = Run::start(&node, "errors", "a").await?.completed().await?;
    let caught = json!(["StepError", "card_declined", {"last": 4242}, "CardError", "declined", "RangeError: limit"]);
    assert_eq!(json!([ended["result"], ended["warnings"]]), json!([caught, []]));

    let run = Run::start(&node, "forgetful", "a").await?;
    wait::until("the warning in the log", TIMEOUT, || async {
        let logs = node.caller().call("/v1/workflow/Logs", &json!({ "name": "forgetful" })).await?.done()?;
        Ok((logs.to_string().matches("nothing has awaited").count() == 1).then_some(()))
    })
    .await?;
    assert!(run.reach("end").await?["warnings"].to_string().contains("forgotten failure"));
    run.signal(&["end"]).await?;
    let ended = run.reach("").await?;
    assert!(ended["status"] == "failed" && ended["error"].to_string().contains("forgotten failure"), "{ended}");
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
