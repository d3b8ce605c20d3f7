//! Moves runs to the version in use, and finds those that are on other versions.

use super::runs::{call_actor, fresh};
use crate::api::*;
use sdk::prelude::*;
use service_actor::runs::{self, CHECK_MOVE, MOVE, RunsRequest, RunsResponse, run_entity, workflow_entity};
use service_actor::{LoadRequest, StoreRequest};
use service_support_common::inner;

const UPGRADES_AT_ONCE: usize = 8;
const STRANDED_SHOWN: usize = 20;
/// A deploy looks for runs without a version in at most this many pages of 1,000.
const PAGES_MAX: usize = 20;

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

fn can_list(cx: &Cx) -> bool {
    // Gate: lists of pinned runs.
    cx.is_active(sdk::Format::V7)
}

/// Returns the versions to which runs are pinned.
pub async fn pinned(cx: &Cx, name: &str) -> Result<Vec<PinnedVersion>> {
    if !can_list(cx) {
        return Ok(vec![]);
    }
    Ok(inner::call(cx, runs::ReadPinsRequest::default().entity(workflow_entity(name))).await?.versions)
}

/// If a change turns pinning on, returns a warning about the runs whose versions have already been deleted.
pub async fn stranded_runs(cx: &Cx, name: &str, change: &StoreRequest) -> Result<Option<String>> {
    let pins = change.shape.is_pinned || change.settings.rules().pins_runs;
    let load = LoadRequest::default().entity(change.entity.clone());
    if !pins || change.revision.is_empty() || !can_list(cx) || call_actor(cx, name, load).await?.is_pinned {
        return Ok(None);
    }
    let describe = runs::DescribeWorkflowRequest::default().entity(change.entity.clone());
    let kept = call_actor(cx, name, describe).await?.versions;
    let mut request = unfinished(name).limit(1000);
    let mut ids = vec![];
    for _ in 0..PAGES_MAX {
        let page = inner::call(cx, request.clone()).await?;
        let stranded = page.runs.iter().filter(|run| kept.iter().all(|one| one.version != run.version));
        ids.extend(stranded.map(|run| run.id.clone()));
        request.cursor = page.cursor;
        if request.cursor.is_empty() {
            break;
        }
    }
    if ids.len() > STRANDED_SHOWN || !request.cursor.is_empty() {
        ids.truncate(STRANDED_SHOWN);
        ids.push("possibly others".into());
    }
    Ok((!ids.is_empty()).then(|| {
        format!(
            "these runs cannot keep their versions, which no longer exist: {}. `commons workflow upgrade {name} \
             --dry-run` shows whether the version in use fits them",
            ids.join(", ")
        )
    }))
}
