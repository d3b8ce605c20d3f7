//! Replay, which reads every write group of every segment, oldest first, to rebuild the log's content.

use super::batch::{Entry, ReplicaAppend};
use super::content::Content;
use super::damage::{Damage, DamageKind};
use super::error::OpenError;
use super::ledger::{Ledger, ReplicaLog};
use super::manifest::{FORMAT, Manifest};
use super::page::{PAGE, PagePosition, WriteGroupKind};
use super::record::{self, Record, Unreadable};
use super::scan::{End, ScanError, SegmentInfo, WriteGroup, salvage, scan};
use super::segment::{self, Loaded};
use super::usage::Usage;
use crate::disk::{Disk, File};
use std::collections::BTreeMap;
use wire::ids::{Index, ReplicaId};

/// A segment in use.
#[derive(Clone, Debug, Default)]
pub(super) struct Segment {
    pub first_write_group: u64,
    pub usage: Usage,
}

impl Segment {
    pub(super) fn new(first_write_group: u64) -> Segment {
        Segment { first_write_group, usage: Usage::default() }
    }
}

/// The state that a replay rebuilds from the segments.
#[derive(Debug, Default)]
pub(super) struct Replay {
    pub ledger: Ledger,
    pub contents: BTreeMap<ReplicaId, Content>,
    pub segments: BTreeMap<u64, Segment>,
    pub next_write_group: u64,
    pub end: Option<End>,
    pub tail: Option<Tail>,
}

/// The newest segment.
#[derive(Debug)]
pub(super) struct Tail {
    pub file: Box<dyn File>,
    /// The first page, the kind and the bytes of the segment's last complete write group.
    pub last_write_group: Option<(u32, WriteGroupKind, Vec<u8>)>,
}

/// Why a replay failed.
pub(super) enum ReplayError {
    Damage { damage: Box<Damage>, write_group: u64 },
    Open(OpenError),
}

impl From<OpenError> for ReplayError {
    fn from(error: OpenError) -> Self {
        ReplayError::Open(error)
    }
}

impl From<ReplayError> for OpenError {
    fn from(error: ReplayError) -> Self {
        match error {
            ReplayError::Open(error) => error,
            ReplayError::Damage { damage, .. } => match damage.found {
                DamageKind::Missing => OpenError::MissingFile(damage),
                DamageKind::Short { .. } => OpenError::ShortFile(damage),
                _ => OpenError::Damaged(damage),
            },
        }
    }
}

/// Reads every segment that the manifest lists. It writes nothing.
pub(super) fn replay(disk: &dyn Disk, manifest: &Manifest) -> Result<Replay, ReplayError> {
    let mut replay = Replay { next_write_group: manifest.first_write_group, ..Replay::default() };
    for number in manifest.first..=manifest.last {
        let mut info = SegmentInfo { log: manifest.log, segment: number, newest: number == manifest.last };
        let error = match segment::load(disk, number, manifest.segment_pages)? {
            Some(Loaded { file, bytes, short }) => {
                // A truncated file is accepted only if it still has its end marker.
                info.newest &= short.is_none();
                match (replay.segment(info, &bytes, number == manifest.first), short) {
                    (Ok((end, last)), _) => {
                        if number == manifest.last {
                            replay.end = Some(end);
                            replay.tail = Some(Tail::new(file, &bytes, last));
                        }
                        continue;
                    }
                    (Err(ScanError::Damage { page, write_group, .. }), Some(found)) => {
                        ScanError::Damage { page, write_group, found }
                    }
                    (Err(error), _) => error,
                }
            }
            None => ScanError::Damage { page: 0, write_group: replay.next_write_group, found: DamageKind::Missing },
        };
        return Err(match error {
            ScanError::Newer(version) => OpenError::NewerFormat { found: version.into(), known: FORMAT }.into(),
            ScanError::Damage { page, write_group, found } => {
                let place = PagePosition { segment: number, page };
                let behind = readable_after(disk, manifest, place);
                ReplayError::Damage {
                    damage: Box::new(Damage { place, found, whole: replay.ends(), behind }),
                    write_group,
                }
            }
        });
    }
    Ok(replay)
}

/// Returns, for each replica, the index of its last entry that is still readable at or after `place`.
fn readable_after(disk: &dyn Disk, manifest: &Manifest, place: PagePosition) -> BTreeMap<ReplicaId, Index> {
    let mut seen = BTreeMap::new();
    for number in place.segment..=manifest.last {
        let info = SegmentInfo { log: manifest.log, segment: number, newest: false };
        let from = if number == place.segment { place.page } else { 0 };
        if let Ok(Some(loaded)) = segment::load(disk, number, manifest.segment_pages) {
            salvage(&loaded.bytes, info, from, |payload| {
                for record in record::read(payload).unwrap_or_default() {
                    if let Record::Append(ReplicaAppend { replica, entries, .. }) | Record::Moved(replica, entries) =
                        record
                        && let Some(last) = entries.last()
                    {
                        let end: &mut Index = seen.entry(replica).or_default();
                        *end = (*end).max(last.index);
                    }
                }
            });
        }
    }
    seen
}

/// The first page, the number of pages and the kind of the last complete write group.
type Last = Option<(u32, u32, WriteGroupKind)>;

