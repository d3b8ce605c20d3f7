//! Listings, which implement the endpoints that read from all groups (gathers). A listing reads one row of every
//! entity, ordered by entity id or by an index, and returns the rows in pages. In the code, a *line* is one item of a
//! page, and its *place* is the key that it sorts by.

mod nearest;

pub use nearest::{CurveIndex, Nearest};

use crate::index::{Sorts, is_live};
use crate::runtime::keys::{self, RowKey};
use crate::runtime::{Order, Rows, broken_row, cursor, value::Value};
use crate::table::{Layout, Stored};
use crate::{Index, Page, Result, Row, TableKey, Time};
use serde::Serialize;
use std::sync::Arc;

/// Lists the entities that have a given row. The runtime handles the limit, the cursor and the merge.
pub struct Listing<R: Page, V: 'static> {
    row: &'static Row<V>,
    item: fn(&str, V, &R) -> Option<R::Item>,
    implicit: Option<Implicit<V>>,
    prefix: fn(&R) -> &str,
    by: Option<By<V>>,
    nearest: Option<Nearest<R, V>>,
    order: Order,
}

/// The id of an entity that is listed even without a row, and a function that returns its default row.
type Implicit<V> = (&'static str, fn() -> V);

/// An ordering by an index instead of by entity id.
struct By<V: 'static> {
    index: &'static dyn Sorts<V>,
    /// Skips the sort key in an index entry, and returns the bytes after it.
    rest: fn(&[u8]) -> Option<&[u8]>,
}

impl<R: Page, V: Stored> Listing<R, V> {
    /// Creates a listing of `row`. `item` builds an item from an entity's id and row, or returns `None` to leave it
    /// out.
    pub fn of(row: &'static Row<V>, item: fn(&str, V, &R) -> Option<R::Item>) -> Listing<R, V> {
        Listing { row, item, implicit: None, prefix: |_| "", by: None, nearest: None, order: Order::Ascending }
    }

    /// Reads only the entities whose id starts with the prefix from the request. In the order of an index, the prefix
    /// applies to the sort key, which must be a string.
    pub fn prefix(self, prefix: fn(&R) -> &str) -> Listing<R, V> {
        Listing { prefix, ..self }
    }

    /// Orders the entities by an index of the row, and those with equal sort keys by id.
    pub fn by<I: TableKey>(self, index: &'static Index<V, I>) -> Listing<R, V> {
        assert!(
            self.row.layout.indexes().any(|known| known.name() == index.name),
            "{} has no such index",
            self.row.name()
        );
        let by = Some(By { index, rest: |place| Some(I::read(place)?.1) });
        Listing { by, ..self }
    }

    /// Reverses the order.
    pub fn backwards(self) -> Listing<R, V> {
        Listing { order: Order::Descending, ..self }
    }

