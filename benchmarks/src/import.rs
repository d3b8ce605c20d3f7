//! Imports `--keys` rows with `commons db import`, and writes the same records with `db.Batch` from Rust. Then
//! it converts the imported records with two migrations. Their times are those of the whole push, which includes its wait
//! of three seconds after the switch.

use crate::Bench;
use crate::load;
use crate::report::{Figure, figure};
use crate::stores::sqlite::write_csv;
use crate::stores::{Commons, records};
use anyhow::{Result, ensure};
use futures::future::try_join_all;
use serde_json::{Value, json};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

const BATCH: u64 = 100;
/// The number of concurrent batches, which is the same as in `commons db import`.
const WRITERS: u64 = 8;
type IsConverted = fn(&Value) -> bool;
/// The kind of each migration, its code, and the test for a record which it has converted once.
const MIGRATIONS: [(&str, &str, IsConverted); 2] = [
    ("filled", "fills = ['copy'], convert = (task) => ({ copy: task.score })", |task| task["copy"] == task["score"]),
    ("changed in place", "convert = (task) => ({ score: [task.score] })", |task| task["copy"] == task["score"][0]),
];

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start(bench, binary, 1).await?;
    let client = ours.client(&ours.account_token).await?.with_deadline(Duration::from_secs(60));
    let table = json!({"schema": {"properties": {"score": {"type": "integer"}, "title": {"type": "string"}}}});
    client.call_json("db", "SetSchema", &json!({"database": "app", "tables": {"rust": table, "csv": table}})).await?;
    let (rows, path) = (bench.args.keys / BATCH * BATCH, bench.scratch.path().join("tasks.csv"));
    write_csv(&path, &["owner", "status", "score", "title"], (0..rows).map(|n| records::task("ann", n)))?;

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

    let (imported, import_mib, _) = measure(&ours, binary, &["db", "import", "app/csv"], &path).await?;
    let count = client.call_json("db", "Count", &json!({"table": "app/csv"})).await?;
    ensure!(count["count"] == rows, "{} of {rows} rows were imported", count["count"]);
    let mut figures = vec![
        figure("dbimport", format!("rows imported per second, of {rows}"), rows as f64 / imported),
        figure("dbimport", "that rate relative to db.Batch from Rust", from_rust / imported),
        figure("dbimport", "MiB resident at the import command's peak", import_mib),
        figure("dbimport", "MiB resident in the node after the import", ours.nodes[0].process.resident_mib()?),
    ];

    let project = bench.scratch.folder("converted")?;
    std::fs::create_dir_all(project.join("migrations"))?;
    std::fs::write(project.join("commons.toml"), "name = 'bench'")?;
    for (number, (kind, code, is_converted)) in MIGRATIONS.into_iter().enumerate() {
        let code = format!("export const table = 'app/csv', {code}");
        std::fs::write(project.join(format!("migrations/{number}.js")), code)?;
        // This compiles the script engine. It reads no records, because the project file has no database.
        measure(&ours, binary, &["push", "--dry-run"], &project).await?;
        let (seconds, push_mib, node_mib) = measure(&ours, binary, &["push"], &project).await?;
        let mut cursor = json!("csv/0");
        while cursor != "rust/0" {
            let mut page =
                client.call_json("db", "ExportDatabase", &json!({"database": "app", "cursor": cursor})).await?;
            ensure!(
                page["records"].as_array().is_some_and(|all| all.iter().all(is_converted)),
                "a record was not {kind}"
            );
            cursor = page["cursor"].take();
        }
        figures.extend([
            figure("dbimport", format!("records {kind} per second"), rows as f64 / seconds),
            figure("dbimport", format!("records {kind}, relative to the import"), imported / seconds),
            figure("dbimport", format!("records {kind}, peak MiB of the push"), push_mib),
            figure("dbimport", format!("records {kind}, peak MiB of the node"), node_mib),
        ]);
    }
    Ok(figures)
}

/// Runs a command, and returns its seconds, and the peak MiB of the command (without its script engine) and of the node.
async fn measure(ours: &Commons, binary: &Path, words: &[&str], path: &Path) -> Result<(f64, f64, f64)> {
    let mut command = Command::new(binary);
    command.args(["--node", &ours.nodes[0].listen.to_string(), "--token", &ours.account_token]);
    command.args(words).arg(path).stdout(Stdio::null()).stderr(Stdio::null());
    let (began, mut child, mut peak_kib, mut node_mib) = (Instant::now(), command.spawn()?, 0.0, 0.0_f64);
    while child.try_wait()?.is_none() {
        let status = std::fs::read_to_string(format!("/proc/{}/status", child.id())).unwrap_or_default();
        let kib = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB")?.trim().parse().ok());
        (peak_kib, node_mib) = (kib.unwrap_or(peak_kib), node_mib.max(ours.nodes[0].process.resident_mib()?));
        load::wait(Duration::from_millis(50)).await;
    }
    ensure!(child.wait()?.success(), "commons {} failed", words.join(" "));
    Ok((began.elapsed().as_secs_f64(), peak_kib / 1024.0, node_mib))
}
