//! The production state engine: RocksDB with one column family and its own write-ahead log turned off.
//!
//! The Raft log replays whatever a crash loses (P18), so a write goes only to memory, and only [`Engine::flush`] waits
//! for the disk. With a single column family, memtables reach the disk in order, so a crash leaves a prefix of the
//! written batches.
//!
//! A failed write or flush is permanent, unless the disk was only full. RocksDB would resume by itself after some other
//! errors, but the node stops instead. Calls block on the disk, and writes stall when compaction lags far behind, so
//! never call this engine on an async thread.

mod blob_files;
#[cfg(test)]
mod blob_tests;
mod bulk;
mod error;
#[cfg(test)]
pub(in crate::state) mod fixture;
mod garbage;
mod opening;
mod options;
mod pending;
mod ranges;
mod row;
mod row_cache;
#[cfg(test)]
mod tests;
mod view;
mod write;

pub use opening::{OpenError, Presence};
pub use options::Settings;

use super::checksum::Checked;
use super::reporting::ReportingView;
use super::{Batch, Engine, Error, OnDamage, Stats, View};
use bulk::Bulk;
use error::classified;
use pending::Pending;
use rocksdb::properties;
use rocksdb::{CStrLike, DB, FlushOptions, Options, WriteOptions};
use row::Row;
use row_cache::RowCache;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock};
use std::time::{Duration, Instant, SystemTime};
use view::RocksView;

/// How long flushes are suspended after the disk was full. RocksDB checks every 5 s whether at least one write buffer
/// fits, and then resumes. It never resumes if flushes keep failing between those checks: with one flush a second, it
/// resumed in 0 of 12 trials.
const PAUSE_WHEN_FULL: Duration = Duration::from_secs(11);

/// How long a snapshot installation waits for disk space. A node that gives up must start again, which takes longer.
const SPACE_TIMEOUT: Duration = Duration::from_secs(60);
const SPACE_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// RocksDB in one directory. Dropping it flushes and closes.
pub struct Rocks {
    db: DB,
    unlogged: WriteOptions,
    bulk: Bulk,
    rows: RowCache,
    /// The buffered writes, which take precedence over RocksDB's rows. The buffer is replaced only under the write lock
    /// of `rows`.
    pending: RwLock<Arc<Pending>>,
    /// The fatal error, if there was one. Every later operation fails with it.
    dead: OnceLock<Error>,
    /// The callback for damage that reads find.
    damage: OnceLock<OnDamage>,
    /// When a flush last found the disk full, and its error.
    full: Mutex<Option<(Instant, Error)>>,
    /// When old blob files were last collected, since the database was opened.
    collected_by_age: Mutex<Option<SystemTime>>,
}

impl Rocks {
    /// Opens the engine in `folder`. If that fails, the stored rows are unchanged.
    pub fn open(folder: &Path, presence: Presence, settings: &Settings) -> Result<Rocks, OpenError> {
        opening::check(folder, presence)?;
        Ok(Rocks::open_with(folder, &options::of(settings, presence))?)
    }

    fn open_with(folder: &Path, options: &Options) -> Result<Rocks, Error> {
        let db = opening::with_ballast(folder, || {
            let db = DB::open(options, folder).map_err(classified)?;
            blob_files::check(&db)?;
            blob_files::remove_unfinished(&db);
            Ok(db)
        })?;
        let mut unlogged = WriteOptions::default();
        unlogged.disable_wal(true);
        Ok(Rocks {
            db,
            unlogged,
            bulk: Bulk::default(),
            rows: RowCache::new(),
            pending: RwLock::new(Arc::new(Pending::new())),
            dead: OnceLock::new(),
            damage: OnceLock::new(),
            full: Mutex::default(),
            collected_by_age: Mutex::default(),
        })
    }

    fn pending(&self) -> Arc<Pending> {
        self.pending.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn check_alive(&self) -> Result<(), Error> {
        self.dead.get().map_or(Ok(()), |error| Err(error.clone()))
    }

    /// Classifies an error, and remembers it if it is fatal.
    fn record_failure(&self, error: rocksdb::Error) -> Error {
        let error = classified(error);
        if error.is_fatal() {
            return self.dead.get_or_init(|| error).clone();
        }
        error
    }

    fn number(&self, property: impl CStrLike) -> u64 {
        // A property that this version of RocksDB does not know, or that is not a number, counts as zero.
        self.db.property_int_value(property).ok().flatten().unwrap_or(0)
    }
}

impl Engine for Rocks {
    fn write(&self, batch: Batch) -> Result<(), Error> {
        self.check_alive()?;
        self.write_batch(batch)
    }

