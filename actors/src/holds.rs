//! Holds, which keep the due timers of one account from firing. Timers launch jobs, so a hold stops those too.
//!
//! The runtime does not know why an account is held. It asks the node, which inserts [`Holds`] into its resources.
//!
//! Holding writes nothing. The timers stay in the index, and the shard goes back to them when the hold changes. A new
//! leader reads the index from its start, and so finds them again.

use bytes::Bytes;
use sdk::runtime::{Due, Timer, extends_request_ids, waits_for_account};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use wire::{Endpoint, Error, Reason};

/// One of the reasons of [`sdk::is_account_blocked`].
const SUSPENDED: Reason = Reason::forbidden("account_suspended");
/// How often a shard asks whether a hold has changed.
const REVIEW_NS: i64 = 500_000_000;
/// How often it asks while a hold is [`Hold::Undecided`].
const REVIEW_UNDECIDED_NS: i64 = 2_000_000;

/// Which of an account's timers in one service must wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold {
    Nothing,
    /// Those of the jobs whose last attempt was refused because of the account's state.
    RefusedJobs,
    /// All except those that free space or extend request ids.
    AllButFreeing,
    All,
    /// All, for the moment that the node needs to look the account up.
    Undecided,
}

impl Hold {
    /// Returns whether a timer that runs `endpoint` must wait.
    pub(crate) fn covers(self, timer: &Timer, endpoint: &Endpoint) -> bool {
        match self {
            Hold::Nothing => false,
            Hold::RefusedJobs => waits_for_account(timer),
            Hold::AllButFreeing => !endpoint.frees && !extends_request_ids(timer),
            Hold::All | Hold::Undecided => true,
        }
    }
}

type Lookup = dyn Fn(&str, &str) -> Hold + Send + Sync;

/// The source of holds. The default one holds nothing.
#[derive(Clone, Default)]
pub struct Holds(Option<Arc<Lookup>>);

impl Holds {
    /// `lookup` takes an account and a service. Shards call it, so it must not block.
    pub fn new(lookup: impl Fn(&str, &str) -> Hold + Send + Sync + 'static) -> Holds {
        Holds(Some(Arc::new(lookup)))
    }

    pub(crate) fn of(&self, account: &str, service: &str) -> Hold {
        self.0.as_ref().map_or(Hold::Nothing, |lookup| lookup(account, service))
    }

    /// Refuses work for another service's job if a job of `service` itself would not be launched. The job that gets this
    /// error is then held as one of [`Hold::RefusedJobs`].
    pub(crate) async fn admit(&self, account: &str, service: &str) -> Result<(), Error> {
        loop {
            match self.of(account, service) {
                Hold::Nothing | Hold::RefusedJobs => return Ok(()),
                Hold::AllButFreeing | Hold::All => {
                    return Err(SUSPENDED.refuse("the account is suspended or full, so its code waits"));
                }
                // tidy: sleep because the source of holds is a cache that announces no change
                Hold::Undecided => tokio::time::sleep(Duration::from_nanos(REVIEW_UNDECIDED_NS.unsigned_abs())).await,
            }
        }
    }
}

/// The accounts whose due timers one shard has passed over.
#[derive(Default)]
pub(crate) struct HeldAccounts {
    /// The hold of each account, and the index key of its first held timer.
    accounts: BTreeMap<String, (Hold, Bytes)>,
    /// When [`HeldAccounts::review`] is due.
    pub(crate) review_ns: Option<i64>,
}

impl HeldAccounts {
    /// Returns whether the timer with the index key `index` must wait, and remembers it if so.
    pub(crate) fn hold(&mut self, holds: &Holds, index: &Bytes, due: &Due, endpoint: &Endpoint, now_ns: i64) -> bool {
        // A hold stays in force until it is reviewed, or later timers would overtake those that are waiting.
        let known = self.accounts.get(&due.account).map(|(hold, _)| *hold);
        let hold = known.unwrap_or_else(|| holds.of(&due.account, endpoint.service));
        if !hold.covers(&due.timer, endpoint) {
            return false;
        }
        let (_, first) = self.accounts.entry(due.account.clone()).or_insert((hold, index.clone()));
        if *index < *first {
            *first = index.clone();
        }
        self.review_ns = self.review_ns.into_iter().chain([next_review(hold, now_ns)]).min();
        true
    }

    /// Forgets the accounts whose hold has changed, and returns the index key of the first of their timers.
    pub(crate) fn review(&mut self, holds: &Holds, service: &str, now_ns: i64) -> Option<Bytes> {
        if self.review_ns? > now_ns {
            return None;
        }
        let has_changed = |account: &String, (hold, _): &mut (Hold, Bytes)| {
            ![*hold, Hold::Undecided].contains(&holds.of(account, service))
        };
        let first = self.accounts.extract_if(.., has_changed).map(|(_, (_, first))| first).min();
        self.review_ns = self.accounts.values().map(|(hold, _)| next_review(*hold, now_ns)).min();
        first
    }
}

fn next_review(hold: Hold, now_ns: i64) -> i64 {
    now_ns.saturating_add(if hold == Hold::Undecided { REVIEW_UNDECIDED_NS } else { REVIEW_NS })
}
