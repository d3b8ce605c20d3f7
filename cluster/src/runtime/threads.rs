//! Runs the parts of the runtime on dedicated threads, so that no async task or read can delay consensus.
//!
//! The queues between the threads are unbounded on purpose. Work is limited where it is admitted, at the ingress and in
//! the shards, and a thread that blocked on a full queue could stop the ticks of every group.

pub use super::OnFatal;

use super::driver::{JobQueues, LoopDriver, RequestSender};
use super::open::RuntimeParts;
use super::snapshots::Snapshots;
use super::{
    DiskPressure, DiskSpeed, Fatal, Fsync, GroupHandle, LogJob, OnFsync, PeerSenderCell, Receiver as SnapshotReceiver,
    ReplicaCell, SendRequest,
};
use crate::consensus::Input;
use crate::exclusions::Exclusions;
use crossbeam_channel::{Receiver, RecvTimeoutError, TryRecvError, unbounded};
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use storage::replica::ReplicaStore;
use storage::state::Engine;
use wire::ids::{GroupId, Index, ReplicaId};

/// After this long without writes, the log writer writes the batches that it holds, followed by an end marker.
const LOG_QUIET: Duration = Duration::from_millis(200);
/// State is flushed after this long even without a request, so that a restart has little to replay.
const FLUSH_EVERY: Duration = Duration::from_secs(30);

/// The handles of a running runtime.
pub struct Running {
    pub handles: BTreeMap<GroupId, GroupHandle>,
    /// The replicas that were here at the start.
    pub stores: BTreeMap<GroupId, ReplicaStore>,
    /// The cell of each group, which holds its current local replica.
    pub slots: Arc<BTreeMap<GroupId, Arc<ReplicaCell>>>,
    /// The sender to other nodes. It is set once the network has started.
    pub way: PeerSenderCell,
    /// Receives snapshots from other nodes.
    pub receiver: SnapshotReceiver,
    /// Sends a request to the ready loop.
    pub ask: SendRequest,
    /// The reasons why this node should lead no group at present.
    pub yields: Exclusions,
    /// The disk state, which the disk monitor updates.
    pub room: DiskPressure,
    /// The durations of this node's fsyncs and those of its peers.
    pub disk_speed: DiskSpeed,
    /// The counters that the log writer updates.
    pub log_counters: Arc<std::sync::Mutex<storage::log::Counters>>,
    /// The observer of the log's fsyncs.
    pub on_fsync: OnFsync,
    /// Accepts the Raft messages of other nodes.
    pub driver: Arc<LoopDriver>,
    /// The instant from which the consensus core measures time.
    pub started: Instant,
    threads: Vec<JoinHandle<()>>,
}

/// Starts the threads.
pub fn start(parts: RuntimeParts, engine: Arc<dyn Engine>, started: Instant, on_fatal: OnFatal) -> Running {
    let (way, yields, room) = (PeerSenderCell::default(), parts.ready_loop.yields(), parts.ready_loop.room());
    let disk_speed = parts.ready_loop.disk_speed();
    let (log_jobs, log_inbox) = unbounded();
    let (apply_jobs, apply_inbox) = unbounded();
    let (flushes, flush_inbox) = unbounded();
    let (snapshot_jobs, snapshot_inbox) = unbounded();
    let (stores, slots) = (parts.stores.clone(), parts.slots.clone());
    let log_counters = Arc::new(std::sync::Mutex::new(parts.writer.log().counters()));
    let on_fsync = OnFsync::default();
    let (sender, inbox) = RequestSender::new();
    let ask: SendRequest = {
        let sender = sender.clone();
        Arc::new(move |request| sender.submit(request))
    };
    let (handles, receiver) = (parts.handles(ask.clone()), parts.receiver(ask.clone()));
    let RuntimeParts { ready_loop, mut writer, mut applier, .. } = parts;
    let queues = JobQueues { log_jobs, apply_jobs, flushes, snapshot_jobs, peer_sender: way.clone() };
    let driver = Arc::new(LoopDriver::new(ready_loop, sender, inbox, queues, started, on_fatal.clone()));
    let threads = vec![
        spawn("consensus", &on_fatal, {
            let driver = driver.clone();
            move || {
                driver.run();
                Ok(())
            }
        }),
        spawn("log", &on_fatal, {
            let (driver, counters, on_fsync) = (driver.clone(), log_counters.clone(), on_fsync.clone());
            move || write(&mut writer, &log_inbox, &driver, &counters, &on_fsync)
        }),
        spawn("apply", &on_fatal, {
            let driver = driver.clone();
            move || apply(&mut applier, &apply_inbox, &driver)
        }),
        spawn("flush", &on_fatal, {
            let (driver, slots) = (driver.clone(), slots.clone());
            move || flush(&*engine, &slots, &flush_inbox, &driver)
        }),
        spawn("snapshots", &on_fatal, {
            let snapshots = Snapshots::new(slots.clone(), ask.clone(), way.clone());
            move || {
                snapshot_inbox.iter().for_each(|job| snapshots.carry_out(job));
                Ok(())
            }
        }),
    ];
    Running {
        handles,
        stores,
        slots,
        way,
        receiver,
        ask,
        yields,
        room,
        disk_speed,
        log_counters,
        on_fsync,
        driver,
        started,
        threads,
    }
}

