//! What a node has counted of an account's quotas. `quota` admits calls against these counts.

use super::api::Quota;
use super::private::LeaseRequest;
use super::refusals::{too_many, unverified};
use super::window::Window;
use super::{ask, lock};
use actors::call::Dispatch;
use actors::fairness::{Activity, Turns};
use actors::lookup::LookupMap;
use std::sync::atomic::AtomicI64;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::time::timeout_at;
use wire::Error;

/// The state of one account's quotas on this node.
pub struct Quotas {
    /// The name that identifies the rate-limit buckets of these quotas in the registry.
    pub(super) lane: &'static str,
    pub(super) window: Window,
    /// A separate window for calls of `account`, so that slow calls of other services do not delay them.
    pub(super) registry_window: Window,
    /// A separate window for the calls of actors' workers, because calls that wait for a worker may fill the main
    /// window.
    pub(super) worker_window: Window,
    /// A smaller limit on concurrent calls, which applies while this account is busy and another account's calls are
    /// slow. Its permits are called turns (see [`actors::fairness`]).
    pub(super) turns: Arc<Turns>,
    /// The budget of each service.
    budgets: Mutex<LookupMap<&'static str, Arc<Budget>>>,
    /// The budget of all services together, whose quota has an empty name.
    total: Arc<Budget>,
}

impl Quotas {
    pub fn new(lane: &'static str, activity: &Arc<Activity>) -> Quotas {
        let turns = Turns::new(activity.clone());
        let [window, registry_window, worker_window]: [Window; 3] = Default::default();
        Quotas { lane, window, registry_window, worker_window, turns, budgets: Mutex::default(), total: Arc::default() }
    }

    pub(super) fn budget(&self, name: &'static str) -> Arc<Budget> {
        if name.is_empty() { self.total.clone() } else { lock(&self.budgets).entry(name).or_default().clone() }
    }
}

#[derive(Default)]
pub(super) struct Budget {
    pub(super) in_flight: AtomicI64,
    /// The calls that this node has reserved from the account's rate limit. The lock is held while the next batch is
    /// requested, so that one call makes the request for all waiting calls.
    leased: tokio::sync::Mutex<Leased>,
}

#[derive(Default)]
struct Leased {
    /// The rate limit under which these calls were leased.
    rate: i64,
    calls: i64,
    next: Option<Instant>,
}

impl Budget {
    pub(super) async fn spend(
        &self,
        inside: &dyn Dispatch,
        account: &str,
        lane: &str,
        quota: &Quota,
        deadline: Instant,
    ) -> Result<(), Error> {
        let rate = quota.calls_per_second;
        let mut leased = timeout_at(deadline.into(), self.leased.lock()).await.map_err(|_| unverified())?;
        if leased.rate != rate || (leased.calls == 0 && leased.next <= Some(Instant::now())) {
            let request = LeaseRequest {
                account: account.to_string(),
                bucket: format!("{lane}/{}", quota.service),
                calls_per_second: rate,
            };
            let told = ask(inside, &request, deadline).await.map_err(|_| unverified())?;
            *leased = Leased {
                rate,
                calls: told.calls,
                next: Some(Instant::now() + Duration::from_millis(told.wait_ms.into())),
            };
        }
        leased.spend(Instant::now())
    }
}

impl Leased {
    /// Uses up one leased call. An account at its rate limit spreads each batch of leased calls evenly until the next
    /// batch is due, because a burst would delay all other accounts.
    fn spend(&mut self, now: Instant) -> Result<(), Error> {
        let wait_ms = self.next.map_or(0, |next| next.saturating_duration_since(now).as_millis() as u32);
        if self.calls == 0 || self.calls < self.rate.saturating_mul(wait_ms.into()) / 1000 {
            return Err(too_many(format!("the account may make {} calls a second", self.rate), wait_ms + 1));
        }
        self.calls -= 1;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leased_calls_are_spread_evenly_until_the_next_batch_is_due() {
        let began = Instant::now();
        let at = |ms| began + Duration::from_millis(ms);
        let mut leased = Leased { rate: 1000, calls: 100, next: Some(at(100)) };
        let spent = [0, 10, 60, 100].map(|ms| std::iter::from_fn(|| leased.spend(at(ms)).ok()).count());
        assert_eq!(spent, [1, 10, 50, 39]);
    }
}
