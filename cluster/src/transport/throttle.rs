//! Limits the combined rate of the snapshots that this node sends. A replica that catches up must not starve normal
//! requests, but it must also finish, no matter how much is written in the meantime.
//!
//! There are two limits. The first lets transfers run for only a share of the *time*, measured from reading this disk
//! to writing the receiver's rows. Some capacity is therefore always left, and transfers slow down when the machines
//! do. The second is a number of bytes per second, for shared networks. Both are relaxed as the log retained for the
//! receiver grows (the *pressure*), and are lifted well before that log reaches its limit. Otherwise a move would never
//! finish in a busy group.

use super::locked;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering::Relaxed};
use std::time::{Duration, Instant};

/// The share of the time that snapshots may use while the pressure (the amount of log retained for receivers) is 0.
const SHARE: f64 = 1.0 / 3.0;
/// The pressure at and above which snapshots are not throttled. The retained log is then at half of its limit.
const ALL_OF_IT: u8 = 4;
/// The most unused time that is carried over. Timers fire slightly late, and those delays must not add up.
const CREDIT: Duration = Duration::from_millis(20);
/// The longest pause.
const REST_MAX: Duration = Duration::from_secs(10);

pub struct Throttle {
    bytes_per_second: u64,
    /// The rate limit while every group is fully replicated. It is low because a move that only rebalances should not
    /// slow down calls, and each byte that it transfers is compacted several times.
    rebalance_bytes_per_second: u64,
    /// How urgently receivers must catch up, from 0 to 8. It grows with the size of the log that is retained for them.
    pressure: AtomicU8,
    fully_replicated: AtomicBool,
    /// The end of the pause that must follow the data sent so far.
    rests_until: Mutex<Option<Instant>>,
}

impl Throttle {
    pub fn new(bytes_per_second: u64, rebalance_bytes_per_second: u64) -> Throttle {
        Throttle {
            bytes_per_second: bytes_per_second.max(1),
            rebalance_bytes_per_second: rebalance_bytes_per_second.max(1),
            pressure: AtomicU8::new(0),
            fully_replicated: AtomicBool::new(false),
            rests_until: Mutex::new(None),
        }
    }

    pub fn set_pressure(&self, pressure: u8, fully_replicated: bool) {
        self.fully_replicated.store(fully_replicated, Relaxed);
        self.pressure.store(pressure, Relaxed);
    }

    /// Records that `bytes` took `took` to send, and returns when the next round may start.
    pub fn rest(&self, bytes: usize, took: Duration, now: Instant) -> Instant {
        let pressure = self.pressure.load(Relaxed);
        if pressure >= ALL_OF_IT {
            return now;
        }
        let times = f64::from(1u32 << pressure.saturating_sub(1));
        let share = (SHARE * times).min(1.0);
        let fully_replicated = pressure <= 1 && self.fully_replicated.load(Relaxed);
        let rate = if fully_replicated {
            self.rebalance_bytes_per_second
        } else {
            self.bytes_per_second.max(self.rebalance_bytes_per_second)
        };
        let for_others = took.mul_f64(1.0 / share - 1.0);
        let at_that_rate = Duration::from_secs_f64(bytes as f64 / (rate as f64 * times));
        let rest = for_others.max(at_that_rate.saturating_sub(took)).min(REST_MAX);
        let mut rests_until = locked(&self.rests_until);
        let floor = now.checked_sub(CREDIT).unwrap_or(now);
        let next = rests_until.map_or(now, |until| until.max(floor)) + rest;
        *rests_until = Some(next);
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn a_transfer_pauses_two_thirds_of_the_time_however_slow_the_link_is() {
        for took in [1, 30, 2000] {
            let (throttle, start) = (Throttle::new(u64::MAX, 100), Instant::now());
            let next = throttle.rest(1 << 20, took * MS, start) - start;
            assert!(next >= 2 * took * MS && next <= 2 * took * MS + MS, "paused {next:?} after sending for {took} ms");
        }
        let (throttle, start) = (Throttle::new(u64::MAX, 100), Instant::now());
        assert_eq!(throttle.rest(1, Duration::from_secs(3600), start) - start, REST_MAX, "the pause is capped");
    }

    #[test]
    fn a_rebalancing_move_is_slow_until_the_retained_log_grows() {
        for (pressure, rest_ms) in [(1, 790), (2, 5), (4, 0)] {
            let (throttle, start) = (Throttle::new(u64::MAX, 100), Instant::now());
            throttle.set_pressure(pressure, true);
            assert_eq!((throttle.rest(80, 10 * MS, start) - start).as_millis(), rest_ms);
        }
    }

    #[test]
    fn senders_share_one_rate_limit_and_little_idle_time_is_carried_over() {
        let (throttle, start) = (Throttle::new(1000, 100), Instant::now());
        let ms = |ms| start + ms * MS;
        assert_eq!(
            [throttle.rest(100, Duration::ZERO, start), throttle.rest(100, Duration::ZERO, start)],
            [ms(100), ms(200)]
        );
        assert_eq!(throttle.rest(100, Duration::ZERO, ms(5000)), ms(5080));
        assert_eq!(throttle.rest(100, 40 * MS, ms(9000)), ms(9060), "the sending time is deducted from the pause");
    }

    #[test]
    fn the_rate_limit_rises_with_the_retained_log_until_it_is_lifted() {
        let rest = |pressure| {
            let (throttle, start) = (Throttle::new(1000, 100), Instant::now());
            throttle.set_pressure(pressure, false);
            throttle.rest(80, Duration::ZERO, start) - start
        };
        assert_eq!([0, 1, 2, 3, 4, 8].map(rest), [80, 80, 40, 20, 0, 0].map(|ms| ms * MS));
        let share = |pressure| {
            let (throttle, start) = (Throttle::new(u64::MAX, 100), Instant::now());
            throttle.set_pressure(pressure, false);
            (throttle.rest(80, 100 * MS, start) - start).as_millis()
        };
        assert_eq!([0, 1, 2, 3, 4, 8].map(share), [200, 200, 50, 0, 0, 0]);
    }
}
