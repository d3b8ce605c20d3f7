//! Preallocation of the next segment. A *spare* is a new or recycled file that is zeroed and synced before its use, so
//! that an append allocates no blocks and everything after the tail is zero.

use super::error::{LogError, is_full};
use super::page::PAGE;
use super::segment::{self, SpareSegment};
use super::writer::Log;
use std::io;

/// The bytes that are zeroed and synced in one step. This is small enough not to delay an append for long.
const STEP: u64 = 1 << 20;

impl Log {
    fn segment_len(&self) -> u64 {
        u64::from(self.manifest.current.segment_pages) * PAGE as u64
    }

    /// Zeroes part of the spare file before each append, so that the file is ready to become the next segment by the
    /// time the current one is half full.
    pub(super) fn prepare_spare(&mut self) -> Result<(), LogError> {
        let due = (u64::from(self.tail.page) * PAGE as u64 * 2).min(self.segment_len());
        if self.spares.blocked || self.spares.ready.as_ref().is_some_and(|spare| spare.zeroed >= due) {
            return Ok(());
        }
        match self.zero_next_part() {
            // The spare file is not needed yet, so the append continues. Preallocation is retried when the next segment
            // is started.
            Err(LogError::Full { .. }) if !self.is_dead() => {
                self.spares.blocked = true;
                Ok(())
            }
            done => done.map(|_| ()),
        }
    }

    /// Returns a fully zeroed spare, finishing the work now if necessary.
    pub(super) fn take_spare(&mut self) -> Result<SpareSegment, LogError> {
        self.spares.blocked = false;
        loop {
            if self.zero_next_part()?
                && let Some(spare) = self.spares.ready.take()
            {
                return Ok(spare);
            }
        }
    }

    /// Zeroes the next part of the spare. Returns true once all of it is zero.
    fn zero_next_part(&mut self) -> Result<bool, LogError> {
        let doing = "create the next segment";
        let len = self.segment_len();
        if self.spares.ready.is_none() {
            let opened = self.open_spare();
            self.spares.ready = Some(self.allowing_full(doing, opened)?);
        }
        let Some(spare) = &mut self.spares.ready else { return Ok(false) };
        if spare.zeroed < len {
            let to = (spare.zeroed + STEP).min(len);
            let done = spare.file.zero(spare.zeroed, to).and_then(|()| spare.file.sync());
            if done.is_ok() {
                self.counters.zeroed += to - spare.zeroed;
                self.counters.syncs += 1;
                spare.zeroed = to;
            }
            self.allowing_full(doing, done)?;
        }
        Ok(self.spares.ready.as_ref().is_some_and(|spare| spare.zeroed == len))
    }

    fn open_spare(&mut self) -> io::Result<SpareSegment> {
        if let Some(name) = self.spares.used.pop_front() {
            let file = self.disk.open(&name)?;
            // Zeroing also restores the length of a spare that a crash left too short. A file that is too long is
            // zeroed up to the segment length.
            return Ok(SpareSegment { name, file, recycled: true, zeroed: 0 });
        }
        let name = segment::spare_name(self.manifest.current.last + 1);
        let file = self.disk.create(&name)?;
        Ok(SpareSegment { name, file, recycled: false, zeroed: 0 })
    }

    /// Handles the result of preparing a spare. A full disk is not fatal here, because the log itself was not being
    /// written: the partly prepared spare is deleted. Any other error is fatal.
    fn allowing_full<T>(&mut self, doing: &'static str, result: io::Result<T>) -> Result<T, LogError> {
        match result {
            Err(source) if is_full(&source) => {
                if let Some(spare) = self.spares.ready.take() {
                    let removed = self.disk.remove(&spare.name);
                    self.fatal(doing, removed)?;
                }
                Err(LogError::Full { doing })
            }
            other => self.fatal(doing, other),
        }
    }

    /// Keeps the file of a freed segment as a spare, or deletes it if there are enough spares. The manifest must no
    /// longer list the segment.
    pub(super) fn retire(&mut self, number: u64) -> Result<(), LogError> {
        let (name, spare) = (segment::name(number), segment::spare_name(number));
        // A spare file that was prepared for this segment number but never used may still have this name. Renaming over
        // it would put the same file into the list of spares twice.
        let is_taken = self.spares.used.contains(&spare) || self.spares.ready.as_ref().is_some_and(|r| r.name == spare);
        if self.spares.used.len() < self.spares.max && !is_taken {
            let renamed = self.disk.rename(&name, &spare);
            self.fatal("recycle a segment", renamed)?;
            self.spares.used.push_back(spare);
        } else {
            let removed = self.disk.remove(&name);
            self.fatal("remove a segment", removed)?;
            self.counters.segments_removed += 1;
        }
        Ok(())
    }
}
