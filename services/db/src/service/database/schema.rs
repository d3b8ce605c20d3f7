//! The schema of a database: the form in which it is written and stored, and the checked form that calls use.

use super::declared::Declared;
use super::schema_syntax::{NAME_BYTES_MAX, bad, top_level};
use super::shape::Shape;
use super::validator::{Measure, Validator};
use crate::api::{inner::*, *};
use crate::service::index::{definition, postings};
use crate::service::query::lookup::Lookup;
use crate::service::query::released_text;
use crate::service::query::rule::{self, User};
use crate::service::record::field;
use crate::service::table::kind::is_name;
use sdk::prelude::*;
use serde::de::IgnoredAny;
use serde_json::{Map, Value};
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use wire::error::reasons::STORAGE;
use wire::failed_at::BadField;

const TABLES_MAX: usize = 100;
const LOOKUPS_MAX: usize = 32;
/// The most indexes of a table, including those for references, lookups and search.
const ALL_INDEXES_MAX: usize = 16;
const PATTERNS_MAX: usize = 64;
const RULE_BYTES_MAX: usize = 4096;

/// A schema as it was given. It is stored as JSON, so every later release must accept what this one does.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Source {
    pub lookups: Map<String, Value>,
    /// The definitions, by normalised name.
    pub tables: Map<String, Value>,
    /// The tables that an earlier schema listed and this one does not, and that have not been dropped.
    pub left_out: BTreeSet<String>,
    /// Whether mistaken paths are refused. Only format 6 has this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub strict: bool,
    /// [`Declared::retired`], by table. Only format 6 has this.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub retired: BTreeMap<String, BTreeMap<String, String>>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Definition {
    schema: Option<Value>,
    rules: WrittenRules,
    fields: BTreeMap<String, String>,
    indexes: Vec<WrittenIndex>,
    references: BTreeMap<String, String>,
    search: Vec<String>,
    topic: String,
    // [`Declared`] reads these.
    #[serde(rename = "renamed")]
    _renamed: IgnoredAny,
    #[serde(rename = "backfill")]
    _backfill: IgnoredAny,
    #[serde(rename = "dropped")]
    _dropped: IgnoredAny,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct WrittenRules {
    read: String,
    create: String,
    update: String,
    delete: String,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct WrittenIndex {
    fields: Vec<String>,
    unique: bool,
}

pub struct Schema {
    pub source: Source,
    pub lookups: BTreeMap<String, Lookup>,
    pub tables: BTreeMap<String, TableSchema>,
    pub warnings: Vec<String>,
    /// The declarations of a table that is left out.
    nothing_declared: Declared,
}

#[derive(Default)]
pub struct TableSchema {
    pub name: String,
    pub json_schema: Option<Value>,
    /// The validator for `json_schema`. It is compiled on first use, because reads do not need it.
    validator: OnceCell<Result<Validator, String>>,
    pub rules: Rules,
    /// Those of the schema's warnings that are about `rules`.
    pub rule_warnings: Vec<String>,
    pub fields: BTreeMap<String, Setter>,
    pub references: BTreeMap<String, Reference>,
    /// The name of each index and whether it is unique. The indexes that the definition lists come first, in that
    /// order.
    pub indexes: Vec<(String, bool)>,
    /// The name of the search index, or empty.
    pub search: String,
    pub topic: String,
    pub declared: Declared,
}

/// Who sets a field.
pub enum Setter {
    Fixed,
    Server,
    Creator,
    CreatedAt,
    UpdatedAt,
    Rule(String),
}

#[derive(PartialEq)]
pub struct Reference {
    pub table: String,
    pub on_delete: OnDelete,
    /// The referring field in canonical form.
    pub path: String,
}

#[derive(Clone, Copy, PartialEq)]
pub enum OnDelete {
    Restrict,
    Cascade,
    Unset,
}

impl Schema {
    pub fn parse(source: Source) -> Result<Schema> {
        if source.tables.len() + source.left_out.len() > TABLES_MAX {
            return Err(bad("tables", format!("a database has at most {TABLES_MAX} tables")));
        }
        if source.lookups.len() > LOOKUPS_MAX {
            return Err(bad("lookups", format!("a database has at most {LOOKUPS_MAX} lookups")));
        }
        let mut declared = BTreeMap::new();
        for (name, definition) in &source.tables {
            let retired = source.retired.get(name).cloned().unwrap_or_default();
            declared
                .insert(name.clone(), Declared { retired, ..Declared::parse(&format!("tables.{name}"), definition)? });
        }
        let mut parser = Parser { source: &source, declared, warnings: vec![], patterns: BTreeSet::new() };
        let (mut lookups, mut tables) = (BTreeMap::new(), BTreeMap::new());
        for (name, text) in &source.lookups {
            lookups.insert(name.clone(), parser.lookup(name, text)?);
        }
        for (name, definition) in &source.tables {
            tables.insert(name.clone(), parser.table(name, definition, &lookups)?);
        }
        let left_out = |name| format!("tables.{name}: is left out of the schema, but keeps its records until dropped");
        let mut warnings = parser.warnings;
        warnings.extend(source.left_out.iter().map(left_out));
        Ok(Schema { source, lookups, tables, warnings, nothing_declared: Declared::default() })
    }

    pub fn declared(&self, table: &str) -> &Declared {
        self.tables.get(table).map_or(&self.nothing_declared, |table| &table.declared)
    }

    /// Compiles every JSON Schema, to find those that are invalid.
    pub fn compile(&self) -> Result<()> {
        for table in self.tables.values() {
            table.validator().transpose().map_err(|why| bad(&format!("tables.{}.schema", table.name), why))?;
        }
        Ok(())
    }

    /// Returns the names of all tables, including those that only an earlier schema listed.
    pub fn names(&self) -> BTreeSet<&str> {
        self.tables.keys().chain(&self.source.left_out).map(String::as_str).collect()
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

    fn validator(&self) -> Option<Result<&Validator, &String>> {
        let schema = self.json_schema.as_ref()?;
        Some(self.validator.get_or_init(|| Validator::new(schema)).as_ref())
    }

    /// Returns why a record does not fit the JSON Schema or has a reference that is not an id, if that is so.
    pub fn problem(&self, id: &str, data: &Map<String, Value>) -> Result<Option<String>> {
        if let Some(BadField { field, problem, .. }) = self.bad_references(data).next() {
            return Ok(Some(format!("{field}: {problem}")));
        }
        Ok(self.for_validation(id, data)?.and_then(|(validator, value)| validator.problem(value)))
    }

    /// Like [`TableSchema::problem`], but returns all problems.
    pub fn bad_fields(&self, id: &str, data: &Map<String, Value>) -> Result<Vec<BadField>> {
        let others = self.for_validation(id, data)?.map(|(validator, value)| validator.bad_fields(value));
        Ok(self.bad_references(data).chain(others.unwrap_or_default()).collect())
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
        Ok(Some((validator, Value::Object(data))))
    }

    /// Adds an index for a reference or a lookup, unless the table has it.
    fn need_index(&mut self, name: String) {
        if name != "id" && self.indexes.iter().all(|(known, _)| *known != name) {
            self.indexes.push((name, false));
        }
    }
}

fn is_required(schema: &Value, field: &str) -> bool {
    schema["required"].as_array().is_some_and(|names| names.iter().any(|name| name == field))
}

struct Parser<'a> {
    source: &'a Source,
    declared: BTreeMap<String, Declared>,
    warnings: Vec<String>,
    patterns: BTreeSet<String>,
}

impl Parser<'_> {
    fn known_table(&self, place: &str, written: &str) -> Result<String> {
        let name = normalized(written);
        if !self.source.tables.contains_key(&name) {
            return Err(bad(place, format!("the schema has no table {written}")));
        }
        Ok(name)
    }

    fn lookup(&self, name: &str, text: &Value) -> Result<Lookup> {
        let place = format!("lookups.{name}");
        if !is_name(name) || name.contains('-') || name.starts_with(|c: char| c.is_ascii_digit()) || name == "user" {
            return Err(bad(&place, "the name must be a word of letters, digits and _, other than user"));
        }
        let text = text.as_str().filter(|text| text.len() <= RULE_BYTES_MAX);
        let text = text.ok_or_else(|| bad(&place, format!("must be a string of at most {RULE_BYTES_MAX} bytes")))?;
        let mut lookup = Lookup::parse(text).map_err(|error| bad(&place, error.detail))?;
        let own = self.known_table(&place, &lookup.table)?;
        for (table, definition) in &self.source.tables {
            for (field, to) in definition["references"].as_object().into_iter().flatten() {
                let to = to.as_str().and_then(|to| to.split_whitespace().next()).map(normalized);
                for field in self.declared[table].names(field) {
                    lookup.links.extend((*table == own).then(|| field.to_string()));
                    lookup.links.extend((to.as_ref() == Some(&own)).then(|| format!("{table}.{field}")));
                }
            }
        }
        Ok(lookup)
    }

    fn rule(&mut self, place: &str, text: &str) -> Result<String> {
        if text.len() > RULE_BYTES_MAX {
            return Err(bad(place, format!("a rule has at most {RULE_BYTES_MAX} bytes")));
        }
        let names: Vec<&str> = self.source.lookups.keys().map(String::as_str).collect();
        rule::parse(text.trim(), &User::default(), &names)
            .map_err(|error| BAD_SCHEMA.because(released_text::at_field(&error, place)))?;
        for (name, written) in &self.source.lookups {
            let lookup = written.as_str().and_then(|written| Lookup::parse(written).ok());
            let keeps_case = lookup.is_some_and(|lookup| field::lower_path(&lookup.field).is_none());
            if keeps_case && rule::looks_up_address(text, &names, name) {
                self.warnings.push(format!(
                    "{place}: $user.email is in lower case, so values of ${name} with capitals never match. Put the \
                     lookup's field in lower(), as in invites.lower(email)"
                ));
            }
        }
        Ok(text.trim().into())
    }

    fn table(&mut self, name: &str, written: &Value, lookups: &BTreeMap<String, Lookup>) -> Result<TableSchema> {
        let place = format!("tables.{name}");
        if !written.is_object() {
            return Err(bad(&place, "must be an object"));
        }
        let Definition { schema, rules, fields, indexes, references, search, topic, .. } =
            Definition::deserialize(written).map_err(|why| bad(&place, why))?;
        if topic.len() > NAME_BYTES_MAX {
            return Err(bad(&place, format!("the topic has over {NAME_BYTES_MAX} bytes")));
        }
        let mut table = TableSchema { name: name.into(), json_schema: schema, topic, ..Default::default() };
        self.measure(&format!("{place}.schema"), table.json_schema.as_ref())?;
        table.declared = self.declared[name].clone();
        if let Some(schema) = &mut table.json_schema {
            self.warn_of_unlisted(&place, &table.declared, schema);
            table.declared.json_schema(&format!("{place}.schema"), &written["schema"], schema)?;
        }
        let earlier_warnings = self.warnings.len();
        table.rules = Rules::default()
            .read(self.rule(&format!("{place}.rules.read"), &rules.read)?)
            .create(self.rule(&format!("{place}.rules.create"), &rules.create)?)
            .update(self.rule(&format!("{place}.rules.update"), &rules.update)?)
            .delete(self.rule(&format!("{place}.rules.delete"), &rules.delete)?);
        table.rule_warnings = self.warnings[earlier_warnings..].to_vec();
        for (field, text) in table.declared.by_current_name(&format!("{place}.fields"), fields)? {
            let setter = self.setter(&format!("{place}.fields.{field}"), &field, &text)?;
            table.fields.insert(field, setter);
        }
        for (field, text) in table.declared.by_current_name(&format!("{place}.references"), references)? {
            let reference = self.reference(&format!("{place}.references.{field}"), &table, &field, &text)?;
            table.references.insert(field, reference);
        }
        add_indexes(&mut table, &indexes, &search, lookups).map_err(|error| bad(&place, error.detail))?;
        Ok(table)
    }

    fn warn_of_unlisted(&mut self, place: &str, declared: &Declared, schema: &Value) {
        let listed: Vec<&str> = Shape(schema).names(&[]).into_iter().map(|name| declared.current(name)).collect();
        for name in declared.targets().into_iter().chain(declared.backfill.keys()) {
            if !listed.is_empty() && !listed.contains(&name.as_str()) && !declared.dropped.contains(name) {
                self.warnings.push(format!("{place}: records get the field {name}, which the JSON Schema lacks"));
            }
        }
    }

    fn measure(&mut self, place: &str, schema: Option<&Value>) -> Result<()> {
        let Some(schema) = schema else { return Ok(()) };
        let measure = Measure::of(schema).map_err(|why| bad(place, why))?;
        if measure.has_format {
            self.warnings.push(format!("{place}: format is only an annotation. Use pattern to enforce one"));
        }
        self.patterns.extend(measure.patterns);
        if self.patterns.len() > PATTERNS_MAX {
            return Err(bad(place, format!("a database has at most {PATTERNS_MAX} different patterns")));
        }
        Ok(())
    }

    fn setter(&mut self, place: &str, field: &str, text: &str) -> Result<Setter> {
        top_level(place, field)?;
        Ok(match text.trim() {
            "fixed" => Setter::Fixed,
            "server" => Setter::Server,
            "creator" => Setter::Creator,
            "created_at" => Setter::CreatedAt,
            "updated_at" => Setter::UpdatedAt,
            rule => Setter::Rule(self.rule(place, rule).map_err(|error| {
                let detail = format!("{}. Give fixed, server, creator, created_at, updated_at or a rule", error.detail);
                Error { detail, ..error }
            })?),
        })
    }

    fn reference(&self, place: &str, from: &TableSchema, field: &str, text: &str) -> Result<Reference> {
        let (table, on_delete) = match text.split_whitespace().collect::<Vec<_>>()[..] {
            [table] | [table, "restrict"] => (table, OnDelete::Restrict),
            [table, "cascade"] => (table, OnDelete::Cascade),
            [table, "unset"] => (table, OnDelete::Unset),
            _ => return Err(bad(place, "must be a table followed by restrict, cascade or unset")),
        };
        if on_delete == OnDelete::Unset && from.json_schema.as_ref().is_some_and(|schema| is_required(schema, field)) {
            return Err(bad(place, "a required field cannot be unset"));
        }
        Ok(Reference { table: self.known_table(place, table)?, on_delete, path: top_level(place, field)? })
    }
}

