//! The endpoints of `db`.

use super::endpoint::{
    Both, ByDatabase, ByName, ByRelease, ByTable, Command, Cursor, Listing, Nothing, Query, Warnings, command, listing,
    query,
};
use crate::document::Object;
use crate::model::database::Database;
use crate::model::live::{Count, DatabaseState, TableState};
use crate::model::migration::{Address, ConversionStatus, Converted};
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub const LIST_DATABASES: Listing<Nothing, String> = listing("db.ListDatabases", "databases");
pub const DESCRIBE_DATABASE: Query<ByDatabase, Both<DatabaseState, Object>> = query("db.DescribeDatabase");
pub const EXPORT_DATABASE: Query<Both<ByDatabase, Cursor>, Records> = query("db.ExportDatabase");
pub const SET_SCHEMA: Command<Both<ByDatabase, Database>, Warnings> = command("db.SetSchema");

pub const LIST_TABLES: Listing<Nothing, String> = listing("db.ListTables", "tables");
pub const DESCRIBE_TABLE: Query<ByTable, TableState> = query("db.DescribeTable");
pub const COUNT: Query<CountRecords, Counted> = query("db.Count");
pub const HISTORY: Query<Both<ByTable, HistoryPage>, Changes> = query("db.History");

pub const READ_CONVERSION: Query<ReadConversion, ConversionPage> = query("db.ReadConversion");
pub const CONVERT: Command<Convert, Taken> = command("db.Convert");
pub const ADMIT: Command<Both<Convert, ByRelease>> = command("db.Convert");
pub const RECORD_MIGRATION: Command<Both<ByDatabase, ByName>> = command("db.RecordMigration");

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Records {
    pub records: Vec<Value>,
    pub cursor: String,
    pub table: String,
    pub ids: Vec<String>,
}

#[derive(Serialize)]
pub struct CountRecords {
    pub table: String,
    pub query: String,
}

#[derive(Deserialize)]
pub struct Counted {
    pub count: Count,
}

#[derive(Serialize)]
pub struct HistoryPage {
    pub limit: u32,
    pub cursor: String,
}

#[derive(Deserialize)]
pub struct Changes {
    pub changes: Vec<Change>,
    pub cursor: String,
}

#[derive(Deserialize)]
pub struct Change {
    pub at: String,
}

#[derive(Serialize)]
pub struct ReadConversion {
    #[serde(flatten)]
    pub address: Address,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct ConversionPage {
    pub status: ConversionStatus,
    pub records: Vec<Value>,
    /// The records as they were before their last edit.
    pub earlier: Vec<Value>,
    pub positions: Vec<String>,
    pub versions: Vec<String>,
    pub more: bool,
    /// Whether the table is closed to other writes.
    pub held: Option<bool>,
    /// For each project, the oldest release that may write to the table.
    pub releases: Vec<String>,
}

#[derive(Serialize)]
pub struct Convert {
    #[serde(flatten)]
    pub address: Address,
    /// Without a step, the call stores `records`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step: Option<ConvertStep>,
    pub fills: Vec<String>,
    pub records: Vec<Converted>,
}

#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ConvertStep {
    Begin,
    Switch,
    Finish,
    Cancel,
    Reopen,
    Admit,
    Hold,
}

impl Convert {
    pub fn store(address: Address, records: Vec<Converted>) -> Convert {
        Convert { address, step: None, fills: vec![], records }
    }

    pub fn step(address: Address, step: ConvertStep) -> Convert {
        Convert { step: Some(step), ..Convert::store(address, vec![]) }
    }
}

#[derive(Deserialize)]
pub struct Taken {
    pub taken: usize,
    pub status: ConversionStatus,
}
