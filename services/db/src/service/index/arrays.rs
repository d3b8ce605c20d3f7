//! Tracks the records in which the path of an index passes through an array.
//!
//! An index has one value per record, and stores such a record under the value "missing". A query that uses the index
//! must still test the record, because any item of the array may match. The index therefore lists these
//! records separately. An index that was stored in format 3 gets its list from a background scan. The scan starts with
//! the first write to the part, or with the first query that needs the list. Until the list is complete, queries test
//! every record indexed as "missing".
//!
//! These *extra* records are read by a second series of steps, so the plan for the index's values keeps its order and
//! its cost. They do not count towards the table's `scan_rows`, so they never cause a query to be refused.
//!
//! A [compound](super::definition) index keeps such a list from the start, and has no other entries for the records in
//! the list.

use super::{BUILD_BYTES, BUILD_PAUSE, BUILD_ROWS, ENTRIES, FieldIndex, definition, instants};
use crate::api::inner::BuildRequest;
use crate::service::record::document::Object;
use crate::service::record::stored::{self, place};
use crate::service::record::{field, keys};
use sdk::prelude::*;
use service_support_query::sort_key::{SortKey, Span};

/// The `created` version of the last record that the scan has checked, keyed by index number. Once this row exists,
/// writes keep the index's list up to date.
pub static SCANNED: Table<i64, i64> = Table::new("arrays_scanned");
const COMPLETE: i64 = i64::MAX;

/// The extra records that a plan must test, in addition to the records that it finds by their values in the index.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Extra {
    Nothing = 0,
    /// The records that the index lists separately, because its path passes through an array in them.
    Listed = 1,
    /// The records that are indexed as "missing". They are tested while the list is incomplete.
    Missing = 2,
}

pub fn extra(view: &impl Read, index: &FieldIndex) -> Result<Extra> {
    let (listed, missing) =
        ((Extra::Listed, index.through_arrays()), (Extra::Missing, index.by_value().then(&SortKey::of(None))));
    let (extra, prefix) = if instants::is_outdated(view, index)? {
        missing
    } else if needs_scan(index) {
        match view.get_at(&SCANNED, &index.number)? {
            Some(COMPLETE) => listed,
            _ => missing,
        }
    } else if definition::layout(&index.field).iter().any(|key| key.has_items || field::is_nested(&key.field)) {
        listed
    } else {
        return Ok(Extra::Nothing);
    };
    let Span { from, to } = Span::under(prefix);
    Ok(if view.scan(&ENTRIES).from(&from).before(&to).first()?.is_some() { extra } else { Extra::Nothing })
}

/// Whether the index is of one field whose path can pass through an array.
fn needs_scan(index: &FieldIndex) -> bool {
    field::is_nested(&index.field)
        && !keys::is_compound(&definition::layout(&index.field))
        && !definition::is_partial(&index.field)
}

/// Whether writes must maintain the index's list of records whose path passes through an array. Starts the background
/// scan that fills this list if it is due.
pub fn is_tracked(tx: &mut Tx, index: &FieldIndex) -> Result<bool> {
    if !needs_scan(index) || index.has_failed() {
        return Ok(false);
    }
    if tx.get_at(&SCANNED, &index.number)?.is_none() {
        tx.put_at(&SCANNED, &index.number, &0)?;
        scan_later(tx)?;
    }
    Ok(true)
}

/// Marks the list of a new index as complete: its build visits every record, so it needs no scan.
pub fn track_new(tx: &mut Tx, index: &FieldIndex) -> Result<()> {
    if needs_scan(index) {
        tx.put_at(&SCANNED, &index.number, &COMPLETE)?;
    }
    Ok(())
}

/// Adds the record to the index's separate list if the indexed path passes through an array in the record.
pub fn add(tx: &mut Tx, index: &FieldIndex, document: Object, created: i64) -> Result<()> {
    if document.passes_through_array(&index.field) {
        tx.put_at(&ENTRIES, &index.through_arrays().then(&place(created)), &created)?;
    }
    Ok(())
}

pub fn remove(tx: &mut Tx, index: &FieldIndex, document: Object, created: i64) -> Result<()> {
    if document.passes_through_array(&index.field) {
        tx.delete_at(&ENTRIES, &index.through_arrays().then(&place(created)))?;
    }
    Ok(())
}

/// Checks the next batch of records for the first index whose list is not complete.
pub fn scan(tx: &mut Tx, indexes: &[FieldIndex]) -> Result<()> {
    for index in indexes {
        if !is_tracked(tx, index)? {
            continue;
        }
        let Some(last) = tx.get_at(&SCANNED, &index.number)?.filter(|last| *last != COMPLETE) else { continue };
        let records = stored::batch(tx, last, BUILD_ROWS.get(), BUILD_BYTES)?;
        for record in &records {
            add(tx, index, record.document()?.object(), record.created)?;
        }
        tx.put_at(&SCANNED, &index.number, &records.last().map_or(COMPLETE, |record| record.created))?;
        return scan_later(tx);
    }
    Ok(())
}

fn scan_later(tx: &mut Tx) -> Result<()> {
    tx.set_timer("arrays", tx.now().plus(BUILD_PAUSE), BuildRequest { part: stored::part_id(tx) })
}
