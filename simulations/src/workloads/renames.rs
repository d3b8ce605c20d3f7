//! Two clients count under the old and the new name of a field, while it is renamed back and forth, other fields are
//! backfilled and dropped, and nodes are lost. No call may fail, and each client must read back its exact total.
//! The oldest change event must have the fields of each release as soon as that is acknowledged.

use super::transactions::typed;
use super::{must_succeed, violation};
use crate::run::{Client, Run};
use serde_json::{Value, json};
use services::db::*;
use services::event::ConsumeRequest;

const NAMES: [&str; 2] = ["likes", "stars"];
/// The number of records that each client counts in.
const RECORDS: u64 = 12;

pub async fn run(run: Run) -> Result<(), String> {
    // With small batches, faults interrupt the pass that rewrites the records.
    service_support_common::test_limits::lower();
    let client = run.client(run.account());
    set_table(&client, json!({"indexes": [{"fields": ["likes"]}]})).await?;
    for name in NAMES {
        let create = |n: u64| json!({"table": "posts", "id": format!("{name}{n}"), "record": {"of": name, "likes": 0}});
        write(&client, (0..RECORDS).map(create).collect()).await?;
    }
    release(&client, 1).await?;
    let releases = async {
        let mut number = 1;
        while run.goes_on() {
            number += 1;
            release(&client, number).await?;
            run.pause(400).await;
        }
        Ok::<(), String>(())
    };
    futures::future::try_join3(releases, count(&run, NAMES[0]), count(&run, NAMES[1])).await.map(drop)
}

async fn set_table(client: &Client, mut table: Value) -> Result<(), String> {
    table["topic"] = "posts".into();
    let request = typed::<SetSchemaRequest>(json!({"database": "blog", "tables": {"posts": table}}));
    must_succeed("the schema", client.call(request).await).map(drop)
}

async fn write(client: &Client, writes: Vec<Value>) -> Result<(), String> {
    let request = typed::<TransactRequest>(json!({"database": "blog", "writes": writes}));
    must_succeed("a write", client.call(request).await).map(drop)
}

/// Reverses the rename, backfills a field, and drops the one that the previous release backfilled. Half of the
/// releases do that through a default.
async fn release(client: &Client, number: usize) -> Result<(), String> {
    let (old, new) = (NAMES[(number + 1) % 2], NAMES[number % 2]);
    let (dropped, filled) = (format!("with_{old}"), format!("with_{new}"));
    let query = format!("{filled} == {number} and {dropped} == null");
    let indexes = json!([{"fields": [new]}]);
    let mut table = json!({"renamed": {old: new}, "dropped": [dropped], "indexes": indexes});
    if number % 4 < 2 {
        table["backfill"] = json!({&filled: number});
    } else {
        table["schema"] = json!({"properties": {"of": {}, new: {"type": "integer"}, &filled: {"default": number}}});
    }
    set_table(client, table).await?;
    let record = oldest_record(client).await?;
    if record[new] != 0 || record[&filled] != number {
        return violation(format!("after release {number}, the oldest event has the record {record}"));
    }
    let found = must_succeed(
        "a count",
        client.call(CountRequest { table: "blog/posts".into(), query, ..Default::default() }).await,
    )?
    .count;
    if found as u64 != 2 * RECORDS {
        return violation(format!("release {number} has reached {found} records"));
    }
    Ok(())
}

/// Returns the record of the first change event, as a consumer gets it now.
async fn oldest_record(client: &Client) -> Result<Value, String> {
    loop {
        let request = ConsumeRequest { topic: "posts".into(), offset: sdk::Time(1), ..Default::default() };
        if let Some(event) = must_succeed("a stream", client.follow(request).await)?.next().await {
            return Ok(must_succeed("an event", event)?.message.0.get("record").cloned().unwrap_or_default());
        }
    }
}

async fn count(run: &Run, name: &str) -> Result<(), String> {
    let (client, mut total) = (run.client(run.account()), 0_u64);
    while run.goes_on() || total == 0 {
        let id = format!("{name}{}", run.between(0, RECORDS - 1));
        write(&client, vec![json!({"op": "update", "table": "posts", "id": id, "increment": {name: 1}})]).await?;
        total += 1;
        let query = format!("of == '{name}' and {name} > 0");
        let request = AggregateRequest { table: "blog/posts".into(), query, field: name.into(), ..Default::default() };
        let sum = must_succeed("a sum", client.call(request).await)?.sum;
        if sum as u64 != total {
            return violation(format!("{name} adds up to {sum} after {total} increments"));
        }
        run.pause(200).await;
    }
    Ok(())
}
