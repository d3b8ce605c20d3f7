//! Who turns the loop: the thread that has news for it, under a lock. Waking another thread costs more than a turn.
//!
//! The log's thread turns after an fsync, the applier's after a round, the network's after a frame. Async tasks never do: they
//! leave their asks in the inbox and ring. A turn waits for no I/O, so a disk that hangs holds up no tick.

use super::bell::Bell;
use super::outbox::Outbox;
use super::threads::OnFatal;
use super::{ApplyJob, Ask, Fatal, Job, LogJob, Loop, SnapshotJob, Way};
use crate::consensus::{BatchId, Input, Sync};
use crossbeam_channel::{Receiver, Sender, unbounded};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};
use wire::ids::GroupId;

/// Most asks taken in one turn: more would make everybody wait for the last.
const ASKS_A_TURN: usize = 4096;
/// No more are taken once they have so many bytes: a turn is one batch of the log, which must fit into a segment.
const ASK_BYTES_A_TURN: usize = 4 << 20;

/// The loop of a running node.
pub struct Driver {
    pub(super) asker: Asker,
    /// `None` once it has stopped, or panicked.
    turning: Mutex<Option<Turning>>,
    started: Instant,
    on_fatal: OnFatal,
}

struct Turning {
    looper: Loop,
    inbox: Receiver<Ask>,
    outlets: Outlets,
    /// The newest batch that needs an fsync, until it is reported.
    unsynced: Option<BatchId>,
    /// The loop's own thread turns by then.
    wakes: Duration,
}

/// Whose thread turns the loop.
#[derive(Clone, Copy, PartialEq)]
enum By {
    Own,
    Another,
}

/// Where the loop's jobs go.
pub(super) struct Outlets {
    pub log_jobs: Sender<LogJob>,
    pub apply_jobs: Sender<ApplyJob>,
    pub flushes: Sender<GroupId>,
    pub snapshot_jobs: Sender<SnapshotJob>,
    pub way: Way,
}

impl Driver {
    pub(super) fn new(
        looper: Loop,
        asker: Asker,
        inbox: Receiver<Ask>,
        outlets: Outlets,
        started: Instant,
        on_fatal: OnFatal,
    ) -> Driver {
        let turning = Mutex::new(Some(Turning { looper, inbox, outlets, unsynced: None, wakes: Duration::ZERO }));
        Driver { asker, turning, started, on_fatal }
    }

    /// Turns the loop on this thread, with `inputs` behind whatever waits. Not from inside a turn.
    pub fn tell(&self, inputs: impl IntoIterator<Item = Input>) {
        // Refused only if the node is stopping.
        inputs.into_iter().for_each(|input| drop(self.asker.inbox.send(Ask::Input(input))));
        if !self.asker.inbox.is_empty() {
            self.turn(By::Another);
        }
    }

    /// Ticks, and takes what nobody else does, until the loop is stopped.
    pub(super) fn run(&self) {
        while let Some(next_turn) = self.turn(By::Own) {
            self.asker.bell.wait(next_turn.saturating_sub(self.started.elapsed()));
        }
    }

    /// The other parts end once they have done the jobs that they have.
    pub(super) fn stop(&self) {
        self.turn(By::Another);
        let turning = self.turning.lock().unwrap_or_else(PoisonError::into_inner).take();
        drop(turning);
        self.asker.bell.ring();
        self.asker.log_bell.ring();
        self.asker.apply_bell.ring();
    }

    /// When the next turn is due; `None`: never.
    fn turn(&self, by: By) -> Option<Duration> {
        let mut held = self.turning.lock().ok()?;
        let turning = held.as_mut()?;
        let Ok(()) = catch_unwind(AssertUnwindSafe(|| turning.turn(self))) else {
            *held = None;
            (self.on_fatal)(Fatal::Panicked("consensus"));
            return None;
        };
        if let Some(damage) = turning.looper.core().rolled_back().cloned() {
            *held = None;
            (self.on_fatal)(Fatal::RolledBack(damage));
            return None;
        }
        let Turning { looper, outlets, unsynced, wakes, .. } = turning;
        let to_sync = unsynced.is_some() && !outlets.log_jobs.is_empty();
        let (to_apply, next_turn) = (!outlets.apply_jobs.is_empty(), looper.core().next_turn());
        let oversleeps = by == By::Another && next_turn < *wakes;
        if by == By::Own || oversleeps {
            *wakes = next_turn;
        }
        // Before anybody is woken: it may get this core at once, and wants the lock.
        drop(held);
        if to_sync {
            self.asker.log_bell.ring();
        }
        if to_apply {
            self.asker.apply_bell.ring();
        }
        if oversleeps {
            self.asker.bell.ring();
        }
        Some(next_turn)
    }
}

