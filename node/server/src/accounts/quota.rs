//! Enforces the quotas of an account, and shares a node fairly between accounts.
//!
//! All accounts share the runtime's queues. Therefore, with or without quotas, only a limited number of an account's
//! calls, its *window*, is in the runtime at a time. Further calls wait in the account's own queue, and are refused
//! when that is full. A slow disk or follower keeps calls in the runtime for longer, so the window admits them only as
//! fast as the cluster commits. A call of another account waits behind at most one window of them, and
//! usually behind far fewer (see [`actors::fairness`]).

use super::api::{Account, Quota, STORAGE_QUOTA};
use super::budgets::{Budget, Quotas};
use super::end_users::limits::Open;
use super::refusals::too_many;
use super::tenant::{Growth, Tenant};
use super::{SERVICE, storage};
use actors::call::{Call, Dispatch, Pending, Shares};
use actors::fairness::{Turn, Turns};
use actors::system::outcome::OutcomeRequest;
use guest::visit::VISIT;
use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout_at;
use wire::endpoint::property::Property;
use wire::{Endpoint, Error, Kind, Request};

/// The longest wait for a slot in the account's window, which limits its concurrent calls. It is long enough to
/// outlast an election.
const WAIT: Duration = Duration::from_secs(3);
/// The default limit on an account's calls and streams in flight. It is an eighth of the node's limit.
const IN_FLIGHT: i64 = 2048;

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
    /// Counts the call's bytes as stored until the account has been measured again.
    pub(super) growth: Option<Growth>,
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
            growth: None,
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
        let blocks = |quota: &&Quota| {
            storage::limits(&quota.service, endpoint.service, endpoint.properties()) && storage::is_full(account, quota)
        };
        if !is_own
            && !endpoint.reads
            && !endpoint.frees
            && let Some(quota) = account.quotas.iter().find(blocks)
        {
            let detail =
                format!("Request blocked. The account is at its quota of {} bytes: delete some data", quota.bytes);
            return Err(STORAGE_QUOTA.refuse(detail).at("v1.blocked"));
        }
        for (name, budget) in names.iter().zip(&share.budgets) {
            let (Some(quota), Some(budget)) = (quota(name), budget) else { continue };
            if quota.calls_per_second > 0 {
                Box::pin(budget.spend(&*tenant.inside, &tenant.name, quotas.lane, quota, deadline)).await?;
            }
        }
        let window = match endpoint.service {
            SERVICE => &quotas.registry_window,
            _ if endpoint.has(Property::ForWorkers) => &quotas.worker_window,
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

    /// Wraps `inside` for running a handler or a stream. A handler takes no fairness permit itself, but each call that
    /// it makes does.
    pub fn for_handler(&self, inside: Arc<dyn Dispatch>, visitor: Option<Arc<str>>) -> Arc<dyn Dispatch> {
        match &self.turns {
            Some(turns) => Arc::new(Within(inside, Shares { turns: Some(turns.clone()), visitor })),
            None => inside,
        }
    }

    /// Frees the call's slot in the account's concurrency window. A stream no longer needs it once it has started.
    pub fn leave_window(&mut self) {
        self.window = None;
    }
}

/// Dispatches handlers within the shares of their caller.
struct Within(Arc<dyn Dispatch>, Shares);

impl Dispatch for Within {
    fn call(&self, call: Call) -> Pending {
        self.0.call_within(call, self.1.clone())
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

/// Returns the endpoint under which a call counts against its account's quotas. Calls of `_` are exempt, except for
/// `_.Outcome`, which every tenant can call and which runs in all groups. It is charged as a separate service, and as a
/// write if it sets a fence. Serving the public URL of a function or app is a read, because the calls that its code
/// makes are admitted one by one.
pub fn charged_as(call: &Call) -> Result<Cow<'_, Endpoint>, Error> {
    if [VISIT, "Serve"].contains(&call.endpoint.name) && call.endpoint.has(Property::ServesVisitors) {
        let mut endpoint = call.endpoint.clone();
        (endpoint.kind, endpoint.reads) = (charged_kind(&call.endpoint), true);
        return Ok(Cow::Owned(endpoint));
    }
    if (call.endpoint.service, call.endpoint.name) != (actors::system::SERVICE, OutcomeRequest::ENDPOINT) {
        return Ok(Cow::Borrowed(&call.endpoint));
    }
    let asked: OutcomeRequest = wire::endpoint::decode(&call.body)?;
    let mut endpoint = call.endpoint.clone();
    (endpoint.service, endpoint.reads) = ("~outcome", !asked.fence);
    Ok(Cow::Owned(endpoint))
}

/// Returns whether a call stores what a visitor gives it. Code stores only through the calls that it makes, and
/// signing in must always be possible.
pub fn stores_content(endpoint: &Endpoint) -> bool {
    let exempt = [Property::SignsIn, Property::ServesVisitors, Property::RunsPackage];
    !endpoint.reads && !endpoint.frees && !exempt.into_iter().any(|property| endpoint.has(property))
}

/// Returns the kind under which an endpoint counts against the limits. A request to the public URL of a function or app
/// counts as a handler: it is a stream only to carry the HTTP bodies, and ends at the time limit of its code.
pub fn charged_kind(endpoint: &Endpoint) -> Kind {
    if endpoint.name == VISIT { Kind::Handler } else { endpoint.kind }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounts::api::RevokeTokenRequest;
    use crate::accounts::tenant::Tenants;
    use crate::accounts::window::SIZE_MIN as WINDOW;
    use crate::testing::Registry;
    use actors::fairness::{SLOW, TURNS};
    use futures::FutureExt;

    #[tokio::test]
    async fn a_token_can_be_revoked_while_its_calls_occupy_all_concurrency_slots() {
        let tenant = Tenants::new(Arc::new(Registry)).find("acme").await.unwrap().unwrap();
        let (get, revoke) = (Endpoint::of::<services::cache::GetRequest>(), Endpoint::of::<RevokeTokenRequest>());
        let (account, mut held) = (Account::default(), Vec::new());
        for endpoint in std::iter::repeat_n(&get, WINDOW).chain([&revoke]) {
            held.push(Share::take(&tenant, &tenant.own, &account, endpoint, Instant::now() + WAIT).await.unwrap());
        }
        assert_eq!((held.len(), tenant.own.window.sized_for(0).available_permits()), (WINDOW + 1, 0));
    }

    #[tokio::test]
    async fn a_high_quota_of_calls_in_flight_admits_more_calls_at_once() {
        let tenant = Tenants::new(Arc::new(Registry)).find("acme").await.unwrap().unwrap();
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
        let tenants = Tenants::new(Arc::new(Registry));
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
