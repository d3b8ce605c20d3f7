//! Rebuilds the index entries and postings of an imported part, which an export leaves out.
//!
//! The account is suspended and its timers are paused, so `commons import` asks for one batch after another. Every
//! index keeps its state, and gets the entries that this state promises. An unfinished build therefore continues where
//! it was once its timer is resumed. No timer is set here, because it would work on incomplete entries.

use super::{BUILD_BYTES, BUILD_ROWS, ENTRIES, FieldIndex, State, arrays, entry_of_id, instants, postings};
use crate::service::record::field;
use crate::service::record::stored::{self, Record};
use sdk::prelude::*;

/// A batch ends once its entries have this size, which leaves room for its postings and for the entries of any record.
const ENTRIES_BYTES: usize = 1 << 20;

/// Indexes some records after a `created` version. Returns the version of the last one, or `None` if there was none.
/// Repeating a batch changes nothing.
pub fn batch(tx: &mut Tx, indexes: &[FieldIndex], after: i64) -> Result<Option<i64>> {
    if after == 0 {
        // Every record is indexed anew, so the scans that correct the entries of earlier releases are not needed.
        for index in indexes.iter().filter(|index| has_record(index, 1)) {
            arrays::track_new(tx, index)?;
            instants::track_new(tx, index)?;
        }
    }
    let search = indexes.iter().find(|index| field::is_search(&index.field));
    let mut words = search.map(|search| (search, postings::Batch::new(search)));
    let (mut last, mut written) = (None, 0);
    for record in stored::batch(tx, after, BUILD_ROWS.get(), BUILD_BYTES)? {
        if written > ENTRIES_BYTES || words.as_ref().is_some_and(|(_, words)| words.is_full()) {
            break;
        }
        written += add_entries(tx, indexes, &record)?;
        if let Some((search, words)) = &mut words
            && has_record(search, record.created)
        {
            words.index(tx, record.created, Some(&record))?;
        }
        last = Some(record.created);
    }
    Ok(last)
}

/// Whether an index must have the record with this `created` version. An unfinished build must not find the later
/// records, or it could overlook that one of them is a duplicate.
fn has_record(index: &FieldIndex, created: i64) -> bool {
    match index.state {
        State::Ready | State::Outdated(_) => true,
        State::Building(last) => created <= last,
        State::Failed(_) => false,
    }
}

/// Writes a record's entries in all indexes but the search index. Returns their size, without that of the id's entry.
fn add_entries(tx: &mut Tx, indexes: &[FieldIndex], record: &Record) -> Result<usize> {
    tx.put_at(&ENTRIES, &entry_of_id(&record.id), &record.created)?;
    let is_wanted = |index: &&FieldIndex| has_record(index, record.created) && !field::is_search(&index.field);
    let indexes: Vec<_> = indexes.iter().filter(is_wanted).cloned().collect();
    if indexes.is_empty() {
        return Ok(0);
    }
    // The original table has accepted this record, so a duplicate that it has tolerated is kept.
    super::update(tx, &indexes, record.created, None, Some(record))?;
    super::entries_bytes(&indexes, record)
}
