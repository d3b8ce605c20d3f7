//! The handlers for runs. Each passes its request on to the run's actor.

use crate::api::*;
use guest::code::digest;
use guest::directory::normal;
use guest::gateway::Context;
use sdk::prelude::*;
use service_actor::LoadRequest;
use service_actor::runs::{
    CallRunRequest, Remedies, RunReply, RunsRequest, ShowRunRequest, run_entity, workflow_entity,
};
use service_support_common::inner;

const STATUSES: [&str; 4] = ["running", "completed", "failed", "cancelled"];
/// How many runs `RetryAll` replays at a time.
const RETRIES_AT_ONCE: usize = 8;

fn message(name: String, id: String, method: &str, context: Context) -> CallRunRequest {
    CallRunRequest::default().name(name).id(id).method(method.into()).context(context)
}

async fn send(cx: &Cx, message: CallRunRequest) -> Result<RunReply> {
    call_actor(cx, &message.name.clone(), message).await
}

pub async fn start(cx: Cx, StartRequest { name, id, input, context }: StartRequest) -> Result<StartResponse> {
    let id = match (id.is_empty(), context.invoker().1) {
        (false, _) => id,
        (true, "") => sdk::hex(&cx.node_context().random::<16>()),
        // Derive the run's id from the request id, so that a retry reaches the same run (P12).
        (true, request_id) => {
            // Two installations may be called under one request id, and may pass the run's id to the same server.
            let account = cx.account();
            let installation = wire::installation::split(&account).map_or("", |(_, id)| id);
            digest(format!("{request_id}{installation}").as_bytes())[..32].into()
        }
    };
    let reply = send(&cx, message(name, id.clone(), "start", context).value(input)).await?;
    Ok(StartResponse { id, started: reply.started, status: reply.status })
}

pub async fn signal(cx: Cx, req: SignalRequest) -> Result<SignalResponse> {
    let message = message(req.name, req.id, "signal", req.context).signal(req.signal).value(req.value);
    send(&cx, message).await.map(|_| SignalResponse {})
}

pub async fn cancel(cx: Cx, req: CancelRequest) -> Result<CancelResponse> {
    let message = message(req.name, req.id, if req.undo { "undo" } else { "cancel" }, req.context);
    Ok(CancelResponse { status: inner::call(&cx, message).await?.status })
}

fn retry_method(upgrade: bool) -> &'static str {
    if upgrade { "upgrade" } else { "retry" }
}

pub async fn retry(cx: Cx, req: RetryRequest) -> Result<RetryResponse> {
    let remedies = Remedies::default().afresh(req.afresh).allow(req.allow).skip(req.skip);
    let message = message(req.name, req.id, retry_method(req.upgrade), req.context);
    let message = message.force(req.force).remedies(remedies);
    Ok(RetryResponse { status: inner::call(&cx, message).await?.status })
}

pub async fn retry_all(cx: Cx, req: RetryAllRequest) -> Result<RetryAllResponse> {
    // A repeated call finds other runs. It needs no stored replies, because it never forces a retry.
    let (cx, method) = (&fresh(&cx), retry_method(req.upgrade));
    call_actor(cx, &req.name, LoadRequest::default().entity(workflow_entity(&req.name))).await?;
    let failed = RunsRequest::default().prefix(req.name + "/").status("failed".into());
    let page = inner::call(cx, failed.limit(req.limit).cursor(req.cursor)).await?;
    let chosen = page.runs.into_iter().filter(|run| req.version == 0 || run.version == req.version);
    let (mut messages, mut runs) = (vec![], vec![]);
    for run in chosen {
        // The parent of a run that has stopped is still waiting for it.
        if run.parent.is_empty() || run.reason == NEEDS_REVIEW {
            messages.push(message(run.name, run.id, method, Context::default()));
        } else {
            let error = format!("its parent {} may have reacted to the failure, so retry the parent", run.parent);
            runs.push(RetriedRun { id: run.id, status: run.status, error });
        }
    }
    for batch in messages.chunks(RETRIES_AT_ONCE) {
        for (message, reply) in batch.iter().zip(cx.call_all(batch).await) {
            let run = RetriedRun::default().id(message.id.clone());
            match reply {
                Ok(reply) => runs.push(run.status(reply.status)),
                Err(error) if error.is(&UNSAFE_RETRY) => runs.push(run.status("failed".into()).error(error.detail)),
                Err(error) if error.is(&RUN_NOT_FAILED) || error.is(&RUN_NOT_FOUND) => {}
                Err(error) => return Err(inner::as_own(error)),
            }
        }
    }
    Ok(RetryAllResponse { runs, cursor: page.cursor })
}

pub async fn delete(cx: Cx, req: DeleteRequest) -> Result<DeleteResponse> {
    match inner::call(&cx, message(req.name, req.id, "delete", req.context)).await {
        Err(error) if !error.is(&RUN_NOT_FOUND) => Err(error),
        _ => Ok(DeleteResponse {}),
    }
}

pub async fn status(cx: Cx, req: StatusRequest) -> Result<StatusResponse> {
    inner::call(&cx, ShowRunRequest::default().entity(run_entity(&req.name, &req.id))).await
}

pub async fn list(cx: Cx, req: ListRequest) -> Result<ListResponse> {
    let status = normal(&req.status);
    if !status.is_empty() && !STATUSES.contains(&status.as_str()) {
        return Err(BAD_STATUS.because(format!("status: use one of {}", STATUSES.join(", "))));
    }
    let prefix = if req.name.is_empty() { req.name } else { req.name + "/" };
    let page = RunsRequest::default().prefix(prefix).status(status).limit(req.limit).cursor(req.cursor);
    let page = inner::call(&cx, page).await?;
    Ok(ListResponse { runs: page.runs, cursor: page.cursor })
}

/// Calls the `actor` service for the workflow `name`, and converts `CLASS_NOT_FOUND` into `WORKFLOW_NOT_FOUND`.
pub async fn call_actor<R: sdk::Request>(cx: &Cx, name: &str, request: R) -> Result<R::Response> {
    inner::call(cx, request).await.map_err(|error| match error.is(&service_actor::CLASS_NOT_FOUND) {
        true => WORKFLOW_NOT_FOUND.because(format!("the workflow {name} is not deployed")),
        false => error,
    })
}

/// Returns a context with a random request id, for calls that may differ between the attempts of a handler (P12).
pub fn fresh(cx: &Cx) -> Cx {
    cx.under(&format!(" attempt {}", sdk::hex(&cx.node_context().random::<16>())))
}
