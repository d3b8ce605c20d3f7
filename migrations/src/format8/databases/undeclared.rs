//! The fields that a table names in `fields` or `references`.
//!
//! In format 8 they count as properties, so `additionalProperties` skips them. Edition 2026 applied it to them.

use serde_json::{Map, Value, json};
use service_db::internals::database::schema::declared::Declared;
use service_db::internals::database::schema::shape::{self, Shape};
use std::collections::BTreeSet;

pub(super) struct Undeclared {
    pub field: String,
    /// The name under which `fields` has it, which may be an earlier one.
    pub key: String,
    /// The types that the JSON Schema of edition 2026 took. They are all if the field is a property after all.
    pub types: shape::Types,
}

pub(super) fn find(definition: &Value) -> Vec<Undeclared> {
    let declared = Declared::parse("", definition).unwrap_or_default();
    let shape = Shape(&definition["schema"]);
    let properties = shape.names(&[]);
    let allowed = |name: &str| match shape.types(&[name.to_string()]) {
        types if types != 0 && properties.contains(&name) => shape::ANY,
        types => types,
    };
    let describe = |field: &str| {
        let key = declared.names(field).find(|name| definition["fields"].get(name).is_some()).unwrap_or(field);
        let types = declared.names(field).fold(0, |types, name| types | allowed(name));
        Undeclared { field: field.into(), key: key.into(), types }
    };
    let named = ["fields", "references"].into_iter().filter_map(|part| definition[part].as_object());
    let named: BTreeSet<&str> = named.flat_map(Map::keys).map(|name| declared.current(name)).collect();
    named.into_iter().filter(|field| !declared.backfill.contains_key(*field)).map(describe).collect()
}

/// Makes the JSON Schema go on refusing the fields of which it took no value. A stored record can have such a field,
/// and could not be updated.
pub(super) fn keep_refused(definition: &mut Value) {
    let refused = find(definition).into_iter().filter(|undeclared| undeclared.types == 0);
    for Undeclared { field, .. } in refused {
        let Some(schema) = definition["schema"].as_object_mut() else { return };
        if let Some(parts) = schema.entry("allOf").or_insert(json!([])).as_array_mut() {
            parts.push(json!({"not": {"required": [field]}}));
        }
    }
}
