//! Segment rotation: starting the next segment and freeing those that have no live entries.

use super::error::LogError;
use super::page::{PAYLOAD_MAX, WriteGroupKind};
use super::record;
use super::replay::Segment;
use super::segment;
use super::writer::{Log, Tail, WriteTarget};

impl Log {
    /// Ensures that `pages` pages and an end marker fit after the tail. This may start a new segment, which overwrites
    /// [`Log::buffer`], so callers must keep their encoded data elsewhere.
    pub(super) fn make_room(&mut self, pages: usize) -> Result<WriteTarget, LogError> {
        let all = self.manifest.current.segment_pages as usize;
        if !self.tail.sealed && self.tail.page as usize + pages < all {
            return Ok(WriteTarget::InSameSegment);
        }
        self.put_checkpoint();
        let checkpoint = self.buffer.pages();
        if checkpoint + pages >= all {
            let max = all.saturating_sub(checkpoint + 1) * PAYLOAD_MAX;
            return Err(LogError::TooLarge { bytes: pages * PAYLOAD_MAX, max });
        }
        self.begin_segment()?;
        self.compact_oldest_segment()?;
        let same = self.tail.page as usize + pages < all;
        // Moving entries may have filled the new segment. In that case start another one, without moving entries.
        if !same {
            self.begin_segment()?;
        }
        Ok(WriteTarget::InNewSegment)
    }

    /// Starts a new segment. The space is allocated first, because only that step can fail recoverably: nothing has
    /// been written yet, so the call can be repeated. The end marker, the file name and the manifest follow in that
    /// order, and only then may a write group be written into the new segment.
    fn begin_segment(&mut self) -> Result<(), LogError> {
        let spare = self.take_spare()?;
        if !self.tail.sealed {
            record::begin(&mut self.buffer);
            self.append_write_group(WriteGroupKind::EndMarker)?;
            self.tail.sealed = true;
        }
        let number = self.manifest.current.last + 1;
        let named = self.disk.rename(&spare.name, &segment::name(number)).and_then(|()| self.disk.sync_dir());
        self.fatal("rename a spare file to a new segment", named)?;
        self.counters.syncs += 1;
        self.manifest.current.last = number;
        let noted = self.manifest.write();
        self.fatal("add a new segment to the manifest", noted)?;
        self.tail = Tail { file: spare.file, page: 0, sealed: false, idle: true };
        self.counters.segments_begun += 1;
        self.counters.segments_recycled += u64::from(spare.recycled);
        self.begin_with_checkpoint()
    }

    /// Writes the checkpoint that starts every segment. With it, a segment depends on earlier ones only for live
    /// entries.
    pub(super) fn begin_with_checkpoint(&mut self) -> Result<(), LogError> {
        self.segments.insert(self.manifest.current.last, Segment::new(self.next_write_group));
        self.put_checkpoint();
        self.append_write_group(WriteGroupKind::Checkpoint)
    }

    fn put_checkpoint(&mut self) {
        record::begin(&mut self.buffer);
        for (replica, log) in &self.ledger.replicas {
            record::put_replica(&mut self.buffer, *replica, log);
        }
    }

    /// Frees the oldest segments, up to the first one that holds a live entry.
    pub(super) fn free_dead_segments(&mut self) -> Result<(), LogError> {
        let last = self.manifest.current.last;
        let keep = self.ledger.oldest_live().unwrap_or(last).min(last);
        let first = self.manifest.current.first;
        if keep <= first {
            return Ok(());
        }
        // The manifest must stop listing the segments before their files are removed.
        self.manifest.current.first = keep;
        self.manifest.current.first_write_group = self.segments[&keep].first_write_group;
        let noted = self.manifest.write();
        self.fatal("remove freed segments from the manifest", noted)?;
        for number in first..keep {
            self.segments.remove(&number);
            self.retire(number)?;
        }
        Ok(())
    }
}
