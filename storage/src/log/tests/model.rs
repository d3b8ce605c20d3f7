//! Fixtures for the log's tests: a model of what the log must hold, and a generator of random work.

use super::super::*;
use crate::disk::{Disk, MemoryDisk, Rng};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use wire::ids::{ClusterId, Index, NodeId, ReplicaId, Term};

pub const CLUSTER: ClusterId = ClusterId([7; 16]);
pub const NODE: NodeId = NodeId(1);

/// Returns options with small segments, so that a test goes through many of them.
pub fn options() -> Options {
    Options::new(CLUSTER, NODE).create(0xfeed).segment_bytes(16 * 4096).segments_max(3).spares_max(2)
}

pub fn open(disk: &MemoryDisk) -> Result<(Log, Recovered), OpenError> {
    Log::open(Arc::new(disk.clone()) as Arc<dyn Disk>, &options())
}

pub fn segment(number: u64) -> String {
    super::super::segment::name(number)
}

pub fn of(replica: u64) -> ReplicaAppend {
    let replica = ReplicaId(replica);
    ReplicaAppend { replica, reset: None, entries: Vec::new(), hard_state: None, purge: None, destroy: false }
}

pub fn at(index: u64, term: u64) -> Start {
    Start { index: Index(index), term: Term(term) }
}

pub fn hard(term: u64, vote: u64, commit: u64) -> HardState {
    HardState { term: Term(term), vote: ReplicaId(vote), commit: Index(commit) }
}

pub fn entry(index: u64, term: u64, len: usize) -> Entry {
    let data = Bytes::from(vec![(index * 31 + term) as u8; len]);
    Entry { index: Index(index), term: Term(term), kind: EntryKind::Normal, data, context: Bytes::new() }
}

pub fn entries(from: u64, to: u64, term: u64, len: usize) -> Vec<Entry> {
    (from..=to).map(|index| entry(index, term, len)).collect()
}

pub fn batch(appends: impl Into<Vec<ReplicaAppend>>) -> LogBatch {
    LogBatch { appends: appends.into() }
}

/// Returns a batch with only the entries of one replica.
pub fn add(replica: u64, from: u64, to: u64, term: u64, len: usize) -> LogBatch {
    batch([ReplicaAppend { entries: entries(from, to, term, len), ..of(replica) }])
}

/// The simplest possible model of what the log must hold.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Model {
    pub replicas: BTreeMap<ReplicaId, RecoveredReplica>,
}

impl Model {
    pub fn apply(&mut self, batch: &LogBatch) {
        for append in &batch.appends {
            let log = self.replicas.entry(append.replica).or_default();
            if let Some(start) = append.reset {
                log.start = start;
                log.entries.clear();
            }
            if let Some(first) = append.entries.first() {
                log.entries.retain(|entry| entry.index < first.index);
                log.entries.extend(append.entries.iter().cloned());
            }
            if let Some(hard) = append.hard_state {
                log.hard_state = hard;
            }
            if let Some(purge) = append.purge.filter(|purge| purge.index >= log.start.index) {
                log.start = purge;
                log.entries.retain(|entry| entry.index > purge.index);
            }
            if append.destroy {
                self.replicas.remove(&append.replica);
            }
        }
    }

    pub fn with(&self, batch: &LogBatch) -> Model {
        let mut model = self.clone();
        model.apply(batch);
        model
    }

    /// Returns a random batch that the consensus core could produce in one iteration.
    pub fn next_batch(&self, rng: &mut Rng) -> LogBatch {
        let mut appends = Vec::new();
        let first = rng.below(6);
        for step in 0..1 + rng.below(3) {
            let replica = ReplicaId(1 + (first + step) % 6);
            appends.push(self.next_append(replica, rng));
        }
        LogBatch { appends }
    }

