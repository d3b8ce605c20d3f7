//! Counts all of an account's requests by the minute, because the log itself favours those that failed.

use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Each doubling of a duration has four buckets.
const BUCKETS: usize = 4 * 30;

/// The requests that ended in one minute.
#[derive(Clone, Serialize, Deserialize)]
pub struct Minute {
    /// The number of minutes since 1970.
    pub number: i64,
    pub calls: u64,
    pub refused: u64,
    pub failed: u64,
    durations: Vec<u32>,
}

impl Minute {
    /// How many minutes are kept.
    pub const KEPT: i64 = 60;
    pub(super) const BYTES: usize = size_of::<Minute>() + BUCKETS * size_of::<u32>();

    pub fn new(number: i64) -> Minute {
        Minute { number, calls: 0, refused: 0, failed: 0, durations: vec![0; BUCKETS] }
    }

    pub(super) fn count(&mut self, code: u16, took: Duration) {
        self.calls += 1;
        self.refused += u64::from((400..500).contains(&code));
        self.failed += u64::from(code >= 500);
        let us = (took.as_micros() as u64).clamp(4, u32::MAX.into());
        let shift = us.ilog2() - 2;
        let bucket = &mut self.durations[4 * shift as usize + (us >> shift) as usize - 4];
        *bucket = bucket.saturating_add(1);
    }

    /// Adds the counts of another node.
    pub fn add(&mut self, other: &Minute) {
        self.calls += other.calls;
        self.refused += other.refused;
        self.failed += other.failed;
        self.durations.iter_mut().zip(&other.durations).for_each(|(own, more)| *own = own.saturating_add(*more));
    }

    /// Returns a percentile of the durations in microseconds. It is off by at most an eighth.
    pub fn percentile_us(&self, percent: u64) -> u64 {
        let mut counted = 0;
        let bucket = self.durations.iter().position(|count| {
            counted += u64::from(*count);
            100 * counted >= percent * self.calls
        });
        bucket.map_or(0, |bucket| ((9 + 2 * (bucket as u64 % 4)) << (bucket / 4)) / 2)
    }
}
