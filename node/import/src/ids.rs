//! Derives the id of a row that has none, so that a second run finds the record of the first.
//!
//! The id is a hash of the row's record and must never change, because files are imported again with later releases.
//! The same text can give another record, for example after a new cell has turned a column of numbers into text, or
//! after a field has been renamed. The ids of those other records are the row's *aliases*, and a row is not created if
//! the table has one of them.

use super::file::{Parsed, Record};
use serde_json::Value;
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;

/// With up to this many cells that have two readings, every combination is an alias. With more, the aliases change one
/// cell or all of them.
const COMBINED_CELLS_MAX: usize = 4;

pub const COMPARED_AS_TEXT: &str = "warning: the ids are integers, but they and the references to them compare as text, so 99 \
    comes after 412. In a database, `schema.properties.id.type = \"integer\"` compares them as numbers";

/// Returns whether the file gives a record an id that is an integer in its shortest form.
pub fn is_integer(record: &Record) -> bool {
    let id = given_id(record).and_then(Value::as_str).unwrap_or_default();
    id.parse::<i64>().is_ok_and(|number| number.to_string() == id)
}

/// Returns the id of the row that has `key`, after `earlier` rows with the same key.
pub fn uuid(key: u128, earlier: u32) -> String {
    let mut bytes = (key ^ u128::from(earlier)).to_be_bytes();
    // Mark the UUID as version 8, which RFC 9562 reserves for custom formats.
    (bytes[6], bytes[8]) = (bytes[6] & 0x0f | 0x80, bytes[8] & 0x3f | 0x80);
    [0..4, 4..6, 6..8, 8..10, 10..16].map(|part| sdk::hex(&bytes[part])).join("-")
}

/// Returns the keys of a row's aliases. `names` has all names of each renamed field.
pub fn alias_keys(
    file: &str,
    Parsed { record, released, retyped, .. }: &Parsed,
    names: &BTreeSet<Vec<String>>,
) -> BTreeSet<u128> {
    let mut keys = BTreeSet::new();
    if given_id(record).is_some() || (released.is_empty() && retyped.is_empty() && names.is_empty()) {
        return keys;
    }
    let mut as_released = record.clone();
    for (name, value) in released {
        match value {
            Some(value) => as_released.insert(name.clone(), value.clone()),
            None => as_released.swap_remove(name),
        };
    }
    let cells = retyped.len();
    let choices: Vec<Vec<usize>> = match cells {
        0..=COMBINED_CELLS_MAX => {
            (0..1u32 << cells).map(|set| (0..cells).filter(|at| set & (1u32 << at) != 0).collect()).collect()
        }
        _ => (0..cells).map(|at| vec![at]).chain([vec![], (0..cells).collect()]).collect(),
    };
    for base in std::iter::once(record).chain((as_released != *record).then_some(&as_released)) {
        for choice in &choices {
            let mut other = base.clone();
            other.extend(choice.iter().map(|at| retyped[*at].clone()));
            keys.extend(under_all_names(other, names).iter().map(|other| key(file, other)));
        }
    }
    keys.remove(&key(file, record));
    keys
}

/// Returns a record under each combination of its fields' names. Once there are many, only two records get further
/// variants: the one with no name changed, and the one with all changed.
fn under_all_names(record: Record, names: &BTreeSet<Vec<String>>) -> Vec<Record> {
    let mut all = vec![record];
    for names in names {
        let Some(own) = names.iter().find(|name| all[0].contains_key(*name)) else { continue };
        let count = all.len();
        for at in (0..count).filter(|at| count < 1 << COMBINED_CELLS_MAX || [0, count - 1].contains(at)) {
            for name in names.iter().filter(|name| *name != own) {
                let mut other = all[at].clone();
                let value = other.swap_remove(own);
                other.extend(value.map(|value| (name.clone(), value)));
                all.push(other);
            }
        }
    }
    all
}

/// Returns the key of the row that has this id in the file.
pub fn key_of_id(id: &str) -> u128 {
    key("", &Record::from_iter([("id".into(), id.into())]))
}

/// Returns the id that the file gives a record. `_id` comes first, because `db` shows the id under that name if a
/// record has an `id` field with another value.
pub fn given_id(record: &Record) -> Option<&Value> {
    record.get("_id").or(record.get("id"))
}

/// Hashes a row's id, or else the file's name and the row's content. The order of the columns does not matter, nor
/// whether a number in its shortest form is read as a number or as text.
pub fn key(file: &str, record: &Record) -> u128 {
    let mut hash = Sha256::new();
    let mut add = |text: &str| {
        hash.update((text.len() as u64).to_be_bytes());
        hash.update(text);
    };
    let mut fields: Vec<(&str, &Value)> = match given_id(record) {
        Some(id) => vec![("", id)],
        None => {
            add(file);
            record.iter().map(|(name, value)| (name.as_str(), value)).collect()
        }
    };
    fields.sort_unstable_by_key(|(name, _)| *name);
    for (name, value) in fields {
        add(name);
        match value {
            Value::String(text) => add(text),
            other => add(&other.to_string()),
        }
    }
    u128::from_be_bytes(*hash.finalize().first_chunk().expect("the hash has 32 bytes"))
}