impl Running {
    /// Lets every thread finish its queued work, and waits for it.
    pub fn stop(self) {
        self.driver.stop();
        drop((self.handles, self.ask, self.receiver));
        for thread in self.threads {
            let _ = thread.join();
        }
    }
}

/// Spawns a thread whose failure or panic stops the node. A partly running node would serve stale data, or hang.
fn spawn(
    name: &'static str,
    on_fatal: &OnFatal,
    body: impl FnOnce() -> Result<(), Fatal> + Send + 'static,
) -> JoinHandle<()> {
    let on_fatal = on_fatal.clone();
    let run = move || match catch_unwind(AssertUnwindSafe(body)) {
        Ok(Ok(())) => {}
        Ok(Err(fatal)) => on_fatal(fatal),
        Err(_) => on_fatal(Fatal::Panicked(name)),
    };
    thread::Builder::new().name(name.into()).spawn(run).expect("a thread can be spawned at startup")
}

fn write(
    writer: &mut super::LogWriter,
    jobs: &Receiver<LogJob>,
    driver: &LoopDriver,
    counters: &std::sync::Mutex<storage::log::Counters>,
    on_fsync: &OnFsync,
) -> Result<(), Fatal> {
    let mut sealed = true;
    loop {
        let notified = driver.sender.log_notify.wait(LOG_QUIET);
        driver.run_turn([]);
        let first = match jobs.try_recv() {
            Ok(job) => job,
            Err(TryRecvError::Empty) => {
                if !notified && !std::mem::replace(&mut sealed, true) {
                    writer.rest()?;
                }
                continue;
            }
            Err(TryRecvError::Disconnected) => return writer.rest(),
        };
        let batch: Vec<LogJob> = std::iter::once(first).chain(jobs.try_iter()).collect();
        let fsync = Fsync::begin(&batch);
        let synced = writer.write(batch)?;
        let fsync = fsync.map(Fsync::end);
        sealed = false;
        *counters.lock().unwrap_or_else(std::sync::PoisonError::into_inner) = writer.log().counters();
        driver.run_turn(synced.into_iter().map(Input::Synced));
        if let (Some(observer), Some(fsync)) = (on_fsync.get(), fsync) {
            observer(fsync);
        }
    }
}

fn apply(applier: &mut super::Applier, jobs: &Receiver<super::ApplyJob>, driver: &LoopDriver) -> Result<(), Fatal> {
    loop {
        match jobs.try_recv() {
            Ok(first) => driver.run_turn(applier.apply(std::iter::once(first).chain(jobs.try_iter()).collect())?),
            // The timeout is needed because a ready loop that panics ends without waking this thread.
            Err(TryRecvError::Empty) => _ = driver.sender.apply_notify.wait(Duration::from_secs(1)),
            Err(TryRecvError::Disconnected) => return Ok(()),
        }
    }
}

fn flush(
    engine: &dyn Engine,
    slots: &BTreeMap<GroupId, Arc<ReplicaCell>>,
    requests: &Receiver<GroupId>,
    driver: &LoopDriver,
) -> Result<(), Fatal> {
    let applied = || -> BTreeMap<GroupId, (ReplicaId, Index)> {
        let here = slots.iter().filter_map(|(group, slot)| Some((*group, slot.get()?)));
        here.map(|(group, store)| (group, (store.replica(), store.state().applied))).collect()
    };
    let mut last = BTreeMap::new();
    loop {
        let gone = match requests.recv_timeout(FLUSH_EVERY) {
            Ok(_) => {
                // One flush serves all requests that have arrived in the meantime.
                requests.try_iter().for_each(drop);
                false
            }
            Err(RecvTimeoutError::Timeout) => false,
            Err(RecvTimeoutError::Disconnected) => true,
        };
        let before = applied();
        if before != last {
            match engine.flush() {
                Ok(()) => {
                    let still = |(group, (replica, _)): &(&GroupId, &(ReplicaId, Index))| {
                        slots.get(group).and_then(|slot| slot.get()).is_some_and(|store| store.replica() == *replica)
                    };
                    let flushed = before.iter().filter(still);
                    driver.run_turn(flushed.map(|(group, (_, index))| Input::Flushed { group: *group, index: *index }));
                    last = before;
                }
                Err(error) if error.is_fatal() => return Err(error.into()),
                // Nothing is lost, because the log retains the entries. The next round tries again.
                Err(error) => {
                    tracing::error!(%error, "could not flush the state; the log grows until a flush succeeds")
                }
            }
        }
        if gone {
            return Ok(());
        }
    }
}
