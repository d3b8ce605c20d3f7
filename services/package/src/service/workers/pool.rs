//! The workers of one installation on one node.
//!
//! A worker has as many *slots* as its concurrency. A call first reserves a slot, and then hands its request over. The
//! slot stays taken until the worker answers, even after the deadline, because the handler may still be running.

use super::answer;
use super::ticket::{NO_CALL, Ticket};
use crate::api::*;
use crate::service::contract::Compiled;
use futures::channel::{mpsc, oneshot};
use futures::future::{Either, select};
use guest::http::{HttpResponse, user_header};
use guest::reasons::TIME_LIMIT;
use sdk::end_user::EndUser;
use sdk::prelude::*;
use serde_json::Value;
use std::collections::{BTreeMap, VecDeque};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use wire::Outcome;

/// How long a call waits for a free slot.
pub const SLOT_WAIT: Duration = Duration::from_secs(2);
/// No call is overdue sooner, so that a caller cannot take workers out of service with a tiny deadline.
const OVERDUE_AFTER_MIN: Duration = Duration::from_secs(1);

/// A call that no worker has got yet.
pub struct Work {
    pub item: ServeResponse,
    pub declared: Arc<Compiled>,
}

impl Work {
    pub fn new(id: String, endpoint: &str, request: Value, caller: Option<&EndUser>, declared: Arc<Compiled>) -> Work {
        let Value::Object(request) = request else { unreachable!("an admitted request is an object") };
        let describe = |user| serde_json::from_str(&user_header(user).value).expect("the header is a JSON object");
        let user = caller.filter(|user| user.is_signed_in()).map(describe);
        let item = ServeResponse::default().id(id).endpoint(endpoint.into()).request(JsonObject(request)).user(user);
        Work { item, declared }
    }
}

pub struct Pool {
    node: NodeContext,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    workers: BTreeMap<u64, Connected>,
    /// The endpoint of each call that waits for a slot, in the order of arrival.
    waiting: VecDeque<(String, oneshot::Sender<Slot>)>,
    last_call: u64,
}

struct Connected {
    request: ServeRequest,
    /// The slots bound this channel.
    items: mpsc::UnboundedSender<ServeResponse>,
    reserved: usize,
    calls: BTreeMap<u64, Unanswered>,
    last_call: u64,
    answered_at: Time,
    is_draining: bool,
}

struct Unanswered {
    declared: Arc<Compiled>,
    deadline: Time,
    overdue_at: Time,
    result: oneshot::Sender<Result<HttpResponse>>,
}

impl Connected {
    fn handles(&self, endpoint: &str) -> bool {
        self.request.endpoints.iter().any(|own| own == endpoint)
    }

    fn taken(&self) -> usize {
        self.reserved + self.calls.len()
    }

    fn is_overdue(&self, now: Time) -> bool {
        self.calls.values().any(|call| self.answered_at < call.overdue_at && call.overdue_at <= now)
    }

    fn is_free(&self, now: Time) -> bool {
        self.taken() < self.request.concurrency as usize && !self.is_draining && !self.is_overdue(now)
    }
}

