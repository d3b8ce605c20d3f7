mod fields;
mod indexes;
mod language;
mod model;
mod rules;

use super::*;
use sdk::Sandbox;
use serde_json::{Value, json};
use service_support_query::by_json::{ByJson, nested};

/// The default table with these records, of which the head takes `split_rows` (0 = all).
fn holding(split_rows: i64, records: Value) -> Sandbox {
    let sandbox = Sandbox::new(service());
    sandbox.call(ConfigureTableRequest { split_rows, ..Default::default() }).unwrap();
    for record in records.as_array().unwrap() {
        sandbox.ask::<CreateRequest>(json!({"record": record})).unwrap();
    }
    sandbox
}

/// The records on all pages.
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

/// Their ids, run together.
fn ids(sandbox: &Sandbox, request: Value) -> String {
    read(sandbox, request).as_array().unwrap().iter().map(|record| record["id"].as_str().unwrap()).collect()
}

fn described(sandbox: &Sandbox) -> DescribeTableResponse {
    sandbox.call(DescribeTableRequest::default()).unwrap()
}

fn finish_builds(sandbox: &Sandbox) {
    (0..100).for_each(|_| sandbox.advance(index::BUILD_PAUSE));
}
