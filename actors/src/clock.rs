//! The node's clock, which commands, queries and expiry use (P13).

use crate::env::Env;
use crate::peers::Peers;
use sdk::Time;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// How far the clock may jump beyond the time that has really passed.
const JUMP_MAX: Duration = Duration::from_millis(500);
/// After a larger jump of the wall clock, the clock runs faster by one part in this many until it has caught up.
const CATCH_UP: u32 = 20;

/// A clock that follows a wall clock, never goes back, and limits forward jumps.
///
/// In any interval it advances by at most that interval, plus a twentieth of it, plus 500 ms, however often it is read.
/// Setting the machine's clock forward by a day therefore expires nothing at once. It is pure: both clocks are passed
/// in, so that simulations can control them.
#[derive(Clone, Debug)]
pub struct SlewedClock {
    time_ns: i64,
    /// The monotonic time of the last reading.
    at: Duration,
    /// The limit for `time_ns`, which advances with the time that really passes.
    ceiling_ns: i64,
    is_catching_up: bool,
}

impl SlewedClock {
    pub fn new(wall_ns: i64, at: Duration) -> SlewedClock {
        SlewedClock {
            time_ns: wall_ns,
            at,
            ceiling_ns: wall_ns.saturating_add(JUMP_MAX.as_nanos() as i64),
            is_catching_up: false,
        }
    }

    /// Raises the clock to `time`, which the cluster has already reached.
    pub fn not_before(&mut self, time: Time) {
        self.time_ns = self.time_ns.max(time.0);
        self.ceiling_ns = self.ceiling_ns.max(self.time_ns);
    }

    /// Jumps to the time that a group has `seen`, as far as the wall clock agrees.
    ///
    /// Without this, a node that started a day late and was then corrected would stop the clocks of the groups that it
    /// leads for most of a day.
    pub fn catch_up(&mut self, seen: Time, wall_ns: i64) {
        self.not_before(wire::Rfc3339(seen.0.min(wall_ns)));
    }

    /// Returns the current time, given the wall clock and the monotonic time since any fixed instant.
    pub fn move_to(&mut self, wall_ns: i64, at: Duration) -> Time {
        let passed = at.saturating_sub(self.at);
        self.at = self.at.max(at);
        let grown = i64::try_from((passed + passed / CATCH_UP).as_nanos()).unwrap_or(i64::MAX);
        self.ceiling_ns = self.ceiling_ns.saturating_add(grown);
        let is_ahead = wall_ns > self.ceiling_ns;
        if is_ahead && !self.is_catching_up {
            let ahead_ms = (wall_ns - self.ceiling_ns) / 1_000_000;
            tracing::warn!(ahead_ms, "the wall clock jumped forward; the node's clock will catch up gradually");
        }
        self.is_catching_up = is_ahead;
        let is_stopped = wall_ns < self.time_ns;
        self.time_ns = wall_ns.clamp(self.time_ns, self.ceiling_ns);
        if !is_stopped {
            // Time during which the clock followed earns no credit for a jump. Time during which it stood still does.
            self.ceiling_ns = self.ceiling_ns.min(self.time_ns.saturating_add(JUMP_MAX.as_nanos() as i64));
        }
        wire::Rfc3339(self.time_ns)
    }
}

/// The monotonic time. It comes from tokio, so that simulations can pause it.
pub(crate) fn monotonic_now() -> Instant {
    tokio::time::Instant::now().into_std()
}

/// A node's clock: a [`SlewedClock`] over the machine's clocks. It is *set* once the node's peers agree with its wall
/// clock.
pub struct Clock {
    started: Instant,
    /// The clock, and whether it is set.
    slewed: Mutex<(SlewedClock, bool)>,
    env: Arc<dyn Env>,
    peers: Arc<dyn Peers>,
}

impl Clock {
    pub fn new(env: Arc<dyn Env>, peers: Arc<dyn Peers>) -> Clock {
        Clock { started: monotonic_now(), slewed: Mutex::new((SlewedClock::new(0, Duration::ZERO), false)), env, peers }
    }

    /// See [`SlewedClock::not_before`].
    pub fn not_before(&self, time: Time) {
        self.slewed.lock().unwrap_or_else(|broken| broken.into_inner()).0.not_before(time);
    }

    /// The time for a write to a group that has `seen` some time (see [`SlewedClock::catch_up`]). It is `None` until
    /// the clock is set.
    pub fn now_after(&self, seen: Time) -> Option<Time> {
        let (slewed, is_set) = &mut *self.slewed.lock().unwrap_or_else(|broken| broken.into_inner());
        let (wall_ns, at) = (self.env.wall_ns(), monotonic_now() - self.started);
        if !*is_set {
            (*slewed, *is_set) = (SlewedClock::new(self.peers.clock_agreed(wall_ns)?.max(slewed.time_ns), at), true);
        }
        // This comes first, so that the time since the last reading is not added on top of the jump.
        slewed.move_to(wall_ns, at);
        slewed.catch_up(seen, wall_ns);
        Some(wire::Rfc3339(slewed.time_ns))
    }

    /// The current time. Until the clock is set this is the plain wall clock, and reading it has no lasting effect.
    pub fn now(&self) -> Time {
        self.now_after(wire::Rfc3339(0)).unwrap_or_else(|| wire::Rfc3339(self.env.wall_ns()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: i64 = 1_000_000_000_000;
    const SECOND: i64 = 1_000_000_000;

    #[test]
    fn it_follows_but_neither_goes_back_nor_leaps() {
        let after =
            |wall: i64| SlewedClock::new(START, Duration::ZERO).move_to(START + wall, Duration::from_secs(1)).0 - START;
        assert_eq!(after(SECOND), SECOND);
        assert_eq!(after(-5 * SECOND), 0);
        assert_eq!(after(86_400 * SECOND), SECOND + SECOND / 20 + SECOND / 2);
    }

    #[test]
    fn it_catches_up_at_once_as_far_as_both_a_group_and_the_wall_have_come() {
        let tomorrow = START + 86_400 * SECOND;
        for (seen, wall) in [(START, tomorrow), (tomorrow, START)] {
            let mut slewed = SlewedClock::new(START - 86_400 * SECOND, Duration::ZERO);
            slewed.catch_up(wire::Rfc3339(seen), wall);
            assert_eq!(slewed.move_to(wall, Duration::ZERO).0, START);
        }
    }

    #[test]
    fn p13_asking_often_does_not_make_it_leap() {
        let mut slewed = SlewedClock::new(START, Duration::ZERO);
        let tomorrow = START + 86_400 * SECOND;
        let last = (1..=100_000).map(|n| slewed.move_to(tomorrow, Duration::from_micros(n * 10))).max().unwrap().0;
        assert!(last - START <= SECOND + SECOND / 20 + SECOND / 2, "a second passed, it moved {} ns", last - START);
    }

    #[test]
    fn it_catches_up_slowly_and_may_leap_again_later() {
        let mut slewed = SlewedClock::new(START, Duration::ZERO);
        // The wall leaps 10 s ahead: 9.5 s are caught up in 190 s.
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
    fn a_clock_set_back_stands_and_goes_on_where_the_wall_catches_up() {
        let mut slewed = SlewedClock::new(START, Duration::ZERO);
        assert_eq!(slewed.move_to(START - 60 * SECOND, Duration::from_secs(1)).0, START);
        // The wall clock is corrected a minute later, and that minute really passed.
        assert_eq!(slewed.move_to(START + 61 * SECOND, Duration::from_secs(61)).0, START + 61 * SECOND);
    }
}
