//! Detects a disk whose fsyncs take much longer on average than those of its peers.
//!
//! The fsyncs are averaged in *periods*. A disk is slow if its best recent period is far worse than its peers' worst, so
//! neither one long fsync nor load that affects all nodes is enough. It then stays slow until it has kept up for a
//! while, so that its leaderships do not move back and forth.

use super::fsync_times::millis;
use std::collections::VecDeque;
use std::time::Duration;

/// A period lasts until it has both this length and this many fsyncs.
const PERIOD: Duration = Duration::from_secs(8);
const PERIOD_FSYNCS_MIN: u32 = 4;
/// The number of periods that are compared.
const PERIODS: usize = 3;
/// A lower average is never slow, however fast the peers are.
const SLOW_MS_MIN: u64 = 100;
/// A slow disk's average is at least this many times that of its peers.
const SLOW_FACTOR: u64 = 3;
/// How long a slow disk must keep up. The time doubles with each relapse.
const PROBATION_MIN: Duration = Duration::from_secs(60);
/// The longest probation. A disk that is idle, and so cannot show that it keeps up, also waits this long.
pub const PROBATION_MAX: Duration = Duration::from_secs(8 * 60);
/// A disk that becomes slow again within this time has relapsed.
const RELAPSE_WITHIN: Duration = Duration::from_secs(3600);

/// Tracks the average duration of the log's fsyncs.
#[derive(Debug, Default)]
pub(super) struct SlowAverage {
    current: Option<Period>,
    /// The averages of the last complete periods, in milliseconds.
    averages: VecDeque<u64>,
    /// The latest time in which the disk was slow. It may have ended.
    spell: Option<Spell>,
}

#[derive(Debug)]
struct Period {
    began: Duration,
    fsyncs: u32,
    total: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Spell {
    /// The end of the last period in which the disk did not keep up.
    last_slow: Duration,
    has_kept_up: bool,
    probation: Duration,
}

impl Spell {
    fn end(&self) -> Duration {
        self.last_slow + if self.has_kept_up { self.probation } else { PROBATION_MAX }
    }
}

impl SlowAverage {
    /// Records an fsync that has just finished. `peers_ms` is the average of the peers, if it is known.
    pub(super) fn record(&mut self, took: Duration, now: Duration, peers_ms: Option<u64>) {
        let began = now.saturating_sub(took);
        let period = self.current.get_or_insert(Period { began, fsyncs: 0, total: Duration::ZERO });
        period.fsyncs += 1;
        period.total += took;
        if period.fsyncs < PERIOD_FSYNCS_MIN || now < period.began + PERIOD {
            return;
        }
        let average_ms = millis(period.total / period.fsyncs);
        self.current = None;
        self.averages.push_back(average_ms);
        if self.averages.len() > PERIODS {
            self.averages.pop_front();
        }
        let limit_ms = peers_ms.map_or(u64::MAX, |peers_ms| peers_ms.saturating_mul(SLOW_FACTOR).max(SLOW_MS_MIN));
        self.judge(average_ms, limit_ms, now);
    }

    fn judge(&mut self, average_ms: u64, limit_ms: u64, now: Duration) {
        if let Some(spell) = self.spell.as_mut().filter(|spell| now < spell.end()) {
            // The limit for keeping up is lower, so that a disk near the limit does not change sides.
            spell.has_kept_up = average_ms < limit_ms / 2;
            if !spell.has_kept_up {
                spell.last_slow = now;
            }
        } else if self.averages.len() == PERIODS && self.averages.iter().all(|average| *average >= limit_ms) {
            let earlier = self.spell.filter(|spell| now < spell.end() + RELAPSE_WITHIN);
            let probation = earlier.map_or(PROBATION_MIN, |spell| (spell.probation * 2).min(PROBATION_MAX));
            self.spell = Some(Spell { last_slow: now, has_kept_up: false, probation });
        }
    }

    /// Returns the highest average of the last periods.
    pub(super) fn worst_ms(&self) -> Option<u64> {
        self.averages.iter().copied().max()
    }

