//! The node's connection to one worker process.

use crate::lock;
use crate::protocol::{FromWorker, MESSAGE_BYTES_MAX, REQUESTS_MAX, Reply, Request, ToWorker, WORKER, frame_with_body};
use futures::future::{AbortHandle, BoxFuture, abortable};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt, TryFutureExt};
use guest::engine::memory::Reservation;
use guest::engine::slots::Slot;
use guest::engine::{
    CONCURRENT_CALLS_MAX, Failure, Host, HostCall, Lane, Report, STEP_WAIT_MAX, StreamCall, StreamReply,
};
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout};
use tokio::sync::mpsc;
use tokio::time::Instant;
use wire::error::reasons::BAD_BODY;

/// The worker enforces the time limits itself, so it is killed only if a request is overdue by this much.
const OVERDUE: Duration = Duration::from_secs(10);
const OVERDUE_CHECKED_EVERY: Duration = Duration::from_secs(1);
/// How often the worker is told that a step is waiting for a connection.
const WAITS_REPORTED_EVERY: Duration = Duration::from_millis(100);
/// Messages are joined up to about the capacity of a pipe.
const BATCH_BYTES: usize = 64 << 10;

pub struct Worker {
    outbox: mpsc::UnboundedSender<Vec<u8>>,
    /// The requests that the worker has not finished. It is `None` once the process has exited.
    pending: Mutex<Option<BTreeMap<u64, Pending>>>,
    next_id: AtomicU64,
}

/// A request that the worker is running. It holds its slot and its memory until the worker finishes it, even if its
/// caller has stopped waiting.
struct Pending {
    messages: mpsc::Sender<FromWorker>,
    due: Instant,
    admitted: Admitted,
}

/// What a guest holds while it runs. Outside a node, or under a virtual clock, it may need neither.
#[derive(Default)]
pub struct Admitted {
    pub slot: Option<Slot>,
    pub memory: Option<Arc<Reservation>>,
}

impl Admitted {
    pub fn granted_bytes(&self) -> u64 {
        self.memory.as_ref().map_or(u64::MAX, |memory| memory.bytes())
    }
}

/// How a request ended.
pub struct Ended {
    pub report: Report,
    /// The memory that the guest used, if the worker has reported it.
    pub used_bytes: Option<u64>,
}

impl From<Failure> for Ended {
    fn from(failure: Failure) -> Ended {
        Ended { report: failure.into(), used_bytes: None }
    }
}

/// Cancels a request when its caller stops waiting for it.
struct Cancel<'a>(Option<(&'a Worker, u64)>);

impl Drop for Cancel<'_> {
    fn drop(&mut self) {
        if let Some((worker, id)) = self.0 {
            worker.send(ToWorker::Cancel { id });
        }
    }
}

impl Worker {
    /// Starts a worker that may read the files in `cache`. It ends when the returned value is dropped.
    pub fn start(cache: &Path) -> io::Result<Arc<Worker>> {
        let process = confine::child(WORKER)?.arg(cache).spawn()?;
        tracing::info!(pid = process.id(), "started the process that runs functions");
        let (outbox, messages) = mpsc::unbounded_channel();
        let worker =
            Arc::new(Worker { outbox, pending: Mutex::new(Some(BTreeMap::new())), next_id: AtomicU64::new(0) });
        tokio::spawn(supervise(Arc::downgrade(&worker), process, messages));
        Ok(worker)
    }

    pub fn is_alive(&self) -> bool {
        lock(&self.pending).is_some()
    }

