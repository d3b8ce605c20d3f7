//! The values of the types that JSON lacks: times, dates and integer ids. All of them are stored as text.

use crate::service::record::field;
use serde_json::{Map, Value};
use service_support_query::field_types::{FieldType, Kind};
use wire::BadField;

const DATE_BYTES: usize = "2027-01-31".len();
const BAD_FIELDS_MAX: usize = 100;

/// Parses an integer id. Each integer has one spelling, so that equal numbers name the same record.
pub fn integer(id: &str) -> Option<i64> {
    id.parse::<i64>().ok().filter(|number| number.to_string() == id)
}

/// Replaces a whole number by the id that it stands for.
pub fn id_as_text(value: &mut Value) {
    let whole = value.as_f64().filter(|number| number.fract() == 0.0 && number.abs() < 2_f64.powi(53));
    if let Some(number) = value.as_i64().or(whole.map(|number| number as i64)) {
        *value = number.to_string().into();
    }
}

pub fn is_date(value: &Value) -> bool {
    value.as_str().is_some_and(|text| text.len() == DATE_BYTES) && field::instant(value).is_some()
}

/// Returns the fields of a record whose text is not of their declared kind.
pub fn bad_fields(record: &FieldType, id: &str, data: &Map<String, Value>) -> Vec<BadField> {
    let mut found = vec![];
    // A record that a dry run tests may not have its id yet.
    if let Some(declared) = record.field("id").filter(|_| !id.is_empty()) {
        check(declared, &id.into(), &|| "id".into(), &mut found);
    }
    for (name, value) in data.iter().filter(|(name, _)| *name != "id") {
        if let Some(declared) = record.member(name) {
            check(declared, value, &|| name.clone(), &mut found);
        }
    }
    found
}

fn check(declared: &FieldType, value: &Value, path: &dyn Fn() -> String, found: &mut Vec<BadField>) {
    if value.is_null() || found.len() == BAD_FIELDS_MAX {
        return;
    }
    if let Some((keyword, problem)) = problem(declared, value) {
        found.push(BadField { field: path(), keyword: keyword.into(), problem: problem.into() });
    } else if let (Some(item_type), Some(items)) = (&declared.items, value.as_array()) {
        for (at, item) in items.iter().enumerate() {
            check(item_type, item, &|| format!("{}.{at}", path()), found);
        }
    } else {
        for (name, inner) in value.as_object().into_iter().flatten() {
            if let Some(member) = declared.member(name) {
                check(member, inner, &|| format!("{}.{name}", path()), found);
            }
        }
    }
}

/// Returns the keyword that a value breaks, and what is expected instead.
pub fn problem(declared: &FieldType, value: &Value) -> Option<(&'static str, &'static str)> {
    match declared.kind() {
        Kind::Time if field::instant(value).is_none() || (is_date(value) && !declared.allows_date()) => {
            Some(("format", "must be a time with seconds and an offset, such as 2027-01-31T12:00:00Z"))
        }
        Kind::Date if !is_date(value) => Some(("format", "must be a date such as 2027-01-31")),
        Kind::IntegerId if value.as_str().and_then(integer).is_none() => {
            Some(("type", "must be an integer of at most 64 bits, without leading zeros"))
        }
        _ => None,
    }
}
