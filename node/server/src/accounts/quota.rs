//! Enforces the quotas of an account, and shares a node fairly between accounts.
//!
//! All accounts share the runtime's queues. Therefore, with or without quotas, only a limited number of an account's
//! calls, its *window*, is in the runtime at a time. Further calls wait in the account's own queue, and are refused
//! when that is full. A slow disk or follower keeps calls in the runtime for longer, so the window admits them only as
//! fast as the cluster commits. A call of another account waits behind at most one window of them, and
//! usually behind far fewer (see [`actors::fairness`]).

use super::api::{Account, Quota, RATE_LIMITED, STORAGE_QUOTA};
use super::end_users::limits::Open;
use super::private::LeaseRequest;
use super::tenant::{Tenant, unverified};
use super::window::Window;
use super::{SERVICE, ask, lock, storage};
use actors::call::{Call, Dispatch, Pending};
use actors::fairness::{Activity, Turn, Turns};
use actors::lookup::LookupMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout_at;
use wire::{Endpoint, Error, Kind};

/// The longest wait for a slot in the account's [`Window`], which limits its concurrent calls. It is long enough to
/// outlast an election.
const WAIT: Duration = Duration::from_secs(3);
/// The default limit on an account's calls and streams in flight. It is an eighth of the node's limit.
const IN_FLIGHT: i64 = 2048;

/// The state of one account's quotas on this node.
pub struct Quotas {
    /// The name that identifies the rate-limit buckets of these quotas in the registry.
    lane: &'static str,
    window: Window,
    /// A separate window for calls of `account`, so that slow calls of other services do not delay them.
    registry_window: Window,
    /// A separate window for the calls of actors' workers, because calls that wait for a worker may fill the main
    /// window.
    worker_window: Window,
    /// A smaller limit on concurrent calls, which applies while this account is busy and another account's calls are
    /// slow. Its permits are called turns (see [`actors::fairness`]).
    turns: Arc<Turns>,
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

    fn budget(&self, name: &'static str) -> Arc<Budget> {
        if name.is_empty() { self.total.clone() } else { lock(&self.budgets).entry(name).or_default().clone() }
    }
}

#[derive(Default)]
struct Budget {
    in_flight: AtomicI64,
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

/// A share of an account's quotas, held by a call or stream in flight.
pub struct Share {
    tenant: Arc<Tenant>,
    /// The budget of the call's service, and that of all services.
    budgets: [Option<Arc<Budget>>; 2],
    window: Option<OwnedSemaphorePermit>,
    /// The account's fairness permits (see [`actors::fairness`]). `None` for a call that manages accounts or the
    /// cluster.
    turns: Option<Arc<Turns>>,
    turn: Option<Turn>,
    writes: bool,
    /// Counts the call against its end user's limit of open calls.
    pub(super) of_end_user: Option<Open>,
}

impl Share {
    /// Waits until the call may run, or returns an error that names the limit that it exceeds.
    pub async fn take(
        tenant: &Arc<Tenant>,
        quotas: &Quotas,
        account: &Account,
        endpoint: &Endpoint,
        deadline: Instant,
    ) -> Result<Share, Error> {
        // A flood of calls with a stolen token must not keep its owner from revoking it.
        let is_own = [SERVICE, actors::system::SERVICE].contains(&endpoint.service);
        let mut share = Share {
            tenant: tenant.clone(),
            budgets: [None, None],
            window: None,
            turns: (!is_own).then(|| quotas.turns.clone()),
            turn: None,
            writes: !endpoint.reads,
            of_end_user: None,
        };
        let names = if is_own { &[endpoint.service][..] } else { &[endpoint.service, ""] };
        // Comparing two empty strings calls `memcmp` with unmapped addresses, which is slow on some processors.
        let total = account.quotas.iter().find(|quota| quota.service.is_empty());
        let own = account.quotas.iter().find(|quota| quota.service == endpoint.service);
        let quota = |name: &str| if name.is_empty() { total } else { own };
        for (&name, held) in names.iter().zip(&mut share.budgets) {
            let unsaid = if is_own || name.is_empty() { IN_FLIGHT } else { i64::MAX };
            let most = quota(name).map(|quota| quota.in_flight).filter(|&most| most > 0).unwrap_or(unsaid);
            let budget = held.insert(quotas.budget(name));
            if budget.in_flight.fetch_add(1, Ordering::Relaxed) >= most {
                return Err(too_many(format!("the account may have {most} calls in flight"), 100));
            }
        }
        for (name, budget) in names.iter().zip(&share.budgets) {
            let (Some(quota), Some(budget)) = (quota(name), budget) else { continue };
            if !endpoint.reads && !endpoint.frees && storage::is_full(account, quota) {
                let detail =
                    format!("Request blocked. The account is at its quota of {} bytes: delete some data", quota.bytes);
                return Err(STORAGE_QUOTA.refuse(detail).at("v1.blocked"));
            }
            if quota.calls_per_second > 0 {
                Box::pin(budget.spend(tenant, quotas.lane, quota, deadline)).await?;
            }
        }
        let window = match (endpoint.service, endpoint.name) {
            (SERVICE, _) => &quotas.registry_window,
            ("actor", "Take" | "Commit" | "Rows") => &quotas.worker_window,
            _ => &quotas.window,
        };
        let in_flight = total.filter(|_| endpoint.service != SERVICE).map_or(0, |quota| quota.in_flight);
        share.window = window.sized_for(in_flight).try_acquire_owned().ok();
        if share.window.is_none() {
            let until = deadline.min(Instant::now() + WAIT).into();
            let place = Box::pin(timeout_at(until, window.sized_for(in_flight).acquire_owned())).await;
            share.window =
                place.map_err(|_| too_many("the account is sending calls faster than they finish".into(), 100))?.ok();
        }
        Ok(share)
    }

