//! Passes reserved turns in memory to the workers that are asking this node for work (P42).

use super::inbox::PICKUP;
use super::mutants::Mutant;
use super::rows::{OUTLIVES_CALLER, fresh, split, within};
use crate::api::*;
use futures::FutureExt;
use futures::channel::oneshot;
use sdk::prelude::*;
use service_support_common::inner;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// How long workers are served from memory after the class's stored queue was found empty.
const EMPTY_FOR: Duration = Duration::from_millis(10);

/// The queues of a node, by account and class.
#[derive(Default)]
struct Queues(Mutex<BTreeMap<(Arc<str>, String), Queue>>);

#[derive(Default)]
struct Queue {
    /// The turns, each with a sender that is dropped when a worker takes it.
    turns: Vec<(Turn, oneshot::Sender<()>)>,
    /// Dropping these wakes the calls of `Take` that wait for a turn.
    sleepers: Vec<oneshot::Sender<()>>,
    takers: u32,
    expected_until: Time,
    empty_until: Time,
}

impl Queue {
    fn has_workers(&self, now: Time) -> bool {
        self.takers > 0 || now < self.expected_until
    }
}

fn with_queue<T>(cx: &Cx, class: &str, change: impl FnOnce(&mut Queue, Time) -> T) -> T {
    let queues = cx.node_context().resources().get_or_default::<Queues>();
    let (key, now) = ((cx.account(), class.to_string()), cx.node_context().now());
    let mut all = queues.0.lock().unwrap_or_else(PoisonError::into_inner);
    if !all.contains_key(&key) {
        all.retain(|_, queue| queue.has_workers(now) || !queue.turns.is_empty());
    }
    change(all.entry(key).or_default(), now)
}

/// Returns whether a worker is likely to take a turn from this node.
pub fn has_workers(cx: &Cx, class: &str) -> bool {
    with_queue(cx, class, |queue, now| queue.has_workers(now))
}

/// Works like [`offer`], without waiting for the result.
pub fn offer_in_task(cx: &Cx, entity: String, reserved: Reserved) {
    cx.spawn(OUTLIVES_CALLER, move |cx: Cx| async move { offer(&fresh(&cx), &entity, reserved).await }).now_or_never();
}

/// Returns whether a worker has taken the turn from this node. Otherwise the actor goes to its class's stored queue.
pub async fn offer(cx: &Cx, entity: &str, reserved: Reserved) -> Result<bool> {
    if let Ok(Some(turn)) = read_turn(cx, entity, &reserved).await {
        let ((sender, taken), class) = (oneshot::channel(), split(entity).0);
        with_queue(cx, class, |queue, _| {
            queue.turns.push((turn, sender));
            queue.sleepers.clear();
        });
        let withdraw = |queue: &mut Queue, _: Time| {
            queue.turns.extract_if(.., |(turn, _)| turn.revision == reserved.revision).count() > 0
        };
        if within(cx, PICKUP, taken).await.is_some() || !with_queue(cx, class, withdraw) {
            return Ok(true);
        }
    }
    cx.call(HandOverRequest { entity: entity.into(), unused: reserved.revision }).await.map(|_| false)
}

/// Reads a reserved turn, unless another has replaced it.
pub async fn read_turn(cx: &Cx, entity: &str, reserved: &Reserved) -> Result<Option<Turn>> {
    if reserved.messages == 0 {
        return Ok(None);
    }
    let mut turn = cx.call(ReadTurnRequest::default().entity(entity.into())).await?.turn;
    turn.messages.truncate(reserved.messages as usize);
    if Mutant::OfferUnstored.is_on() && turn.revision != reserved.revision && turn.messages.len() == 1 {
        (turn.messages[0].id, turn.revision) = (reserved.revision.clone(), reserved.revision.clone());
    }
    Ok((turn.revision == reserved.revision).then_some(turn))
}

/// Counts a call of `Take` as waiting until it is dropped.
pub struct Taker<'a> {
    cx: &'a Cx,
    request: &'a TakeRequest,
}

impl<'a> Taker<'a> {
    pub fn new(cx: &'a Cx, request: &'a TakeRequest) -> Taker<'a> {
        with_queue(cx, &request.class, |queue, _| queue.takers += 1);
        Taker { cx, request }
    }

    /// Returns whether actors wait in the class's stored queue, which the turns in memory must not starve.
    pub async fn finds_stored_queue(&self) -> Result<bool> {
        let (cx, class) = (self.cx, &self.request.class);
        if with_queue(cx, class, |queue, now| now < queue.empty_until) {
            return Ok(false);
        }
        let any = inner::call(cx, OfferedRequest { entity: class_id(class) }).await?.any;
        if !any {
            with_queue(cx, class, |queue, now| queue.empty_until = now.plus(EMPTY_FOR));
        }
        Ok(any)
    }

    /// Waits for turns whose state the worker can read. This method is cancel-safe.
    pub async fn turns(&self) -> Vec<Turn> {
        let (limit, version) = (self.request.limit.max(1) as usize, self.request.state_version.max(1));
        loop {
            let (sleeper, woken) = oneshot::channel();
            let turns: Vec<Turn> = with_queue(self.cx, &self.request.class, |queue, _| {
                queue.sleepers.retain(|sleeper| !sleeper.is_canceled());
                queue.sleepers.push(sleeper);
                let readable = queue.turns.extract_if(.., |(turn, _)| turn.state_version <= version);
                readable.take(limit).map(|(turn, _)| turn).collect()
            });
            if !turns.is_empty() {
                return turns;
            }
            let _ = woken.await;
        }
    }
}

impl Drop for Taker<'_> {
    fn drop(&mut self) {
        with_queue(self.cx, &self.request.class, |queue, now| {
            (queue.takers, queue.expected_until) = (queue.takers - 1, now.plus(PICKUP));
        });
    }
}
