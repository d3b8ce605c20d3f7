//! The ranges of one index that hold the matches of a query, and whether they can be read in a requested order.

use super::Query;
use super::values::{self, Values};
use crate::service::index::{FieldIndex, definition};
use crate::service::record::keys::Key;
use serde_json::Value;
use service_support_query::sort_key::{Direction, SortKey, Span};
use std::collections::BTreeSet;
use std::rc::Rc;

/// The limit on the number of index ranges. The next key of a compound index is not used to narrow the ranges if its
/// values would multiply them beyond this limit.
const RANGES_MAX: usize = 4096;

/// A rough measure of how much a plan reads: single values, ranges or all rows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reach {
    Points,
    Ranges,
    /// The records without a value, which are often most of the table.
    Nulls,
    All,
}

/// A span in which each row's key is `prefix` followed by the record's position in the requested order.
pub struct Run {
    pub prefix: SortKey,
    pub span: Span,
}

pub struct Ranges<'a> {
    pub index: &'a FieldIndex,
    pub layout: Rc<[Key]>,
    /// Every combination of values for the leading keys, which the query restricts to lists of exact values.
    starts: Vec<Vec<SortKey>>,
    /// The number of leading keys that the query restricts to exact values.
    fixed: usize,
    /// The ranges of the next key, if the query limits it.
    next: Option<Vec<Span>>,
}

impl<'a> Ranges<'a> {
    /// Returns `None` if the index could miss matches, because the query does not restrict the values of its `items()`
    /// key.
    pub fn of(index: &'a FieldIndex, query: &Query) -> Option<Ranges<'a>> {
        let layout = definition::layout(&index.field);
        let (mut starts, mut fixed, mut next) = (vec![Vec::<SortKey>::new()], 0, None);
        for (position, key) in layout.iter().enumerate() {
            let values = match key.has_items {
                true => values::of_items(query, &key.field)
                    .filter(|items| !index.backfilled(position).iter().any(|item| items.contains(item)))
                    .map(Values::Points),
                false => {
                    values::of_field(query, &key.field).map(|values| values.or_missing(index.backfilled(position)))
                }
            };
            let fits = |count: usize| starts.len() <= 1 || starts.len() * count <= RANGES_MAX;
            match values {
                Some(Values::Points(mut points)) if points.len() == 1 && starts.len() == 1 => {
                    starts[0].extend(points.pop_first().map(|point| point.directed(key.direction())));
                    fixed += 1;
                }
                Some(Values::Points(points)) if fits(points.len()) => {
                    let points: Vec<_> = points.into_iter().map(|point| point.directed(key.direction())).collect();
                    let longer = |start: &Vec<SortKey>, point| [&start[..], std::slice::from_ref(point)].concat();
                    starts = starts.iter().flat_map(|start| points.iter().map(move |p| longer(start, p))).collect();
                    fixed += 1;
                }
                Some(Values::Ranges(spans)) if fits(spans.len()) => {
                    next = Some(spans.into_iter().map(|span| directed(span, key.direction())).collect());
                    break;
                }
                _ => break,
            }
        }
        layout[fixed..].iter().all(|key| !key.has_items).then_some(Ranges { index, layout, starts, fixed, next })
    }

    pub fn reach(&self) -> Reach {
        match (&self.next, self.fixed) {
            (Some(_), _) => Reach::Ranges,
            (None, 0) => Reach::All,
            (None, _) if self.starts.iter().any(|start| self.is_all_null(start)) => Reach::Nulls,
            (None, _) => Reach::Points,
        }
    }

    fn is_all_null(&self, start: &[SortKey]) -> bool {
        let null = |key: &Key| SortKey::of(Some(&Value::Null)).directed(key.direction());
        start.iter().zip(self.layout.iter()).all(|(value, key)| !key.has_items && *value == null(key))
    }

    /// Returns the index's keys that the query restricts and that therefore narrow the ranges.
    pub fn limited(&self) -> BTreeSet<String> {
        let keys = self.layout.iter().take(self.fixed + usize::from(self.next.is_some()));
        // Collecting would sort the names in a temporary list.
        let mut names = BTreeSet::new();
        names.extend(keys.map(Key::name));
        names
    }

    /// The number of value combinations that the ranges cover, if the query restricts every key to exact values.
    pub fn points(&self) -> Option<usize> {
        (self.fixed == self.layout.len()).then_some(self.starts.len())
    }

    /// Returns the value to look up, if the index has a single key and the query allows only one value for it.
    pub fn only_value(&self) -> Option<&SortKey> {
        match (&self.starts[..], self.layout.len()) {
            ([start], 1) => start.first(),
            _ => None,
        }
    }

    /// Whether the ranges of a single-field index include the value "missing".
    pub fn include_missing(&self) -> bool {
        let missing = SortKey::of(None);
        match &self.next {
            Some(spans) => values::covers(spans, &missing),
            None => self.starts.iter().any(|start| start.first().is_none_or(|value| *value == missing)),
        }
    }

    pub fn has_items(&self) -> bool {
        self.layout.iter().any(|key| key.has_items)
    }

    /// The spans are sorted and do not overlap.
    pub fn spans(&self) -> Vec<Span> {
        let mut spans = vec![];
        self.starts.iter().for_each(|start| self.each_span(start, |span| spans.push(span)));
        values::joined(spans)
    }

    /// Whether [`spans`](Self::spans) are in this order already.
    pub fn is_sorted_by(&self, order: &[Key]) -> bool {
        *self.layout == *order && !self.index.is_outdated()
    }

    /// Splits the ranges into runs that are each sorted in `order`, or returns `None` if the index cannot provide that
    /// order. An empty `order` means the order of creation.
    pub fn runs(&self, order: &[Key]) -> Option<Vec<Run>> {
        if !order.is_empty() {
            let before = self.layout.len().checked_sub(order.len())?;
            let has_real_values =
                (before..self.layout.len()).all(|position| self.index.backfilled(position).is_empty());
            return (before <= self.fixed && self.layout[before..] == *order && has_real_values)
                .then(|| self.by_value(before));
        }
        let run = |start: &Vec<SortKey>| {
            let prefix = concatenated(self.index.by_creation(), start);
            Run { span: Span::under(prefix.clone()), prefix }
        };
        (self.points().is_some() && !self.index.unique).then(|| self.starts.iter().map(run).collect())
    }

    /// Returns one run for each range. A run's prefix holds the values of the index's first `before` keys.
    fn by_value(&self, before: usize) -> Vec<Run> {
        let mut runs = vec![];
        for start in &self.starts {
            let prefix = || concatenated(self.index.by_value(), &start[..before]);
            self.each_span(start, |span| runs.push(Run { prefix: prefix(), span }));
        }
        runs
    }

    fn each_span(&self, start: &[SortKey], mut add: impl FnMut(Span)) {
        let whole = concatenated(self.index.by_value(), start);
        match &self.next {
            Some(spans) => spans.iter().for_each(|span| add(span.within(&whole))),
            None => add(Span::under(whole)),
        }
    }
}

fn concatenated(mut first: SortKey, rest: &[SortKey]) -> SortKey {
    first.0.reserve(rest.iter().map(|next| next.0.len()).sum());
    rest.iter().for_each(|next| first.0.extend_from_slice(&next.0));
    first
}

/// Returns the span that holds the same values if their keys are stored in this direction.
fn directed(span: Span, direction: Direction) -> Span {
    match direction {
        Direction::Ascending => span,
        Direction::Descending => {
            Span { from: span.to.directed(direction).end(), to: span.from.directed(direction).end() }
        }
    }
}
