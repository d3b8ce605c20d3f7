//! How long a failed step waits for its next attempt.

use super::journal::*;
use sdk::prelude::*;
use std::time::Duration;

pub const RETRIES_MAX: u32 = 20;
/// A back-off doubles up to this value or its first one, whichever is greater.
const BACKOFF_SECONDS_MAX: f64 = 3600.0;

/// Returns how long a step that has just failed waits for its next attempt.
pub(super) fn backoff(step: &StoredStep, now: Time) -> Duration {
    // A step is not repeated once its request ids may have expired, so a long wait leaves an hour for each retry.
    let retries_left = f64::from(step.policy.retries.min(RETRIES_MAX) + 1 - step.failures);
    let time_left = now.until(step.started.unwrap_or(now).plus(REPEATABLE_FOR)).as_secs_f64();
    let first = step.policy.backoff_seconds;
    let longest = first.min(time_left - retries_left * BACKOFF_SECONDS_MAX).max(BACKOFF_SECONDS_MAX);
    Duration::try_from_secs_f64((first * f64::from(1 << (step.failures - 1))).min(longest)).unwrap_or_default()
}

impl Policy {
    /// Returns whether [`backoff`] shortens a wait even if the attempts take no time.
    pub fn is_shortened(&self) -> bool {
        self.backoff_seconds * f64::from(self.retries) + BACKOFF_SECONDS_MAX > REPEATABLE_FOR.as_secs_f64()
    }
}