    /// Lists `entity` with `V::default()` if it has no row. This works only in ascending order of ids.
    pub fn implicit(mut self, entity: &'static str) -> Listing<R, V>
    where
        V: Default,
    {
        self.implicit = Some((entity, V::default));
        self
    }

    /// Returns the order in which the results of the groups are merged.
    pub(crate) fn order(&self) -> Order {
        assert!(
            self.implicit.is_none() || (self.by.is_none() && self.order == Order::Ascending),
            "a listing with an implicit entity must be in ascending order of entity ids"
        );
        self.order
    }

    /// Returns one group's part of a page: up to `scope.limit` items after `scope.after`.
    pub(crate) fn part(&self, scope: &GatherScope, request: &R) -> Result<Part> {
        if let Some(nearest) = &self.nearest {
            return self.nearest_part(nearest, scope, request);
        }
        let prefix = (self.prefix)(request);
        let all = self.all(scope);
        let within = all.clone().beginning(prefix);
        let (mut from, mut to) = (within.as_bytes().to_vec(), within.end());
        if let Some(after) = &scope.after {
            let last = self.key(scope, after)?;
            match self.order {
                Order::Ascending => from = from.max(last.end()),
                Order::Descending => to = to.min(last.as_bytes().to_vec()),
            }
        }
        let mut part = Part::default();
        let mut implicit = self.implicit_here(scope)?.filter(|(entity, _)| entity.starts_with(prefix));
        // Rows are read in batches, because a row may be large even if its listed item is small.
        let portion = scope.limit.min(self.row.layout.portion());
        let (mut looked, mut said) = (0_usize, 0);
        while part.lines.len() < scope.limit && from < to {
            let page = scope.rows.scan(&from, &to, self.order, portion)?;
            let more = page.len() == portion;
            for (key, bytes) in page {
                let (place, entity) = self.parse(&all, &key)?;
                if let Some((absent, row)) = implicit.take_if(|(absent, _)| *absent < entity.as_str()) {
                    self.line(absent.as_bytes(), absent, row, request, &mut part.lines)?;
                }
                match self.order {
                    Order::Ascending => from = [&key[..], &[0][..]].concat(),
                    Order::Descending => to = key.to_vec(),
                }
                let (value, bytes) = self.live(scope, &place, &entity, bytes)?;
                looked = looked.saturating_add(1 + bytes / BYTES_AS_A_ROW);
                if let Some(value) = value {
                    let before = part.lines.len();
                    self.line(&place, &entity, value, request, &mut part.lines)?;
                    said += part.lines[before..].iter().map(Gathered::bytes).sum::<usize>();
                }
                if looked >= scope.rows_max || said > PAGE_BYTES_MAX {
                    part.looked_to = Some(place);
                }
            }
            if !more {
                part.looked_to = None;
                break;
            }
            if part.looked_to.is_some() {
                return Ok(part.cut(scope.limit));
            }
        }
        if let Some((absent, row)) = implicit {
            self.line(absent.as_bytes(), absent, row, request, &mut part.lines)?;
        }
        part.looked_to = None;
        Ok(part.cut(scope.limit))
    }

    /// Returns the key prefix under which the account's entities are stored in this listing's order.
    fn all(&self, scope: &GatherScope) -> RowKey {
        match &self.by {
            Some(by) => RowKey::ordered(&scope.account, scope.service, by.index.name()),
            None => RowKey::table(&scope.account, scope.service, self.row.name()),
        }
    }

    /// Returns the storage key that corresponds to `place`, an item's position in the listing's order.
    fn key(&self, scope: &GatherScope, place: &[u8]) -> Result<RowKey> {
        let Some(by) = &self.by else {
            let entity = std::str::from_utf8(place).map_err(|_| cursor::foreign())?;
            return Ok(RowKey::entity(&scope.account, scope.service, self.row.name(), entity));
        };
        let entity = (by.rest)(place).and_then(keys::unescape).filter(|(_, rest)| rest.is_empty());
        entity.ok_or_else(cursor::foreign)?;
        Ok(self.all(scope).row(place))
    }

    /// Extracts an item's position in the listing's order, and its entity id, from the key of a row or an index entry.
    fn parse(&self, all: &RowKey, key: &[u8]) -> Result<(Vec<u8>, String)> {
        let place = &key[all.as_bytes().len()..];
        let name = match &self.by {
            Some(by) => (by.rest)(place),
            None => Some(place),
        };
        let entity = name.and_then(keys::unescape).and_then(|(entity, _)| String::from_utf8(entity).ok());
        let entity = entity.ok_or_else(|| broken_row(self.row.name(), "its key does not decode"))?;
        Ok((if self.by.is_some() { place.to_vec() } else { entity.clone().into_bytes() }, entity))
    }

    /// Returns the entity's row unless it has expired, and the number of bytes read. `found` is the value that the scan
    /// returned, which is either the row or an index entry.
    fn live(&self, scope: &GatherScope, place: &[u8], entity: &str, found: bytes::Bytes) -> Result<(Option<V>, usize)> {
        let Some(by) = &self.by else {
            let bytes = found.len();
            return Ok((live(&self.row.layout, found, scope.now)?, bytes));
        };
        if !is_live(by.index.name(), found, scope.now.0)? {
            return Ok((None, 0));
        }
        let sort = place.len() - (by.rest)(place).map_or(0, <[u8]>::len);
        // Skip the row if its sort key does not match the entry, which happens if a program with another index function
        // wrote the entry.
        let is_here = |value: &V| by.index.key(value).is_some_and(|key| key == place[..sort]);
        let (row, bytes) = self.row_of(scope, entity)?;
        Ok((row.filter(is_here), bytes))
    }

    fn row_of(&self, scope: &GatherScope, entity: &str) -> Result<(Option<V>, usize)> {
        let key = RowKey::entity(&scope.account, scope.service, self.row.name(), entity);
        let Some(stored) = scope.rows.get(key.as_bytes())? else { return Ok((None, 0)) };
        let bytes = stored.len();
        Ok((live(&self.row.layout, stored, scope.now)?, bytes))
    }

    /// Returns the entity set with [`Listing::implicit`], if it belongs to this group and page and has no stored row.
    fn implicit_here(&self, scope: &GatherScope) -> Result<Option<(&'static str, V)>> {
        let Some((entity, value)) = self.implicit else { return Ok(None) };
        if !(scope.owns)(entity) || scope.after.as_deref().is_some_and(|after| after >= entity.as_bytes()) {
            return Ok(None);
        }
        Ok(self.row_of(scope, entity)?.0.is_none().then(|| (entity, value())))
    }

    fn line(&self, place: &[u8], entity: &str, row: V, request: &R, found: &mut Vec<Gathered>) -> Result<()> {
        if let Some(item) = (self.item)(entity, row, request) {
            found.push(Gathered { place: place.to_vec(), item: wire::Bytes(wire::endpoint::encode(&item)?) });
        }
        Ok(())
    }
}

fn live<V: Stored>(layout: &Layout<V>, bytes: bytes::Bytes, now: Time) -> Result<Option<V>> {
    let stored = Value::decode(layout.name, bytes)?;
    if stored.is_due(now.0) { Ok(None) } else { layout.decode(&stored).map(Some) }
}

/// The most rows that a group scans for one page. The page then ends, even if it has few items or none.
const SCANNED_ROWS_MAX: usize = 10_000;
/// The maximum total size of a page's items, unless the first item alone is larger. A network frame holds twice as
/// much.
const PAGE_BYTES_MAX: usize = 4 << 20;
/// Large rows count more towards the scan limit: one extra row for every this many bytes.
const BYTES_AS_A_ROW: usize = 1024;

/// One group's contribution to a page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, serde::Deserialize)]
pub struct Part {
    pub lines: Vec<Gathered>,
    /// The position in the listing's order at which the group stopped scanning, if it stopped early.
    pub looked_to: Option<Vec<u8>>,
}

impl Part {
    fn bytes(&self) -> usize {
        self.lines.iter().map(Gathered::bytes).sum()
    }

