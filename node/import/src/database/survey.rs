//! Reads all rows of a table to find its ids, and a type for each column. SQLite does not enforce declared types, so a
//! column gets its declared type only if every value fits it.

use super::cells::{Converter, MILLISECONDS, SECONDS, shown};
use super::keys::Ids;
use super::model::{Column, Index, Reading, Table};
use super::reader::Reader;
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
    has_seconds: bool,
    has_milliseconds: bool,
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
    let start = |column: &Column| {
        let is_time = matches!(column.reading(), Reading::Date | Reading::Time);
        let readings = if is_time && converter.notation.is_literal { vec![] } else { column.readings.clone() };
        Findings { readings, ..Findings::default() }
    };
    let mut all: Vec<Findings> = table.columns.iter().map(start).collect();
    let mut ids = Ids::new();
    reader.rows(table, |cells| {
        ids.add(table, cells, converter);
        for ((findings, column), cell) in all.iter_mut().zip(&table.columns).zip(cells) {
            findings.add(column, cell, converter);
        }
        Ok(())
    })?;
    settle_key(table, ids, declared);
    for (column, mut findings) in table.columns.iter_mut().zip(all).filter(|(column, _)| column.name != "id") {
        if let Some(reading) = declared.and_then(|types| reading_of(types.get(&column.name)?.kind(), column)) {
            findings.readings = vec![reading];
        }
        for remark in findings.apply(column, converter) {
            table.remarks.push(format!("{}: {remark}", column.name));
        }
    }
    Ok(())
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

/// Decides whether a key of one column is stored only as the id, or also as a field.
fn settle_key(table: &mut Table, ids: Ids, declared: Option<&TableTypes>) {
    if ids.has_hashes() {
        table.remarks.push("rows without a usable key get ids that are made from their values".into());
    } else if let [key] = &table.key[..]
        && let Some(at) = table.position(key)
    {
        let column = &mut table.columns[at];
        table.has_integer_ids = if ids.rows.is_empty() { column.promised == Some("integer") } else { ids.are_integers };
        let mut foreign = table.foreign_keys.iter().flat_map(|foreign| &foreign.columns);
        let is_foreign = foreign.any(|name| name.eq_ignore_ascii_case(key));
        let is_declared = declared.is_some_and(|types| types.get(&column.name).is_some());
        // An id would not compare as a time or as a fraction.
        let has_other_type = !column.readings.is_empty() || (column.promised == Some("number") && !ids.are_integers);
        if !(is_foreign || is_declared || has_other_type || column.is_mapped) {
            column.name = "id".into();
            column.readings = vec![Reading::Id];
        } else {
            // SQLite lists no index for an `INTEGER PRIMARY KEY`.
            table.indexes.push(Index { is_unique: true, ..Index::of(std::slice::from_ref(&column.source)) });
        }
    }
    table.rows = ids.rows;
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
        self.examples[usize::from(kind != "string")].get_or_insert_with(|| cell.clone());
        self.readings.retain(|reading| converter.read(*reading, cell).map_err(|why| self.misfit = Some(why)).is_ok());
        self.check_unit(cell);
        if !column.choices.is_empty() {
            let value = converter.value(column, cell).unwrap_or_default();
            let items = value.as_array().map_or(std::slice::from_ref(&value), Vec::as_slice);
            self.has_other_choice |= items.iter().any(|item| !column.choices.contains(item));
        }
    }

    /// Among milliseconds, a number that looks like seconds can also be a time early in 1970, such as a date of birth.
    fn check_unit(&mut self, cell: &Cell) {
        let number = match cell {
            Cell::Integer(number) => *number as f64,
            Cell::Real(number) => *number,
            _ => return,
        };
        self.has_seconds |= SECONDS.contains(&number);
        self.has_milliseconds |= MILLISECONDS.contains(&number);
        if self.has_seconds && self.has_milliseconds && self.readings.contains(&Reading::Time) {
            self.readings.clear();
            self.misfit = Some("some numbers look like seconds, and others like milliseconds".into());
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
        if column.types.contains("number") {
            column.types.remove("integer");
        }
        if column.reading() != Reading::Time && column.stamp.take().is_some() {
            remarks.push("later writes do not set it, because its values are not times".into());
        }
        match column.reading() {
            Reading::Plain => {
                remarks.extend(self.remarks.into_iter().map(String::from));
                if column.types.len() > 1 {
                    remarks.push("the field allows both numbers and text, so that each value keeps its type".into());
                } else if column.promised == Some("integer") && column.types.contains("number") {
                    remarks.push("the field allows any number, because not all values are integers".into());
                }
            }
            Reading::Date | Reading::Time => {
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