impl Turning {
    fn turn(&mut self, driver: &Driver) {
        let (mut asks, mut bytes) = (Vec::new(), 0);
        for ask in self.inbox.try_iter() {
            if let Ask::Input(Input::Synced(id)) = ask {
                self.unsynced.take_if(|newest| *newest <= id);
            }
            bytes += ask.size_bytes();
            asks.push(ask);
            if asks.len() >= ASKS_A_TURN || bytes >= ASK_BYTES_A_TURN {
                driver.asker.bell.ring();
                break;
            }
        }
        if driver.started.elapsed() >= self.looper.core().next_turn() {
            asks.push(Ask::Input(Input::Tick));
        }
        while !asks.is_empty() {
            let jobs = self.looper.turn(std::mem::take(&mut asks), driver.started.elapsed());
            asks.extend(self.hand_on(jobs).map(|id| Ask::Input(Input::Synced(id))));
        }
    }

    /// Returns a batch that needs no fsync and has none before it that does: the writer would only hold it and report it.
    fn hand_on(&mut self, jobs: Vec<Job>) -> Option<BatchId> {
        let Outlets { log_jobs, apply_jobs, flushes, snapshot_jobs, way } = &self.outlets;
        let (outward, mut outbox, mut batch) = (way.get(), Outbox::default(), None);
        for job in jobs {
            // A part that is gone has told why it went; the process is ending.
            let _ = match job {
                Job::Log(job) => {
                    batch = Some(job.id);
                    if job.sync == Sync::Disk {
                        self.unsynced = batch;
                    }
                    log_jobs.send(job).is_ok()
                }
                Job::Apply(job) => apply_jobs.send(job).is_ok(),
                Job::Flush(group) => flushes.send(group).is_ok(),
                Job::Snapshot(job) => snapshot_jobs.send(job).is_ok(),
                Job::Send { group, to, bytes } => {
                    outward.map(|outward| outbox.put(outward, group, to, &bytes)).is_some()
                }
            };
        }
        if let Some(outward) = outward {
            outbox.send(outward);
        }
        batch.filter(|_| self.unsynced.is_none())
    }
}

/// The way into the inbox.
#[derive(Clone)]
pub(super) struct Asker {
    inbox: Sender<Ask>,
    pub log_bell: Bell,
    pub apply_bell: Bell,
    bell: Bell,
}

impl Asker {
    pub(super) fn new() -> (Asker, Receiver<Ask>) {
        let (inbox, asks) = unbounded();
        (Asker { inbox, log_bell: Bell::default(), apply_bell: Bell::default(), bell: Bell::default() }, asks)
    }

    /// Never waits, and may be called from inside a turn. Gives the ask back if the node is stopping.
    pub(super) fn ask(&self, ask: Ask) -> Option<Ask> {
        // A proposal is for the next fsync in any case: all that come during this one make one turn.
        let bell = if matches!(ask, Ask::Propose { .. }) { &self.log_bell } else { &self.bell };
        let refused = self.inbox.send(ask).err();
        bell.ring();
        refused.map(|refused| refused.into_inner())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    /// As behind a commit that followers are to hear of before the next tick.
    #[test]
    fn the_loops_own_thread_is_woken_once_if_it_would_sleep_past_a_turn() {
        let (asker, inbox) = Asker::new();
        let (log_jobs, apply_jobs, flushes) = (unbounded().0, unbounded().0, unbounded().0);
        let outlets = Outlets { log_jobs, apply_jobs, flushes, snapshot_jobs: unbounded().0, way: Way::default() };
        let (looper, on_fatal) = (crate::node::tests::founded().turning, Arc::new(|_| {}));
        let driver = Driver::new(looper, asker, inbox, outlets, Instant::now(), on_fatal);
        let is_woken = || {
            driver.turn(By::Another).expect("it runs");
            driver.asker.bell.wait(Duration::ZERO)
        };
        driver.turn(By::Own).expect("it runs");
        assert!(!is_woken());
        driver.turning.lock().unwrap().as_mut().unwrap().wakes = Duration::MAX;
        assert_eq!([is_woken(), is_woken()], [true, false]);
    }
}
