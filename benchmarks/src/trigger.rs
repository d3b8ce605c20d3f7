//! Measures a trigger that updates its record, with one event at a time and with `concurrency = 32`, beside a hook of
//! PocketBase that does the same.
//!
//! The time runs from the first write until every record has been updated, so it includes the writes in batches of 100
//! that cause the events. The CPU time is that of the node and its script engine. PocketBase runs its hook before it
//! replies, and does not run it again after a crash.

use crate::report::{Figure, figure, median};
use crate::stores::Commons;
use crate::stores::call::{Call, Server};
use crate::stores::pocketbase::{self, PocketBase};
use crate::{Bench, load};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::path::Path;
use std::time::{Duration, Instant};

const BATCH: usize = 100;
const EVENTS: usize = 1000;
const PROJECT: &str = r#"[api]
name = "desk-api"
main = "main.js"
scopes = ["db"]
[databases.desk.tables.docs]
indexes = [{ fields = ["is_waiting"] }]
[endpoints.Count]
on = { table = "desk/docs", ops = ["create"] }
"#;
const CODE: &str = r#"export const Count = async ({ id, record }) => {
  await commons.db.update({ table: "desk/docs", id, record: { words: record.text.split(" ").length, is_waiting: false } });
};"#;

/// The calls of one system.
struct Calls {
    batch: Call,
    /// Lists a record that is still waiting in the field `list` of its reply.
    waiting: Call,
    list: &'static str,
    /// Counts the updated records in the field `count` of its reply.
    updated: Call,
    count: &'static str,
}

fn doc() -> Value {
    json!({"text": "three short words", "is_waiting": true})
}

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let hook = measure_hook(bench).await?;
    let mut figures = vec![figure("trigger", "µs of CPU time for an event in PocketBase", hook)];
    let calls = Calls {
        batch: Call::post(
            "/v1/db/Batch",
            &json!({"table": "desk/docs", "writes": vec![json!({"record": doc()}); BATCH]}),
        ),
        waiting: Call::post("/v1/db/Read", &json!({"table": "desk/docs", "query": "is_waiting == true", "limit": 1})),
        list: "records",
        updated: Call::post("/v1/db/Count", &json!({"table": "desk/docs", "query": "words == 3"})),
        count: "/count",
    };
    let mut settings = vec![("", "by default")];
    // The build of `--before` may have no such key.
    if bench.args.before.as_deref() != Some(binary) {
        settings.push(("concurrency = 32", "with concurrency = 32"));
    }
    for (setting, with) in settings {
        let ours = Commons::start(bench, binary, 1).await?;
        ours.push(bench, &[PROJECT, setting].concat(), &[("main.js", CODE)]).await?;
        let (rate, micros) = measure(bench, Server::of(&ours, &ours.account_token), &calls).await?;
        figures.extend([
            figure("trigger", format!("events per second {with}"), rate),
            figure("trigger", format!("µs of CPU time for an event {with}"), micros),
            figure("trigger", format!("× PocketBase's time for an event {with}"), micros / hook),
        ]);
    }
    Ok(figures)
}

async fn measure_hook(bench: &Bench) -> Result<f64> {
    let (peer, docs) = (PocketBase::start(bench, pocketbase::USER).await?, "/api/collections/docs/records");
    let write = json!({"method": "POST", "url": docs, "body": doc()});
    let calls = Calls {
        batch: Call::post("/api/batch", &json!({"requests": vec![write; BATCH]})),
        waiting: Call::get(format!("{docs}?filter=is_waiting%3Dtrue&perPage=1&skipTotal=1")),
        list: "items",
        updated: Call::get(format!("{docs}?filter=words%3D3&perPage=1")),
        count: "/totalItems",
    };
    let (_, micros) = measure(bench, peer.as_superuser(), &calls).await?;
    Ok(micros)
}

/// Returns the events per second, and the microseconds of CPU time for each.
async fn measure(bench: &Bench, server: Server<'_>, calls: &Calls) -> Result<(f64, f64)> {
    let mut http = server.connect().await?;
    let (mut rates, mut micros) = (vec![], vec![]);
    for _ in 0..=bench.args.rounds {
        let (began, before) = (Instant::now(), server.process.cpu_time());
        for _ in 0..EVENTS / BATCH {
            calls.batch.send(&mut http).await?;
        }
        while calls.waiting.send(&mut http).await?[calls.list] != json!([]) {
            ensure!(began.elapsed() < Duration::from_secs(300), "the trigger has not handled all events");
            load::wait(Duration::from_millis(20)).await;
        }
        rates.push(EVENTS as f64 / began.elapsed().as_secs_f64());
        micros.push(server.process.cpu_ms_since(before) * 1e3 / EVENTS as f64);
    }
    calls.updated.clone().expecting(calls.count, EVENTS * rates.len()).send(&mut http).await?;
    // The first round warms the server up.
    Ok((median(rates.split_off(1)), median(micros.split_off(1))))
}
