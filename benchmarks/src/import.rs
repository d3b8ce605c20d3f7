//! Imports `--keys` rows with `commons db import`, and writes the same records with `db.Batch` from Rust.

use crate::Bench;
use crate::load;
use crate::report::{Figure, figure};
use crate::stores::{Commons, records};
use anyhow::{Result, ensure};
use futures::future::try_join_all;
use serde_json::{Value, json};
use std::io::{BufWriter, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

const BATCH: u64 = 100;
/// The number of concurrent batches, which is the same as in `commons db import`.
const WRITERS: u64 = 8;

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start(bench, binary, 1).await?;
    let client = ours.client(&ours.account_token).await?.with_deadline(Duration::from_secs(60));
    let table = json!({"schema": {"properties": {"score": {"type": "integer"}, "title": {"type": "string"}}}});
    client.call_json("db", "SetSchema", &json!({"database": "app", "tables": {"rust": table, "csv": table}})).await?;
    let (rows, path) = (bench.args.keys / BATCH * BATCH, bench.scratch.path().join("tasks.csv"));
    let mut file = BufWriter::new(std::fs::File::create(&path)?);
    writeln!(file, "owner,status,score,title")?;
    for task in (0..rows).map(|n| records::task("ann", n)) {
        writeln!(file, "{},{},{},{}", task["owner"], task["status"], task["score"], task["title"])?;
    }
    file.flush()?;

    let writer = async |number: u64| {
        for first in (number..rows / BATCH).step_by(WRITERS as usize).map(|batch| batch * BATCH) {
            let writes: Value = (first..first + BATCH).map(|n| json!({"record": records::task("ann", n)})).collect();
            client.call_json("db", "Batch", &json!({"table": "app/rust", "writes": writes})).await?;
        }
        anyhow::Ok(())
    };
    let began = Instant::now();
    try_join_all((0..WRITERS).map(writer)).await?;
    let from_rust = began.elapsed().as_secs_f64();

    let mut command = Command::new(binary);
    command.args(["--node", &ours.nodes[0].listen.to_string(), "--token", &ours.account_token]);
    command.args(["db", "import", "app/csv"]).arg(&path).stdout(Stdio::null()).stderr(Stdio::null());
    let (began, mut import, mut peak_kib) = (Instant::now(), command.spawn()?, 0.0);
    while import.try_wait()?.is_none() {
        let status = std::fs::read_to_string(format!("/proc/{}/status", import.id())).unwrap_or_default();
        let kib = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB")?.trim().parse().ok());
        peak_kib = kib.unwrap_or(peak_kib);
        load::wait(Duration::from_millis(50)).await;
    }
    let imported = began.elapsed().as_secs_f64();
    let count = client.call_json("db", "Count", &json!({"table": "app/csv"})).await?;
    ensure!(count["count"] == rows, "{} of {rows} rows were imported", count["count"]);
    Ok(vec![
        figure("dbimport", format!("rows imported per second, of {rows}"), rows as f64 / imported),
        figure("dbimport", "that rate relative to db.Batch from Rust", from_rust / imported),
        figure("dbimport", "MiB resident at the import command's peak", peak_kib / 1024.0),
    ])
}
