//! Models of a node's two stores. In a crash the log loses its unsynced tail, and the state rolls back to its last
//! flush.

use super::rng::Rng;
use super::trace::{checksum, mix};
use cluster::consensus::{BatchId, Conf, EntryPayload, Generation, LogSeed, Sync};
use std::collections::{BTreeMap, VecDeque};
use storage::log::{LogBatch, ReplicaAppend, Start};
use wire::ids::{Index, ReplicaId, Term};

/// A batch that is written but not yet synced.
struct Queued {
    id: BatchId,
    batch: LogBatch,
    sync: Sync,
    reported: bool,
}

/// The log of all replicas of a node. A batch is either complete or absent; torn pages are tested in `storage`.
#[derive(Default)]
pub struct LogDisk {
    durable: BTreeMap<ReplicaId, LogSeed>,
    queue: VecDeque<Queued>,
    /// How many queued batches the write in flight covers.
    pub writing: usize,
    /// A mutant: the log keeps the entries that a truncation should remove.
    stale_tails: bool,
}

impl LogDisk {
    pub fn new(stale_tails: bool) -> LogDisk {
        LogDisk { stale_tails, ..LogDisk::default() }
    }

    pub fn queue(&mut self, id: BatchId, batch: LogBatch, sync: Sync) {
        self.queue.push_back(Queued { id, batch, sync, reported: false });
    }

    /// Begins one write of all queued batches. Returns false if there is nothing to write.
    pub fn begin(&mut self) -> bool {
        let needed = self.queue.iter().any(|queued| !queued.reported);
        self.writing = if needed { self.queue.len() } else { 0 };
        needed
    }

    /// Completes the write. Batches that needed an fsync, and all batches before them, become durable. The others are
    /// written but not synced.
    pub fn finish(&mut self) -> Option<BatchId> {
        let covered = std::mem::take(&mut self.writing);
        let last = self.queue.get(covered.checked_sub(1)?)?.id;
        let synced = self.queue.iter().take(covered).rposition(|queued| queued.sync == Sync::Disk && !queued.reported);
        self.queue.iter_mut().take(covered).for_each(|queued| queued.reported = true);
        for _ in 0..synced.map_or(0, |at| at + 1) {
            self.persist_first();
        }
        Some(last)
    }

    fn persist_first(&mut self) {
        let Some(queued) = self.queue.pop_front() else { return };
        for append in queued.batch.appends {
            if append.destroy {
                self.durable.remove(&append.replica);
                continue;
            }
            let log = self.durable.entry(append.replica).or_default();
            write(log, append, self.stale_tails);
        }
    }

    /// Simulates a crash in which a random prefix of the queued batches survives.
    pub fn crash(&mut self, rng: &mut Rng) {
        let survivors = rng.below(self.queue.len() as u64 + 1);
        for _ in 0..survivors {
            self.persist_first();
        }
        self.queue.clear();
        self.writing = 0;
    }

    /// Simulates a crash that loses all unsynced batches.
    pub fn crash_losing_all(&mut self) {
        self.queue.clear();
        self.writing = 0;
    }

    pub fn recover(&self, replica: ReplicaId) -> LogSeed {
        self.durable.get(&replica).cloned().unwrap_or_default()
    }

    pub fn wipe(&mut self, replica: ReplicaId) {
        self.durable.remove(&replica);
    }

    pub fn is_idle(&self) -> bool {
        self.queue.iter().all(|queued| queued.reported)
    }
}

fn write(log: &mut LogSeed, append: ReplicaAppend, stale_tails: bool) {
    if let Some(start) = append.reset {
        log.start = start;
        log.entries.clear();
    }
    if let Some(first) = append.entries.first() {
        let keep = log.entries.partition_point(|entry| entry.index < first.index);
        let tail = log.entries.split_off(keep);
        let stale = if stale_tails { tail.into_iter().skip(append.entries.len()).collect() } else { Vec::new() };
        log.entries.extend(append.entries);
        log.entries.extend(stale);
    }
    if let Some(hard_state) = append.hard_state {
        log.hard_state = hard_state;
    }
    if let Some(Start { index, term }) = append.purge {
        log.entries.retain(|entry| entry.index > index);
        log.start = Start { index, term };
    }
}

/// A model of a replica's rows: a running hash over all applied entries, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    pub applied: Index,
    pub term: Term,
    pub conf: Conf,
    pub hash: u64,
    pub count: u64,
}

impl State {
    pub fn founded(conf: Conf) -> State {
        State { applied: Index(1), term: Term(1), conf, hash: 0, count: 0 }
    }

    pub fn apply(&mut self, index: Index, term: Term, what: &EntryPayload) {
        self.applied = index;
        self.term = term;
        self.count += 1;
        self.hash = mix(self.hash, mix(index.0, term.0));
        match what {
            EntryPayload::Nothing => {}
            EntryPayload::Entry(bytes) => self.hash = mix(self.hash, checksum(bytes)),
            EntryPayload::Members(conf) => {
                self.conf = conf.clone();
                self.hash = mix(self.hash, conf.voters.iter().fold(7, |hash, voter| mix(hash, voter.0)));
            }
        }
    }
}

/// One replica's data in a node's state engine.
#[derive(Clone, Debug, Default)]
pub struct StoredReplica {
    pub replica: ReplicaId,
    /// The state that reads see.
    pub live: State,
    /// The state that survives a crash.
    pub flushed: State,
    pub staged: BTreeMap<Generation, State>,
}

impl StoredReplica {
    pub fn crash(&mut self) {
        self.live = self.flushed.clone();
        self.staged.clear();
    }
}
