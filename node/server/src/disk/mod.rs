//! Monitors the free space on the disks of the data directory, and stops the node if that directory is deleted.
//!
//! A full disk must never prevent its own clean-up. Writes that only add data are refused while there is still space
//! for deletes, and a ballast file is kept for when that space is gone too.

mod ballast;
mod deletion;
mod limits;

use ballast::Ballast;
use cluster::exclusions::{Exclusion, Exclusions};
use cluster::runtime::threads::Running;
use cluster::runtime::{DiskLevel, DiskPressure, Fatal, OnFatal, SnapshotSpace};
use deletion::Watched;
use limits::Limits;
use rustix::fs::statvfs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use storage::state::{Engine, Stats};

/// The interval between checks. The data that can be written in one interval must fit into the space that is left when
/// the disk counts as full.
const EVERY: Duration = Duration::from_millis(100);
/// How many checks pass between two compactions of deleted rows while the disk is full.
const RECLAIM_EVERY: u32 = 30;
/// How many checks pass before the engine is asked again whether it has garbage to collect.
const COLLECT_EVERY: u64 = 20;
/// The directories of the two engines, which may be separate mounts.
const PARTS: [&str; 2] = [LOG, STATE];
const LOG: &str = "log";
const STATE: &str = "state";

/// Deletes the ballast if the disk is full. Call it before opening the data directory, because opening writes to it.
pub fn make_way(data: &Path) {
    let Ok(disk) = Disk::of(data) else { return };
    if disk.free >= Limits::of(disk.bytes, None).full {
        return;
    }
    // Also delete the state engine's own ballast, because the directory is written to before that engine opens and
    // recreates it.
    for ballast in [Ballast::of(data, 0), Ballast::of(&data.join(STATE), 0)].into_iter().filter(Ballast::is_there) {
        match ballast.give_back() {
            Ok(()) => tracing::warn!(free = disk.free, "the disk is full, so the ballast file was deleted"),
            Err(error) => tracing::error!(%error, "the disk is full, and the ballast file cannot be deleted"),
        }
    }
}

/// Returns how many bytes this process may still write to the disk that holds `folder`.
pub fn free(folder: &Path) -> io::Result<u64> {
    Ok(Disk::of(folder)?.free)
}

