//! Duplicates in unique indexes. A write may leave one, provided that it is gone at the commit.

use super::{ENTRIES, FieldIndex, definition};
use crate::api::NOT_UNIQUE;
use crate::service::record::document::Document;
use crate::service::record::{field, keys};
use sdk::prelude::*;
use service_support_query::sort_key::SortKey;
use wire::BadField;

/// A record that has taken a value which another record had at that time.
pub struct Duplicate {
    pub(super) index: FieldIndex,
    pub(super) value: SortKey,
    pub(super) id: String,
    pub(super) created: i64,
}

impl Duplicate {
    /// Fails if the record still shares the value with one that had it first. `later` are the duplicates that later
    /// writes to the table have made.
    pub fn check<'a>(&self, rows: &impl Read, later: impl Iterator<Item = &'a Duplicate>) -> Result<()> {
        let entry = self.index.by_value().then(&self.value).then(&SortKey::text(&self.id));
        let later = later.filter(|other| other.index.number == self.index.number && other.value == self.value);
        let later: Vec<i64> = later.map(|other| other.created).collect();
        if rows.get_at(&ENTRIES, &entry)? != Some(self.created) || later.contains(&self.created) {
            return Ok(());
        }
        let holders = self.index.holders(rows, &self.value, later.len() + 2)?;
        if holders.iter().all(|holder| *holder == self.created || later.contains(holder)) {
            return Ok(());
        }
        let bad = |key: &keys::Key| BadField {
            field: field::path_of(&key.field).replace('`', ""),
            keyword: "unique".into(),
            problem: "another record has the same value".into(),
        };
        let fields = definition::layout(&self.index.field).iter().map(bad).collect();
        Err(self.error().with_failed_at(|failed_at| failed_at.fields = fields))
    }

    fn error(&self) -> Error {
        NOT_UNIQUE.because(format!("record {} has the same {} as another", self.id, self.index.field))
    }
}

/// Fails if there is any duplicate.
pub fn refuse(duplicates: &[Duplicate]) -> Result<()> {
    duplicates.first().map_or(Ok(()), |first| Err(first.error()))
}

/// Returns a record's value in the unique index with this name. A record is exempt if it does not match the index's
/// condition, or if one of its fields is null or missing.
pub fn value(name: &str, document: &Document) -> Result<Option<SortKey>> {
    let layout = definition::layout(name);
    if layout.iter().any(|key| document.key(&key.field).is_nothing()) || !definition::covers(name, document.object())? {
        return Ok(None);
    }
    Ok(definition::values(&layout, document.object(), "").and_then(|mut values| values.pop_first()))
}

impl FieldIndex {
    /// Returns the `created` versions of up to `limit` records that have a value.
    pub fn holders(&self, rows: &impl Read, value: &SortKey, limit: usize) -> Result<Vec<i64>> {
        let entries = rows.scan(&ENTRIES).only(&self.by_value().then(value)).take(limit)?;
        Ok(entries.into_iter().map(|(_, created)| created).collect())
    }
}
