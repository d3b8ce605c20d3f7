//! Measures the CPU time of one new record, from its write until it reaches a watch whose query follows a reference.
//!
//! Such a watch can match at most 10,000 records, so it matches all of the small table, but only a part of the large one.

use crate::Bench;
use crate::report::{Figure, figure};
use crate::stores::Commons;
use crate::stores::call::Call;
use crate::stores::watchers::Stream;
use anyhow::{Result, ensure};
use serde_json::json;
use std::path::Path;
use std::time::Instant;

const RECORDS: u64 = 500;
const RECORDS_MAX: u64 = 50_000;
const MATCHING_MAX: u64 = 9000;
/// The new records are deleted whenever there are this many, so that the watch's result keeps its size.
const NEW_MAX: u32 = 50;
const TABLE: &str = "app/tasks";
const PROJECT: &str = "[databases.app.tables]
projects = {}
tasks.references.project = 'projects'";

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let (mut figures, most) = (vec![], bench.args.keys.min(RECORDS_MAX));
    for count in [RECORDS, most] {
        let what = format!("ms of CPU time for a new record, with {} of {count} watched", count.min(MATCHING_MAX));
        figures.push(figure("watchref", what, measure(bench, binary, count).await?));
    }
    let growth = figures[1].value / figures[0].value;
    let growth = figure("watchref", format!("× that time with {most} records, relative to {RECORDS}"), growth);
    figures.push(Figure { target: Some((2.0, 2.0)), ..growth });
    Ok(figures)
}

async fn measure(bench: &Bench, binary: &Path, count: u64) -> Result<f64> {
    let ours = Commons::start(bench, binary, 1).await?;
    ours.push(bench, PROJECT, &[]).await?;
    let project = |n| json!({"id": if n == 0 { "open" } else { "closed" }, "record": {"is_open": n == 0}});
    ours.create_records("app/projects", 2, project).await?;
    let task = |n| json!({"record": {"project": if n < MATCHING_MAX { "open" } else { "closed" }}});
    ours.create_records(TABLE, count, task).await?;
    let watch = json!({"table": TABLE, "query": "project.is_open == true", "records": true, "existing": true});
    let mut stream = Stream::open(ours.called().http, &ours.account_token, &watch).await?;
    // A `truncate` comes before the existing records.
    for _ in 0..=count.min(MATCHING_MAX) {
        stream.next_change().await?;
    }
    ours.compacted().await?;

    let create = Call::post("/v1/db/Create", &json!({"table": TABLE, "record": {"project": "open"}}));
    let (node, mut http) = (&ours.called().process, ours.http().await?);
    let (began, mut ms, mut created) = (Instant::now(), 0.0, 0);
    while began.elapsed() < 2 * bench.args.round {
        let (before, mut deletions) = (node.cpu_time(), vec![]);
        for _ in 0..NEW_MAX {
            let id = create.send(&mut http).await?["id"].take();
            let item = stream.next_change().await?;
            ensure!(item["op"] == "create" && item["id"] == id, "{id} arrived as {item}");
            deletions.push(json!({"op": "delete", "id": id}));
        }
        ms += node.cpu_ms_since(before);
        created += NEW_MAX;
        Call::post("/v1/db/Batch", &json!({"table": TABLE, "writes": deletions})).send(&mut http).await?;
        for _ in 0..NEW_MAX {
            let item = stream.next_change().await?;
            ensure!(item["op"] == "delete", "a deletion arrived as {item}");
        }
    }
    Ok(ms / f64::from(created))
}
