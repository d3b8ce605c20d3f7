//! Detects a slow log disk. A node with a slow disk still sends heartbeats, so Raft does not replace its leaders, and
//! they would answer late until they transfer leadership themselves.
//!
//! This module finds a disk that has all but stopped, within seconds. `slow_average` finds one that is merely much slower
//! than those of its peers.

use super::fsync_times::{FsyncTimes, millis};
use super::slow_average::SlowAverage;
use crate::consensus::BatchId;
use std::collections::VecDeque;
use std::time::Duration;

/// An fsync that takes longer is slow.
const SLOW: Duration = Duration::from_millis(500);
/// The disk has stalled after this long with only slow fsyncs, or with one that has not finished.
const SLOW_FOR_MAX: Duration = Duration::from_secs(3);
/// A run of slow fsyncs expires after this long without writes, because an idle disk cannot show that it has recovered.
const SLOW_RUN_MAX_AGE: Duration = Duration::from_secs(10);
/// A disk has not stalled unless its latest fsync took this many times as long as that of its peers.
const STALL_FACTOR: u64 = 4;

/// An fsync that has finished.
#[derive(Clone, Copy, Debug)]
struct Finished {
    began: Duration,
    took: Duration,
    /// When the last of its batches was reported.
    reported: Duration,
}

/// Tracks how long the log's fsyncs take.
#[derive(Debug, Default)]
pub(super) struct SlowDiskDetector {
    in_flight: VecDeque<(BatchId, Duration)>,
    last: Option<Finished>,
    /// When the current run of slow fsyncs began, and when its latest one finished.
    slow_run: Option<(Duration, Duration)>,
    average: SlowAverage,
    /// The times of the peers.
    pub(super) baseline: FsyncTimes,
}

impl SlowDiskDetector {
    /// Records that a batch was queued for an fsync.
    pub(super) fn begun(&mut self, id: BatchId, now: Duration) {
        self.in_flight.push_back((id, now));
    }

    /// Records that one fsync has put this batch and all earlier ones on disk.
    pub(super) fn synced(&mut self, id: BatchId, now: Duration) {
        let Some((_, queued)) = self.in_flight.front().copied().filter(|(first, _)| *first <= id) else { return };
        let began = self.fsync_began().unwrap_or(queued);
        self.in_flight.retain(|(batch, _)| *batch > id);
        // The batches of one fsync can be reported in several turns, which must not count as further, fast fsyncs.
        if let Some(last) = self.last.as_mut().filter(|last| queued < last.began) {
            last.reported = now;
            return;
        }
        let took = now.saturating_sub(began);
        self.slow_run = (took > SLOW).then(|| (self.run_at(began).map_or(began, |(first, _)| first), now));
        self.last = Some(Finished { began, took, reported: now });
        self.average.record(took, now, self.baseline.average_ms);
    }

    /// Restarts the measurement after the process was stalled, which says nothing about the disk.
    pub(super) fn process_stalled(&mut self, now: Duration) {
        self.slow_run = None;
        self.in_flight.iter_mut().for_each(|(_, begun)| *begun = now);
    }

    /// Returns the times to report to the peers.
    pub(super) fn times(&self, now: Duration) -> FsyncTimes {
        let pending = self.fsync_began().map(|began| now.saturating_sub(began));
        let latest = self.last.map(|last| last.took).max(pending);
        FsyncTimes { latest_ms: latest.map(millis), average_ms: self.average.worst_ms() }
    }

    /// Whether the disk has all but stopped, while the peers' disks have not.
    pub(super) fn is_stalled(&self, now: Duration) -> bool {
        let run = match self.fsync_began().filter(|began| now.saturating_sub(*began) > SLOW) {
            Some(began) => Some((self.run_at(began).map_or(began, |(first, _)| first), now)),
            None => self.run_at(now),
        };
        run.is_some_and(|(first, last)| last.saturating_sub(first) > SLOW_FOR_MAX)
            && self.times(now).latest_ms > self.baseline.latest_ms.map(|peers| peers.saturating_mul(STALL_FACTOR))
    }

    /// Whether the disk is too slow for this node to lead.
    pub(super) fn is_slow(&self, now: Duration) -> bool {
        self.is_stalled(now) || self.average.is_slow(now)
    }

    /// Returns when the fsync in progress began. Its first batch may have waited for the previous one.
    fn fsync_began(&self) -> Option<Duration> {
        let (_, queued) = *self.in_flight.front()?;
        Some(self.last.map_or(queued, |last| queued.max(last.reported)))
    }

    /// Returns the run of slow fsyncs, unless it has expired by `time`.
    fn run_at(&self, time: Duration) -> Option<(Duration, Duration)> {
        self.slow_run.filter(|(_, last)| time.saturating_sub(*last) <= SLOW_RUN_MAX_AGE)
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
        slow_disk_detector.synced(BatchId(1), ms(3900));
        assert!(slow_disk_detector.is_slow(ms(13_900)) && !slow_disk_detector.is_slow(ms(13_901)));
    }

    #[test]
    fn idle_time_after_one_slow_write_does_not_make_the_disk_slow() {
        let mut slow_disk_detector = SlowDiskDetector::default();
        slow_disk_detector.begun(BatchId(1), ms(0));
        slow_disk_detector.synced(BatchId(1), ms(2000));
        assert!(!slow_disk_detector.is_slow(ms(5000)));
    }

    #[test]
    fn time_spent_waiting_for_the_previous_fsync_is_not_counted() {
        let mut slow_disk_detector = SlowDiskDetector::default();
        slow_disk_detector.begun(BatchId(0), ms(0));
        for n in 0..20 {
            slow_disk_detector.begun(BatchId(n + 1), ms(n * 300 + 10));
            slow_disk_detector.synced(BatchId(n), ms(n * 300 + 300));
        }
        assert_eq!(slow_disk_detector.times(ms(6000)).latest_ms, Some(300));
        assert!(!slow_disk_detector.is_slow(ms(6000)));
    }

    #[test]
    fn an_fsync_whose_batches_are_reported_in_two_turns_counts_once() {
        let mut slow_disk_detector = SlowDiskDetector::default();
        (0..3).for_each(|n| slow_disk_detector.begun(BatchId(n), ms(n)));
        for (n, at) in [(0, 2000), (1, 4000), (2, 4001)] {
            slow_disk_detector.synced(BatchId(n), ms(at));
        }
        assert!(slow_disk_detector.is_stalled(ms(4001)));
    }

    #[test]
    fn a_disk_has_stalled_only_once_it_is_far_slower_than_its_peers() {
        let baseline = FsyncTimes { latest_ms: Some(2000), average_ms: None };
        let mut slow_disk_detector = SlowDiskDetector { baseline, ..SlowDiskDetector::default() };
        slow_disk_detector.begun(BatchId(1), ms(0));
        assert!(!slow_disk_detector.is_stalled(ms(8000)) && slow_disk_detector.is_stalled(ms(8001)));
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
