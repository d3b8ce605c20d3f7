//! Checks durable jobs. Every acknowledged run reaches its external receiver at least once, whatever happens to its
//! node, and `cron` eventually records the result.

use super::{must_succeed, violation};
use crate::run::{Client, Run};
use services::cron::{RunsRequest, STILL_RUNNING, ScheduleRequest, TriggerRequest};
use std::time::Duration;

const CALLBACK: &str = "https://example.com/jobs";
const JOB: &str = "report";

pub async fn run(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    let job = ScheduleRequest {
        id: JOB.into(),
        name: JOB.into(),
        // This schedule is never due during a simulation.
        interval: "0 0 1 1 *".into(),
        callback: CALLBACK.into(),
        ..Default::default()
    };
    must_succeed("a job", client.call(job).await)?;
    let mut fired = Vec::new();
    while run.goes_on() {
        match client.call(TriggerRequest { id: JOB.into() }).await {
            Ok(begun) => fired.push(begun.fire.to_string()),
            Err(error) if error.is(&STILL_RUNNING) => {}
            Err(error) => return violation(format!("a run of the job was refused: {error}")),
        }
        run.pause(1_000).await;
    }
    while has_active_run(&client).await? {
        if run.leapt() {
            // The last run's next attempt may be a day away. Only one run is active at a time, so the earlier ones have
            // ended.
            fired.pop();
            break;
        }
        // tidy: sleep because a job that failed backs off before it is retried
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    let requests = run.outbound_requests();
    let was_received =
        |fire: &String| requests.iter().any(|call| call.url == CALLBACK && call.header("x-commons-fire") == fire);
    match fired.iter().find(|fire| !was_received(fire)) {
        Some(fire) => violation(format!("the run {fire} was acknowledged, but the callback never received it")),
        None => Ok(()),
    }
}

/// Returns whether a run of the job is still in progress.
async fn has_active_run(client: &Client) -> Result<bool, String> {
    let runs = must_succeed("the runs", client.call(RunsRequest { id: JOB.into() }).await)?.runs;
    match runs.iter().find(|run| run.status != "done" && run.status != "running") {
        Some(run) => violation(format!("a run ended as {} after {} calls: {}", run.status, run.attempts, run.error)),
        None => Ok(runs.iter().any(|run| run.status == "running")),
    }
}
