//! The types of a table's fields, compiled from its definition.
//!
//! Queries, SQL, imports and generated code all read these types, so that they agree about times, ids and defaults.

mod change;
mod field;
mod json_schema;

pub use field::{FieldType, Kind};

use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// Whether the records of a table may have top-level fields that its definition does not declare.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Openness {
    /// The JSON Schema admits other fields, or has no properties.
    #[default]
    Open,
    /// The JSON Schema refuses other fields.
    Closed,
    /// The JSON Schema has properties, and says nothing about other fields.
    Unstated,
}

/// The field types of one table.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TableTypes {
    /// The type of a whole record. Its fields have their current names.
    pub record: FieldType,
    pub openness: Openness,
    /// The `renamed` of the definition.
    renamed: Map<String, Value>,
}

/// Compiles the `tables` of a database, as `db.SetSchema` takes them. Invalid parts are skipped.
pub fn compile(tables: &Map<String, Value>) -> BTreeMap<String, TableTypes> {
    let mut all: BTreeMap<_, _> = tables.iter().map(|(name, table)| (name.clone(), TableTypes::of(table))).collect();
    let normalized = |name: &str| name.to_ascii_lowercase().replace('-', "_");
    let numbered: Vec<String> =
        all.iter().filter(|(_, table)| table.has_integer_ids()).map(|(name, _)| normalized(name)).collect();
    for (name, table) in &mut all {
        for (field, reference) in entries(&tables[name]["references"]) {
            let target = referenced_table(reference).unwrap_or_default();
            let is_integer = numbered.contains(&normalized(target));
            table.declare(field).assigned = Some(if is_integer { Kind::IntegerId } else { Kind::Id });
        }
    }
    all
}

/// Returns the table that an entry of `references` names. It is written as `"teams cascade"`, or as an object.
pub fn referenced_table(reference: &Value) -> Option<&str> {
    reference.get("table").unwrap_or(reference).as_str()?.split_whitespace().next()
}

impl TableTypes {
    /// Compiles everything but the kinds of the references, which depend on other tables.
    fn of(definition: &Value) -> TableTypes {
        let mut record = json_schema::compile(&definition["schema"]);
        let openness = match &record.others {
            Some(others) if others.is_impossible() => Openness::Closed,
            None if record.has_properties => Openness::Unstated,
            _ => Openness::Open,
        };
        let written = std::mem::take(&mut record.fields);
        let renamed = definition["renamed"].as_object().cloned().unwrap_or_default();
        let mut table = TableTypes { record, openness, renamed };
        table.declare("id");
        for (name, field) in written {
            table.declare(&name).intersect(field);
        }
        let id = table.declare("id");
        id.assigned = Some(if id.kind() == Kind::Integer { Kind::IntegerId } else { Kind::Id });
        for (name, _) in entries(&definition["references"]) {
            table.declare(name);
        }
        for (name, setter) in entries(&definition["fields"]) {
            let field = table.declare(name);
            match setter.as_str().map(str::trim) {
                Some("creator") => field.assigned = Some(Kind::Id),
                Some("created_at" | "updated_at") => {
                    field.assigned = Some(Kind::Time);
                    field.is_stamped = true;
                }
                _ => {}
            }
        }
        for (name, _) in entries(&definition["numbers"]) {
            let field = table.declare(name);
            field.assigned = Some(Kind::Text);
            field.is_numbered = true;
        }
        for (name, declaration) in entries(&definition["files"]) {
            let field = table.declare(name);
            field.assigned = Some(if declaration.get("max").is_some() { Kind::List } else { Kind::Object });
            field.holds_files = true;
        }
        for (name, value) in entries(&definition["backfill"]) {
            table.declare(name).default.get_or_insert_with(|| value.clone());
        }
        for name in definition["dropped"].as_array().into_iter().flatten().filter_map(Value::as_str) {
            let dropped = table.current(name).to_string();
            table.record.fields.retain(|(name, _)| *name != dropped);
        }
        table
    }

    /// Returns the declared top-level fields under their current names, beginning with `id`.
    pub fn fields(&self) -> impl Iterator<Item = (&str, &FieldType)> {
        self.record.fields()
    }

    /// Returns the top-level field that has this current or old name.
    pub fn get(&self, name: &str) -> Option<&FieldType> {
        self.record.field(self.current(name))
    }

    pub fn has_integer_ids(&self) -> bool {
        self.record.field("id").is_some_and(|id| id.kind() == Kind::IntegerId)
    }

    fn current<'a>(&'a self, name: &'a str) -> &'a str {
        let chain = std::iter::successors(Some(name), |name| self.renamed.get(*name)?.as_str());
        chain.take(1 + self.renamed.len()).last().unwrap_or(name)
    }

    fn declare(&mut self, name: &str) -> &mut FieldType {
        let name = self.current(name).to_string();
        self.record.declare(&name)
    }
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}
