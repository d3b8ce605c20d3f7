//! The append path. It validates, encodes, writes and syncs a batch, and only then updates the ledger (the log's
//! in-memory index).

use super::batch::{Entry, LogBatch, ReplicaAppend};
use super::counters::Counters;
use super::error::{LogError, is_full};
use super::ledger::{Ledger, ReplicaLog};
use super::manifest::{CutRecord, ManifestFile};
use super::page::{PAGE, PAYLOAD_MAX, WriteGroupKind};
use super::payload::{Address, PageBuffer};
use super::record;
use super::replay::Segment;
use super::segment::SpareSegments;
use crate::disk::{Disk, File, Lock};
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use wire::ids::{Index, ReplicaId};

/// A node's log, open for appending. It has one owner and is used from one thread. No call returns before its work is
/// durable.
#[derive(Debug)]
pub struct Log {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) _lock: Lock,
    pub(super) manifest: ManifestFile,
    pub(super) ledger: Ledger,
    pub(super) segments: BTreeMap<u64, Segment>,
    pub(super) tail: Tail,
    pub(super) next_write_group: u64,
    pub(super) buffer: PageBuffer,
    pub(super) spares: SpareSegments,
    pub(super) segments_max: u64,
    pub(super) counters: Counters,
    pub(super) dead: Option<&'static str>,
}

/// The newest segment, and where the next write group goes.
#[derive(Debug)]
pub(super) struct Tail {
    pub file: Box<dyn File>,
    pub page: u32,
    pub sealed: bool,
    /// Whether the last write group is an idle marker or an end marker, in which case no further idle marker is needed.
    pub idle: bool,
}

impl Log {
    /// Makes one batch durable with one write and one fsync. After an error the caller must stop. The exception is
    /// [`LogError::Full`] while the log [is not dead](Log::is_dead), because then nothing was written.
    pub fn append(&mut self, batch: &LogBatch) -> Result<(), LogError> {
        self.append_all(std::slice::from_ref(batch))
    }

    /// Makes several batches durable. If together they fit into [`Log::batch_bytes_max`], they are written atomically
    /// with one write and one fsync. Otherwise they are written in order in several steps, and no batch is split.
    pub fn append_all(&mut self, batches: &[LogBatch]) -> Result<(), LogError> {
        self.check_alive()?;
        self.prepare_spare()?;
        let max = self.batch_bytes_max();
        let mut rest = batches;
        let mut written = false;
        while !rest.is_empty() {
            let mut bytes = 0;
            let fits = rest.iter().take_while(|batch| {
                bytes += batch.appends.iter().map(record::upper_bound).sum::<usize>();
                bytes <= max
            });
            // A batch that may be too large is written alone. Its real size is known only after it is encoded.
            let (write_group, later) = rest.split_at(fits.count().max(1));
            let done = self.append_batches(write_group);
            if written && done.is_err() {
                // Some of the batches are already durable, so the caller must not treat the error as if nothing was
                // written.
                self.dead.get_or_insert("finish an append that needed several writes");
            }
            done?;
            written = true;
            rest = later;
        }
        Ok(())
    }

    fn append_batches(&mut self, batches: &[LogBatch]) -> Result<(), LogError> {
        let appends = || batches.iter().flat_map(|batch| &batch.appends);
        if appends().next().is_none() {
            return Ok(());
        }
        let mut staged = self.ledger.stage(appends(), self.manifest.current.last)?;
        let mut buffer = std::mem::take(&mut self.buffer);
        record::begin(&mut buffer);
        appends().for_each(|append| record::put_append(&mut buffer, append));
        let room = self.make_room(buffer.pages());
        self.buffer = buffer;
        if room? == WriteTarget::InNewSegment {
            staged = self.ledger.stage(appends(), self.manifest.current.last)?;
        }
        self.append_write_group(WriteGroupKind::Batch)?;
        self.ledger.commit(staged);
        for append in appends() {
            self.count_entries(append.replica, &append.entries);
            self.counters.entries += append.entries.len() as u64;
        }
        self.counters.units += 1;
        self.counters.batches += batches.len() as u64;
        if appends().any(may_free_segment) {
            self.free_dead_segments()?;
        }
        Ok(())
    }

