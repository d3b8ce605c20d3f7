//! Checks the tables of `db`. No update is lost or applied twice, and a batch is atomic even if its records are in
//! several partitions. An index that is built meanwhile agrees with the records, and exactly one competitor gets a
//! unique value.

use super::{broken, sure};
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
    let (client, raised) = (run.client(run.account()), AtomicI64::new(0));
    sure("a table", client.call(ConfigureTableRequest { split_rows: 1, ..Default::default() }).await)?;
    for id in IDS {
        sure("a record", client.call(CreateRequest { id: id.into(), record: record(0), ..Default::default() }).await)?;
    }
    let index = async {
        run.pause(2000).await;
        sure("an index", client.call(CreateIndexRequest { field: "n".into(), ..Default::default() }).await)
    };
    try_join3(raise(run, &raised), raise(run, &raised), index).await?;
    read(&client, format!("n == {}", raised.into_inner())).await.map(drop)
}

async fn raise(run: &Run, raised: &AtomicI64) -> Result<(), String> {
    let client = run.client(run.account());
    while run.goes_on() {
        let page = read(&client, format!("n >= {}", raised.load(Ordering::Relaxed))).await?;
        let write = |at: usize| {
            let record = record(page.records[at].0["n"].as_i64().unwrap_or(0) + 1);
            Write { op: Op::Update, id: IDS[at].into(), record, unset: vec![], if_version: page.versions[at] }
        };
        let answer =
            client.call(BatchRequest { writes: (0..IDS.len()).map(write).collect(), ..Default::default() }).await;
        if !answer.as_ref().is_err_and(|error| error.is(&OTHER_VERSION)) {
            sure("a batch", answer)?;
            raised.fetch_add(1, Ordering::Relaxed);
        }
        run.pause(600).await;
    }
    Ok(())
}

/// Runs a query, and checks that it returns all records.
async fn read(client: &Client, query: String) -> Result<ReadResponse, String> {
    let page = sure("a read", client.call(ReadRequest { query: query.clone(), ..Default::default() }).await)?;
    if page.records.iter().map(|record| &record.0["id"]).eq(IDS) {
        Ok(page)
    } else {
        broken(format!("the query {query} should return all records, but returned {page:?}"))
    }
}

async fn claims(run: &Run) -> Result<(), String> {
    let (client, mut values) = (run.client(run.account()), 0);
    sure("an index", client.call(CreateIndexRequest { table: CLAIMS.into(), field: "n".into(), unique: true }).await)?;
    while run.goes_on() {
        let won = try_join_all((0..2).map(|_| claim(&client, values))).await?;
        if won[0] == won[1] {
            return broken(format!("exactly one of two claims of the value {values} must succeed, but got {won:?}"));
        }
        values += 1;
        run.pause(1000).await;
    }
    let count =
        sure("a count", client.call(CountRequest { table: CLAIMS.into(), query: "n >= 0".into() }).await)?.count;
    if i64::from(count) == values { Ok(()) } else { broken(format!("{count} records, expected {values}")) }
}

async fn claim(client: &Client, value: i64) -> Result<bool, String> {
    match client.call(CreateRequest { table: CLAIMS.into(), record: record(value), id: String::new() }).await {
        Err(error) if error.is(&NOT_UNIQUE) => Ok(false),
        answer => sure("a claim", answer).map(|_| true),
    }
}
