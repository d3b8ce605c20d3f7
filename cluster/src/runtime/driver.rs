//! Runs the ready loop, one *turn* (iteration) at a time. The thread that has an input runs the turn itself, under a
//! lock, because waking another thread costs more than a turn.
//!
//! The log thread runs a turn after an fsync, the applier after it has applied a batch of entries, and the network
//! thread after it has received a frame. Async tasks never run turns: they put their requests in the inbox and wake a
//! thread. A turn never waits for I/O, so a hung disk cannot delay a tick.

use super::notify::Notify;
use super::outbox::Outbox;
use super::{ApplyJob, Fatal, LogJob, LoopJob, LoopRequest, OnFatal, PeerSenderCell, ReadyLoop, SnapshotJob};
use crate::consensus::{BatchId, Input, Sync};
use crossbeam_channel::{Receiver, Sender, unbounded};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};
use wire::ids::GroupId;

/// The most requests in one turn (iteration) of the ready loop. A longer turn would delay all of them.
const REQUESTS_PER_TURN_MAX: usize = 4096;
/// A turn stops taking requests at this total size, because its requests become one log batch, which must fit in a log
/// segment.
const REQUEST_BYTES_PER_TURN_MAX: usize = 4 << 20;

/// Runs the ready loop of a live node.
pub struct LoopDriver {
    pub(super) sender: RequestSender,
    /// The state of the loop. It is `None` once the loop has stopped or panicked.
    state: Mutex<Option<LoopState>>,
    started: Instant,
    on_fatal: OnFatal,
}

struct LoopState {
    ready_loop: ReadyLoop,
    inbox: Receiver<LoopRequest>,
    queues: JobQueues,
    /// The newest batch that needs an fsync and has not been reported as synced yet.
    unsynced: Option<BatchId>,
    /// The time at which the loop's own thread will next wake up.
    wakes: Duration,
}

/// Which thread runs an iteration of the ready loop.
#[derive(Clone, Copy, PartialEq)]
enum TurnedBy {
    Own,
    Another,
}

/// Where the loop's jobs go.
pub(super) struct JobQueues {
    pub log_jobs: Sender<LogJob>,
    pub apply_jobs: Sender<ApplyJob>,
    pub flushes: Sender<GroupId>,
    pub snapshot_jobs: Sender<SnapshotJob>,
    pub peer_sender: PeerSenderCell,
}

impl LoopDriver {
    pub(super) fn new(
        ready_loop: ReadyLoop,
        sender: RequestSender,
        inbox: Receiver<LoopRequest>,
        queues: JobQueues,
        started: Instant,
        on_fatal: OnFatal,
    ) -> LoopDriver {
        let state = Mutex::new(Some(LoopState { ready_loop, inbox, queues, unsynced: None, wakes: Duration::ZERO }));
        LoopDriver { sender, state, started, on_fatal }
    }

    /// Queues `inputs` and runs one turn (iteration) of the ready loop on the calling thread. It must not be called
    /// from inside a turn.
    pub fn run_turn(&self, inputs: impl IntoIterator<Item = Input>) {
        // Sending fails only if the node is stopping.
        inputs.into_iter().for_each(|input| drop(self.sender.inbox.send(LoopRequest::Input(input))));
        if !self.sender.inbox.is_empty() {
            self.turn(TurnedBy::Another);
        }
    }

    /// The body of the loop's own thread. It runs the periodic turns, and handles the requests that no other thread has
    /// picked up, until the loop is stopped.
    pub(super) fn run(&self) {
        while let Some(next_turn) = self.turn(TurnedBy::Own) {
            self.sender.notify.wait(next_turn.saturating_sub(self.started.elapsed()));
        }
    }

    /// Stops the loop. The other threads end when they have finished their queued jobs.
    pub(super) fn stop(&self) {
        self.turn(TurnedBy::Another);
        let state = self.state.lock().unwrap_or_else(PoisonError::into_inner).take();
        drop(state);
        self.sender.notify.wake();
        self.sender.log_notify.wake();
        self.sender.apply_notify.wake();
    }

    /// Runs one iteration of the ready loop. Returns the time at which the next is due, or `None` if the loop has
    /// stopped.
    fn turn(&self, by: TurnedBy) -> Option<Duration> {
        let mut held = self.state.lock().ok()?;
        let state = held.as_mut()?;
        let Ok(()) = catch_unwind(AssertUnwindSafe(|| state.turn(self))) else {
            *held = None;
            (self.on_fatal)(Fatal::Panicked("consensus"));
            return None;
        };
        if let Some(damage) = state.ready_loop.core().rolled_back().cloned() {
            *held = None;
            (self.on_fatal)(Fatal::RolledBack(damage));
            return None;
        }
        let LoopState { ready_loop, queues, unsynced, wakes, .. } = state;
        let to_sync = unsynced.is_some() && !queues.log_jobs.is_empty();
        let (to_apply, next_turn) = (!queues.apply_jobs.is_empty(), ready_loop.core().next_turn());
        let oversleeps = by == TurnedBy::Another && next_turn < *wakes;
        if by == TurnedBy::Own || oversleeps {
            *wakes = next_turn;
        }
        // Unlock before waking a thread, which may be scheduled at once and need the lock.
        drop(held);
        if to_sync {
            self.sender.log_notify.wake();
        }
        if to_apply {
            self.sender.apply_notify.wake();
        }
        if oversleeps {
            self.sender.notify.wake();
        }
        Some(next_turn)
    }
}

