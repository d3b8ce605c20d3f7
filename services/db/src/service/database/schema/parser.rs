//! Parses a schema as it was written into the form that calls use.

use super::declared::Declared;
use super::file_fields::FileField;
use super::history::History;
use super::numbering::Numbering;
use super::rates::{self, WrittenLimits};
use super::shape::Shape;
use super::syntax::{NAME_BYTES_MAX, bad, top_level};
use super::triggers::{self, Triggers};
use super::validator::{Defaults, Measure};
use super::{OnDelete, Reference, Schema, Setter, Source, TableSchema, is_required, partial_index, vector_schema};
use crate::api::inner::*;
use crate::api::*;
use crate::service::index::{definition, postings};
use crate::service::query::lookup::Lookup;
use crate::service::query::released_text;
use crate::service::query::rule::{self, User};
use crate::service::record::field;
use crate::service::table::kind::is_name;
use sdk::prelude::*;
use serde::de::IgnoredAny;
use serde_json::{Map, Value};
use service_support_query::field_types::{self, TableTypes};
use service_support_text::stems::Language;
use std::collections::{BTreeMap, BTreeSet};

const TABLES_MAX: usize = 100;
const LOOKUPS_MAX: usize = 32;
/// The most indexes of a table, including those for references, lookups and search.
const ALL_INDEXES_MAX: usize = 16;
const REFERENCE_FORM: &str = "Write { table = \"teams\", on_delete = \"cascade\", same = [\"org\"] }";
const SAME_MAX: usize = 4;
const PATTERNS_MAX: usize = 64;
const RULE_BYTES_MAX: usize = 4096;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Definition {
    schema: Option<Value>,
    rules: WrittenRules,
    fields: BTreeMap<String, String>,
    indexes: Vec<WrittenIndex>,
    references: BTreeMap<String, Value>,
    files: BTreeMap<String, Value>,
    numbers: BTreeMap<String, Value>,
    history: Option<Value>,
    search: Vec<String>,
    language: String,
    topic: String,
    triggers: Triggers,
    ids: Option<String>,
    limits: WrittenLimits,
    vector: Option<Value>,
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
#[serde(deny_unknown_fields, expecting = "a text such as \"teams cascade\", or an object with the key `table`")]
struct WrittenReference {
    table: String,
    #[serde(default)]
    on_delete: OnDelete,
    #[serde(default)]
    same: Vec<String>,
    needs_read: Option<bool>,
}

impl WrittenReference {
    fn parse(place: &str, written: &Value) -> Result<WrittenReference> {
        let Some(text) = written.as_str() else {
            return WrittenReference::deserialize(written)
                .map_err(|why| bad(place, format!("{why}. {REFERENCE_FORM}")));
        };
        let (table, on_delete) = match text.split_whitespace().collect::<Vec<_>>()[..] {
            [table] | [table, "restrict"] => (table, OnDelete::Restrict),
            [table, "cascade"] => (table, OnDelete::Cascade),
            [table, "unset"] => (table, OnDelete::Unset),
            _ => return Err(bad(place, "must be a table followed by restrict, cascade or unset")),
        };
        Ok(WrittenReference { table: table.into(), on_delete, ..Default::default() })
    }
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct WrittenIndex {
    fields: Vec<String>,
    unique: bool,
    #[serde(rename = "where")]
    condition: Option<String>,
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
        let types = field_types::compile(&source.tables);
        let (warnings, problems, patterns) = Default::default();
        let mut parser = Parser { source: &source, types, declared, warnings, problems, patterns };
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
}

struct Parser<'a> {
    source: &'a Source,
    types: BTreeMap<String, TableTypes>,
    declared: BTreeMap<String, Declared>,
    warnings: Vec<String>,
    /// The mistakes in the rules of the current table.
    problems: Vec<String>,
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
                let to = field_types::referenced_table(to).map(normalized);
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
                self.problems.push(format!(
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
        let Definition {
            schema,
            rules,
            fields,
            indexes,
            references,
            files,
            numbers,
            history,
            search,
            language,
            topic,
            triggers,
            ids,
            limits,
            vector,
            ..
        } = Definition::deserialize(written).map_err(|why| bad(&place, why))?;
        if topic.len() > NAME_BYTES_MAX {
            return Err(bad(&place, format!("the topic has over {NAME_BYTES_MAX} bytes")));
        }
        let mut table = TableSchema { name: name.into(), json_schema: schema, topic, ..Default::default() };
        table.create_limits = rates::parse(&format!("{place}.limits.create"), limits.create)?;
        table.search_limits = rates::parse_or(&format!("{place}.limits.search"), limits.search, rates::SEARCH_DEFAULT)?;
        table.upload_limits = rates::parse_or(&format!("{place}.limits.upload"), limits.upload, rates::UPLOAD_DEFAULT)?;
        table.types = self.types.remove(name).unwrap_or_default();
        table.ids_are_users = match ids.as_deref() {
            None => false,
            Some("users") => true,
            Some(_) => return Err(bad(&format!("{place}.ids"), "must be \"users\", or be left out")),
        };
        self.measure(&format!("{place}.schema"), table.json_schema.as_ref())?;
        table.declared = self.declared[name].clone();
        table.triggers = triggers::parse(&format!("{place}.triggers"), triggers, &table.declared)?;
        if table.ids_are_users && table.has_integer_ids() {
            return Err(bad(
                &format!("{place}.ids"),
                "the ids of users are text, but the JSON Schema declares integers",
            ));
        }
        let names = fields.keys().chain(references.keys()).chain(files.keys()).chain(numbers.keys());
        table.declared.admitted = names.map(|name| table.declared.current(name).into()).collect();
        if let Some(schema) = &mut table.json_schema {
            self.warn_of_unlisted(&place, &table.declared, schema);
            table.declared.json_schema(&format!("{place}.schema"), &written["schema"], schema)?;
        }
        imply_backfills(&mut table);
        table.rules = Rules::default()
            .read(self.rule(&format!("{place}.rules.read"), &rules.read)?)
            .create(self.rule(&format!("{place}.rules.create"), &rules.create)?)
            .update(self.rule(&format!("{place}.rules.update"), &rules.update)?)
            .delete(self.rule(&format!("{place}.rules.delete"), &rules.delete)?);
        for (field, text) in table.declared.by_current_name(&format!("{place}.fields"), fields)? {
            let setter = self.setter(&format!("{place}.fields.{field}"), &field, &text)?;
            table.fields.insert(field, setter);
        }
        if let Some(written) = history {
            let mut history = History::parse(&format!("{place}.history"), &written)?;
            history.read = self.rule(&format!("{place}.history.read"), &history.read)?;
            table.history = Some(history);
        }
        table.problems.append(&mut self.problems);
        for (field, written) in table.declared.by_current_name(&format!("{place}.references"), references)? {
            let reference = self.reference(&format!("{place}.references.{field}"), &table, &field, &written)?;
            table.references.insert(field, reference);
        }
        add_numbers(&format!("{place}.numbers"), &mut table, numbers)?;
        add_files(&format!("{place}.files"), &mut table, files)?;
        let language = Language::parse(&language).map_err(|why| bad(&format!("{place}.language"), why))?;
        if language.is_some() && search.is_empty() {
            return Err(bad(&format!("{place}.language"), "it applies to the fields in `search`, but there are none"));
        }
        add_indexes(&mut table, &indexes, &search, language, lookups).map_err(|error| bad(&place, error.detail))?;
        if let Some(vector) = vector {
            table.vector = Some(vector_schema::parse(&format!("{place}.vector"), &vector, &table)?);
        }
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

    fn reference(&self, place: &str, from: &TableSchema, field: &str, written: &Value) -> Result<Reference> {
        let WrittenReference { table, on_delete, same: names, needs_read } = WrittenReference::parse(place, written)?;
        if on_delete == OnDelete::Unset && from.json_schema.as_ref().is_some_and(|schema| is_required(schema, field)) {
            return Err(bad(place, "a required field cannot be unset"));
        }
        if names.len() > SAME_MAX {
            return Err(bad(place, format!("`same` lists at most {SAME_MAX} fields")));
        }
        let (table, mut same) = (self.known_table(place, &table)?, vec![]);
        for name in &names {
            top_level(&format!("{place}.same"), name)?;
            same.push((from.declared.current(name).into(), self.declared[&table].current(name).into()));
        }
        Ok(Reference { table, on_delete, path: top_level(place, field)?, same, needs_read: needs_read != Some(false) })
    }
}

fn add_numbers(place: &str, table: &mut TableSchema, numbers: BTreeMap<String, Value>) -> Result<()> {
    for (field, written) in table.declared.by_current_name(place, numbers)? {
        let place = format!("{place}.{field}");
        top_level(&place, &field)?;
        let numbering = Numbering::parse(&place, &written, &table.declared)?;
        if table.fields.contains_key(&field) || table.references.contains_key(&field) {
            return Err(bad(&place, "the database sets a number, so `fields` and `references` cannot list it"));
        }
        if table.declared.backfill.contains_key(&field) {
            return Err(bad(&place, "a number cannot have a default or a backfill"));
        }
        if let Some((other, _)) = table.numbers.iter().find(|(_, other)| other.pattern() == numbering.pattern()) {
            return Err(bad(&place, format!("{other} has the same format: give each number its own")));
        }
        table.fields.insert(field.clone(), Setter::Number);
        table.numbers.insert(field, numbering);
    }
    Ok(())
}

fn add_files(place: &str, table: &mut TableSchema, files: BTreeMap<String, Value>) -> Result<()> {
    for (field, written) in table.declared.by_current_name(place, files)? {
        let place = format!("{place}.{field}");
        top_level(&place, &field)?;
        if table.references.contains_key(&field) || table.numbers.contains_key(&field) {
            return Err(bad(&place, "a file field cannot also be a reference or a number"));
        }
        table.files.insert(field, FileField::parse(&place, &written)?);
    }
    Ok(())
}

/// Makes each top-level default a backfill, unless the definition has another.
fn imply_backfills(table: &mut TableSchema) {
    let mut filled = Map::new();
    table.fill_defaults(&mut filled, Defaults::All);
    filled.shift_remove("id");
    table.declared.implied =
        filled.keys().filter(|name| !table.declared.backfill.contains_key(*name)).cloned().collect();
    filled.append(&mut table.declared.backfill);
    table.ids_as_text(&mut filled);
    table.declared.backfill = filled;
}

/// Adds the indexes that the definition lists, and then those that numbers, lookups and references need.
fn add_indexes(
    table: &mut TableSchema,
    listed: &[WrittenIndex],
    search: &[String],
    language: Option<Language>,
    lookups: &BTreeMap<String, Lookup>,
) -> Result<()> {
    let (mut for_queries, mut seen) = (vec![], BTreeSet::new());
    for index in listed {
        let written = table.declared.keys(&definition::name(&index.fields, index.unique)?);
        let mut name = table.index_name(&written);
        if let Some(condition) = &index.condition {
            for_queries.push(name.clone());
            name = partial_index::name(table, &name, index.unique, condition)?;
        }
        // A definition may list both `at` and `instant(at)`, which are one index only if `at` is declared as a time.
        if !seen.insert((written, name.clone())) {
            return Err(BAD_SCHEMA.because(format!("the index {name} is listed twice")));
        }
        table.indexes.push((name, index.unique));
    }
    // An import brings its own numbers, which must not repeat others.
    for (field, numbering) in &table.numbers {
        let paths = numbering.per.iter().chain([field]).map(|name| top_level("numbers", name));
        let name = table.index_name(&definition::name(&paths.collect::<Result<Vec<_>>>()?, true)?);
        match table.indexes.iter_mut().find(|(known, _)| *known == name) {
            Some((_, is_unique)) => *is_unique = true,
            None => table.indexes.push((name, true)),
        }
    }
    // Queries never read a partial index, so they get an ordinary one.
    for_queries.into_iter().for_each(|name| table.need_index(name));
    for lookup in lookups.values() {
        if let Some(name) = lookup.index().filter(|_| normalized(&lookup.table) == table.name) {
            table.need_index(table.index_name(&name));
        }
    }
    for path in table.references.values().map(|reference| reference.path.clone()).collect::<Vec<_>>() {
        if !table.indexes.iter().any(|(name, _)| definition::leads_with(name, &path)) {
            table.need_index(definition::name(&[path], false)?);
        }
    }
    if table.has_integer_ids() {
        table.need_index("integer(id)".into());
    }
    if !search.is_empty() {
        let fields = search.iter().map(|field| field::canonical_path(field)).collect::<Result<Vec<_>>>()?;
        table.search =
            postings::name(&Vec::from_iter(fields.iter().map(|field| table.declared.field(field))), language)?;
    }
    if table.indexes.len() + usize::from(!search.is_empty()) > ALL_INDEXES_MAX {
        let why = format!("a table has at most {ALL_INDEXES_MAX} indexes, counting those that the database adds");
        return Err(BAD_SCHEMA.because(why));
    }
    Ok(())
}
