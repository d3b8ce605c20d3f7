//! Measures `commons restore` from a directory: a backup alone, and the same backup with the log that followed it.
//!
//! With the default `--keys`, the backup has 1 GiB of values, and the log holds the equivalent of one hour at 1,000
//! writes a second. The writes are made as fast as possible, so one log entry holds more of them than it would at that
//! rate. The files were just written, so they are read from the page cache.

use crate::report::{Figure, figure};
use crate::stores::Commons;
use crate::{Bench, load};
use anyhow::{Context, Result, ensure};
use std::path::Path;
use std::process::Command;
use std::time::Instant;

const LARGE_BYTES: usize = 16 << 10;
const DEFAULT_KEYS: u64 = 10_000_000;

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let scaled = |full: u64| full.saturating_mul(bench.args.keys) / DEFAULT_KEYS;
    let (values, writes) = (scaled((1 << 30) / LARGE_BYTES as u64), scaled(3_600_000));
    let mut ours = Commons::start(bench, binary, 1).await?;
    load::fill(ours.rpc(16, &ours.account_token).await?, 0..values, LARGE_BYTES).await?;
    ours.start_archive(bench).await?;
    let alone = restore(bench, binary, &ours)?;
    ours.fill(values..values + writes).await?;
    ours.archived().await?;
    let (with_log, mib) = (restore(bench, binary, &ours)?, (values * LARGE_BYTES as u64) >> 20);
    Ok(vec![
        figure("restore", format!("s to restore a backup of {mib} MiB of values"), alone),
        figure("restore", format!("s to restore it and {writes} later writes"), with_log),
    ])
}

/// Returns the seconds that it takes to restore the newest point.
fn restore(bench: &Bench, binary: &Path, ours: &Commons) -> Result<f64> {
    let (data, mut command) = (bench.scratch.folder("restored")?, Command::new(binary));
    command.args(["restore", "--from"]).arg(ours.archive.as_ref().context("there is no archive")?);
    command.arg("--secret-file").arg(ours.nodes[0].data.join("secret")).arg("--data").arg(&data);
    let (began, output) = (Instant::now(), command.output()?);
    let seconds = began.elapsed().as_secs_f64();
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    std::fs::remove_dir_all(data)?;
    Ok(seconds)
}
