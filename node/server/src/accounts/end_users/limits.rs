//! The rate limits of end users. Each node counts calls independently, per user, or per address for callers who are not
//! signed in.

use crate::accounts::lock;
use crate::accounts::refusals::too_many;
use guest::limit::network;
use sdk::settings::{Setting, Settings};
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use wire::endpoint::property::Property;
use wire::{Endpoint, Error};

pub static CALLS_PER_SECOND: Setting = Setting::number(
    "end_users.calls_per_second",
    "The most calls per second that a node accepts from one end user, or from one address before sign-in. 0 means no \
     limit.",
)
.default("100");

pub static SIGN_INS_PER_MINUTE: Setting = Setting::number(
    "end_users.sign_ins_per_minute",
    "The most sign-ups, sign-ins, mails and other changes to users per minute that a node accepts from the end users \
     at one address. 0 means no limit.",
)
.default("30");

pub static MIB_PER_DAY: Setting = Setting::number(
    "end_users.mib_per_day",
    "The most MiB per day that a node lets one end user write, or one address before sign-in, also through deployed \
     code. 0 means no limit.",
)
.default("1024");

const DAY: Duration = Duration::from_secs(86_400);
/// The most calls and streams that one user or address can have open on a node.
const OPEN_MAX: u32 = 128;
/// The most users and addresses that a node keeps counts for. Beyond it, new ones are refused.
const COUNTED_MAX: usize = 200_000;
const PRUNE_EVERY: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Counted {
    User(Arc<str>),
    Address(Option<IpAddr>),
    SignIns(Option<IpAddr>),
    /// The bytes that are written for a [visitor](sdk::Cx::visitor).
    Written(Arc<str>),
}

/// The account, and the user or address whose calls are counted.
type Key = (Arc<str>, Counted);

struct Count {
    /// When the allowance is full again. Each call moves this time forward (the generic cell rate algorithm).
    refilled: Instant,
    open: u32,
}

#[derive(Default)]
struct Counts {
    by_key: HashMap<Key, Count>,
    pruned: Option<Instant>,
}

#[derive(Default)]
pub(in crate::accounts) struct Limits {
    settings: Arc<Settings>,
    counts: Mutex<Counts>,
}

/// A call or stream of an end user, which counts as open until this is dropped.
pub(in crate::accounts) struct Open(Arc<Limits>, Key);

impl Limits {
    pub fn new(settings: Arc<Settings>) -> Limits {
        Limits { settings, counts: Mutex::default() }
    }

    /// Counts a call, or refuses it with 429. `user` is empty for a caller who is not signed in.
    pub fn admit(
        self: &Arc<Limits>,
        account: &Arc<str>,
        (user, address): (&str, Option<IpAddr>),
        endpoint: &Endpoint,
        now: Instant,
    ) -> Result<Open, Error> {
        let calls = self.settings.number(&CALLS_PER_SECOND)?;
        let address = address.map(network);
        let caller = if user.is_empty() { Counted::Address(address) } else { Counted::User(user.into()) };
        let (key, mut counts) = ((account.clone(), caller), lock(&self.counts));
        let mut count = counts.get(&key, now)?;
        if count.open >= OPEN_MAX {
            return Err(too_many(format!("an end user may have {OPEN_MAX} calls and streams open"), 1000));
        }
        count.spend(calls, Duration::from_secs(1), "calls a second", now)?;
        // Signing out only deletes data, and must always be possible.
        if endpoint.has(Property::SignsIn) && !endpoint.reads && !endpoint.frees {
            let most = self.settings.number(&SIGN_INS_PER_MINUTE)?;
            let sign_ins = counts.get(&(account.clone(), Counted::SignIns(address)), now)?;
            sign_ins.spend(most, Duration::from_secs(60), "sign-ins and changes to users a minute", now)?;
            count = counts.get(&key, now)?;
        }
        count.open += 1;
        Ok(Open(self.clone(), key))
    }

    /// Counts the bytes of a write, or refuses it with 429.
    pub fn count_written(
        &self,
        account: &Arc<str>,
        visitor: Arc<str>,
        bytes: usize,
        now: Instant,
    ) -> Result<(), Error> {
        let mib = self.settings.number(&MIB_PER_DAY)?;
        if mib == 0 {
            return Ok(());
        }
        let cost = DAY.mul_f64(bytes as f64 / (1 << 20) as f64 / mib as f64);
        let mut counts = lock(&self.counts);
        let taken = counts.get(&(account.clone(), Counted::Written(visitor)), now)?.take(cost, DAY, now);
        taken.map_err(|wait_ms| {
            too_many(format!("an end user may write {mib} MiB a day ({})", MIB_PER_DAY.key), wait_ms)
        })
    }
}