    fn next_append(&self, replica: ReplicaId, rng: &mut Rng) -> ReplicaAppend {
        let log = self.replicas.get(&replica).cloned().unwrap_or_default();
        let mut append = of(replica.0);
        let (mut start, mut last, mut term) = (log.start, log.start.index.0, log.start.term.0);
        if let Some(entry) = log.entries.last() {
            (last, term) = (entry.index.0, entry.term.0);
        }
        if rng.chance(200) {
            start = at(last + rng.below(5), term + rng.below(2));
            append.reset = Some(start);
            (last, term) = (start.index.0, start.term.0);
        }
        // Replica 6 is idle. It rarely writes, so its entries keep old segments from being freed.
        if replica.0 != 6 || rng.chance(1_000) {
            let held = last - start.index.0;
            let cuts = if append.reset.is_none() && rng.chance(1_000) { rng.below(held.min(6) + 1) } else { 0 };
            let first = last + 1 - cuts;
            if cuts > 0 {
                term += 1;
            }
            let count = 1 + rng.below(4);
            for index in first..first + count {
                term += u64::from(rng.chance(300));
                let len = if rng.chance(500) { rng.below(9_000) } else { rng.below(300) } as usize;
                let mut entry = entry(index, term, len);
                if rng.chance(500) {
                    entry.kind = EntryKind::ChangeV2;
                    entry.context = Bytes::from_static(b"context");
                }
                append.entries.push(entry);
            }
            last = first + count - 1;
        }
        if rng.chance(5_000) {
            let term = term.max(log.hard_state.term.0);
            let same = term == log.hard_state.term.0 && log.hard_state.vote.0 != 0;
            let vote = if same { log.hard_state.vote.0 } else { rng.below(4) };
            append.hard_state = Some(hard(term, vote, last));
        }
        let after = Model { replicas: BTreeMap::from([(replica, log)]) }.with(&batch([append.clone()]));
        let entries = &after.replicas[&replica].entries;
        if replica.0 != 6 && rng.chance(2_000) && !entries.is_empty() {
            let to = &entries[rng.below(entries.len() as u64) as usize];
            append.purge = Some(at(to.index.0, to.term.0));
        }
        append.destroy = rng.chance(50);
        append
    }
}

/// A log that ran for a while and was killed. It has several segments, some of them recycled.
pub struct AgedLog {
    pub disk: MemoryDisk,
    /// The state of the model after each acknowledged append. A reopened log must match the last state.
    pub history: Vec<Model>,
    pub segments: std::ops::RangeInclusive<u64>,
}

pub fn aged(seed: u64, appends: usize) -> AgedLog {
    let mut rng = Rng::new(seed);
    let disk = MemoryDisk::new(seed);
    let (mut log, _) = open(&disk).unwrap();
    let mut history = vec![Model::default()];
    // Continue until the newest segment has several write groups and space for more.
    let write_groups = |log: &Log| log.next_write_group - log.segments[log.segments().end()].first_write_group;
    while history.len() <= appends || log.tail.page > 9 || write_groups(&log) < 4 {
        let model = history.last().unwrap();
        let work = model.next_batch(&mut rng);
        let after = model.with(&work);
        log.append(&work).unwrap();
        history.push(after);
    }
    let segments = log.segments();
    drop(log);
    AgedLog { disk: disk.crash(crate::disk::CrashMode::Lost), history, segments }
}

impl AgedLog {
    pub fn model(&self) -> &Model {
        self.history.last().unwrap()
    }

    /// Appends one more batch. Returns the disk before and after it, and the pages of the newest segment that it wrote.
    pub fn append_one_more(&self, work: &LogBatch) -> (MemoryDisk, MemoryDisk, Vec<u64>) {
        let name = segment(*self.segments.end());
        let before = self.disk.copy();
        drop(open(&before).unwrap());
        let after = before.copy();
        let (mut log, _) = open(&after).unwrap();
        let old = after.bytes(&name);
        log.append(work).unwrap();
        assert_eq!(log.segments(), self.segments, "the batch must not start a new segment");
        drop(log);
        let new = after.bytes(&name);
        let pages = (0..new.len() as u64 / 4096).filter(|&page| differs(&old, &new, page)).collect();
        (before, after, pages)
    }
}

fn differs(a: &[u8], b: &[u8], page: u64) -> bool {
    let page = (page * 4096) as usize..(page as usize + 1) * 4096;
    a[page.clone()] != b[page]
}

/// Overwrites one page of a file.
pub fn put_page(disk: &MemoryDisk, name: &str, page: u64, bytes: &[u8]) {
    disk.damage(name, |file| file[(page * 4096) as usize..][..4096].copy_from_slice(bytes));
}

pub fn page_of(disk: &MemoryDisk, name: &str, page: u64) -> Vec<u8> {
    disk.bytes(name)[(page * 4096) as usize..][..4096].to_vec()
}

/// Returns the number of pages of a segment that were written since its file was last zeroed.
pub fn used_pages(disk: &MemoryDisk, name: &str) -> u64 {
    let bytes = disk.bytes(name);
    bytes.chunks(4096).position(|page| page.iter().all(|&byte| byte == 0)).unwrap_or(bytes.len() / 4096) as u64
}
