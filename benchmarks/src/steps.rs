//! Measures a workflow's empty step, and how the CPU time of a run grows with its steps. The time is that of the node and
//! its script engine together.

use crate::report::{Figure, figure, median};
use crate::stores::Commons;
use crate::{Bench, load};
use anyhow::{Result, ensure};
use serde_json::json;
use std::path::Path;
use std::time::Duration;

const PROJECT: &str = "workflows.count.file = 'count.js'";
const SOURCE: &str = "export const count = workflow(async (flow, steps) => {
  let sum = 0;
  for (let n = 0; n < steps; n++) sum += await flow.step(`step ${n}`, () => 1);
  return sum;
});";

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start(bench, binary, 1).await?;
    ours.push(bench, PROJECT, &[("count.js", SOURCE)]).await?;
    let client = ours.client(&ours.account_token).await?.with_deadline(Duration::from_secs(60));
    let node = &ours.called().process;
    let ms_per_run = async |steps: u32, runs: u32| {
        let (before, mut ids) = (node.cpu_time(), vec![]);
        for _ in 0..runs {
            let mut started = client.call_json("workflow", "Start", &json!({"name": "count", "input": steps})).await?;
            ids.push(started["id"].take());
            // `Status` reads every step, so polling it would add a cost that grows with the run.
            let newest = json!({"name": "count", "limit": 1});
            while client.call_json("workflow", "List", &newest).await?["runs"][0]["status"] == "running" {
                load::wait(Duration::from_millis(50)).await;
            }
        }
        let ms = node.cpu_ms_since(before);
        for id in ids {
            let run = client.call_json("workflow", "Status", &json!({"name": "count", "id": id})).await?;
            ensure!(run["result"] == steps, "the run is {}: {}", run["status"], run["error"]);
        }
        anyhow::Ok(ms / f64::from(runs))
    };
    ms_per_run(30, 1).await?;
    let (mut short, mut long, mut entries) = (vec![], vec![], vec![]);
    for _ in 0..bench.args.rounds {
        short.push(ms_per_run(30, 10).await?);
        let before = ours.log_entries().await?;
        long.push(ms_per_run(300, 1).await?);
        entries.push(ours.log_entries().await? - before);
    }
    let (short, long) = (median(short), median(long));
    let ratio = figure("steps", "× CPU time of a run of 300 steps, relative to one of 30", long / short);
    Ok(vec![
        Figure { target: Some((12.0, 10.0)), ..ratio },
        figure("step", "ms of CPU time for each step of a run of 300", long / 300.0),
        figure("step", "log entries for each of those steps", median(entries) / 300.0),
    ])
}
