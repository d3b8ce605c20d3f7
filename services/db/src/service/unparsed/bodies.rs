//! Counterparts of the API's types. Each has the same fields in the same order, and is checked against the same limits.

use crate::api::{self, Check, Op, Rules, inner::Reader, inner::Selection, inner::Verdict};
use crate::service::record::stored;
use sdk::prelude::*;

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

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Create {
    pub table: String,
    pub record: ObjectText,
    pub id: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Update {
    pub table: String,
    pub id: String,
    pub record: ObjectText,
    pub unset: Vec<String>,
    pub upsert: bool,
    pub if_version: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Batch {
    pub table: String,
    pub writes: Vec<Write>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Write {
    pub op: Op,
    pub id: String,
    pub record: ObjectText,
    pub unset: Vec<String>,
    pub if_version: i64,
}

impl Write {
    pub fn parsed(self) -> Result<api::Write> {
        let Write { op, id, record, unset, if_version } = self;
        Ok(api::Write { op, id, record: record.parsed()?, unset, if_version })
    }
}

api_types! {
    pub struct Page {
        pub records: Vec<String>,
        pub versions: Vec<i64>,
        pub cursor: String,
        pub warnings: Vec<String>,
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
    }

    pub struct SearchPageV2 {
        pub records: Vec<String>,
        pub versions: Vec<i64>,
        pub total: i32,
        pub cursor: String,
        pub warnings: Vec<String>,
        pub scores: Vec<f64>,
        pub waiting: i32,
    }

    pub struct UserCommit {
        pub table: String,
        pub user: String,
        pub writes: Vec<Write>,
        pub verdicts: Vec<Verdict>,
        pub judged_by: Rules,
    }

    pub struct Apply {
        pub transaction: Transact,
        pub user: Option<Reader>,
        pub selections: Vec<Selection>,
        pub returning: bool,
        pub keep_stamps: bool,
    }

    pub struct Transact {
        pub database: String,
        pub writes: Vec<TableWrite>,
        pub checks: Vec<Check>,
        pub migration: bool,
    }

    pub struct TableWrite {
        pub op: Op,
        pub table: String,
        pub id: String,
        pub record: ObjectText,
        pub unset: Vec<String>,
        pub if_version: i64,
        pub increment: JsonObject,
        pub add: JsonObject,
        pub remove: JsonObject,
    }
}

impl TableWrite {
    pub fn parsed(self) -> Result<api::TableWrite> {
        let TableWrite { op, table, id, record, unset, if_version, increment, add, remove } = self;
        Ok(api::TableWrite { op, table, id, record: record.parsed()?, unset, if_version, increment, add, remove })
    }
}

impl From<api::TransactV2Request> for Apply {
    fn from(request: api::TransactV2Request) -> Apply {
        let api::TransactV2Request { database, writes, checks, migration, returning, keep_stamps } = request;
        let split = |write: api::TableWriteV2| {
            let api::TableWriteV2 { op, table, id, unset, if_version, increment, add, remove, .. } = write;
            let record = ObjectText(stored::printed(&write.record.0));
            let selection = Selection { condition: write.r#where, params: write.params, on: write.on };
            (TableWrite { op, table, id, record, unset, if_version, increment, add, remove }, selection)
        };
        let (writes, selections) = writes.into_iter().map(split).unzip();
        let transaction = Transact { database, writes, checks, migration };
        Apply { transaction, user: None, selections, returning, keep_stamps }
    }
}
