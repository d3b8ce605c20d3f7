//! The actor of a shard, which gives a [`ShardDriver`] a task, a mailbox and the node's clock.
//!
//! An actor is started by the first call to its shard, and stops (is *passivated*) when it has been idle for a while.

pub(crate) mod events;
pub(crate) mod mailbox;
pub(crate) mod supervisor;

use crate::blocking::{SlowRuns, block_for_shard};
use crate::clock::{Clock, monotonic_now};
use crate::driver::{ShardConfig, ShardDriver};
use crate::env::Env;
use crate::format::ActiveFormat;
use crate::holds::Holds;
use crate::shard::{Now, QuarantineEntry};
use events::EventQueue;
use mailbox::Mailbox;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use sdk::Time;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// The control messages of a shard's actor. User work arrives through the mailbox instead.
pub enum ActorMessage {
    /// The mailbox has work.
    Wake,
    /// The event queue has events.
    Events,
    /// A timer is due.
    TimerDue,
    /// Delete expired rows, and stop if idle.
    Tick,
    /// Report the quarantined entities.
    GetQuarantined(oneshot::Sender<Vec<QuarantineEntry>>),
}

/// What is needed to start the actor of a shard.
#[derive(Clone)]
pub struct ActorConfig {
    pub shard: ShardConfig,
    /// The shard's inbox, as a concrete `Mailbox` rather than a trait object.
    pub mailbox: Arc<Mailbox>,
    pub clock: Arc<Clock>,
    pub env: Arc<dyn Env>,
    pub(crate) format: ActiveFormat,
    pub holds: Holds,
    /// An actor with nothing to do stops after this long. The next call starts another.
    pub idle_timeout: Duration,
}

/// A timer that is further ahead than this is scheduled by a later tick.
const TIMER_HORIZON: Duration = Duration::from_secs(10);

pub struct ShardActor;

pub struct State {
    driver: ShardDriver,
    mailbox: Arc<Mailbox>,
    clock: Arc<Clock>,
    format: ActiveFormat,
    idle_timeout: Duration,
    events: Arc<EventQueue>,
    last_used: Instant,
    /// The time for which an [`ActorMessage::TimerDue`] is already scheduled.
    timer_wake_at: Option<Time>,
    /// Tracks whether recent messages were slow to handle, as they are when rows must be read from disk.
    slow_runs: Arc<SlowRuns>,
}

impl Actor for ShardActor {
    type Msg = ActorMessage;
    type State = State;
    type Arguments = ActorConfig;

    async fn pre_start(
        &self,
        myself: ActorRef<ActorMessage>,
        config: ActorConfig,
    ) -> Result<State, ActorProcessingErr> {
        let ActorConfig { shard, mailbox, clock, env, format, holds, idle_timeout } = config;
        // No clean-up is needed after a previous actor. The new actor's first log entry starts a new epoch, which
        // invalidates the previous actor's speculative state.
        let events = Arc::new(EventQueue::default());
        let on_event = Arc::new({
            let events = events.clone();
            move |event| {
                if events.put(event) {
                    drop(myself.cast(ActorMessage::Events));
                }
            }
        });
        let (random, mutants) = (env.random(), env.mutants());
        Ok(State {
            driver: ShardDriver::new(shard, on_event, random)
                .with_mutants(mutants)
                .with_holds(holds)
                .with_steps_of(clock.clone())
                .with_local_messages_max(env.local_messages_max()),
            mailbox,
            clock,
            format,
            idle_timeout,
            events,
            last_used: monotonic_now(),
            timer_wake_at: None,
            slow_runs: Arc::default(),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<ActorMessage>,
        message: ActorMessage,
        state: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        let slow_runs = state.slow_runs.clone();
        let work = || slow_runs.timed(|| state.handle(&myself, message));
        if slow_runs.begin() {
            block_for_shard(work).await
        } else {
            work()
        }
        Ok(())
    }
}

impl State {
    fn handle(&mut self, myself: &ActorRef<ActorMessage>, message: ActorMessage) {
        if matches!(message, ActorMessage::Wake) && !self.driver.is_open() {
            // A log that was just replayed may hold a much later time than the node's clock. Rows that the shard wrote
            // before the clock caught up would expire early. An error is ignored here, because the shard itself reports
            // it if it cannot read the time of its last log entry.
            drop(self.clock.follow_replicas());
        }
        let Some(time) = self.clock.now_after(self.driver.latest()) else {
            // The clock is not set yet, so nothing is in flight. A later tick picks up the waiting work.
            self.mailbox.wake_received();
            return;
        };
        let now = Now { time, instant: monotonic_now() };
        if let ActorMessage::Wake = message {
            // Anything that arrives after this sends a new wake-up.
            self.mailbox.wake_received();
            self.last_used = now.instant;
        }
        self.driver.set_format(self.format.get());
        self.driver.set_migrating(!self.format.is_migrated());
        self.driver.handle_events(self.events.take(), now);
        match message {
            ActorMessage::Wake | ActorMessage::Events => {}
            ActorMessage::TimerDue => {
                self.timer_wake_at = None;
                self.driver.fire(now);
            }
            ActorMessage::GetQuarantined(reply) => drop(reply.send(self.driver.quarantined(now.instant))),
            ActorMessage::Tick => {
                self.driver.tick(now);
                let is_idle = now.instant - self.last_used >= self.idle_timeout && self.driver.is_idle(now);
                if is_idle && self.mailbox.detach(myself.get_id()) {
                    myself.stop(Some("idle".into()));
                }
            }
        }
        self.schedule_timer(myself, now.time);
        if self.driver.awaits_event() && !self.events.await_next() {
            drop(myself.cast(ActorMessage::Events));
        }
    }

    /// Schedules a wake-up for the next timer. A timer that is already due but could not fire is retried on the next
    /// tick, or when the proposal that blocks it has an outcome.
    fn schedule_timer(&mut self, myself: &ActorRef<ActorMessage>, now: Time) {
        let Some(next) = self.driver.next_timer() else { return };
        let soon = next.0 > now.0 && next.0 - now.0 <= TIMER_HORIZON.as_nanos() as i64;
        if soon && self.timer_wake_at.is_none_or(|at| at > next) {
            self.timer_wake_at = Some(next);
            // The runtime's timers have a resolution of one millisecond, and this one must not fire early.
            let wait = Duration::from_nanos((next.0 - now.0) as u64) + Duration::from_millis(1);
            drop(myself.send_after(wait, || ActorMessage::TimerDue));
        }
    }
}