/// Adds the indexes that the definition lists, and then those that lookups and references need.
fn add_indexes(
    table: &mut TableSchema,
    listed: &[WrittenIndex],
    search: &[String],
    lookups: &BTreeMap<String, Lookup>,
) -> Result<()> {
    for index in listed {
        let name = table.declared.keys(&definition::name(&index.fields, index.unique)?);
        if table.indexes.iter().any(|(known, _)| *known == name) {
            return Err(BAD_SCHEMA.because(format!("the index {name} is listed twice")));
        }
        table.indexes.push((name, index.unique));
    }
    for lookup in lookups.values() {
        if let Some(name) = lookup.index().filter(|_| normalized(&lookup.table) == table.name) {
            table.need_index(table.declared.keys(&name));
        }
    }
    for path in table.references.values().map(|reference| reference.path.clone()).collect::<Vec<_>>() {
        if !table.indexes.iter().any(|(name, _)| definition::leads_with(name, &path)) {
            table.need_index(definition::name(&[path], false)?);
        }
    }
    if !search.is_empty() {
        let fields = search.iter().map(|field| field::canonical_path(field)).collect::<Result<Vec<_>>>()?;
        table.search = postings::name(&Vec::from_iter(fields.iter().map(|field| table.declared.field(field))))?;
    }
    if table.indexes.len() + usize::from(!search.is_empty()) > ALL_INDEXES_MAX {
        let why = format!("a table has at most {ALL_INDEXES_MAX} indexes, counting those for references and lookups");
        return Err(BAD_SCHEMA.because(why));
    }
    Ok(())
}
