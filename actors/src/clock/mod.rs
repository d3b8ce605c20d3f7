//! The node's clock, which commands, queries and expiry use (P13).

pub(crate) mod lead;
pub(crate) mod recorded;

pub use lead::ClockLead;

use crate::env::Env;
use crate::peers::Peers;
use recorded::RecordedTimes;
use sdk::Time;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How far the clock may jump beyond the time that has really passed.
const JUMP_MAX_NS: i64 = 500_000_000;
/// While the clock differs from the wall clock, it runs fast or slow by a fraction of `1 / SLEW`.
const SLEW: u32 = 20;
/// How far a clock that is ahead of the wall clock may run beyond the latest recorded time. A node that restarts
/// continues from that time, so this bounds the difference between it and the nodes that kept running.
const UNRECORDED_MAX_NS: i64 = 3_000_000_000;
/// A group's leader writes heartbeat entries only while its clock is ahead of the wall clock. If one was seen within
/// this time, the cluster's time is considered to be ahead.
const HEARTBEAT_AGE_MAX: Duration = Duration::from_secs(3);
/// How long a node that has a lead may serve after it has asked its peers for their time.
const CONFIRMED_FOR: Duration = Duration::from_secs(3);

/// A clock that follows a wall clock, but never goes back and limits forward jumps.
///
/// In any interval it advances by at most that interval, plus a twentieth of it, plus 500 ms, however often it is read.
/// Setting the machine's clock forward by a day therefore expires nothing at once. While the wall clock is behind, it
/// runs slow by a twentieth, for as long as its time is being recorded. It is pure: both clocks are passed in, so that
/// simulations can control them.
#[derive(Clone, Debug)]
pub struct SlewedClock {
    time_ns: i64,
    /// The monotonic time of the last reading.
    at: Duration,
    /// The upper limit for `time_ns`. The limit advances with real elapsed time.
    ceiling_ns: i64,
    /// The latest time that a group has recorded or the wall clock has confirmed.
    anchor_ns: i64,
    is_catching_up: bool,
}

impl SlewedClock {
    pub fn new(wall_ns: i64, at: Duration) -> SlewedClock {
        let ceiling_ns = wall_ns.saturating_add(JUMP_MAX_NS);
        SlewedClock { time_ns: wall_ns, at, ceiling_ns, anchor_ns: wall_ns, is_catching_up: false }
    }

    /// Raises the clock to `time`, which a group has recorded. Call this right after reading the clock. Otherwise the
    /// next reading adds the time that passed before this call to `time`.
    pub fn not_before(&mut self, time: Time) {
        self.anchor_ns = self.anchor_ns.max(time.0);
        self.raise(time.0);
    }

    fn raise(&mut self, time_ns: i64) {
        self.time_ns = self.time_ns.max(time_ns);
        self.ceiling_ns = self.ceiling_ns.max(self.time_ns);
    }

    /// The time that the clock would show at `at` if it ran at the real rate.
    fn extrapolated_ns(&self, at: Duration) -> i64 {
        after(self.time_ns, at.saturating_sub(self.at))
    }

