//! Range scans of a table, by key or by index.

use crate::index::{Sorts, is_live};
use crate::read::{has_expired, page_limit};
use crate::runtime::keys::{RowKey, successor};
use crate::runtime::{Order, broken_row, cursor, value::Value};
use crate::section;
use crate::table::{Stored, key_bytes, whole_key};
use crate::{Index, Limit, Read, Result, Table, TableKey};
use bytes::{Buf, Bytes};
use std::marker::PhantomData;

/// How many rows a scan reads in one batch after it has encountered expired rows.
const READ_ON_ROWS: usize = 16;

/// A builder for a scan of a table. `S` is the type that the scan is ordered by: the table's key or an index's sort
/// key.
pub struct Scan<'a, K, V: 'static, S = K> {
    reader: &'a dyn Read,
    table: &'a Table<K, V>,
    /// The index to scan, whose entries hold only row keys. With `None` the table itself is scanned.
    index: Option<&'static dyn Sorts<V>>,
    /// Extracts the row's key from the bytes after the prefix.
    key_of: fn(&[u8]) -> Option<K>,
    prefix: RowKey,
    from: Vec<u8>,
    to: Vec<u8>,
    order: Order,
    bytes: usize,
    sort: PhantomData<fn(&S)>,
}

/// The rows that were read, and whether more may follow.
struct Found<K, V> {
    /// Each row comes with the bytes of its scanned key that follow the scan's prefix. A cursor is made from these
    /// bytes.
    rows: Vec<(Bytes, K, V)>,
    more: bool,
}

impl<'a, K: TableKey, V: Stored> Scan<'a, K, V> {
    pub(crate) fn of(reader: &'a dyn Read, table: &'a Table<K, V>) -> Self {
        Scan::new(reader, table, None, whole_key)
    }
}

impl<'a, K: TableKey, V: Stored, I: TableKey> Scan<'a, K, V, I> {
    pub(crate) fn by(reader: &'a dyn Read, table: &'a Table<K, V>, index: &'static Index<V, I>) -> Self {
        assert!(table.layout.indexes().any(|known| known.name() == index.name), "{} has no such index", table.name());
        Scan::new(reader, table, Some(index), |key| whole_key(I::read(key)?.1))
    }
}

impl<'a, K: TableKey, V: Stored, S: TableKey> Scan<'a, K, V, S> {
    fn new(
        reader: &'a dyn Read,
        table: &'a Table<K, V>,
        index: Option<&'static dyn Sorts<V>>,
        key_of: fn(&[u8]) -> Option<K>,
    ) -> Self {
        let prefix = section::row_key(reader, index.map_or(table.name(), |index| index.name()));
        let (from, to) = (prefix.as_bytes().to_vec(), prefix.end());
        let (order, bytes) = (Order::Ascending, usize::MAX);
        Scan { reader, table, index, key_of, prefix, from, to, order, bytes, sort: PhantomData }
    }

    /// Starts at `key`, inclusive.
    pub fn from(mut self, key: &S) -> Self {
        self.from = self.at(key);
        self
    }

    /// Starts after `key`.
    pub fn after(mut self, key: &S) -> Self {
        self.from = match self.index {
            // Several rows may have the same sort key, so skip all of them.
            Some(_) => successor(&self.at(key)),
            None => [&self.at(key)[..], &[0]].concat(),
        };
        self
    }

    /// Ends before `key`.
    pub fn before(mut self, key: &S) -> Self {
        self.to = self.at(key);
        self
    }

    /// Reads only the rows whose key equals `part`. If the keys are pairs, `part` is compared with their first element.
    pub fn only(mut self, part: &impl TableKey) -> Self {
        let part = self.prefix.clone().row(&key_bytes(part));
        (self.from, self.to) = (part.as_bytes().to_vec(), part.end());
        self
    }

    /// Reads in descending order.
    pub fn backwards(mut self) -> Self {
        self.order = Order::Descending;
        self
    }

    /// Stops before the rows exceed `bytes` in total. The first row is always returned.
    pub fn within(mut self, bytes: usize) -> Self {
        self.bytes = bytes;
        self
    }

    /// Returns up to `limit` rows that have not expired.
    pub fn take(self, limit: usize) -> Result<Vec<(K, V)>> {
        Ok(self.read(limit)?.rows.into_iter().map(|(_, key, value)| (key, value)).collect())
    }

