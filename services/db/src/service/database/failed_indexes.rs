//! Refuses new duplicates while a unique index cannot be built because of old ones. Such an index has no entries, so
//! the commit reads the table instead.

use super::fields::Data;
use super::misfits;
use super::schema::TableSchema;
use crate::api::NOT_UNIQUE;
use crate::service::index::{State, definition, unique};
use crate::service::record::document::Document;
use crate::service::record::stored;
use crate::service::table::part::Part;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::SortKey;
use std::collections::BTreeMap;

const SCAN_ROWS: Limit<usize> = Limit { normal: 10_000, in_tests: 30 };
const SCAN_BYTES: usize = 8 << 20;

/// The values that a transaction has given records in failed indexes, each with its record's id, by table and index.
#[derive(Default)]
pub struct NewValues(BTreeMap<(String, String), BTreeMap<SortKey, String>>);

impl NewValues {
    pub fn note(&mut self, tx: &Tx, table: &TableSchema, id: &str, old: Option<&Data>, new: &Data) -> Result<()> {
        if !table.policy.refuses_hazards || !table.indexes.iter().any(|(_, is_unique)| *is_unique) {
            return Ok(());
        }
        for index in Part::load(&tx.read_section(&table.name))?.indexes.into_iter().filter(|it| it.has_failed()) {
            let value = |data: &Data| unique::value(&index.field, &Document { id: id.into(), data: data.clone() });
            let before = old.map(value).transpose()?.flatten();
            if let Some(after) = value(new)?.filter(|after| Some(after) != before.as_ref()) {
                self.0.entry((table.name.clone(), index.field)).or_default().insert(after, id.into());
            }
        }
        Ok(())
    }

    /// Fails if one of the values is not unique, or if that cannot be ruled out.
    pub fn check(&self, tx: &Tx) -> Result<()> {
        self.0.iter().try_for_each(|((table, index), values)| check_index(&tx.read_section(table), index, values))
    }
}

fn check_index(rows: &impl Read, index: &str, values: &BTreeMap<SortKey, String>) -> Result<()> {
    let part = Part::load(rows)?;
    let is_small = part.count as usize <= SCAN_ROWS.get();
    let records = if is_small { stored::batch(rows, 0, SCAN_ROWS.get(), SCAN_BYTES)? } else { vec![] };
    let mut held = vec![];
    for record in &records {
        let Some(value) = unique::value(index, &record.document()?)? else { continue };
        let Some(id) = values.get(&value) else { continue };
        if held.contains(&value) {
            return Err(NOT_UNIQUE.because(format!("record {id} has the same {index} as another")));
        }
        held.push(value);
    }
    // The index that this one replaces still gives the protection that the table had.
    let mut enforced = part.indexes.iter().filter(|other| other.unique && other.state == State::Ready);
    let has_predecessor = enforced.any(|other| definition::paths(&other.field) == definition::paths(index));
    if has_predecessor || (is_small && misfits::continues(rows, &records)?.is_none()) {
        return Ok(());
    }
    Err(NOT_UNIQUE.because(format!(
        "the unique index {index} takes no new values, because stored records have duplicates. Delete, unset or \
         migrate those, and send the schema again"
    )))
}
