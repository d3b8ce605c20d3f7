//! The number of records that contain each frequent word (its document frequency).
//!
//! Scores depend on that number. If it is stored, a search can look the word up in a few candidate records instead of
//! reading all of the word's postings. A count is either exact or missing, so rare words need no row.

use super::rows::{Head, POSTINGS};
use super::terms::{FieldId, Terms};
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::{Direction, SortKey, Span};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// The number of postings of each frequent word that has been counted, by term.
pub static COUNTS: Table<SortKey, u32> = Table::new("counts");

/// A word's count is stored only if the word has at least this many postings, and is deleted when it falls below half
/// this number. The limit is lower in tests, so that a test can reach it.
pub const FREQUENT: Limit<u32> = Limit { normal: 1024, in_tests: 16 };
/// Once a command has read this many rows to count postings, it counts no further words.
fn reads_max() -> u32 {
    8 * FREQUENT.get()
}
/// The most rows of [`COUNTS`] in one index. A command may write 4 MiB, which must be enough to re-index a record and
/// update all of these rows.
const COUNTS_MAX: usize = 1000;

/// Updates the counts after a record has gained (1) or lost (-1) these terms.
pub fn adjust(tx: &mut Tx, terms: &[SortKey], change: i32) -> Result<()> {
    if tx.scan(&COUNTS).first()?.is_none() {
        return Ok(());
    }
    for term in terms.iter().filter(|term| FieldId::is_word(term)) {
        match tx.get_at(&COUNTS, term)?.map(|count| count.saturating_add_signed(change)) {
            Some(count) if count < FREQUENT.get() / 2 => tx.delete_at(&COUNTS, term)?,
            Some(count) => tx.put_at(&COUNTS, term, &count)?,
            None => {}
        }
    }
    Ok(())
}

/// Randomly selects the words of a new record whose postings will be counted. Each word has a chance of one in
/// [`FREQUENT`], so a frequent word is soon selected. Counting the rare words that are selected costs about one read
/// for each posting that is written.
pub fn sample(tx: &mut Tx, head: &Head, terms: &Terms) -> Vec<SortKey> {
    if head.count < FREQUENT.get() as i32 {
        return vec![];
    }
    let words = terms.all.keys().filter(|term| FieldId::is_word(term));
    words.filter(|_| tx.random().is_multiple_of(FREQUENT.get().into())).cloned().collect()
}

/// Counts the postings of each of `words` that has no stored count, and stores the count if the word is frequent.
pub fn start(tx: &mut Tx, words: BTreeSet<SortKey>) -> Result<()> {
    let mut reads = 0;
    for term in words {
        if reads >= reads_max() || tx.get_at(&COUNTS, &term)?.is_some() {
            continue;
        }
        let counts = tx.scan(&COUNTS).take(COUNTS_MAX)?.len();
        if counts == COUNTS_MAX {
            break;
        }
        let mut count = 0;
        let walked = Span::under(term.clone()).scan(tx, &POSTINGS, Direction::Ascending).each(&mut |_| {
            count += 1;
            Ok(ControlFlow::Continue(()))
        });
        walked.map(drop)?;
        reads += count + counts as u32;
        if count >= FREQUENT.get() {
            tx.put_at(&COUNTS, &term, &count)?;
        }
    }
    Ok(())
}
