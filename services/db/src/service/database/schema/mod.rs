//! The schema of a database: the form in which it is written and stored, and the checked form that calls use.

pub mod catalog;
pub mod declared;
pub mod file_fields;
pub mod formats;
pub mod history;
pub mod names;
pub mod nested_names;
pub mod numbering;
pub mod parser;
pub mod partial_index;
pub mod patterns;
pub mod rates;
pub mod resolver;
pub mod shape;
pub mod syntax;
pub mod triggers;
pub mod typed_query;
pub mod typed_request;
pub mod typed_values;
pub mod validator;
pub mod vector_schema;

use crate::api::inner::*;
use crate::api::*;
use crate::service::index::definition;
use crate::service::query::lookup::Lookup;
use crate::service::record::{field, keys};
use crate::service::vector::Declaration;
use declared::Declared;
use file_fields::FileField;
use history::History;
use numbering::Numbering;
use patterns::PatternBudget;
use sdk::prelude::*;
use serde_json::{Map, Value};
use service_support_query::field_types::{FieldType, Kind, Openness, TableTypes};
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use syntax::bad;
use triggers::Triggers;
use validator::{Defaults, Measure, Validator};
use wire::BadField;
use wire::error::reasons::STORAGE;

type Data = Map<String, Value>;

/// A schema as it was given. It is stored as JSON, so every later release must accept what this one does.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Source {
    pub lookups: Map<String, Value>,
    /// The definitions, by normalised name.
    pub tables: Map<String, Value>,
    /// The tables that an earlier schema listed and this one does not, and that have not been dropped.
    pub left_out: BTreeSet<String>,
    /// [`Declared::retired`], by table.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub retired: BTreeMap<String, BTreeMap<String, String>>,
    /// The tables that have or have had declared triggers, whose changes may still wait.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub triggered: BTreeSet<String>,
    /// The tables that have or have had file fields. Their records keep their files without the declaration.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub with_files: BTreeSet<String>,
    /// The tables that have or have had a history. Its entries stay without the declaration, until they expire.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub with_history: BTreeSet<String>,
}

pub struct Schema {
    pub source: Source,
    pub lookups: BTreeMap<String, Lookup>,
    pub tables: BTreeMap<String, TableSchema>,
    pub warnings: Vec<String>,
    /// The declarations of a table that is left out.
    pub(super) nothing_declared: Declared,
}

#[derive(Default)]
pub struct TableSchema {
    pub name: String,
    pub types: TableTypes,
    /// Whether the definition has `ids = "users"`.
    pub ids_are_users: bool,
    pub json_schema: Option<Value>,
    /// The validator for `json_schema`. It is compiled on first use, because reads do not need it.
    pub(super) validator: OnceCell<Result<Validator, String>>,
    pub rules: Rules,
    pub fields: BTreeMap<String, Setter>,
    pub references: BTreeMap<String, Reference>,
    /// The name of each index and whether it is unique. The indexes that the definition lists come first, in that
    /// order.
    pub indexes: Vec<(String, bool)>,
    /// The name of the search index, or empty.
    pub search: String,
    /// The mistakes that the parser has found. They refuse a new schema, but a stored one must still load.
    pub(super) problems: Vec<String>,
    pub topic: String,
    pub triggers: Triggers,
    pub create_limits: Vec<String>,
    pub search_limits: Vec<String>,
    pub upload_limits: Vec<String>,
    pub files: BTreeMap<String, FileField>,
    pub numbers: BTreeMap<String, Numbering>,
    pub history: Option<History>,
    pub vector: Option<Declaration>,
    pub declared: Declared,
}

/// Who sets a field.
pub enum Setter {
    Fixed,
    Server,
    Creator,
    CreatedAt,
    UpdatedAt,
    /// The field is listed in `numbers`.
    Number,
    Rule(String),
}

#[derive(PartialEq)]
pub struct Reference {
    pub table: String,
    pub on_delete: OnDelete,
    /// The referring field in canonical form.
    pub path: String,
    /// The fields in which both records must be equal, each with its name in the referring and in the other table.
    pub same: Vec<(String, String)>,
    /// Whether an end user can refer only to a record that they may read.
    pub needs_read: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OnDelete {
    #[default]
    Restrict,
    Cascade,
    Unset,
}

impl Schema {
    pub fn declared(&self, table: &str) -> &Declared {
        self.tables.get(table).map_or(&self.nothing_declared, |table| &table.declared)
    }