    /// Returns a page of rows and the cursor of the next page, which is empty at the end. `limit` and `after` come from
    /// the request: a limit of 0 or less selects the default page size, and an empty cursor selects the first page. A
    /// limit above the maximum and a cursor of another listing are refused.
    pub fn page(mut self, sizes: Limit, limit: i64, after: &str) -> Result<(Vec<(K, V)>, String)> {
        let limit = page_limit(sizes, limit)?;
        if !after.is_empty() {
            let last = cursor::read(after)?;
            (self.key_of)(&last).ok_or_else(cursor::foreign)?;
            let last = self.prefix.clone().row(&last).as_bytes().to_vec();
            match self.order {
                Order::Ascending => self.from = self.from.max([&last[..], &[0]].concat()),
                Order::Descending => self.to = self.to.min(last),
            }
        }
        let Found { mut rows, more } = self.read(limit + 1)?;
        let more = more || rows.len() > limit;
        rows.truncate(limit);
        let cursor = rows.last().filter(|_| more).map(|(place, ..)| cursor::write(place)).unwrap_or_default();
        Ok((rows.into_iter().map(|(_, key, value)| (key, value)).collect(), cursor))
    }

    /// Returns the first row that has not expired.
    pub fn first(self) -> Result<Option<(K, V)>> {
        Ok(self.take(1)?.pop())
    }

    fn at(&self, key: &S) -> Vec<u8> {
        let mut whole = Vec::with_capacity(self.prefix.as_bytes().len() + 96);
        whole.extend_from_slice(self.prefix.as_bytes());
        key.write(&mut whole);
        whole
    }

    fn read(mut self, limit: usize) -> Result<Found<K, V>> {
        let mut found = Found { rows: vec![], more: false };
        let portion = self.table.layout.portion();
        let (mut wanted, mut bytes) = (limit.min(portion), 0);
        // Expired rows stay in storage until they are swept, so keep reading until enough live rows are found.
        while found.rows.len() < limit && self.from < self.to {
            let page = self.reader.raw_scan(&self.from, &self.to, self.order, wanted)?;
            let is_last = page.len() < wanted;
            match (page.last(), self.order) {
                (Some((last, _)), Order::Ascending) => self.from = [&last[..], &[0][..]].concat(),
                (Some((last, _)), Order::Descending) => self.to = last.to_vec(),
                (None, _) => {}
            }
            found.rows.reserve(page.len());
            for (mut place, stored) in page {
                place.advance(self.prefix.as_bytes().len());
                let Some((key, value, size)) = self.open(&place, stored)? else { continue };
                if bytes + size > self.bytes && !found.rows.is_empty() {
                    found.more = true;
                    return Ok(found);
                }
                bytes += size;
                found.rows.push((place, key, value));
                if found.rows.len() == limit {
                    return Ok(found);
                }
            }
            if is_last {
                break;
            }
            wanted = (limit - found.rows.len()).clamp(READ_ON_ROWS, portion);
        }
        Ok(found)
    }

    /// Returns the row for a scanned entry and its size, or `None` if the row is missing or has expired.
    fn open(&self, place: &[u8], stored: Bytes) -> Result<Option<(K, V, usize)>> {
        let (name, now) = (self.table.name(), self.reader.scope().now.0);
        let key = (self.key_of)(place).ok_or_else(|| broken_row(name, "its key does not decode"))?;
        let stored = match self.index {
            None => Value::decode(name, stored)?,
            Some(index) if !is_live(index.name(), stored, now)? => return Ok(None),
            Some(_) => match self.reader.live(name, &key_bytes(&key))? {
                Some(stored) => stored,
                None => return Ok(None),
            },
        };
        if has_expired(self.reader, &self.table.layout, &stored)? {
            return Ok(None);
        }
        let (size, value) = (stored.payload.len(), self.table.layout.decode(&stored)?);
        // Skip an index entry that does not match the row's sort key. That happens if the entry was written by a binary
        // with a different index function.
        let is_elsewhere =
            |index: &dyn Sorts<V>| index.key(&value).is_none_or(|sort| place != [&sort[..], &key_bytes(&key)].concat());
        if self.index.is_some_and(is_elsewhere) {
            return Ok(None);
        }
        Ok(Some((key, value, size)))
    }
}
