//! Listings that are ordered by distance from a point that the request gives.
//!
//! This is a best-first search (Hjaltason and Samet, 1999) over an index whose keys lie on a space-filling curve. A
//! range of keys is split only if it may contain the nearest entity, so the cost of a page depends on its size and not
//! on the number of entities.

use super::{GatherScope, Listing, Part, RawListing};
use crate::runtime::keys::{self, RowKey};
use crate::runtime::{Order, broken_row, cursor};
use crate::table::{Stored, key_bytes};
use crate::{Index, Page, Result, TableKey};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::RangeInclusive;
use wire::error::reasons;

/// The number of keys that are read from a range before the rest of it is split in half.
const PORTION: usize = 16;
/// The most keys that a group reads for one page. Only a very large number of entities at the same distance reaches
/// this limit.
const KEYS_MAX: usize = 200_000;

/// An index that orders entities by a class, such as a type of place, and then by their point on a space-filling curve.
pub type CurveIndex<V> = Index<V, (String, u64)>;

type Class<V> = (&'static CurveIndex<V>, String);

/// See [`Listing::nearest`].
pub struct Nearest<R, V: 'static> {
    /// Returns the index to search and the class of entities within it. It may refuse the request.
    pub among: fn(&R) -> Result<Class<V>>,
    /// Returns the minimum and maximum distance for a range of points that share their leading bits, or `None` if the
    /// request excludes all of them. For a single point, both bounds are its distance.
    pub distances: fn(&R, RangeInclusive<u64>) -> Option<RangeInclusive<u64>>,
}

impl<R: Page, V: Stored> Listing<R, V> {
    /// Orders the entities by distance, and those at equal distance by id. This replaces any other order or prefix.
    pub fn nearest(self, nearest: Nearest<R, V>) -> Listing<R, V> {
        Listing { nearest: Some(nearest), ..self }
    }
}

impl RawListing<'_> {
    pub(super) fn nearest_part(
        &self,
        scope: &GatherScope,
        index: &'static str,
        class: &str,
        distances: Distances,
    ) -> Result<Part> {
        let mut search = Search::new(scope, index, class, distances)?;
        let (mut part, mut looked) = (Part::default(), 0);
        while part.lines.len() < scope.limit && part.looked_to.is_none() {
            let Some((distance, entity)) = search.next()? else { break };
            let place = [&distance.to_be_bytes(), entity.as_bytes()].concat();
            if let (Some(row), _) = self.row_of(scope, &entity)? {
                part.lines.extend(self.line(&place, &entity, Some(&row), &|_| true)?);
            }
            looked += 1;
            part.looked_to = (looked >= scope.rows_max).then_some(place);
        }
        Ok(part.cut(scope.limit))
    }
}

/// The sort key of a result: its distance, and then its entity id.
type Rank = (u64, String);
type Distances<'a> = &'a dyn Fn(RangeInclusive<u64>) -> Option<RangeInclusive<u64>>;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Entity,
    /// The points `first..=last`, whose keys have been read up to and including `read`.
    Range {
        first: u64,
        last: u64,
        read: Option<(u64, String)>,
    },
}

struct Search<'a> {
    scope: &'a GatherScope<'a>,
    index: &'static str,
    class: RowKey,
    distances: Distances<'a>,
    after: Option<Rank>,
    /// The pending steps, ordered by the lowest rank that each can produce.
    steps: BinaryHeap<Reverse<(Rank, Step)>>,
    keys_read: usize,
}

impl<'a> Search<'a> {
    fn new(scope: &'a GatherScope, index: &'static str, class: &str, distances: Distances<'a>) -> Result<Search<'a>> {
        let rank = |place| u64::read(place).and_then(|(far, name)| Some((far, str::from_utf8(name).ok()?.into())));
        let after = scope.after.as_deref().map(|place| rank(place).ok_or_else(cursor::foreign)).transpose()?;
        let class = RowKey::ordered(&scope.account, scope.service, index).row(&key_bytes(&class.to_string()));
        let mut search = Search { scope, index, class, distances, after, steps: BinaryHeap::new(), keys_read: 0 };
        search.plan(0, u64::MAX, None);
        Ok(search)
    }

    fn next(&mut self) -> Result<Option<Rank>> {
        while let Some(Reverse((rank, step))) = self.steps.pop() {
            match step {
                Step::Entity => return Ok(Some(rank)),
                Step::Range { first, last, read } => self.read(first, last, read)?,
            }
        }
        Ok(None)
    }

    /// Queues a range to be read later, unless it cannot contain a result.
    fn plan(&mut self, first: u64, last: u64, read: Option<(u64, String)>) {
        let Some((least, most)) = (self.distances)(first..=last).map(RangeInclusive::into_inner) else { return };
        let is_shown = self.after.as_ref().is_some_and(|(distance, _)| most < *distance);
        if is_shown || read.as_ref().is_some_and(|(point, _)| *point > last) {
            return;
        }
        let (mut read, mut name) = (read.filter(|(point, _)| *point >= first), String::new());
        // Entities at one point are stored in result order, so a page can resume among them without reading them all.
        if first == last {
            let shown = self.after.clone().filter(|(distance, _)| *distance == least);
            read = read.max(shown.map(|(_, entity)| (first, entity)));
            name = read.clone().map(|(_, entity)| entity).unwrap_or_default();
        }
        self.steps.push(Reverse(((least, name), Step::Range { first, last, read })));
    }

    /// Reads some keys of a range, and queues the rest as two halves.
    fn read(&mut self, first: u64, last: u64, mut read: Option<(u64, String)>) -> Result<()> {
        let at = |point: u64| self.class.clone().row(&key_bytes(&point));
        let from = match &read {
            Some((point, entity)) => at(*point).entity_at_end(entity).end(),
            None => at(first).as_bytes().to_vec(),
        };
        let found = self.scope.rows.scan(&from, &at(last).end(), Order::Ascending, PORTION)?;
        self.keys_read += found.len();
        if self.keys_read > KEYS_MAX {
            return Err(reasons::TOO_LARGE.refuse("too many entities are equally far away: narrow the search"));
        }
        for (key, _) in &found {
            let (point, entity) = self.parse(key).ok_or_else(|| broken_row(self.index, "its key does not decode"))?;
            let rank = (self.distances)(point..=point).map(|distance| (*distance.start(), entity.clone()));
            if rank > self.after {
                self.steps.extend(rank.map(|rank| Reverse((rank, Step::Entity))));
            }
            read = Some((point, entity));
        }
        if found.len() == PORTION {
            let middle = first.midpoint(last);
            self.plan(first, middle, read.clone());
            if middle < last {
                self.plan(middle + 1, last, read);
            }
        }
        Ok(())
    }

    fn parse(&self, key: &[u8]) -> Option<(u64, String)> {
        let (point, name) = u64::read(key.get(self.class.as_bytes().len()..)?)?;
        Some((point, String::from_utf8(keys::unescape(name)?.0).ok()?))
    }
}
