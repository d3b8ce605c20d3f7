//! Range scans of a table, by key or by index.

use crate::index::{Sorts, is_live};
use crate::read::{has_expired, page_limit};
use crate::runtime::keys::{RowKey, successor};
use crate::runtime::{Flow, Order, broken_row, cursor, value::Value};
use crate::section;
use crate::table::{RawLayout, Stored, key_bytes, whole_key};
use crate::{Index, Limit, Read, Result, Table, TableKey};
use bytes::{Buf, Bytes};
use std::any::Any;
use std::borrow::Cow;
use std::marker::PhantomData;
use std::ops::ControlFlow;

/// How many rows a scan reads in one batch after it has encountered expired rows.
const READ_ON_ROWS: usize = 16;

/// A builder for a scan of a table. `S` is the type that the scan is ordered by: the table's key or an index's sort
/// key.
pub struct Scan<'a, K, V: 'static, S = K> {
    table: &'a Table<K, V>,
    /// Extracts the row's key from the bytes after the prefix.
    key_of: fn(&[u8]) -> Option<K>,
    raw: RawScan<'a>,
    sort: PhantomData<fn(&S)>,
}

/// The part of a [`Scan`] that works on bytes, and so is compiled only once.
struct RawScan<'a> {
    reader: &'a dyn Read,
    layout: &'a RawLayout,
    /// The index to scan, whose entries hold only row keys. With `None` the table itself is scanned.
    index: Option<&'static dyn Sorts>,
    prefix: RowKey,
    from: Vec<u8>,
    to: Vec<u8>,
    order: Order,
    bytes: usize,
}

/// Decodes and collects the row of a scanned entry, and returns its size, or `None` if the entry has no live row. It
/// gets the entry's *place*, which is its key without the scan's prefix, and the entry's value.
type Collect<'a> = &'a mut dyn FnMut(&[u8], Bytes) -> Result<Option<usize>>;

/// Which of the collected rows belong to the result.
#[derive(Default)]
struct Found {
    count: usize,
    /// The place of the last row of the result, from which a cursor is made.
    last: Option<Bytes>,
    /// Whether one more row was collected, which did not fit.
    more: bool,
}

impl<'a, K: TableKey, V: Stored> Scan<'a, K, V> {
    pub(crate) fn of(reader: &'a dyn Read, table: &'a Table<K, V>) -> Self {
        Scan::new(reader, table, None, whole_key)
    }

    /// Lends each row that has not expired to `visit`, until it returns a break. It is for long scans of a table by its
    /// key, which it reads with one iterator and without copies. [`Scan::within`] does not apply.
    #[doc(hidden)]
    pub fn each(self, visit: &mut dyn FnMut(LentRow<'_, K, V>) -> Flow) -> Flow {
        let RawScan { reader, layout, index, prefix, from, to, order, .. } = &self.raw;
        assert!(index.is_none(), "the rows of an index cannot be lent");
        reader.raw_visit(from, to, *order, layout.portion(), &mut |key, stored| {
            let (header, payload) = Value::split(layout.name, stored)?;
            if has_expired(*reader, layout, &header)? {
                return Ok(ControlFlow::Continue(()));
            }
            visit(LentRow { table: self.table, key: &key[prefix.as_bytes().len()..], version: header.version, payload })
        })
    }
}

/// A row that [`Scan::each`] lends.
#[doc(hidden)]
pub struct LentRow<'r, K, V: 'static> {
    table: &'r Table<K, V>,
    /// The encoded key.
    pub key: &'r [u8],
    version: u8,
    payload: &'r [u8],
}

impl<'r, K: TableKey, V: Stored> LentRow<'r, K, V> {
    pub fn decoded_key(&self) -> Result<K> {
        whole_key(self.key).ok_or_else(|| broken_row(self.table.name(), "its key does not decode"))
    }

    pub fn value(&self) -> Result<V> {
        self.table.layout.decode_payload(self.version, self.payload)
    }

