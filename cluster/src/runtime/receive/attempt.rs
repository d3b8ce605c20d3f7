//! Decides when to try again to receive a snapshot that did not fit on the disk.
//!
//! Deleted rows take space until they are compacted away, so nothing is decided before that has happened. A snapshot is
//! then tried again as soon as there is clearly more room than it had. Otherwise it is tried at growing intervals,
//! because its group may have shrunk.

use wire::ids::{Index, ReplicaId};

/// The least time between the compaction and the next attempt.
const PAUSE_SECONDS_MIN: u32 = 3;
/// The first interval between attempts without more room. It doubles up to about four hours.
const RETRY_SECONDS: u32 = 60;
const DOUBLINGS_MAX: u32 = 8;

/// A group's last attempt to receive a snapshot, which ran out of space.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Attempt {
    /// The replica and its applied index. It is `None` once that replica has been deleted or has advanced.
    pub replica: Option<(ReplicaId, Index)>,
    /// The snapshot needs more space than this.
    pub took_bytes: u64,
    /// The number of attempts before this one.
    pub earlier: u32,
    /// The seconds since deleted rows were compacted away.
    pub waited_seconds: u32,
}

impl Attempt {
    /// Whether to try again, with `room_bytes` available.
    pub fn is_due(&self, room_bytes: u64) -> bool {
        let interval = RETRY_SECONDS << self.earlier.min(DOUBLINGS_MAX);
        self.has_paused() && (self.has_more_room(room_bytes) || self.waited_seconds >= interval)
    }

    /// Whether the snapshot still does not fit, although deleted rows take no more space.
    pub fn is_lasting(&self, room_bytes: u64) -> bool {
        self.has_paused() && !self.has_more_room(room_bytes)
    }

    fn has_paused(&self) -> bool {
        self.waited_seconds >= PAUSE_SECONDS_MIN
    }

    fn has_more_room(&self, room_bytes: u64) -> bool {
        room_bytes > self.took_bytes.saturating_add(self.took_bytes / 4)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_attempt_is_repeated_with_more_room_or_at_growing_intervals() {
        for (earlier, waited_seconds, room_bytes, is_due, is_lasting) in [
            (0, 2, 9000, false, false),
            (0, 3, 9000, true, false),
            (0, 3, 125, false, true),
            (0, 60, 100, true, true),
            (1, 60, 100, false, true),
            (1, 120, 100, true, true),
            (99, 15_360, 100, true, true),
        ] {
            let attempt = Attempt { replica: None, took_bytes: 100, earlier, waited_seconds };
            let found = (attempt.is_due(room_bytes), attempt.is_lasting(room_bytes));
            assert_eq!(found, (is_due, is_lasting), "{attempt:?} with {room_bytes} bytes");
        }
    }
}
