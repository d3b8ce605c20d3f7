//! The world's two clocks: the true time, and the machine's wall clock, which can jump.

use std::time::{Duration, Instant};

/// An arbitrary time in 2023, in nanoseconds.
const EPOCH_NS: i64 = 1_700_000_000_000_000_000;

pub struct Clocks {
    /// The origin of all [`Instant`]s of a run. Only the differences between them matter.
    base: Instant,
    /// The wall clock's offset from the true time.
    pub wall_off_ns: i64,
}

impl Default for Clocks {
    fn default() -> Clocks {
        Clocks { base: Instant::now(), wall_off_ns: 0 }
    }
}

impl Clocks {
    pub fn instant(&self, now_us: u64) -> Instant {
        self.base + Duration::from_micros(now_us)
    }

    pub fn wall_ns(&self, now_us: u64) -> i64 {
        EPOCH_NS + now_us as i64 * 1000 + self.wall_off_ns
    }
}
