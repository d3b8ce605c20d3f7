//! Shrinks a busy account's share of the node while the calls of a lightly loaded account are slow.
//!
//! An account has [`TURNS`] permits, called *turns*. Each of its commands, queries and gathers takes one while it runs,
//! including those that its handlers make. An account that has recently run out of turns is *busy*, and every other
//! account is *modest*. A call that finds no turn runs without one, unless a modest account is *delayed*: it has called
//! recently, and one of its recent calls was slow. The call then waits for a turn, which keeps the runtime's queues
//! short for that account. Busy accounts do not wait for each other, because their equal limits on concurrent calls
//! already divide the node equally, and long queues make large batches.
//!
//! No call fails here, and none can deadlock: after [`WAIT_MAX`] a call runs without a turn. Handlers and streams take
//! no turn themselves, because they may spend a long time waiting for a message, a provider or a function.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};
use wire::Kind;

/// The number of permits ("turns") of an account, which is a quarter of its default limit on concurrent calls. Fewer
/// permits shorten the wait of a lightly loaded account, but cost a busy account more throughput.
pub const TURNS: usize = 32;
/// A call that holds its permit for this long is slow. The threshold is fixed, because an account that calls only
/// during overload has no normal latency to compare with. On a cluster where every write takes this long, busy accounts
/// yield to every lightly loaded account that writes.
pub const SLOW: Duration = Duration::from_millis(5);
/// The longest wait for a permit. It limits the throughput that a busy account loses when the real cause of slow calls
/// is a disk or the network.
pub const WAIT_MAX: Duration = Duration::from_millis(20);
/// How long an account counts as active after a call, and as busy after it ran out of turns.
const RECENT: Duration = Duration::from_millis(250);
/// How long busy accounts keep yielding to an account that had one slow call. That account's later calls may be fast
/// only because the busy accounts are yielding.
const PROTECTED: Duration = Duration::from_secs(1);

/// The two most recent callers, the latest first, among the lightly loaded accounts that are *delayed* (had a slow
/// call). Two entries are enough for any account to find out whether a different account is delayed.
#[derive(Default)]
pub struct DelayedAccounts(Mutex<[Option<LastCall>; 2]>);

struct LastCall {
    account: Arc<str>,
    at: Instant,
}

impl DelayedAccounts {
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

/// What a node knows about the recent calls of one account.
pub struct Activity {
    account: Arc<str>,
    delayed: Arc<DelayedAccounts>,
    until: Mutex<Until>,
}

struct Until {
    busy: Instant,
    protected: Instant,
}

impl Activity {
    pub fn new(account: Arc<str>, delayed: Arc<DelayedAccounts>) -> Arc<Activity> {
        let now = Instant::now();
        Arc::new(Activity { account, delayed, until: Mutex::new(Until { busy: now, protected: now }) })
    }

    fn record_call(&self, began: Instant) {
        let (now, mut until) = (Instant::now(), lock(&self.until));
        if now < until.busy {
            return;
        }
        if now - began >= SLOW {
            until.protected = now + PROTECTED;
        }
        if now < until.protected {
            self.delayed.record(&self.account, now);
        }
    }
}

/// The permits for concurrent calls that one kind of an account's callers share, such as its tokens or its end users.
pub struct Turns {
    activity: Arc<Activity>,
    free: Semaphore,
}

/// The permit that a call holds while it runs.
pub struct Turn {
    turns: Arc<Turns>,
    began: Instant,
}

impl Turns {
    pub fn new(activity: Arc<Activity>) -> Arc<Turns> {
        Arc::new(Turns { activity, free: Semaphore::new(TURNS) })
    }

