//! How a service that stores records describes its calls to the runtime of users' code.
//!
//! A retry of such code must know which records a call has read or changed. Only the service understands its requests and
//! replies, so it has an [`Inspector`] that reports them in these types.

use crate::Service;
use serde::Serialize;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::time::Duration;

/// A call as users' code has spelt it. Its JSON has not been validated.
#[derive(Clone, Copy)]
pub struct Call<'a> {
    pub service: &'a str,
    pub endpoint: &'a str,
    pub json: &'a str,
}

/// A read that the runtime makes of the service itself.
pub struct Question {
    pub endpoint: &'static str,
    pub json: String,
}

pub trait Inspector: Send + Sync {
    /// Describes a write as far as every attempt needs it. This must be cheap.
    fn summary(&self, write: Call) -> Option<Summary>;
    /// Returns whether code that may only read can make this write, because it stores nothing.
    fn is_harmless(&self, write: Call) -> bool;
    fn reading(&self, read: Call) -> Reading;
    /// Returns the changes of a write in its own order, or none if they are not known.
    fn changes(&self, write: Call) -> Vec<Change>;
    /// Returns a write's JSON with a condition on the version of each changed record. 0 stands for no condition.
    fn with_versions(&self, write: Call, versions: &[i64]) -> String;

    /// Returns whether a reply has a record or a list of them.
    fn has_records(&self, reply: &Value) -> bool;
    /// Returns the records of a reply from `table`.
    fn records(&self, table: &Target, reply: &Value) -> Vec<(Target, Record)>;
    /// Returns the records of other tables that such a reply includes.
    fn linked_records(&self, table: &Target, reply: &Value, schema: &Value) -> Vec<(Target, Record)>;
    /// Returns whether a record of such a reply has a field only under a name that it no longer has. If the records are
    /// whole, one that lacks a backfilled field counts too.
    fn has_old_form(&self, table: &Target, reply: &Value, is_whole: bool, schema: &Value) -> bool;
    /// Returns the result of each change of a write.
    fn results(&self, changes: &[Change], reply: &Value) -> Vec<Written>;
    /// Returns whether two replies to a [query](Reading::Query) have the same result.
    fn is_same_result(&self, earlier: &Value, later: &Value) -> bool;

    /// Asks for one record. The reply is read with [`Inspector::records`].
    fn ask_record(&self, record: &Target) -> Question;
    fn ask_schema(&self, database: &str) -> Question;
    fn ask_migration(&self, table: &str) -> Question;
    /// Reads from the reply to that question how long ago the table was last migrated.
    fn migrated_ago(&self, reply: &Value) -> Option<Duration>;
}

#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// What a restore can bring back on its own: a standalone table, or a database with a slash at the end.
    pub part: String,
    /// The full names of the tables of databases that it addresses.
    pub tables: BTreeSet<String>,
    /// Whether it stores values, which a migration of their table can make wrong.
    pub stores_values: bool,
    /// Whether it has an empty list of changes, and so only checks what the code has read.
    pub only_checks: bool,
    /// Whether it asks for records in its reply.
    pub returns_records: bool,
}

/// What a read returns.
#[derive(Clone, Debug)]
pub enum Reading {
    /// Records with their versions.
    Records {
        /// The table, and the id if one is asked for.
        asked: Target,
        /// Whether a record can be left out although it exists.
        has_filter: bool,
        has_links: bool,
        /// Whether the records have all their fields.
        is_whole: bool,
    },
    /// Rows without versions, from any table of the database.
    Query {
        database: String,
    },
    Other,
}

/// A record or an entity. An empty field stands for any value. Journals store digests of this type.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Target {
    pub service: String,
    /// The full name of a table, or the key of another service's entity.
    pub place: String,
    pub id: String,
}

impl Target {
    /// Returns the database, unless the table stands alone.
    pub fn database(&self) -> Option<&str> {
        self.place.split_once('/').map(|(database, _)| database)
    }

    pub fn overlaps(&self, other: &Target) -> bool {
        let may_equal = |one: &str, other: &str| one.is_empty() || other.is_empty() || one == other;
        self.service == other.service && may_equal(&self.place, &other.place) && may_equal(&self.id, &other.id)
    }
}

/// The state of a record. The default is a record that does not exist.
#[derive(Clone, Debug, Default)]
pub struct Record {
    pub version: i64,
    pub fields: Map<String, Value>,
}

/// One of the changes that a write makes.
#[derive(Clone, Debug, Default)]
pub struct Change {
    pub target: Target,
    pub effect: Effect,
    pub deletes: bool,
    /// The fields of an existing record that it changes in any way.
    pub fields: Vec<String>,
    /// The values that it sets, and the fields that it removes.
    pub set: Map<String, Value>,
    pub unset: Vec<String>,
    /// Whether it replaces stored values, or deletes them, whatever they are.
    pub is_blind: bool,
    /// Whether it depends on the stored state, as taking a lock or reserving stock does.
    pub is_claim: bool,
    /// Whether the code has made the write depend on the versions that it has read.
    pub checks_versions: bool,
}

/// What a write does to its target.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Effect {
    /// It sets fields of an existing record or deletes the record, so making it twice does no more than making it once.
    Overwrites,
    /// It does the same, but creates a record that does not exist.
    Upserts,
    /// It may add something each time.
    #[default]
    Adds,
}

/// The result of a [`Change`].
#[derive(Clone, Debug, Default)]
pub struct Written {
    pub version: i64,
    /// The record, if the write has asked for it.
    pub returned: Option<(Target, Record)>,
}

/// Returns the text of a number, or of a string that is not empty.
pub fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) if !text.is_empty() => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    }
}

/// Returns whether a JSON value is neither missing, false nor empty.
pub fn is_set(value: &Value) -> bool {
    match value {
        Value::Bool(is_set) => *is_set,
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
        other => text(other).is_some(),
    }
}

impl Service {
    #[doc(hidden)]
    pub fn inspected_by(mut self, inspector: &'static dyn Inspector) -> Service {
        self.inspector = Some(inspector);
        self
    }

    #[doc(hidden)]
    pub fn inspector(&self) -> Option<&'static dyn Inspector> {
        self.inspector
    }
}
