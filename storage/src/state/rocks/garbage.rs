//! Frees the disk space of deleted and overwritten rows.
//!
//! RocksDB deletes a blob file once all of its values are garbage. To empty the others, it can move the live values out
//! of the oldest files during compactions. If that is always on, every compaction does it whether or not those files
//! hold garbage, and the bytes written for each new value grow with the size of the database. So it is switched on only
//! for the compactions that this module starts.

use super::Rocks;
use super::blob_files::{self, BlobFile};
use crate::state::Engine;
use rocksdb::{BottommostLevelCompaction, CompactOptions, properties};
use std::sync::PoisonError;
use std::time::{Duration, SystemTime};

/// The approximate maximum size that one compaction of tables rewrites.
const COMPACTED_AT_A_TIME: u64 = 512 << 20;
/// How many bytes of live values one step of a garbage collection moves. Other compactions wait for the step.
const STEP_BYTES: u64 = 128 << 20;
/// Less garbage than this is not worth a collection.
const GARBAGE_BYTES_MIN: u64 = 8 << 20;
/// Every flush of a large value adds a blob file, however small. Blob files are merged when there are more than this
/// many, plus one for every [`BYTES_PER_FILE`] of the state.
pub(super) const SPARE_FILES: u64 = if cfg!(test) { 64 } else { 1024 };
const BYTES_PER_FILE: u64 = 2 << 20;
/// While there is any garbage, blob files older than this are rewritten, so that erased values do not stay on the disk
/// for ever. RocksDB compacts deletes in tables after the same time.
pub(super) const AGE_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// The minimum time between two garbage collections that are triggered by file age. Each one rewrites all tables,
/// however few blob files it empties, so it also includes the files that would reach [`AGE_MAX`] within this time.
pub(super) const AGE_INTERVAL: Duration = Duration::from_secs(7 * 24 * 3600);

impl Rocks {
    pub(super) fn table_bytes(&self) -> u64 {
        self.number(properties::LIVE_SST_FILES_SIZE)
    }

    /// Returns the size of the blob files, including their garbage.
    pub(super) fn blob_bytes(&self) -> u64 {
        self.number("rocksdb.live-blob-file-size")
    }

    pub(super) fn garbage_bytes(&self) -> u64 {
        self.number("rocksdb.live-blob-file-garbage-size")
    }

    pub(super) fn live_blob_bytes(&self) -> u64 {
        self.blob_bytes().saturating_sub(self.garbage_bytes())
    }

    /// Frees as much space as possible, however much I/O that takes. `free_bytes` is the free space on the disk.
    /// Compaction is skipped if that is too little to run it safely.
    pub(super) fn reclaim_all(&self, free_bytes: u64) {
        blob_files::remove_unfinished(&self.db);
        // The data that a compaction is rewriting is on the disk twice. If the disk filled up meanwhile, all writes
        // would stop.
        let in_tables = self.number(properties::ESTIMATE_LIVE_DATA_SIZE).saturating_sub(self.live_blob_bytes());
        if free_bytes / 2 <= in_tables.min(COMPACTED_AT_A_TIME) || self.flush().is_err() {
            return;
        }
        // This compaction moves no large values. It only determines which of them are garbage.
        self.db.compact_range(None::<&[u8]>, None::<&[u8]>);
        if let Some(last) = self.blob_files().iter().rfind(|file| file.garbage_bytes > 0) {
            self.rewrite_through(last.number, free_bytes);
        }
    }

    pub(super) fn is_due(&self, free_bytes: u64) -> bool {
        self.due_by_size(free_bytes).or_else(|| self.due_by_age()).is_some()
    }

    /// Runs a garbage collection if one is due.
    pub(super) fn collect(&self, free_bytes: u64) {
        if let Some(last) = self.due_by_size(free_bytes) {
            self.rewrite_through(last, free_bytes);
        } else if let Some(last) = self.due_by_age() {
            let started = SystemTime::now();
            self.rewrite_through(last, free_bytes);
            if self.blob_files().first().is_none_or(|oldest| oldest.number > last) {
                *self.collected_by_age.lock().unwrap_or_else(PoisonError::into_inner) = Some(started);
            }
        }
    }

