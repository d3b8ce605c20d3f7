//! How often a failed step is retried, and how long it waits for its next attempt.

use super::journal::*;
use guest::retries::is_refusal;
use sdk::prelude::*;
use std::time::Duration;

/// The most retries that a step can ask for.
const RETRIES_MAX: u32 = 20;
/// A back-off doubles up to this value or its first one, whichever is greater.
const BACKOFF_SECONDS_MAX: f64 = 3600.0;
/// The outage that a step outlasts by default, and the retries that the default back-off needs for it.
const OUTAGE_SECONDS: f64 = 86_400.0;
const OUTAGE_RETRIES_MAX: u32 = 35;

/// Returns how long a step that has just failed waits for its next attempt.
pub(super) fn backoff(step: &StoredStep, now: Time) -> Duration {
    // A step is not repeated once its request ids may have expired, so a long wait leaves an hour for each retry.
    let retries_left = f64::from(step.policy.most_retries() + 1 - step.failures);
    let time_left = now.until(step.started.unwrap_or(now).plus(REPEATABLE_FOR)).as_secs_f64();
    let longest = (time_left - retries_left * BACKOFF_SECONDS_MAX).max(BACKOFF_SECONDS_MAX);
    Duration::try_from_secs_f64(step.policy.seconds_after(step.failures).min(longest)).unwrap_or_default()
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
        let seconds_of = |retries: u32| (1..=retries).map(|failures| self.seconds_after(failures)).sum::<f64>();
        (asked..OUTAGE_RETRIES_MAX).find(|retries| seconds_of(*retries) >= OUTAGE_SECONDS).unwrap_or(OUTAGE_RETRIES_MAX)
    }

    fn seconds_after(&self, failures: u32) -> f64 {
        let first = self.backoff_seconds;
        (first * (1_u64 << (failures - 1)) as f64).min(first.max(BACKOFF_SECONDS_MAX))
    }

    /// Returns whether [`backoff`] shortens a wait even if the attempts take no time.
    pub fn is_shortened(&self) -> bool {
        self.backoff_seconds * f64::from(self.retries) + BACKOFF_SECONDS_MAX > REPEATABLE_FOR.as_secs_f64()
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
