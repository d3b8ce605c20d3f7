//! What `Sql` gives to its engine. The tests of the binary cover the engine itself.

use super::*;
use futures::future::{BoxFuture, ready};
use proptest::prelude::*;
use service_support_sql::{Answer, Batch, Converted, Engine, Equality, Needed, Query, Session, SqlEngine, unpack};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The JSON of records, by id.
type Records = BTreeMap<String, String>;

#[derive(Default)]
struct TableCopy {
    records: Records,
    changes: Records,
}

impl TableCopy {
    fn add(&mut self, step: &inner::CopiedTable) {
        if step.starts_over {
            *self = TableCopy::default();
        }
        for (id, json) in unpack(&step.records).unwrap() {
            assert!(self.records.insert(id.into(), json.into()).is_none(), "{id} was scanned twice");
        }
        self.changes.extend(unpack(&step.changes).unwrap().into_iter().map(|(id, json)| (id.into(), json.into())));
    }

    fn numbers(mut self) -> BTreeMap<String, Value> {
        self.records.extend(self.changes);
        let kept = self.records.into_iter().filter(|(_, json)| !json.is_empty());
        kept.map(|(id, json)| (id, serde_json::from_str::<Value>(&json).unwrap()["n"].take())).collect()
    }
}

const TABLES: [&str; 2] = ["a", "b"];

fn tables() -> Value {
    json!({"a": {"indexes": [{"fields": ["k"]}]}, "b": {}})
}

/// Returns the start of a copy of the records whose `field` has this value.
fn start(table: &str, field: &str, value: Value) -> inner::CopyPosition {
    let conditions =
        vec![vec![Equality { field: field.into(), values: vec![sdk::Json(value)], converted: Converted::Misfits }]];
    let encoded = wire::Bytes(wire::codec::encode(&conditions).unwrap());
    inner::CopyPosition::default().table(table.into()).conditions(encoded)
}

fn put(table: &str, id: usize, n: usize) -> Value {
    let record = json!({"n": n, "k": (id + n) % 4, "padding": "x".repeat(60)});
    json!({"op": "upsert", "table": table, "id": id.to_string(), "record": record})
}

/// Makes a change of the given kind, which leaves the number `n` in the records that it writes.
fn disturb(sandbox: &Sandbox, (kind, table, id): (u8, usize, usize), n: usize) {
    let (table, full_name) = (TABLES[table], json!({"table": format!("app/{}", TABLES[table])}));
    match kind {
        0 => assert!(sandbox.ask::<TruncateRequest>(full_name).is_ok()),
        1 => {
            sandbox.ask::<DropTableRequest>(full_name).unwrap();
            set_schema(sandbox, json!({"tables": tables()})).unwrap();
            write(sandbox, (id..id + 60).map(|id| put(table, id, n)));
        }
        // These are more changes than the log keeps.
        2 => write(sandbox, (0..=head::CHANGES_KEPT.get() as usize).map(|id| put(table, id, n))),
        3..8 => write(sandbox, (id..id + 15).map(|id| put(table, id, n))),
        8..16 => write(sandbox, [put(table, id, n), delete(table, &id.to_string())]),
        _ => write(sandbox, TABLES.map(|table| put(table, id, n))),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn a_copy_equals_the_state_at_its_last_step(
        changes in prop::collection::vec((0..30u8, 0..2usize, 0..40usize), 16),
        is_listed: bool,
    ) {
        let sandbox = with_tables(tables());
        write(&sandbox, (0..30).flat_map(|id| TABLES.map(|table| put(table, id, 0))));
        let mut positions = TABLES.map(|table| inner::CopyPosition::default().table(table.into())).to_vec();
        if is_listed {
            positions[0] = start("a", "k", 1.into());
        }
        let mut copies = TABLES.map(|_| TableCopy::default());
        for n in 1..1000 {
            let step = sandbox.call(inner::CopyRecordsRequest::default().part("app/".into()).positions(positions)).unwrap();
            copies.iter_mut().zip(&step.tables).for_each(|(copy, table)| copy.add(table));
            positions = step.tables.into_iter().map(|table| table.position).collect();
            if step.done {
                break;
            }
            // The writes never pause.
            disturb(&sandbox, changes.get(n - 1).copied().unwrap_or((u8::MAX, 0, n % 40)), n);
        }
        for (table, copy) in TABLES.into_iter().zip(copies) {
            let (mut stored, copy) = (records(&sandbox, None, table), copy.numbers());
            let id = |record: &Value| record["id"].as_str().unwrap().to_string();
            stored.retain(|record| !is_listed || table == "b" || record["k"] == 1 || copy.contains_key(&id(record)));
            prop_assert_eq!(copy, stored.iter().map(|record| (id(record), record["n"].clone())).collect::<BTreeMap<_, _>>());
        }
    }
}

#[test]
fn only_listed_records_are_copied_unless_some_may_have_the_wrong_type() {
    let sandbox = with_tables(tables());
    write(&sandbox, (0..30).map(|id| put("a", id, 0)));
    let copied = |mut position: inner::CopyPosition| {
        let mut copy = TableCopy::default();
        loop {
            let request = inner::CopyRecordsRequest::default().part("app/".into()).positions(vec![position]);
            let mut step = sandbox.call(request).unwrap();
            copy.add(&step.tables[0]);
            position = step.tables.remove(0).position;
            if step.done {
                return copy.records.len();
            }
        }
    };
    let counts = || {
        [("id", json!("7")), ("k", json!(1)), ("k", json!(9)), ("n", json!(1))]
            .map(|(field, value)| copied(start("a", field, value)))
    };
    assert_eq!(counts(), [1, 8, 0, 30]);
    let mut typed = tables();
    typed["a"]["schema"] = json!({"properties": {"k": {"type": "string"}}, "additionalProperties": true});
    set_schema(&sandbox, json!({"tables": typed})).unwrap();
    assert_eq!(counts(), [30; 4]);
    settle(&sandbox);
    assert_eq!(counts(), [30; 4]);
}

/// An engine that knows the answer to the documented example. The tests of the binary send that example to SQLite.
pub struct ExampleEngine;

impl ExampleEngine {
    pub fn resource() -> Arc<SqlEngine> {
        Arc::new(SqlEngine(Arc::new(ExampleEngine)))
    }
}

impl Engine for ExampleEngine {
    fn start(&self, _: Arc<str>, _: Duration) -> BoxFuture<'_, Result<Box<dyn Session>>> {
        Box::pin(ready(Ok(Box::new(ExampleEngine) as Box<dyn Session>)))
    }
}

impl Session for ExampleEngine {
    fn prepare(&mut self, _: Query) -> BoxFuture<'_, Result<Vec<Needed>>> {
        Box::pin(ready(Ok(vec![])))
    }

    fn load(&mut self, _: Batch) -> BoxFuture<'_, Result<()>> {
        panic!("the example reads no table")
    }

    fn finish(&mut self) -> BoxFuture<'_, Result<Answer>> {
        Box::pin(ready(Ok(Answer { columns: vec!["total".into()], rows: vec![vec![sdk::Json(12.into())]] })))
    }
}

#[test]
fn a_node_without_an_engine_says_how_to_get_one() {
    let answer = Sandbox::new(service()).ask::<SqlRequest>(json!({"sql": "SELECT 1"}));
    refused(answer, Reason::not_implemented("no_sql_engine"), "main_with");
}
