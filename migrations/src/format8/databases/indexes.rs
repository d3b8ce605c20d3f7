//! Keeps the conditions of partial indexes valid.
//!
//! Edition 2026 took any constant in such a condition. Format 8 refuses one that does not fit the type of its field.
//! The schema could then not be changed or, if the field is a time, not be loaded. A function overrides the type, and
//! `lower()` changes no number and no boolean.

use serde_json::{Map, Value};
use service_db::internals::index::condition::Condition;
use service_db::internals::record::field::{self, Function};
use service_support_query::field_types::{self, FieldType, Kind, TableTypes};

pub(super) fn keep_conditions(tables: &mut Map<String, Value>) {
    for (name, types) in field_types::compile(tables) {
        let indexes = tables[&name].get_mut("indexes").and_then(Value::as_array_mut);
        for written in indexes.into_iter().flatten().filter_map(|index| index.get_mut("where")) {
            if let Some(text) = written.as_str().and_then(|text| without_types(&types, text.trim())) {
                *written = text.into();
            }
        }
    }
}

/// Returns the condition with `lower()` around each field that its constants do not fit, if it has such a field.
fn without_types(types: &TableTypes, text: &str) -> Option<String> {
    let mut is_changed = false;
    let rewritten = Condition::parse(text).ok()?.with_fields(|field, values| {
        let is_unfit = |value: &Value| match kind_at(types, field) {
            Some(Kind::Integer | Kind::Number | Kind::Boolean) => value.is_string(),
            Some(Kind::Time) => !value.is_null() && field::instant(value).is_none(),
            _ => false,
        };
        if field::function(field).is_some() || !values.iter().any(is_unfit) {
            return field.into();
        }
        is_changed = true;
        Function::Lower.of(field)
    });
    is_changed.then_some(rewritten)
}

fn kind_at(types: &TableTypes, path: &str) -> Option<Kind> {
    let (first, mut rest) = field::split_first(path);
    let mut found: &FieldType = types.get(&first).or_else(|| types.record.member(&first))?;
    while let Some((name, more)) = rest.map(field::split_first) {
        found = found.member(&name)?;
        rest = more;
    }
    Some(found.kind())
}
