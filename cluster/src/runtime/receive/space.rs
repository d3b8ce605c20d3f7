//! Decides how much of the disk incoming snapshots may take. A snapshot's size is not known in advance, because the
//! sender's estimate can be wrong by any factor. Each chunk is therefore checked against the space that is left.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A measurement of the disk that holds the rows, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FreeSpace {
    pub free: u64,
    /// With less free space than this, the disk is low.
    pub low: u64,
    /// With less free space than this, the disk is full.
    pub full: u64,
}

impl FreeSpace {
    /// Returns the free space at which a snapshot that begins now must stop. That is the low level, with two exceptions.
    /// A replica without rows may go halfway from there to the full level, because its group lacks a copy. And a disk
    /// that is nearly low may give half of its free space, so that its small groups can still catch up.
    pub(super) fn floor(&self, has_rows: bool) -> u64 {
        let usual = if has_rows { self.low } else { self.low.midpoint(self.full) };
        usual.min(self.free / 2).max(self.full / 2 * 3)
    }
}

/// The disk space for incoming snapshots, shared with the disk monitor. Clones share the state.
#[derive(Clone, Debug, Default)]
pub struct SnapshotSpace(Arc<Mutex<SpaceState>>);

#[derive(Debug, Default)]
struct SpaceState {
    /// The last measurement, less the chunks that were written since.
    left: Option<FreeSpace>,
    /// The number of requests to compact deleted rows away, and the number of those that have been served.
    reclaims_requested: u64,
    reclaims_done: u64,
}

impl SnapshotSpace {
    /// Records a measurement. With `None`, snapshots are not limited.
    pub fn measured(&self, space: Option<FreeSpace>) {
        self.lock().left = space;
    }

    /// If deleted rows should be compacted away, returns the number to pass to [`SnapshotSpace::reclaimed`] afterwards.
    pub fn wanted_reclaim(&self) -> Option<u64> {
        let state = self.lock();
        (state.reclaims_requested > state.reclaims_done).then_some(state.reclaims_requested)
    }

    pub fn reclaimed(&self, number: u64) {
        self.lock().reclaims_done = number;
    }

    /// Returns how much can be written before the disk is low, if it has been measured.
    pub fn spare_bytes(&self) -> Option<u64> {
        self.left().map(|space| space.free.saturating_sub(space.low))
    }

    pub(super) fn request_reclaim(&self) {
        self.lock().reclaims_requested += 1;
    }

    pub(super) fn left(&self) -> Option<FreeSpace> {
        self.lock().left
    }

    /// Takes space for a chunk, unless less than `keep` bytes would then be free.
    pub(super) fn take(&self, bytes: u64, keep: u64) -> bool {
        let mut state = self.lock();
        let Some(left) = &mut state.left else { return true };
        let fits = left.free >= keep.saturating_add(bytes);
        if fits {
            left.free -= bytes;
        }
        fits
    }

    fn lock(&self) -> MutexGuard<'_, SpaceState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_stops_at_the_low_level_and_always_above_the_full_level() {
        for (free, has_rows, floor) in
            [(9000, true, 1000), (9000, false, 600), (1400, true, 700), (800, false, 400), (250, true, 300)]
        {
            assert_eq!(FreeSpace { free, low: 1000, full: 200 }.floor(has_rows), floor, "{free} {has_rows}");
        }
    }
}
