//! Measures a trigger that updates its record, with one event at a time and with `concurrency = 32`.
//!
//! The time runs from the first write until every record has been updated, so it includes the writes in batches of 100
//! that cause the events. The CPU time is that of the node and its script engine.

use crate::machine::CpuTime;
use crate::report::{Figure, figure, median};
use crate::stores::Commons;
use crate::{Bench, load};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

const BATCH: u32 = 100;
const EVENTS: u32 = 1000;
const PROJECT: &str = r#"name = "bench"
[api]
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

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let mut figures = measure(bench, binary, "").await?;
    // The build of `--before` may have no such key.
    if bench.args.before.as_deref() != Some(binary) {
        figures.extend(measure(bench, binary, "concurrency = 32").await?);
    }
    Ok(figures)
}

async fn measure(bench: &Bench, binary: &Path, setting: &str) -> Result<Vec<Figure>> {
    let (ours, project) = (Commons::start(bench, binary, 1).await?, bench.scratch.folder("trigger")?);
    std::fs::write(project.join("commons.toml"), [PROJECT, setting].concat())?;
    std::fs::write(project.join("main.js"), CODE)?;
    let mut push = Command::new(binary);
    push.args(["--node", &ours.called().listen.to_string(), "--token", &ours.token, "push"]);
    let pushed = push.arg(project).output()?;
    ensure!(pushed.status.success(), "the push failed: {}", String::from_utf8_lossy(&pushed.stderr));

    let client = ours.client(&ours.token).await?;
    let writes: Value =
        (0..BATCH).map(|_| json!({"record": {"text": "three short words", "is_waiting": true}})).collect();
    let waiting = json!({"table": "desk/docs", "query": "is_waiting == true", "limit": 1});
    let (mut rates, mut micros) = (vec![], vec![]);
    for _ in 0..=bench.args.rounds {
        let (began, before) = (Instant::now(), CpuTime::together(&ours.families()));
        for _ in 0..EVENTS / BATCH {
            client.call_json("db", "Batch", &json!({"table": "desk/docs", "writes": writes})).await?;
        }
        while client.call_json("db", "Read", &waiting).await?["records"] != json!([]) {
            ensure!(began.elapsed() < Duration::from_secs(300), "the trigger has not handled all events");
            load::wait(Duration::from_millis(20)).await;
        }
        rates.push(f64::from(EVENTS) / began.elapsed().as_secs_f64());
        micros.push((CpuTime::together(&ours.families()).since(before).all() / EVENTS).as_secs_f64() * 1e6);
    }
    let with = if setting.is_empty() { "by default".into() } else { format!("with {setting}") };
    // The first round warms the node up.
    Ok(vec![
        figure("trigger", format!("events per second {with}"), median(rates.split_off(1))),
        figure("trigger", format!("µs of CPU time for an event {with}"), median(micros.split_off(1))),
    ])
}
