//! The retry budget, which limits how often a node resends calls to other nodes.
//!
//! The limit is a share of the calls that the node receives, so that retries cannot multiply the load during a failure.

use rand::Rng;
use rand::rngs::StdRng;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Ten calls earn one retry.
const EARNED_PER_CALL: f64 = 0.1;
/// The budget also grows over time, so that a node with little traffic can still retry.
const EARNED_PER_SECOND: f64 = 20.0;
/// The most retries that can be saved up.
const BALANCE_MAX: f64 = 1000.0;
/// The initial and the maximum wait between retry rounds. The wait doubles with each round.
const WAIT_MIN: Duration = Duration::from_millis(10);
const WAIT_MAX: Duration = Duration::from_millis(200);

pub(super) struct RetryBudget {
    calls: AtomicU64,
    balance: Mutex<Balance>,
}

struct Balance {
    sends: f64,
    at: Instant,
    random: StdRng,
}

impl RetryBudget {
    pub(super) fn new(now: Instant, random: StdRng) -> RetryBudget {
        let balance = Balance { sends: BALANCE_MAX / 10.0, at: now, random };
        RetryBudget { calls: AtomicU64::new(0), balance: Mutex::new(balance) }
    }

    /// Records a call.
    pub(super) fn earn(&self) {
        self.calls.fetch_add(1, Ordering::Relaxed);
    }

    /// Pays for one retry, and returns `false` if the budget is empty.
    pub(super) fn spend(&self, now: Instant) -> bool {
        let mut balance = self.balance.lock().unwrap_or_else(PoisonError::into_inner);
        let earned = self.calls.swap(0, Ordering::Relaxed) as f64 * EARNED_PER_CALL;
        let since = now.saturating_duration_since(balance.at).as_secs_f64() * EARNED_PER_SECOND;
        (balance.sends, balance.at) = ((balance.sends + earned + since).min(BALANCE_MAX), now);
        let can_pay = balance.sends >= 1.0;
        if can_pay {
            balance.sends -= 1.0;
        }
        can_pay
    }

    /// The wait before round `n`, counted from 0. It is jittered, so that waiting calls do not retry together.
    pub(super) fn wait(&self, n: u32) -> Duration {
        let longest = WAIT_MIN.saturating_mul(1 << n.min(8)).min(WAIT_MAX);
        let mut balance = self.balance.lock().unwrap_or_else(PoisonError::into_inner);
        longest.mul_f64(balance.random.random_range(0.5..1.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::SeedableRng;

    #[test]
    fn the_budget_grows_with_calls_and_with_time_up_to_a_maximum() {
        let start = Instant::now();
        let budget = RetryBudget::new(start, StdRng::seed_from_u64(1));
        let spend = |at: Duration| (0..).take_while(|_| budget.spend(start + at)).count();
        assert_eq!(spend(Duration::ZERO), 100);
        (0..1000).for_each(|_| budget.earn());
        assert_eq!(spend(Duration::ZERO), 100);
        assert_eq!(spend(Duration::from_secs(1)), 20);
        assert_eq!(spend(Duration::from_secs(1 << 20)), 1000, "the budget must not grow beyond its maximum");
    }

    #[test]
    fn the_backoff_grows_up_to_a_maximum() {
        let budget = RetryBudget::new(Instant::now(), StdRng::seed_from_u64(1));
        assert!(budget.wait(0) <= WAIT_MIN && budget.wait(0) >= WAIT_MIN / 2);
        for n in [4, 5, 40, u32::MAX] {
            assert!(budget.wait(n) <= WAIT_MAX && budget.wait(n) >= WAIT_MIN);
        }
    }
}
