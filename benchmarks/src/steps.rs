//! Measures how the CPU time of a workflow's run grows with its steps, in the node and its script engine together.

use crate::machine::CpuTime;
use crate::report::{Figure, figure, median};
use crate::stores::Commons;
use crate::{Bench, load};
use anyhow::{Result, ensure};
use serde_json::json;
use std::path::Path;
use std::time::Duration;

const SOURCE: &str = "export const count = workflow(async (flow, steps) => {
  let sum = 0;
  for (let n = 0; n < steps; n++) sum += await flow.step(`step ${n}`, () => 1);
  return sum;
});";

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start(bench, binary, 1).await?;
    let client = ours.client(&ours.token).await?.with_deadline(Duration::from_secs(60));
    client.call_json("workflow", "Deploy", &json!({"source": SOURCE})).await?;
    let pids = ours.nodes[0].process.family();
    let ms_per_run = async |steps: u32, runs: u32| {
        let before = CpuTime::together(&pids);
        for _ in 0..runs {
            let started = client.call_json("workflow", "Start", &json!({"name": "count", "input": steps})).await?;
            // `Status` reads every step, so polling it would add a cost that grows with the run.
            let newest = json!({"name": "count", "limit": 1});
            while client.call_json("workflow", "List", &newest).await?["runs"][0]["status"] == "running" {
                load::wait(Duration::from_millis(50)).await;
            }
            let run = client.call_json("workflow", "Status", &json!({"name": "count", "id": started["id"]})).await?;
            ensure!(run["result"] == steps, "the run is {}: {}", run["status"], run["error"]);
        }
        anyhow::Ok(CpuTime::together(&pids).since(before).all().as_secs_f64() * 1e3 / f64::from(runs))
    };
    ms_per_run(30, 1).await?;
    let (mut short, mut long) = (vec![], vec![]);
    for _ in 0..bench.args.rounds {
        short.push(ms_per_run(30, 10).await?);
        long.push(ms_per_run(300, 1).await?);
    }
    let (short, long) = (median(short), median(long));
    let ratio = figure("steps", "× CPU time of a run of 300 steps, relative to one of 30", long / short);
    Ok(vec![
        Figure { target: Some((12.0, 10.0)), ..ratio },
        figure("step", "ms of CPU time for each step of a run of 300", long / 300.0),
    ])
}
