//! Finds the names inside a field's value that its type does not declare.

use super::schema::TableSchema;
use serde_json::Value;
use service_support_query::field_types::FieldType;
use std::collections::BTreeMap;

/// The first use of an undeclared name.
pub struct Undeclared<'a> {
    /// The path with the positions in lists, such as `steps.0.titel`.
    pub path: String,
    pub name: &'a str,
    /// The type of the object that has the name.
    pub object: &'a FieldType,
}

/// Undeclared names by their paths without positions, so that they stay the same when a list is reordered.
pub type Found<'a> = BTreeMap<Vec<&'a str>, Undeclared<'a>>;

/// Returns the undeclared names in the value of a top-level field, if the policy refuses them.
pub fn undeclared<'a>(table: &'a TableSchema, field: &'a str, value: &'a Value) -> Found<'a> {
    let mut found = Found::new();
    if table.policy.closes_tables
        && (value.is_object() || value.is_array())
        && let Some(declared) = table.types.get(field)
    {
        search(declared, value, &mut vec![], &|| field.into(), &mut found);
    }
    found
}

fn search<'a>(
    declared: &'a FieldType,
    value: &'a Value,
    names: &mut Vec<&'a str>,
    path: &dyn Fn() -> String,
    found: &mut Found<'a>,
) {
    if let (Some(item_type), Some(items)) = (&declared.items, value.as_array()) {
        for (at, item) in items.iter().enumerate() {
            search(item_type, item, names, &|| format!("{}.{at}", path()), found);
        }
    }
    for (name, inner) in value.as_object().into_iter().flatten() {
        let path = || format!("{}.{name}", path());
        names.push(name);
        if let Some(member) = declared.member(name) {
            search(member, inner, names, &path, found);
        } else if let Some(object) = declared.closed_object() {
            found.entry(names.clone()).or_insert_with(|| Undeclared { path: path(), name, object });
        }
        names.pop();
    }
}

/// Returns the position of the first undeclared name in a path of a query, and the type of the object that lacks it.
pub fn undeclared_in_path<'a>(table: &'a TableSchema, names: &[String]) -> Option<(usize, &'a FieldType)> {
    let mut declared = table.types.get(names.first()?).filter(|_| table.policy.closes_tables)?;
    for (at, name) in names.iter().enumerate().skip(1) {
        match declared.member(name) {
            Some(member) => declared = member,
            None => return Some((at, declared.closed_object()?)),
        }
    }
    None
}
