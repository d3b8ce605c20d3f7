//! Detects a slow log disk. A node with a slow disk still sends heartbeats, so Raft does not replace its leaders, and
//! they would answer late until they transfer leadership themselves.

use crate::consensus::BatchId;
use std::collections::VecDeque;
use std::time::Duration;

/// An fsync that takes longer is slow.
const SLOW: Duration = Duration::from_millis(500);
/// The disk counts as slow after this long with only slow fsyncs, or with one that has not finished.
const SLOW_FOR_MAX: Duration = Duration::from_secs(3);
/// A run of slow fsyncs expires after this long without writes, because an idle disk cannot show that it has recovered.
const SLOW_RUN_MAX_AGE: Duration = Duration::from_secs(10);

/// Tracks how long log batches take to reach the disk.
#[derive(Debug, Default)]
pub(super) struct SlowDiskDetector {
    in_flight: VecDeque<(BatchId, Duration)>,
    /// When the current run of slow fsyncs began, and when its latest one finished.
    slow_run: Option<(Duration, Duration)>,
}

impl SlowDiskDetector {
    /// Records that a batch was queued for an fsync.
    pub(super) fn begun(&mut self, id: BatchId, now: Duration) {
        self.in_flight.push_back((id, now));
    }

    /// Records that this batch and all earlier ones are on disk.
    pub(super) fn synced(&mut self, id: BatchId, now: Duration) {
        while let Some((_, begun)) = self.in_flight.pop_front_if(|(first, _)| *first <= id) {
            match now.saturating_sub(begun) > SLOW {
                true => self.slow_run = Some((self.slow_run.map_or(begun, |(first, _)| first), now)),
                false => self.slow_run = None,
            }
        }
    }

    /// Restarts the measurement after the process was stalled, which says nothing about the disk.
    pub(super) fn process_stalled(&mut self, now: Duration) {
        self.slow_run = None;
        self.in_flight.iter_mut().for_each(|(_, begun)| *begun = now);
    }

    /// Whether the disk is too slow for this node to lead.
    pub(super) fn is_slow(&self, now: Duration) -> bool {
        let stuck = self.in_flight.front().map(|(_, begun)| *begun).filter(|begun| now.saturating_sub(*begun) > SLOW);
        let slow_run =
            self.slow_run.filter(|(_, last)| stuck.is_some() || now.saturating_sub(*last) <= SLOW_RUN_MAX_AGE);
        let since = slow_run.map(|(first, _)| first).or(stuck);
        since.is_some_and(|since| now.saturating_sub(since) > SLOW_FOR_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn the_disk_is_slow_after_three_seconds_of_slow_writes_but_not_after_one_write() {
        let mut slow_disk_detector = SlowDiskDetector::default();
        for n in 0..6 {
            let at = ms(n * 600);
            slow_disk_detector.begun(BatchId(n), at);
            slow_disk_detector.synced(BatchId(n), at + ms(590));
            assert_eq!(slow_disk_detector.is_slow(at + ms(590)), n == 5, "after {n}");
        }
        slow_disk_detector.begun(BatchId(6), ms(4000));
        slow_disk_detector.synced(BatchId(6), ms(4100));
        assert!(!slow_disk_detector.is_slow(ms(4100)), "after one fast fsync the disk no longer counts as slow");
    }

    /// Found by seeds 2386 and 2688 of the cluster simulation, in which one slow write was followed by no further
    /// writes.
    #[test]
    fn an_idle_disk_does_not_count_as_slow_forever() {
        let mut slow_disk_detector = SlowDiskDetector::default();
        slow_disk_detector.begun(BatchId(1), ms(0));
        slow_disk_detector.synced(BatchId(1), ms(900));
        assert!(slow_disk_detector.is_slow(ms(10_900)) && !slow_disk_detector.is_slow(ms(10_901)));
    }

    #[test]
    fn a_stalled_process_is_not_mistaken_for_a_slow_disk() {
        let mut slow_disk_detector = SlowDiskDetector::default();
        slow_disk_detector.begun(BatchId(1), ms(0));
        slow_disk_detector.process_stalled(ms(40_000));
        assert!(!slow_disk_detector.is_slow(ms(40_001)));
        slow_disk_detector.synced(BatchId(1), ms(40_010));
        assert!(!slow_disk_detector.is_slow(ms(50_000)));
    }

    #[test]
    fn a_write_that_never_finishes_marks_the_disk_as_slow() {
        let mut slow_disk_detector = SlowDiskDetector::default();
        slow_disk_detector.begun(BatchId(1), ms(0));
        slow_disk_detector.begun(BatchId(2), ms(900));
        assert!(!slow_disk_detector.is_slow(ms(3000)));
        assert!(slow_disk_detector.is_slow(ms(3001)));
    }
}
