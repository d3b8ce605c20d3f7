//! A machine's wall clock, and what its node knows about the clocks of the others.

use cluster::skew::{OFF_MS, Skew, SkewStatus};
use std::collections::BTreeMap;
use wire::ids::NodeId;

/// An arbitrary time in 2023.
const EPOCH_NS: i64 = 1_700_000_000_000_000_000;
pub(super) const MS_NS: i64 = 1_000_000;

/// A machine's wall clock, described by its deviation from the true time.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wall {
    pub ahead_ns: i64,
    pub drift_ppm: i64,
    /// How far the clock was set back after all clocks had been ahead by that amount. This correction does not count as
    /// clock skew.
    pub corrected_ns: i64,
    /// How long the machine has slept. Its monotonic clock, which is the time of the world, stood still meanwhile.
    pub slept_ns: i64,
}

impl Wall {
    pub fn ns(&self, now_us: u64) -> i64 {
        true_ns(now_us) + self.slept_ns - self.corrected_ns + self.ahead_ns + now_us as i64 * self.drift_ppm / 1_000
    }

    pub(super) fn is_off(&self) -> bool {
        self.ahead_ns.abs() > OFF_MS * MS_NS
    }
}

pub(super) fn true_ns(now_us: u64) -> i64 {
    EPOCH_NS + now_us as i64 * 1_000
}

/// What a node's process knows about the other nodes' clocks.
pub struct ClockComparison {
    pub standing: SkewStatus,
    /// The node's wall clock when its skew status first allowed it to serve.
    pub agreed: Option<Wall>,
    /// The node's wall clock when it last asked the other nodes for their time.
    pub(super) wall: Wall,
    pub(super) skew: Skew,
    /// The difference between the wall clock and the monotonic clock at the last comparison.
    pub(super) offset_ms: Option<i64>,
    /// The clock requests in flight, each with its target node and both local clocks when it was sent.
    pub(super) requests: BTreeMap<u64, (NodeId, i64, u64)>,
}

impl Default for ClockComparison {
    fn default() -> ClockComparison {
        ClockComparison {
            standing: SkewStatus::Unknown,
            agreed: None,
            wall: Wall::default(),
            skew: Skew::default(),
            offset_ms: None,
            requests: BTreeMap::new(),
        }
    }
}
