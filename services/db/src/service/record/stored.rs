//! A record as it is stored, and the rows that hold the records of one part of a table.

use super::document::Document;
use super::upgrades::{self, Upgrade};
use crate::api::inner::Patch;
use sdk::prelude::*;
use serde_json::{Map, Value};
use service_support_query::sort_key::SortKey;
use wire::error::reasons::STORAGE;
use wire::exact;

/// The records, keyed by [`place`]. They must be [upgraded](Record::upgraded) when they are loaded.
pub static RECORDS: Table<SortKey, Record> = Table::new("records").large();

#[derive(Clone, Serialize, Deserialize)]
pub struct Record {
    pub id: String,
    /// The version at which the record was created.
    pub created: i64,
    pub version: i64,
    pub json: String,
}

impl Record {
    /// Returns the record that results from applying `patch` to `old`.
    pub fn patched(old: Option<&Record>, patch: Patch) -> Result<Record> {
        let mut data = old.map(|old| object(&old.json)).transpose()?.unwrap_or_default();
        data.retain(|name, _| !patch.unset.contains(name));
        data.extend(patch.set.0);
        let created = old.map_or(patch.version, |old| old.created);
        let json = exact::print(Value::Object(data).to_string());
        Ok(Record { id: patch.id, created, version: patch.version, json })
    }

    /// Whether the record's row in [`RECORDS`] has the form from before an upgrade.
    pub fn needs(&self, upgrade: &Upgrade) -> bool {
        self.version <= upgrade.version && self.created > upgrade.rewritten
    }

    /// Converts a row of [`RECORDS`] to the table's current form.
    pub fn upgraded(self, all: &[Upgrade]) -> Result<Record> {
        self.upgraded_if(all, Record::needs)
    }

    pub fn upgraded_if(self, all: &[Upgrade], needs: fn(&Record, &Upgrade) -> bool) -> Result<Record> {
        if !all.iter().any(|upgrade| needs(&self, upgrade)) {
            return Ok(self);
        }
        let mut data = object(&self.json)?;
        all.iter().filter(|upgrade| needs(&self, upgrade)).for_each(|upgrade| upgrade.change.apply(&mut data));
        let json = exact::print(Value::Object(data).to_string());
        // If only the reserved field `$commons:integer` remains, the record is printed as a number.
        Ok(Record { json: if json.starts_with('{') { json } else { "{}".into() }, ..self })
    }

    pub fn document(&self) -> Result<Document> {
        Ok(Document { id: self.id.as_str().into(), data: object(&self.json)? })
    }
}

/// Parses the JSON of a stored record.
pub fn object(json: &str) -> Result<Map<String, Value>> {
    exact::parse_object(json).map_err(|why| STORAGE.refuse(format!("a stored record cannot be decoded: {why}")))
}

/// Returns the id of the table part that `rows` belong to, as it is written in requests.
pub fn part_id(rows: &impl Read) -> String {
    format!("{}{}", rows.key(), rows.section_name())
}

/// The key of a record. Records are stored in the order of their creation.
pub fn place(created: i64) -> SortKey {
    SortKey(created.to_be_bytes().to_vec())
}

/// Returns the records after a `created` version, up to a number of records and about a number of bytes.
pub fn batch(rows: &impl Read, after: i64, count: usize, bytes: usize) -> Result<Vec<Record>> {
    let (upgrades, mut records, mut total) = (upgrades::of(rows)?, vec![], 0);
    for (_, row) in rows.scan(&RECORDS).after(&place(after)).within(bytes).take(count)? {
        let record = row.upgraded(&upgrades)?;
        total += record.json.len();
        records.push(record);
        if total > bytes {
            break;
        }
    }
    Ok(records)
}

/// The row that an entry of an index leads to. It has yet to be upgraded.
pub fn row_at(rows: &impl Read, created: i64) -> Result<Record> {
    rows.get_at(&RECORDS, &place(created))?
        .ok_or_else(|| STORAGE.refuse("an index refers to a record that does not exist"))
}
