//! Reads the archived log entries between a backup and a restore point, and applies them.

use super::layout::{self, Position, marks_hash};
use crate::keys::Keys;
use crate::manifest::Manifest;
use crate::read::Unlocked;
use crate::store::Store;
use crate::{Error, Progress, transfer};
use bytes::Bytes;
use cluster::entry::{Entry, EntryError};
use cluster::runtime::{CopiedReplica, Fatal};
use futures::{Stream, TryStreamExt};
use std::collections::BTreeSet;
use std::sync::Arc;
use storage::state::Op;

/// Says by its key whether a row is restored.
pub type RowFilter = Arc<dyn Fn(&[u8]) -> bool + Send + Sync>;

/// A backup, and the archive files that must be replayed on top of it to restore one point.
#[derive(Debug)]
pub struct Route {
    pub manifest: Manifest,
    /// The time of the point, in nanoseconds since 1970.
    pub point_ns: i64,
    /// Reasons why the point may not be the one that the operator expects.
    pub warnings: Vec<String>,
    /// The path and the size of each archive file, in order.
    pub(super) parts: Vec<(String, u64)>,
}

fn damaged(path: &str, why: &str) -> Error {
    Error::DamagedLog(format!("{path} {why}"))
}

fn decode(path: &str, file: &[u8], keys: &Keys) -> Result<(layout::Index, Vec<Bytes>), Error> {
    layout::decode(path, file, keys).ok_or_else(|| damaged(path, "was altered or renamed"))
}

/// Removes the writes of unwanted rows from an entry. Its fencing token stays, so that later entries still apply.
fn filtered(encoded: Bytes, keeps: &RowFilter) -> Bytes {
    // An entry of Raft itself is empty, and replaying reports any other that does not decode.
    let Ok(mut entry) = Entry::decode(encoded.clone()) else { return encoded };
    let all = entry.ops.len();
    entry.ops.retain(|op| !matches!(op, Op::Put { key, .. } if !keeps(key)));
    if entry.ops.len() == all { encoded } else { entry.encode() }
}

/// Fetches archive files in order, and verifies their checksums.
fn fetch<'a>(
    store: &'a dyn Store,
    parts: Vec<&'a (String, u64)>,
) -> impl Stream<Item = Result<(&'a str, Bytes), Error>> + Unpin {
    let read = move |path: &'a str| async move {
        let file = store.get(path).await?.ok_or_else(|| damaged(path, "is missing"))?;
        layout::checked(&file).ok_or_else(|| damaged(path, "does not match its checksum"))?;
        Ok((path, file))
    };
    transfer::download(store, parts.into_iter().map(move |(path, bytes)| (*bytes, read(path.as_str()))))
}

impl Route {
    /// The total size of the backup and the archive files.
    pub fn bytes(&self) -> u64 {
        self.manifest.bytes().saturating_add(self.log_bytes())
    }

    /// The total size of the archive files.
    pub fn log_bytes(&self) -> u64 {
        self.parts.iter().fold(0, |sum, (_, bytes)| bytes.saturating_add(sum))
    }

    /// Verifies the checksum of every archive file. If `backup` is given, its keys are also used to check that no file
    /// was altered. Paths in `verified` are skipped, and the others are added to it.
    pub async fn verify(
        &self,
        store: &dyn Store,
        backup: Option<&Unlocked>,
        verified: &mut BTreeSet<String>,
    ) -> Result<(), Error> {
        let mut parts = fetch(store, self.parts.iter().filter(|(path, _)| !verified.contains(path)).collect());
        while let Some((path, file)) = parts.try_next().await? {
            backup.map(|backup| decode(path, &file, &backup.keys)).transpose()?;
            verified.insert(path.into());
        }
        Ok(())
    }

    /// Replays the archived entries up to the restore point on replicas that hold the backup's rows. It reads and
    /// checks the entries of all groups, including groups that are not among `replicas`.
    pub async fn replay(
        &self,
        store: &dyn Store,
        backup: &Unlocked,
        replicas: &mut [CopiedReplica],
        progress: Progress<'_>,
    ) -> Result<(), Error> {
        self.replay_rows(store, backup, replicas, None, progress).await
    }

    /// Like [`Route::replay`]. With a filter, it writes only the rows that this keeps.
    pub async fn replay_rows(
        &self,
        store: &dyn Store,
        backup: &Unlocked,
        replicas: &mut [CopiedReplica],
        keeps: Option<&RowFilter>,
        progress: Progress<'_>,
    ) -> Result<(), Error> {
        let Some((last, _)) = self.parts.last() else { return Ok(()) };
        let (mut reached, mut point) = (backup.header.indexes.clone(), Vec::<Position>::new());
        let (mut parts, mut done, total) = (fetch(store, self.parts.iter().collect()), 0, self.log_bytes());
        while let Some((path, file)) = parts.try_next().await? {
            let (index, entries) = decode(path, &file, &backup.keys)?;
            let mut entries = entries.into_iter();
            for run in index.runs {
                let at = reached.get_mut(run.group as usize).filter(|at| **at >= run.after);
                let at = at.ok_or_else(|| damaged(path, "does not continue the entries before it"))?;
                // Skip the entries that are already applied. A file may begin before the backup, or overlap a file that
                // another node wrote.
                let mut fresh: Vec<_> = entries.by_ref().take(run.count as usize).collect();
                fresh.drain(..(*at - run.after).min(run.count) as usize);
                *at += fresh.len() as u64;
                let Some(replica) = replicas.iter_mut().find(|replica| replica.group.0 == run.group) else { continue };
                if let Some(keeps) = keeps {
                    fresh = fresh.into_iter().map(|entry| filtered(entry, keeps)).collect();
                }
                replica.replay(fresh).map_err(|error| match error {
                    Fatal::Entry(EntryError::Newer(_)) => Error::Newer(self.manifest.name.clone()),
                    error => Error::Store(format!("cannot apply {path}: {error}")),
                })?;
            }
            (point, done) = (index.point, done + file.len() as u64);
            progress(done, total);
        }
        if !point.iter().map(|at| at.index).eq(reached) {
            return Err(damaged(last, "ends at a point for which entries are missing"));
        }
        for replica in replicas {
            let marks = replica.store.view(marks_hash).map_err(|error| Error::Store(error.to_string()))?;
            if point.get(replica.group.0 as usize).and_then(|at| at.marks).is_some_and(|expected| expected != marks) {
                return Err(damaged(last, "belongs to a different log history than the backup or earlier entries"));
            }
        }
        Ok(())
    }
}