    fn view(&self, read: &mut dyn FnMut(&dyn View)) {
        read(&ReportingView { view: Checked(RocksView::of(self)), callback: &self.damage });
    }

    fn flush(&self) -> Result<(), Error> {
        self.check_alive()?;
        if let Some((since, error)) = &*self.full.lock().unwrap_or_else(PoisonError::into_inner)
            && since.elapsed() < PAUSE_WHEN_FULL
        {
            return Err(error.clone());
        }
        self.write_pending()?;
        // By default this blocks until the flush is done, and also waits for a running background flush.
        let flushed = self.db.flush_opt(&FlushOptions::default()).map_err(|error| self.record_failure(error));
        let full = flushed.as_ref().err().filter(|error| !error.is_fatal());
        let full = full.map(|error| (Instant::now(), error.clone()));
        *self.full.lock().unwrap_or_else(PoisonError::into_inner) = full;
        flushed
    }

    fn flush_in_time(&self) -> Result<(), Error> {
        let started = Instant::now();
        loop {
            match self.flush() {
                Err(error) if !error.is_fatal() && started.elapsed() < SPACE_TIMEOUT => {
                    // tidy: sleep because RocksDB polls for free space on a timer and reports no result
                    std::thread::sleep(SPACE_POLL_INTERVAL);
                }
                flushed => return flushed,
            }
        }
    }

    fn stats(&self) -> Stats {
        let (write_rate, pending) = (self.number(properties::ACTUAL_DELAYED_WRITE_RATE), self.pending());
        Stats {
            rows: self.number(properties::ESTIMATE_NUM_KEYS) + pending.all().filter_map(Row::stored).count() as u64,
            live_bytes: self.table_bytes() + self.blob_bytes(),
            unflushed_bytes: self.number(properties::CUR_SIZE_ALL_MEM_TABLES) + pending.size_bytes() as u64,
            cache_bytes: self.number(properties::BLOCK_CACHE_USAGE)
                + self.number(properties::ESTIMATE_TABLE_READERS_MEM),
            level0_files: self.number(properties::num_files_at_level(0)),
            compaction_backlog_bytes: self.number(properties::ESTIMATE_PENDING_COMPACTION_BYTES),
            write_rate_limit: (write_rate > 0).then_some(write_rate),
            writes_stopped: self.number(properties::IS_WRITE_STOPPED) > 0,
            views: self.number(properties::NUM_SNAPSHOTS),
        }
    }

    fn bytes_in(&self, range: Range<&[u8]>) -> u64 {
        if range.is_empty() {
            return 0;
        }
        let in_tables: u64 = self.db.get_approximate_sizes(&[rocksdb::Range::new(range.start, range.end)]).iter().sum();
        // RocksDB does not know the size of the large values in a range, so the range gets its share of all of them.
        let share = (in_tables as f64 / self.table_bytes().max(1) as f64).min(1.0);
        in_tables + (share * self.live_blob_bytes() as f64) as u64
    }

    fn on_damage(&self, callback: OnDamage) {
        let _ = self.damage.set(callback);
    }

    fn reclaim(&self, free_bytes: u64) {
        self.reclaim_all(free_bytes);
    }

    fn reclaim_range(&self, range: Range<&[u8]>) {
        // Compacting a range without rows would only rewrite the tables at its ends.
        if self.flush().is_ok() && self.bytes_in(range.clone()) > 0 {
            self.db.compact_range(Some(range.start), Some(range.end));
        }
    }

    fn is_collection_due(&self, free_bytes: u64) -> bool {
        self.is_due(free_bytes)
    }

    fn collect_garbage(&self, free_bytes: u64) {
        self.collect(free_bytes);
    }
}

impl Drop for Rocks {
    fn drop(&mut self) {
        // Writes that fail here are lost as in a crash, and the Raft log replays them.
        let _ = self.check_alive().and_then(|()| self.write_pending());
    }
}
