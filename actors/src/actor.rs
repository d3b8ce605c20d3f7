//! The actor of a shard: a [`Host`] with a mailbox, the node's clock, and rest when nobody calls.

use crate::clock::{Clock, steady};
use crate::host::{Host, Place};
use crate::mailbox::Mailbox;
use crate::parcel::Carrier;
use crate::shard::{Now, Resting};
use crate::surroundings::Surroundings;
use crate::words::Words;
use cluster::group::Group;
use cluster::node::Slot;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use sdk::{Service, Time};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// What an actor of a shard hears beside its mailbox.
pub enum Msg {
    /// There is something in the mailbox.
    Wake,
    /// A proposal ended, or a parcel's carrier is back.
    Heard,
    /// A timer is due.
    Due,
    /// Look for due rows, and whether to rest.
    Tick,
    /// Which entities are left alone?
    Tell(oneshot::Sender<Vec<Resting>>),
}

/// What a shard works on, and how.
#[derive(Clone)]
pub struct Seat {
    pub service: Arc<Service>,
    pub group: Arc<dyn Group>,
    pub rows: Arc<Slot>,
    pub mailbox: Arc<Mailbox>,
    pub clock: Arc<Clock>,
    pub surroundings: Arc<dyn Surroundings>,
    pub carrier: Arc<dyn Carrier>,
    /// How many groups own entities.
    pub groups: u16,
    /// The cluster's own.
    pub key: [u8; 32],
    /// Where browsers reach the cluster.
    pub public_url: Arc<str>,
    /// A shard with nothing to do goes after this long; the next call brings it back.
    pub idle: Duration,
}

/// Timers that are further ahead are left to a later look round.
const WAKES_AHEAD: Duration = Duration::from_secs(10);

pub struct ShardActor;

pub struct State {
    seat: Seat,
    host: Host,
    words: Arc<Words>,
    used: Instant,
    /// A message [`Msg::Due`] is under way for then.
    wakes: Option<Time>,
}

impl Actor for ShardActor {
    type Msg = Msg;
    type State = State;
    type Arguments = Seat;

    async fn pre_start(&self, myself: ActorRef<Msg>, seat: Seat) -> Result<State, ActorProcessingErr> {
        let place = Place {
            service: seat.service.clone(),
            group: seat.group.clone(),
            rows: seat.rows.clone(),
            inbox: seat.mailbox.clone(),
            carrier: seat.carrier.clone(),
            groups: seat.groups,
            key: seat.key,
            public_url: seat.public_url.clone(),
        };
        // An actor that is gone left nothing behind: its view closes with the next one's opening.
        let words = Arc::new(Words::default());
        let post = Arc::new({
            let words = words.clone();
            move |word| {
                if words.put(word) {
                    drop(myself.cast(Msg::Heard));
                }
            }
        });
        let (random, mutants) = (seat.surroundings.random(), seat.surroundings.mutants());
        Ok(State {
            seat,
            host: Host::new(place, post, random).with_mutants(mutants),
            words,
            used: steady(),
            wakes: None,
        })
    }

    async fn handle(&self, myself: ActorRef<Msg>, message: Msg, state: &mut State) -> Result<(), ActorProcessingErr> {
        let Some(time) = state.seat.clock.now_after(state.host.latest()) else {
            // Nothing can be under way yet, and a later tick finds what waits.
            state.seat.mailbox.heard();
            return Ok(());
        };
        let now = Now { time, instant: steady() };
        if let Msg::Wake = message {
            // What comes in from here on sends a wake-up of its own.
            state.seat.mailbox.heard();
            state.used = now.instant;
        }
        state.host.hear(state.words.take(), now);
        match message {
            Msg::Wake | Msg::Heard => {}
            Msg::Due => {
                state.wakes = None;
                state.host.fire(now);
            }
            Msg::Tell(reply) => drop(reply.send(state.host.resting(now.instant))),
            Msg::Tick => {
                state.host.tick(now);
                let rested = now.instant - state.used >= state.seat.idle && state.host.is_idle(now);
                if rested && state.seat.mailbox.detach(myself.get_id()) {
                    myself.stop(Some("idle".into()));
                }
            }
        }
        state.wake(&myself, now.time);
        if state.host.awaits_word() && !state.words.await_next() {
            drop(myself.cast(Msg::Heard));
        }
        Ok(())
    }
}

impl State {
    /// Has the next timer fire in time. One that is due already and could not is tried again at the next look round, or when
    /// what keeps it is settled.
    fn wake(&mut self, myself: &ActorRef<Msg>, now: Time) {
        let Some(next) = self.host.next_timer() else { return };
        let soon = next.0 > now.0 && next.0 - now.0 <= WAKES_AHEAD.as_nanos() as i64;
        if soon && self.wakes.is_none_or(|wakes| wakes > next) {
            self.wakes = Some(next);
            // To the next whole millisecond of the machine's timers: not early.
            let wait = Duration::from_nanos((next.0 - now.0) as u64) + Duration::from_millis(1);
            drop(myself.send_after(wait, || Msg::Due));
        }
    }
}
