//! Sessions of Rust clients: which idempotency records each has in this shard, and when they can be deleted.
//!
//! A client numbers its calls 1, 2, 3 and so on, and sends with each the lowest number that it still waits for, `low`.
//! That *releases* the records of the calls below `low`. A session that is idle for ten minutes is deleted entirely.
//! The state in memory is only an index of the rows, and is loaded whenever the shard opens.
//!
//! The key of a record ends with a number, its *slot*. A record in a new slot uses the number of its call. A later call
//! overwrites a released record, which saves deleting it, and a sweep deletes the released records that no call has
//! overwritten. A record in a reused slot stores a `low` that is above the slot's number, so the slot's original call
//! can never claim it again.

use super::idempotency::{self, Place};
use sdk::runtime::{Op, Order, Rows, keys, value::Value};
use sdk::{Error, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use wire::Reason;

const IDLE_NS: i64 = 10 * 60 * 1_000_000_000;
/// The most sessions in a shard. Further clients are rejected.
const SESSIONS_MAX: usize = 65_536;
/// The reason by which a router recognises that a shard has too many sessions. Callers get `overloaded` instead.
const FULL: Reason = Reason::too_many("too_many_sessions");

/// Returns the error for a client that does not fit into the shard.
pub(super) fn sessions_full() -> Error {
    FULL.refuse("too many clients").retry_after_ms(1000)
}

/// Returns whether `error` is a [`sessions_full`], and not a command's own error with the same reason.
pub(crate) fn is_sessions_full(error: &Error) -> bool {
    !error.is_refusal() && error.is(&FULL)
}

#[derive(Default)]
pub(super) struct Sessions {
    sessions: BTreeMap<(Arc<str>, u128), Session>,
}

struct Session {
    low: u64,
    /// For each call number, the slot of its idempotency record, which is the number at the end of the record's key.
    rows: BTreeMap<u64, Slot>,
    /// The slots of records that the client no longer needs, which later calls can overwrite.
    spare: BTreeSet<u64>,
    used: Time,
}

#[derive(Clone, Copy)]
struct Slot {
    number: u64,
    /// A slot that was loaded from stored rows is never reused. Splitting a group copies its sessions, and merging the
    /// groups again would lose one of two different records in the same slot.
    is_reusable: bool,
}

/// The decision on whether a call may run, based on its sequence number in its session.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum SessionVerdict {
    Accept,
    /// The number is below the lowest that the client waits for, so this is a late copy of an answered call.
    Answered,
    /// The shard cannot take another client.
    Full,
}

impl Sessions {
    /// Loads the index from the rows. All sessions count as used at `now`.
    pub(super) fn load(rows: &dyn Rows, service: &str, now: Time) -> Result<Sessions, Error> {
        let mut sessions = Sessions::default();
        let mut from = idempotency::session_prefix(service);
        let to = keys::successor(&from);
        loop {
            let page = rows.scan(&from, &to, Order::Ascending, 512)?;
            let Some((last, _)) = page.last() else { return Ok(sessions) };
            from = [last, &[0][..]].concat();
            for (key, bytes) in page {
                let Some((account, client, slot)) = idempotency::parse_session_key(service, &key) else { continue };
                let record = idempotency::decode(&Value::decode("~session", bytes)?)?;
                let session = sessions.touch(account.into(), client, record.low, now);
                session.rows.insert(record.call.unwrap_or(slot), Slot { number: slot, is_reusable: false });
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sessions.is_empty()
    }

    pub(super) fn verdict(&self, account: &Arc<str>, client: u128, n: u64) -> SessionVerdict {
        match self.sessions.get(&(account.clone(), client)) {
            Some(session) if n < session.low => SessionVerdict::Answered,
            None if self.sessions.len() >= SESSIONS_MAX => SessionVerdict::Full,
            _ => SessionVerdict::Accept,
        }
    }

    /// Returns where the record of call `n` is stored. `low` is the lowest call number that the client still waits for.
    pub(super) fn place(&self, account: &Arc<str>, client: u128, n: u64, low: u64) -> Place {
        let Some(session) = self.sessions.get(&(account.clone(), client)) else {
            return Place { client, n, slot: n, low, is_taken: false };
        };
        let (own, low) = (session.rows.get(&n), session.low.max(low));
        let released = || session.rows.range(..low).map(|(_, slot)| slot).find(|slot| slot.is_reusable);
        let free = || session.spare.first().copied().or_else(|| Some(released()?.number));
        Place { client, n, slot: own.map(|slot| slot.number).or_else(free).unwrap_or(n), low, is_taken: own.is_some() }
    }

    /// Adds the record at `place`, and returns the slots whose records must be deleted in the same entry.
    pub(super) fn insert(&mut self, account: Arc<str>, place: Place, now: Time) -> Vec<u64> {
        let session = self.touch(account, place.client, place.low, now);
        let mut obsolete = session.release();
        session.spare.remove(&place.slot);
        session.rows.entry(place.n).or_insert(Slot { number: place.slot, is_reusable: true });
        obsolete.extend(session.release());
        obsolete
    }

    fn touch(&mut self, account: Arc<str>, client: u128, low: u64, now: Time) -> &mut Session {
        let new = || Session { low, rows: BTreeMap::new(), spare: BTreeSet::new(), used: now };
        let session = self.sessions.entry((account, client)).or_insert_with(new);
        (session.low, session.used) = (session.low.max(low), now);
        session
    }

    /// The effects that delete idle sessions and the records that clients no longer need, up to `rows_max` rows. A
    /// later sweep deletes the rest (P15).
    pub(super) fn sweep(&mut self, service: &str, now: Time, rows_max: usize) -> Vec<Op> {
        let mut ops = Vec::new();
        self.sessions.retain(|(account, client), session| {
            let is_idle = now.0 - session.used.0 >= IDLE_NS;
            let Session { rows, spare, .. } = session;
            while ops.len() < rows_max
                && let Some(slot) = spare.pop_first().or_else(|| Some(is_idle.then(|| rows.pop_first())??.1.number))
            {
                ops.push(Op::Delete { key: idempotency::session_key(service, account, *client, slot) });
            }
            !is_idle || !rows.is_empty() || !spare.is_empty()
        });
        ops
    }
}

impl Session {
    /// Forgets the calls that the client no longer waits for, and returns those of their slots that cannot be reused.
    fn release(&mut self) -> Vec<u64> {
        let mut obsolete = Vec::new();
        while let Some(first) = self.rows.first_entry().filter(|first| *first.key() < self.low) {
            match first.remove() {
                Slot { number, is_reusable: true } => drop(self.spare.insert(number)),
                Slot { number, is_reusable: false } => obsolete.push(number),
            }
        }
        obsolete
    }
}