    /// Decodes the value as `B`, which has the fields of `V` but borrows their text.
    pub fn borrowed<B: serde::Deserialize<'r> + From<V>>(&self) -> Result<B> {
        if self.version != self.table.layout.version {
            return self.value().map(B::from);
        }
        wire::codec::decode_borrowed(self.payload).map_err(|why| broken_row(self.table.name(), why))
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
        index: Option<&'static dyn Sorts>,
        key_of: fn(&[u8]) -> Option<K>,
    ) -> Self {
        Scan { table, key_of, raw: RawScan::new(reader, &table.layout, index), sort: PhantomData }
    }

    /// Starts at `key`, inclusive.
    pub fn from(mut self, key: &S) -> Self {
        self.raw.from = self.at(key);
        self
    }

    /// Starts after `key`.
    pub fn after(mut self, key: &S) -> Self {
        self.raw.from = match self.raw.index {
            // Several rows may have the same sort key, so skip all of them.
            Some(_) => successor(&self.at(key)),
            None => [&self.at(key)[..], &[0]].concat(),
        };
        self
    }

    /// Ends before `key`.
    pub fn before(mut self, key: &S) -> Self {
        self.raw.to = self.at(key);
        self
    }

    /// Reads only the rows whose key equals `part`. If the keys are pairs, `part` is compared with their first element.
    pub fn only(mut self, part: &impl TableKey) -> Self {
        let part = self.raw.prefix.clone().row(&key_bytes(part));
        (self.raw.from, self.raw.to) = (part.as_bytes().to_vec(), part.end());
        self
    }

    /// Reads in descending order.
    pub fn backwards(mut self) -> Self {
        self.raw.order = Order::Descending;
        self
    }

    /// Stops before the rows exceed `bytes` in total. The first row is always returned.
    pub fn within(mut self, bytes: usize) -> Self {
        self.raw.bytes = bytes;
        self
    }

    /// Returns up to `limit` rows that have not expired.
    pub fn take(self, limit: usize) -> Result<Vec<(K, V)>> {
        let mut rows = Vec::new();
        self.read(limit, limit, &mut rows)?;
        Ok(rows)
    }

    /// Returns a page of rows and the cursor of the next page, which is empty at the end. `limit` and `after` come from
    /// the request: a limit of 0 or less selects the default page size, and an empty cursor selects the first page. A
    /// limit above the maximum and a cursor of another listing are refused.
    pub fn page(mut self, sizes: Limit, limit: i64, after: &str) -> Result<(Vec<(K, V)>, String)> {
        let limit = page_limit(sizes, limit)?;
        self.raw.resume(after, &|place| (self.key_of)(place).is_some())?;
        let mut rows = Vec::new();
        let found = self.read(limit + 1, limit, &mut rows)?;
        Ok((rows, found.cursor()))
    }

    /// Returns the first row that has not expired.
    pub fn first(self) -> Result<Option<(K, V)>> {
        Ok(self.take(1)?.pop())
    }

    fn at(&self, key: &S) -> Vec<u8> {
        let mut whole = Vec::with_capacity(self.raw.prefix.as_bytes().len() + 96);
        whole.extend_from_slice(self.raw.prefix.as_bytes());
        key.write(&mut whole);
        whole
    }

    /// Reads up to `limit` rows, and leaves at most `kept_max` of them in `rows`.
    fn read(&self, limit: usize, kept_max: usize, rows: &mut Vec<(K, V)>) -> Result<Found> {
        let found = self.raw.read(limit, kept_max, &mut |place, entry| self.collect(place, entry, rows))?;
        rows.truncate(found.count);
        Ok(found)
    }

    /// See [`Collect`].
    fn collect(&self, place: &[u8], entry: Bytes, rows: &mut Vec<(K, V)>) -> Result<Option<usize>> {
        let Some(key) = (self.key_of)(place) else {
            return Err(broken_row(self.table.name(), "its key does not decode"));
        };
        let row_key = if self.raw.index.is_some() { key_bytes(&key) } else { Vec::new() };
        let Some(stored) = self.raw.live_row(&row_key, entry)? else { return Ok(None) };
        let value = self.table.layout.decode(&stored)?;
        if self.raw.is_elsewhere(place, &row_key, &value) {
            return Ok(None);
        }
        rows.push((key, value));
        Ok(Some(stored.payload.len()))
    }
}