    /// Compiles every JSON Schema, to find those that are invalid.
    pub fn compile(&self) -> Result<()> {
        let mut budget = PatternBudget::default();
        for table in self.tables.values() {
            let Some(json_schema) = &table.json_schema else { continue };
            let place = format!("tables.{}.schema", table.name);
            for pattern in Measure::of(json_schema).map_err(|why| bad(&place, why))?.patterns {
                budget.add(&pattern).map_err(|why| bad(&place, why))?;
            }
            table.validator().transpose().map_err(|why| bad(&place, why))?;
        }
        Ok(())
    }

    /// Returns the names of all tables, including those that only an earlier schema listed.
    pub fn names(&self) -> BTreeSet<&str> {
        self.tables.keys().chain(&self.source.left_out).map(String::as_str).collect()
    }

    /// Records which tables have had triggers, file fields or a history, in this schema or in the `old` one.
    pub fn remember_declarations(&mut self, old: Option<&Schema>) {
        let names = self.names();
        let remembered = |key: &str, earlier: fn(&Source) -> &BTreeSet<String>| {
            let declaring = self.source.tables.iter().filter(|(_, table)| table.get(key).is_some());
            let all = old.into_iter().flat_map(|old| earlier(&old.source)).chain(declaring.map(|(name, _)| name));
            all.filter(|name| names.contains(name.as_str())).cloned().collect()
        };
        let triggered = remembered("triggers", |source| &source.triggered);
        let with_files = remembered("files", |source| &source.with_files);
        let with_history = remembered("history", |source| &source.with_history);
        self.source.triggered = triggered;
        self.source.with_files = with_files;
        self.source.with_history = with_history;
    }

    /// Returns each table that refers to `table`, with the field and the reference.
    pub fn referrers<'a>(&'a self, table: &str) -> Vec<(&'a TableSchema, &'a str, &'a Reference)> {
        let of = |child: &'a TableSchema| child.references.iter().map(move |(field, to)| (child, field.as_str(), to));
        self.tables.values().flat_map(of).filter(|(_, _, to)| to.table == table).collect()
    }

    /// Returns the normalised name of the table `child` and its reference `field`, if that refers to `table`.
    pub fn referrer(&self, table: &str, child: &str, field: &str) -> Option<(&str, &Reference)> {
        let child = self.tables.get(&normalized(child))?;
        child.reference(field).filter(|to| to.table == table).map(|to| (&*child.name, to))
    }

    /// Fails if a lookup, or a reference of another table, names `table`.
    pub fn check_unused(&self, table: &str) -> Result<()> {
        if let Some((child, field, _)) = self.referrers(table).into_iter().find(|(child, ..)| child.name != table) {
            return Err(TABLE_IN_USE.because(format!("{}.{field} refers to table {table}", child.name)));
        }
        match self.lookups.iter().find(|(_, lookup)| normalized(&lookup.table) == table) {
            Some((name, _)) => Err(TABLE_IN_USE.because(format!("the lookup {name} reads table {table}"))),
            None => Ok(()),
        }
    }
}

impl TableSchema {
    /// Returns the reference in the field that has this current or old name.
    pub fn reference(&self, name: &str) -> Option<&Reference> {
        self.references.get(self.declared.current(name))
    }

    /// Returns whether an operation such as `delete` can wake a declared trigger.
    pub fn has_trigger_for(&self, op: &str) -> bool {
        self.triggers.values().any(|trigger| trigger.has_op(op))
    }

    /// Returns the field in which writes give the table its vectors.
    pub fn vector_field(&self) -> Option<&str> {
        self.vector.as_ref().filter(|vector| vector.dimensions.is_some()).map(|vector| &*vector.field)
    }

    /// Returns the field whose text is embedded.
    pub fn embedded_field(&self) -> Option<&str> {
        self.vector.as_ref().filter(|vector| vector.dimensions.is_none()).map(|vector| &*vector.field)
    }

