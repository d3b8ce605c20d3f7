//! Fingerprints, which rule out that a record matches a query without evaluating the query.
//!
//! A record's *fingerprint* has one *key* for each scalar in it: a hash of the scalar and of the top-level field under
//! which it lies. A *clause* is a list of keys, of which every match of a query has at least one. Nodes exchange keys,
//! so the hash must not change.

use super::{Query, values};
use crate::service::index::definition::any_string;
use crate::service::record::document::Document;
use crate::service::record::field::{self, Function};
use serde_json::Value;
use service_support_query::sort_key::SortKey;
use service_support_query::syntax::{Expr, is_scalar};

/// Without any clause every record may match, and with an empty clause none does.
pub type Clauses = Vec<Vec<u32>>;

/// Leaving out a clause only admits more records, so those beyond these limits are dropped.
const CLAUSES_MAX: usize = 8;
const CLAUSE_KEYS_MAX: usize = 4096;

/// Hashes with FNV-1a. A collision only wakes a watcher in vain.
fn key(name: &str, value: &SortKey) -> u32 {
    let bytes = name.as_bytes().iter().chain(&value.0);
    bytes.fold(0x811c_9dc5, |hash: u32, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}

/// Adds the keys of a record.
pub fn add(document: &Document, keys: &mut Vec<u32>) {
    add_field("id", &document.id, keys);
    document.data.iter().for_each(|(name, value)| add_field(name, value, keys));
}

fn add_field(name: &str, value: &Value, keys: &mut Vec<u32>) {
    // `contains` also finds a part of a string.
    keys.extend(value.is_string().then(|| key(name, &any_string())));
    add_value(name, value, keys);
}

fn add_value(name: &str, value: &Value, keys: &mut Vec<u32>) {
    keys.extend(is_scalar(value).then(|| key(name, &SortKey::of(Some(value)))));
    match value {
        Value::String(text) => {
            let lower = text.to_lowercase();
            keys.extend((lower != *text).then(|| key(name, &SortKey::text(&lower))));
        }
        Value::Array(items) => items.iter().for_each(|item| add_value(name, item, keys)),
        Value::Object(fields) => fields.values().for_each(|value| add_field(name, value, keys)),
        _ => {}
    }
}

/// Returns the clauses of the records that have one of `values` in a canonical field.
pub fn among<'a>(field: &str, values: impl IntoIterator<Item = &'a SortKey>) -> Clauses {
    let name = field::split_first(field::path_of(field)).0;
    limited([values.into_iter().map(|value| key(&name, value)).collect()])
}

/// Returns the clauses that follow from a record's own values. `array` is the path of the outermost `any(…)` around
/// `query`.
pub fn of_query(query: &Query, array: Option<&str>) -> Clauses {
    match query {
        Expr::All(parts) => all(parts.iter().map(|part| of_query(part, array))),
        Expr::Any(parts) => any(parts.iter().map(|part| of_query(part, array))),
        Expr::AnyItem(path, inner) => of_query(inner, array.or(Some(path))),
        // A fingerprint has the results of no other function.
        Expr::Is(is) if matches!(field::function(&is.field), None | Some(Function::Lower)) => {
            let values = values::of_items(query, &is.field);
            values.map(|values| among(array.unwrap_or(&is.field), &values)).unwrap_or_default()
        }
        Expr::Is(_) | Expr::Not(_) => vec![],
    }
}

/// Joins clauses with `and`.
pub fn all(parts: impl IntoIterator<Item = Clauses>) -> Clauses {
    limited(parts.into_iter().flatten())
}

/// Joins clauses with `or`.
pub fn any(parts: impl IntoIterator<Item = Clauses>) -> Clauses {
    parts.into_iter().fold(vec![vec![]], |these: Clauses, those| {
        limited(these.iter().flat_map(|this| those.iter().map(move |that| [&this[..], &that[..]].concat())))
    })
}

fn limited(clauses: impl IntoIterator<Item = Vec<u32>>) -> Clauses {
    clauses.into_iter().filter(|clause| clause.len() <= CLAUSE_KEYS_MAX).take(CLAUSES_MAX).map(sorted).collect()
}

pub fn sorted(mut keys: Vec<u32>) -> Vec<u32> {
    keys.sort_unstable();
    keys.dedup();
    keys
}

/// Whether a record with these sorted keys may match.
pub fn may_match(clauses: &[Vec<u32>], keys: &[u32]) -> bool {
    clauses.iter().all(|clause| {
        let (few, many) = if clause.len() < keys.len() { (&clause[..], keys) } else { (keys, &clause[..]) };
        few.iter().any(|key| many.binary_search(key).is_ok())
    })
}
