//! Reads all rows of a table to find its ids, and a type for each column. SQLite does not enforce declared types, so a
//! column gets its declared type only if every value fits it.

use super::cells::{Converter, shown};
use super::keys::Ids;
use super::model::{Column, Index, Reading, Table};
use super::reader::Reader;
use crate::file::{dates, only};
use serde_json::Value;
use service_support_query::field_types::{Kind, TableTypes};
use service_support_sql::file::Cell;
use std::collections::BTreeSet;

/// JavaScript's numbers hold the integers up to this one.
const SAFE_INTEGER_MAX: u64 = (1 << 53) - 1;

const BLOBS: &str = "blobs are stored as base64 text";
const INFINITE: &str = "an infinite number is stored as the text Infinity or -Infinity";
const LARGE: &str = "integers above 2^53 are stored exactly, but JavaScript's numbers cannot hold them";

/// What the values of one column have shown.
#[derive(Default)]
struct Findings {
    readings: Vec<Reading>,
    /// Why the last reading was ruled out.
    misfit: Option<String>,
    types: BTreeSet<&'static str>,
    has_null: bool,
    has_empty_text: bool,
    has_other_choice: bool,
    /// The remarks that apply if the values are read plainly.
    remarks: BTreeSet<&'static str>,
    /// The first text and the first number.
    examples: [Option<Cell>; 2],
}

/// `declared` has the types of a table that is already defined. They win over those of the file.
pub fn run(
    reader: &Reader,
    converter: &Converter,
    table: &mut Table,
    declared: Option<&TableTypes>,
) -> Result<(), String> {
    let ids = ids_and_date_orders(reader, converter, table)?;
    let start = |column: &Column| {
        let readings =
            if column.holds_times() && converter.notation.is_literal { vec![] } else { column.readings.clone() };
        Findings { readings, ..Findings::default() }
    };
    let mut all: Vec<Findings> = table.columns.iter().map(start).collect();
    reader.rows(table, |cells| {
        for ((findings, column), cell) in all.iter_mut().zip(&table.columns).zip(cells) {
            findings.add(column, cell, converter);
        }
        Ok(())
    })?;
    settle_key(table, ids, declared, &mut all);
    for (column, mut findings) in table.columns.iter_mut().zip(all).filter(|(column, _)| column.name != "id") {
        // A file field's cells hold names, whatever its type is.
        let declared = declared.filter(|_| column.files.is_none());
        if let Some(reading) = declared.and_then(|types| reading_of(types.get(&column.name)?.kind(), column)) {
            findings.readings = vec![reading];
        }
        for remark in findings.apply(column, converter) {
            table.remarks.push(format!("{}: {remark}", column.name));
        }
    }
    Ok(())
}

/// Returns the ids of the rows, and notes for each column in which order it writes day and month.
fn ids_and_date_orders(reader: &Reader, converter: &Converter, table: &mut Table) -> Result<Ids, String> {
    let (mut ids, mut orders) = (Ids::new(), vec![BTreeSet::new(); table.columns.len()]);
    reader.stored_rows(table, |cells| {
        ids.add(table, cells, converter);
        for ((orders, column), cell) in orders.iter_mut().zip(&table.columns).zip(cells) {
            if let (Cell::Text(text), true) = (cell, column.holds_times()) {
                orders.extend(dates::evidence(String::from_utf8_lossy(text).trim()));
            }
        }
        Ok(())
    })?;
    table.columns.iter_mut().zip(orders).for_each(|(column, orders)| column.order = only(orders));
    Ok(ids)
}

fn reading_of(kind: Kind, column: &Column) -> Option<Reading> {
    Some(match kind {
        Kind::Any => return None,
        Kind::Text | Kind::Integer | Kind::Number => Reading::Plain,
        Kind::Id | Kind::IntegerId => Reading::Id,
        Kind::Time => Reading::Time,
        Kind::Date => Reading::Date,
        Kind::Boolean => Reading::Boolean,
        Kind::List if column.reading() == Reading::List => Reading::List,
        Kind::List | Kind::Object => Reading::Json,
    })
}

