//! The actor of a shard: a [`ShardDriver`] with a mailbox, the node's clock, and rest when nobody calls.

pub(crate) mod events;
pub(crate) mod mailbox;
pub(crate) mod supervisor;

use crate::actor::events::EventQueue;
use crate::actor::mailbox::Mailbox;
use crate::clock::{Clock, monotonic_now};
use crate::driver::{ShardConfig, ShardDriver};
use crate::env::Env;
use crate::shard::{Now, QuarantineEntry};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use sdk::Time;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// What an actor of a shard hears beside its mailbox.
pub enum ActorMessage {
    /// There is something in the mailbox.
    Wake,
    /// A proposal ended, or a parcel's carrier is back.
    Events,
    /// A timer is due.
    TimerDue,
    /// Look for due rows, and whether to rest.
    Tick,
    /// Which entities are left alone?
    GetQuarantined(oneshot::Sender<Vec<QuarantineEntry>>),
}

/// What a shard works on, and how.
#[derive(Clone)]
pub struct ActorConfig {
    pub shard: ShardConfig,
    /// The shard's inbox, under its concrete type.
    pub mailbox: Arc<Mailbox>,
    pub clock: Arc<Clock>,
    pub env: Arc<dyn Env>,
    /// An actor with nothing to do stops after this long. The next call starts another.
    pub idle_timeout: Duration,
}

/// Timers that are further ahead are left to a later look round.
const TIMER_HORIZON: Duration = Duration::from_secs(10);

pub struct ShardActor;

pub struct State {
    driver: ShardDriver,
    mailbox: Arc<Mailbox>,
    clock: Arc<Clock>,
    idle_timeout: Duration,
    events: Arc<EventQueue>,
    last_used: Instant,
    /// A message [`ActorMessage::TimerDue`] is under way for then.
    timer_wake_at: Option<Time>,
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
        let ActorConfig { shard, mailbox, clock, env, idle_timeout } = config;
        // An actor that is gone left nothing behind: its view closes with the next one's opening.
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
            driver: ShardDriver::new(shard, on_event, random).with_mutants(mutants),
            mailbox,
            clock,
            idle_timeout,
            events,
            last_used: monotonic_now(),
            timer_wake_at: None,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<ActorMessage>,
        message: ActorMessage,
        state: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        let Some(time) = state.clock.now_after(state.driver.latest()) else {
            // Nothing can be under way yet, and a later tick finds what waits.
            state.mailbox.wake_received();
            return Ok(());
        };
        let now = Now { time, instant: monotonic_now() };
        if let ActorMessage::Wake = message {
            // What comes in from here on sends a wake-up of its own.
            state.mailbox.wake_received();
            state.last_used = now.instant;
        }
        state.driver.handle_events(state.events.take(), now);
        match message {
            ActorMessage::Wake | ActorMessage::Events => {}
            ActorMessage::TimerDue => {
                state.timer_wake_at = None;
                state.driver.fire(now);
            }
            ActorMessage::GetQuarantined(reply) => drop(reply.send(state.driver.quarantined(now.instant))),
            ActorMessage::Tick => {
                state.driver.tick(now);
                let is_idle = now.instant - state.last_used >= state.idle_timeout && state.driver.is_idle(now);
                if is_idle && state.mailbox.detach(myself.get_id()) {
                    myself.stop(Some("idle".into()));
                }
            }
        }
        state.schedule_timer(&myself, now.time);
        if state.driver.awaits_event() && !state.events.await_next() {
            drop(myself.cast(ActorMessage::Events));
        }
        Ok(())
    }
}

impl State {
    /// Has the next timer fire in time. One that is due already and could not is tried again at the next look round, or when
    /// what keeps it is settled.
    fn schedule_timer(&mut self, myself: &ActorRef<ActorMessage>, now: Time) {
        let Some(next) = self.driver.next_timer() else { return };
        let soon = next.0 > now.0 && next.0 - now.0 <= TIMER_HORIZON.as_nanos() as i64;
        if soon && self.timer_wake_at.is_none_or(|at| at > next) {
            self.timer_wake_at = Some(next);
            // To the next whole millisecond of the machine's timers: not early.
            let wait = Duration::from_nanos((next.0 - now.0) as u64) + Duration::from_millis(1);
            drop(myself.send_after(wait, || ActorMessage::TimerDue));
        }
    }
}
