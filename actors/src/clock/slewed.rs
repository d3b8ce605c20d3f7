//! A clock that follows the wall clock gradually (P13).

use sdk::Time;
use std::time::Duration;

/// How far the clock may jump beyond the time that has really passed.
const JUMP_MAX_NS: i64 = 500_000_000;
/// While the clock differs from the wall clock, it runs fast or slow by a fraction of `1 / SLEW`.
pub(super) const SLEW: u32 = 20;
/// How far a clock that is ahead of the wall clock may run beyond the latest recorded time. A node that restarts
/// continues from that time, so this bounds the difference between it and the nodes that kept running.
pub(super) const UNRECORDED_MAX_NS: i64 = 3_000_000_000;

/// A clock that follows a wall clock, but never goes back and limits forward jumps.
///
/// In any interval it advances by at most that interval, plus a twentieth of it, plus 500 ms, however often it is read.
/// Setting the machine's clock forward by a day therefore expires nothing at once. While the wall clock is behind, it
/// runs slow by a twentieth, for as long as its time is being recorded. It is pure: both clocks are passed in, so that
/// simulations can control them.
#[derive(Clone, Debug)]
pub struct SlewedClock {
    pub(super) time_ns: i64,
    /// The monotonic time of the last reading.
    at: Duration,
    /// The upper limit for `time_ns`. The limit advances with real elapsed time.
    ceiling_ns: i64,
    /// The latest time that a group has recorded or the wall clock has confirmed.
    anchor_ns: i64,
}

impl SlewedClock {
    pub fn new(wall_ns: i64, at: Duration) -> SlewedClock {
        let ceiling_ns = wall_ns.saturating_add(JUMP_MAX_NS);
        SlewedClock { time_ns: wall_ns, at, ceiling_ns, anchor_ns: wall_ns }
    }

    /// Raises the clock to `time`, which a group has recorded. Call this right after reading the clock. Otherwise the
    /// next reading adds the time that passed before this call to `time`.
    pub fn not_before(&mut self, time: Time) {
        self.anchor_ns = self.anchor_ns.max(time.0);
        self.raise(time.0);
    }

    pub(super) fn raise(&mut self, time_ns: i64) {
        self.time_ns = self.time_ns.max(time_ns);
        self.ceiling_ns = self.ceiling_ns.max(self.time_ns);
    }

    /// The time that the clock would show at `at` if it ran at the real rate.
    pub(super) fn extrapolated_ns(&self, at: Duration) -> i64 {
        after(self.time_ns, at.saturating_sub(self.at))
    }

    /// Returns the current time, given the wall clock and the monotonic time since any fixed instant.
    pub fn move_to(&mut self, wall_ns: i64, at: Duration) -> Time {
        let passed = at.saturating_sub(self.at);
        self.at = self.at.max(at);
        self.ceiling_ns = after(self.ceiling_ns, passed + passed / SLEW);
        let slow_ns = after(self.time_ns, passed - passed / SLEW);
        let floor_ns = slow_ns.min(self.anchor_ns.saturating_add(UNRECORDED_MAX_NS)).max(self.time_ns);
        self.time_ns = wall_ns.clamp(floor_ns, self.ceiling_ns);
        if wall_ns >= self.time_ns {
            self.anchor_ns = self.time_ns;
        }
        // Lower the ceiling, so that elapsed time does not accumulate and allow a larger jump later.
        self.ceiling_ns = self.ceiling_ns.min(self.time_ns.saturating_add(JUMP_MAX_NS));
        wire::Rfc3339(self.time_ns)
    }
}