    /// Returns the newest blob file to rewrite if there are too many files or too much garbage.
    fn due_by_size(&self, free_bytes: u64) -> Option<u64> {
        let files_max = SPARE_FILES + (self.table_bytes() + self.blob_bytes()) / BYTES_PER_FILE;
        if self.number("rocksdb.num-blob-files") > files_max {
            return self.blob_files().last().map(|file| file.number);
        }
        let garbage = self.garbage_bytes();
        // A collection may rewrite all tables and all live values. So if the disk has space, wait until there is about
        // as much garbage as there is data to rewrite.
        let tolerated = self.live_blob_bytes().max(self.table_bytes()).min(free_bytes).max(GARBAGE_BYTES_MIN);
        if garbage < tolerated {
            return None;
        }
        // Select the oldest files that together hold half of the garbage. This gives the values in newer files time to
        // become garbage.
        let mut sum = 0;
        let reaches_half = |file: &BlobFile| {
            sum += file.garbage_bytes;
            sum >= garbage / 2
        };
        self.blob_files().into_iter().find(reaches_half).map(|file| file.number)
    }

    /// Returns the newest blob file to rewrite if the oldest has outlived [`AGE_MAX`].
    fn due_by_age(&self) -> Option<u64> {
        // Remember the last collection in case the file system's clock is behind the node's. Otherwise the files'
        // modification times would be enough to enforce `AGE_INTERVAL`.
        let collected = *self.collected_by_age.lock().unwrap_or_else(PoisonError::into_inner);
        if self.garbage_bytes() == 0 || collected.is_some_and(|at| at.elapsed().is_ok_and(|ago| ago < AGE_INTERVAL)) {
            return None;
        }
        // Skip files whose modification time is in the future, so that they do not delay the collection of newer files.
        let age = |number: &u64| blob_files::path(&self.db, *number).metadata().ok()?.modified().ok()?.elapsed().ok();
        let mut numbers = blob_files::on_disk(&self.db);
        numbers.sort_unstable();
        if numbers.iter().find_map(age)? <= AGE_MAX {
            return None;
        }
        numbers.into_iter().rfind(|number| age(number).is_some_and(|age| age > AGE_MAX - AGE_INTERVAL))
    }

    /// Moves the live values out of all blob files up to number `last`, in steps that fit into half of `free_bytes`.
    fn rewrite_through(&self, last: u64, free_bytes: u64) {
        // Each step also rewrites the tables. To make that worthwhile, a step moves at least as many bytes as the
        // tables hold.
        let step_bytes = STEP_BYTES.max(self.table_bytes()).min(free_bytes / 2);
        if free_bytes / 2 <= self.table_bytes().min(COMPACTED_AT_A_TIME) {
            return;
        }
        let mut oldest_before = None;
        loop {
            let (files, mut moved) = (self.blob_files(), 0);
            let fits = |file: &&BlobFile| {
                moved += file.bytes.saturating_sub(file.garbage_bytes);
                file.number <= last && moved <= step_bytes
            };
            let (count, oldest) = (files.iter().take_while(fits).count(), files.first().map(|file| file.number));
            // If the oldest file is still there, the step before has failed.
            if count == 0 || oldest == oldest_before {
                return;
            }
            oldest_before = oldest;
            // RocksDB expects a fraction of the files and rounds the resulting count down, so add half a file.
            self.rewrite_oldest(((count as f64 + 0.5) / files.len() as f64).min(1.0));
        }
    }

    fn rewrite_oldest(&self, share: f64) {
        const ENABLE_GC: &str = "enable_blob_garbage_collection";
        let share = share.to_string();
        if self.db.set_options(&[(ENABLE_GC, "true"), ("blob_garbage_collection_age_cutoff", &share)]).is_ok() {
            let mut options = CompactOptions::default();
            options.set_bottommost_level_compaction(BottommostLevelCompaction::ForceOptimized);
            self.db.compact_range_opt(None::<&[u8]>, None::<&[u8]>, &options);
        }
        // An option takes effect even if RocksDB then fails to record it in its options file.
        let _ = self.db.set_options(&[(ENABLE_GC, "false")]);
    }

    fn blob_files(&self) -> Vec<BlobFile> {
        // The list was read successfully when the database was opened, so an error is not expected.
        blob_files::live(&self.db).unwrap_or_default()
    }
}
