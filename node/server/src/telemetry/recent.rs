//! The latest calls of each account, for `account.RecentCalls`.
//!
//! A call's request, reply and error detail are never kept, because they may contain users' data or secrets.

use super::refusal::Refusal;
use super::{Observer, Question, page};
use crate::accounts::api::{RecentCall, RecentCallsRequest, RecentCallsResponse};
use actors::env::{Env, SystemEnv};
use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use wire::Rfc3339;
use wire::ids::NodeId;

/// How many successful calls a node keeps for one account, and also how many failed ones.
const CALLS_KEPT: usize = 100;
/// The most accounts whose calls a node keeps. A new one replaces the account that has been idle for longest.
const ACCOUNTS_KEPT: usize = 256;

/// A finished call.
#[derive(Clone)]
pub(super) struct Finished {
    /// The names of the service and the endpoint.
    pub name: (&'static str, &'static str),
    pub token: Cow<'static, str>,
    pub user: String,
    pub began: Instant,
    pub took: Duration,
    pub code: u16,
    pub reason: Cow<'static, str>,
    pub refusal: Option<Box<Refusal>>,
}

/// Failed calls have their own list, so that a busy account's successful calls do not push them out.
struct OfAccount {
    succeeded: VecDeque<Finished>,
    failed: VecDeque<Finished>,
    active: Instant,
}

#[derive(Default)]
pub(super) struct Recent(Mutex<BTreeMap<Arc<str>, OfAccount>>);

impl Recent {
    pub fn push(&self, account: &Arc<str>, call: Finished) {
        let mut accounts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if accounts.len() >= ACCOUNTS_KEPT
            && !accounts.contains_key(account)
            && let Some(idle) = accounts.iter().min_by_key(|(_, kept)| kept.active).map(|(name, _)| name.clone())
        {
            accounts.remove(&idle);
        }
        let active = call.began + call.took;
        let new = || OfAccount { succeeded: VecDeque::new(), failed: VecDeque::new(), active };
        let kept = accounts.entry(account.clone()).or_insert_with(new);
        kept.active = active;
        let calls = if call.code < 400 { &mut kept.succeeded } else { &mut kept.failed };
        if calls.len() == CALLS_KEPT {
            calls.pop_front();
        }
        calls.push_back(call);
    }

    /// Returns this node's calls that match a request, in no particular order.
    pub fn select(&self, node: NodeId, asked: &RecentCallsRequest) -> Vec<RecentCall> {
        let wanted = |call: &&Finished| {
            (!asked.failed || call.code >= 400)
                && (asked.service.is_empty() || asked.service == call.name.0)
                && (asked.user.is_empty() || asked.user == call.user)
        };
        let calls: Vec<Finished> = match self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&*asked.account) {
            Some(kept) => kept.succeeded.iter().chain(&kept.failed).filter(wanted).cloned().collect(),
            None => vec![],
        };
        let (now, now_ns) = (Instant::now(), SystemEnv.wall_ns());
        let shown = calls.into_iter().map(|call| {
            let Refusal { table, rule } = call.refusal.map(|refusal| *refusal).unwrap_or_default();
            RecentCall {
                at: Rfc3339(now_ns - (now - call.began).as_nanos() as i64),
                endpoint: format!("{}.{}", call.name.0, call.name.1),
                code: call.code.into(),
                reason: call.reason.into(),
                duration_us: call.took.as_micros() as u64,
                token: call.token.into(),
                user: call.user,
                node: node.0,
                rule,
                table,
            }
        });
        shown.collect()
    }
}

impl Observer {
    /// Answers `account.RecentCalls`. `accounts::interceptor` has already checked that the caller may see the request's
    /// account.
    pub(crate) async fn calls_of_account(&self, asked: RecentCallsRequest) -> RecentCallsResponse {
        let limit = page(asked.limit);
        let (mut calls, unreachable) = self.ask::<RecentCall>(self.nodes(), &Question::RecentCalls(asked)).await;
        calls.sort_by_key(|call| Reverse(call.at));
        calls.truncate(limit);
        RecentCallsResponse { calls, unreachable }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lists_are_bounded_and_successful_calls_do_not_push_out_failed_ones() {
        let (recent, began) = (Recent::default(), Instant::now());
        let push = |account: &str, code, ms| {
            let (token, user, reason, took) = ("root".into(), String::new(), "".into(), Duration::from_millis(ms));
            let call = Finished { name: ("db", "Read"), token, user, began, took, code, reason, refusal: None };
            recent.push(&account.into(), call);
        };
        let count = |account: &str, failed| {
            recent.select(NodeId(1), &RecentCallsRequest::default().account(account.into()).failed(failed)).len()
        };
        push("idle", 200, 0);
        push("shop", 403, 1);
        (0..3 * CALLS_KEPT).for_each(|_| push("shop", 200, 1));
        assert_eq!([count("shop", false), count("shop", true), count("idle", false)], [CALLS_KEPT + 1, 1, 1]);
        (1..ACCOUNTS_KEPT).for_each(|n| push(&n.to_string(), 200, 2));
        assert_eq!([count("shop", true), count("idle", false)], [1, 0]);
    }
}