impl<'a> RawScan<'a> {
    fn new(reader: &'a dyn Read, layout: &'a RawLayout, index: Option<&'static dyn Sorts>) -> Self {
        let prefix = section::row_key(reader, index.map_or(layout.name, |index| index.name()));
        let (from, to) = (prefix.as_bytes().to_vec(), prefix.end());
        RawScan { reader, layout, index, prefix, from, to, order: Order::Ascending, bytes: usize::MAX }
    }

    /// Narrows the range to what follows the cursor `after`, unless that is empty.
    fn resume(&mut self, after: &str, is_place: &dyn Fn(&[u8]) -> bool) -> Result<()> {
        if after.is_empty() {
            return Ok(());
        }
        let last = cursor::read(after)?;
        if !is_place(&last) {
            return Err(cursor::foreign());
        }
        let last = self.prefix.clone().row(&last).as_bytes().to_vec();
        match self.order {
            Order::Ascending => self.from = std::mem::take(&mut self.from).max([&last[..], &[0]].concat()),
            Order::Descending => self.to = std::mem::take(&mut self.to).min(last),
        }
        Ok(())
    }

    fn read(&self, limit: usize, kept_max: usize, collect: Collect) -> Result<Found> {
        let mut found = Found::default();
        let (mut from, mut to) = (Cow::from(&self.from), Cow::from(&self.to));
        let portion = self.layout.portion();
        let mut wanted = limit.min(portion);
        let mut bytes = 0;
        // Expired rows stay in storage until they are swept, so keep reading until enough live rows are found.
        while found.count < limit && from < to {
            let page = self.reader.raw_scan(&from, &to, self.order, wanted)?;
            let is_last = page.len() < wanted;
            match (page.last(), self.order) {
                (Some((last, _)), Order::Ascending) => from = [&last[..], &[0][..]].concat().into(),
                (Some((last, _)), Order::Descending) => to = last.to_vec().into(),
                (None, _) => {}
            }
            for (mut place, entry) in page {
                place.advance(self.prefix.as_bytes().len());
                let Some(size) = collect(&place, entry)? else { continue };
                if found.count == kept_max || (bytes + size > self.bytes && found.count > 0) {
                    found.more = true;
                    return Ok(found);
                }
                bytes += size;
                found.count += 1;
                found.last = Some(place);
                if found.count == limit {
                    return Ok(found);
                }
            }
            if is_last {
                break;
            }
            wanted = (limit - found.count).clamp(READ_ON_ROWS, portion);
        }
        Ok(found)
    }

    /// Returns the row for a scanned entry, unless it is missing or has expired. Only an index needs `row_key`.
    fn live_row(&self, row_key: &[u8], entry: Bytes) -> Result<Option<Value>> {
        let stored = match self.index {
            None => Value::decode(self.layout.name, entry)?,
            Some(index) if !is_live(index.name(), entry, self.reader.scope().now.0)? => return Ok(None),
            Some(_) => match self.reader.live(self.layout.name, row_key)? {
                Some(stored) => stored,
                None => return Ok(None),
            },
        };
        Ok((!has_expired(self.reader, self.layout, &stored)?).then_some(stored))
    }

    /// Returns whether an index entry does not match its row's sort key. That happens if the entry was written by a
    /// binary with a different index function.
    fn is_elsewhere(&self, place: &[u8], row_key: &[u8], value: &dyn Any) -> bool {
        self.index.is_some_and(|index| index.key(value).is_none_or(|sort| place != [&sort[..], row_key].concat()))
    }
}

impl Found {
    /// Returns the cursor of the next page, which is empty at the end.
    fn cursor(self) -> String {
        self.last.filter(|_| self.more).map(|place| cursor::write(&place)).unwrap_or_default()
    }
}
