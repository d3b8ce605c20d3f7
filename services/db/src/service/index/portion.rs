//! Lists the records that may have a word of a search, in the order of their creation.
//!
//! Such a record has a [pending mark or a posting](postings), and can change from one to the other between two steps of a
//! search. Its place in this order stays the same, so the search neither misses it nor counts it twice.

use super::{ENTRIES, postings};
use sdk::{Read, Result};
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::{Direction, Span};
use std::ops::ControlFlow;

/// The number of records that are listed at once.
const RECORDS: Limit<usize> = Limit { normal: 10_000, in_tests: 4 };
/// Starting another scan costs about as much as stepping over this many entries.
const SKIPPED_MAX: Limit<usize> = Limit { normal: 16, in_tests: 1 };
/// Every portion visits all words of a prefix. If that takes more entries than this, a search reads the records instead.
const EXAMINED_MAX: Limit<usize> = Limit { normal: 200_000, in_tests: 64 };

/// The first records after a `created` version.
pub struct Portion {
    after: i64,
    /// The version after which the next portion begins, or `i64::MAX` if there is none.
    pub until: i64,
    /// The `created` versions, each with the score of one of its entries.
    pub records: Vec<(i64, Option<f64>)>,
    taken: usize,
    /// How many more entries may be examined.
    room: usize,
}

/// Returns whether the [spans](postings::spans) of a prefix have so few words that a step can list a portion of them.
pub fn is_affordable(rows: &impl Read, spans: &[Span]) -> Result<bool> {
    Ok(Portion::within(rows, spans, -1, EXAMINED_MAX.get())?.room > 0)
}

impl Portion {
    /// Reads a portion from the [spans](postings::spans) of a word.
    pub fn after(rows: &impl Read, spans: &[Span], after: i64) -> Result<Portion> {
        Portion::within(rows, spans, after, usize::MAX)
    }

    fn within(rows: &impl Read, spans: &[Span], after: i64, room: usize) -> Result<Portion> {
        rows.expect_rows(1)?;
        let mut portion = Portion { after, until: i64::MAX, records: vec![], taken: 0, room };
        spans.iter().try_for_each(|span| portion.read(rows, span.clone()))?;
        portion.trim();
        Ok(portion)
    }

    /// Adds the entries of a span. It has a run of entries for each word, and each run is in the order of creation.
    fn read(&mut self, rows: &impl Read, mut span: Span) -> Result<()> {
        while self.room > 0 {
            let (mut skipped, mut next) = (0, None);
            let _ = span.scan(rows, &ENTRIES, Direction::Ascending).each(&mut |row| {
                let (created, score) = postings::decode(row.key, row.value()?);
                self.room -= 1;
                skipped = if self.offer(created, score) { 0 } else { skipped + 1 };
                if skipped <= SKIPPED_MAX.get() && self.room > 0 {
                    return Ok(ControlFlow::Continue(()));
                }
                let skip_to = if created <= self.after { self.after + 1 } else { i64::MAX };
                next = Some(postings::with_created(row.key, skip_to));
                Ok(ControlFlow::Break(()))
            })?;
            let Some(from) = next else { break };
            span.from = from;
        }
        Ok(())
    }

    /// Adds a record and returns true, unless it lies outside the portion.
    fn offer(&mut self, created: i64, score: Option<f64>) -> bool {
        if created <= self.after || created > self.until {
            return false;
        }
        self.records.push((created, score));
        self.taken += 1;
        if self.taken.is_multiple_of(RECORDS.get()) {
            self.trim();
        }
        true
    }

    fn trim(&mut self) {
        self.records.sort_by_key(|(created, _)| *created);
        self.records.dedup_by_key(|(created, _)| *created);
        self.records.truncate(RECORDS.get());
        if let Some((last, _)) = self.records.get(RECORDS.get() - 1) {
            self.until = *last;
        }
    }
}
