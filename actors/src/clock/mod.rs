//! The node's clock, which commands, queries and expiry use (P13).

pub(crate) mod grace;
pub(crate) mod lag;
pub(crate) mod lead;
pub(crate) mod recorded;
#[cfg(test)]
mod simulation;
mod slewed;
mod startup;

pub use lag::ClockLag;
pub use lead::ClockLead;
pub use recorded::differed_from_wall_clock;
pub use slewed::SlewedClock;

use crate::env::Env;
use crate::peers::Peers;
use cluster::skew::RefusedJump;
use grace::Step;
use lag::{Evidence, LAG_MIN, Reading, Stepper, Verdict, Vote};
use recorded::RecordedTimes;
use sdk::Time;
use slewed::UNRECORDED_MAX_NS;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use wire::error::reasons::CLOCK_OFF;

/// A group's leader writes heartbeat entries only while its clock is ahead of the wall clock. If one was seen within
/// this time, the cluster's time is considered to be ahead.
const HEARTBEAT_AGE_MAX: Duration = Duration::from_secs(3);
/// How long a node that has a lead may serve after it has asked its peers for their time.
const CONFIRMED_FOR: Duration = Duration::from_secs(3);
/// How often a call that waits for the time is tried again.
const WAIT_INTERVAL: Duration = Duration::from_millis(20);

/// The monotonic time. It comes from tokio, so that simulations can pause it.
pub(crate) fn monotonic_now() -> Instant {
    tokio::time::Instant::now().into_std()
}

/// A node's clock: a [`SlewedClock`] over the machine's clocks. It is *set* once the node's peers agree with its wall
/// clock, and it *steps* forward when its `Stepper` says so.
pub struct Clock {
    started: Instant,
    /// Until when the clock is trusted not to be behind the cluster's time, counted from `started`.
    confirmed_until_ns: AtomicU64,
    state: Mutex<State>,
    recorded: Mutex<RecordedTimes>,
    /// Notified when the wall clock has jumped ahead, and when the clock has stepped.
    pub(crate) changed: Notify,
    env: Arc<dyn Env>,
    peers: Arc<dyn Peers>,
}

struct State {
    slewed: SlewedClock,
    is_set: bool,
    stepper: Stepper,
    last_step: Option<Step>,
    /// When a new heartbeat was last seen.
    heartbeat_at: Option<Instant>,
}

impl Clock {
    pub(crate) fn new(env: Arc<dyn Env>, peers: Arc<dyn Peers>, recorded: RecordedTimes) -> Clock {
        let slewed = SlewedClock::new(0, Duration::ZERO);
        let state = State {
            slewed,
            is_set: false,
            stepper: Stepper::new(env.time_slept()),
            last_step: None,
            heartbeat_at: None,
        };
        Clock {
            started: monotonic_now(),
            confirmed_until_ns: AtomicU64::new(0),
            state: Mutex::new(state),
            recorded: Mutex::new(recorded),
            changed: Notify::new(),
            env,
            peers,
        }
    }

    /// Raises the clock to the latest time that any replica on this node has recorded. This reads from storage.
    pub fn follow_replicas(&self) -> Result<(), storage::replica::Error> {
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
        self.raise(state, Time(recorded.latest_ns));
        state.slewed.not_before(Time(recorded.latest_ns));
        if recorded.heartbeat_ns > heartbeat_ns {
            state.heartbeat_at = Some(monotonic_now());
        }
        result
    }

    /// Returns the time for a write to a shard whose latest known time is `seen`. Returns `None` until the clock is
    /// set.
    pub fn now_after(&self, seen: Time) -> Option<Time> {
        // The clock is advanced first. Otherwise the time since the last reading would later be added to `seen`.
        self.read(|state, now| {
            self.raise(state, seen);
            now.time.max(seen)
        })
    }

    /// The current time. Until the clock is set, this is the peers' time if that is known and otherwise the wall clock,
    /// and reading it has no lasting effect.
    pub fn now(&self) -> Time {
        self.known().unwrap_or_else(|| Time(self.starting_ns(self.env.wall_ns())))
    }

    /// The current time, unless this node has only a wall clock that nobody has confirmed.
    pub fn known(&self) -> Option<Time> {
        // The peers report their wall clocks, which are behind the recorded time during a lead.
        let estimate =
            || Some(Time(self.starting_ns(self.peers.clock_estimate()?).max(lock(&self.state).slewed.time_ns)));
        self.now_after(wire::Rfc3339(0)).or_else(estimate)
    }

    fn starting_ns(&self, wall_ns: i64) -> i64 {
        startup::time_ns(wall_ns, self.peers.refused_jump())
    }

    /// Passes on whether the node refuses a jump, so that no node adopts it by starting. Call this after each round.
    pub(crate) fn report_refusal(&self) {
        match self.read(|state, now| (state.stepper.lag(now), now)) {
            Some((None, _)) => self.peers.set_refused_jump(None),
            Some((Some(lag), now)) if lag.needs_confirmation() => {
                self.peers.set_refused_jump(Some(RefusedJump { time_ns: now.time.0, wall_ns: now.wall.0 }));
            }
            // An earlier refusal stands while there is no verdict.
            _ => {}
        }
    }

    /// How far the clock is ahead of the wall clock, unless the peers show that the wall clock is the wrong one.
    pub(crate) fn lead(&self) -> Option<ClockLead> {
        let time = self.now();
        ClockLead::between(wire::Rfc3339(self.env.wall_ns()), time).filter(|_| self.peers.clock_off().is_none())
    }

