//! Brings the `instant()` indexes of earlier releases up to date.
//!
//! Before format 5, a time with an offset of whole hours, as in `2025-04-02 09:15:00+00`, was indexed as "missing".
//! A scan indexes these records again by their time. In each partition of a table, the scan
//! starts with the first write, or with the first query that needs the index. Until it ends, queries also test the
//! records that are indexed as "missing". A query that reads in several steps can still miss a record that is indexed
//! again meanwhile.

use super::{BUILD_BYTES, BUILD_PAUSE, BUILD_ROWS, ENTRIES, FieldIndex, definition};
use crate::api::inner::BuildRequest;
use crate::service::record::document::Object;
use crate::service::record::stored;
use crate::service::record::{field, keys};
use sdk::prelude::*;
use service_support_query::sort_key::SortKey;

/// The `created` version of the last record that the scan has checked, keyed by index number.
pub static REFILED: Table<i64, i64> = Table::new("instants_refiled");
const COMPLETE: i64 = i64::MAX;

/// Returns the path, if the index is of a kind that earlier releases could make with `instant()`.
fn path(index: &FieldIndex) -> Option<&str> {
    field::instant_path(&index.field)
        .filter(|_| !keys::is_compound(&definition::layout(&index.field)) && !definition::is_partial(&index.field))
}

/// Whether earlier releases indexed the record as "missing" although it has a time.
pub fn was_missing(index: &FieldIndex, document: Object) -> bool {
    let value = path(index).and_then(|path| document.value(path));
    value.is_some_and(|value| value.as_str().is_some_and(field::has_short_offset))
}

/// Whether queries must test the records that are indexed as "missing".
pub fn is_outdated(rows: &impl Read, index: &FieldIndex) -> Result<bool> {
    if path(index).is_none() {
        return Ok(false);
    }
    Ok(rows.get_at(&REFILED, &index.number)?.is_none_or(|last| last != COMPLETE))
}

/// Starts the scan of an index that needs one, unless it has begun.
pub fn start_scan(tx: &mut Tx, index: &FieldIndex) -> Result<()> {
    if path(index).is_none() || tx.get_at(&REFILED, &index.number)?.is_some() {
        return Ok(());
    }
    tx.put_at(&REFILED, &index.number, &0)?;
    scan_later(tx)
}

/// Marks a new index as up to date.
pub fn track_new(tx: &mut Tx, index: &FieldIndex) -> Result<()> {
    if path(index).is_some() {
        tx.put_at(&REFILED, &index.number, &COMPLETE)?;
    }
    Ok(())
}

/// Migrates the next batch of records in the first index that is not up to date. If this reveals duplicates in a unique
/// index, they are kept, because their writes were already accepted.
pub fn scan(tx: &mut Tx, indexes: &[FieldIndex]) -> Result<()> {
    for index in indexes.iter().filter(|index| !index.has_failed()) {
        start_scan(tx, index)?;
        let Some(last) = tx.get_at(&REFILED, &index.number)?.filter(|last| *last != COMPLETE) else { continue };
        let records = stored::batch(tx, last, BUILD_ROWS.get(), BUILD_BYTES)?;
        for record in &records {
            let document = record.document()?;
            if was_missing(index, document.object()) {
                index.remove(tx, &SortKey::of(None), &record.id, record.created)?;
                let mut entries = index.entries(&document.key(&index.field), &record.id, record.created);
                entries.try_for_each(|key| tx.put_at(&ENTRIES, &key, &record.created))?;
            }
        }
        tx.put_at(&REFILED, &index.number, &records.last().map_or(COMPLETE, |record| record.created))?;
        return scan_later(tx);
    }
    Ok(())
}

/// Schedules the next batch of an unfinished scan, without checking any records now.
pub fn resume(tx: &mut Tx, indexes: &[FieldIndex]) -> Result<()> {
    for index in indexes.iter().filter(|index| !index.has_failed()) {
        if is_outdated(tx, index)? {
            return scan_later(tx);
        }
    }
    Ok(())
}

fn scan_later(tx: &mut Tx) -> Result<()> {
    tx.set_timer("instants", tx.now().plus(BUILD_PAUSE), BuildRequest { part: stored::part_id(tx) })
}
