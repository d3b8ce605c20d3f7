//! A partial restore needs room only for the files that it restores, whether they are in the backup or in the log
//! archive.

use super::{Site, TIMEOUT, call};
use anyhow::{Context, Result, ensure};
use rand::RngCore;
use serde_json::json;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, SystemTime};
use tests::http::Http;
use tests::wait;

/// The size of each of the four large files.
const LARGE_BYTES: usize = 4 << 20;

/// Returns the disk space that a directory takes. Files may vanish meanwhile.
fn used(path: &Path) -> u64 {
    let inside: u64 = std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| used(&entry.path())).sum();
    inside + path.symlink_metadata().map_or(0, |found| found.blocks() * 512)
}

impl Site {
    /// Restores a part of `shop`, and returns the most space that its scratch directory has taken.
    fn room_for(&self, part: &str) -> Result<u64> {
        let (scratch, (running, ended)) = (self.scratch.path(), std::sync::mpsc::channel::<()>());
        let watch = move || {
            let mut peak = 0;
            while ended.recv_timeout(Duration::from_millis(10)) == Err(std::sync::mpsc::RecvTimeoutError::Timeout) {
                peak = used(scratch).max(peak);
            }
            peak
        };
        std::thread::scope(|scope| {
            let watcher = scope.spawn(watch);
            let restored = self.restore(&format!("--account shop {part}"));
            drop(running);
            let peak = watcher.join().ok().context("the watcher has panicked")?;
            println!("{part}: {} KiB of scratch space", peak >> 10);
            restored.map(|_| peak)
        })
    }

    /// Waits until the archive has a restore point that is later than now.
    async fn wait_for_point(&self) -> Result<()> {
        let now_ms = SystemTime::UNIX_EPOCH.elapsed()?.as_millis();
        let list = |folder| std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
        let time_ms = |path: &Path| path.file_name()?.to_str()?.strip_suffix("-last")?.split('-').next()?.parse().ok();
        wait::until("a later restore point", TIMEOUT, || async {
            // An idle cluster would store its next point only after a minute.
            call(&self.shop, "cache/Increment", json!({"key": "busy", "value": 1})).await?;
            let mut files = list(self.store.path().join("log")).flat_map(list).flat_map(list);
            Ok(files.any(|path| time_ms(&path).is_some_and(|ms: u128| ms > now_ms)).then_some(()))
        })
        .await
    }
}

/// Uploads random content, which no compression shrinks, and returns it.
async fn upload(http: &Http, path: &str, bytes: usize) -> Result<Vec<u8>> {
    let mut content = vec![0; bytes];
    rand::rng().fill_bytes(&mut content);
    let reply = http.send("PUT", path, &[], &content).await?;
    ensure!(reply.code < 300, "{path}: {}", reply.text());
    Ok(content)
}

/// Uploads a file to `space`, and returns its content.
async fn upload_object(http: &Http, name: &str, bytes: usize) -> Result<Vec<u8>> {
    upload(&http.visitor(), &http.link("space/Upload", json!({"name": name})).await?, bytes).await
}

async fn object(http: &Http, name: &str) -> Result<Vec<u8>> {
    Ok(http.visitor().get(&http.link("space/Download", json!({"name": name})).await?).await?.body)
}

#[tokio::test]
async fn a_restore_needs_room_only_for_its_own_files_and_gets_those_whole() -> Result<()> {
    let site = Site::start().await?;
    let (shop, operator) = (&site.shop, &site.node.caller());
    call(shop, "db/Create", json!({"table": "orders", "record": {"id": "1"}})).await?;
    site.back_up()?;
    let without_files = site.room_for("--table orders --as first")?;

    let mut files = vec![];
    for name in ["in-backup", "in-archive"] {
        if name == "in-archive" {
            for (key, value) in [("backup.archive_every", "1s"), ("backup.to", &*site.store.path().to_string_lossy())] {
                call(operator, "_/SetSetting", json!({"key": key, "value": value})).await?;
            }
            let count = || std::fs::read_dir(site.store.path().join("manifests")).map(Iterator::count);
            wait::until("a scheduled backup", TIMEOUT, || async { Ok((count()? > 1).then_some(())) }).await?;
        }
        upload_object(operator, &format!("docs/{name}"), LARGE_BYTES).await?;
        let in_project = upload(shop, &format!("/v1/file/films/{name}"), LARGE_BYTES).await?;
        files.push((name, in_project, upload_object(shop, &format!("docs/{name}"), 600_000).await?));
    }
    call(shop, "db/Create", json!({"table": "orders", "record": {"id": "2"}})).await?;
    site.wait_for_point().await?;

    let large = LARGE_BYTES as u64;
    ensure!(site.room_for("--table orders --as second")? < without_files + large / 2);
    ensure!(call(shop, "db/Count", json!({"table": "second"})).await?["count"] == 2);
    ensure!(site.room_for("--files docs/ --as old")? < without_files + large);
    // The account's two large files are in the scratch node and in its export.
    let whole = site.room_for("--as copy")?;
    ensure!((without_files + 2 * large..without_files + 6 * large).contains(&whole));
    let copy = &operator.new_token("copy", &["*"]).await?;
    for (name, in_project, in_space) in files {
        ensure!(object(shop, &format!("old/{name}")).await? == in_space, "{name}");
        ensure!(object(copy, &format!("docs/{name}")).await? == in_space, "{name}");
        ensure!(copy.get(&format!("/v1/file/films/{name}")).await?.body == in_project, "{name}");
    }
    site.node.check_no_panic()
}