impl Counts {
    fn get(&mut self, key: &Key, now: Instant) -> Result<&mut Count, Error> {
        if self.pruned.is_none_or(|pruned| now >= pruned + PRUNE_EVERY) {
            self.by_key.retain(|_, count| count.open > 0 || count.refilled > now);
            self.pruned = Some(now);
        }
        if self.by_key.len() >= COUNTED_MAX && !self.by_key.contains_key(key) {
            return Err(too_many("this node is serving too many end users".into(), 1000));
        }
        Ok(self.by_key.entry(key.clone()).or_insert(Count { refilled: now, open: 0 }))
    }
}

impl Count {
    /// Uses up one call of an allowance of `most` calls per `period`. The whole allowance may be used in one burst.
    fn spend(&mut self, most: u64, period: Duration, what: &str, now: Instant) -> Result<(), Error> {
        let Some(cost) = period.checked_div(u32::try_from(most).unwrap_or(u32::MAX)) else { return Ok(()) };
        self.take(cost, period, now).map_err(|wait_ms| too_many(format!("an end user may make {most} {what}"), wait_ms))
    }

    /// Uses up the part of the allowance that refills in `cost`, or returns how many milliseconds that must wait.
    fn take(&mut self, cost: Duration, period: Duration, now: Instant) -> Result<(), u32> {
        let refilled = self.refilled.max(now) + cost;
        let wait = refilled.saturating_duration_since(now + period);
        if !wait.is_zero() {
            return Err(wait.min(period).as_millis() as u32 + 1);
        }
        self.refilled = refilled;
        Ok(())
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        if let Some(count) = lock(&self.0.counts).by_key.get_mut(&self.1) {
            count.open -= 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use services::{cache, user};

    /// Returns how many of 1,000 simultaneous calls are admitted.
    fn admitted(limits: &Arc<Limits>, user: &str, address: &str, endpoint: &Endpoint, now: Instant) -> usize {
        let caller = (user, address.parse().ok());
        (0..1000).filter(|_| limits.admit(&"shop".into(), caller, endpoint, now).is_ok()).count()
    }

    #[test]
    fn each_user_and_each_address_has_its_own_rate() {
        let (limits, get, now) = (Arc::default(), Endpoint::of::<cache::GetRequest>(), Instant::now());
        for (user, address, expected) in [
            ("", "192.0.2.1", 100),
            ("", "::ffff:192.0.2.1", 0),
            ("", "192.0.2.2", 100),
            ("ann", "192.0.2.1", 100),
            ("ann", "192.0.2.3", 0),
            ("", "2001:db8::1", 100),
            ("", "2001:db8::2", 0),
            ("", "2001:db8:0:1::1", 100),
        ] {
            assert_eq!(admitted(&limits, user, address, &get, now), expected, "{user:?} at {address}");
        }
        assert_eq!(admitted(&limits, "ann", "", &get, now + Duration::from_millis(250)), 25);
        assert_eq!(admitted(&limits, "ann", "", &get, now + Duration::from_secs(60)), 100);
        assert_eq!(lock(&limits.counts).by_key.len(), 1);
    }

    #[test]
    fn sign_ins_are_counted_by_address_and_signing_out_is_not() {
        let (limits, login, now) = (Arc::default(), Endpoint::of::<user::LoginRequest>(), Instant::now());
        assert_eq!(admitted(&limits, "", "192.0.2.1", &login, now), 30);
        assert_eq!(admitted(&limits, "ann", "192.0.2.1", &login, now), 0);
        assert_eq!(admitted(&limits, "bob", "192.0.2.1", &Endpoint::of::<user::LogoutRequest>(), now), 100);
        assert_eq!(admitted(&limits, "", "192.0.2.1", &login, now + Duration::from_secs(4)), 2);
    }

    #[test]
    fn each_visitor_may_write_a_gibibyte_a_day() {
        let (limits, now) = (Limits::default(), Instant::now());
        let written_mib = |visitor: &str, now| {
            (0..2000).filter(|_| limits.count_written(&"shop".into(), visitor.into(), 1 << 20, now).is_ok()).count()
        };
        assert_eq!([written_mib("ann", now), written_mib("bob", now)], [1024, 1024]);
        assert_eq!(written_mib("ann", now + DAY / 4), 256);
    }

    #[test]
    fn open_calls_are_limited_even_without_a_rate_limit() {
        let (limits, get) = (Arc::<Limits>::default(), Endpoint::of::<cache::GetRequest>());
        limits.settings.replace([(CALLS_PER_SECOND.key.into(), "0".into())].into());
        let open = || limits.admit(&"shop".into(), ("ann", None), &get, Instant::now()).ok();
        let mut held: Vec<Open> = std::iter::from_fn(open).collect();
        assert_eq!(held.len(), OPEN_MAX as usize);
        held.pop();
        assert!(open().is_some());
    }
}
