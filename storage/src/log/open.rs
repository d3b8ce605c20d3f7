//! Opening a log. This checks the log's owner, finishes an interrupted truncation and replays the segments, all before
//! the first append.

use super::batch::{Entry, HardState, Start};
use super::counters::Counters;
use super::create::{ensure, has_written_pages};
use super::cut;
use super::damage::{DamageKind, damage};
use super::error::{OpenError, io_error};
use super::manifest::{self, CutReason, CutRecord, Manifest, ManifestFile};
use super::options::Options;
use super::page::{PAGE, PagePosition, WriteGroupKind};
use super::payload::PageBuffer;
use super::replay::{self, Replay, replay};
use super::scan::End;
use super::segment::{self, SpareSegments, list};
use super::writer::{Log, Tail};
use crate::disk::{Disk, Lock};
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use wire::ids::ReplicaId;

/// What a log held when it was opened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovered {
    pub replicas: BTreeMap<ReplicaId, RecoveredReplica>,
    /// The unacknowledged tail that was cut off while opening, if any. Nothing is lost, but the node should log it.
    pub torn: Option<CutRecord>,
    /// The log's last 32 truncations, oldest first. One with the reason [`CutReason::Repaired`] may have discarded
    /// acknowledged entries and votes.
    pub marks: Vec<CutRecord>,
    /// Whether this call created the log.
    pub created: bool,
}

/// The complete log of one replica.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveredReplica {
    pub start: Start,
    /// The entries from `start.index + 1` on, with consecutive indexes and non-decreasing terms.
    pub entries: Vec<Entry>,
    pub hard_state: HardState,
}

impl Log {
    /// Opens the log, or creates it if the options allow that. If it finds damage, it writes nothing.
    pub fn open(disk: Arc<dyn Disk>, options: &Options) -> Result<(Log, Recovered), OpenError> {
        let lock = take_lock(&*disk)?;
        let created = ensure(&*disk, options)?;
        let mut manifest = read_manifest(&*disk, options)?;
        cut::finish(&*disk, &mut manifest)?;
        let mut replayed = replay_and_check(&*disk, &manifest)?;
        reject_holes(&replayed, &manifest)?;
        let torn = cut_torn(&*disk, &mut manifest, &mut replayed)?;
        let contents = std::mem::take(&mut replayed.contents);
        let log = Log::start(disk, lock, options, manifest, replayed)?;
        let mut recovered = Recovered { torn, marks: log.marks().to_vec(), created, ..Recovered::default() };
        for (replica, content) in contents {
            let Some(known) = log.ledger.replicas.get(&replica) else { continue };
            let (start, hard_state, entries) = (known.start, known.hard, content.into_entries());
            recovered.replicas.insert(replica, RecoveredReplica { start, entries, hard_state });
        }
        Ok((log, recovered))
    }

    /// Builds a log that is ready for appends from the result of a replay.
    pub(super) fn start(
        disk: Arc<dyn Disk>,
        lock: Lock,
        options: &Options,
        mut manifest: ManifestFile,
        replayed: Replay,
    ) -> Result<Log, OpenError> {
        let Replay { ledger, segments, next_write_group, end, tail, .. } = replayed;
        let Some(tail) = tail else { return Err(missing(manifest.current.last).into()) };
        sync_recovered_data(&*disk, &mut manifest, &tail)?;
        let spares = remove_leftovers(&*disk, options, &manifest)?;
        let (page, sealed) = match end {
            Some(End::Open { page } | End::Torn { page }) => (page, false),
            Some(End::Closed) | None => (manifest.current.segment_pages, true),
        };
        let idle = tail.last_write_group.is_none_or(|(_, kind, _)| kind != WriteGroupKind::Batch);
        let mut log = Log {
            disk,
            _lock: lock,
            manifest,
            ledger,
            segments,
            tail: Tail { file: tail.file, page, sealed, idle },
            next_write_group,
            buffer: PageBuffer::default(),
            spares,
            segments_max: options.segments_max,
            counters: Counters::default(),
            dead: None,
        };
        if page == 0 {
            log.begin_with_checkpoint()?;
        }
        Ok(log)
    }
}

pub(super) fn take_lock(disk: &dyn Disk) -> Result<Lock, OpenError> {
    disk.lock().map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => OpenError::Locked,
        _ => io_error("lock the log directory")(error),
    })
}