    pub(super) fn is_slow(&self, now: Duration) -> bool {
        self.spell.is_some_and(|spell| now < spell.end())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::rngs::SmallRng;
    use rand::{Rng, SeedableRng};

    /// A disk that notes the second of each change of its verdict.
    #[derive(Default)]
    struct Disk {
        average: SlowAverage,
        now: Duration,
        changes: Vec<u64>,
    }

    impl Disk {
        /// Repeats the fsyncs of `pattern_ms` until second `until`, with a pause after each.
        fn run(&mut self, until: u64, pattern_ms: &[u64], pause_ms: u64, peers_ms: Option<u64>) {
            for took in pattern_ms.iter().copied().map(Duration::from_millis).cycle() {
                self.now += took;
                self.average.record(took, self.now, peers_ms);
                if self.average.is_slow(self.now) != (self.changes.len() % 2 == 1) {
                    self.changes.push(self.now.as_secs());
                }
                self.now += Duration::from_millis(pause_ms);
                if self.now.as_secs() >= until {
                    return;
                }
            }
        }
    }

    #[test]
    fn only_a_disk_that_is_lastingly_slower_than_its_peers_is_slow() {
        let one_hiccup = [&[20_000][..], &[1; 50_000]].concat();
        for (case, pattern_ms, pause_ms, peers_ms, is_slow) in [
            ("300 ms on each fsync", &[300][..], 0, Some(2), true),
            ("two seconds on every fourth", &[1, 1, 1, 2000], 0, Some(2), true),
            ("the same with a write a second", &[1, 1, 1, 2000], 1000, Some(2), true),
            ("all disks are slow", &[300], 0, Some(280), false),
            ("the peers are a little faster", &[300], 0, Some(120), false),
            ("slower, but fast enough", &[60], 0, Some(0), false),
            ("one long fsync", &one_hiccup, 10, Some(2), false),
            ("no peer has reported", &[300], 0, None, false),
        ] {
            let mut disk = Disk::default();
            disk.run(101, &[1], 10, peers_ms);
            disk.run(1000, pattern_ms, pause_ms, peers_ms);
            assert_eq!(disk.changes.len(), usize::from(is_slow), "{case}: {:?}", disk.changes);
            assert!(disk.changes.iter().all(|second| *second <= 101 + 45), "{case}: {:?}", disk.changes);
        }
    }

    #[test]
    fn a_disk_that_keeps_relapsing_ends_up_slow_for_good() {
        let mut disk = Disk::default();
        for round in 0..20 {
            disk.run(round * 240 + 60, &[300], 0, Some(2));
            disk.run(round * 240 + 240, &[1], 100, Some(2));
        }
        let [_, first_end, _, second_end, _] = disk.changes[..] else { panic!("{:?}", disk.changes) };
        assert!((110..130).contains(&first_end) && (410..430).contains(&second_end), "{:?}", disk.changes);
    }

    #[test]
    fn an_idle_disk_is_not_slow_for_ever() {
        let mut disk = Disk::default();
        disk.run(60, &[300], 0, Some(2));
        assert!(disk.average.is_slow(disk.now + 5 * PROBATION_MIN));
        assert!(!disk.average.is_slow(disk.now + PROBATION_MAX));
    }

    /// Three nodes share a disk whose load changes every few seconds, and each fsync varies widely around that load.
    #[test]
    fn nodes_that_share_a_busy_disk_are_never_slow() {
        for seed in 0..30 {
            let mut rng = SmallRng::seed_from_u64(seed);
            let mut disks: [Disk; 3] = Default::default();
            let mut second = 0;
            while second < 1800 {
                let load_ms = [1, 5, 40, 200, 700][rng.random_range(0..5)];
                for _ in 0..rng.random_range(1..20) {
                    second += 2;
                    let worst = disks.each_ref().map(|disk| disk.average.worst_ms());
                    for (at, disk) in disks.iter_mut().enumerate() {
                        let peers_ms = (0..3).filter(|peer| *peer != at).filter_map(|peer| worst[peer]).min();
                        let pattern_ms = [(); 8].map(|()| rng.random_range(0..=2 * load_ms));
                        disk.run(second, &pattern_ms, 200, peers_ms);
                    }
                }
            }
            assert!(disks.iter().all(|disk| disk.changes.is_empty()), "seed {seed}");
        }
    }
}
