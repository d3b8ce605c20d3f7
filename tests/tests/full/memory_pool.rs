//! A node with 512 MiB serves pictures, functions, SQL and an upload together, and stays within its budget.

use anyhow::{Result, ensure};
use rand::rngs::StdRng;
use rand::{RngCore, SeedableRng};
use serde_json::json;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};
use tests::backups::run_cli;
use tests::http::{Http, Reply};
use tests::place::TempDir;
use tests::small_node::{BUDGET_BYTES, SmallNode};
use tests::wait;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const TIMEOUT: Duration = Duration::from_secs(120);
const UPLOAD_MIB: usize = 200;
/// Sorts 20,000 texts of 4 KB, which takes most of a query's 128 MiB.
const SORT: &str = "WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 20000) \
                    SELECT random() || hex(zeroblob(2000)) AS text FROM numbers ORDER BY text LIMIT 1 OFFSET 19999";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gallery_waiting_functions_a_sort_and_an_upload_share_a_small_node() -> Result<()> {
    let (small, store) = (SmallNode::start().await?, TempDir::new()?);
    let photo = small.store_photo(4000).await?;
    small.call("_/SetSetting", json!({"key": "backup.to", "value": store.path()}), 10).await?.done()?;
    until_archived(&small, store.path()).await?;

    let began = Instant::now();
    let sort = async || small.call("db/Sql", json!({"sql": SORT}), 60).await;
    let gallery = async {
        small.show_gallery(&photo).await?;
        println!("the gallery took {:.1?}", began.elapsed());
        // The functions wait until the gallery is complete and all of them have started.
        small.server.until_open(30).await.map(|()| small.server.release())
    };
    let work = async {
        let upload = async { tokio::spawn(upload(small.node.caller())).await? };
        let ((), (), sorted, ()) = tokio::try_join!(gallery, small.call_at_once("wait", 30), sort(), upload)?;
        println!("all work took {:.1?}, and the sort got {}", began.elapsed(), sorted.code);
        check_sorted_or_refused(&sorted)?;
        // The sort is not too large for this node.
        sort().await?.done()?;
        until_archived(&small, store.path()).await
    };
    let mut peak = 0;
    let measure = async {
        loop {
            peak = anonymous_bytes(small.node.pid()).max(peak);
            wait::pass(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        biased;
        done = work => done?,
        () = measure => {}
    }
    println!("the node and its children had at most {} MiB of anonymous memory", peak >> 20);
    ensure!(peak > 100 << 20 && peak < BUDGET_BYTES);

    let findings = run_cli(&small.node, &["doctor"])?.out;
    ensure!(!findings.contains("gap"), "{findings}");
    ensure!(fs::read_dir(store.path().join("manifests"))?.count() == 1, "a second backup was needed");
    small.node.check_no_panic()
}

fn check_sorted_or_refused(reply: &Reply) -> Result<()> {
    let is_refused = matches!(reply.code, 429 | 503) && reply.json()?["outcome"] == "not_run";
    ensure!(reply.code == 200 || is_refused, "the sort got {}", reply.text());
    Ok(())
}

/// Uploads random bytes as fast as the node takes them.
async fn upload(http: Http) -> Result<()> {
    let mut stream = TcpStream::connect(http.at).await?;
    let head = format!(
        "PUT /v1/file/site/large HTTP/1.1\r\nHost: {}\r\nConnection: close\r\nAuthorization: Bearer {}\r\n\
         Content-Length: {}\r\n\r\n",
        http.at,
        http.token.as_deref().unwrap_or_default(),
        UPLOAD_MIB << 20,
    );
    stream.write_all(head.as_bytes()).await?;
    let mut piece = vec![0; 1 << 20];
    StdRng::seed_from_u64(1).fill_bytes(&mut piece);
    for _ in 0..UPLOAD_MIB {
        // Rotating is enough to make all pieces differ.
        piece.rotate_left(1);
        stream.write_all(&piece).await?;
    }
    let mut reply = String::new();
    stream.read_to_string(&mut reply).await?;
    ensure!(reply.starts_with("HTTP/1.1 20"), "the upload got {reply}");
    Ok(())
}

/// Waits until the store has a backup, and a restore point that is later than this call.
async fn until_archived(small: &SmallNode, store: &Path) -> Result<()> {
    let now_ms = SystemTime::UNIX_EPOCH.elapsed()?.as_millis();
    let list = |folder: &Path| fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let point_ms = |path: &Path| path.file_name()?.to_str()?.strip_suffix("-last")?.split('-').next()?.parse().ok();
    wait::until("a later restore point", TIMEOUT, || async {
        // An idle cluster would store its next point only after a minute.
        small.call("cache/Increment", json!({"key": "busy", "value": 1}), 60).await?.done()?;
        let mut files = list(&store.join("log")).flat_map(|path| list(&path)).flat_map(|path| list(&path));
        let has_point = files.any(|path| point_ms(&path).is_some_and(|ms: u128| ms > now_ms));
        Ok((has_point && store.join("manifests").exists()).then_some(()))
    })
    .await
}

/// Returns the resident anonymous and shared memory of a process and its descendants. Mapped files, such as the binary,
/// are left out, because the system can drop them.
fn anonymous_bytes(pid: u32) -> u64 {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let is_counted = |line: &&str| line.starts_with("RssAnon:") || line.starts_with("RssShmem:");
    let kib = status.lines().filter(is_counted).filter_map(|line| line.split_whitespace().nth(1)?.parse::<u64>().ok());
    let mut bytes = kib.sum::<u64>() << 10;
    for thread in fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten() {
        let children = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
        bytes += children.split_whitespace().filter_map(|pid| pid.parse().ok()).map(anonymous_bytes).sum::<u64>();
    }
    bytes
}
