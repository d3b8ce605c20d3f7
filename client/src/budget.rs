//! The retry budget and the backoff between retries.
//!
//! The budget is a token bucket. A client may retry 10% of its calls, plus ten calls a second so that a client with
//! little traffic can still retry.

use rand::{Rng, TryRngCore, rngs::OsRng};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Each call earns a tenth of a retry.
const PER_CALL: f64 = 0.1;
/// The retries that a client earns each second, however few calls it makes.
const PER_SECOND: f64 = 10.0;
const HELD_MAX: f64 = 100.0;

const FIRST_WAIT: Duration = Duration::from_millis(20);
const LONGEST_WAIT: Duration = Duration::from_secs(1);

/// The retry budget. All calls of a client share it, so that retries do not overload a struggling cluster.
pub struct Budget {
    held: Mutex<(f64, Instant)>,
}

impl Budget {
    pub fn new() -> Budget {
        Budget { held: Mutex::new((HELD_MAX, Instant::now())) }
    }

    /// Adds the fraction of a retry that one call earns to the budget.
    pub fn earn(&self) {
        self.change(Instant::now(), |held| {
            *held = (*held + PER_CALL).min(HELD_MAX);
            true
        });
    }

    /// Takes one retry from the budget. Returns false if there is none.
    pub fn spend(&self) -> bool {
        self.spend_at(Instant::now())
    }

    fn spend_at(&self, now: Instant) -> bool {
        self.change(now, |held| {
            let enough = *held >= 1.0;
            if enough {
                *held -= 1.0;
            }
            enough
        })
    }

    fn change(&self, now: Instant, change: impl FnOnce(&mut f64) -> bool) -> bool {
        let mut state = self.held.lock().unwrap_or_else(PoisonError::into_inner);
        let (held, since) = &mut *state;
        let earned = now.saturating_duration_since(*since).as_secs_f64() * PER_SECOND;
        *held = (*held + earned).min(HELD_MAX);
        *since = now.max(*since);
        change(held)
    }
}

/// Returns the delay before retry `n`, counted from 0. The backoff doubles with each retry and has jitter, so that
/// clients do not retry in step. It is added to `asked`, the delay that the node requested.
pub fn wait(n: u32, asked: Duration) -> Duration {
    let most = FIRST_WAIT.saturating_mul(1 << n.min(10)).min(LONGEST_WAIT);
    asked + most.mul_f64(OsRng.unwrap_err().random_range(0.5..1.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_budget_allows_a_tenth_of_the_calls_plus_a_fixed_rate() {
        let budget = Budget::new();
        let now = Instant::now();
        assert_eq!((0..500).filter(|_| budget.spend_at(now)).count(), 100);
        (0..100).for_each(|_| {
            budget.change(now, |held| {
                *held += PER_CALL;
                true
            });
        });
        assert!((9..=10).contains(&(0..50).filter(|_| budget.spend_at(now)).count()));
        assert_eq!((0..50).filter(|_| budget.spend_at(now + Duration::from_secs(2))).count(), 20);
    }

    #[test]
    fn the_backoff_grows_and_includes_the_delay_that_the_node_requested() {
        assert!(wait(0, Duration::ZERO) < FIRST_WAIT);
        assert!((0..100).map(|n| wait(n, Duration::ZERO)).all(|wait| wait <= LONGEST_WAIT));
        assert!(wait(0, Duration::from_secs(2)) >= Duration::from_secs(2));
    }
}
