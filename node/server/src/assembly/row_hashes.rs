//! One node's part in a comparison of replicas: it hashes a replica's rows as they are at a marker in the group's log.
//!
//! The applier waits only until a thread has opened a view of the rows. That thread then reads at a bounded rate.

use super::read_damage;
use super::scrub::visit_slice;
use actors::router::GroupEntry;
use bytes::Bytes;
use cluster::entry::Entry;
use cluster::exclusions::{Exclusion, Exclusions};
use cluster::group::Settled;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use storage::replica::{ReplicaStore, RowHasher, Rows};
use tokio::sync::{oneshot, watch};
use wire::endpoint::{decode, encode};
use wire::ids::{GroupId, Index, ReplicaId};

/// The most replicas that a node hashes at a time.
const THREADS_MAX: usize = 4;
/// A comparison ends if nobody has asked for its result for this long, because its view keeps deleted rows on disk.
const IDLE_MAX: Duration = Duration::from_secs(30);
/// The time within which a replica must apply the marker. One that catches up by a snapshot never does.
const MARKER_WITHIN: Duration = Duration::from_secs(30);
/// How long a request waits for a result.
const POLL_TIME: Duration = Duration::from_secs(2);

/// A request between nodes. Variants are encoded by position, so their order must not change. Each reply is a
/// `Result` with a text as its error.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum Step {
    /// Hashes the replica once it applies the marker `id`.
    Prepare { id: u64, group: GroupId, mib_per_second: u32 },
    /// Appends the marker if this node leads the group. The reply says whether it was applied.
    Mark { id: u64, group: GroupId },
    /// Waits briefly for the hash. The reply is a [`Progress`].
    Poll { id: u64 },
}

/// The hash of a replica's rows at one log index.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct RowHash {
    pub replica: ReplicaId,
    pub index: Index,
    pub hash: [u8; 16],
}

/// The hash, `None` while it is being computed, or the reason why there will be none.
type Progress = Result<Option<RowHash>, String>;

struct Job {
    mib_per_second: u32,
    /// When the job was prepared, or `None` once its marker has been applied.
    waiting_since: Option<Instant>,
    polled: Instant,
    progress: watch::Sender<Progress>,
}

#[derive(Default)]
struct State {
    jobs: BTreeMap<u64, Job>,
    threads: Vec<JoinHandle<()>>,
    is_stopped: bool,
}

/// Hashes this node's replicas when another node, or this one, asks.
pub(crate) struct Hasher {
    groups: BTreeMap<GroupId, GroupEntry>,
    exclusions: Exclusions,
    state: Mutex<State>,
    /// The number of hashes since the node started.
    pub completed: AtomicU64,
}

impl Hasher {
    pub fn new(groups: BTreeMap<GroupId, GroupEntry>, exclusions: Exclusions) -> Arc<Hasher> {
        let hasher = Arc::new(Hasher { groups, exclusions, state: Mutex::default(), completed: AtomicU64::new(0) });
        for group in hasher.groups.values() {
            let hasher = Arc::downgrade(&hasher);
            group.rows.on_marker(move |id, store| {
                if let Some(opened) = hasher.upgrade().and_then(|hasher| hasher.start(id, store.clone())) {
                    // No message is sent. The channel closes when the view is open, or when opening it has failed.
                    let _ = opened.recv();
                }
            });
        }
        hasher
    }

    /// Answers an encoded [`Step`].
    pub async fn serve(&self, body: &[u8]) -> Result<Bytes, wire::Error> {
        let step: Step = decode(body)?;
        let reply = match step {
            Step::Prepare { id, group, mib_per_second } => encode(&self.prepare(id, group, mib_per_second)),
            Step::Mark { id, group } => encode(&Ok::<_, String>(self.mark(id, group).await)),
            Step::Poll { id } => encode(&self.poll(id).await),
        };
        reply.map(Bytes::from)
    }