impl Pool {
    pub fn new(node: NodeContext) -> Arc<Pool> {
        Arc::new(Pool { node, state: Mutex::default() })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn register(self: &Arc<Pool>, mut request: ServeRequest) -> Registration {
        request.concurrency = request.concurrency.max(1);
        let worker = u64::from_le_bytes(self.node.random());
        let (sender, items) = mpsc::unbounded();
        let connected = Connected {
            request,
            items: sender,
            reserved: 0,
            calls: BTreeMap::new(),
            last_call: NO_CALL,
            answered_at: Time::default(),
            is_draining: false,
        };
        self.lock().workers.insert(worker, connected);
        self.update(worker, |_, _| ());
        Registration { pool: self.clone(), ticket: Ticket { node: self.node.node(), worker, call: NO_CALL }, items }
    }

    /// Changes a worker, and then gives its free slots to waiting calls, or removes it if it has drained.
    fn update<T>(self: &Arc<Pool>, id: u64, change: impl FnOnce(&mut Connected, Time) -> T) -> Option<T> {
        let now = self.node.now();
        let mut state = self.lock();
        let State { workers, waiting, .. } = &mut *state;
        let worker = workers.get_mut(&id)?;
        let changed = change(worker, now);
        let mut served = vec![];
        while worker.is_free(now)
            && let Some(at) = waiting.iter().position(|(endpoint, _)| worker.handles(endpoint))
        {
            if let Some((_, waiter)) = waiting.remove(at).filter(|(_, waiter)| !waiter.is_canceled()) {
                worker.reserved += 1;
                served.push(waiter);
            }
        }
        if worker.is_draining && worker.calls.values().all(|call| call.overdue_at <= now) {
            workers.remove(&id);
        }
        // A slot that nobody receives takes the lock when it is dropped.
        drop(state);
        for waiter in served {
            let _ = waiter.send(Slot { pool: self.clone(), worker: Some(id) });
        }
        Some(changed)
    }

    /// Reserves a slot of the least busy worker, if one is free.
    pub fn try_reserve(self: &Arc<Pool>, endpoint: &str) -> Option<Slot> {
        self.reserve_in(&mut self.lock(), endpoint)
    }

    fn reserve_in(self: &Arc<Pool>, state: &mut State, endpoint: &str) -> Option<Slot> {
        let now = self.node.now();
        let free = state.workers.iter_mut().filter(|(_, worker)| worker.handles(endpoint) && worker.is_free(now));
        let (id, worker) = free.min_by_key(|(_, worker)| (worker.taken(), worker.last_call))?;
        worker.reserved += 1;
        Some(Slot { pool: self.clone(), worker: Some(*id) })
    }

    /// Waits for a slot. This is cancel-safe.
    pub async fn reserve(self: &Arc<Pool>, endpoint: &str) -> Slot {
        let (waiter, slot) = oneshot::channel();
        {
            let mut state = self.lock();
            if let Some(slot) = self.reserve_in(&mut state, endpoint) {
                return slot;
            }
            while state.waiting.front().is_some_and(|(_, waiter)| waiter.is_canceled()) {
                state.waiting.pop_front();
            }
            state.waiting.push_back((endpoint.into(), waiter));
        }
        slot.await.expect("the pool drops only the waiters that have left")
    }

    pub fn handles(&self, endpoint: &str) -> bool {
        self.lock().workers.values().any(|worker| worker.handles(endpoint))
    }

    pub fn has_room(&self, endpoint: &str) -> bool {
        let now = self.node.now();
        self.lock().workers.values().any(|worker| worker.handles(endpoint) && worker.is_free(now))
    }

    /// Applies the `Reply` of one of this node's workers.
    pub fn reply(self: &Arc<Pool>, ticket: Ticket, request: ReplyRequest) -> Result<ReplyResponse> {
        let found = self.update(ticket.worker, |worker, now| {
            worker.is_draining |= request.drain;
            worker.calls.remove(&ticket.call).inspect(|_| worker.answered_at = now)
        });
        let Some(Some(call)) = found else {
            return Ok(ReplyResponse { accepted: found.is_some() && ticket.call == NO_CALL && request.drain });
        };
        // A worker that ends its handler at the deadline reports a crash, which may overtake the call's own timer.
        if call.deadline <= self.node.now() {
            let _ = call.result.send(Err(too_late()));
            return Ok(ReplyResponse { accepted: false });
        }
        match answer::check(&call.declared, request) {
            Ok(result) => Ok(ReplyResponse { accepted: call.result.send(result).is_ok() }),
            Err(mistake) => {
                let for_worker = BAD_REPLY.because(mistake.detail.clone());
                let _ = call.result.send(Err(mistake));
                Err(for_worker)
            }
        }
    }

    pub fn list(&self) -> Vec<Worker> {
        let now = self.node.now();
        let describe = |worker: &Connected| {
            let status = match (worker.is_draining, worker.is_overdue(now)) {
                (true, _) => "draining",
                (false, true) => "overdue",
                (false, false) => READY,
            };
            let ServeRequest { label, endpoints, concurrency, .. } = worker.request.clone();
            let calls = worker.calls.len() as u32;
            Worker { label, node: self.node.node(), endpoints, concurrency, calls, status: status.into() }
        };
        self.lock().workers.values().map(describe).collect()
    }
}

/// A worker's place in the pool. Dropping it fails the worker's unanswered calls.
pub struct Registration {
    pool: Arc<Pool>,
    pub ticket: Ticket,
    /// The worker's calls. They end when it has drained.
    pub items: mpsc::UnboundedReceiver<ServeResponse>,
}

impl Registration {
    /// Ends a drain that waits only for overdue calls.
    pub fn review(&self) {
        self.pool.update(self.ticket.worker, |_, _| ());
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.pool.lock().workers.remove(&self.ticket.worker);
    }
}

/// A reserved slot, which becomes free again if it is dropped.
pub struct Slot {
    pool: Arc<Pool>,
    /// It is `None` once a call has taken the reservation's place.
    worker: Option<u64>,
}

impl Slot {
    /// Sends the work to the worker, and returns its future result. If the worker has left or begun to drain since the
    /// reservation, this returns `None` and leaves the work as it is.
    pub fn hand_over<'a>(
        mut self,
        cx: &'a Cx,
        work: &mut Work,
    ) -> Option<impl Future<Output = Result<HttpResponse>> + use<'a>> {
        let time = Duration::from_millis(work.item.time_ms.into());
        let now = self.pool.node.now();
        let (deadline, overdue_at) = (now.plus(time), now.plus(time.max(OVERDUE_AFTER_MIN)));
        let mut state = self.pool.lock();
        state.last_call += 1;
        let ticket = Ticket { node: self.pool.node.node(), worker: self.worker?, call: state.last_call };
        let worker = state.workers.get_mut(&ticket.worker).filter(|worker| !worker.is_draining)?;
        self.worker = None;
        worker.reserved -= 1;
        worker.last_call = ticket.call;
        let (result, answered) = oneshot::channel();
        worker.calls.insert(ticket.call, Unanswered { declared: work.declared.clone(), deadline, overdue_at, result });
        // The receiver is dropped only after its worker has left the pool.
        let _ = worker.items.unbounded_send(std::mem::take(&mut work.item).ticket(ticket.print(&worker.request.name)));
        Some(async move {
            match within(cx, time, answered).await {
                Some(Ok(result)) => result,
                Some(Err(oneshot::Canceled)) => Err(lost("the worker disconnected before it answered")),
                None => Err(too_late()),
            }
        })
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        if let Some(id) = self.worker {
            self.pool.update(id, |worker, _| worker.reserved -= 1);
        }
    }
}

fn too_late() -> Error {
    TIME_LIMIT.because("the worker has not answered in time").with_outcome(Outcome::Unknown)
}

/// Returns the error for a call that a worker may have begun. Clients retry it.
pub fn lost(why: &str) -> Error {
    WORKER_LOST.refuse(why).with_outcome(Outcome::Unknown)
}

/// Returns the output of `work`, unless that takes longer than `time`.
pub async fn within<T>(cx: &Cx, time: Duration, work: impl Future<Output = T>) -> Option<T> {
    // tidy: sleep because this is a time limit
    match select(pin!(work), pin!(cx.sleep(time))).await {
        Either::Left((output, _)) => Some(output),
        Either::Right(_) => None,
    }
}
