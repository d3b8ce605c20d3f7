//! Refuses new duplicates while a unique index cannot be built because of old ones. Such an index has no entries, so
//! the commit reads the table instead.

use super::fields::Data;
use super::misfits;
use crate::api::NOT_UNIQUE;
use crate::service::database::schema::TableSchema;
use crate::service::index::{State, definition, unique};
use crate::service::query::budget::Budget;
use crate::service::record::document::Document;
use crate::service::record::stored;
use crate::service::table::part::Part;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::SortKey;
use std::collections::{BTreeMap, BTreeSet};

/// What one transaction may read for all of its failed indexes.
const SCAN_ROWS: Limit<usize> = Limit { normal: 10_000, in_tests: 30 };
const SCAN_BYTES: usize = 8 << 20;

/// The values that a transaction has given records in failed indexes, each with its record's id, by table and index.
#[derive(Default)]
pub struct NewValues(BTreeMap<String, ByIndex>);

type ByIndex = BTreeMap<String, BTreeMap<SortKey, String>>;

impl NewValues {
    pub fn note(&mut self, tx: &Tx, table: &TableSchema, id: &str, old: Option<&Data>, new: &Data) -> Result<()> {
        if !table.indexes.iter().any(|(_, is_unique)| *is_unique) {
            return Ok(());
        }
        for index in Part::load(&tx.read_section(&table.name))?.indexes.into_iter().filter(|it| it.has_failed()) {
            let value = |data: &Data| unique::value(&index.field, &Document { id: id.into(), data: data.clone() });
            let before = old.map(value).transpose()?.flatten();
            if let Some(after) = value(new)?.filter(|after| Some(after) != before.as_ref()) {
                self.0.entry(table.name.clone()).or_default().entry(index.field).or_default().insert(after, id.into());
            }
        }
        Ok(())
    }

    /// Fails if one of the values is not unique, or if that cannot be ruled out.
    pub fn check(&self, tx: &Tx) -> Result<()> {
        let mut left = Budget { rows: SCAN_ROWS.get(), bytes: SCAN_BYTES };
        self.0.iter().try_for_each(|(table, indexes)| check_table(&tx.read_section(table), indexes, &mut left))
    }
}

fn check_table(rows: &impl Read, indexes: &ByIndex, left: &mut Budget) -> Result<()> {
    let part = Part::load(rows)?;
    let is_small = part.count as usize <= left.rows && left.bytes > 0;
    let records = if is_small { stored::batch(rows, 0, left.rows, left.bytes)? } else { vec![] };
    let mut held = BTreeSet::new();
    for record in &records {
        *left = Budget { rows: left.rows - 1, bytes: left.bytes.saturating_sub(record.json.len()) };
        let document = record.document()?;
        for (index, values) in indexes {
            let Some(value) = unique::value(index, &document)? else { continue };
            let Some(id) = values.get(&value) else { continue };
            if !held.insert((index, value)) {
                return Err(NOT_UNIQUE.because(format!("record {id} has the same {index} as another")));
            }
        }
    }
    if is_small && misfits::continues(rows, &records)?.is_none() {
        return Ok(());
    }
    // The index that a failed one replaces still gives the protection that the table had.
    let has_predecessor = |index: &str| {
        let mut enforced = part.indexes.iter().filter(|other| other.unique && other.state == State::Ready);
        enforced.any(|other| definition::paths(&other.field) == definition::paths(index))
    };
    let Some(index) = indexes.keys().find(|index| !has_predecessor(index)) else { return Ok(()) };
    Err(NOT_UNIQUE.because(format!(
        "the unique index {index} takes no new values, because stored records have duplicates. Delete, unset or \
         migrate those, and send the schema again"
    )))
}
