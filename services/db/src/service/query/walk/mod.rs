//! Reads the rows of a plan in sequence, and the records that they lead to.

mod nulls_last;

use super::plan::{Plan, Sequence};
use super::values::covers;
use crate::service::index::ENTRIES;
use crate::service::index::portion::Portion;
use crate::service::record::document::Document;
use crate::service::record::stored::{Borrowed, RECORDS, Record, place, row_at};
use sdk::{Read, Result};
use service_support_query::sort_key::{Direction, SortKey, Span};
use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::ops::ControlFlow;

const ENTRIES_AT_ONCE: usize = 128;
/// A database appends a short mark to the position of each hit, which then needs no second allocation.
const POSITION_SPARE_BYTES: usize = 16;

/// A row that a query plan has read: an index entry or a record.
pub struct Found<'a> {
    /// Where a later walk continues: the row's key or, if spans are merged, that key without its prefix.
    pub key: Cow<'a, [u8]>,
    pub created: i64,
    /// The score of the plan's word, if the row is a posting that has one.
    pub score: Option<f64>,
    /// The record, if the row is a record and not an index entry.
    record: Option<Borrowed<'a>>,
}

/// Gets each row of a walk, and says whether the walk goes on.
pub type Visit<'a> = &'a mut dyn FnMut(Found) -> Result<ControlFlow<()>>;

impl<'a> Found<'a> {
    fn entry(key: Cow<'a, [u8]>, created: i64) -> Found<'a> {
        Found { key, created, score: None, record: None }
    }

    /// Returns the record's position in the requested order, if the plan is in that order.
    pub fn position(&self, plan: &Plan) -> Option<SortKey> {
        let key = match &plan.sequence {
            Sequence::Unordered => return None,
            Sequence::Ordered(prefix) => &self.key[prefix.0.len()..],
            Sequence::Merged(_) | Sequence::NullsLast(_) => &self.key[..],
        };
        let mut position = Vec::with_capacity(key.len() + POSITION_SPARE_BYTES);
        position.extend_from_slice(key);
        Some(SortKey(position))
    }

    /// Reads the record. Returns `None` if it was deleted but has not been removed from the search index yet.
    pub fn record(&mut self, rows: &impl Read, plan: &Plan) -> Result<Option<Record>> {
        Ok(self.borrowed(rows, plan)?.map(Borrowed::into_record))
    }

    /// Works like [`Found::record`], but does not copy a record that the scan has lent.
    pub fn borrowed(&mut self, rows: &impl Read, plan: &Plan) -> Result<Option<Borrowed<'a>>> {
        let upgrades = plan.upgrades(rows)?;
        let row = match (self.record.take(), &plan.term) {
            (Some(lent), _) if upgrades.is_empty() => return Ok(Some(lent)),
            (Some(lent), _) => Some(lent.into_record()),
            (None, Some(_)) => rows.get_at(&RECORDS, &place(self.created))?,
            (None, None) => Some(row_at(rows, self.created)?),
        };
        row.map(|row| row.upgraded(upgrades).map(Borrowed::from)).transpose()
    }