    /// Waits until a call may run, and returns its permit if it got one.
    pub async fn take(self: &Arc<Turns>, kind: Kind, deadline: Instant) -> Option<Turn> {
        if !matches!(kind, Kind::Command | Kind::Query | Kind::Gather) {
            return None;
        }
        let permit = match self.free.try_acquire() {
            Ok(permit) => permit,
            Err(_) => {
                let (activity, now) = (&self.activity, Instant::now());
                lock(&activity.until).busy = now + RECENT;
                if !activity.delayed.has_other_than(&activity.account, now) {
                    return None;
                }
                // A call with a near deadline keeps half of its time for running.
                let wait = WAIT_MAX.min(deadline.saturating_duration_since(now) / 2);
                Box::pin(timeout(wait, self.free.acquire())).await.ok()?.ok()?
            }
        };
        permit.forget();
        Some(Turn { turns: self.clone(), began: Instant::now() })
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.turns.free.add_permits(1);
        self.turns.activity.record_call(self.began);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;
    use std::pin::pin;
    use tokio::time::advance;

    struct Account(Arc<Turns>);

    impl Account {
        async fn call(&self, kind: Kind) -> Option<Turn> {
            self.0.take(kind, Instant::now() + Duration::from_secs(30)).await
        }

        async fn call_for(&self, time: Duration) {
            let _turn = self.call(Kind::Command).await;
            advance(time).await;
        }

        /// Starts as many commands as the account has permits.
        async fn fill(&self) -> Vec<Turn> {
            let calls = futures::future::join_all((0..TURNS).map(|_| self.call(Kind::Command))).await;
            calls.into_iter().map(Option::unwrap).collect()
        }

        fn must_wait(&self, kind: Kind) -> bool {
            self.call(kind).now_or_never().is_none()
        }
    }

    fn two_accounts() -> [Account; 2] {
        let delayed = Arc::new(DelayedAccounts::default());
        ["first", "second"].map(|name| Account(Turns::new(Activity::new(name.into(), delayed.clone()))))
    }

    #[tokio::test(start_paused = true)]
    async fn a_busy_account_waits_only_after_a_lightly_loaded_account_had_a_slow_call() {
        let [busy, modest] = two_accounts();
        let _running = busy.fill().await;
        assert!(!busy.must_wait(Kind::Command));
        modest.call_for(SLOW / 2).await;
        assert!(!busy.must_wait(Kind::Command));
        modest.call_for(SLOW).await;
        assert!(busy.must_wait(Kind::Command) && !modest.must_wait(Kind::Command));
        advance(RECENT).await;
        assert!(!busy.must_wait(Kind::Command), "the lightly loaded account has stopped calling");
    }

    #[tokio::test(start_paused = true)]
    async fn a_busy_account_keeps_yielding_for_a_while_after_another_accounts_slow_call() {
        let [busy, modest] = two_accounts();
        let _running = busy.fill().await;
        modest.call_for(SLOW).await;
        let began = Instant::now();
        while busy.must_wait(Kind::Command) {
            advance(RECENT / 5).await;
            modest.call(Kind::Query).await;
            assert!(began.elapsed() <= PROTECTED + RECENT);
        }
        assert!(began.elapsed() >= PROTECTED);
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_ends_passes_its_permit_to_the_call_that_has_waited_longest() {
        let [busy, modest] = two_accounts();
        modest.call_for(SLOW).await;
        let mut running = busy.fill().await;
        let (mut first, mut second) = (pin!(busy.call(Kind::Command)), pin!(busy.call(Kind::Query)));
        assert!(first.as_mut().now_or_never().is_none() && second.as_mut().now_or_never().is_none());
        running.pop();
        assert!(second.as_mut().now_or_never().is_none());
        drop(first.now_or_never().unwrap().unwrap());
        assert!(second.now_or_never().unwrap().is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_gets_no_permit_runs_after_a_short_wait_and_before_its_deadline() {
        let [busy, modest] = two_accounts();
        let _stuck = busy.fill().await;
        modest.call_for(SLOW).await;
        for (time_limit, wait) in [(100 * WAIT_MAX, WAIT_MAX), (WAIT_MAX, WAIT_MAX / 2)] {
            let began = Instant::now();
            assert!(busy.0.take(Kind::Command, began + time_limit).await.is_none());
            assert_eq!(began.elapsed(), wait);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn handlers_and_streams_neither_hold_a_permit_nor_wait_for_one() {
        let [busy, modest] = two_accounts();
        modest.call_for(SLOW).await;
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
        // A batch of the account's slow calls has just ended, but the account still counts as busy.
        second.call_for(SLOW).await;
        assert!(!first.must_wait(Kind::Command));
        advance(RECENT).await;
        second.call_for(SLOW).await;
        assert!(first.must_wait(Kind::Command));
    }
}
