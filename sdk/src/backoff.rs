//! Waits between attempts that grow with each failure.

use std::time::Duration;

/// A schedule of growing waits.
///
/// ```
/// use std::time::Duration;
///
/// let backoff = sdk::Backoff::new(Duration::from_secs(1), 4, Duration::from_secs(60));
/// assert_eq!([1, 2, 3, 4].map(|failures| backoff.after(failures).as_secs()), [1, 4, 16, 60]);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backoff {
    first: Duration,
    /// Each wait in percent of the one before.
    percent: u32,
    longest: Duration,
}

impl Backoff {
    /// Waits for `first`, and multiplies the wait by `factor` after each further failure, up to `longest`.
    pub const fn new(first: Duration, factor: u32, longest: Duration) -> Backoff {
        Backoff { first, percent: factor.saturating_mul(100), longest }
    }

    /// Waits for `first`, and a tenth longer after each further failure. It notices the end of a short outage early.
    pub const fn gradual(first: Duration) -> Backoff {
        Backoff { first, percent: 110, longest: Duration::MAX }
    }

    /// Returns the waits in their order. They never end.
    pub fn waits(self) -> impl Iterator<Item = Duration> {
        let next = move |wait: &Duration| Some((wait.saturating_mul(self.percent) / 100).min(self.longest));
        std::iter::successors(Some(self.first.min(self.longest)), next)
    }

    /// Returns the wait that follows the failure with this number. The first failure has the number 1.
    pub fn after(self, failures: u32) -> Duration {
        self.waits().nth(failures.saturating_sub(1) as usize).unwrap_or(self.longest)
    }

    /// Returns how many retries it takes until their waits add up to `outage`, but at most `most`.
    pub fn retries_to_outlast(self, outage: Duration, most: u32) -> u32 {
        let mut waited = Duration::ZERO;
        for (retries, wait) in (0..most).zip(self.waits()) {
            if waited >= outage {
                return retries;
            }
            waited = waited.saturating_add(wait);
        }
        most
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn waits_neither_overflow_nor_grow_from_zero() {
        assert!(Backoff::new(SECOND, 4, Duration::MAX).after(1000) > Duration::from_secs(u32::MAX.into()));
        assert_eq!(Backoff::new(Duration::ZERO, 4, SECOND).after(1000), Duration::ZERO);
        assert_eq!(Backoff::gradual(SECOND).after(3), Duration::from_millis(1210));
    }

    #[test]
    fn the_retries_for_an_outage_are_the_fewest_that_cover_it() {
        let backoff = Backoff::new(SECOND, 2, SECOND * 60);
        assert_eq!([0, 1, 7, 8].map(|seconds| backoff.retries_to_outlast(SECOND * seconds, 10)), [0, 1, 3, 4]);
        assert_eq!(backoff.retries_to_outlast(Duration::MAX, 10), 10);
    }
}
