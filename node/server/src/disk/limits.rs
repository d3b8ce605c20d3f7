//! The thresholds of free disk space, which depend on the size of the disk. To stop counting as low or full, a disk
//! needs more free space than the threshold at which it became so. This keeps its level from flapping.

use cluster::runtime::{DiskLevel, FreeSpace};

const MIB: u64 = 1 << 20;

/// Thresholds of one disk, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Below this, the disk needs an operator's attention. It is 5 % of the disk, within 256 MiB to 8 GiB, and at most
    /// a quarter of the disk.
    pub low: u64,
    /// Below this, writes that only add data are refused. It is 1 % of the disk, within 64 MiB to 1 GiB, and at most an
    /// eighth of the disk.
    pub full: u64,
    /// The space that is reserved for deletes on a full disk. By default it is 1 % of the disk, within 64 to 256 MiB,
    /// and at most a sixteenth of the disk.
    pub ballast: u64,
}

impl Limits {
    pub fn of(disk_bytes: u64, ballast: Option<u64>) -> Limits {
        Limits {
            low: (disk_bytes / 20).clamp(256 * MIB, 8192 * MIB).min(disk_bytes / 4),
            full: (disk_bytes / 100).clamp(64 * MIB, 1024 * MIB).min(disk_bytes / 8),
            ballast: ballast.unwrap_or((disk_bytes / 100).clamp(64 * MIB, 256 * MIB).min(disk_bytes / 16)),
        }
    }

    /// Describes a disk with `free` bytes to the receiver of snapshots.
    pub fn space(&self, free: u64) -> FreeSpace {
        FreeSpace { free, low: self.low, full: self.full }
    }

    /// Returns whether so little space is free that the ballast must be deleted.
    pub fn is_end(&self, free: u64) -> bool {
        free < self.full / 4
    }

    /// Returns whether the ballast can be created and still leave enough free space for the disk to stop counting as
    /// full.
    pub fn has_room_for_ballast(&self, free: u64, missing: u64) -> bool {
        free.saturating_sub(missing) >= self.full / 2 * 3
    }

    /// Returns the level of a disk with `free` bytes whose previous level was `before`. `missing` of those bytes are
    /// needed to recreate the ballast.
    pub fn level(&self, before: DiskLevel, free: u64, missing: u64) -> DiskLevel {
        let room = free.saturating_sub(missing);
        let below = |limit: u64, level: DiskLevel, end: u64| room < if before >= level { end } else { limit };
        let is_spent = missing > 0 && free < if before == DiskLevel::Spent { self.full / 2 } else { self.full / 4 };
        if is_spent {
            DiskLevel::Spent
        } else if below(self.full, DiskLevel::Full, self.full / 2 * 3) {
            DiskLevel::Full
        } else if below(self.low, DiskLevel::Low, self.low / 4 * 5) {
            DiskLevel::Low
        } else {
            DiskLevel::Fine
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_scale_with_the_disk_size_within_bounds() {
        let of = |mib: u64| {
            let limits = Limits::of(mib * MIB, None);
            (limits.low / MIB, limits.full / MIB, limits.ballast / MIB)
        };
        assert_eq!(of(320), (80, 40, 20));
        assert_eq!(of(20_000), (1000, 200, 200));
        assert_eq!(of(4_000_000), (8192, 1024, 256));
        assert_eq!(Limits::of(320 * MIB, Some(7)).ballast, 7);
    }

    #[test]
    fn space_freed_by_the_ballast_allows_deletes_but_the_disk_stays_full() {
        let limits = Limits::of(320 * MIB, None);
        let level = |before, free: u64, missing: u64| limits.level(before, free * MIB, missing * MIB);
        assert_eq!(level(DiskLevel::Fine, 81, 0), DiskLevel::Fine);
        assert_eq!(level(DiskLevel::Fine, 79, 0), DiskLevel::Low);
        assert_eq!(level(DiskLevel::Low, 99, 0), DiskLevel::Low);
        assert_eq!(level(DiskLevel::Low, 39, 0), DiskLevel::Full);
        assert_eq!(level(DiskLevel::Full, 59, 0), DiskLevel::Full, "the disk stays full until 60 MiB are free");
        assert!(limits.is_end(9 * MIB) && !limits.is_end(10 * MIB));
        assert_eq!(level(DiskLevel::Full, 9 + 20, 20), DiskLevel::Full, "the ballast's space is not counted as free");
        assert_eq!(level(DiskLevel::Full, 70, 20), DiskLevel::Full);
        assert!(!limits.has_room_for_ballast(79 * MIB, 20 * MIB) && limits.has_room_for_ballast(80 * MIB, 20 * MIB));
        assert_eq!(level(DiskLevel::Full, 80, 20), DiskLevel::Low);
        assert_eq!(level(DiskLevel::Full, 9, 20), DiskLevel::Spent);
        assert_eq!(level(DiskLevel::Spent, 19, 20), DiskLevel::Spent);
        assert_eq!(level(DiskLevel::Spent, 20, 20), DiskLevel::Full);
        assert_eq!(level(DiskLevel::Full, 9, 0), DiskLevel::Full, "the ballast can still be deleted to free space");
    }
}
