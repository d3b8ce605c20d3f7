//! Shrinks a busy account's share of the node while a modest account is calling.
//!
//! An account has [`TURNS`] *turns*, and each of its commands, queries and gathers takes one while it runs. An account
//! that has recently run out of turns is *busy*, and every other account is *modest*. A call that finds no turn runs
//! without one, unless another account that is modest has called recently. It then waits for a turn, which keeps the
//! runtime's queues short for that account. Busy accounts do not wait for each other, because their equal windows
//! already share the node equally, and long queues make large batches.
//!
//! No call fails here, and none can deadlock: after [`WAIT_MAX`] a call runs without a turn. Handlers and streams take
//! no turn, because they may spend a long time waiting for a message, a provider or a function.

use super::lock;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};
use wire::Kind;

/// A quarter of the default window. Fewer turns shorten a modest account's wait, but cost the busy account more throughput.
pub(super) const TURNS: usize = 32;
/// The longest wait for a turn. It limits what a busy account loses when calls are slow because of disks or networks.
const WAIT_MAX: Duration = Duration::from_millis(20);
/// How long an account counts as calling after a call, and as busy after it ran out of turns.
const RECENT: Duration = Duration::from_millis(250);

/// The two modest accounts that called this node most recently, the latest first. Two entries are enough for any
/// account to find out whether a different account is calling.
#[derive(Default)]
pub(super) struct ModestCallers(Mutex<[Option<LastCall>; 2]>);

struct LastCall {
    account: Arc<str>,
    at: Instant,
}

impl ModestCallers {
    fn record(&self, account: &Arc<str>, now: Instant) {
        let [latest, previous] = &mut *lock(&self.0);
        match latest {
            Some(call) if call.account == *account => call.at = now,
            _ => *previous = latest.replace(LastCall { account: account.clone(), at: now }),
        }
    }

    fn has_other_than(&self, account: &Arc<str>, now: Instant) -> bool {
        lock(&self.0).iter().flatten().any(|call| call.account != *account && now < call.at + RECENT)
    }
}

/// Decides when the calls of one account give way to other accounts.
pub(super) struct Fairness {
    account: Arc<str>,
    modest: Arc<ModestCallers>,
    busy_until: Mutex<Instant>,
}

impl Fairness {
    pub fn new(account: Arc<str>, modest: Arc<ModestCallers>) -> Fairness {
        Fairness { account, modest, busy_until: Mutex::new(Instant::now()) }
    }

    /// Waits until a call may run. Returns the permit from `turns` that the call holds while it runs, if it got one.
    pub async fn admit(&self, turns: &Arc<Semaphore>, kind: Kind, deadline: Instant) -> Option<OwnedSemaphorePermit> {
        let now = Instant::now();
        let needs_turn = matches!(kind, Kind::Command | Kind::Query | Kind::Gather);
        let turn = if needs_turn { turns.clone().try_acquire_owned().ok() } else { None };
        if turn.is_some() || !needs_turn {
            if *lock(&self.busy_until) <= now {
                self.modest.record(&self.account, now);
            }
            return turn;
        }
        *lock(&self.busy_until) = now + RECENT;
        if !self.modest.has_other_than(&self.account, now) {
            return None;
        }
        // A call with a near deadline keeps half of its time for running.
        let wait = WAIT_MAX.min(deadline.saturating_duration_since(now) / 2);
        timeout(wait, turns.clone().acquire_owned()).await.ok()?.ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use std::pin::pin;
    use tokio::time::advance;

    struct Account {
        fairness: Fairness,
        turns: Arc<Semaphore>,
    }

    impl Account {
        async fn call(&self, kind: Kind) -> Option<OwnedSemaphorePermit> {
            self.fairness.admit(&self.turns, kind, Instant::now() + Duration::from_secs(30)).await
        }

        /// Starts a command for every turn.
        async fn fill(&self) -> Vec<OwnedSemaphorePermit> {
            let calls = futures::future::join_all((0..TURNS).map(|_| self.call(Kind::Command))).await;
            calls.into_iter().map(Option::unwrap).collect()
        }

        fn must_wait(&self, kind: Kind) -> bool {
            self.call(kind).now_or_never().is_none()
        }
    }

    fn two_accounts() -> [Account; 2] {
        let modest = Arc::new(ModestCallers::default());
        ["first", "second"].map(|name| Account {
            fairness: Fairness::new(name.into(), modest.clone()),
            turns: Arc::new(Semaphore::new(TURNS)),
        })
    }

    #[tokio::test(start_paused = true)]
    async fn a_busy_account_waits_only_while_a_modest_one_is_calling() {
        let [busy, modest] = two_accounts();
        let _running = busy.fill().await;
        assert!(!busy.must_wait(Kind::Command));
        assert!(!modest.must_wait(Kind::Handler));
        assert!(busy.must_wait(Kind::Command));
        assert!(!modest.must_wait(Kind::Command));
        advance(RECENT).await;
        assert!(!busy.must_wait(Kind::Command));
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_ends_passes_its_turn_to_the_call_that_has_waited_longest() {
        let [busy, modest] = two_accounts();
        modest.call(Kind::Query).await;
        let mut running = busy.fill().await;
        let (mut first, mut second) = (pin!(busy.call(Kind::Command)), pin!(busy.call(Kind::Query)));
        assert!(first.as_mut().now_or_never().is_none() && second.as_mut().now_or_never().is_none());
        running.pop();
        assert!(second.as_mut().now_or_never().is_none());
        drop(first.now_or_never().unwrap().unwrap());
        assert!(second.now_or_never().unwrap().is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_gets_no_turn_runs_after_a_short_wait_and_before_its_deadline() {
        let [busy, modest] = two_accounts();
        let _stuck = busy.fill().await;
        modest.call(Kind::Query).await;
        for (time_limit, wait) in [(100 * WAIT_MAX, WAIT_MAX), (WAIT_MAX, WAIT_MAX / 2)] {
            let began = Instant::now();
            assert!(busy.fairness.admit(&busy.turns, Kind::Command, began + time_limit).await.is_none());
            assert_eq!(began.elapsed(), wait);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn handlers_and_streams_neither_hold_a_turn_nor_wait_for_one() {
        let [busy, modest] = two_accounts();
        modest.call(Kind::Query).await;
        let kinds = [Kind::Handler, Kind::Stream, Kind::Local];
        for kind in kinds {
            assert!(busy.call(kind).await.is_none());
        }
        let _running = busy.fill().await;
        assert_eq!(kinds.map(|kind| busy.must_wait(kind)), [false; 3]);
        assert_eq!([Kind::Command, Kind::Query, Kind::Gather].map(|kind| busy.must_wait(kind)), [true; 3]);
    }

    #[tokio::test(start_paused = true)]
    async fn busy_accounts_do_not_wait_for_each_other_until_one_slows_down() {
        let [first, second] = two_accounts();
        let (_running, slowing) = (first.fill().await, second.fill().await);
        advance(RECENT).await;
        assert!(!first.must_wait(Kind::Command) && !second.must_wait(Kind::Command));
        drop(slowing);
        // A batch of the account's calls has just ended, but the account still counts as busy.
        second.call(Kind::Command).await;
        assert!(!first.must_wait(Kind::Command));
        advance(RECENT).await;
        second.call(Kind::Command).await;
        assert!(first.must_wait(Kind::Command));
    }
}