/// Reads the manifest and checks that the log belongs to the cluster and node in `options`.
pub(super) fn read_manifest(disk: &dyn Disk, options: &Options) -> Result<ManifestFile, OpenError> {
    let file = ManifestFile::open(disk)?.map_err(|bad| {
        let found = DamageKind::Manifest(bad.0);
        OpenError::Damaged(damage(PagePosition { segment: 0, page: 0 }, found))
    })?;
    let Manifest { cluster, node, .. } = file.current;
    if cluster != options.cluster {
        return Err(OpenError::WrongCluster { found: cluster, expected: options.cluster });
    }
    if node != options.node {
        return Err(OpenError::WrongNode { found: node, expected: options.node });
    }
    Ok(file)
}

/// Replays the log, and checks for segments that are missing from the manifest.
pub(super) fn replay_and_check(disk: &dyn Disk, manifest: &ManifestFile) -> Result<Replay, replay::ReplayError> {
    let replayed = replay(disk, &manifest.current)?;
    for name in list(disk)? {
        // A segment file gets its name before the manifest lists it, and is written only afterwards. Until then it is
        // all zeros.
        if let Some(number) = segment::number(&name).filter(|&number| number > manifest.current.last)
            && has_written_pages(disk, &manifest.current, number)?
        {
            let found = DamageKind::Manifest(format!("it omits the segments after {}", manifest.current.last));
            let mut damage = damage(PagePosition { segment: number, page: 0 }, found);
            damage.whole = replayed.ends();
            return Err(replay::ReplayError::Damage { damage, write_group: replayed.next_write_group });
        }
    }
    Ok(replayed)
}

fn reject_holes(replayed: &Replay, manifest: &ManifestFile) -> Result<(), OpenError> {
    let incomplete = replayed.with_holes();
    if incomplete.is_empty() {
        return Ok(());
    }
    let names: Vec<String> = incomplete.iter().take(12).map(ReplicaId::to_string).collect();
    let what = format!("entries of {} are missing from all segments", names.join(", "));
    let mut damage = damage(PagePosition { segment: manifest.current.first, page: 0 }, DamageKind::Contradiction(what));
    damage.whole = replayed.ends().into_iter().filter(|(replica, _)| !incomplete.contains(replica)).collect();
    Err(OpenError::Damaged(damage))
}

/// Truncates a torn (incompletely written) tail, after durably recording the truncation in the manifest.
fn cut_torn(
    disk: &dyn Disk,
    manifest: &mut ManifestFile,
    replayed: &mut Replay,
) -> Result<Option<CutRecord>, OpenError> {
    let Some(End::Torn { page }) = replayed.end else { return Ok(None) };
    let place = PagePosition { segment: manifest.current.last, page };
    let mark = CutRecord { why: CutReason::Torn, place, write_group: replayed.next_write_group };
    cut::cut(disk, manifest, mark)?;
    replayed.end = Some(End::Open { page });
    Ok(Some(mark))
}

/// Rewrites and syncs the data that may exist only in the page cache, before anything is built on it. Such data was
/// written just before a kill, or was dropped by a failed fsync, which leaves pages readable and clean although they
/// are not on disk. Only the last write group, the manifest and file names can be in that state.
fn sync_recovered_data(disk: &dyn Disk, manifest: &mut ManifestFile, tail: &replay::Tail) -> Result<(), OpenError> {
    let failed = || io_error("sync the recovered data");
    if let Some((page, _, bytes)) = &tail.last_write_group {
        tail.file.write_at(bytes, u64::from(*page) * PAGE as u64).map_err(failed())?;
    }
    tail.file.sync().map_err(failed())?;
    manifest.write().map_err(failed())?;
    disk.sync_dir().map_err(failed())
}

/// Removes the files that a crash left over, and collects the spare segments.
fn remove_leftovers(disk: &dyn Disk, options: &Options, manifest: &ManifestFile) -> Result<SpareSegments, OpenError> {
    let failed = || io_error("remove left-over files");
    let mut spares = SpareSegments::new(options.spares_max);
    for name in list(disk)? {
        let unnamed = |number| !(manifest.current.first..=manifest.current.last).contains(&number);
        if segment::is_spare(&name) && spares.used.len() < spares.max {
            spares.used.push_back(name);
        } else if segment::is_spare(&name) || segment::number(&name).is_some_and(unnamed) || name == manifest::DRAFT {
            disk.remove(&name).map_err(failed())?;
        }
    }
    Ok(spares)
}

fn missing(segment: u64) -> replay::ReplayError {
    replay::ReplayError::Damage {
        damage: damage(PagePosition { segment, page: 0 }, DamageKind::Missing),
        write_group: 0,
    }
}
