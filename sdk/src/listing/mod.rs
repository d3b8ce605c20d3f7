//! Listings, which implement the endpoints that read from all groups (gathers). A listing reads one row of every
//! entity, ordered by entity id or by an index, and returns the rows in pages. In the code, a *line* is one item of a
//! page, and its *place* is the key that it sorts by.

mod nearest;

pub use nearest::{CurveIndex, Nearest};

use crate::index::{Sorts, is_live};
use crate::runtime::keys::{self, RowKey};
use crate::runtime::{Order, Rows, broken_row, cursor, value::Value};
use crate::table::{RawLayout, Stored};
use crate::{Index, Page, Result, Row, TableKey, Time};
use serde::Serialize;
use std::any::Any;
use std::sync::Arc;

/// Lists the entities that have a given row. The runtime handles the limit, the cursor and the merge.
pub struct Listing<R: Page, V: 'static> {
    row: &'static Row<V>,
    item: fn(&str, V, &R) -> Option<R::Item>,
    implicit: Option<Implicit<V>>,
    prefix: fn(&R) -> &str,
    by: Option<&'static dyn Sorts>,
    nearest: Option<Nearest<R, V>>,
    order: Order,
}

/// The id of an entity that is listed even without a row, and a function that returns its default row.
type Implicit<V> = (&'static str, fn() -> V);

/// A [`Listing`] for one request, with its types erased so that it is compiled only once.
struct RawListing<'a> {
    layout: &'a RawLayout,
    implicit: Option<&'static str>,
    by: Option<&'static dyn Sorts>,
    order: Order,
    item: EncodeItem<'a>,
}

/// See [`Listing::encoded_item`].
type EncodeItem<'a> = &'a dyn Fn(&str, Option<&Value>, RowFilter) -> Result<Option<Vec<u8>>>;
type RowFilter<'a> = &'a dyn Fn(&dyn Any) -> bool;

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
        Listing { by: Some(index), ..self }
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
        let raw = RawListing {
            layout: &self.row.layout,
            implicit: self.implicit.map(|(entity, _)| entity),
            by: self.by,
            order: self.order,
            item: &|entity, stored, is_wanted| self.encoded_item(request, entity, stored, is_wanted),
        };
        let Some(nearest) = &self.nearest else { return raw.part(scope, (self.prefix)(request)) };
        let (index, class) = (nearest.among)(request)?;
        raw.nearest_part(scope, index.name, &class, &|points| (nearest.distances)(request, points))
    }

    /// Returns an entity's item, or `None` if it is left out. Only the implicit entity has no stored row.
    fn encoded_item(
        &self,
        request: &R,
        entity: &str,
        stored: Option<&Value>,
        is_wanted: RowFilter,
    ) -> Result<Option<Vec<u8>>> {
        let row = match (stored, self.implicit) {
            (Some(stored), _) => self.row.layout.decode(stored)?,
            (None, Some((_, default))) => default(),
            (None, None) => return Ok(None),
        };
        if !is_wanted(&row) {
            return Ok(None);
        }
        match &(self.item)(entity, row, request) {
            Some(item) => wire::endpoint::encode(item).map(Some),
            None => Ok(None),
        }
    }
}