    /// Whether this is a current or an old name of the [vector field](Self::vector_field).
    pub fn is_vector(&self, name: &str) -> bool {
        self.vector_field().is_some_and(|field| field == self.declared.current(name))
    }

    pub fn has_integer_ids(&self) -> bool {
        self.types.has_integer_ids()
    }

    /// Whether the value of a top-level field is a number that stands for an integer id.
    pub fn is_numeric_id(&self, name: &str, value: &Value) -> bool {
        value.is_number() && self.types.get(name).is_some_and(|it| it.kind() == Kind::IntegerId)
    }

    /// Turns those numbers into text, which is how ids are stored.
    pub fn ids_as_text(&self, data: &mut Map<String, Value>) {
        for (name, value) in data {
            if self.is_numeric_id(name, value) {
                typed_values::id_as_text(value);
            }
        }
    }

    /// Gives missing fields the defaults of the JSON Schema.
    pub fn fill_defaults(&self, data: &mut Map<String, Value>, which: Defaults) {
        self.json_schema.iter().for_each(|schema| validator::fill_defaults(schema, data, which));
        self.ids_as_text(data);
    }

    /// Returns the declared type of the value at a canonical path.
    pub fn type_at(&self, path: &str) -> Option<&FieldType> {
        let (first, mut rest) = field::split_first(path);
        let mut found = self.types.record.member(self.declared.current(&first))?;
        while let Some((name, more)) = rest.map(field::split_first) {
            found = found.member(&name)?;
            rest = more;
        }
        Some(found)
    }

    /// Returns the name of the index that serves these canonical keys. It has current names, times as instants, and
    /// numbered fields in their natural order.
    pub fn index_name(&self, written: &str) -> String {
        let name = self.declared.keys(written);
        if name == "id" || definition::is_partial(&name) {
            return name;
        }
        let mut all = keys::of(&name);
        for key in all.iter_mut().filter(|key| field::path_of(&key.field) == key.field) {
            let declared = self.type_at(&key.field);
            match declared.map(FieldType::kind) {
                _ if declared.is_some_and(|it| it.is_numbered) => key.field = field::Function::Natural.of(&key.field),
                Some(Kind::Time | Kind::Date) => key.field = format!("instant({})", key.field),
                // A reference is indexed as text, because that is how its records are looked up.
                Some(Kind::IntegerId) if key.field == "id" => key.field = "integer(id)".into(),
                _ => {}
            }
        }
        keys::text(&all)
    }

    /// Whether writes are kept from using a top-level name. Even an open table takes no undeclared path.
    pub fn refuses_name(&self, name: &str) -> bool {
        (self.types.openness != Openness::Open || name.contains('.'))
            && self.types.get(name).is_none()
            && !self.declared.is_dropped(name)
            && !self.is_vector(name)
            && self.declared.names(name).count() == 1
    }

    /// Reports a stored field that the table does not declare. Unlike a [problem](Self::problem), it blocks no update.
    pub fn undeclared(&self, data: &Map<String, Value>) -> Option<String> {
        if let Some(name) = data.keys().find(|name| self.refuses_name(name)) {
            return Some(format!(
                "{name:.256}: {} declares no such field. Declare it, or list it in `dropped`",
                self.name
            ));
        }
        let nested = data.iter().find_map(|(name, value)| self.undeclared_inside(name, value).pop());
        Some(format!("{:.256}: {} declares no such field. Declare it, or remove it", nested?.path, self.name))
    }

    /// Returns the undeclared names in the value of a top-level field.
    pub fn undeclared_inside<'a>(&'a self, field: &str, value: &'a Value) -> Vec<nested_names::Undeclared<'a>> {
        nested_names::undeclared(&self.types, field, value)
    }

    fn validator(&self) -> Option<Result<&Validator, &String>> {
        let schema = self.json_schema.as_ref()?;
        Some(self.validator.get_or_init(|| Validator::new(schema)).as_ref())
    }

    /// Returns why a record does not fit the JSON Schema or has a reference that is not an id, if that is so.
    pub fn problem(&self, id: &str, data: &Map<String, Value>) -> Result<Option<String>> {
        if let Some(BadField { field, problem, .. }) = self.bad_values(id, data).into_iter().next() {
            return Ok(Some(format!("{field}: {problem}")));
        }
        Ok(self.for_validation(id, data)?.and_then(|(validator, value)| validator.problem(value)))
    }

