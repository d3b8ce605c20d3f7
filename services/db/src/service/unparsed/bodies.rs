//! Counterparts of the API's types. Each has the same fields in the same order, and is checked against the same limits.

use crate::api::{self, Check, Op, inner::Reader, inner::Selection};
use sdk::prelude::*;
use std::mem::take;

/// The text of a [`JsonObject`]. It is not known to be valid until it has been parsed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct ObjectText(pub String);

impl Default for ObjectText {
    fn default() -> ObjectText {
        ObjectText("{}".into())
    }
}

impl ObjectText {
    pub fn parsed(&self) -> Result<JsonObject> {
        // Decoding gives the error that any other request with such a text gets.
        wire::exact::parse_object(&self.0).map(JsonObject).or_else(|_| super::recode(self))
    }
}

api_types! {
    pub struct Page {
        pub records: Vec<String>,
        pub versions: Vec<i64>,
        pub cursor: String,
        pub warnings: Vec<String>,
        pub total: Option<i32>,
    }

    pub struct OneRecord {
        pub record: ObjectText,
        pub version: i64,
        pub warnings: Vec<String>,
    }

    pub struct SearchPage {
        pub records: Vec<String>,
        pub versions: Vec<i64>,
        pub total: i32,
        pub cursor: String,
        pub warnings: Vec<String>,
        pub scores: Vec<f64>,
        pub waiting: i32,
    }

    pub struct Create {
        pub table: String,
        pub record: ObjectText,
        pub id: String,
        pub returning: bool,
        pub on_behalf_of: String,
    }

    pub struct Update {
        pub table: String,
        pub id: String,
        pub record: ObjectText,
        pub unset: Vec<String>,
        pub upsert: bool,
        pub if_version: i64,
        pub increment: JsonObject,
        pub add: JsonObject,
        pub remove: JsonObject,
        pub r#where: String,
        pub params: JsonObject,
        pub on: Vec<String>,
        pub returning: bool,
        pub on_behalf_of: String,
    }

    pub struct Batch {
        pub table: String,
        pub writes: Vec<Write>,
        pub returning: bool,
        pub keep_stamps: bool,
        pub on_behalf_of: String,
    }

    pub struct Transact {
        pub database: String,
        pub writes: Vec<Write>,
        pub checks: Vec<Check>,
        pub migration: bool,
        pub returning: bool,
        pub keep_stamps: bool,
        pub on_behalf_of: String,
    }

    pub struct Write {
        pub op: Op,
        pub table: String,
        pub id: String,
        pub record: ObjectText,
        pub unset: Vec<String>,
        pub if_version: i64,
        pub increment: JsonObject,
        pub add: JsonObject,
        pub remove: JsonObject,
        pub r#where: String,
        pub params: JsonObject,
        pub on: Vec<String>,
    }

    pub struct Apply {
        pub transaction: Transact,
        pub user: Option<Reader>,
        pub selections: Vec<Selection>,
        pub returning: bool,
        pub keep_stamps: bool,
    }
}

impl Write {
    pub fn parsed(self) -> Result<api::Write> {
        let Write { op, table, id, record, unset, if_version, increment, add, remove, r#where, params, on } = self;
        let record = record.parsed()?;
        Ok(api::Write { op, table, id, record, unset, if_version, increment, add, remove, r#where, params, on })
    }

    pub fn has_operators(&self) -> bool {
        [&self.increment, &self.add, &self.remove].iter().any(|fields| !fields.0.is_empty())
    }

    fn has_selection(&self) -> bool {
        !self.r#where.is_empty() || !self.params.0.is_empty() || !self.on.is_empty()
    }

    /// Whether a standalone table can apply the write.
    pub fn is_plain(&self) -> bool {
        !self.has_operators() && !self.has_selection()
    }
}

impl Batch {
    /// Whether a standalone table can apply the batch.
    pub fn is_plain(&self) -> bool {
        !self.returning && !self.keep_stamps && self.writes.iter().all(Write::is_plain)
    }
}

impl Apply {
    /// Moves the options of a transaction to their places in the command. Whether it lists selections that are all
    /// empty changes nothing but its payload hash, which a retry must keep.
    pub fn new(mut transaction: Transact, lists_selections: bool) -> Apply {
        let selection = |write: &mut Write| Selection {
            condition: take(&mut write.r#where),
            params: take(&mut write.params),
            on: take(&mut write.on),
        };
        let selections = transaction.writes.iter_mut().filter(|_| lists_selections).map(selection).collect();
        let (returning, keep_stamps) = (take(&mut transaction.returning), take(&mut transaction.keep_stamps));
        Apply { transaction, user: None, selections, returning, keep_stamps }
    }
}

impl From<Transact> for Apply {
    fn from(transaction: Transact) -> Apply {
        let has_options = transaction.returning || transaction.keep_stamps;
        let lists_selections = has_options || transaction.writes.iter().any(Write::has_selection);
        Apply::new(transaction, lists_selections)
    }
}