    pub fn new_id(&self) -> u64 {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    /// Queues a message. If the process has exited, the error is reported through the pending requests instead.
    pub fn send(&self, message: ToWorker) {
        let _ = self.outbox.send(frame_with_body(message));
    }

    /// Sends a `Load` or a `Run`, and answers its host calls until it ends.
    pub async fn request(
        &self,
        id: u64,
        message: ToWorker,
        admitted: Admitted,
        time: Duration,
        host: &dyn Host,
    ) -> Ended {
        let crashed = || Failure::Crashed("the process that runs functions ended during this call".into()).into();
        let (messages, mut inbox) = mpsc::channel(REQUESTS_MAX + 2);
        let memory = admitted.memory.clone();
        let is_step = host.lane() == Lane::Step;
        let due = Instant::now() + if is_step { time + STEP_WAIT_MAX } else { time };
        match lock(&self.pending).as_mut() {
            Some(pending) => pending.insert(id, Pending { messages, due, admitted }),
            None => return crashed(),
        };
        self.send(message);
        let (mut cancel, mut requests) = (Cancel(Some((self, id))), Requests::default());
        let mut reporting = std::pin::pin!(self.report_waits(id, host));
        let (mut growth, mut has_called) = (FuturesUnordered::new(), false);
        loop {
            tokio::select! {
                biased;
                () = &mut reporting, if is_step => {}
                Some(bytes) = growth.next() => self.send(ToWorker::Granted { id, bytes }),
                Some((call, reply)) = requests.next() => self.send(ToWorker::Reply { id, call, reply, now: host.now() }),
                message = inbox.recv() => match message {
                    Some(FromWorker::Call { call, request, observed, .. }) => {
                        has_called = true;
                        observed.into_iter().for_each(|piece| host.record(piece));
                        if let Err(failure) = requests.start(host, call, request) {
                            return failure.into();
                        }
                    }
                    Some(FromWorker::Grow { bytes, .. }) => {
                        // A guest has one such request at a time.
                        growth.clear();
                        growth.push(grow(memory.as_deref(), bytes));
                    }
                    Some(FromWorker::Done { mut report, used_bytes, .. }) => {
                        cancel.0.take();
                        // Nothing outside the guest can tell that it has run.
                        if !has_called {
                            report.result = report.result.map_err(Failure::busy_if_memory_in_use);
                        }
                        return Ended { report, used_bytes: Some(used_bytes) };
                    }
                    Some(FromWorker::Idle { .. }) => {}
                    None => return crashed(),
                },
            }
        }
    }

    /// Keeps a step's clock stopped while it waits for connections. It never returns.
    async fn report_waits(&self, id: u64, host: &dyn Host) {
        let (mut checks, mut reported) = (tokio::time::interval(WAITS_REPORTED_EVERY), Duration::ZERO);
        checks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            checks.tick().await;
            let time = host.time_waited();
            if time > std::mem::replace(&mut reported, time) {
                self.send(ToWorker::Waited { id, time });
            }
        }
    }

    fn deliver(&self, message: FromWorker) {
        let mut pending = lock(&self.pending);
        let Some(pending) = pending.as_mut() else { return };
        let messages = match &message {
            FromWorker::Call { id, request, .. } => pending.get(id).map(|Pending { messages, admitted, .. }| {
                match (&admitted.slot, request) {
                    (Some(slot), Request::Stream(_, call)) => slot.observe(call),
                    (Some(slot), Request::Call(HostCall::Fetch(_))) => slot.begin_waiting(),
                    _ => {}
                }
                messages.clone()
            }),
            FromWorker::Idle { id } => {
                pending
                    .get(id)
                    .and_then(|request| request.admitted.slot.as_ref())
                    .into_iter()
                    .for_each(Slot::begin_waiting);
                None
            }
            FromWorker::Grow { id, .. } => pending.get(id).map(|request| request.messages.clone()),
            FromWorker::Done { id, .. } => pending.remove(id).map(|request| request.messages),
        };
        // A failed send is ignored. Either the caller is gone, or the channel is full, which happens only if the worker
        // exceeds the limit of calls in flight.
        if let Some(messages) = messages {
            let _ = messages.try_send(message);
        }
    }
}

/// Waits until a guest holds `bytes`. Returns `None` if it never can.
async fn grow(memory: Option<&Reservation>, bytes: u64) -> Option<u64> {
    memory?.grow_to(bytes).await.then_some(bytes)
}

/// The requests of one guest that are in flight.
#[derive(Default)]
struct Requests<'a> {
    replies: FuturesUnordered<BoxFuture<'a, (u32, Reply)>>,
    running: BTreeMap<u32, Running>,
}

struct Running {
    is_call: bool,
    stream: Option<u32>,
    abort: AbortHandle,
}

