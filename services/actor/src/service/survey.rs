//! Counts stopped, failed and failing runs, and dead letters, for the node's metrics.

use super::rows::{ACTOR, DEAD_LETTERS};
use super::workflow_engine::RUN;
use crate::api::runs::NEEDS_REVIEW;
use sdk::prelude::*;
use sdk::survey::{Measure, Observation};

pub fn run(view: &View) -> Result<Option<Observation>> {
    let Some(run) = view.get(&RUN)?.filter(|run| run.status == "failed" || !run.failing.is_empty()) else {
        return Ok(None);
    };
    let measure = match run.reason.as_str() {
        NEEDS_REVIEW => Measure::StoppedRuns,
        _ if run.failing.is_empty() => Measure::FailedRuns,
        _ => Measure::RetryingRuns,
    };
    Ok(Some(measure.counted(format!("the workflow {:?}", run.name), 1, run.updated)))
}

pub fn dead_letters(view: &View) -> Result<Option<Observation>> {
    let Some((_, latest)) = view.scan(&DEAD_LETTERS).backwards().first()? else { return Ok(None) };
    let actor = view.get_or_default(&ACTOR)?.summary(view.key());
    let subject = format!("the class {:?}", actor.class);
    Ok(Some(Measure::ActorDeadLetters.counted(subject, actor.dead_letters.into(), latest.time)))
}
