//! How often a failed step is retried, and how long it waits for its next attempt.

use super::journal::*;
use guest::retries::is_refusal;
use sdk::Backoff;
use sdk::prelude::*;
use std::time::Duration;

/// The most retries that a step can ask for.
const RETRIES_MAX: u32 = 20;
/// A back-off doubles up to this value or its first one, whichever is greater.
const BACKOFF_MAX: Duration = Duration::from_hours(1);
/// The outage that a step outlasts by default, and the retries that the default back-off needs for it.
const OUTAGE: Duration = Duration::from_hours(24);
const OUTAGE_RETRIES_MAX: u32 = 35;

/// Returns how long a step that has just failed waits for its next attempt.
pub(super) fn backoff(step: &StoredStep, now: Time) -> Duration {
    // A step is not repeated once its request ids may have expired, so a long wait leaves an hour for each retry.
    let retries_left = step.policy.most_retries() + 1 - step.failures;
    let time_left = now.until(step.started.unwrap_or(now).plus(REPEATABLE_FOR));
    let longest = time_left.saturating_sub(BACKOFF_MAX * retries_left).max(BACKOFF_MAX);
    step.policy.backoff().after(step.failures).min(longest)
}

impl Policy {
    /// Returns how many retries a step gets in total if its latest attempt has failed with `error`.
    pub fn retries_after(&self, error: &StepError) -> u32 {
        if is_refusal(error.code) { self.retries.min(RETRIES_MAX) } else { self.most_retries() }
    }

    fn most_retries(&self) -> u32 {
        let asked = self.retries.min(RETRIES_MAX);
        if !self.outlasts_outages {
            return asked;
        }
        self.backoff().retries_to_outlast(OUTAGE, OUTAGE_RETRIES_MAX).max(asked)
    }

    fn backoff(&self) -> Backoff {
        let first = Duration::try_from_secs_f64(self.backoff_seconds.max(0.0)).unwrap_or(Duration::MAX);
        Backoff::new(first, 2, first.max(BACKOFF_MAX))
    }

    /// Returns whether [`backoff`] shortens a wait even if the attempts take no time.
    pub fn is_shortened(&self) -> bool {
        self.backoff_seconds * f64::from(self.retries) + BACKOFF_MAX.as_secs_f64() > REPEATABLE_FOR.as_secs_f64()
    }
}

impl StoredStep {
    /// Returns whether the step has used up its short retries, and is retried in case there is an outage.
    fn keeps_failing(&self) -> bool {
        self.order == 0 && self.policy.outlasts_outages && self.failures > self.policy.retries
    }
}

impl Journal {
    /// Lets new code try the failing steps at once, unless their authors have chosen their retries.
    pub fn end_default_backoffs(&mut self) {
        for step in self.steps.values_mut() {
            if step.status == StepStatus::Retrying && step.policy.outlasts_outages {
                (step.status, step.due) = (StepStatus::Pending, None);
            }
        }
    }

    /// Describes the first step of a running run that keeps failing, or returns an empty text.
    pub fn failing(&self) -> String {
        let failing = self.steps.values().filter(|step| self.is_running() && step.keeps_failing());
        let Some(StoredStep { name, failures, error: Some(error), .. }) = failing.min_by_key(|step| step.position)
        else {
            return String::new();
        };
        cut(format!("the step {name:?} has failed {failures} times: {}", error.message))
    }
}
