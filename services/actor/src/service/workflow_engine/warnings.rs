//! Problems that do not fail a run, such as failures that nothing awaits. They are logged, and shown in its status.

use super::journal::{Decision, Details, Journal, Kind, Status, StepStatus};
use guest::http::HttpResponse;
use sdk::prelude::*;
use std::collections::BTreeSet;

/// These limits fit the room that is left in a run's state, and in a row beside its result.
const WARNINGS_MAX: usize = 5;
const WARNING_BYTES_MAX: usize = 500;
const THROWN_BYTES_MAX: usize = 20 << 10;

pub(super) fn shortened(mut text: String) -> String {
    text.retain(|letter| letter == '\n' || !letter.is_control());
    text.truncate(text.floor_char_boundary(WARNING_BYTES_MAX));
    text
}

impl Details {
    pub fn unawaited(failure: String) -> Details {
        Details { unawaited: shortened(failure), ..Details::default() }
    }

    /// Reads the details in the response of an attempt.
    pub fn of(response: &HttpResponse) -> Details {
        #[derive(Deserialize)]
        struct Reported {
            details: Details,
            error: Option<serde::de::IgnoredAny>,
        }
        let Ok(Reported { details, error }) = serde_json::from_slice(&response.body.0) else {
            return Details::default();
        };
        let fits = error.is_some() && serde_json::json!(details.thrown).to_string().len() <= THROWN_BYTES_MAX;
        Details { thrown: if fits { details.thrown } else { String::new() }, ..Details::unawaited(details.unawaited) }
    }
}

impl Journal {
    pub fn record_details(&mut self, attempt: &str, details: Details) {
        let mut running = self.steps.values_mut().filter(|step| step.status == StepStatus::Running);
        if let Some(step) = running.find(|step| step.attempt == attempt) {
            let repeatable_until = details.repeatable_until.or(step.details.repeatable_until);
            let retries = step.details.retries.followed_by(details.retries);
            step.details = Details { repeatable_until, retries, ..details };
        }
    }

    /// Records the failures that a replay has left unawaited and its other warnings, and returns those that are new.
    pub fn record_warnings(&mut self, mut failures: Vec<String>, others: Vec<String>) -> Vec<String> {
        // The function may await a failure as soon as a parallel step has finished.
        if self.in_flight() > 0 && !failures.is_empty() {
            return vec![];
        }
        if !self.is_running() {
            let abandoned = self.steps.values().filter(|step| step.order == 0 && step.failures > 0);
            let errors = abandoned.filter_map(|step| Some((&step.name, &step.error.as_ref()?.message)));
            failures.extend(errors.map(|(name, message)| format!("the step {name:?} failed: {message}")));
        }
        let failures = failures.iter().map(|failure| format!("nothing has awaited this failure: {failure}"));
        let warnings = self.stopped_work().into_iter().chain(failures).chain(others).chain(self.unused_signals());
        let warnings = warnings.take(WARNINGS_MAX).map(shortened).collect();
        let before = std::mem::replace(&mut self.state.warnings, warnings);
        self.state.warnings.iter().filter(|warning| !before.contains(warning)).cloned().collect()
    }

    /// Names the work that a cancellation has kept from beginning. Only its author knows whether it was cleanup.
    fn stopped_work(&self) -> Option<String> {
        let work = self.steps.values().filter(|row| row.kind.has_effects() && row.decision == Decision::None);
        let work = work.filter(|row| row.attempts == 0);
        let names: Vec<_> =
            work.filter(|row| row.is_cancelled(&self.state)).map(|row| format!("{:?}", row.name)).collect();
        let advice = "If that was cleanup, such as a refund, do it by hand and give it the option cancellable: false";
        (!names.is_empty()).then(|| format!("the cancellation stopped {}. {advice}", names.join(", ")))
    }

    fn unused_signals(&self) -> Option<String> {
        if self.state.status != Status::Completed || self.state.signals.is_empty() {
            return None;
        }
        let names: BTreeSet<_> = self.state.signals.iter().map(|signal| format!("{:?}", signal.0)).collect();
        Some(format!("the run ended without using these signals: {}", Vec::from_iter(names).join(", ")))
    }

    pub fn warnings(&self) -> Vec<String> {
        let steps = self.steps.values().filter(|step| !step.details.unawaited.is_empty());
        let inside = steps.map(|step| match (&step.name, &step.details.unawaited) {
            (name, why) if step.kind == Kind::Child => {
                format!("the child {name:?} failed during the cancellation, and needs a retry of its own: {why}")
            }
            (name, why) => format!("the step {name:?} did not await this failure: {why}"),
        });
        let retried = self.steps.values().filter(|step| !step.details.retries.warning.is_empty()).take(WARNINGS_MAX);
        let inside =
            inside.chain(retried.map(|step| format!("in the step {:?}, {}", step.name, step.details.retries.warning)));
        let why = "all its retries must fit into six and a half days. For longer waits, use flow.sleep in a loop";
        let long = self.steps.values().filter(|step| step.policy.is_shortened()).take(WARNINGS_MAX);
        let backoffs = long.map(|step| format!("the back-off of the step {:?} is shortened, because {why}", step.name));
        self.state.warnings.iter().cloned().chain(inside).chain(backoffs).chain(self.abandoned_rows()).collect()
    }
}
