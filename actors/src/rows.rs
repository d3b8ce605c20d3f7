//! Adapts a replica's rows to the [`Rows`] trait through which the SDK reads them.

use bytes::Bytes;
use sdk::runtime::{Flow, OnRow, Order, Rows};
use sdk::{Error, Time};
use std::cell::RefCell;
use std::ops::{ControlFlow, Range};
use storage::replica;
use storage::state::{self, View};
use wire::error::reasons;

/// A snapshot of the committed rows.
pub struct Committed<'a>(pub &'a replica::Rows<'a>);

impl Rows for Committed<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.0.get(key).map_err(engine_error)
    }

    fn scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Error> {
        self.0.scan(from..to, stored_order(order), limit).map_err(engine_error)
    }

    fn visit(&self, from: &[u8], to: &[u8], order: Order, _: usize, row: OnRow) -> Flow {
        let mut flow = Ok(ControlFlow::Continue(()));
        let visited = self.0.visit(from..to, stored_order(order), &mut |key, value| {
            flow = row(key, value);
            *flow.as_ref().unwrap_or(&ControlFlow::Break(()))
        });
        visited.map_err(engine_error).and(flow)
    }
}

fn stored_order(order: Order) -> state::Order {
    match order {
        Order::Ascending => state::Order::Ascending,
        Order::Descending => state::Order::Descending,
    }
}

/// The cache of [`CachedRows`] is emptied when it has this many rows, or this many bytes of values.
const CACHED_ROWS_MAX: usize = 24;
const CACHED_BYTES_MAX: usize = 1 << 20;

/// Committed rows with a cache of the last few lookups. A command has usually just read the row that it writes, and the
/// SDK reads that row again to update its indexes and its expiry. Commands on one entity also read the same
/// settings, such as the schema of a database.
pub(crate) struct CachedRows<'a> {
    rows: Committed<'a>,
    last: RefCell<Lookups>,
}

struct Lookups {
    /// All keys, one after another.
    keys: Vec<u8>,
    /// Each row, with the position of its key in `keys`.
    rows: Vec<(Range<usize>, Option<Bytes>)>,
    value_bytes: usize,
}

impl CachedRows<'_> {
    pub(crate) fn of(rows: Committed<'_>) -> CachedRows<'_> {
        let last =
            Lookups { keys: Vec::with_capacity(1024), rows: Vec::with_capacity(CACHED_ROWS_MAX), value_bytes: 0 };
        CachedRows { rows, last: RefCell::new(last) }
    }
}

impl Rows for CachedRows<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        let mut last = self.last.borrow_mut();
        let Lookups { keys, rows, value_bytes } = &mut *last;
        if let Some((_, row)) = rows.iter().rfind(|(at, _)| keys[at.clone()] == *key) {
            return Ok(row.clone());
        }
        let row = self.rows.get(key)?;
        if rows.len() == CACHED_ROWS_MAX || *value_bytes >= CACHED_BYTES_MAX {
            keys.clear();
            rows.clear();
            *value_bytes = 0;
        }
        rows.push((keys.len()..keys.len() + key.len(), row.clone()));
        keys.extend_from_slice(key);
        *value_bytes += row.as_ref().map_or(0, Bytes::len);
        Ok(row)
    }

    fn scan(&self, from: &[u8], to: &[u8], order: Order, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Error> {
        self.rows.scan(from, to, order, limit)
    }

    fn visit(&self, from: &[u8], to: &[u8], order: Order, portion: usize, row: OnRow) -> Flow {
        self.rows.visit(from, to, order, portion, row)
    }
}

/// Logs a storage failure, and converts it to the error for the caller.
pub(crate) fn engine_error(error: impl std::fmt::Display) -> Error {
    tracing::error!(%error, "cannot read rows");
    reasons::STORAGE.refuse(error.to_string())
}

/// Returns the group's time for a read of `rows`. It is never earlier than the time of the service's last applied log
/// entry. A restarted node's own clock may be earlier, because at start-up the node knew only the entries that had been
/// flushed (P13).
pub fn group_time(rows: &replica::Rows<'_>, service: &str, now: Time) -> Result<Time, Error> {
    let mark = cluster::runtime::mark_in(rows, service).map_err(engine_error)?;
    Ok(mark.map_or(now, |mark| now.max(wire::Rfc3339(mark.now_ns))))
}

/// Turns a prefix that ends with an account's name and its terminator into the prefix of all its installations.
pub(crate) fn of_installations(mut prefix: Vec<u8>) -> Vec<u8> {
    prefix.truncate(prefix.len() - 2);
    prefix.push(b'.');
    prefix
}

/// Reads any row of a command's group by its whole key.
pub(crate) fn read_row(tx: &sdk::Tx, key: &[u8]) -> Result<Option<Bytes>, Error> {
    Ok(sdk::Read::raw_scan(tx, key, &[key, &[0]].concat(), Order::Ascending, 1)?.pop().map(|(_, value)| value))
}

/// The error for a call that reached a group which no longer serves, or does not serve yet.
pub fn regrouping() -> Error {
    reasons::NO_LEADER.refuse("the cluster is switching to more groups just now").retry_after_ms(200)
}
