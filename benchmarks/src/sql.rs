//! Times a join and a grouping with `db.Sql`, at two sizes, against SQLite on the same records stored as JSON text.
//!
//! Both sides have their files in the page cache. The memory figure leaves out the child process that runs the query.

use crate::report::{Figure, figure, median};
use crate::stores::Commons;
use crate::{Bench, load};
use anyhow::{Result, ensure};
use client::Client;
use futures::{StreamExt, TryStreamExt, stream};
use rusqlite::Connection;
use serde_json::{Value, json};
use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

const ORDERS_MAX: u64 = 1_000_000;
const CUSTOMERS: u64 = 1000;
const BATCH: u64 = 100;
const WRITERS: usize = 8;
const OURS: &str =
    "SELECT c.country, sum(o.cents) FROM orders o JOIN customers c ON c.id = o.customer GROUP BY 1 ORDER BY 1";
const THEIRS: &str = "SELECT c.json ->> 'country', sum(o.json ->> 'cents') FROM orders o \
                      JOIN customers c ON c.id = o.json ->> 'customer' GROUP BY 1 ORDER BY 1";

fn customer(n: u64) -> Value {
    json!({"id": n.to_string(), "name": format!("Customer {n}"), "country": format!("Country {}", n % 25)})
}

fn order(n: u64) -> Value {
    let (customer, day) = ((n * 7919 % CUSTOMERS).to_string(), format!("2026-{:02}-{:02}", n % 12 + 1, n % 28 + 1));
    json!({"id": n.to_string(), "customer": customer, "cents": n % 9973, "day": day, "note": "Leave it at the door"})
}

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start(bench, binary, 1).await?;
    let client = ours.client(&ours.account_token).await?.with_deadline(Duration::from_secs(60));
    let tables = json!({
        "customers": {"schema": {"properties": {"country": {"type": "string"}}}},
        "orders": {"schema": {"properties": {"cents": {"type": "integer"}}}, "references": {"customer": "customers"}},
    });
    client.call_json("db", "SetSchema", &json!({"database": "shop", "tables": tables})).await?;
    let folder = tempfile::tempdir_in(bench.scratch.path())?;
    let peer = Connection::open(folder.path().join("shop.db"))?;
    fill(&client, &peer, "customers", 0..CUSTOMERS, customer).await?;

    let (orders, node) = (bench.args.keys.min(ORDERS_MAX), &ours.nodes[0].process);
    fill(&client, &peer, "orders", 0..orders / 10, order).await?;
    let [at_a_tenth, _] = measure(bench, &client, &peer).await?;
    fill(&client, &peer, "orders", orders / 10..orders, order).await?;
    let (before, mut growth) = (node.resident_mib()?, 0.0_f64);
    let mut measuring = std::pin::pin!(measure(bench, &client, &peer));
    let [seconds, peer_seconds] = loop {
        tokio::select! {
            biased;
            measured = &mut measuring => break measured?,
            () = load::wait(Duration::from_millis(20)) => growth = growth.max(node.resident_mib()? - before),
        }
    };
    let at_most =
        |most: f64, what: &str, value: f64| Figure { target: Some((most, most)), ..figure("sql", what, value) };
    Ok(vec![
        at_most(5.0, "times as long as SQLite on JSON text", seconds / peer_seconds),
        at_most(15.0, "times as long as with a tenth of the records", seconds / at_a_tenth),
        at_most(256.0, "MiB by which the node grows", growth),
        figure("sql", format!("seconds for a join and a grouping over {orders} records"), seconds),
    ])
}

/// Writes the same records to both sides.
async fn fill(
    client: &Client,
    peer: &Connection,
    table: &str,
    ids: Range<u64>,
    record: fn(u64) -> Value,
) -> Result<()> {
    peer.execute_batch(&format!("BEGIN; CREATE TABLE IF NOT EXISTS {table} (id TEXT PRIMARY KEY, json TEXT)"))?;
    let mut insert = peer.prepare(&format!("INSERT INTO {table} VALUES (?1, ?2)"))?;
    for n in ids.clone() {
        insert.execute((n.to_string(), record(n).to_string()))?;
    }
    peer.execute_batch("COMMIT")?;
    let end = ids.end;
    let batches = stream::iter(ids.step_by(BATCH as usize)).map(|first| async move {
        let writes: Value = (first..end.min(first + BATCH)).map(|n| json!({"record": record(n)})).collect();
        client.call_json("db", "Batch", &json!({"table": format!("shop/{table}"), "writes": writes})).await.map(drop)
    });
    Ok(batches.buffer_unordered(WRITERS).try_collect::<()>().await?)
}

/// Returns the median seconds of Commons and of SQLite.
async fn measure(bench: &Bench, client: &Client, peer: &Connection) -> Result<[f64; 2]> {
    let (mut ours, mut theirs) = (vec![], vec![]);
    for _ in 0..bench.args.rounds {
        let began = Instant::now();
        let answer = client.call_json("db", "Sql", &json!({"database": "shop", "sql": OURS})).await?;
        ours.push(began.elapsed().as_secs_f64());
        let (began, mut query) = (Instant::now(), peer.prepare(THEIRS)?);
        let rows = query.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
        let rows = rows.collect::<rusqlite::Result<Vec<(String, i64)>>>()?;
        theirs.push(began.elapsed().as_secs_f64());
        ensure!(answer["rows"] == json!(rows), "the answers differ: {answer} and {rows:?}");
    }
    Ok([median(ours), median(theirs)])
}
