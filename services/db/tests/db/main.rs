mod access;
mod access_model;
mod any_item;
mod databases;
mod fields;
mod index_model;
mod indexes;
mod language;
mod live;
mod lookups;
mod losses;
mod model;
mod planner;
mod restored;
mod retries;
mod rules;
mod screen;
mod search;
mod stored;
mod swap;

use sdk::end_user::NOT_ALLOWED;
use sdk::{EndUser, Sandbox};
use serde_json::{Value, json};
use service_db::internals::index::postings;
use service_db::internals::table::{head, history};
use service_db::internals::{database, index, inner, query, record};
use service_db::*;
use service_support_query::by_json::{ByJson, nested};

/// Returns the service, with limits that a few rows reach.
fn service() -> sdk::Service {
    service_support_common::test_limits::lower();
    service_db::service()
}

/// Returns a sandbox whose default table has these records. The table's first part holds `split_rows` of them, or all
/// if that is 0.
fn holding(split_rows: i64, records: Value) -> Sandbox {
    let sandbox = Sandbox::new(service());
    sandbox.call(ConfigureTableRequest { split_rows, ..Default::default() }).unwrap();
    for record in records.as_array().unwrap() {
        sandbox.ask::<CreateRequest>(json!({"record": record})).unwrap();
    }
    sandbox
}

/// Runs a read and returns the records of all its pages.
fn read(sandbox: &Sandbox, mut request: Value) -> Value {
    let mut records = vec![];
    loop {
        let page = sandbox.ask::<ReadRequest>(request.clone()).unwrap();
        records.extend(page.records.into_iter().map(|record| Value::Object(record.0)));
        if page.cursor.is_empty() {
            return records.into();
        }
        (request["cursor"], request["offset"]) = (page.cursor.into(), 0.into());
    }
}

/// Runs a read and returns the concatenated ids of its records.
fn ids(sandbox: &Sandbox, request: Value) -> String {
    read(sandbox, request).as_array().unwrap().iter().map(|record| record["id"].as_str().unwrap()).collect()
}

fn described(sandbox: &Sandbox) -> DescribeTableResponse {
    sandbox.call(DescribeTableRequest::default()).unwrap()
}

fn finish_builds(sandbox: &Sandbox) {
    (0..100).for_each(|_| sandbox.advance(index::BUILD_PAUSE));
}

/// An empty id is a caller who is not signed in.
fn end_user(id: &str) -> EndUser {
    EndUser::default().id(id.into())
}

/// The table of [`ruled`].
const RULED: &str = "app/t";

/// Returns a sandbox with a database whose one table has these records, and no rules yet.
fn ruled(records: Value) -> Sandbox {
    let sandbox = Sandbox::new(service());
    sandbox.ask::<SetSchemaRequest>(json!({"database": "app", "tables": {"t": {}}})).unwrap();
    for record in records.as_array().unwrap() {
        sandbox.ask::<CreateRequest>(of_ruled(json!({"record": record}))).unwrap();
    }
    sandbox
}

/// Addresses a request to the table of [`ruled`], unless it names another.
fn of_ruled(mut request: Value) -> Value {
    request.as_object_mut().unwrap().entry("table").or_insert(RULED.into());
    request
}

fn as_user<R: sdk::Request>(sandbox: &Sandbox, user: &str, request: Value) -> sdk::Result<R::Response> {
    sandbox.call_as_user(&end_user(user), serde_json::from_value::<R>(of_ruled(request)).unwrap())
}

/// Sets all four rules of the table of [`ruled`].
fn set_rules(sandbox: &Sandbox, rule: &str) {
    let rules = json!({"read": rule, "create": rule, "update": rule, "delete": rule});
    sandbox.ask::<SetRulesRequest>(of_ruled(rules)).unwrap();
}

fn upsert(sandbox: &Sandbox, record: Value) {
    sandbox.ask::<UpdateRequest>(json!({"record": record, "upsert": true})).unwrap();
}

#[test]
fn documented_examples_match_the_responses() {
    let sandbox = Sandbox::new(service_db::service()).beside(&Sandbox::new(service_space::service()));
    sandbox.provide(databases::sql::ExampleEngine::resource());
    sandbox.provide(std::sync::Arc::new(service_support_workbook::READER));
    sandbox.run_examples();
}