impl RawListing<'_> {
    fn part(&self, scope: &GatherScope, prefix: &str) -> Result<Part> {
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
        let mut implicit = self.implicit_here(scope)?.filter(|entity| entity.starts_with(prefix));
        // Rows are read in batches, because a row may be large even if its listed item is small.
        let portion = scope.limit.min(self.layout.portion());
        let (mut looked, mut said) = (0_usize, 0);
        while part.lines.len() < scope.limit && from < to {
            let page = scope.rows.scan(&from, &to, self.order, portion)?;
            let more = page.len() == portion;
            for (key, bytes) in page {
                let (place, entity) = self.parse(&all, &key)?;
                if let Some(absent) = implicit.take_if(|absent| *absent < entity.as_str()) {
                    part.lines.extend(self.line(absent.as_bytes(), absent, None, &|_| true)?);
                }
                match self.order {
                    Order::Ascending => from = [&key[..], &[0][..]].concat(),
                    Order::Descending => to = key.to_vec(),
                }
                let (value, bytes) = self.live(scope, &entity, bytes)?;
                looked = looked.saturating_add(1 + bytes / BYTES_AS_A_ROW);
                if let Some(value) = value
                    && let Some(line) = self.line(&place, &entity, Some(&value), &|row| self.is_at(&place, row))?
                {
                    said += line.bytes();
                    part.lines.push(line);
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
        if let Some(absent) = implicit {
            part.lines.extend(self.line(absent.as_bytes(), absent, None, &|_| true)?);
        }
        part.looked_to = None;
        Ok(part.cut(scope.limit))
    }

    /// Returns the key prefix under which the account's entities are stored in this listing's order.
    fn all(&self, scope: &GatherScope) -> RowKey {
        match &self.by {
            Some(by) => RowKey::ordered(&scope.account, scope.service, by.name()),
            None => RowKey::table(&scope.account, scope.service, self.layout.name),
        }
    }

    /// Returns the storage key that corresponds to `place`, an item's position in the listing's order.
    fn key(&self, scope: &GatherScope, place: &[u8]) -> Result<RowKey> {
        let Some(by) = &self.by else {
            let entity = std::str::from_utf8(place).map_err(|_| cursor::foreign())?;
            return Ok(RowKey::entity(&scope.account, scope.service, self.layout.name, entity));
        };
        let entity = by.skip_key(place).and_then(keys::unescape).filter(|(_, rest)| rest.is_empty());
        entity.ok_or_else(cursor::foreign)?;
        Ok(self.all(scope).row(place))
    }

    /// Extracts an item's position in the listing's order, and its entity id, from the key of a row or an index entry.
    fn parse(&self, all: &RowKey, key: &[u8]) -> Result<(Vec<u8>, String)> {
        let place = &key[all.as_bytes().len()..];
        let name = match &self.by {
            Some(by) => by.skip_key(place),
            None => Some(place),
        };
        let entity = name.and_then(keys::unescape).and_then(|(entity, _)| String::from_utf8(entity).ok());
        let entity = entity.ok_or_else(|| broken_row(self.layout.name, "its key does not decode"))?;
        Ok((if self.by.is_some() { place.to_vec() } else { entity.clone().into_bytes() }, entity))
    }

    /// Returns the entity's row unless it has expired, and the number of bytes read. `found` is the value that the scan
    /// returned, which is either the row or an index entry.
    fn live(&self, scope: &GatherScope, entity: &str, found: bytes::Bytes) -> Result<(Option<Value>, usize)> {
        let Some(by) = &self.by else {
            let bytes = found.len();
            return Ok((live(self.layout, found, scope.now)?, bytes));
        };
        if !is_live(by.name(), found, scope.now.0)? {
            return Ok((None, 0));
        }
        self.row_of(scope, entity)
    }

    /// Returns whether a row's sort key matches its index entry. It does not if a program with another index function
    /// wrote the entry.
    fn is_at(&self, place: &[u8], row: &dyn Any) -> bool {
        let Some(by) = self.by else { return true };
        let sort = place.len() - by.skip_key(place).map_or(0, <[u8]>::len);
        by.key(row).is_some_and(|key| key == place[..sort])
    }

    fn row_of(&self, scope: &GatherScope, entity: &str) -> Result<(Option<Value>, usize)> {
        let key = RowKey::entity(&scope.account, scope.service, self.layout.name, entity);
        let Some(stored) = scope.rows.get(key.as_bytes())? else { return Ok((None, 0)) };
        let bytes = stored.len();
        Ok((live(self.layout, stored, scope.now)?, bytes))
    }

    /// Returns the entity set with [`Listing::implicit`], if it belongs to this group and page and has no stored row.
    fn implicit_here(&self, scope: &GatherScope) -> Result<Option<&'static str>> {
        let Some(entity) = self.implicit else { return Ok(None) };
        if !(scope.owns)(entity) || scope.after.as_deref().is_some_and(|after| after >= entity.as_bytes()) {
            return Ok(None);
        }
        Ok(self.row_of(scope, entity)?.0.is_none().then_some(entity))
    }

    fn line(&self, place: &[u8], entity: &str, row: Option<&Value>, is_wanted: RowFilter) -> Result<Option<Gathered>> {
        let item = (self.item)(entity, row, is_wanted)?;
        Ok(item.map(|item| Gathered { place: place.to_vec(), item: wire::Bytes(item) }))
    }
}

fn live(layout: &RawLayout, bytes: bytes::Bytes, now: Time) -> Result<Option<Value>> {
    let stored = Value::decode(layout.name, bytes)?;
    Ok((!stored.is_due(now.0)).then_some(stored))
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
