//! How often calls may be sent again to other nodes: a share of the calls there are, so that a failure is not made worse by
//! everybody asking again (LESSONS §5).

use rand::Rng;
use rand::rngs::StdRng;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// What each call adds: one more send for ten calls.
const EARNED_PER_CALL: f64 = 0.1;
/// What each second adds, so that a quiet node may try again too.
const EARNED_PER_SECOND: f64 = 20.0;
/// The most that can be saved up.
const BALANCE_MAX: f64 = 1000.0;
/// The first wait between tries; it doubles.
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

    /// There was a call.
    pub(super) fn earn(&self) {
        self.calls.fetch_add(1, Ordering::Relaxed);
    }

    /// May something be sent again?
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

    /// How long to wait before the `n`th round of tries, from 0: different for everybody who waits.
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
    fn sends_are_a_share_of_the_calls_and_a_floor() {
        let start = Instant::now();
        let budget = RetryBudget::new(start, StdRng::seed_from_u64(1));
        let spend = |at: Duration| (0..).take_while(|_| budget.spend(start + at)).count();
        assert_eq!(spend(Duration::ZERO), 100);
        (0..1000).for_each(|_| budget.earn());
        assert_eq!(spend(Duration::ZERO), 100);
        assert_eq!(spend(Duration::from_secs(1)), 20);
        assert_eq!(spend(Duration::from_secs(1 << 20)), 1000, "no more is saved up");
    }

    #[test]
    fn waits_grow_to_a_bound() {
        let budget = RetryBudget::new(Instant::now(), StdRng::seed_from_u64(1));
        assert!(budget.wait(0) <= WAIT_MIN && budget.wait(0) >= WAIT_MIN / 2);
        for n in [4, 5, 40, u32::MAX] {
            assert!(budget.wait(n) <= WAIT_MAX && budget.wait(n) >= WAIT_MIN);
        }
    }
}