    /// Like [`TableSchema::problem`], but returns all problems.
    pub fn bad_fields(&self, id: &str, data: &Map<String, Value>) -> Result<Vec<BadField>> {
        self.bad_fields_since(&Value::Null, id, data)
    }

    /// Returns the first problem and all problems of a write that replaces `held`. A string that stays in its
    /// field need not have its format, because it may be older than that declaration.
    pub fn problems_of_write(
        &self,
        id: &str,
        held: Option<Data>,
        data: &Data,
    ) -> Result<Option<(String, Vec<BadField>)>> {
        let has_format = matches!(self.validator(), Some(Ok(validator)) if validator.has_format);
        let Some(mut held) = held.filter(|_| has_format) else {
            return Ok(self.problem(id, data)?.zip(Some(self.bad_fields(id, data)?)));
        };
        held.insert("id".into(), id.into());
        let bad = self.bad_fields_since(&Value::Object(held), id, data)?;
        let describe = |BadField { field, problem, .. }: &BadField| {
            format!("{}: {problem}", if field.is_empty() { "record" } else { field })
        };
        Ok(bad.first().map(describe).map(|first| (first, bad)))
    }

    fn bad_fields_since(&self, held: &Value, id: &str, data: &Data) -> Result<Vec<BadField>> {
        let own = self.bad_values(id, data);
        let others = self.for_validation(id, data)?.map(|(validator, value)| validator.bad_fields_since(held, value));
        let mut others = others.unwrap_or_default();
        // The validator finds a wrong time too.
        let is_time = |field: &str| own.iter().any(|it| it.keyword == "format" && it.field == field);
        others.retain(|it| !(["format", "anyOf", "oneOf"].contains(&it.keyword.as_str()) && is_time(&it.field)));
        Ok([own, others].concat())
    }

    /// Returns the problems that the JSON Schema does not find.
    fn bad_values(&self, id: &str, data: &Map<String, Value>) -> Vec<BadField> {
        self.bad_references(data).chain(typed_values::bad_fields(&self.types.record, id, data)).collect()
    }

    fn bad_references(&self, data: &Map<String, Value>) -> impl Iterator<Item = BadField> {
        let is_no_id = move |field: &&String| data.get(*field).is_some_and(|it| !it.is_string() && !it.is_null());
        self.references.keys().filter(is_no_id).map(|field| BadField {
            field: field.clone(),
            keyword: "type".into(),
            problem: "a reference must be the id of a record, or null".into(),
        })
    }

    fn for_validation(&self, id: &str, data: &Map<String, Value>) -> Result<Option<(&Validator, Value)>> {
        let (Some(schema), Some(validator)) = (&self.json_schema, self.validator()) else { return Ok(None) };
        let validator = validator.map_err(|why| STORAGE.refuse(format!("a stored schema is invalid: {why}")))?;
        // A record's data has an `id` field only if the write included one. That must not affect validation, so the
        // field is added if the schema mentions it, and removed otherwise.
        let mut data = data.clone();
        if schema["properties"].get("id").is_some() || is_required(schema, "id") {
            data.insert("id".into(), id.into());
        } else {
            data.shift_remove("id");
        }
        // An id that is declared as an integer is validated as one, although it is stored as text.
        let is_number = |field: &FieldType| field.kind() == Kind::IntegerId && !field.allows_text();
        for (name, _) in self.types.fields().filter(|(_, field)| is_number(field)) {
            if let Some(number) = data.get(name).and_then(Value::as_str).and_then(typed_values::integer) {
                data.insert(name.into(), number.into());
            }
        }
        Ok(Some((validator, Value::Object(data))))
    }

    /// Adds an index for a reference or a lookup, unless the table has it.
    pub(super) fn need_index(&mut self, name: String) {
        if name != "id" && self.indexes.iter().all(|(known, _)| *known != name) {
            self.indexes.push((name, false));
        }
    }
}

pub(super) fn is_required(schema: &Value, field: &str) -> bool {
    schema["required"].as_array().is_some_and(|names| names.iter().any(|name| name == field))
}
