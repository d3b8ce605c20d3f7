//! The calls that wait for the connection to one peer, with their limits and their cancellation.

use super::CallError;
use super::frame::BODY_BYTES_MAX;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU8, AtomicU64};
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::timeout_at;
use wire::error::reasons;

/// Makes calls to one peer, through the task that owns the connection.
pub struct Calls {
    commands: UnboundedSender<CallCommand>,
    next: AtomicU64,
    /// The permits for calls in flight, and for their bytes.
    pub(super) capacity: Arc<Semaphore>,
    bytes: Arc<Semaphore>,
}

/// A command to the connection's task. Each call in flight queues at most two: the call and its cancellation.
pub enum CallCommand {
    Call(Call),
    /// Cancel the call with this id, because its caller was dropped.
    Cancel(u64),
}

/// A call before it is sent.
pub struct Call {
    pub(super) id: u64,
    pub(super) kind: u8,
    pub(super) body: Bytes,
    deadline: Instant,
    send_state: Arc<SendState>,
    pub(super) answer: oneshot::Sender<Result<Bytes, CallError>>,
    pub(super) capacity: CallPermits,
}

/// A call's permits. The call owns them, not its caller, because a call that is queued behind a blocked connection
/// still uses memory after its caller has gone.
pub(super) type CallPermits = (OwnedSemaphorePermit, OwnedSemaphorePermit);

/// Decides, exactly once, whether the connection sent a call or its caller gave up first.
#[derive(Default)]
struct SendState(AtomicU8);

const QUEUED: u8 = 0;
const SENT: u8 = 1;
const GIVEN_UP: u8 = 2;

impl SendState {
    fn decide(&self, send_state: u8) -> bool {
        self.0.compare_exchange(QUEUED, send_state, Relaxed, Relaxed).is_ok()
    }
}

impl Calls {
    /// Creates a client that allows this many calls and bytes in flight.
    pub fn new(calls: usize, bytes: usize) -> (Calls, UnboundedReceiver<CallCommand>) {
        let (commands, inbox) = unbounded_channel();
        let semaphore = |permits: usize| Arc::new(Semaphore::new(permits.min(Semaphore::MAX_PERMITS)));
        (Calls { commands, next: AtomicU64::new(1), capacity: semaphore(calls), bytes: semaphore(bytes) }, inbox)
    }

    /// Makes a call. Dropping the future cancels it.
    pub async fn call(&self, kind: u8, body: Bytes, deadline: Instant) -> Result<Bytes, CallError> {
        let capacity = self.admit(&body)?;
        let (id, send_state) = (self.next.fetch_add(1, Relaxed), Arc::new(SendState::default()));
        let (answer, answered) = oneshot::channel();
        let call = Call { id, kind, body, deadline, send_state: send_state.clone(), answer, capacity };
        if self.commands.send(CallCommand::Call(call)).is_err() {
            return Err(CallError::NotSent("the peer left, or this node is stopping".into()));
        }
        let mut waiting = CancelOnDrop { id, send_state, commands: Some(&self.commands) };
        match timeout_at(deadline.into(), answered).await {
            Ok(Ok(answer)) => {
                waiting.commands = None;
                answer
            }
            // The connection's task answers every call that it takes, unless the peer leaves.
            Ok(Err(_)) if waiting.send_state.decide(GIVEN_UP) => {
                Err(CallError::NotSent("the peer left, or this node is stopping".into()))
            }
            Ok(Err(_)) => Err(CallError::Lost("the peer left, or this node is stopping".into())),
            Err(_) if waiting.send_state.decide(GIVEN_UP) => Err(late()),
            Err(_) => Err(CallError::TimedOut),
        }
    }

    fn admit(&self, body: &Bytes) -> Result<CallPermits, CallError> {
        if body.len() > BODY_BYTES_MAX {
            let why = format!("the call has {} bytes; the limit is {BODY_BYTES_MAX}", body.len());
            return Err(CallError::NotSent(why));
        }
        let full = |what: &str| {
            let why = format!("too {what} in flight to that node");
            CallError::Refused(reasons::OVERLOADED.refuse(why).retry_after_ms(100))
        };
        let capacity = self.capacity.clone().try_acquire_owned().map_err(|_| full("many calls are"))?;
        let bytes = self.bytes.clone().try_acquire_many_owned(body.len() as u32);
        Ok((capacity, bytes.map_err(|_| full("many bytes are"))?))
    }
}

pub(super) fn late() -> CallError {
    CallError::NotSent("the deadline passed before the call was sent".into())
}

/// Cancels a sent call when its caller is dropped.
struct CancelOnDrop<'a> {
    id: u64,
    send_state: Arc<SendState>,
    commands: Option<&'a UnboundedSender<CallCommand>>,
}

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(commands) = self.commands
            && !self.send_state.decide(GIVEN_UP)
            && self.send_state.0.load(Relaxed) == SENT
        {
            let _ = commands.send(CallCommand::Cancel(self.id));
        }
    }
}

impl Call {
    /// Claims the call for sending. Returns the whole milliseconds left, or `None` if it has expired or was abandoned.
    pub(super) fn take(&self, now: Instant) -> Option<u32> {
        let left = self.deadline.saturating_duration_since(now);
        // Less than a millisecond would be sent as 0, and the peer would reject the call.
        if left < Duration::from_millis(1) || !self.send_state.decide(SENT) {
            return None;
        }
        Some(u32::try_from(left.as_millis()).unwrap_or(u32::MAX))
    }

    pub(super) fn fail(self, why: &str) {
        let _ = self.answer.send(Err(CallError::NotSent(why.to_string())));
    }
}
