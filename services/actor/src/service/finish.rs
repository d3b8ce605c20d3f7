//! What a runner does once a turn has run: it commits the turn, writes its log and answers its callers.

use super::rows::{problem, split};
use super::script::Ran;
use super::{callers, classes};
use crate::api::*;
use sdk::prelude::*;
use service_support_common::inner;

/// Works like [`commit`], but commits a failure if the turn's output exceeds the limits of `ApplyRequest`.
pub async fn commit_or_fail(cx: &Cx, request: ApplyRequest, ran: Ran) -> Result<Applied> {
    match commit(cx, request.clone(), ran).await {
        Err(error) if [400, 413].contains(&error.code) => {
            // tidy: text because this only leaves out a position that the actor's caller does not know
            let output = Err(problem(LIMIT_EXCEEDED, error.detail.trim_start_matches("outcomes[0].")));
            commit(cx, request, Ran { output, logs: vec![] }).await
        }
        applied => applied,
    }
}

fn without_effects(outcome: &Outcome) -> Outcome {
    Outcome::default().id(outcome.id.clone()).result(outcome.result.clone()).error(outcome.error.clone())
}

/// Commits a turn. Unless it will be run again, this logs its lines and hands its results to this node's callers.
pub async fn commit(cx: &Cx, request: ApplyRequest, ran: Ran) -> Result<Applied> {
    let (entity, code, has_failed) = (request.entity.clone(), request.code.clone(), ran.output.is_err());
    let (request, logs) = ran.fill(request);
    let outcomes = request.outcomes.iter().map(without_effects).collect();
    let applied = inner::call(cx, request).await?;
    if applied.has_outcomes || applied.is_current && has_failed {
        log(cx, &entity, &code, logs).await;
    }
    if applied.has_outcomes {
        callers::hand_out(cx, entity, outcomes);
    }
    Ok(applied)
}

/// Writes the lines of a committed turn, which ran the revision `code` of its class.
pub async fn log(cx: &Cx, entity: &str, code: &str, mut lines: Vec<(String, String)>) {
    let (class, key) = split(entity);
    super::notices::drop_sent(cx, code, &mut lines);
    classes::log(cx, class, key, lines).await;
}
