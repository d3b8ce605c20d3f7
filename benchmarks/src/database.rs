//! Loads `--keys` records into one database, reads a page of them under an access rule that checks team membership, and
//! moves the replica to a second node under load.
//!
//! Both nodes share the machine's disk and cores. They may send 1 GiB a second, far above the default `--move-rate`.

use crate::Bench;
use crate::load;
use crate::report::{Figure, figure, median};
use crate::sizes::disk_mib;
use crate::stores::{Commons, Http, records};
use anyhow::{Context, Result, ensure};
use client::Client;
use futures::future::{try_join, try_join_all};
use serde_json::{Value, json};
use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

const TEAMS: u64 = 5;
const BATCH: u64 = 100;
const LOADERS: u64 = 4;
/// A query that reads more rows than this fails, which proves that reading a page does not scan the table.
const SCAN_ROWS: u64 = 100;
const MOVE_MAX: Duration = Duration::from_secs(1800);

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let mut ours = Commons::start_with(bench, binary, 1, Some(1), "--move-rate 1GiB").await?;
    let client = ours.client(&ours.account_token).await?.with_deadline(Duration::from_secs(60));
    let (records, began) = (bench.args.keys / BATCH * BATCH, Instant::now());
    fill(&client, records).await?;
    let per_second = records as f64 / began.elapsed().as_secs_f64();
    let (examined, page_ms) = page(&ours, &client).await?;
    let (state_mib, memory_mib) = (disk_mib(&ours.nodes[0].data.join("state"))?, ours.nodes[0].process.resident_mib()?);
    eprintln!("dbsize: loaded {per_second:.0} records a second; a page takes {page_ms:.2} ms; moving the replica");

    let (is_moving, began) = (Cell::new(true), Instant::now());
    let moving = async {
        let moved = tokio::time::timeout(MOVE_MAX, move_to_new_node(bench, &mut ours)).await;
        moved.with_context(|| format!("the move did not end; the log was:\n{}", ours.nodes[0].process.output()))??;
        is_moving.set(false);
        anyhow::Ok(began.elapsed())
    };
    let (moved_in, (written, longest)) = try_join(moving, write_while(&client, &is_moving)).await?;
    ours.nodes.remove(0);
    let client = ours.client(&ours.account_token).await?;
    for (table, expected) in [("app/tasks", records), ("app/later", written)] {
        let count = call(&client, "Count", json!({"table": table})).await?;
        ensure!(count["count"] == expected, "LOST: the new node has {count} for {table}, expected {expected} records");
    }
    Ok(vec![
        figure("dbsize", format!("records loaded per second, of {records}"), per_second),
        figure("dbsize", "MiB of state on disk", state_mib),
        figure("dbsize", "MiB resident", memory_mib),
        figure("dbsize", "rows examined for a filtered and sorted page of 25", examined),
        figure("dbsize", format!("ms for that page under a team rule, within {SCAN_ROWS} rows"), page_ms),
        figure("dbsize", format!("s to move the replica during {written} writes"), moved_in.as_secs_f64()),
        figure("dbsize", "s for the slowest of those writes", longest.as_secs_f64()),
    ])
}

async fn call(client: &Client, endpoint: &str, request: Value) -> Result<Value> {
    client.call_json("db", endpoint, &request).await.with_context(|| format!("db.{endpoint}"))
}

async fn create(client: &Client, table: &str, numbers: std::ops::Range<u64>) -> Result<()> {
    let write = |n| json!({"table": table, "record": records::task(&format!("team-{}", n % TEAMS), n)});
    call(client, "Transact", json!({"database": "app", "writes": numbers.map(write).collect::<Value>()}))
        .await
        .map(drop)
}

async fn fill(client: &Client, records: u64) -> Result<()> {
    let tasks = json!({
        "schema": {"required": ["owner", "title"], "properties": {"score": {"type": "integer"}}},
        "rules": {"read": "owner in $joined"},
        "indexes": [{"fields": ["owner", "status", "score"]}],
    });
    let lookups = json!({"joined": "members.team where user == $user"});
    // Ten million records are a table's limit, so the writes during the replica's move go to a second table, `later`.
    let tables = json!({"members": {}, "tasks": tasks, "later": tasks});
    let schema = json!({"database": "app", "lookups": lookups, "tables": tables});
    call(client, "SetSchema", schema).await?;
    let loader = async |number: u64| {
        for batch in (number..records / BATCH).step_by(LOADERS as usize) {
            create(client, "tasks", batch * BATCH..(batch + 1) * BATCH).await?;
        }
        anyhow::Ok(())
    };
    try_join_all((0..LOADERS).map(loader)).await.map(drop)
}

/// Returns how many rows the query for one page examines, and how many milliseconds a member of two teams needs to read
/// a page.
async fn page(ours: &Commons, client: &Client) -> Result<(f64, f64)> {
    let (user, token) = records::sign_up(ours).await?;
    for team in ["team-0", "team-1"] {
        call(client, "Create", json!({"table": "app/members", "record": {"team": team, "user": user}})).await?;
    }
    let of_team = json!({"table": "app/tasks", "query": "owner == 'team-0' and status == 'done'", "orderBy": "score"});
    let examined = call(client, "Explain", of_team).await?["examined"].as_f64().context("examined")?;
    call(client, "ConfigureTable", json!({"table": "app/tasks", "scan_rows": SCAN_ROWS})).await?;
    let request = json!({"table": "app/tasks", "query": "status == 'done'", "orderBy": "score"});
    let (mut http, mut times) = (Http::connect(ours.nodes[0].http, &token).await?, vec![]);
    for _ in 0..21 {
        let began = Instant::now();
        let reply = http.post(format_args!("/v1/db/Read"), format_args!("{request}")).await?;
        times.push(began.elapsed().as_secs_f64() * 1e3);
        let reply: Value = serde_json::from_slice(reply)?;
        ensure!(reply["records"].as_array().is_some_and(|page| page.len() == 25), "db.Read answered {reply}");
    }
    Ok((examined, median(times)))
}

/// Drains the first node into a new one.
async fn move_to_new_node(bench: &Bench, ours: &mut Commons) -> Result<()> {
    ours.add_node(bench).await?;
    let operator = ours.client(&ours.token).await?.with_deadline(Duration::from_secs(60));
    let wait_for = async |is_reached: fn(&Value) -> bool| {
        while !is_reached(&operator.call_json("_", "Nodes", &json!({})).await?["nodes"]) {
            load::wait(Duration::from_millis(200)).await;
        }
        anyhow::Ok(())
    };
    wait_for(|nodes| nodes[1].is_object()).await?;
    operator.call_json("_", "Drain", &json!({"node": 1, "force": true})).await?;
    wait_for(|nodes| nodes[0]["replicas"] == "0" && nodes[0]["leaving"] == "0").await
}

/// Writes one record after another, and returns their number and the longest time that one took.
async fn write_while(client: &Client, is_moving: &Cell<bool>) -> Result<(u64, Duration)> {
    let (mut written, mut longest) = (0, Duration::ZERO);
    while is_moving.get() {
        let began = Instant::now();
        create(client, "later", written..written + 1).await?;
        (written, longest) = (written + 1, longest.max(began.elapsed()));
    }
    Ok((written, longest))
}
