//! The cost of a query does not grow with its table. The tests assert on the number of rows read, and only print the
//! times (`--nocapture`).
//!
//! To measure at scale, set `DB_RECORDS=1000000 DB_SPLIT_ROWS=1000000 RECORDS_QUERIES=1000` or `SEARCH_RECORDS=100000`.
//! A lower `DB_SPLIT_ROWS` spreads the table over several entities.

use anyhow::{Result, ensure};
use client::Client;
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::json;
use services::{db, search};
use std::time::{Duration, Instant};
use tests::{Setup, Verb, wait};
use wire::JsonObject;

const BATCH: usize = 100;

fn size_from_env(name: &str, default: usize) -> usize {
    std::env::var(name).ok().and_then(|value| value.parse().ok()).unwrap_or(default)
}

fn person(n: usize) -> JsonObject {
    let about = format!("person p{n} of team t{} likes long walks", n % 100);
    let person = json!({"id": format!("r{n}"), "email": format!("user{n}@example.com"), "n": n, "about": about});
    serde_json::from_value(person).expect("a person is a JSON object")
}

/// Writes batches, four at a time. `write` receives the first record number of each.
async fn fill(records: usize, write: impl AsyncFn(usize) -> Result<()>) -> Result<()> {
    let began = Instant::now();
    stream::iter((0..records).step_by(BATCH)).map(|first| write(first)).buffer_unordered(4).try_collect::<()>().await?;
    println!("{records} records written in {:.1?}", began.elapsed());
    Ok(())
}

/// Measures sequential calls, each with a different number below `below`.
async fn measure(what: &str, below: usize, call: impl AsyncFn(usize) -> Result<()>) -> Result<()> {
    let mut times = vec![];
    for round in 1..=size_from_env("RECORDS_QUERIES", 5) {
        let began = Instant::now();
        call(round * 2_654_435_761 % below).await?;
        times.push(began.elapsed());
    }
    times.sort();
    println!("{what}: median {:.2?}, p99 {:.2?}", times[times.len() / 2], times[times.len() * 99 / 100]);
    Ok(())
}

/// Checks that `query(n)` uses an index and finds `count` records from number `n` on.
async fn read(client: &Client, records: usize, query: fn(usize) -> String, order_by: &str, count: usize) -> Result<()> {
    let explain = db::ExplainRequest { query: query(7), order_by: order_by.into(), limit: 100, ..Default::default() };
    let plan = client.call(explain).await?;
    ensure!(!plan.index.is_empty() && plan.examined <= (count as i32 + 1) * plan.parts, "{plan:?}");
    let call = async |n| {
        let read = db::ReadRequest { query: query(n), order_by: order_by.into(), limit: 100, ..Default::default() };
        let found = client.call(read).await?.records;
        ensure!(found.iter().map(|record| &record.0["n"]).eq(n..n + count), "{}: {found:?}", query(n));
        Ok(())
    };
    measure(&format!("{count} by `{}` from {} parts", query(7), plan.parts), records - count, call).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_indexed_query_reads_only_the_rows_of_the_requested_page() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (client, records) = (node.client().await?, size_from_env("DB_RECORDS", 3000));
    let split_rows = size_from_env("DB_SPLIT_ROWS", 2500) as i64;
    client.call(db::ConfigureTableRequest { split_rows, ..Default::default() }).await?;
    client.call(db::CreateIndexRequest { field: "email".into(), ..Default::default() }).await?;
    let write = async |first: usize| {
        let writes =
            (first..records).take(BATCH).map(|n| db::Write { record: person(n), ..Default::default() }).collect();
        Ok(client.call(db::BatchRequest { writes, ..Default::default() }).await.map(drop)?)
    };
    fill(records, write).await?;
    let began = Instant::now();
    client.call(db::CreateIndexRequest { field: "n".into(), ..Default::default() }).await?;
    let built = || async {
        Ok(Some(client.call(db::DescribeTableRequest::default()).await?).filter(|table| table.indexes[1].ready))
    };
    let table = wait::until("the second index", Duration::from_secs(60 + records as u64 / 1000), built).await?;
    println!("an index built over them in {:.1?}", began.elapsed());
    ensure!(table.count as usize == records && (table.parts > 1) == (records as i64 > split_rows), "{table:?}");
    read(&client, records, |n| format!("id == 'r{n}'"), "", 1).await?;
    read(&client, records, |n| format!("email == 'user{n}@example.com'"), "", 1).await?;
    read(&client, records, |n| format!("n >= {n}"), "n", 100).await?;
    node.check_no_panic()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_search_counts_all_matching_records() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (client, records) = (node.client().await?, size_from_env("SEARCH_RECORDS", 500).next_multiple_of(BATCH));
    let write = async |first: usize| {
        let records = (first..first + BATCH).map(|n| search::Record { id: String::new(), data: person(n) }).collect();
        Ok(client.call(search::IndexManyRequest { index: "i".into(), records, replace: false }).await.map(drop)?)
    };
    fill(records, write).await?;
    let finds = async |word: String, total: usize| {
        let query = format!("about == '{word}'");
        let found = client.call(search::SearchRequest { index: "i".into(), query, ..Default::default() }).await?;
        ensure!(found.total as usize == total, "{word}: {found:?}");
        Ok(())
    };
    measure("a word of one record", records, async |n| finds(format!("p{n}"), 1).await).await?;
    measure("a word of one in 100", 100, async |n| finds(format!("t{n}"), records / 100).await).await?;
    measure("a word of all", 1, async |_| finds("walks".into(), records).await).await?;
    node.check_no_panic()
}
