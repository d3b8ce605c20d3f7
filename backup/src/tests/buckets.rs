//! Tests of the requests that a distant store receives. The clock is virtual.

use super::files_of_backups;
use super::fixture::{Node, SECRET, restored};
use crate::api::Cluster;
use crate::create::{Options, create};
use crate::cut::{Archiver, Snapshots};
use crate::read::Unlocked;
use crate::store::{File, Memory, Store};
use crate::{Error, transfer};
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::time::Instant;
use wire::Format;

const ROUND_TRIP: Duration = Duration::from_millis(100);

async fn pass(time: Duration) {
    // tidy: sleep because the clock is virtual
    tokio::time::sleep(time).await;
}

#[derive(Default)]
struct Bucket {
    files: Arc<Memory>,
    /// The number of the upload that is refused, counted from 1.
    refused: u64,
    uploads: AtomicU64,
    listings: AtomicU64,
    uploading_bytes: AtomicU64,
    uploading_bytes_max: AtomicU64,
}

#[async_trait::async_trait]
impl Store for Bucket {
    async fn put(&self, path: &str, data: Bytes) -> Result<(), Error> {
        if self.uploads.fetch_add(1, Relaxed) + 1 == self.refused {
            return Err(Error::Store("full".into()));
        }
        let (files, path, bytes) = (self.files.clone(), path.to_string(), data.len() as u64);
        self.uploading_bytes_max.fetch_max(self.uploading_bytes.fetch_add(bytes, Relaxed) + bytes, Relaxed);
        // A request that has been sent takes effect even if its caller stops waiting.
        let sent = tokio::spawn(async move {
            pass(ROUND_TRIP).await;
            files.put(&path, data).await
        });
        sent.await.unwrap().inspect(|()| _ = self.uploading_bytes.fetch_sub(bytes, Relaxed))
    }

    async fn get(&self, path: &str) -> Result<Option<Bytes>, Error> {
        pass(ROUND_TRIP).await;
        self.files.get(path).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<File>, Error> {
        self.listings.fetch_add(1, Relaxed);
        self.files.list(folder).await
    }

    async fn delete(&self, path: &str) -> Result<(), Error> {
        self.files.delete(path).await
    }

    fn is_local(&self) -> bool {
        false
    }
}

impl std::fmt::Display for Bucket {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("bucket")
    }
}

/// Returns a node whose first data group has this many chunks of 256 KiB that do not compress.
fn with_chunks(count: usize) -> Node {
    add_chunks(Node::new(Snapshots::Copied), count)
}

fn add_chunks(node: Node, count: usize) -> Node {
    let value: Bytes =
        (0..16_384_u64).flat_map(|n| xxhash_rust::xxh3::xxh3_128(&n.to_le_bytes()).to_le_bytes()).collect();
    (0..count).for_each(|row| node.put(1, &format!("row {row}"), value.clone()));
    node
}

#[tokio::test(start_paused = true)]
async fn one_large_group_is_copied_in_few_round_trips_and_bounded_memory() {
    let (node, store, began) = (with_chunks(160), Bucket::default(), Instant::now());
    let manifest = node.back_up(&store, "1").await.unwrap();
    assert!(manifest.groups[1].chunks.len() >= 160);
    assert!(began.elapsed() < 16 * ROUND_TRIP, "{:?}", began.elapsed());
    assert!(store.uploading_bytes_max.load(Relaxed) < 9 << 20);
    let (backup, began) = (Unlocked::new(manifest, std::slice::from_ref(&SECRET)).unwrap(), Instant::now());
    let chunks: Vec<_> = backup.rows(&store, 1).try_collect().await.unwrap();
    assert!(began.elapsed() < 6 * ROUND_TRIP, "{:?}", began.elapsed());
    assert!(chunks.into_iter().flat_map(|(rows, _)| rows).eq(node.rows().remove(0)));
}

/// Counts the calls to a node, and the bytes of their replies.
struct Counted<'a> {
    node: &'a Node,
    format: Format,
    calls: AtomicU64,
    bytes: AtomicU64,
}

impl Cluster for Counted<'_> {
    async fn call<R: wire::Request>(&self, request: R) -> Result<R::Response, wire::Error> {
        let (endpoint, body) = (wire::Endpoint::of::<R>(), wire::endpoint::encode(&request)?);
        endpoint.check_format(self.format)?;
        let reply = self.node.agent.answer(&endpoint, &body, (Instant::now() + 100 * ROUND_TRIP).into_std()).await?;
        self.calls.fetch_add(1, Relaxed);
        self.bytes.fetch_add(reply.len() as u64, Relaxed);
        wire::endpoint::decode(&reply)
    }

    fn active_format(&self) -> Format {
        self.format
    }
}

