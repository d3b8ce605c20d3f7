//! What an import knows about the tables of a SQLite file. The parts of a table refer to its columns, and to other
//! tables, by the names that the file gives them.

use crate::file::dates::Order;
use crate::file::epochs::Count;
use serde_json::Value;
use service_support_sql::file::Cell;
use std::collections::{BTreeMap, BTreeSet, HashMap};

#[derive(Default)]
pub struct Catalog {
    pub tables: Vec<Table>,
    /// What is not imported, apart from the parts of tables.
    pub omissions: Vec<String>,
}

#[derive(Default)]
pub struct Table {
    /// The name in the file.
    pub source: String,
    pub name: String,
    pub columns: Vec<Column>,
    /// The columns from which ids are made.
    pub key: Vec<String>,
    pub foreign_keys: Vec<ForeignKey>,
    pub indexes: Vec<Index>,
    pub holds_users: bool,
    pub has_integer_ids: bool,
    /// The position of each row, by its id.
    pub rows: HashMap<String, usize>,
    /// The keys that several rows have.
    pub repeated_keys: BTreeSet<String>,
    /// The parts of the table that are not imported. They also become comments in the project file.
    pub omissions: Vec<String>,
    /// How names and values are read. These may quote values, so they stay out of the project file.
    pub remarks: Vec<String>,
}

#[derive(Default)]
pub struct Column {
    /// The name in the file.
    pub source: String,
    /// The name of the field. It is `id` for a key that is stored only as the id.
    pub name: String,
    /// Whether `--map` has chosen the name.
    pub is_mapped: bool,
    /// The JSON type that the column's declaration promises if its values are read plainly.
    pub promised: Option<&'static str>,
    /// Whether the file declares no type for it, so that SQLite converts no value to compare it.
    pub is_untyped: bool,
    /// The JSON types that its values have if they are read plainly.
    pub types: BTreeSet<&'static str>,
    /// The readings that fit all values so far, best first.
    pub readings: Vec<Reading>,
    /// How its numbers count, if they are times.
    pub count: Option<Count>,
    /// The order of day and month, if its dates allow only one.
    pub order: Option<Order>,
    /// `nocase` or `rtrim`, if SQLite compares its texts in that way.
    pub collation: Option<&'static str>,
    pub is_required: bool,
    pub allows_null: bool,
    pub empty_is_null: bool,
    pub default: Option<Cell>,
    /// The only values that the field or its items can have, unless this is empty.
    pub choices: Vec<Value>,
    /// The field's entry in the table's `fields`.
    pub stamp: Option<&'static str>,
    /// The new name of the table that the field refers to.
    pub reference: Option<(String, OnDelete)>,
    /// The ids that its values refer to, where they are spelt differently, as `DE` is for `de` under `NOCASE`.
    pub parents: HashMap<String, String>,
    /// This is given if its values are the names of files.
    pub files: Option<Files>,
}

/// A file field.
#[derive(Default)]
pub struct Files {
    /// The id of PocketBase's collection.
    pub collection: String,
    /// The most files, if the field is a list.
    pub max: Option<u64>,
    pub max_bytes: u64,
    pub types: Vec<String>,
    /// The files that have been found, by the position of their row.
    pub rows: BTreeMap<usize, Vec<Value>>,
}

impl Files {
    pub fn value(&self, row: usize) -> Value {
        let found = self.rows.get(&row).cloned().unwrap_or_default();
        if self.max.is_some() { found.into() } else { found.into_iter().next().unwrap_or_default() }
    }
}

/// The way in which the cells of a column become values.
#[derive(Clone, Copy, PartialEq)]
pub enum Reading {
    /// Each value keeps its type.
    Plain,
    Id,
    Boolean,
    Date,
    Time,
    Json,
    /// A JSON list of texts.
    List,
}

pub struct ForeignKey {
    pub columns: Vec<String>,
    pub target: String,
    pub target_columns: Vec<String>,
    pub on_delete: OnDelete,
}

#[derive(Clone, Copy, PartialEq)]
pub enum OnDelete {
    Restrict,
    Cascade,
    Unset,
}

#[derive(Default)]
pub struct Index {
    pub keys: Vec<IndexKey>,
    pub is_unique: bool,
    /// The tests that the rows of a partial index pass.
    pub tests: Vec<Test>,
}

#[derive(Default)]
pub struct IndexKey {
    pub column: String,
    pub ignores_case: bool,
    pub is_descending: bool,
}

pub struct Test {
    pub column: String,
    pub operator: &'static str,
    pub value: Cell,
}

impl Table {
    /// Finds a column as SQLite does, which ignores the case of ASCII letters.
    pub fn position(&self, source: &str) -> Option<usize> {
        self.columns.iter().position(|column| column.source.eq_ignore_ascii_case(source))
    }

    pub fn column(&self, source: &str) -> Option<&Column> {
        self.position(source).map(|at| &self.columns[at])
    }

    /// Removes a column with its indexes and foreign keys.
    pub fn remove(&mut self, source: &str) {
        let is_other = |name: &String| !name.eq_ignore_ascii_case(source);
        self.columns.retain(|column| is_other(&column.source));
        self.indexes.retain(|index| index.keys.iter().all(|key| is_other(&key.column)));
        self.foreign_keys.retain(|key| key.columns.iter().all(is_other));
    }
}

impl Column {
    pub fn holds_times(&self) -> bool {
        matches!(self.reading(), Reading::Date | Reading::Time)
    }

    pub fn reading(&self) -> Reading {
        self.readings.first().copied().unwrap_or(Reading::Plain)
    }
}

impl Index {
    pub fn of(columns: &[String]) -> Index {
        let key = |column: &String| IndexKey { column: column.clone(), ..IndexKey::default() };
        Index { keys: columns.iter().map(key).collect(), ..Index::default() }
    }
}