pub(super) fn after(time_ns: i64, passed: Duration) -> i64 {
    time_ns.saturating_add(i64::try_from(passed.as_nanos()).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: i64 = 1_000_000_000_000;
    const SECOND: i64 = 1_000_000_000;

    #[test]
    fn the_clock_follows_the_wall_clock_but_never_goes_back_and_limits_jumps() {
        let after =
            |wall: i64| SlewedClock::new(START, Duration::ZERO).move_to(START + wall, Duration::from_secs(1)).0 - START;
        assert_eq!(after(SECOND), SECOND);
        assert_eq!(after(-5 * SECOND), SECOND - SECOND / 20);
        assert_eq!(after(86_400 * SECOND), SECOND + SECOND / 20 + SECOND / 2);
    }

    #[test]
    fn the_clock_catches_up_at_once_with_a_recorded_time() {
        let mut slewed = SlewedClock::new(START - 86_400 * SECOND, Duration::ZERO);
        slewed.not_before(wire::Rfc3339(START));
        assert_eq!(slewed.move_to(START + 86_400 * SECOND, Duration::ZERO).0, START);
    }

    #[test]
    fn p13_a_clock_that_is_ahead_runs_slow_until_the_wall_clock_catches_up() {
        let mut slewed = SlewedClock::new(START, Duration::ZERO);
        slewed.not_before(wire::Rfc3339(START + 7200 * SECOND));
        for secs in 1..=41 * 3600 {
            let wall = START + secs * SECOND;
            let time = slewed.move_to(wall, Duration::from_secs(secs as u64));
            assert_eq!(time.0, wall.max(START + 7200 * SECOND + secs * (SECOND - SECOND / 20)));
            slewed.not_before(time);
        }
        assert_eq!(slewed.time_ns, START + 41 * 3600 * SECOND);
    }

    #[test]
    fn p13_a_clock_that_is_ahead_stays_near_the_recorded_time_and_still_limits_jumps() {
        let mut slewed = SlewedClock::new(START, Duration::ZERO);
        let (recorded, hour) = (START + 7200 * SECOND, Duration::from_secs(3600));
        slewed.not_before(wire::Rfc3339(recorded));
        assert_eq!(slewed.move_to(START + 3600 * SECOND, hour).0, recorded + 3 * SECOND);
        assert_eq!(slewed.move_to(START + 86_400 * SECOND, hour).0, recorded + 3 * SECOND + SECOND / 2);
    }

    #[test]
    fn p13_frequent_reads_do_not_let_the_clock_jump_further() {
        let mut slewed = SlewedClock::new(START, Duration::ZERO);
        let tomorrow = START + 86_400 * SECOND;
        let last = (1..=100_000).map(|n| slewed.move_to(tomorrow, Duration::from_micros(n * 10))).max().unwrap().0;
        assert!(last - START <= SECOND + SECOND / 20 + SECOND / 2, "the clock moved {} ns in 1 s", last - START);
    }

    #[test]
    fn the_clock_catches_up_slowly_and_may_jump_again_afterwards() {
        let mut slewed = SlewedClock::new(START, Duration::ZERO);
        // The wall clock jumps 10 s ahead. After its own 0.5 s jump, the clock needs 190 s to gain the other 9.5 s.
        let at = |secs: u64| (START + (secs as i64 + 10) * SECOND, Duration::from_secs(secs));
        for secs in 1..=180 {
            slewed.move_to(at(secs).0, at(secs).1);
        }
        assert!(slewed.time_ns < at(180).0);
        for secs in 181..=400 {
            slewed.move_to(at(secs).0, at(secs).1);
        }
        assert_eq!(slewed.time_ns, at(400).0);
        assert_eq!(slewed.move_to(at(400).0 + SECOND / 2, at(400).1).0, at(400).0 + SECOND / 2);
    }

    #[test]
    fn the_clock_runs_slow_while_the_wall_clock_is_set_back_and_then_follows_it_again() {
        let mut slewed = SlewedClock::new(START, Duration::ZERO);
        assert_eq!(slewed.move_to(START - 60 * SECOND, Duration::from_secs(1)).0, START + SECOND - SECOND / 20);
        // The wall clock is corrected a minute later, and that minute really passed.
        assert_eq!(slewed.move_to(START + 61 * SECOND, Duration::from_secs(61)).0, START + 61 * SECOND);
    }
}