#[tokio::test(start_paused = true)]
async fn chunks_are_read_in_batches_from_format_6_on_and_only_changed_ones_are_sent_again() {
    for (format, calls) in [(Format::V5, 24), (Format::V6, 8)] {
        let (node, store) = (add_chunks(Node::in_format(Snapshots::Copied, format), 20), Bucket::default());
        for (name, calls, chunks_sent) in [("1", calls, 20), ("2", calls + 2, 1)] {
            let counted = Counted { node: &node, format, calls: 0.into(), bytes: 0.into() };
            create(&counted, &store, &Options { name: name.into(), ..Options::default() }, &|_, _| ()).await.unwrap();
            assert_eq!((counted.calls.into_inner(), counted.bytes.into_inner() >> 18), (calls, chunks_sent));
            assert!(restored(&store, name).await.unwrap() == node.rows());
            node.put(1, "row 12 and a half", "new");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_manifests_of_many_backups_are_read_in_few_round_trips() {
    let (node, store) = (with_chunks(0), Bucket::default());
    for name in 10..26 {
        node.back_up(&store, &name.to_string()).await.unwrap();
    }
    let began = Instant::now();
    assert_eq!(crate::read::newest(&store, "", 1 << 60).await.unwrap().name, "25");
    assert!(began.elapsed() < 3 * ROUND_TRIP, "{:?}", began.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_refused_upload_fails_the_backup_and_no_upload_in_flight_is_left_behind() {
    let (node, complete) = (with_chunks(8), Bucket::default());
    node.back_up(&complete, "1").await.unwrap();
    assert!(restored(&complete, "1").await.unwrap() == node.rows());
    // The last upload is the manifest.
    for refused in 1..complete.uploads.load(Relaxed) {
        let store = Bucket { refused, ..Bucket::default() };
        assert_eq!(node.back_up(&store, "1").await.unwrap_err().to_string(), "full");
        pass(2 * ROUND_TRIP).await;
        assert!(files_of_backups(&store.files).is_empty(), "upload {refused}");
    }
}

#[tokio::test(start_paused = true)]
async fn downloads_keep_their_order_and_are_limited_by_count_size_and_the_speed_of_the_link() {
    for (bytes, time, expected) in [(1, ROUND_TRIP, 128), (1 << 20, ROUND_TRIP, 32), (1, 30 * ROUND_TRIP, 8)] {
        let begun = AtomicU64::new(0);
        let download = |number: u32| {
            begun.fetch_add(1, Relaxed);
            (bytes, async move { (pass(time * (3 - number % 3)).await, number).1 })
        };
        let (mut results, mut held_max) = (transfer::download(&Bucket::default(), (0..400).map(download)), 0);
        for number in 0..400 {
            assert_eq!(results.next().await, Some(number));
            held_max = held_max.max(begun.load(Relaxed) - u64::from(number));
        }
        assert_eq!((results.next().await, held_max), (None, expected));
    }
}

#[tokio::test(start_paused = true)]
async fn an_idle_archive_rarely_lists_the_bucket_and_still_notices_a_lost_backup() {
    let (node, store) = (with_chunks(0), Arc::new(Bucket::default()));
    node.back_up(&*store, "0").await.unwrap();
    let opened: Arc<dyn Store> = store.clone();
    let open: crate::cut::OpenStore = Box::new(move || Box::pin(std::future::ready(Ok(opened.clone()))));
    let archiver = Archiver::new(node.agent.clone(), Duration::from_secs(10), open);
    // The fixture has no log to archive, so the backup is moved to the position after the entries that recorded it.
    let mut manifest = crate::read::manifest(&*store, "0").await.unwrap();
    manifest.log.as_mut().unwrap().entries = node.groups.iter().map(|(group, _)| group.store.state().applied.0).sum();
    store.put("manifests/0", manifest.encode().into()).await.unwrap();
    tokio::spawn(async move { archiver.run(|| ()).await });
    pass(Duration::from_secs(60)).await;
    store.listings.store(0, Relaxed);
    pass(Duration::from_secs(3600)).await;
    let report = node.agent.archive_report();
    assert!(report.restorable_ns.is_some() && report.gap.is_none(), "{report:?}");
    assert_eq!(store.listings.load(Relaxed), 24);

    store.delete("manifests/0").await.unwrap();
    pass(Duration::from_secs(320)).await;
    let report = node.agent.archive_report();
    assert!(report.no_base_ns.is_some() && report.gap.is_some_and(|gap| gap.is_damage()));
}
