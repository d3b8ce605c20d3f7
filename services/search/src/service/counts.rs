//! The number of records that have each frequent word.
//!
//! A score depends on that number. Where it is stored, a search can look the word up in its few candidates instead of
//! reading all of its postings. A count is exact or missing, so indexes of earlier releases need no migration, and rare
//! words cost no row.

use super::commands::{Head, POSTINGS};
use super::terms::{FieldId, Terms};
use sdk::Format;
use sdk::prelude::*;
use service_support_query::sort_key::{Direction, SortKey, Span};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// The number of postings of some words, by term. These rows exist since format 5.
pub static COUNTS: Table<SortKey, u32> = Table::new("counts");

/// A word gets a count from this many postings on, and loses it below half of that. The limit is lower in tests, so
/// that a test can reach it.
pub const FREQUENT: u32 = if cfg!(test) { 16 } else { 1024 };
/// A command that has read this many rows starts to count no further word.
const READS_MAX: u32 = 8 * FREQUENT;
/// The most counts in an index. Updating all of them must fit into what re-indexing leaves of a command's 4 MiB.
const COUNTS_MAX: usize = 1000;
const POSTINGS_AT_ONCE: usize = 256;

/// Updates the counts after a record has gained (1) or lost (-1) these terms.
pub fn adjust(tx: &mut Tx, terms: &[SortKey], change: i32) -> Result<()> {
    if tx.scan(&COUNTS).first()?.is_none() {
        return Ok(());
    }
    for term in terms.iter().filter(|term| FieldId::is_word(term)) {
        match tx.get_at(&COUNTS, term)?.map(|count| count.saturating_add_signed(change)) {
            Some(count) if count < FREQUENT / 2 => tx.delete_at(&COUNTS, term)?,
            Some(count) => tx.put_at(&COUNTS, term, &count)?,
            None => {}
        }
    }
    Ok(())
}

/// Picks each word of a new record with a chance of one in [`FREQUENT`]. A frequent word is soon picked, and counting
/// the rare ones costs about one read for each posting that is written.
pub fn sample(tx: &mut Tx, head: &Head, terms: &Terms) -> Vec<SortKey> {
    if head.count < FREQUENT as i32 || !tx.is_active(Format::V5) {
        return vec![];
    }
    let words = terms.all.keys().filter(|term| FieldId::is_word(term));
    words.filter(|_| tx.random().is_multiple_of(FREQUENT.into())).cloned().collect()
}

/// Gives those of `words` a count that are frequent and have none.
pub fn start(tx: &mut Tx, words: BTreeSet<SortKey>) -> Result<()> {
    let mut reads = 0;
    for term in words {
        if reads >= READS_MAX || tx.get_at(&COUNTS, &term)?.is_some() {
            continue;
        }
        let counts = tx.scan(&COUNTS).take(COUNTS_MAX)?.len();
        if counts == COUNTS_MAX {
            break;
        }
        let mut count = 0;
        let walked =
            Span::under(term.clone()).walk(tx, &POSTINGS, Direction::Ascending, POSTINGS_AT_ONCE, &mut |_, _| {
                count += 1;
                Ok(ControlFlow::Continue(()))
            });
        walked.map(drop)?;
        reads += count + counts as u32;
        if count >= FREQUENT {
            tx.put_at(&COUNTS, &term, &count)?;
        }
    }
    Ok(())
}
