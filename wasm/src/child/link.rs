//! The worker's end of the connection to the node, for one request.

use super::grant::Grant;
use super::held::Held;
use super::tape::{Clock, Tape};
use super::task;
use crate::lock;
use crate::protocol::{FromWorker, Reply, Request, frame};
use guest::engine::{HostCall, HostReply, Replay, STEP_WAIT_MAX};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::{Duration, Instant, UNIX_EPOCH};
use wire::Rfc3339;

/// The pipe to the node, which all requests share.
pub type Output = Arc<Mutex<BufWriter<File>>>;
type OnReply = Box<dyn FnOnce(Reply) + Send>;

pub struct Link {
    id: u64,
    output: Output,
    calls: AtomicU32,
    waiting: Mutex<BTreeMap<u32, OnReply>>,
    cancelled: AtomicBool,
    tape: OnceLock<Mutex<Tape>>,
    has_idled: AtomicBool,
    /// A reading of the cluster's time, and when it was received.
    time: Mutex<Option<(Rfc3339, Instant)>>,
    pub waits: Mutex<Waits>,
    pub held: Held,
    pub grant: Grant,
}

/// The time that does not count towards the limit of a step.
#[derive(Default)]
pub struct Waits {
    pub for_connections: Duration,
    pub for_memory: Duration,
}

impl Link {
    pub fn new(id: u64, output: Output, grant: Grant) -> Link {
        let (calls, waiting, cancelled, tape, has_idled, waits, held) = Default::default();
        Link { id, output, calls, waiting, cancelled, tape, has_idled, time: Mutex::default(), waits, held, grant }
    }

    /// Raises the guest's wall clock to a time that the node has sent.
    pub fn set_time(&self, sent: Option<Rfc3339>, received: Instant) {
        let mut time = lock(&self.time);
        let current = time.map(|(time, at)| time.plus(received - at));
        *time = sent.max(current).map(|time| (time, received));
    }

    /// Returns the time since 1970, without recording or replaying it.
    pub fn wall_time(&self) -> Duration {
        match *lock(&self.time) {
            Some((time, at)) => Rfc3339(0).until(time) + at.elapsed(),
            None => UNIX_EPOCH.elapsed().unwrap_or_default(),
        }
    }

    pub fn time_waited(&self) -> Duration {
        let waits = lock(&self.waits);
        (waits.for_connections + waits.for_memory).min(STEP_WAIT_MAX)
    }

    /// Lets the node give the guest's running slot to another one.
    pub fn note_idle(&self) {
        if !self.has_idled.swap(true, Ordering::Relaxed) {
            self.send(&FromWorker::Idle { id: self.id });
        }
    }

    /// Asks the node to raise the guest's grant to `bytes`.
    pub fn ask_for_memory(&self, bytes: u64) {
        self.send(&FromWorker::Grow { id: self.id, bytes });
    }

    pub fn start_tape(&self, replay: Replay) {
        self.tape.get_or_init(|| Mutex::new(Tape::new(replay)));
    }

    /// Returns the tape, if the invocation has a journal.
    pub fn tape(&self) -> Option<MutexGuard<'_, Tape>> {
        self.tape.get().map(lock)
    }

    /// Returns the time that the guest sees when a clock shows `real`.
    pub fn read_clock(&self, clock: Clock, real: Duration) -> Duration {
        self.tape().map_or(real, |mut tape| tape.read(clock, real))
    }

    /// Sends a message. Errors can be ignored: if the node is gone, the worker's input closes too and the process
    /// exits.
    pub fn send(&self, message: &FromWorker) {
        let bytes = frame(message);
        let _ = lock(&self.output).write_all(&bytes);
        // Each write to the pipe wakes the node, so the guests that are about to run get to add their messages.
        let output = self.output.clone();
        task::postpone_if_busy(move || drop(lock(&output).flush()));
    }

    /// Makes a host call. See [`Link::request`].
    pub fn call(&self, call: HostCall, on_reply: impl FnOnce(HostReply) + Send + 'static) {
        self.request(Request::Call(call), |reply| on_reply(reply.map(|reply| reply.response)));
    }

    /// Sends a request. `on_reply` runs on the thread that reads the node's messages, so it must not block.
    pub fn request(&self, request: Request, on_reply: impl FnOnce(Reply) + Send + 'static) {
        let call = self.calls.fetch_add(1, Ordering::Relaxed);
        lock(&self.waiting).insert(call, Box::new(on_reply));
        let observed = self.tape().and_then(|mut tape| tape.take());
        self.send(&FromWorker::Call { id: self.id, call, request, observed });
    }

    pub fn reply(&self, call: u32, reply: Reply) {
        let on_reply = lock(&self.waiting).remove(&call);
        if let Some(on_reply) = on_reply {
            on_reply(reply);
        }
    }

    pub fn cancel(&self) {
        self.cancelled.store(true, Ordering::Relaxed);
    }

    pub fn is_cancelled(&self) -> bool {
        self.cancelled.load(Ordering::Relaxed)
    }
}
