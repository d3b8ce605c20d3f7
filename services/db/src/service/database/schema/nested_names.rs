//! Finds the names inside a field's value that its type does not declare.

use serde_json::Value;
use service_support_query::field_types::{FieldType, TableTypes};
use wire::exact;

/// A longer name is cut in a path, because many paths can share it.
const NAME_CHARS_MAX: usize = 64;

/// A use of an undeclared name.
pub struct Undeclared<'a> {
    /// The path with the positions in lists, such as `steps.0.titel`.
    pub path: String,
    pub name: &'a str,
    /// The type of the object that has the name.
    pub object: &'a FieldType,
    /// The path without positions, and the value as JSON. They stay the same when lists or keys are reordered.
    pub entry: (Vec<&'a str>, String),
}

/// Returns the undeclared names in the value of a top-level field.
pub fn undeclared<'a>(types: &'a TableTypes, field: &str, value: &'a Value) -> Vec<Undeclared<'a>> {
    let mut found = vec![];
    if (value.is_object() || value.is_array())
        && let Some(declared) = types.get(field)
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
    found: &mut Vec<Undeclared<'a>>,
) {
    if let (Some(item_type), Some(items)) = (&declared.items, value.as_array()) {
        for (at, item) in items.iter().enumerate() {
            search(item_type, item, names, &|| format!("{}.{at}", path()), found);
        }
    }
    for (name, inner) in value.as_object().filter(|_| exact::digits(value).is_none()).into_iter().flatten() {
        let path = || format!("{}.{name:.NAME_CHARS_MAX$}", path());
        names.push(name);
        if let Some(member) = declared.member(name) {
            search(member, inner, names, &path, found);
        } else if let Some(object) = declared.closed_object() {
            let mut sorted = inner.clone();
            sorted.sort_all_objects();
            found.push(Undeclared { path: path(), name, object, entry: (names.clone(), sorted.to_string()) });
        }
        names.pop();
    }
}

/// Returns the position of the first undeclared name in a path of a query, and the type of the object that lacks it.
pub fn undeclared_in_path<'a>(types: &'a TableTypes, names: &[String]) -> Option<(usize, &'a FieldType)> {
    let mut declared = types.get(names.first()?)?;
    for (at, name) in names.iter().enumerate().skip(1) {
        match declared.member(name) {
            Some(member) => declared = member,
            None => return Some((at, declared.closed_object()?)),
        }
    }
    None
}