    /// Waits for one of the account's fairness permits, if a call of this kind needs one.
    pub async fn take_turn(&mut self, kind: Kind, deadline: Instant) {
        if let Some(turns) = &self.turns {
            self.turn = turns.take(kind, deadline.into()).await;
        }
    }

    /// Wraps `inside` for running a handler. The handler takes no fairness permit itself, but each call that it makes
    /// does.
    pub fn for_handler(&self, inside: Arc<dyn Dispatch>) -> Arc<dyn Dispatch> {
        match &self.turns {
            Some(turns) => Arc::new(InTurns(inside, turns.clone())),
            None => inside,
        }
    }

    /// Frees the call's slot in the account's concurrency [`Window`]. A stream no longer needs it once it has started.
    pub fn leave_window(&mut self) {
        self.window = None;
    }
}

/// Dispatches handlers so that the calls they make use the fairness permits of the caller's account.
struct InTurns(Arc<dyn Dispatch>, Arc<Turns>);

impl Dispatch for InTurns {
    fn call(&self, call: Call) -> Pending {
        self.0.call_in_turns(call, self.1.clone())
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        for budget in self.budgets.iter().flatten() {
            budget.in_flight.fetch_sub(1, Ordering::Relaxed);
        }
        if self.writes {
            self.tenant.wrote.store(true, Ordering::Relaxed);
        }
    }
}

impl Budget {
    async fn spend(&self, tenant: &Tenant, lane: &str, quota: &Quota, deadline: Instant) -> Result<(), Error> {
        let rate = quota.calls_per_second;
        let mut leased = timeout_at(deadline.into(), self.leased.lock()).await.map_err(|_| unverified())?;
        if leased.rate != rate || (leased.calls == 0 && leased.next <= Some(Instant::now())) {
            let request = LeaseRequest {
                account: tenant.name.to_string(),
                bucket: format!("{lane}/{}", quota.service),
                calls_per_second: rate,
            };
            let told = ask(&*tenant.inside, &request, deadline).await.map_err(|_| unverified())?;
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

pub(super) fn too_many(rule: String, wait_ms: u32) -> Error {
    RATE_LIMITED.refuse(format!("Too Many Requests: {rule}")).retry_after_ms(wait_ms).at("v1.blocked")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounts::api::RevokeTokenRequest;
    use crate::accounts::private::{SnapshotRequest, SnapshotResponse};
    use crate::accounts::tenant::Tenants;
    use crate::accounts::window::SIZE_MIN as WINDOW;
    use actors::call::Answer;
    use actors::fairness::{SLOW, TURNS};
    use futures::FutureExt;

    struct Registry;

    impl Dispatch for Registry {
        fn call(&self, call: Call) -> Pending {
            let mut snapshot = SnapshotResponse::default();
            if let Ok(asked) = wire::endpoint::decode::<SnapshotRequest>(&call.body) {
                snapshot.account.account = asked.account;
            }
            let told = wire::endpoint::encode(&snapshot);
            Box::pin(std::future::ready(told.map(|told| Answer::Reply(told.into()))))
        }
    }

    #[test]
    fn leased_calls_are_spread_evenly_until_the_next_batch_is_due() {
        let began = Instant::now();
        let at = |ms| began + Duration::from_millis(ms);
        let mut leased = Leased { rate: 1000, calls: 100, next: Some(at(100)) };
        let spent = [0, 10, 60, 100].map(|ms| std::iter::from_fn(|| leased.spend(at(ms)).ok()).count());
        assert_eq!(spent, [1, 10, 50, 39]);
    }

    #[tokio::test]
    async fn a_token_can_be_revoked_while_its_calls_occupy_all_concurrency_slots() {
        let tenant = Tenants::new(Arc::new(Registry), None).find("acme").await.unwrap().unwrap();
        let (get, revoke) = (Endpoint::of::<services::cache::GetRequest>(), Endpoint::of::<RevokeTokenRequest>());
        let (account, mut held) = (Account::default(), Vec::new());
        for endpoint in std::iter::repeat_n(&get, WINDOW).chain([&revoke]) {
            held.push(Share::take(&tenant, &tenant.own, &account, endpoint, Instant::now() + WAIT).await.unwrap());
        }
        assert_eq!((held.len(), tenant.own.window.sized_for(0).available_permits()), (WINDOW + 1, 0));
    }

    #[tokio::test]
    async fn a_high_quota_of_calls_in_flight_admits_more_calls_at_once() {
        let tenant = Tenants::new(Arc::new(Registry), None).find("acme").await.unwrap().unwrap();
        let account = Account { quotas: vec![Quota { in_flight: 4096, ..Quota::default() }], ..Account::default() };
        let get = Endpoint::of::<services::cache::GetRequest>();
        let take = || Share::take(&tenant, &tenant.own, &account, &get, Instant::now() + WAIT);
        let mut held = Vec::new();
        for _ in 0..2 * WINDOW {
            held.push(take().await.unwrap());
        }
        assert_eq!(tenant.own.window.sized_for(4096).available_permits(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_busy_account_gives_way_to_another_but_its_functions_and_revocations_do_not_wait() {
        let tenants = Tenants::new(Arc::new(Registry), None);
        let busy = tenants.find("busy").await.unwrap().unwrap();
        let modest = tenants.find("modest").await.unwrap().unwrap();
        let (set, revoke) = (Endpoint::of::<services::cache::SetRequest>(), Endpoint::of::<RevokeTokenRequest>());
        let (account, deadline) = (Account::default(), Instant::now() + Duration::from_secs(3600));
        let take = async |tenant: &Arc<Tenant>, quotas: &Quotas, endpoint: &Endpoint| {
            let mut share = Share::take(tenant, quotas, &account, endpoint, deadline).await?;
            share.take_turn(Kind::Command, deadline).await;
            Ok::<_, Error>(share)
        };
        let mut held = Vec::new();
        for _ in 0..TURNS {
            held.push(take(&busy, &busy.own, &set).await.unwrap());
        }
        assert!(take(&busy, &busy.own, &set).now_or_never().unwrap().is_ok());

        let slow = take(&modest, &modest.own, &set).now_or_never().unwrap().unwrap();
        tokio::time::advance(SLOW).await;
        drop(slow);
        let mut waiting = std::pin::pin!(take(&busy, &busy.own, &set));
        assert!(waiting.as_mut().now_or_never().is_none());
        assert!(take(&busy, &busy.guests, &set).now_or_never().unwrap().is_ok());
        assert!(take(&busy, &busy.own, &revoke).now_or_never().unwrap().is_ok());
        held.pop();
        assert!(waiting.now_or_never().unwrap().unwrap().turn.is_some());
    }
}