impl Tail {
    fn new(file: Box<dyn File>, bytes: &[u8], last: Last) -> Tail {
        let last_write_group = last.map(|(page, pages, kind)| {
            let at = page as usize * PAGE;
            (page, kind, bytes[at..at + pages as usize * PAGE].to_vec())
        });
        Tail { file, last_write_group }
    }
}

impl Replay {
    /// Returns the last index of each replica's log.
    pub(super) fn ends(&self) -> BTreeMap<ReplicaId, Index> {
        self.ledger.replicas.iter().map(|(replica, log)| (*replica, log.last())).collect()
    }

    /// Returns the replicas that lack an entry, because its segment was freed and no record moved, purged or truncated
    /// it.
    pub(super) fn with_holes(&self) -> Vec<ReplicaId> {
        let incomplete = self.contents.iter().filter(|(_, content)| content.has_holes());
        incomplete.map(|(replica, _)| *replica).collect()
    }

    fn segment(&mut self, info: SegmentInfo, bytes: &[u8], oldest: bool) -> Result<(End, Last), ScanError> {
        let mut last = None;
        self.segments.insert(info.segment, Segment::new(self.next_write_group));
        let first_write_group = self.next_write_group;
        let (end, next) = scan(bytes, info, first_write_group, |write_group| {
            self.write_group(info.segment, write_group, oldest).map_err(|refused| match refused {
                RecordError::Newer(version) => ScanError::Newer(version),
                RecordError::Contradiction(what) => ScanError::Damage {
                    page: write_group.page,
                    write_group: write_group.number,
                    found: DamageKind::Contradiction(what),
                },
            })?;
            // If the scan fails later, everything up to here is still intact.
            self.next_write_group = write_group.number + 1;
            last = Some((write_group.page, write_group.pages, write_group.kind));
            Ok(())
        })?;
        self.next_write_group = next;
        Ok((end, last))
    }

    fn write_group(&mut self, segment: u64, write_group: &WriteGroup, oldest: bool) -> Result<(), RecordError> {
        if (write_group.page == 0) != (write_group.kind == WriteGroupKind::Checkpoint) {
            return Err("a segment must have exactly one checkpoint, on its first page".to_owned().into());
        }
        match write_group.kind {
            WriteGroupKind::EndMarker | WriteGroupKind::Idle => Ok(()),
            WriteGroupKind::Checkpoint => self.checkpoint(write_group.payload, oldest),
            WriteGroupKind::Batch => {
                let records = record::read(write_group.payload)?;
                records
                    .into_iter()
                    .try_for_each(|record| self.record(record, segment).map_err(RecordError::Contradiction))
            }
        }
    }

    /// Applies a checkpoint. In the oldest segment it sets the initial state, and in later ones it must match the
    /// replayed state.
    fn checkpoint(&mut self, payload: &[u8], oldest: bool) -> Result<(), RecordError> {
        let mut checkpoint_log = BTreeMap::new();
        for record in record::read(payload)? {
            let Record::Replica(replica, log) = record else {
                return Err("a checkpoint holds a record that is not a replica's state".to_owned().into());
            };
            checkpoint_log.insert(replica, log);
        }
        if oldest {
            for (replica, log) in &checkpoint_log {
                self.contents.insert(*replica, Content::placeholders(log.start.index.0 + 1, log.last().0));
            }
            self.ledger.replicas = checkpoint_log;
            return Ok(());
        }
        let known = &self.ledger.replicas;
        let same =
            |(replica, log): (&ReplicaId, &ReplicaLog)| known.get(replica).is_some_and(|known| known.agrees(log));
        if checkpoint_log.len() != known.len() || !checkpoint_log.iter().all(same) {
            return Err("a checkpoint does not agree with the segments before it".to_owned().into());
        }
        Ok(())
    }

    fn record(&mut self, record: Record, segment: u64) -> Result<(), String> {
        match record {
            Record::Replica(..) => Err("a batch holds a checkpoint record".to_owned()),
            Record::Append(append) => {
                let staged = self.ledger.stage([&append].into_iter(), segment).map_err(|broken| broken.to_string())?;
                self.ledger.commit(staged);
                self.written(segment, append.replica, &append.entries);
                if append.destroy {
                    self.contents.remove(&append.replica);
                } else {
                    self.contents.entry(append.replica).or_default().apply(append);
                }
                Ok(())
            }
            Record::Moved(replica, entries) => {
                let unknown = || format!("a record moves entries of the unknown replica {replica}");
                let log = self.ledger.replicas.get_mut(&replica).ok_or_else(unknown)?;
                log.moved(&entries, segment)?;
                self.written(segment, replica, &entries);
                self.contents.entry(replica).or_default().fill(entries);
                Ok(())
            }
        }
    }

    fn written(&mut self, segment: u64, replica: ReplicaId, entries: &[Entry]) {
        if let Some(segment) = self.segments.get_mut(&segment) {
            segment.usage.add(replica, entries);
        }
    }
}

enum RecordError {
    Newer(u8),
    Contradiction(String),
}

impl From<String> for RecordError {
    fn from(what: String) -> Self {
        RecordError::Contradiction(what)
    }
}

impl From<Unreadable> for RecordError {
    fn from(unreadable: Unreadable) -> Self {
        match unreadable {
            Unreadable::Newer(version) => RecordError::Newer(version),
            Unreadable::Malformed(malformed) => RecordError::Contradiction(malformed.to_string()),
        }
    }
}
