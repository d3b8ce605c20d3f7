//! Compaction of a pinned segment. A few old entries of an idle group can keep a segment, and all later ones, from
//! being freed. This module rewrites those entries at the tail of the log.

use super::batch::Entry;
use super::damage::{Damage, DamageKind};
use super::error::{LogError, OpenError};
use super::ledger::Extent;
use super::page::{PAYLOAD_MAX, PagePosition, WriteGroupKind};
use super::record::{self, Record};
use super::scan::{SegmentInfo, scan};
use super::writer::Log;
use super::{segment, usage};
use std::collections::BTreeMap;
use wire::ids::{Index, ReplicaId};

/// The size limit of a write group of moved entries, which keeps the buffer small.
const MOVE_BYTES_MAX: usize = 1 << 20;

/// Consecutive entries of one replica.
type Run = (ReplicaId, Vec<Entry>);

impl Log {
    /// Compacts the oldest segment. It is called when a new segment has just begun.
    ///
    /// If there are too many segments and most of their bytes are dead (no longer needed), this moves the live
    /// entries out of the oldest segment and frees it, together with the dead segments after it. At most one segment is
    /// compacted for each new segment. The log's size therefore stays bounded by its live entries, however many of them
    /// the oldest segment holds.
    pub(super) fn compact_oldest_segment(&mut self) -> Result<(), LogError> {
        let oldest = self.manifest.current.first;
        if self.manifest.current.last - oldest < self.segments_max {
            return Ok(());
        }
        let written: u64 = self.segments.values().map(|segment| segment.usage.bytes()).sum();
        if self.live_bytes() * 2 > written {
            return Ok(());
        }
        let live = self.live_entries(oldest)?;
        let segment_bytes = self.manifest.current.segment_pages as usize * PAYLOAD_MAX;
        for runs in write_groups(live, MOVE_BYTES_MAX.min(segment_bytes / 4)) {
            if !self.move_entries(&runs)? {
                return Ok(());
            }
        }
        self.free_dead_segments()
    }

    /// Estimates the size of the live entries.
    fn live_bytes(&self) -> u64 {
        let mut bytes = 0;
        for (replica, log) in &self.ledger.replicas {
            for Extent { first, last, segment } in log.extents() {
                bytes += self.segments[segment].usage.bytes_of(*replica, last - first + 1);
            }
        }
        bytes
    }

    /// Rewrites entries at the tail, in one write group. Returns false if the current segment is too full, in which case
    /// they are moved later.
    fn move_entries(&mut self, runs: &[Run]) -> Result<bool, LogError> {
        record::begin(&mut self.buffer);
        runs.iter().for_each(|(replica, entries)| record::put_moved(&mut self.buffer, *replica, entries));
        if self.tail.page as usize + self.buffer.pages() >= self.manifest.current.segment_pages as usize {
            return Ok(false);
        }
        self.append_write_group(WriteGroupKind::Batch)?;
        let number = self.manifest.current.last;
        for (replica, entries) in runs {
            if let Some(log) = self.ledger.replicas.get_mut(replica)
                && let Err(what) = log.moved(entries, number)
            {
                // These entries were selected from this same ledger.
                unreachable!("{replica}: {what}");
            }
            self.count_entries(*replica, entries);
            self.counters.entries_moved += entries.len() as u64;
        }
        Ok(true)
    }

    /// Reads the live entries of a segment back from disk.
    fn live_entries(&mut self, number: u64) -> Result<BTreeMap<(ReplicaId, Index), Entry>, LogError> {
        let damage = |page, found| {
            let place = PagePosition { segment: number, page };
            Box::new(Damage { place, found, whole: BTreeMap::new(), behind: BTreeMap::new() })
        };
        let loaded = match segment::load(&*self.disk, number, self.manifest.current.segment_pages) {
            Ok(Some(loaded)) => loaded,
            Ok(None) => return self.damaged(damage(0, DamageKind::Missing)),
            Err(OpenError::Io { doing, source }) => return self.fatal(doing, Err(source)),
            Err(_) => return self.damaged(damage(0, DamageKind::Missing)),
        };
        let info = SegmentInfo { log: self.manifest.current.log, segment: number, newest: false };
        let mut found: BTreeMap<(ReplicaId, Index), Entry> = BTreeMap::new();
        let ledger = &self.ledger;
        let read = scan(&loaded.bytes, info, self.segments[&number].first_write_group, |write_group| {
            if write_group.kind != WriteGroupKind::Batch {
                return Ok(());
            }
            for record in record::read(write_group.payload).unwrap_or_default() {
                let (replica, entries) = match record {
                    Record::Append(append) => (append.replica, append.entries),
                    Record::Moved(replica, entries) => (replica, entries),
                    Record::Replica(..) => continue,
                };
                let Some(log) = ledger.replicas.get(&replica) else { continue };
                let is_live = |index: u64| {
                    let contains_index =
                        |extent: &Extent| extent.segment == number && (extent.first..=extent.last).contains(&index);
                    log.extents().iter().any(contains_index)
                };
                // If an index was written twice in one segment, the later entry is the live one.
                let live = entries.into_iter().filter(|entry| is_live(entry.index.0));
                found.extend(live.map(|entry| ((replica, entry.index), entry)));
            }
            Ok(())
        });
        if read.is_err() || found.len() as u64 != self.ledger.live_in(number) {
            return self.damaged(damage(0, DamageKind::Contradiction("live entries cannot be read back".to_owned())));
        }
        Ok(found)
    }

    fn damaged<T>(&mut self, damage: Box<Damage>) -> Result<T, LogError> {
        self.dead = Some("read an old segment");
        Err(LogError::Damaged(damage))
    }
}

/// Divides entries into write groups of at most `bytes_max`, or of one larger entry. Each write group takes a page and a
/// sync, so it holds as many runs as fit.
fn write_groups(entries: BTreeMap<(ReplicaId, Index), Entry>, bytes_max: usize) -> Vec<Vec<Run>> {
    let (mut groups, mut runs, mut bytes) = (Vec::new(), Vec::<Run>::new(), 0);
    for ((replica, index), entry) in entries {
        if !runs.is_empty() && bytes + usage::size(&entry) > bytes_max {
            groups.push(std::mem::take(&mut runs));
            bytes = 0;
        }
        bytes += usage::size(&entry);
        match runs.last_mut() {
            Some((of, run)) if *of == replica && run.last().is_some_and(|last| last.index.0 + 1 == index.0) => {
                run.push(entry);
            }
            _ => runs.push((replica, vec![entry])),
        }
    }
    groups.extend((!runs.is_empty()).then_some(runs));
    groups
}

const _: () = assert!(MOVE_BYTES_MAX > PAYLOAD_MAX);
