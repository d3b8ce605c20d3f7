//! The set-up and the readings that the measurements of one node share.

use super::Commons;
use crate::Bench;
use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};
use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

const LOADERS: usize = 16;
/// This is long enough for release 0.1.4 to build a text index of a million records.
const COMPACTED_WITHIN: Duration = Duration::from_secs(1800);

impl Commons {
    /// Returns a new token of the benchmark's account.
    pub async fn create_token(&self, scopes: &[&str]) -> Result<String> {
        let root = self.client(&self.token).await?;
        let made = root.call_json("account", "CreateToken", &json!({"account": "bench", "scopes": scopes})).await?;
        Ok(made["secret"].as_str().context("the reply has no token")?.into())
    }

    /// Runs a command of this build whose last argument is a path.
    pub fn run(&self, token: &str, words: &[&str], path: &Path) -> Result<()> {
        let mut command = Command::new(&self.binary);
        command.args(["--node", &self.called().listen.to_string(), "--token", token]);
        let ended = command.args(words).arg(path).output()?;
        let printed = [ended.stdout, ended.stderr].concat();
        ensure!(ended.status.success(), "commons {} failed: {}", words.join(" "), String::from_utf8_lossy(&printed));
        Ok(())
    }

    /// Pushes a project to the benchmark's account. `files` has the name and the text of each of its scripts.
    pub async fn push(&self, bench: &Bench, project: &str, files: &[(&str, &str)]) -> Result<()> {
        let folder = bench.scratch.folder("project")?;
        // With this edition, release 0.1.4 behaves as later releases do.
        std::fs::write(folder.join("commons.toml"), format!("name = 'bench'\nedition = 2027\n{project}"))?;
        for (name, text) in files {
            std::fs::write(folder.join(name), text)?;
        }
        self.run(&self.create_token(&["*", "package"]).await?, &["push"], &folder)
    }

    /// Stores `count` items through an endpoint such as `db/Batch`. `request` gets the numbers of the items in one call.
    pub async fn load(
        &self,
        endpoint: &str,
        count: u64,
        per_call: u64,
        request: impl Fn(Range<u64>) -> Value,
    ) -> Result<()> {
        let client = self.client(&self.account_token).await?.with_deadline(Duration::from_secs(60));
        let (service, name) = endpoint.split_once('/').context("the endpoint has no service")?;
        let call = async |first: u64| {
            client.call_json(service, name, &request(first..count.min(first + per_call))).await.map(drop)
        };
        let calls = stream::iter((0..count).step_by(per_call as usize)).map(call).buffer_unordered(LOADERS);
        calls.try_collect().await.with_context(|| endpoint.to_string())
    }

    /// `write` returns the write of `db.Batch` for the record with that number.
    pub async fn create_records(&self, table: &str, count: u64, write: impl Fn(u64) -> Value) -> Result<()> {
        let batch = |numbers: Range<u64>| json!({"table": table, "writes": numbers.map(&write).collect::<Value>()});
        self.load("db/Batch", count, 100, batch).await
    }

    /// Waits until the node has finished its background work.
    pub async fn compacted(&self) -> Result<()> {
        let began = Instant::now();
        loop {
            match self.ensure_compacted().await {
                Err(_) if began.elapsed() < COMPACTED_WITHIN => {}
                ended => return ended,
            }
        }
    }

    /// Returns the node's milliseconds of CPU time from the reading `before` until its background work has ended.
    pub async fn cpu_ms_until_compacted(&self, before: Duration) -> Result<f64> {
        self.compacted().await?;
        Ok(self.called().process.cpu_ms_since(before))
    }

    /// Returns the number of entries that the node has written to its log.
    pub async fn log_entries(&self) -> Result<f64> {
        let [entries] = self.metrics(self.called(), ["commons_fsync_entries_sum"]).await?;
        Ok(entries)
    }
}
