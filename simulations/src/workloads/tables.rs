//! Checks the tables of `db`. No update is lost or applied twice, and a batch is atomic even if its records are in
//! several partitions. An index that is built meanwhile agrees with the records, and exactly one competitor gets a
//! unique value.

use super::{must_succeed, violation};
use crate::run::{Client, Run};
use futures::future::{try_join, try_join_all, try_join3};
use sdk::{Json, JsonObject};
use services::db::*;
use std::sync::atomic::{AtomicI64, Ordering};

const IDS: [&str; 3] = ["a", "b", "c"];
const CLAIMS: &str = "claims";

pub async fn run(run: Run) -> Result<(), String> {
    try_join(counters(&run), claims(&run)).await.map(drop)
}

fn record(n: i64) -> JsonObject {
    [("n".into(), Json(n.into()))].into()
}

/// Clients increment several records together, which succeeds only if they have read the newest versions.
async fn counters(run: &Run) -> Result<(), String> {
    let (client, increments) = (run.client(run.account()), AtomicI64::new(0));
    must_succeed("a table", client.call(ConfigureTableRequest { split_rows: 1, ..Default::default() }).await)?;
    for id in IDS {
        must_succeed(
            "a record",
            client.call(CreateRequest { id: id.into(), record: record(0), ..Default::default() }).await,
        )?;
    }
    let index = async {
        run.pause(2000).await;
        must_succeed("an index", client.call(CreateIndexRequest { field: "n".into(), ..Default::default() }).await)
    };
    try_join3(increment(run, &increments), increment(run, &increments), index).await?;
    read(&client, format!("n == {}", increments.into_inner())).await.map(drop)
}

async fn increment(run: &Run, increments: &AtomicI64) -> Result<(), String> {
    let client = run.client(run.account());
    while run.goes_on() {
        let page = read(&client, format!("n >= {}", increments.load(Ordering::Relaxed))).await?;
        let write = |at: usize| {
            let record = record(page.records[at].0["n"].as_i64().unwrap_or(0) + 1);
            Write { op: Op::Update, id: IDS[at].into(), record, if_version: page.versions[at], ..Default::default() }
        };
        let answer =
            client.call(BatchRequest { writes: (0..IDS.len()).map(write).collect(), ..Default::default() }).await;
        if !answer.as_ref().is_err_and(|error| error.is(&OTHER_VERSION)) {
            must_succeed("a batch", answer)?;
            increments.fetch_add(1, Ordering::Relaxed);
        }
        run.pause(600).await;
    }
    Ok(())
}

/// Runs a query, and checks that it returns all records.
async fn read(client: &Client, query: String) -> Result<ReadResponse, String> {
    let page = must_succeed("a read", client.call(ReadRequest { query: query.clone(), ..Default::default() }).await)?;
    if page.records.iter().map(|record| &record.0["id"]).eq(IDS) {
        Ok(page)
    } else {
        violation(format!("the query {query} should return all records, but returned {page:?}"))
    }
}

async fn claims(run: &Run) -> Result<(), String> {
    let (client, mut values) = (run.client(run.account()), 0);
    must_succeed(
        "an index",
        client
            .call(CreateIndexRequest { table: CLAIMS.into(), field: "n".into(), unique: true, ..Default::default() })
            .await,
    )?;
    while run.goes_on() {
        let won = try_join_all((0..2).map(|_| claim(&client, values))).await?;
        if won[0] == won[1] {
            return violation(format!("exactly one of two claims of the value {values} must succeed, but got {won:?}"));
        }
        values += 1;
        run.pause(1000).await;
    }
    let count = must_succeed(
        "a count",
        client.call(CountRequest { table: CLAIMS.into(), query: "n >= 0".into(), ..Default::default() }).await,
    )?
    .count;
    if i64::from(count) == values { Ok(()) } else { violation(format!("{count} records, expected {values}")) }
}

async fn claim(client: &Client, value: i64) -> Result<bool, String> {
    match client.call(CreateRequest { table: CLAIMS.into(), record: record(value), ..Default::default() }).await {
        Err(error) if error.is(&NOT_UNIQUE) => Ok(false),
        answer => must_succeed("a claim", answer).map(|_| true),
    }
}