    /// Ends all threads and waits for them, so that the state engine can be closed.
    pub fn stop(&self) {
        let State { threads, .. } =
            std::mem::replace(&mut *self.state(), State { is_stopped: true, ..State::default() });
        // Joining fails only if a thread has panicked, which the panic hook has reported.
        threads.into_iter().for_each(|thread| _ = thread.join());
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn prepare(&self, id: u64, group: GroupId, mib_per_second: u32) -> Result<(), String> {
        let votes = |store: ReplicaStore| {
            cluster::runtime::members(&store.state()).is_ok_and(|(_, conf)| conf.votes(store.replica()))
        };
        if !self.groups.get(&group).and_then(|group| group.rows.get()).is_some_and(votes) {
            return Err("its replica is still being copied".into());
        }
        let (mut state, now) = (self.state(), Instant::now());
        if state.is_stopped {
            return Err("it is stopping".into());
        }
        state.jobs.retain(|_, job| job.polled.elapsed() < IDLE_MAX);
        let job = Job { mib_per_second, waiting_since: Some(now), polled: now, progress: watch::Sender::new(Ok(None)) };
        state.jobs.insert(id, job);
        Ok(())
    }

    async fn mark(&self, id: u64, group: GroupId) -> bool {
        let Some(GroupEntry { handle, .. }) = self.groups.get(&group) else { return false };
        let Some(term) = handle.leading() else { return false };
        let (done, settled) = oneshot::channel();
        handle.propose(term, Entry::marker(id), Box::new(move |how| _ = done.send(how)));
        settled.await == Ok(Settled::Applied)
    }

    async fn poll(&self, id: u64) -> Progress {
        let mut progress = {
            let mut state = self.state();
            let job = state.jobs.get_mut(&id).ok_or("it does not know this comparison, and may have restarted")?;
            if job.waiting_since.is_some_and(|since| since.elapsed() > MARKER_WITHIN) {
                return Err("its replica lags behind the others".into());
            }
            job.polled = Instant::now();
            job.progress.subscribe()
        };
        if matches!(*progress.borrow_and_update(), Ok(None)) {
            let _ = tokio::time::timeout(POLL_TIME, progress.changed()).await;
        }
        progress.borrow().clone()
    }

    /// Starts the thread of the job that waits for the marker `id`, if there is such a job.
    fn start(self: Arc<Self>, id: u64, store: ReplicaStore) -> Option<mpsc::Receiver<()>> {
        let mut state = self.state();
        let State { jobs, threads, .. } = &mut *state;
        let job = jobs.get_mut(&id)?;
        job.waiting_since.take()?;
        let (hasher, progress, (opening, opened)) = (self.clone(), job.progress.clone(), mpsc::channel());
        let run = move || {
            let hash = |rows: &Rows<'_>| {
                drop(opening);
                Ok(hasher.hash(id, rows))
            };
            // Damaged rows are left to the scrubber, which stops the node only when the cluster can do without it.
            let hashed = read_damage::without_stopping(|| store.view(hash));
            drop(progress.send_replace(hashed.unwrap_or_else(|error| Err(error.to_string())).map(Some)));
        };
        threads.retain(|thread| !thread.is_finished());
        let spawned = match threads.len() < THREADS_MAX {
            true => std::thread::Builder::new().name("compare".into()).spawn(run).map_err(|error| error.to_string()),
            false => Err("it is busy with other comparisons".into()),
        };
        match spawned {
            Ok(thread) => threads.push(thread),
            Err(why) => drop(job.progress.send_replace(Err(why))),
        }
        Some(opened)
    }

    fn hash(&self, id: u64, rows: &Rows<'_>) -> Result<RowHash, String> {
        let (mut hasher, mut next) = (RowHasher::default(), Some(Vec::new()));
        while let Some(from) = next {
            if self.exclusions.list().contains(&Exclusion::Full) {
                return Err("its disk is full".into());
            }
            let slice = visit_slice(rows, &from, &mut |key, value| hasher.row(key, value));
            let slice = slice.map_err(|error| error.to_string())?;
            let is_wanted = |job: &&Job| job.polled.elapsed() < IDLE_MAX;
            let rate = self.state().jobs.get(&id).filter(is_wanted).ok_or("nobody asked for its hash")?.mib_per_second;
            // tidy: sleep because the pause limits the rate of reading
            std::thread::sleep(Duration::from_secs(slice.bytes as u64) / (1 << 20) / rate.max(1));
            next = slice.next;
        }
        self.completed.fetch_add(1, Ordering::Relaxed);
        Ok(RowHash { replica: rows.replica(), index: rows.state().applied, hash: hasher.hash().to_be_bytes() })
    }
}
