//! The definitions of databases and tables, in the shape of `db.SetSchema`.

use super::features::{FileField, Numbering, TableHistory, same};
use super::kind::normal;
use crate::document::{Document, Field, Map, Object, documents};
use crate::error::{Result, invalid};
use serde_json::Value;

/// The scope or grant that a table with `vector.from` needs.
pub(crate) const EMBED_SCOPE: &str = "ai:Embed";
/// The text of a rule that the migration to format 8 has closed. A lookup that it has closed ends with this text.
pub(crate) const CLOSED_RULE: &str = "(false)";

documents! {
    /// `[databases.NAME]`. A table that is removed keeps its records.
    pub struct Database {
        lookups: Map<Field<String>>,
        tables: Map<Table>,
    }

    /// A table of a database.
    pub struct Table {
        /// The new name for each old name of a field.
        renamed: Map<String>,
        backfill: Object,
        dropped: Vec<String>,
        /// Each is a text or an object. [`features`](super::features) reads both forms.
        references: Map<Value>,
        files: Map<FileField>,
        numbers: Map<Numbering>,
        history: TableHistory,
        /// Who may set each protected field.
        fields: Map<String>,
        /// The user's JSON Schema.
        schema: Value,
        search: Vec<String>,
        language: String,
        vector: Vector,
        indexes: Vec<Index>,
        rules: Rules,
        topic: String,
        /// What wakes each [declared trigger](super::trigger).
        triggers: Object,
    }

    /// Where a table's vectors come from. It has either `from` or `field`.
    pub struct Vector {
        /// The field whose text `db` sends to the model.
        from: String,
        /// The field in which the application writes its own vectors.
        field: String,
    }

    pub struct Rules {
        read: String,
        create: String,
        update: String,
        delete: String,
    }

    pub struct Index {
        fields: Vec<String>,
        unique: bool,
    }
}

impl Database {
    /// Returns a table, or an empty one if there is none of this name.
    pub(crate) fn table(&self, name: &str) -> &Table {
        self.tables.get(name).unwrap_or(Table::empty())
    }

    /// Finds a table by any spelling of its name.
    pub(crate) fn find(&self, table: &str) -> Option<&Table> {
        self.tables.iter().find(|(name, _)| normal(name) == normal(table)).map(|(_, table)| table)
    }

    pub(crate) fn tables_mut(&mut self) -> impl Iterator<Item = (&String, &mut Table)> {
        self.tables.typed_mut().into_iter().flatten()
    }

    /// Replaces each `schema` that is given as JSON text by its value. TOML has no other way to write null.
    pub fn parse_schemas(&mut self) -> Result<()> {
        for (name, table) in self.tables_mut() {
            match table.schema.as_str().map(wire::exact::parse) {
                Some(Ok(schema)) => table.schema.set(schema),
                Some(Err(why)) => return invalid(format!("tables.{name}.schema: the text is not JSON: {why}")),
                None => {}
            }
        }
        Ok(())
    }
}

impl Table {
    /// Returns the name that a chain of renames ends in. `db` refuses a chain without an end.
    pub fn current<'a>(&'a self, name: &'a str) -> &'a str {
        self.renamed.iter().fold(name, |name, _| self.renamed.get(name).map_or(name, String::as_str))
    }

    /// Returns all names of a field, with the current one last.
    pub fn names<'a>(&'a self, name: &'a str) -> Vec<&'a str> {
        let own = self.current(name);
        self.renamed.keys().map(String::as_str).filter(|old| self.current(old) == own).chain([own]).collect()
    }

    /// Returns the current name of the field in which the application writes vectors.
    pub fn vector_field(&self) -> Option<&str> {
        self.vector.field.nonzero().map(|field| self.current(field))
    }

    /// Returns the current name of the field whose text `db` embeds.
    pub(crate) fn embedded_field(&self) -> Option<&str> {
        self.vector.from.nonzero().map(|field| self.current(field))
    }

