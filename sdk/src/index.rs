//! Secondary indexes, which are written in the same commit as their rows.

use crate::runtime::keys::RowKey;
use crate::runtime::{Order, value::Value};
use crate::section;
use crate::table::{RawLayout, SortKeys, TableKey, key_bytes};
use crate::{Read, Reason, Result, Tx};
use bytes::Bytes;
use std::any::Any;

/// A secondary index. On a [`Table`](crate::Table) it orders the rows of one entity ([`Read::scan_by`]). On a
/// [`Row`](crate::Row) it orders the entities of an account ([`Listing::by`](crate::Listing::by)).
///
/// Every write of an indexed row first reads the old row. Rows that are older than the index are not in it until they
/// are written again.
pub struct Index<V, I> {
    pub(crate) name: &'static str,
    of: fn(&V) -> Option<I>,
    taken: Option<(Reason, &'static str)>,
}

impl<V, I: TableKey> Index<V, I> {
    /// Creates an index. `of` returns a row's sort key, or `None` to leave the row out. `name` is part of every stored
    /// key and must never change.
    pub const fn new(name: &'static str, of: fn(&V) -> Option<I>) -> Index<V, I> {
        Index { name, of, taken: None }
    }

    /// Makes the sort key unique within an entity, and sets the error for a duplicate. This works only on tables.
    pub const fn unique(mut self, taken: Reason, detail: &'static str) -> Self {
        self.taken = Some((taken, detail));
        self
    }
}

/// An [`Index`] with the types of its rows and its sort key erased.
pub(crate) trait Sorts: Sync {
    fn name(&self) -> &'static str;
    fn key(&self, value: &dyn Any) -> Option<Vec<u8>>;
    fn taken(&self) -> Option<(Reason, &'static str)>;
    /// Returns what follows the sort key at the front of `entry`.
    fn skip_key<'a>(&self, entry: &'a [u8]) -> Option<&'a [u8]>;
}

impl<V: 'static, I: TableKey> Sorts for Index<V, I> {
    fn name(&self) -> &'static str {
        self.name
    }
    fn key(&self, value: &dyn Any) -> Option<Vec<u8>> {
        let value = value.downcast_ref().expect("an index has the same type of rows as its table");
        (self.of)(value).map(|key| key_bytes(&key))
    }
    fn taken(&self) -> Option<(Reason, &'static str)> {
        self.taken
    }
    fn skip_key<'a>(&self, entry: &'a [u8]) -> Option<&'a [u8]> {
        Some(I::read(entry)?.1)
    }
}

/// A write or a deletion of a row, with the type of its value erased.
pub(crate) struct Change<'a> {
    pub(crate) layout: &'a RawLayout,
    pub(crate) row_key: &'a [u8],
    /// Returns the sort keys of the row that is replaced.
    pub(crate) old_keys: &'a dyn Fn(&Value) -> Result<SortKeys>,
    pub(crate) new: Option<&'a dyn Any>,
    pub(crate) due_ns: i64,
}

impl Tx<'_> {
    /// Updates the index entries of the row at `key` to match a change of the row.
    pub(crate) fn reindex(&mut self, key: &RowKey, change: &Change) -> Result<()> {
        let Change { layout, row_key, .. } = *change;
        if !layout.is_indexed() {
            return Ok(());
        }
        assert!(
            !layout.single || self.section.is_empty(),
            "row {} has an index: keep it outside sections",
            layout.name
        );
        // An expired row that has not been swept yet still has index entries, so it is read too.
        let old_keys = match self.raw_get(key)? {
            Some(bytes) => (change.old_keys)(&Value::decode(layout.name, bytes)?)?,
            None => SortKeys::default(),
        };
        let new_keys = change.new.map(|new| layout.sort_keys(new)).unwrap_or_default();
        // Check every unique index before writing, because a command may handle the error and continue.
        for (index, new) in layout.indexes().zip(&new_keys) {
            if let Some((reason, detail)) = index.taken()
                && let Some(new) = new
                && self.is_taken(index.name(), new, row_key)?
            {
                return Err(reason.because(detail));
            }
        }
        for ((index, old), new) in layout.indexes().zip(old_keys).zip(new_keys) {
            if let Some(old) = old.filter(|old| new.as_ref() != Some(old)) {
                let place = self.index_key(layout.single, index.name(), &old, row_key);
                self.displace(place, layout.expiring)?;
            }
            if let Some(new) = new {
                let place = self.index_key(layout.single, index.name(), &new, row_key);
                self.place(place, Value::encode(1, change.due_ns, &[]), change.due_ns, layout.expiring)?;
            }
        }
        Ok(())
    }

    fn index_key(&self, single: bool, index: &'static str, sort: &[u8], row_key: &[u8]) -> RowKey {
        let scope = self.scope();
        match single {
            true => RowKey::ordered(&scope.account, scope.service, index).row(sort).entity_at_end(&scope.entity),
            false => section::row_key(self, index).row(sort).row(row_key),
        }
    }

    /// Returns whether another live row of the entity has this sort key.
    fn is_taken(&self, index: &'static str, sort: &[u8], row_key: &[u8]) -> Result<bool> {
        let same = section::row_key(self, index).row(sort);
        let (mut from, to) = (same.as_bytes().to_vec(), same.end());
        loop {
            let Some((key, value)) = self.raw_scan(&from, &to, Order::Ascending, 1)?.pop() else { return Ok(false) };
            let is_other = &key[same.as_bytes().len()..] != row_key;
            if is_other && !Value::decode(index, value)?.is_due(self.now().0) {
                return Ok(true);
            }
            from = [&key[..], &[0]].concat();
        }
    }
}

/// Returns whether an index entry, which holds only an expiry time, has not expired.
pub(crate) fn is_live(index: &str, stored: Bytes, now_ns: i64) -> Result<bool> {
    Ok(!Value::decode(index, stored)?.is_due(now_ns))
}
