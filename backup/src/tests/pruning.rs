//! Tests of interrupted backups, and of pruning while a backup is written.

use super::fixture::restored;
use super::{files_of_backups, small};
use crate::prune::{Options, Pruned, prune};
use crate::store::{File, Memory, Store};
use crate::{Error, read};
use bytes::Bytes;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicUsize, Ordering};

fn keep_one(incomplete: bool) -> Options {
    Options { keep: NonZeroUsize::MIN, cluster: None, incomplete, lead_ns: 0, now_ns: 0 }
}

/// An event that the test injects just before a chosen write to the store.
#[derive(Clone, Copy)]
enum Event {
    /// This and all later changes fail, as if the process had been killed.
    Kill,
    /// This write alone fails, as if the store were full.
    Full,
    Prune {
        incomplete: bool,
    },
}

struct Eventful<'a> {
    store: &'a Memory,
    writes: AtomicUsize,
    before_write: usize,
    event: Event,
}

impl Eventful<'_> {
    fn new(store: &Memory, before_write: usize, event: Event) -> Eventful<'_> {
        Eventful { store, writes: AtomicUsize::new(0), before_write, event }
    }

    fn has_happened(&self) -> bool {
        self.writes.load(Ordering::Relaxed) > self.before_write
    }

    async fn change(&self) -> Result<(), Error> {
        let write = self.writes.fetch_add(1, Ordering::Relaxed);
        match self.event {
            Event::Kill if write >= self.before_write => Err(Error::Store("killed".into())),
            Event::Full if write == self.before_write => Err(Error::Store("full".into())),
            Event::Prune { incomplete } if write == self.before_write => {
                prune(self.store, &keep_one(incomplete)).await.map(drop)
            }
            _ => Ok(()),
        }
    }
}

#[async_trait::async_trait]
impl Store for Eventful<'_> {
    async fn put(&self, path: &str, data: Bytes) -> Result<(), Error> {
        self.change().await?;
        self.store.put(path, data).await
    }

    async fn get(&self, path: &str) -> Result<Option<Bytes>, Error> {
        self.store.get(path).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<File>, Error> {
        self.store.list(folder).await
    }

    async fn delete(&self, path: &str) -> Result<(), Error> {
        self.change().await?;
        self.store.delete(path).await
    }
}

impl std::fmt::Display for Eventful<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.store.fmt(f)
    }
}

#[tokio::test(start_paused = true)]
async fn a_kill_or_prune_at_any_write_never_leaves_a_broken_backup_listed_as_complete() {
    for event in [Event::Kill, Event::Prune { incomplete: false }, Event::Prune { incomplete: true }] {
        let mut failures = 0;
        for write in 0.. {
            let (node, store) = (small(), Memory::default());
            node.back_up(&store, "1").await.unwrap();
            node.put(1, "row 000001", "changed");
            node.put(2, "wallet of bob", "new");
            let eventful = Eventful::new(&store, write, event);
            let made = node.back_up(&eventful, "2").await;
            let newest = read::newest(&store, "", 0).await.unwrap().name;
            assert_eq!(newest, if made.is_ok() { "2" } else { "1" }, "write {write}");
            assert_eq!(restored(&store, &newest).await.unwrap() == node.rows(), made.is_ok());
            if matches!(event, Event::Kill) && made.is_err() && write > 0 {
                assert!(matches!(read::manifest(&store, "2").await, Err(Error::Incomplete(_))));
            }
            failures += usize::from(made.is_err());
            if !eventful.has_happened() {
                break;
            }
        }
        assert_eq!(failures == 0, matches!(event, Event::Prune { incomplete: false }));
    }
}

#[tokio::test(start_paused = true)]
async fn a_backup_that_does_not_fit_leaves_the_store_as_it_was() {
    let (node, store) = (small(), Memory::default());
    node.back_up(&store, "10").await.unwrap();
    let before = files_of_backups(&store);
    node.fill(2, 3000);
    node.back_up(&Eventful::new(&store, 5, Event::Full), "1").await.unwrap_err();
    assert_eq!(files_of_backups(&store), before);
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_backup_counts_as_running_for_a_day() {
    let (node, store) = (small(), Memory::default());
    node.back_up(&Eventful::new(&store, 2, Event::Kill), "1").await.unwrap_err();
    for (age_secs, is_running) in [(86_399, true), (86_401, false)] {
        let pruned = prune(&store, &Options { now_ns: age_secs * 1_000_000_000, ..keep_one(false) }).await.unwrap();
        assert_eq!((pruned.running == ["1"], pruned.removed == ["1"]), (is_running, !is_running));
    }
}

#[tokio::test(start_paused = true)]
async fn pruning_leaves_exactly_what_the_newest_backups_need() {
    let (node, store) = (small(), Memory::default());
    store.put("chunks/notes.txt", "not ours".into()).await.unwrap();
    for name in ["1", "2", "3"] {
        node.put(1, "row 000001", name);
        node.back_up(&store, name).await.unwrap();
    }
    node.put(1, "row 000001", "never backed up");
    node.back_up(&Eventful::new(&store, 2, Event::Kill), "4").await.unwrap_err();
    let other = Options { cluster: Some("another".into()), ..keep_one(false) };
    assert_eq!(prune(&store, &other).await.unwrap(), Pruned { running: vec!["4".into()], ..Pruned::default() });
    let pruned = prune(&store, &Options { now_ns: i64::MAX, ..keep_one(false) }).await.unwrap();
    assert!(pruned.removed == ["1", "2", "4"] && pruned.freed_bytes > 0, "{pruned:?}");
    let mut needed: Vec<_> = read::newest(&store, "", 0).await.unwrap().chunks().map(|chunk| chunk.path()).collect();
    needed.extend(["chunks/notes.txt".into(), "manifests/3".into()]);
    needed.sort();
    assert_eq!(files_of_backups(&store).into_iter().map(|(path, _)| path).collect::<Vec<_>>(), needed);
    restored(&store, "3").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn an_intact_backup_is_not_pruned_in_favour_of_a_broken_one() {
    let (node, store) = (small(), Memory::default());
    node.back_up(&store, "1").await.unwrap();
    node.put(2, "wallet of bob", "new");
    let second = node.back_up(&store, "2").await.unwrap();
    store.delete(&second.groups[2].chunks[0].path()).await.unwrap();
    assert!(matches!(prune(&store, &keep_one(true)).await, Err(Error::Damaged { name, .. }) if name == "2"));
    restored(&store, "1").await.unwrap();
}