impl<'a> Requests<'a> {
    fn start(&mut self, host: &'a dyn Host, number: u32, request: Request) -> Result<(), Failure> {
        let (is_call, calls) = (request.is_call(), self.running.values().filter(|running| running.is_call).count());
        if self.replies.len() >= REQUESTS_MAX || is_call && calls >= CONCURRENT_CALLS_MAX {
            return Err(Failure::Limit("the function has too many calls in flight".into()));
        }
        let (stream, reply) = match request {
            Request::Call(call) => {
                (None, host.call(call).map_ok(|response| StreamReply { response, ..StreamReply::default() }).boxed())
            }
            Request::Stream(stream, call) => {
                if call == StreamCall::Close {
                    let others = self.running.values().filter(|running| running.stream == Some(stream));
                    others.for_each(|running| running.abort.abort());
                }
                (Some(stream), host.stream(stream, call))
            }
            Request::Pause(pause) => {
                let lockstep = host.lockstep().ok_or_else(|| Failure::Crashed("unexpected guest pause".into()))?;
                let encode = |resume| Ok(StreamReply::piece(frame_with_body(resume), false));
                (None, lockstep.pause(pause).map(encode).boxed())
            }
        };
        let (reply, abort) = abortable(reply);
        self.running.insert(number, Running { is_call, stream, abort });
        let closed = |_| Err(BAD_BODY.refuse("the stream is closed"));
        self.replies.push(reply.map(move |reply| (number, reply.unwrap_or_else(closed))).boxed());
        Ok(())
    }

    async fn next(&mut self) -> Option<(u32, Reply)> {
        let (number, reply) = self.replies.next().await?;
        self.running.remove(&number);
        Some((number, reply))
    }
}

/// Relays messages until the process exits or violates the protocol, and then fails its pending requests.
async fn supervise(worker: Weak<Worker>, mut process: Child, messages: mpsc::UnboundedReceiver<Vec<u8>>) {
    let (input, output) = (process.stdin.take(), process.stdout.take());
    let why = tokio::select! {
        biased;
        ended = write(input.expect("stdin is piped"), messages) => ended,
        ended = read(output.expect("stdout is piped"), &worker) => ended,
        ended = watch(&worker) => ended,
    };
    let _ = process.start_kill();
    let Some(calls) = worker.upgrade().and_then(|worker| lock(&worker.pending).take()).map(|all| all.len()) else {
        return;
    };
    let status = process.wait().await.ok().map(|status| status.to_string());
    let why = why.err().map(|error| error.to_string());
    tracing::warn!(calls, status, why, "the process that runs functions ended; the next call starts another");
}

async fn write(mut input: ChildStdin, mut messages: mpsc::UnboundedReceiver<Vec<u8>>) -> io::Result<()> {
    while let Some(mut batch) = messages.recv().await {
        // Each write wakes the worker, so the other tasks that are ready get to add their messages first.
        tokio::task::yield_now().await;
        while batch.len() < BATCH_BYTES
            && let Ok(message) = messages.try_recv()
        {
            batch.extend(message);
        }
        input.write_all(&batch).await?;
    }
    Ok(())
}

async fn read(output: ChildStdout, worker: &Weak<Worker>) -> io::Result<()> {
    let mut output = BufReader::new(output);
    loop {
        let length = output.read_u32_le().await? as usize;
        if length > MESSAGE_BYTES_MAX {
            return Err(io::Error::other("a message is too long"));
        }
        let mut bytes = vec![0; length];
        output.read_exact(&mut bytes).await?;
        let message = wire::codec::decode(&bytes).map_err(|error| io::Error::other(error.to_string()))?;
        let Some(worker) = worker.upgrade() else { return Ok(()) };
        worker.deliver(message);
    }
}

async fn watch(worker: &Weak<Worker>) -> io::Result<()> {
    let mut checks = tokio::time::interval(OVERDUE_CHECKED_EVERY);
    checks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        checks.tick().await;
        let Some(worker) = worker.upgrade() else { return Ok(()) };
        if lock(&worker.pending).iter().flat_map(BTreeMap::values).any(|request| request.due.elapsed() > OVERDUE) {
            return Err(io::Error::other("a call did not end at its time limit"));
        }
    }
}
