//! Reads an index so that, in each of its keys, the records without a value follow all others.
//!
//! An index has null before all values and "missing" after them. In either direction, one of the two therefore comes
//! too *early*. When a run meets such entries, it skips them, and a new run reads them as if they had the other key.
//! All runs are merged. An index without such entries is thus read as quickly as in its own order.
//!
//! Positions are compared here in the direction of the walk, so they always ascend.

use super::{Cursor, Found, Visit};
use crate::service::record::keys::KEYS_MAX;
use sdk::{Read, Result};
use service_support_query::sort_key::{Direction, SortKey, Span};
use std::collections::btree_map::{BTreeMap, Entry};

/// The entries of a span whose keys begin with `prefix`. Their positions begin with `start` instead.
struct Run {
    span: Span,
    prefix: SortKey,
    start: SortKey,
}

/// A run that is being read. It moves through the heads once for each entry, so it is kept in a box.
struct OpenRun {
    run: Run,
    cursor: Cursor,
}

struct Merge {
    direction: Direction,
    /// The runs that are not being read, each under a position before all its entries.
    waiting: BTreeMap<SortKey, Vec<Run>>,
    /// The other runs, by the position of their next entry. Each position belongs to one record.
    heads: BTreeMap<SortKey, Head>,
}

struct Head {
    created: i64,
    first: Box<OpenRun>,
    /// The other runs that have reached the same record, which is rare.
    others: Vec<OpenRun>,
}

/// Works like [`super::walk`] for spans with their prefixes. `expected` is the likely number of rows in each.
pub fn walk<'a>(
    rows: &impl Read,
    spans: impl Iterator<Item = (Span, &'a SortKey)>,
    direction: Direction,
    last: Option<&SortKey>,
    expected: usize,
    visit: Visit,
) -> Result<usize> {
    let mut merge = Merge { direction, waiting: BTreeMap::new(), heads: BTreeMap::new() };
    let last = last.cloned().unwrap_or_default().directed(direction);
    for (span, prefix) in spans {
        merge.resume(Run { span, prefix: prefix.clone(), start: SortKey::default() }, &last.0, KEYS_MAX);
    }
    loop {
        // A run is opened only when it may have the next entry, which bounds the work between two visits.
        while let Some(first) = merge.waiting.first_entry()
            && merge.heads.first_key_value().is_none_or(|(position, _)| first.key() <= position)
        {
            let expected = if first.key().0.is_empty() { expected } else { 1 };
            for run in first.remove() {
                let cursor = Cursor::new(run.span.clone(), direction, run.prefix.0.len(), expected);
                merge.advance(rows, Box::new(OpenRun { run, cursor }))?;
            }
        }
        let Some((position, Head { created, first, others })) = merge.heads.pop_first() else { return Ok(0) };
        if visit(Found::entry(position.directed(direction).0.into(), created))?.is_break() {
            return Ok(merge.heads.len());
        }
        merge.advance(rows, first)?;
        others.into_iter().try_for_each(|open| merge.advance(rows, Box::new(open)))?;
    }
}

impl Merge {
    /// Adds the part of a run that follows the position `last`, and the early entries that it had skipped by then.
    /// `last` may come from a caller, so only its next `keys` values are looked at.
    fn resume(&mut self, mut run: Run, last: &[u8], keys: usize) {
        if let Some(rest) = last.strip_prefix(&run.start.0[..]).filter(|rest| !rest.is_empty()) {
            for (at, keys_left) in value_offsets(rest).zip((0..keys).rev()) {
                self.resume(self.early_entries(&run, rest, at), last, keys_left);
            }
            run.span.pass(&run.prefix.then(&SortKey(rest.to_vec()).directed(self.direction)), self.direction);
        }
        self.postpone(run.start.clone(), run);
    }

    fn postpone(&mut self, until: SortKey, run: Run) {
        if run.span.from < run.span.to {
            self.waiting.entry(until).or_default().push(run);
        }
    }

    /// Reads the next entry of a run. If that is early, the run is split in two instead.
    fn advance(&mut self, rows: &impl Read, mut open: Box<OpenRun>) -> Result<()> {
        let Some((key, created)) = open.cursor.next(rows)? else { return Ok(()) };
        let rest = key.directed(self.direction);
        let is_early = |at: &usize| rest.0[*at] == SortKey::nothing_around(rest.0[*at]).0;
        let Some(at) = value_offsets(&rest.0).find(is_early) else {
            let position = if open.run.start.0.is_empty() { rest } else { open.run.start.then(&rest) };
            match self.heads.entry(position) {
                Entry::Occupied(head) => head.into_mut().others.push(*open),
                Entry::Vacant(place) => _ = place.insert(Head { created, first: open, others: vec![] }),
            }
            return Ok(());
        };
        let mut run = open.run;
        let skipped = self.early_entries(&run, &rest.0, at);
        match self.direction {
            Direction::Ascending => run.span.from = skipped.span.to.clone(),
            Direction::Descending => run.span.to = skipped.span.from.clone(),
        }
        self.postpone(skipped.start.clone(), skipped);
        self.postpone(run.start.then(&rest), run);
        Ok(())
    }

    /// Returns the entries of a run that have the values `rest[..at]` after its prefix, and then an early key.
    fn early_entries(&self, run: &Run, rest: &[u8], at: usize) -> Run {
        let (early, late) = SortKey::nothing_around(rest[at]);
        let ending_in = |key: u8| SortKey([&rest[..at], &[key]].concat());
        let prefix = run.prefix.then(&ending_in(early).directed(self.direction));
        let span = Span { from: prefix.clone().max(run.span.from.clone()), to: prefix.end().min(run.span.to.clone()) };
        Run { span, prefix, start: run.start.then(&ending_in(late)) }
    }
}

/// Returns where each value of a position begins.
fn value_offsets(position: &[u8]) -> impl Iterator<Item = usize> {
    let next = move |at: &usize| Some(at + SortKey::first_value_bytes(&position[*at..])?);
    std::iter::successors(Some(0), next).take_while(move |at| *at < position.len())
}
