//! Checks *migrated* runs, which began under rules that a migration has replaced, and stops those that do not fit.
//!
//! The migration runs no script, and only asks for the check. The run's next turn replays a copy of its history and
//! starts nothing. If the history fits, the run is pinned and goes on. Otherwise, or when it later breaks a rule that
//! its author may not have known, it *stops*. A stopped run is shown as failed, but none of its work has failed: its
//! code and its parent learn nothing, and it keeps everything until its owner retries or cancels it.

use super::journal::*;
use super::moves::Mover;
use super::versions::{self, Move};
use super::{cache, name_and_id};
use crate::api::Loaded;
use crate::api::runs::*;
use crate::service::classes;
use futures::future::try_join_all;
use sdk::migration::{Finding, ReviewResponse};
use sdk::prelude::*;
use std::time::Duration;

/// The reasons with which the stricter checks of requests and retries refuse what a migrated step could once do.
const STRICTER_REASONS: [&str; 9] = [
    "bad_field",
    "bad_id",
    "bad_query",
    "bad_table",
    "missing_path",
    "protected_field",
    "unknown_field",
    "unsafe_retry",
    "weak_password",
];
/// A page of a prediction has this many runs, so that it ends well within the time of a call.
const PAGE_RUNS: i64 = 32;
const CHECKS_AT_ONCE: usize = 4;
/// How often a prediction waits for an engine that is busy or is still compiling, and for how long.
const BUSY_RETRIES: usize = 100;
const BUSY_WAIT: Duration = Duration::from_millis(100);

impl State {
    pub fn is_migrated(&self) -> bool {
        self.review != Review::None
    }
}

impl StoredStep {
    /// Returns whether a stricter rule may have failed the step of a migrated run, whose code has not seen that yet.
    pub(super) fn needs_review(&self, state: &State) -> bool {
        let is_stricter = self.error.as_ref().is_some_and(|error| STRICTER_REASONS.contains(&error.reason.as_str()));
        state.is_migrated() && self.kind == Kind::Step && Some(self.order) > state.replayed && is_stricter
    }
}

impl Journal {
    pub fn awaits_check(&self) -> bool {
        self.is_running() && self.state.review == Review::Requested
    }

    pub fn is_stopped(&self) -> bool {
        self.state.status == Status::Failed && self.state.review == Review::Stopped
    }

    /// Returns whether the run is running or has stopped.
    pub fn is_unfinished(&self) -> bool {
        self.is_running() || self.is_stopped()
    }

    /// Stops the run. `step` names the failed step that a retry must repeat, if there is one.
    pub(super) fn stop_for_review(&mut self, why: &str, step: String) {
        self.state.review = Review::Stopped;
        self.state.error = cut(format!("{NEEDS_REVIEW}: {why}"));
        self.state.failed_step = cut(step);
        self.end(Status::Failed);
    }
}

/// Checks a run that awaits it, and pins or stops it. `in_use` is the workflow's class, unless it has been deleted.
pub async fn check(
    cx: &Cx,
    in_use: Option<&Loaded>,
    entity: &str,
    journal: &mut Journal,
    logs: &mut Vec<(String, String)>,
) -> Result<()> {
    let mut objection = Some(journal.state.doubt.clone()).filter(|doubt| !doubt.is_empty());
    if let Some(in_use) = in_use.filter(|_| objection.is_none()) {
        let target = target(cx, in_use, &journal.state).await?;
        let planned = judge(Mover { cx, entity, in_use: &target }, journal).await?;
        if planned.objection.is_none() {
            journal.move_to(&planned);
            journal.state.review = Review::Passed;
        }
        objection = planned.objection;
    }
    if let Some(why) = objection {
        journal.stop_for_review(&why, String::new());
        logs.push(("error".into(), format!("the run failed: {}", journal.state.error)));
    }
    Ok(())
}

/// Returns the version to which a run is pinned, or else the one in use, which it would have followed.
async fn target(cx: &Cx, in_use: &Loaded, state: &State) -> Result<Loaded> {
    let Some((mut own, pin)) = versions::pinned(cx, in_use, state).await?.zip(state.pin) else {
        return Ok(in_use.clone());
    };
    own.class.version = pin.version;
    Ok(own)
}

async fn judge<'a>(mover: Mover<'a>, journal: &Journal) -> Result<Move<'a>> {
    let replayed = mover.replay(journal).await?;
    let mut planned = mover.judge(journal, &replayed);
    if let Some(error) = replayed.error().filter(|_| replayed.end.as_ref().is_some_and(|end| end.breaks_rule)) {
        planned.objection.get_or_insert_with(|| mover.about(format!("breaks a rule: {error}")));
    }
    Ok(planned)
}

/// Makes the checks of a page of the account's runs without storing anything, and names the runs that would stop.
pub async fn predict(cx: Cx, ReviewRunsRequest { cursor }: ReviewRunsRequest) -> Result<ReviewResponse> {
    let page = cx.call(RunsRequest::default().status(word(Status::Running)).limit(PAGE_RUNS).cursor(cursor)).await?;
    let mut findings = vec![];
    for runs in page.runs.chunks(CHECKS_AT_ONCE) {
        let checks: Vec<_> = runs.iter().map(|run| predict_one(&cx, run_entity(&run.name, &run.id))).collect();
        findings.extend(try_join_all(checks).await?.into_iter().flatten());
    }
    Ok(ReviewResponse { findings, cursor: page.cursor })
}

async fn predict_one(cx: &Cx, entity: String) -> Result<Option<Finding>> {
    // The migration itself reports the runs that it has doubts about.
    let is_open = |journal: &Journal| journal.awaits_check() && journal.state.doubt.is_empty();
    let Some(journal) = cache::read(cx, &entity).await?.filter(is_open) else { return Ok(None) };
    let name = name_and_id(&entity).0;
    let Some(in_use) = classes::find(cx, &format!("{PREFIX}{name}")).await? else { return Ok(None) };
    let target = target(cx, &in_use, &journal.state).await?;
    let mover = Mover { cx, entity: &entity, in_use: &target };
    let mut judged = judge(mover, &journal).await;
    for _ in 0..BUSY_RETRIES {
        if !judged.as_ref().is_err_and(|error| [429, 503].contains(&error.code)) {
            break;
        }
        cx.sleep(BUSY_WAIT).await;
        judged = judge(mover, &journal).await;
    }
    Ok(judged?.objection.map(|why| Finding::new(Finding::STOPPED, describe_stop(&entity, &why))))
}

/// Returns the line of a migration's report for a run that stops.
pub fn describe_stop(entity: &str, why: &str) -> String {
    let (name, id) = name_and_id(entity);
    format!(
        "The run {id:?} of the workflow {name} stops with {NEEDS_REVIEW}, because {why}. Deploy code that fits its \
         history and retry it, or cancel it. If no code can fit, check what the run has done, and retry it with force."
    )
}
