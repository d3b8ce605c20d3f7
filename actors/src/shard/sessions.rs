//! Sessions of Rust clients: which idempotency records each has in this shard, and when they can be deleted.
//!
//! A client numbers its calls 1, 2, 3 and so on, and sends with each the lowest number that it still waits for. Records
//! below that number are deleted in the next entry, and a session that is idle for ten minutes is deleted entirely. The
//! state in memory is only an index of the rows, and is loaded whenever the shard opens.

use super::idempotency;
use sdk::runtime::{Op, Order, Rows, keys, value::Value};
use sdk::{Error, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const IDLE_NS: i64 = 10 * 60 * 1_000_000_000;
/// The most sessions in a shard. Further clients are rejected.
const SESSIONS_MAX: usize = 65_536;
/// The error detail for a client that is rejected because the shard has too many sessions.
pub(crate) const SESSIONS_FULL: &str = "too many clients";

#[derive(Default)]
pub(super) struct Sessions {
    sessions: BTreeMap<(Arc<str>, u128), Session>,
}

struct Session {
    low: u64,
    rows: BTreeSet<u64>,
    used: Time,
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
                let Some((account, client, n)) = idempotency::parse_session_key(service, &key) else { continue };
                let low = idempotency::decode(&Value::decode("~session", bytes)?.payload)?.low;
                sessions.insert(account.into(), client, n, low, now);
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

    /// Whether a record for `n` exists, staged or committed. The answer is exact, because the index starts with all
    /// rows and sees every change.
    pub(super) fn holds(&self, account: &Arc<str>, client: u128, n: u64) -> bool {
        self.sessions.get(&(account.clone(), client)).is_some_and(|session| session.rows.contains(&n))
    }

    /// Adds the record for `n`, and returns the numbers whose records can be deleted in the same entry.
    pub(super) fn insert(&mut self, account: Arc<str>, client: u128, n: u64, low: u64, now: Time) -> BTreeSet<u64> {
        let session = self.sessions.entry((account, client)).or_insert_with(|| Session {
            low: 0,
            rows: BTreeSet::new(),
            used: now,
        });
        session.used = now;
        session.rows.insert(n);
        session.low = session.low.max(low);
        let remaining = session.rows.split_off(&session.low);
        std::mem::replace(&mut session.rows, remaining)
    }

    /// The effects that delete idle sessions, up to `rows_max` rows. A later sweep deletes the rest (P15).
    pub(super) fn sweep(&mut self, service: &str, now: Time, rows_max: usize) -> Vec<Op> {
        let mut ops = Vec::new();
        self.sessions.retain(|(account, client), session| {
            if now.0 - session.used.0 < IDLE_NS {
                return true;
            }
            while ops.len() < rows_max
                && let Some(n) = session.rows.pop_first()
            {
                ops.push(Op::Delete { key: idempotency::session_key(service, account, *client, n) });
            }
            !session.rows.is_empty()
        });
        ops
    }
}