    /// Returns the current time, given the wall clock and the monotonic time since any fixed instant.
    pub fn move_to(&mut self, wall_ns: i64, at: Duration) -> Time {
        let passed = at.saturating_sub(self.at);
        self.at = self.at.max(at);
        self.ceiling_ns = after(self.ceiling_ns, passed + passed / SLEW);
        let is_ahead = wall_ns > self.ceiling_ns;
        if is_ahead && !self.is_catching_up {
            let ahead_ms = (wall_ns - self.ceiling_ns) / 1_000_000;
            tracing::warn!(ahead_ms, "the wall clock jumped forward; the node's clock will catch up gradually");
        }
        self.is_catching_up = is_ahead;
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

fn after(time_ns: i64, passed: Duration) -> i64 {
    time_ns.saturating_add(i64::try_from(passed.as_nanos()).unwrap_or(i64::MAX))
}

/// The monotonic time. It comes from tokio, so that simulations can pause it.
pub(crate) fn monotonic_now() -> Instant {
    tokio::time::Instant::now().into_std()
}

/// A node's clock: a [`SlewedClock`] over the machine's clocks. It is *set* once the node's peers agree with its wall
/// clock.
pub struct Clock {
    started: Instant,
    /// Until when the clock is trusted not to be behind the cluster's time, counted from `started`.
    confirmed_until_ns: AtomicU64,
    state: Mutex<State>,
    recorded: Mutex<RecordedTimes>,
    env: Arc<dyn Env>,
    peers: Arc<dyn Peers>,
}

struct State {
    slewed: SlewedClock,
    is_set: bool,
    /// When a new heartbeat was last seen.
    heartbeat_at: Option<Instant>,
}

impl Clock {
    pub(crate) fn new(env: Arc<dyn Env>, peers: Arc<dyn Peers>, recorded: RecordedTimes) -> Clock {
        let slewed = SlewedClock::new(0, Duration::ZERO);
        let state = State { slewed, is_set: false, heartbeat_at: None };
        Clock {
            started: monotonic_now(),
            confirmed_until_ns: AtomicU64::new(0),
            state: Mutex::new(state),
            recorded: Mutex::new(recorded),
            env,
            peers,
        }
    }

    /// Raises the clock to the latest time that any replica on this node has recorded. This reads from storage.
    pub(crate) fn follow_replicas(&self) -> Result<(), storage::replica::Error> {
        self.follow(RecordedTimes::update)
    }

    /// Raises the clock to a peer's [`Clock::recorded_lead_ns`], which counts like a heartbeat.
    pub(crate) fn follow_peer(&self, time_ns: i64) {
        self.follow(|recorded| {
            recorded.latest_ns = recorded.latest_ns.max(time_ns);
            recorded.heartbeat_ns = recorded.heartbeat_ns.max(time_ns);
        });
    }

    fn follow<T>(&self, update: impl FnOnce(&mut RecordedTimes) -> T) -> T {
        let mut recorded = lock(&self.recorded);
        let (heartbeat_ns, result) = (recorded.heartbeat_ns, update(&mut recorded));
        let state = &mut *lock(&self.state);
        if state.is_set {
            self.advance(state);
        }
        state.slewed.not_before(wire::Rfc3339(recorded.latest_ns));
        if recorded.heartbeat_ns > heartbeat_ns {
            state.heartbeat_at = Some(monotonic_now());
        }
        result
    }

    /// Returns the time for a write to a shard whose latest known time is `seen`. Returns `None` until the clock is
    /// set.
    pub fn now_after(&self, seen: Time) -> Option<Time> {
        let state = &mut *lock(&self.state);
        if !state.is_set {
            let agreed_ns = self.peers.clock_agreed(self.env.wall_ns())?;
            let recorded = wire::Rfc3339(state.slewed.time_ns);
            (state.slewed, state.is_set) = (SlewedClock::new(agreed_ns, monotonic_now() - self.started), true);
            state.slewed.not_before(recorded);
        }
        // Advance the clock first. Otherwise the time since the last reading would later be added to `seen`.
        self.advance(state);
        state.slewed.raise(seen.0);
        Some(wire::Rfc3339(state.slewed.time_ns))
    }

    /// The current time. Until the clock is set, this is the peers' time if that is known and otherwise the wall clock,
    /// and reading it has no lasting effect.
    pub fn now(&self) -> Time {
        self.known().unwrap_or_else(|| wire::Rfc3339(self.env.wall_ns()))
    }

    /// The current time, unless this node has only a wall clock that nobody has confirmed.
    pub(crate) fn known(&self) -> Option<Time> {
        // The peers report their wall clocks, which are behind the recorded time during a lead.
        let estimate = || Some(wire::Rfc3339(self.peers.clock_estimate()?.max(lock(&self.state).slewed.time_ns)));
        self.now_after(wire::Rfc3339(0)).or_else(estimate)
    }

    /// How far the clock is ahead of the wall clock, unless the peers show that the wall clock is the wrong one.
    pub(crate) fn lead(&self) -> Option<ClockLead> {
        let time = self.now();
        ClockLead::between(wire::Rfc3339(self.env.wall_ns()), time).filter(|_| self.peers.clock_off().is_none())
    }

    /// The latest time that this node knows to be recorded, if that is ahead of its wall clock.
    pub(crate) fn recorded_lead_ns(&self) -> Option<i64> {
        let latest_ns = self.read_recorded().latest_ns;
        ClockLead::between(wire::Rfc3339(self.env.wall_ns()), wire::Rfc3339(latest_ns)).map(|_| latest_ns)
    }

    /// Whether the clock has a lead, or had one when its groups last wrote. In the second case the wall clock may have
    /// overtaken it only because it had stopped.
    pub(crate) fn may_have_lead(&self) -> bool {
        let RecordedTimes { latest_ns, heartbeat_ns, .. } = *self.read_recorded();
        (heartbeat_ns > 0 && latest_ns - heartbeat_ns <= UNRECORDED_MAX_NS) || self.lead().is_some()
    }

    fn read_recorded(&self) -> MutexGuard<'_, RecordedTimes> {
        // The sweeper reports a replica that cannot be read.
        drop(self.follow_replicas());
        lock(&self.recorded)
    }

    /// Records that the clock was not behind the cluster's time at the instant `at`.
    pub(crate) fn confirm(&self, at: Instant) {
        self.confirmed_until_ns.store((at + CONFIRMED_FOR - self.started).as_nanos() as u64, SeqCst);
    }

    pub(crate) fn is_confirmed(&self, now: Instant) -> bool {
        now - self.started < Duration::from_nanos(self.confirmed_until_ns.load(SeqCst))
    }

    fn advance(&self, State { slewed, heartbeat_at, .. }: &mut State) {
        let (wall_ns, at) = (self.env.wall_ns(), monotonic_now() - self.started);
        // If the peers reject this node's wall clock, it is ignored and the clock runs at the same rate as the peers'
        // clocks. If it ran faster, it would pull their time forward once this node became a leader again.
        let target_ns = match self.peers.clock_off() {
            None => wall_ns,
            Some(_) if heartbeat_at.is_some_and(|seen| monotonic_now() - seen < HEARTBEAT_AGE_MAX) => i64::MIN,
            Some(_) => slewed.extrapolated_ns(at),
        };
        slewed.move_to(target_ns, at);
    }
}

/// The error for a call that needs the time before the node knows it.
pub(crate) fn unconfirmed() -> wire::Error {
    wire::error::reasons::CLOCK_OFF.refuse("no other node has confirmed this node's clock yet").retry_after_ms(100)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peers::{NoPeers, PeerError};
    use bytes::Bytes;
    use cluster::contact::CutOff;
    use futures::future::BoxFuture;
    use std::sync::atomic::{AtomicI64, Ordering};
    use wire::ids::{GroupId, NodeId};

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

    /// A machine whose wall clock is wrong by a given number of seconds. Unless that is 0, its peers reject its clock.
    struct Machine(Instant, AtomicI64);

    impl Env for Machine {
        fn wall_ns(&self) -> i64 {
            after(START + self.1.load(Ordering::Relaxed) * SECOND, monotonic_now() - self.0)
        }

        fn random(&self) -> rand::rngs::StdRng {
            rand::SeedableRng::seed_from_u64(1)
        }
    }

    impl Peers for Machine {
        fn me(&self) -> NodeId {
            NodeId(1)
        }

        fn call(&self, to: NodeId, body: Bytes, deadline: Instant) -> BoxFuture<'static, Result<Bytes, PeerError>> {
            NoPeers::new(self.me()).call(to, body, deadline)
        }

        fn cut_off(&self, _: GroupId) -> Option<CutOff> {
            None
        }

        fn clock_off(&self) -> Option<wire::Error> {
            (self.1.load(Ordering::Relaxed) != 0).then(|| wire::error::reasons::CLOCK_OFF.refuse("off"))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn p13_the_clock_ignores_a_wall_clock_that_the_peers_reject() {
        for shift in [86_400, -86_400] {
            let machine = Arc::new(Machine(monotonic_now(), AtomicI64::new(0)));
            let clock = Clock::new(machine.clone(), machine.clone(), RecordedTimes::new(vec![], [].into()));
            assert_eq!(clock.now().0, START);
            machine.1.store(shift, Ordering::Relaxed);
            tokio::time::advance(Duration::from_secs(3600)).await;
            assert_eq!((clock.now().0, clock.lead()), (START + 3600 * SECOND, None));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn p13_peers_learn_only_a_recorded_time_that_is_ahead_of_the_wall_clock() {
        let machine = Arc::new(Machine(monotonic_now(), AtomicI64::new(86_400)));
        let clock = Clock::new(machine.clone(), machine.clone(), RecordedTimes::new(vec![], [].into()));
        let now = monotonic_now();
        assert!(!clock.may_have_lead() && !clock.is_confirmed(now));
        clock.confirm(now);
        assert!(clock.is_confirmed(now + CONFIRMED_FOR / 2) && !clock.is_confirmed(now + CONFIRMED_FOR));
        clock.follow_peer(START + 60 * SECOND);
        assert_eq!((clock.now().0, clock.recorded_lead_ns()), (START + 86_400 * SECOND, None));
        machine.1.store(0, Ordering::Relaxed);
        assert_eq!(clock.recorded_lead_ns(), Some(START + 60 * SECOND));
    }
}