    fn cut(mut self, limit: usize) -> Part {
        if self.lines.len() >= limit {
            self.looked_to = None;
        }
        self.lines.truncate(limit);
        self
    }
}

/// The page that a request asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PageRequest {
    pub limit: usize,
    /// The number of items to skip before the page begins.
    pub skip: usize,
    /// The [`cursor`] as the caller sent it.
    pub cursor: String,
}

impl PageRequest {
    /// Returns how many items to request from each group. One extra item shows whether there is another page.
    pub fn of_each(&self) -> usize {
        self.skip + self.limit + 1
    }

    /// Returns how many rows each group may scan. There is no limit with `skip`, because every skipped item must be
    /// counted.
    pub fn rows_max(&self) -> usize {
        if self.skip > 0 { usize::MAX } else { SCANNED_ROWS_MAX }
    }

    /// Returns the position after which the page begins, or `None` for the first page.
    pub fn after(&self) -> Result<Option<Vec<u8>>> {
        if self.cursor.is_empty() { Ok(None) } else { cursor::read(&self.cursor).map(Some) }
    }
}

/// Removes the items that do not fit into one reply, and records in each group's part where that part now ends.
pub fn trim_to_page<'p>(parts: impl Iterator<Item = &'p mut Part>, order: Order) {
    let mut parts: Vec<&mut Part> = parts.collect();
    if parts.iter().map(|part| part.bytes()).sum::<usize>() <= PAGE_BYTES_MAX {
        return;
    }
    let mut lines: Vec<&Gathered> = parts.iter().flat_map(|part| &part.lines).collect();
    lines.sort_by(|a, b| order.compare(&a.place, &b.place));
    let mut bytes = 0;
    let fits = lines.iter().take_while(|line| {
        bytes += line.bytes();
        bytes <= PAGE_BYTES_MAX
    });
    let last = lines[fits.count().max(1) - 1].place.clone();
    for part in &mut parts {
        part.lines.retain(|line| order.compare(&line.place, &last).is_le());
        let looked_to = part.looked_to.take().filter(|place| order.compare(place, &last).is_lt());
        part.looked_to = Some(looked_to.unwrap_or_else(|| last.clone()));
    }
}

/// Merges the groups' parts, each of up to [`PageRequest::of_each`] items. Returns the page and the cursor of the next
/// page.
pub fn merge(mut parts: Vec<Part>, wanted: &PageRequest, order: Order) -> (Vec<Gathered>, String) {
    trim_to_page(parts.iter_mut(), order);
    let before = |a: &[u8], b: &[u8]| order.compare(a, b).is_lt();
    let looked = parts.iter().filter_map(|part| part.looked_to.clone());
    let looked_to = looked.reduce(|a, b| if before(&a, &b) { a } else { b });
    let mut lines: Vec<Gathered> = parts.into_iter().flat_map(|part| part.lines).collect();
    // A group that stopped scanning early may have unread items after `looked_to`, so the page must end there.
    lines.retain(|line| looked_to.as_ref().is_none_or(|end| !before(end, &line.place)));
    lines.sort_by(|a, b| order.compare(&a.place, &b.place));
    lines.drain(..wanted.skip.min(lines.len()));
    let more = lines.len() > wanted.limit;
    lines.truncate(wanted.limit);
    let last = if more { lines.last().map(|line| &line.place) } else { looked_to.as_ref() };
    let cursor = last.map(|place| cursor::write(place)).unwrap_or_default();
    (lines, cursor)
}

/// One group's rows and the bounds of the page to read from them.
pub struct GatherScope<'a> {
    pub account: Arc<str>,
    pub service: &'static str,
    pub rows: &'a dyn Rows,
    pub now: Time,
    /// Only items after this position are read. See [`PageRequest::after`].
    pub after: Option<Vec<u8>>,
    /// See [`PageRequest::of_each`].
    pub limit: usize,
    /// See [`PageRequest::rows_max`].
    pub rows_max: usize,
    /// Returns whether this group owns an entity.
    pub owns: &'a dyn Fn(&str) -> bool,
}

/// An item of a page, with the key it sorts by.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, serde::Deserialize)]
pub struct Gathered {
    pub place: Vec<u8>,
    /// The item in the [binary encoding](wire::codec).
    pub item: wire::Bytes,
}

impl Gathered {
    fn bytes(&self) -> usize {
        self.place.len() + self.item.0.len()
    }
}
