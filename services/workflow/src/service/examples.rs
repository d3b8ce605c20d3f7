//! The examples of the `workflow` service. They run in this order.

use crate::api::*;
use guest::code::digest;
use sdk::{Json, Service, Time};
use serde_json::json;

pub const REVIEW: &str = "export const review = workflow(async (flow, { title }) => { \
    if (await flow.waitFor('approval') === 'no') throw 'rejected'; return title })";

pub fn add(service: Service) -> Service {
    let (name, first, second) = (|| "review".to_string(), || "post-1".to_string(), || "post-2".to_string());
    let (running, input) = (|| "running".to_string(), || Json(json!({"title": "Hello"})));
    let workflow = Workflow::default().name(name()).runtime("js".into()).version(1).timeout(30).memory(128);
    let workflow = workflow.digest(digest(REVIEW.as_bytes()));
    let start = |id| StartRequest::default().name(name()).id(id).input(input());
    let wait = Step::default().name("approval".into()).kind("signal".into()).status("waiting".into());
    let status = StatusResponse::default().name(name()).id(first()).status(running()).input(input()).version(1);
    let failed = Run::default().name(name()).id(first()).status("failed".into()).error("rejected".into()).version(1);
    service
        .example(
            "Deploy a workflow that may call no service",
            DeployRequest::default().source(REVIEW.into()).scopes(vec!["none".into()]),
            DeployResponse::default().workflows(vec![workflow.clone()]),
        )
        .example("Start a run", start(first()), StartResponse { id: first(), started: true, status: running() })
        .example(
            "Show what a run is waiting for",
            StatusRequest { name: name(), id: first() },
            status.steps(vec![wait.started(Some(Time(0)))]),
        )
        .example(
            "Send a signal to a run",
            SignalRequest::default().name(name()).id(first()).signal("approval".into()).value(Json(json!("no"))),
            SignalResponse {},
        )
        .example(
            "List the failed runs",
            ListRequest::default().name(name()).status("failed".into()),
            ListResponse::default().runs(vec![failed]),
        )
        .example(
            "Read the log",
            LogsRequest { name: name() },
            LogsResponse { logs: "1970-01-01T00:00:00Z error [post-1] the run failed: rejected\n".into() },
        )
        .example(
            "Retry a run whose code fails in the same way again",
            RetryRequest::default().name(name()).id(first()),
            RetryResponse { status: "failed".into() },
        )
        .example(
            "Retry the runs that failed with version 1",
            RetryAllRequest::default().name(name()).version(1),
            RetryAllResponse::default().runs(vec![RetriedRun::default().id(first()).status("failed".into())]),
        )
        .example(
            "Make sure that a run is on the version in use",
            UpgradeRequest::default().name(name()).id(first()),
            UpgradeResponse::default()
                .runs(vec![UpgradedRun::default().id(first()).status("failed".into()).version(1)]),
        )
        .example("Delete a finished run", DeleteRequest::default().name(name()).id(first()), DeleteResponse {})
        .example("Start another run", start(second()), StartResponse { id: second(), started: true, status: running() })
        .example(
            "Cancel it",
            CancelRequest::default().name(name()).id(second()),
            CancelResponse { status: "cancelled".into() },
        )
        .example(
            "Cancel a run, and let its code undo its steps",
            CancelRequest::default().name(name()).id(second()).undo(true),
            CancelResponse { status: "cancelled".into() },
        )
        .example(
            "List the workflows",
            WorkflowsRequest::default(),
            WorkflowsResponse::default().workflows(vec![workflow.clone()]),
        )
        .example(
            "Show a workflow",
            DescribeRequest { name: name() },
            DescribeResponse::default().workflow(workflow).source(REVIEW.into()),
        )
        .example("Check that no events wait for it", BacklogRequest { name: name() }, BacklogResponse::default())
        .example(
            "Go back to version 1",
            RollbackRequest::default().name(name()).version(1),
            RollbackResponse::default().version(1),
        )
        .example("Delete a workflow", DeleteWorkflowRequest { name: name() }, DeleteResponse {})
}
