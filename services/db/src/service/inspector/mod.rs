//! Tells the retries of users' code which records its calls read and change.

mod replies;
mod requests;

use replies::{all_records, linked_in, records_of};
use sdk::records::{Call, Change, Inspector, Question, Reading, Record, Summary, Target, Written};
use serde_json::{Value, json};
use std::time::Duration;

pub struct RecordInspector;

impl Inspector for RecordInspector {
    fn summary(&self, write: Call) -> Option<Summary> {
        requests::summary(write)
    }

    fn is_harmless(&self, write: Call) -> bool {
        requests::is_harmless(write)
    }

    fn reading(&self, read: Call) -> Reading {
        requests::reading(read)
    }

    fn changes(&self, write: Call) -> Vec<Change> {
        requests::changes(write)
    }

    fn with_versions(&self, write: Call, versions: &[i64]) -> String {
        requests::with_versions(write, versions)
    }

    fn has_records(&self, reply: &Value) -> bool {
        reply["record"].is_object() || reply["records"].is_array()
    }

    fn records(&self, table: &Target, reply: &Value) -> Vec<(Target, Record)> {
        records_of(table, reply)
    }

    fn linked_records(&self, table: &Target, reply: &Value, schema: &Value) -> Vec<(Target, Record)> {
        all_records(reply).flat_map(|record| linked_in(table, record, schema)).collect()
    }

    fn has_old_form(&self, table: &Target, reply: &Value, is_whole: bool, schema: &Value) -> bool {
        replies::has_old_names(table, reply, schema) || (is_whole && replies::lacks_backfill(table, reply, schema))
    }

    fn results(&self, changes: &[Change], reply: &Value) -> Vec<Written> {
        changes.iter().enumerate().map(|(at, change)| replies::result(&change.target, at, reply)).collect()
    }

    /// All rows are compared, because a cell that equals a record's id may mean anything.
    fn is_same_result(&self, earlier: &Value, later: &Value) -> bool {
        earlier["rows"] == later["rows"]
    }

    fn ask_record(&self, record: &Target) -> Question {
        Question { endpoint: "Get", json: json!({"table": record.place, "id": record.id}).to_string() }
    }

    fn ask_schema(&self, database: &str) -> Question {
        Question { endpoint: "DescribeDatabase", json: json!({ "database": database }).to_string() }
    }

    fn ask_migration(&self, table: &str) -> Question {
        Question { endpoint: "ReadConversion", json: json!({ "table": table }).to_string() }
    }

    /// It is 0 for a table that has never been migrated.
    fn migrated_ago(&self, reply: &Value) -> Option<Duration> {
        reply["switched_ms_ago"].as_str()?.parse().ok().filter(|ms| *ms > 0).map(Duration::from_millis)
    }
}

/// Names a table or a database in the same way for all its spellings.
fn normal(name: &str) -> String {
    name.replace('-', "_").to_ascii_lowercase()
}

/// Reads a version, which JSON has as a string or a number. A missing one is 0.
fn version(value: &Value) -> i64 {
    sdk::records::text(value).and_then(|digits| digits.parse().ok()).unwrap_or(0)
}