    /// How far the clock is behind the wall clock, unless the peers show that the wall clock is the wrong one.
    pub fn lag(&self) -> Option<ClockLag> {
        self.read(|state, now| state.stepper.lag(now))?.filter(|_| self.peers.clock_off().is_none())
    }

    /// Fails while calls must wait because the clock may be about to step.
    pub(crate) fn check_step(&self) -> Result<(), wire::Error> {
        if self.read(|state, now| state.stepper.holds_calls(now)) == Some(true) {
            let detail = "this node's system clock has jumped forward, and the new time is not confirmed yet";
            return Err(CLOCK_OFF.refuse(detail).retry_after_ms(500));
        }
        Ok(())
    }

    /// Returns a reading for [`Clock::end_round`] if the peers must be asked for their votes. Call this regularly.
    pub(crate) fn begin_round(&self, can_step: bool) -> Option<Reading> {
        // This is read first, so that it includes no sleep that the clocks do not show yet.
        let slept = self.env.time_slept();
        lock(&self.state).stepper.can_step = can_step;
        self.read(|state, now| state.stepper.needs_votes(slept).then_some(now))?
    }

    /// This node's answer to a peer whose wall clock has jumped.
    pub(crate) fn vote(&self) -> Vote {
        let vote = self.read(|_, now| Vote { wall: now.wall, is_followed: now.lag() < LAG_MIN });
        vote.unwrap_or_else(|| Vote { wall: Time(self.env.wall_ns()), is_followed: false })
    }

    /// Steps to the wall clock if `votes`, which has an item for each other node, allows that.
    pub(crate) fn end_round(&self, began: Reading, votes: &[Option<Vote>], by_operator: bool) {
        let (slept, is_synchronised) = (self.env.time_slept(), self.env.is_clock_synchronised());
        let evidence = Evidence { began, votes, slept, is_synchronised, by_operator };
        self.read(|state, now| {
            if state.stepper.decide(now, &evidence) == Verdict::Step {
                self.raise(state, now.wall);
                self.advance(state);
            }
        });
    }

    /// The latest step since this process started.
    pub fn last_step(&self) -> Option<Step> {
        lock(&self.state).last_step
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

    /// Advances the clock and passes the reading to `then`. Returns `None` until the clock is set.
    fn read<T>(&self, then: impl FnOnce(&mut State, Reading) -> T) -> Option<T> {
        let state = &mut *lock(&self.state);
        if !state.is_set {
            let agreed_ns = self.starting_ns(self.peers.clock_agreed(self.env.wall_ns())?);
            let recorded = wire::Rfc3339(state.slewed.time_ns);
            (state.slewed, state.is_set) = (SlewedClock::new(agreed_ns, monotonic_now() - self.started), true);
            state.slewed.not_before(recorded);
            if self.peers.may_have_unrecorded_lag() {
                state.last_step = Some(startup::step_of_upgrade(recorded, Time(state.slewed.time_ns)));
            }
        }
        let now = self.advance(state);
        Some(then(state, now))
    }

    /// Raises the clock. During a lag that is a step, whether this node or another one has decided on it.
    fn raise(&self, state: &mut State, to: Time) {
        let from = Time(state.slewed.time_ns);
        state.slewed.raise(to.0);
        if state.stepper.has_lag() && from.until(to) >= LAG_MIN {
            tracing::info!(%from, %to, "the cluster's time has stepped forward");
            state.last_step = Some(Step::after(state.last_step, from, to));
            self.changed.notify_one();
        }
    }

    fn advance(&self, State { slewed, heartbeat_at, stepper, .. }: &mut State) -> Reading {
        // In the other order, a pause between the two readings would leave the clock behind by its length.
        let (at, wall_ns) = (monotonic_now() - self.started, self.env.wall_ns());
        // If the peers reject this node's wall clock, it is ignored and the clock runs at the same rate as the peers'
        // clocks. If it ran faster, it would pull their time forward once this node became a leader again.
        let target_ns = match self.peers.clock_off() {
            None => wall_ns,
            Some(_) if heartbeat_at.is_some_and(|seen| monotonic_now() - seen < HEARTBEAT_AGE_MAX) => i64::MIN,
            Some(_) => slewed.extrapolated_ns(at),
        };
        let now = Reading { at, wall: Time(wall_ns), time: slewed.move_to(target_ns, at) };
        if stepper.observe(now) {
            self.changed.notify_one();
        }
        now
    }
}

/// The error for a call that needs the time before the node knows it.
pub(crate) fn unconfirmed() -> wire::Error {
    CLOCK_OFF.refuse("no other node has confirmed this node's clock yet").retry_after_ms(100)
}

/// Repeats `attempt` for as long as it fails because the node does not know the time, but not beyond `deadline`.
pub async fn wait_for_time<T>(deadline: Instant, attempt: impl Fn() -> sdk::Result<T>) -> sdk::Result<T> {
    loop {
        match attempt() {
            Err(error) if error.is(&CLOCK_OFF) && monotonic_now() + 2 * WAIT_INTERVAL < deadline => {}
            result => return result,
        }
        // tidy: sleep because there is no notification when the peers agree with the clock
        tokio::time::sleep(WAIT_INTERVAL).await;
    }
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

    /// A machine whose wall clock is wrong by a given number of seconds. Unless that is 0, its peers reject its clock.
    struct Machine(Instant, AtomicI64);

    impl Env for Machine {
        fn wall_ns(&self) -> i64 {
            slewed::after(START + self.1.load(Ordering::Relaxed) * SECOND, monotonic_now() - self.0)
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
