//! A record as it is stored, and the rows that hold the records of one part of a table.

use super::document::{Document, Object};
use super::field;
use super::outline;
use super::selection::Selection;
use super::upgrades::{self, Upgrade};
use crate::api::inner::Patch;
use sdk::prelude::*;
use serde_json::{Map, Value};
use service_support_query::sort_key::SortKey;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use wire::error::reasons::STORAGE;
use wire::exact;

/// The records, keyed by [`place`]. They must be [upgraded](Record::upgraded) when they are loaded.
pub static RECORDS: Table<SortKey, Record> = Table::new("records").large();
/// A random number that is stored with each table of a database, and distinguishes it from earlier tables
/// of the same name.
pub static INCARNATION: Row<u64> = Row::new("incarnation");

/// A record of up to this size is parsed as a whole, which costs less than choosing its fields.
pub const SMALL_BYTES: usize = 256;

#[derive(Clone, Serialize, Deserialize)]
pub struct Record {
    pub id: String,
    /// The version at which the record was created.
    pub created: i64,
    pub version: i64,
    #[serde(deserialize_with = "with_room_for_id")]
    pub json: String,
}

/// A [`Record`] whose texts may be part of a row that a scan has lent.
#[derive(Deserialize)]
pub struct Borrowed<'a> {
    #[serde(borrow)]
    pub id: Cow<'a, str>,
    pub created: i64,
    pub version: i64,
    #[serde(borrow)]
    pub json: Cow<'a, str>,
}

impl From<Record> for Borrowed<'_> {
    fn from(Record { id, created, version, json }: Record) -> Self {
        Borrowed { id: id.into(), created, version, json: json.into() }
    }
}

impl Borrowed<'_> {
    pub fn into_record(self) -> Record {
        let json = match self.json {
            Cow::Borrowed(text) => copy_with_room_for_id(text),
            Cow::Owned(text) => text,
        };
        Record { id: self.id.into_owned(), created: self.created, version: self.version, json }
    }

    pub fn document(&self) -> Result<Document> {
        Ok(Document { id: (*self.id).into(), data: object(&self.json)? })
    }
}

/// Copies a record's text with enough spare capacity for [`Record::take_shown`] to append a generated id.
fn copy_with_room_for_id(text: &str) -> String {
    String::with_capacity(text.len() + 48) + text
}

fn with_room_for_id<'de, D: serde::Deserializer<'de>>(deserializer: D) -> std::result::Result<String, D::Error> {
    #[derive(Deserialize)]
    #[serde(transparent)]
    struct Text<'a>(#[serde(borrow)] Cow<'a, str>);
    let Text(text) = Text::deserialize(deserializer)?;
    Ok(copy_with_room_for_id(&text))
}

impl Record {
    /// Returns the record that results from applying `patch` to `old`.
    pub fn patched(old: Option<&Record>, patch: Patch) -> Result<Record> {
        let mut data = old.map(|old| object(&old.json)).transpose()?.unwrap_or_default();
        data.retain(|name, _| !patch.unset.contains(name));
        data.extend(patch.set.0);
        let created = old.map_or(patch.version, |old| old.created);
        let json = printed(&data);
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
        let json = printed(&data);
        // If only the reserved field `$commons:integer` remains, the record is printed as a number.
        Ok(Record { json: if json.starts_with('{') { json } else { "{}".into() }, ..self })
    }

    pub fn document(&self) -> Result<Document> {
        Ok(Document { id: self.id.as_str().into(), data: object(&self.json)? })
    }

    /// Returns a document that has at least those of the record's top-level fields that are in `names`. A parsed value
    /// can take 80 times the memory of its text, so the others are left out if the record is large.
    pub fn document_with(&self, names: &BTreeSet<String>) -> Result<Document> {
        // If only the reserved field `$commons:integer` were kept, the document would look like a number.
        let is_worthwhile = self.json.len() > SMALL_BYTES && !names.iter().any(|name| name.starts_with('$'));
        let Some(fields) = is_worthwhile.then(|| outline::fields(&self.json)).flatten() else { return self.document() };
        let mut kept = String::from("{");
        for (name, value) in fields.into_iter().filter(|(name, _)| names.contains(*name) || name.contains('\\')) {
            kept.extend([if kept.len() == 1 { "\"" } else { ",\"" }, name, "\":", value]);
        }
        Ok(Document { id: self.id.as_str().into(), data: object(&(kept + "}"))? })
    }

    /// Says how the text holds the record's id.
    fn own_id(&self) -> OwnId {
        let absent =
            if self.json.starts_with("{\"") && outline::is_plain(&self.id) { OwnId::Absent } else { OwnId::Unusual };
        // Searching the text costs less than splitting it into fields.
        if !self.json.contains("\"id\"") {
            return absent;
        }
        match outline::fields(&self.json).map(|fields| outline::get(&fields, "id")) {
            Some(Some(own)) if outline::plain_string(own) == Some(&self.id) => OwnId::Present,
            Some(None) => absent,
            _ => OwnId::Unusual,
        }
    }

    /// Takes the record's text, in the form of [`Document::shown`].
    pub fn take_shown(&mut self, fields: &[String]) -> Result<String> {
        Ok(match (fields, self.own_id(), self.json.ends_with('}')) {
            ([], OwnId::Present, _) => std::mem::take(&mut self.json),
            ([], OwnId::Absent, true) => {
                self.json.pop();
                self.json.extend([r#","id":""#, &self.id, r#""}"#]);
                std::mem::take(&mut self.json)
            }
            ([], ..) => self.document()?.shown(&[]).to_string(),
            _ => {
                let names = fields.iter().map(|field| field::first_name(field)).collect();
                self.document_with(&names)?.shown(fields).to_string()
            }
        })
    }
}

/// Reads some top-level fields of one record after another. It parses a whole record only if a [`Selection`] cannot.
pub struct FieldReader {
    selection: Option<Selection>,
    whole: Option<Document>,
}

impl FieldReader {
    pub fn of(names: impl IntoIterator<Item = String>) -> FieldReader {
        FieldReader { selection: Selection::of(names), whole: None }
    }

    /// Returns an object that has at least the record's id and the chosen fields.
    pub fn read(&mut self, record: &Record) -> Result<Object<'_>> {
        match self.selection.as_mut().and_then(|selection| selection.read(&record.id, &record.json)) {
            Some(selected) => Ok(Object::of_selection(selected)),
            None => Ok(self.whole.insert(record.document()?).object()),
        }
    }
}

/// What it takes to give a record's text its id.
#[derive(Clone, Copy)]
enum OwnId {
    Present,
    /// The id can be appended as it is.
    Absent,
    /// The record must be parsed.
    Unusual,
}

/// Returns the text under which a record is stored. Replies repeat it, so its form never changes.
pub fn printed(data: &Map<String, Value>) -> String {
    exact::print(serde_json::to_string(data).expect("a JSON value has only strings as keys"))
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
    let _ = rows.scan(&RECORDS).after(&place(after)).each(&mut |row| {
        if records.len() == count {
            return Ok(ControlFlow::Break(()));
        }
        let record = row.value()?.upgraded(&upgrades)?;
        total += record.json.len();
        if total > bytes && !records.is_empty() {
            return Ok(ControlFlow::Break(()));
        }
        records.push(record);
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(records)
}

/// The row that an entry of an index leads to. It has yet to be upgraded.
pub fn row_at(rows: &impl Read, created: i64) -> Result<Record> {
    rows.get_encoded(&RECORDS, &created.to_be_bytes())?
        .ok_or_else(|| STORAGE.refuse("an index refers to a record that does not exist"))
}