/// Decides whether a key of one column also stays a field. Otherwise a query that names it could silently read another
/// table's column of that name.
fn settle_key(table: &mut Table, ids: Ids, declared: Option<&TableTypes>, findings: &mut [Findings]) {
    if ids.has_hashes() {
        table.remarks.push("rows without a usable key get ids that are made from their values".into());
    } else if let [key] = &table.key[..]
        && let Some(at) = table.position(key)
    {
        let column = &mut table.columns[at];
        table.has_integer_ids = if ids.rows.is_empty() { column.promised == Some("integer") } else { ids.are_integers };
        let mut foreign = table.foreign_keys.iter().flat_map(|foreign| &foreign.columns);
        let is_foreign = foreign.any(|name| name.eq_ignore_ascii_case(key));
        // An id would not compare as a time or as a fraction.
        let has_other_type = !column.readings.is_empty() || (column.promised == Some("number") && !ids.are_integers);
        let has_own_name = !["id", "_id"].iter().any(|id| id.eq_ignore_ascii_case(key));
        let is_wanted = declared.map_or(has_own_name, |types| types.get(&column.name).is_some());
        if is_wanted || is_foreign || has_other_type || column.is_mapped {
            // A new record has its id instead.
            column.is_required &= is_foreign || has_other_type;
            if findings[at].remarks.contains(BLOBS) {
                findings[at].readings = vec![Reading::Id];
            }
            // SQLite lists no index for an `INTEGER PRIMARY KEY`.
            table.indexes.push(Index { is_unique: true, ..Index::of(std::slice::from_ref(&column.source)) });
        } else {
            column.name = "id".into();
            column.readings = vec![Reading::Id];
        }
    }
    (table.rows, table.repeated_keys) = (ids.rows, ids.repeated_keys);
}

impl Findings {
    fn add(&mut self, column: &Column, cell: &Cell, converter: &Converter) {
        if converter.is_null(column, cell) {
            self.has_null = true;
            return;
        }
        let (kind, remark) = match cell {
            Cell::Integer(number) => ("integer", (number.unsigned_abs() > SAFE_INTEGER_MAX).then_some(LARGE)),
            Cell::Real(number) if number.is_finite() => ("number", None),
            Cell::Real(_) => ("string", Some(INFINITE)),
            Cell::Blob(_) => ("string", Some(BLOBS)),
            Cell::Text(_) | Cell::Null => ("string", None),
        };
        self.types.insert(kind);
        self.remarks.extend(remark);
        if matches!(cell, Cell::Text(text) if text.is_empty()) {
            self.has_empty_text = true;
        } else {
            self.examples[usize::from(kind != "string")].get_or_insert_with(|| cell.clone());
        }
        let mut fits =
            |reading: &Reading| converter.read(column, *reading, cell).map_err(|why| self.misfit = Some(why));
        self.readings.retain(|reading| fits(reading).is_ok());
        if !column.choices.is_empty() {
            let value = converter.value(column, cell).unwrap_or_default();
            let items = value.as_array().map_or(std::slice::from_ref(&value), Vec::as_slice);
            self.has_other_choice |= items.iter().any(|item| !column.choices.contains(item));
        }
    }

    /// Completes the column, and returns what the user should know about it.
    fn apply(self, column: &mut Column, converter: &Converter) -> Vec<String> {
        let mut remarks = vec![];
        if column.name != column.source {
            remarks.push(format!("this is the column {}", column.source));
        }
        if let Some(why) = self.misfit.filter(|_| self.readings.is_empty()) {
            remarks.push(format!("all values stay as they are, without the declared type, because {why}"));
        }
        if self.has_other_choice {
            column.choices.clear();
            remarks.push("any value is allowed, because a row has one that is not among the choices".into());
        }
        column.readings = self.readings;
        column.allows_null |= self.has_null;
        column.types = self.types.into_iter().chain(column.promised).collect();
        if column.is_untyped {
            column.types.extend(["number", "string"]);
        }
        if column.types.contains("number") {
            column.types.remove("integer");
        }
        if column.reading() != Reading::Time && column.stamp.take().is_some() {
            remarks.push("later writes do not set it, because its values are not times".into());
        }
        match column.reading() {
            Reading::Plain => {
                remarks.extend(self.remarks.into_iter().map(String::from));
                if column.types.len() > 1 && !column.is_untyped {
                    remarks.push("the field allows both numbers and text, so that each value keeps its type".into());
                } else if column.promised == Some("integer") && column.types.contains("number") {
                    remarks.push("the field allows any number, because not all values are integers".into());
                }
            }
            Reading::Date | Reading::Time => {
                column.allows_null |= self.has_empty_text;
                remarks.extend(self.has_empty_text.then(|| "an empty text is read as null".into()));
                remarks.extend(self.examples.iter().flatten().filter_map(|cell| time_remark(column, cell, converter)));
            }
            _ => {}
        }
        remarks
    }
}

/// Shows how a time is read, unless the file leaves no doubt about it.
fn time_remark(column: &Column, cell: &Cell, converter: &Converter) -> Option<String> {
    let Ok(Value::String(time)) = converter.value(column, cell) else { return None };
    let is_same = converter.id(cell).is_ok_and(|text| text.replace(' ', "T") == time);
    (!is_same).then(|| format!("{} is read as {time}, and the other values likewise", shown(cell)))
}
