//! A consistent view of the stored rows: the pending writes, layered over a RocksDB snapshot.

use super::Rocks;
use super::error::classified;
use super::pending::{Pending, take_next};
use super::row::Hashed;
use crate::state::{Error, OnRow, Order, View};
use bytes::Bytes;
use rocksdb::{ReadOptions, Snapshot};
use std::cmp::Ordering;
use std::ops::Range;
use std::sync::{Arc, PoisonError};

pub struct RocksView<'a> {
    pending: Arc<Pending>,
    snapshot: Snapshot<'a>,
    /// The number of a batch that this view is known to include.
    seen: u64,
    rocks: &'a Rocks,
}

impl RocksView<'_> {
    pub fn of(rocks: &Rocks) -> RocksView<'_> {
        let seen = rocks.rows.finished();
        // Hold the lock while taking the snapshot, so that the snapshot is not newer than the buffer. RocksDB receives
        // newer writes only after the buffer is replaced.
        let pending = rocks.pending.read().unwrap_or_else(PoisonError::into_inner);
        RocksView { snapshot: rocks.db.snapshot(), pending: pending.clone(), seen, rocks }
    }
}

impl View for RocksView<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        let read = |fill_cache| {
            let mut options = ReadOptions::default();
            options.fill_cache(fill_cache);
            self.snapshot.get_opt(key, options)
        };
        let (Rocks { rows, bulk, .. }, hashed) = (self.rocks, Hashed::of(key));
        rows.get(hashed, self.seen, || match self.pending.get(hashed) {
            Some(row) => Ok(row.shared_stored()),
            None => Ok(bulk.get(key, read).map_err(classified)?.map(Bytes::from)),
        })
    }

    fn visit(&self, range: Range<&[u8]>, order: Order, row: OnRow) -> Result<(), Error> {
        let mut options = ReadOptions::default();
        options.set_iterate_lower_bound(range.start);
        options.set_iterate_upper_bound(range.end);
        let mut underlying = self.snapshot.raw_iterator_opt(options);
        let first = if order == Order::Ascending { Ordering::Less } else { Ordering::Greater };
        match order {
            Order::Ascending => underlying.seek_to_first(),
            Order::Descending => underlying.seek_to_last(),
        }
        let mut runs = self.pending.within(range);
        let mut buffered = take_next(&mut runs, first);
        loop {
            let (key, stored) = match (underlying.item(), buffered) {
                (Some((key, stored)), buffered) if buffered.is_none_or(|buffered| key.cmp(buffered.key()) == first) => {
                    (key, Some(stored))
                }
                (Some(_), Some(buffered)) => (buffered.key(), buffered.stored()),
                // An iterator stops in the same way at an error and at the end of the range. Only its status
                // distinguishes them.
                (_, buffered) => match underlying.status().map(|()| buffered).map_err(classified)? {
                    Some(buffered) => (buffered.key(), buffered.stored()),
                    None => return Ok(()),
                },
            };
            if stored.is_some_and(|stored| row(key, stored).is_break()) {
                return Ok(());
            }
            if buffered.is_some_and(|buffered| buffered.key() == key) {
                buffered = take_next(&mut runs, first);
            }
            match order {
                _ if underlying.key() != Some(key) => {}
                Order::Ascending => underlying.next(),
                Order::Descending => underlying.prev(),
            }
        }
    }
}