    /// Whether the plan also reads an index entry with a lower key for the same record. Only the lowest entry counts,
    /// so that the record is returned once.
    pub fn is_repeat(&self, rows: &impl Read, plan: &Plan, document: &Document, id: &str) -> Result<bool> {
        for index in &plan.repeats {
            let values = index.stored_values(rows, document.object(), id)?;
            let mut entries = values.iter().map(|value| index.by_value().then(value).then(&SortKey::text(id)));
            if entries.any(|entry| entry.0[..] < *self.key && covers(&plan.spans, &entry)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Returns the [`Found::key`] of a position in the requested order, if the plan is in that order.
pub fn key_at(plan: &Plan, position: SortKey) -> Option<SortKey> {
    match &plan.sequence {
        Sequence::Unordered => None,
        Sequence::Ordered(prefix) => Some(prefix.then(&position)),
        Sequence::Merged(_) | Sequence::NullsLast(_) => Some(position),
    }
}

/// Calls `visit` for each row after `last` until it returns a break. `expected` is the likely number of rows. Returns
/// the number of entries that a merge read ahead for comparison but did not visit.
pub fn walk(
    rows: &impl Read,
    plan: &Plan,
    direction: Direction,
    last: Option<&SortKey>,
    expected: usize,
    visit: Visit,
) -> Result<usize> {
    if plan.term.is_some() {
        return by_word(rows, &plan.spans, last, visit).map(|()| 0);
    }
    let mut spans = plan.spans.clone();
    if let Sequence::NullsLast(prefixes) = &plan.sequence {
        let expected = expected.div_ceil(spans.len().max(1));
        return nulls_last::walk(rows, spans.into_iter().zip(prefixes), direction, last, expected, visit);
    }
    if let Sequence::Merged(prefixes) = &plan.sequence {
        let portion = expected.div_ceil(spans.len().max(1));
        let cursor = |(mut span, prefix): (Span, &SortKey)| {
            if let Some(last) = last {
                span.pass(&prefix.then(last), direction);
            }
            Cursor::new(span, direction, prefix.0.len(), portion)
        };
        return merge(rows, spans.into_iter().zip(prefixes).map(cursor).collect(), direction, visit);
    }
    if let Some(last) = last {
        spans.iter_mut().for_each(|span| span.pass(last, direction));
    }
    if let Some(key) = plan.only_entry.as_ref().filter(|key| covers(&spans, key)) {
        let found = rows.get_at(&ENTRIES, key)?.map(|created| Found::entry(Cow::from(&key.0), created));
        return found.map(visit).transpose().map(|_| 0);
    }
    if direction == Direction::Descending {
        spans.reverse();
    }
    for span in spans {
        let flow = match plan.index {
            None => span.scan(rows, &RECORDS, direction).each(&mut |row| {
                let record: Borrowed = row.borrowed()?;
                visit(Found { key: row.key.into(), created: record.created, score: None, record: Some(record) })
            })?,
            Some(_) => Cursor::new(span, direction, 0, expected).visit_all(rows, visit)?,
        };
        if flow.is_break() {
            break;
        }
    }
    Ok(0)
}

/// Walks the records that may have a word of a search. The key of each is its [`place`].
fn by_word(rows: &impl Read, spans: &[Span], last: Option<&SortKey>, visit: Visit) -> Result<()> {
    let mut after = last.and_then(|last| last.0.last_chunk()).map_or(-1, |place| i64::from_be_bytes(*place));
    while after < i64::MAX {
        let portion = Portion::after(rows, spans, after)?;
        for (created, score) in portion.records {
            if visit(Found { score, ..Found::entry(place(created).0.into(), created) })?.is_break() {
                return Ok(());
            }
        }
        after = portion.until;
    }
    Ok(())
}

fn merge(rows: &impl Read, mut cursors: Vec<Cursor>, direction: Direction, visit: Visit) -> Result<usize> {
    if cursors.len() == 1 {
        return cursors.remove(0).visit_all(rows, visit).map(|_| 0);
    }
    let (mut heads, mut previous, count) = (BinaryHeap::new(), None, cursors.len());
    let mut head = |at: usize| {
        let next = cursors[at].next(rows);
        next.map(|next| next.map(|(key, created)| Reverse((key.directed(direction), created, at))))
    };
    for at in 0..count {
        heads.extend(head(at)?);
    }
    while let Some(Reverse((key, created, at))) = heads.pop() {
        // The entries of one record have the same position, so they follow each other.
        let is_new = previous.replace(created) != Some(created);
        if is_new && visit(Found::entry(key.directed(direction).0.into(), created))?.is_break() {
            break;
        }
        heads.extend(head(at)?);
    }
    Ok(heads.len())
}

/// Reads the entries of a span in batches whose size doubles, up to a limit.
struct Cursor {
    /// The part of the span that has not been read.
    rest: Option<Span>,
    direction: Direction,
    prefix_bytes: usize,
    portion: usize,
    /// The number of entries that the walk is likely to want.
    expected: usize,
    entries: VecDeque<(SortKey, i64)>,
}

impl Cursor {
    fn new(span: Span, direction: Direction, prefix_bytes: usize, expected: usize) -> Cursor {
        let portion = expected.clamp(1, ENTRIES_AT_ONCE);
        Cursor { rest: Some(span), direction, prefix_bytes, portion, expected, entries: VecDeque::new() }
    }

    fn next(&mut self, rows: &impl Read) -> Result<Option<(SortKey, i64)>> {
        if self.entries.is_empty()
            && let Some(mut span) = self.rest.take()
        {
            rows.expect_rows(1)?;
            self.entries = span.scan(rows, &ENTRIES, self.direction).take(self.portion)?.into();
            if let Some((last, _)) = self.entries.get(self.portion - 1) {
                span.pass(last, self.direction);
                self.rest = Some(span);
            }
            // The index shows whether the walk is long before any record has been read.
            let further = if self.rest.is_some() { self.expected.saturating_sub(self.portion) } else { 0 };
            rows.expect_rows(further.saturating_mul(2).saturating_add(self.entries.len()))?;
            self.portion = (2 * self.portion).min(ENTRIES_AT_ONCE);
        }
        let Some((mut key, created)) = self.entries.pop_front() else { return Ok(None) };
        key.0.drain(..self.prefix_bytes);
        Ok(Some((key, created)))
    }

    fn visit_all(mut self, rows: &impl Read, visit: Visit) -> Result<ControlFlow<()>> {
        while let Some((key, created)) = self.next(rows)? {
            if visit(Found::entry(key.0.into(), created))?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
            // The first batch has announced a long walk, so one iterator reads the rest.
            if let Some(span) = self.rest.take_if(|_| self.entries.is_empty() && self.expected > ENTRIES_AT_ONCE) {
                let scan = span.scan(rows, &ENTRIES, self.direction);
                return scan.each(&mut |row| visit(Found::entry(row.key[self.prefix_bytes..].into(), row.value()?)));
            }
        }
        Ok(ControlFlow::Continue(()))
    }
}