impl LoopState {
    fn turn(&mut self, driver: &LoopDriver) {
        let (mut requests, mut bytes) = (Vec::new(), 0);
        for request in self.inbox.try_iter() {
            if let LoopRequest::Input(Input::Synced(id)) = request {
                self.unsynced.take_if(|newest| *newest <= id);
            }
            bytes += request.size_bytes();
            requests.push(request);
            if requests.len() >= REQUESTS_PER_TURN_MAX || bytes >= REQUEST_BYTES_PER_TURN_MAX {
                driver.sender.notify.wake();
                break;
            }
        }
        if driver.started.elapsed() >= self.ready_loop.core().next_turn() {
            requests.push(LoopRequest::Input(Input::Tick));
        }
        while !requests.is_empty() {
            let jobs = self.ready_loop.turn(std::mem::take(&mut requests), driver.started.elapsed());
            requests.extend(self.dispatch(jobs).map(|id| LoopRequest::Input(Input::Synced(id))));
        }
    }

    /// Queues the jobs. Returns a batch that can be reported as synced at once, because neither it nor an earlier one
    /// needs an fsync.
    fn dispatch(&mut self, jobs: Vec<LoopJob>) -> Option<BatchId> {
        let JobQueues { log_jobs, apply_jobs, flushes, snapshot_jobs, peer_sender } = &self.queues;
        let (peers, mut outbox, mut batch) = (peer_sender.get(), Outbox::default(), None);
        for job in jobs {
            // A thread that has ended has already reported why, and the process is exiting.
            let _ = match job {
                LoopJob::Log(job) => {
                    batch = Some(job.id);
                    if job.sync == Sync::Disk {
                        self.unsynced = batch;
                    }
                    log_jobs.send(job).is_ok()
                }
                LoopJob::Apply(job) => apply_jobs.send(job).is_ok(),
                LoopJob::Flush(group) => flushes.send(group).is_ok(),
                LoopJob::Snapshot(job) => snapshot_jobs.send(job).is_ok(),
                LoopJob::Send { group, to, bytes } => peers.map(|peers| outbox.put(peers, group, to, &bytes)).is_some(),
            };
        }
        if let Some(peers) = peers {
            outbox.send(peers);
        }
        batch.filter(|_| self.unsynced.is_none())
    }
}

/// The sending side of the loop's inbox.
#[derive(Clone)]
pub(super) struct RequestSender {
    inbox: Sender<LoopRequest>,
    pub log_notify: Notify,
    pub apply_notify: Notify,
    notify: Notify,
}

impl RequestSender {
    pub(super) fn new() -> (RequestSender, Receiver<LoopRequest>) {
        let (inbox, requests) = unbounded();
        (
            RequestSender {
                inbox,
                log_notify: Notify::default(),
                apply_notify: Notify::default(),
                notify: Notify::default(),
            },
            requests,
        )
    }

    /// Queues a request without blocking. The ready loop itself may call this. Returns the request if the node is
    /// stopping.
    pub(super) fn submit(&self, request: LoopRequest) -> Option<LoopRequest> {
        // A proposal has to wait for the next fsync anyway, so it wakes the log thread. All proposals that arrive
        // during the current fsync are then handled in one iteration of the ready loop.
        let notify = if matches!(request, LoopRequest::Propose { .. }) { &self.log_notify } else { &self.notify };
        let refused = self.inbox.send(request).err();
        notify.wake();
        refused.map(|refused| refused.into_inner())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    /// The thread must be woken early when, for example, a commit has to be announced to the followers before the next
    /// tick.
    #[test]
    fn the_loop_thread_is_woken_once_if_an_iteration_is_due_before_its_next_wake_up() {
        let (sender, inbox) = RequestSender::new();
        let (log_jobs, apply_jobs, flushes) = (unbounded().0, unbounded().0, unbounded().0);
        let queues = JobQueues {
            log_jobs,
            apply_jobs,
            flushes,
            snapshot_jobs: unbounded().0,
            peer_sender: PeerSenderCell::default(),
        };
        let (ready_loop, on_fatal) = (crate::runtime::tests::founded().ready_loop, Arc::new(|_| {}));
        let driver = LoopDriver::new(ready_loop, sender, inbox, queues, Instant::now(), on_fatal);
        let is_woken = || {
            driver.turn(TurnedBy::Another).expect("the loop should be running");
            driver.sender.notify.wait(Duration::ZERO)
        };
        driver.turn(TurnedBy::Own).expect("the loop should be running");
        assert!(!is_woken());
        driver.state.lock().unwrap().as_mut().unwrap().wakes = Duration::MAX;
        assert_eq!([is_woken(), is_woken()], [true, false]);
    }
}