    /// Appends an empty write group after the acknowledged ones, so that the loss of the entire last batch can be
    /// detected. Call it when the queue is empty. It does nothing if there is such a marker already.
    pub fn write_idle_marker(&mut self) -> Result<(), LogError> {
        self.check_alive()?;
        if self.tail.idle {
            return Ok(());
        }
        if self.make_room(1)? == WriteTarget::InNewSegment {
            // The old segment's end marker and the new checkpoint follow the last batch, so its loss would be detected.
            return Ok(());
        }
        record::begin(&mut self.buffer);
        self.append_write_group(WriteGroupKind::Idle)
    }

    /// Returns the size limit of a batch, which is what one segment holds besides its checkpoint and its end marker. A
    /// batch's size is its entries' data and context, plus up to 32 bytes for each entry.
    pub fn batch_bytes_max(&self) -> usize {
        // The largest expected checkpoint takes 64 bytes for each replica, plus one page.
        let checkpoint = self.ledger.replicas.len() * 64 / PAYLOAD_MAX + 1;
        (self.manifest.current.segment_pages as usize).saturating_sub(checkpoint + 1) * PAYLOAD_MAX
    }

    pub fn counters(&self) -> Counters {
        Counters { syncs: self.counters.syncs + self.manifest.syncs, ..self.counters }
    }

    /// Returns whether a write or an fsync has failed. Every later call then fails, so the process must restart and
    /// open the log again.
    pub fn is_dead(&self) -> bool {
        self.dead.is_some()
    }

    /// Returns the records of the log's last 32 cuts (truncations of a torn or damaged tail), oldest first.
    pub fn marks(&self) -> &[CutRecord] {
        &self.manifest.current.marks
    }

    /// Returns the last index of a replica's log, if it has a log.
    pub fn last(&self, replica: ReplicaId) -> Option<Index> {
        self.ledger.replicas.get(&replica).map(ReplicaLog::last)
    }

    /// Returns the numbers of the segments in use.
    pub fn segments(&self) -> std::ops::RangeInclusive<u64> {
        self.manifest.current.first..=self.manifest.current.last
    }

    pub(super) fn check_alive(&self) -> Result<(), LogError> {
        match self.dead {
            Some(doing) => Err(LogError::Dead { doing }),
            None => Ok(()),
        }
    }

    /// Marks the log as dead if `result` is an error. Use it for errors that leave the state of the disk unknown.
    pub(super) fn fatal<T>(&mut self, doing: &'static str, result: io::Result<T>) -> Result<T, LogError> {
        result.map_err(|source| {
            self.dead = Some(doing);
            failed(doing, source)
        })
    }

    /// Durably writes the buffer as a write group after the tail. The caller must have called [`Log::make_room`].
    pub(super) fn append_write_group(&mut self, kind: WriteGroupKind) -> Result<(), LogError> {
        let address = Address {
            kind,
            log: self.manifest.current.log,
            segment: self.manifest.current.last,
            write_group: self.next_write_group,
            place: self.tail.page,
        };
        let pages = self.buffer.pages() as u32;
        let bytes = self.buffer.finish(address);
        let at = u64::from(self.tail.page) * PAGE as u64;
        let written = self.tail.file.write_at(bytes, at).and_then(|()| self.tail.file.sync());
        self.fatal("write the log", written)?;
        self.counters.syncs += 1;
        self.counters.bytes += u64::from(pages) * PAGE as u64;
        self.tail.page += pages;
        self.tail.idle = kind != WriteGroupKind::Batch;
        self.next_write_group += 1;
        Ok(())
    }

    pub(super) fn count_entries(&mut self, replica: ReplicaId, entries: &[Entry]) {
        if let Some(segment) = self.segments.get_mut(&self.manifest.current.last) {
            segment.usage.add(replica, entries);
        }
    }
}

/// Whether the next write group goes to the same segment as the last one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WriteTarget {
    InSameSegment,
    InNewSegment,
}

/// Returns whether an append may have left a segment without live entries.
fn may_free_segment(append: &ReplicaAppend) -> bool {
    append.purge.is_some() || append.reset.is_some() || append.destroy
}

fn failed(doing: &'static str, source: io::Error) -> LogError {
    if is_full(&source) { LogError::Full { doing } } else { LogError::Io { doing, source } }
}