    /// Returns whether the table embeds a field that its `old` definition does not.
    pub(crate) fn starts_embedding(&self, old: &Table) -> bool {
        let before = old.embedded_field().map(|field| self.current(field));
        self.embedded_field().is_some_and(|field| Some(field) != before)
    }

    /// Returns the table's own topic, which may be empty, and that of its declared triggers.
    pub(crate) fn topics(&self, database: &str, name: &str) -> [String; 2] {
        [self.topic.cloned(), service_event::changes::topic_of(&normal(database), &normal(name))]
    }

    pub(crate) fn is_dropped(&self, name: &str) -> bool {
        self.dropped.iter().any(|dropped| self.current(dropped) == self.current(name))
    }

    /// Gives the keys of `fields` the names that they have after this table's renames.
    pub(crate) fn with_current_keys<T: Clone>(&self, fields: &Map<T>) -> Map<T> {
        fields.iter().map(|(name, value)| (self.current(name).into(), value.clone())).collect()
    }

    /// Returns the unique indexes that `db` adds for the table's numbers.
    pub(crate) fn number_indexes(&self) -> Vec<Index> {
        let key = |name: &str| {
            let is_word = name.chars().all(|c| c.is_alphanumeric() || c == '_') && !name.starts_with(char::is_numeric);
            if is_word { name.into() } else { format!("`{}`", name.replace('`', "``")) }
        };
        let index = |(field, numbering): (&String, &Numbering)| Index {
            fields: Vec::from_iter(numbering.fields().chain([field.as_str()]).map(key)).into(),
            unique: true.into(),
            ..Index::default()
        };
        self.numbers.iter().map(index).collect()
    }

    pub(crate) fn is_number(&self, name: &str) -> bool {
        self.numbers.keys().any(|field| self.current(field) == self.current(name))
    }

    /// Returns whether the `per` of a number or the `same` of a reference has this name.
    pub(crate) fn groups_by(&self, name: &str) -> bool {
        self.numbers.values().flat_map(Numbering::fields).any(|field| field == name)
            || self.references.values().flat_map(same).any(|field| field == name)
    }

    /// Returns the rules for the table's records and for its history, each after what it lets an end user do.
    pub(crate) fn all_rules(&self) -> impl Iterator<Item = (&'static str, &str)> {
        self.rules.by_verb().into_iter().chain([("read the history of", self.history.read.as_str())])
    }

    /// Returns the rules that show the table's values: that of its records, and that of its history.
    pub(crate) fn read_rules(&self) -> [&str; 2] {
        [self.rules.read.as_str(), self.history.read.as_str()]
    }

    /// Returns the table without anything that admits end users, or that needs a lookup.
    pub(crate) fn without_rules(&self) -> Table {
        let mut table = self.clone();
        table.rules.unset();
        if let Some(history) = table.history.typed_mut() {
            history.read.unset();
        }
        for (_, setter) in table.fields.typed_mut().into_iter().flatten() {
            *setter = without_rule(setter).into();
        }
        table
    }

    /// Returns the table as it stays after it has left the file: end users cannot reach it, and it publishes nothing.
    pub(crate) fn unlisted(&self) -> Table {
        let mut table = self.without_rules();
        table.topic.unset();
        table.triggers.unset();
        table
    }

    pub(crate) fn protect(&mut self, field: &str, setter: &str) {
        self.fields.edit().insert(field.into(), setter.into());
    }
}

impl Rules {
    pub(crate) fn by_verb(&self) -> [(&'static str, &str); 4] {
        [("read", &self.read), ("create", &self.create), ("update", &self.update), ("delete", &self.delete)]
    }
}

impl Index {
    pub(crate) fn name(&self) -> String {
        self.fields.join(",")
    }

    /// Returns the `where` of a partial index.
    pub(crate) fn condition(&self) -> Option<&str> {
        self.rest.get("where")?.as_str().map(str::trim).filter(|query| !query.is_empty())
    }
}

/// Returns a field's protection, with `server` in place of a rule.
pub(crate) fn without_rule(setter: &str) -> &str {
    if ["fixed", "creator", "created_at", "updated_at"].contains(&setter) { setter } else { "server" }
}