/// Monitors the disk until it is dropped. After that, this module no longer holds the engine.
pub struct Watch {
    stop: Option<Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Drop for Watch {
    fn drop(&mut self) {
        drop(self.stop.take());
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// Starts monitoring the disk. The first check is complete when this returns.
pub fn watch(
    data: &Path,
    ballast: Option<u64>,
    engine: Arc<dyn Engine>,
    running: &Running,
    on_fatal: OnFatal,
) -> io::Result<Watch> {
    let mut monitor = Monitor {
        data: data.into(),
        ballast,
        engine,
        room: running.room.clone(),
        yields: running.yields.clone(),
        snapshots: running.receiver.space(),
        reclaiming: Arc::default(),
        looks: 0,
        all_looks: 0,
    };
    monitor.look();
    // Only the log is watched, because it alone makes a write durable.
    let log = Watched::open(data.join(LOG));
    let (stop, stopped) = channel();
    let thread = thread::Builder::new().name("room".into()).spawn(move || {
        while stopped.recv_timeout(EVERY) == Err(RecvTimeoutError::Timeout) {
            if let Some(log) = log.as_ref().filter(|log| log.is_gone()) {
                return on_fatal(Fatal::Deleted(log.path.clone()));
            }
            monitor.look();
        }
    })?;
    Ok(Watch { stop: Some(stop), thread: Some(thread) })
}

struct Monitor {
    data: PathBuf,
    /// The ballast's size, if the operator has set one.
    ballast: Option<u64>,
    engine: Arc<dyn Engine>,
    room: DiskPressure,
    yields: Exclusions,
    snapshots: SnapshotSpace,
    reclaiming: Arc<AtomicBool>,
    /// The number of checks since the disk became full.
    looks: u32,
    all_looks: u64,
}

impl Monitor {
    fn look(&mut self) {
        let home = match Disk::of(&self.data) {
            Ok(home) => home,
            Err(error) => return tracing::warn!(%error, "cannot read the disk's free space"),
        };
        let before = self.room.level();
        let limits = Limits::of(home.bytes, self.ballast);
        let ballast = Ballast::of(&self.data, limits.ballast);
        self.trim(&limits, &ballast, home.free);
        // Read the free space again, because the ballast may have just been created or deleted.
        let home = Disk::of(&self.data).unwrap_or(home);
        let (mut level, mut free) = (limits.level(before, home.free, ballast.missing()), home.free);
        let mut for_rows = limits.space(home.free.saturating_sub(ballast.missing()));
        for part in PARTS {
            let Ok(disk) = Disk::of(&self.data.join(part)) else { continue };
            if disk.id != home.id {
                let limits = Limits::of(disk.bytes, Some(0));
                level = level.max(limits.level(before, disk.free, 0));
                free = free.min(disk.free);
                if part == STATE {
                    for_rows = limits.space(disk.free);
                }
            }
        }
        self.room.found(level, free);
        self.snapshots.measured(Some(for_rows));
        if level != before {
            say(before, level, free, &self.data);
        }
        self.yields.set(Exclusion::Full, level >= DiskLevel::Full);
        self.looks = if level >= DiskLevel::Full { self.looks + 1 } else { 0 };
        self.all_looks += 1;
        if let Some(number) = self.snapshots.wanted_reclaim() {
            self.reclaim_for_snapshots(number);
        } else if self.looks % RECLAIM_EVERY == 1 {
            self.reclaim(move |engine| engine.reclaim(free));
        } else if self.looks == 0 && self.all_looks.is_multiple_of(COLLECT_EVERY) && self.engine.is_collection_due(free)
        {
            self.reclaim(move |engine| engine.collect_garbage(free));
        }
    }

    /// Deletes the ballast when the disk has no space left, and creates it once there is enough.
    fn trim(&self, limits: &Limits, ballast: &Ballast, free: u64) {
        let missing = ballast.missing();
        if limits.is_end(free) && ballast.is_there() {
            match ballast.give_back() {
                Ok(()) => tracing::warn!(
                    free,
                    "the disk has no space left, so the ballast file was deleted to make space for deletes"
                ),
                Err(error) => {
                    tracing::error!(%error, "the disk has no space left, and the ballast file cannot be deleted")
                }
            }
        } else if missing > 0 && limits.has_room_for_ballast(free, missing) {
            match ballast.make() {
                Ok(()) => tracing::debug!(
                    bytes = limits.ballast,
                    "created the ballast file, which reserves space for deletes"
                ),
                Err(error) => tracing::debug!(%error, "cannot create the ballast file"),
            }
        }
    }

    /// Frees the space of abandoned snapshots and deleted replicas. That makes room to compact the other deleted rows.
    fn reclaim_for_snapshots(&self, number: u64) {
        let (state, snapshots) = (self.data.join(STATE), self.snapshots.clone());
        self.reclaim(move |engine| {
            if let Err(error) = storage::replica::reclaim_unused(engine) {
                tracing::warn!(%error, "cannot free the space of deleted replicas");
            }
            engine.reclaim(free(&state).unwrap_or(0));
            snapshots.reclaimed(number);
        });
    }

    /// Compacts deleted rows, which take space until then. It runs on its own thread, because it can take long.
    fn reclaim(&self, compact: impl FnOnce(&dyn Engine) + Send + 'static) {
        if self.reclaiming.swap(true, Ordering::Relaxed) {
            return;
        }
        let (engine, reclaiming) = (self.engine.clone(), self.reclaiming.clone());
        let run = move || {
            let before: Stats = engine.stats();
            compact(&*engine);
            tracing::debug!(?before, after = ?engine.stats(), "deleted rows were compacted away");
            reclaiming.store(false, Ordering::Relaxed);
        };
        if let Err(error) = thread::Builder::new().name("reclaim".into()).spawn(run) {
            self.reclaiming.store(false, Ordering::Relaxed);
            tracing::warn!(%error, "cannot compact deleted rows");
        }
    }
}

fn say(before: DiskLevel, level: DiskLevel, free: u64, data: &Path) {
    let data = data.display();
    match level {
        DiskLevel::Fine => tracing::info!(free, %data, "the disk has enough free space again"),
        DiskLevel::Low if before > DiskLevel::Low => {
            tracing::warn!(free, %data, "the disk accepts writes again, but is still nearly full")
        }
        DiskLevel::Low => {
            tracing::warn!(free, %data, "the disk is nearly full, so end users cannot write; delete data or add a node")
        }
        DiskLevel::Full => tracing::error!(
            free,
            %data,
            "the disk is full, so only reads and deletes are accepted; delete data or add a node"
        ),
        DiskLevel::Spent => {
            tracing::error!(free, %data, "the disk has no space left; delete other files on it or enlarge it")
        }
    }
}

/// The file system that holds a directory.
#[derive(Clone, Copy, Debug)]
struct Disk {
    id: u64,
    bytes: u64,
    /// The bytes that are free for this process, which excludes the space reserved for root.
    free: u64,
}

impl Disk {
    fn of(folder: &Path) -> io::Result<Disk> {
        use std::os::unix::fs::MetadataExt;
        let disk = statvfs(folder)?;
        let id = std::fs::metadata(folder)?.dev();
        Ok(Disk { id, bytes: disk.f_blocks * disk.f_frsize, free: disk.f_bavail * disk.f_frsize })
    }
}
