//! The endpoints through which the `workflow` service manages and calls the classes of workflows.

use super::classes::{self, ClassRecord, is_workflow};
use super::deploy::{self, Kind};
use super::rows::{NESTING_MAX, is_too_deep};
use super::rows::{ROWS, STATE, split};
use super::workflow_engine::journal::{self, Journal, STEPS_MAX, StepStatus};
use super::workflow_engine::{messages, step};
use super::{inbox, runner, shared_read};
use crate::api::{runs::*, *};
use sdk::JobState;
use sdk::prelude::*;
use serde_json::json;
use wire::error::reasons::BAD_FIELD;

pub async fn prepare(cx: Cx, req: PrepareWorkflowsRequest) -> Result<Prepared> {
    Ok(Prepared { changes: deploy::prepare(&cx, &req.deploy, Kind::Workflow).await? })
}

pub fn list_classes() -> Listing<WorkflowsRequest, ClassRecord> {
    Listing::of(&classes::CLASS, |entity, record, _| is_workflow(entity).then_some(record.shown))
}

pub fn describe(view: &View, _: DescribeWorkflowRequest) -> Result<DescribeResponse> {
    classes::describe(view, DescribeRequest::default())
}

pub fn logs(view: &View, _: WorkflowLogsRequest) -> Result<LogsResponse> {
    classes::logs(view, LogsRequest::default())
}

pub fn delete_class(tx: &mut Tx, _: DeleteWorkflowRequest) -> Result<DeleteResponse> {
    classes::delete(tx, DeleteClassRequest::default())
}

pub async fn call(cx: Cx, req: CallRunRequest) -> Result<RunReply> {
    let CallRunRequest { name, id, method, signal, value, force, context, remedies } = req;
    let class = format!("{PREFIX}{name}");
    // Only starting a run needs the deployed workflow. An existing run can be cancelled or deleted without it.
    let loaded = if method == messages::START { Some(shared_read::load(&cx, &class).await?) } else { None };
    let args = Json(json!(messages::Args { signal, value, force, remedies, ..Default::default() }));
    if is_too_deep(&args.0) {
        let field = if method == messages::START { "input" } else { "value" };
        return Err(BAD_FIELD.refuse(format!("{field}: JSON may be nested at most {NESTING_MAX} levels deep")));
    }
    let reply = runner::call_as(&cx, loaded, CallRequest { class, key: id, method, args, context }, None).await?;
    journal::decode(reply.result)
}

/// Like [`inbox::read_turn`], but gives a run the time, and the large results that its messages refer to.
pub fn read_turn(view: &View, req: ReadTurnRequest) -> Result<NextTurn> {
    let mut next = inbox::read_turn(view, req)?;
    if is_workflow(&next.turn.class) {
        super::workflow_engine::results::resolve_messages(view, &mut next.turn.messages)?;
        next.now = Some(view.now());
    }
    Ok(next)
}

/// Like [`super::post::post`], but first prepares a run for its deletion.
pub fn post(tx: &mut Tx, req: PostRequest) -> Result<Posted> {
    if req.message.method == "delete" && is_workflow(split(tx.key()).0) {
        give_up_waiting_steps(tx)?;
    }
    super::post::post(tx, req)
}

/// Gives up the steps of a finished run whose jobs are waiting, so that the run can be deleted. The jobs of a full
/// account wait until it has freed space, so deleting must not depend on them.
fn give_up_waiting_steps(tx: &mut Tx) -> Result<()> {
    let rows = tx.scan(&ROWS).take(STEPS_MAX)?.into_iter().map(|(_, row)| row).collect();
    let journal = Journal::decode(StoredRun { state: tx.get_or_default(&STATE)?, rows })?;
    let Some(journal) = journal.filter(|journal| !journal.is_running()) else { return Ok(()) };
    for stored in journal.steps.into_values().filter(|stored| stored.status == StepStatus::Running) {
        if tx.job(&journal::job_name(&stored.attempt))? == Some(JobState::Waiting) {
            let end = EndStepRequest::default().entity(tx.key().into()).id(stored.attempt);
            step::end(tx, end.why("the run is being deleted".into()))?;
        }
    }
    Ok(())
}
