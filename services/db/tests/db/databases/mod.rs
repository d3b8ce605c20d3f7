//! Tests of databases.

mod background;
mod cascades;
mod commits;
mod complete_writes;
mod constraints;
mod conversions;
mod declared;
mod declared_model;
mod embeddings;
mod erasures;
mod events;
mod exact_reads;
mod field_types;
mod files;
mod files_model;
mod filters;
mod history;
mod imports;
mod json_schema;
mod links;
mod live_pages;
mod model;
mod numbers;
mod path_model;
mod paths;
mod rebuild;
mod reused_ids;
mod schemas;
pub mod sql;
mod teams;
mod tenants;
mod transactions;
mod type_changes;
mod unparsed;
mod vector_model;
mod vectors;
mod watchers;

use super::*;
use sdk::{Reason, Result};

/// Returns a sandbox with the database `app`.
fn with_schema(schema: Value) -> Sandbox {
    let sandbox = Sandbox::new(service());
    set_schema(&sandbox, schema).unwrap();
    sandbox
}

fn with_tables(tables: Value) -> Sandbox {
    with_schema(json!({"tables": tables}))
}

fn set_schema(sandbox: &Sandbox, mut schema: Value) -> Result<SetSchemaResponse> {
    schema["database"] = "app".into();
    sandbox.ask::<SetSchemaRequest>(schema)
}

fn describe(sandbox: &Sandbox) -> DescribeDatabaseResponse {
    sandbox.ask::<DescribeDatabaseRequest>(json!({"database": "app"})).unwrap()
}

/// Returns a user with the verified email address `ID@example.com`. An empty id gives a caller who is not signed in.
fn person(id: &str) -> EndUser {
    end_user(id).proved_email(if id.is_empty() { String::new() } else { format!("{id}@example.com") })
}

/// Makes a call as an end user, or with an ordinary token.
fn call<R: sdk::Request>(sandbox: &Sandbox, user: Option<&str>, request: Value) -> Result<R::Response> {
    match user {
        Some(user) => sandbox.call_as_user(&person(user), serde_json::from_value::<R>(request).unwrap()),
        None => sandbox.ask::<R>(request),
    }
}

fn transact(sandbox: &Sandbox, user: Option<&str>, writes: &[Value]) -> Result<TransactResponse> {
    call::<TransactRequest>(sandbox, user, json!({"database": "app", "writes": writes}))
}

/// Makes writes with an ordinary token, which must succeed.
#[track_caller]
fn write(sandbox: &Sandbox, writes: impl IntoIterator<Item = Value>) {
    for writes in Vec::from_iter(writes).chunks(WRITES_MAX) {
        transact(sandbox, None, writes).unwrap();
    }
}

fn create(table: &str, id: impl ToString, record: Value) -> Value {
    json!({"op": "create", "table": table, "id": id.to_string(), "record": record})
}

fn update(table: &str, id: &str, record: Value) -> Value {
    json!({"op": "update", "table": table, "id": id, "record": record})
}

fn delete(table: &str, id: &str) -> Value {
    json!({"op": "delete", "table": table, "id": id})
}

fn records(sandbox: &Sandbox, user: Option<&str>, table: &str) -> Vec<Value> {
    let page = call::<ReadRequest>(sandbox, user, json!({"table": format!("app/{table}"), "limit": 1000})).unwrap();
    page.records.into_iter().map(|record| Value::Object(record.0)).collect()
}

/// Returns the concatenated ids of the records that the caller can read.
fn visible(sandbox: &Sandbox, user: Option<&str>, table: &str) -> String {
    records(sandbox, user, table).iter().map(|record| record["id"].as_str().unwrap()).collect()
}

#[track_caller]
fn refused<T: std::fmt::Debug>(result: Result<T>, reason: Reason, words: &str) {
    let error = result.unwrap_err();
    assert!(error.is(&reason) && error.detail.contains(words), "not {words:?}: {error:?}");
}

/// Lets background work finish.
fn settle(sandbox: &Sandbox) {
    (0..400).for_each(|_| sandbox.advance(database::deletion::STEP_PAUSE));
}
