//! Moves runs to the version in use, and finds those that are on other versions.

use super::runs::{call_actor, fresh};
use crate::api::*;
use sdk::prelude::*;
use service_actor::LoadRequest;
use service_actor::runs::{self, CHECK_MOVE, MOVE, RunsRequest, RunsResponse, run_entity, workflow_entity};
use service_support_common::inner;

const UPGRADES_AT_ONCE: usize = 8;

fn unfinished(name: &str) -> RunsRequest {
    RunsRequest::default().prefix(format!("{name}/")).status(runs::UNFINISHED.into())
}

pub async fn upgrade(cx: Cx, req: UpgradeRequest) -> Result<UpgradeResponse> {
    // A repeated call needs no stored replies, because it leaves the runs that have moved as they are.
    let cx = &fresh(&cx);
    let in_use =
        call_actor(cx, &req.name, LoadRequest::default().entity(workflow_entity(&req.name))).await?.class.version;
    let mut page = candidates(cx, &req, in_use).await?;
    page.runs.retain(|run| req.version == 0 || run.version == req.version);
    let method = if req.dry_run { CHECK_MOVE } else { MOVE };
    let message = runs::CallRunRequest::default().name(req.name).method(method.into()).force(req.force);
    let mut runs = vec![];
    for batch in page.runs.chunks(UPGRADES_AT_ONCE) {
        let messages: Vec<_> = batch.iter().map(|run| message.clone().id(run.id.clone())).collect();
        for (run, reply) in batch.iter().zip(cx.call_all(&messages).await) {
            let shown = UpgradedRun::default().id(run.id.clone());
            match reply {
                Ok(reply) => runs.push(shown.status(reply.status).version(in_use)),
                Err(error) if error.is(&UNSAFE_RETRY) || error.is(&INBOX_FULL) => {
                    runs.push(shown.status(run.status.clone()).version(run.version).error(error.detail));
                }
                Err(error) if req.id.is_empty() && (error.is(&RUN_FINISHED) || error.is(&RUN_NOT_FOUND)) => {}
                Err(error) => return Err(inner::as_own(error)),
            }
        }
    }
    Ok(UpgradeResponse { runs, cursor: page.cursor })
}

async fn candidates(cx: &Cx, req: &UpgradeRequest, in_use: i32) -> Result<RunsResponse> {
    if req.id.is_empty() {
        let mut page = inner::call(cx, unfinished(&req.name).limit(req.limit).cursor(req.cursor.clone())).await?;
        page.runs.retain(|run| run.version != in_use);
        return Ok(page);
    }
    let run = inner::call(cx, runs::ShowRunRequest::default().entity(run_entity(&req.name, &req.id))).await?;
    Ok(RunsResponse::default().runs(vec![Run::default().id(run.id).status(run.status).version(run.version)]))
}

/// Returns the versions to which runs are pinned.
pub async fn pinned(cx: &Cx, name: &str) -> Result<Vec<PinnedVersion>> {
    Ok(inner::call(cx, runs::ReadPinsRequest::default().entity(workflow_entity(name))).await?.versions)
}
