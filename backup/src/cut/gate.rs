//! A gate briefly holds back a group's proposals, so that the group's rows do not change while a backup takes its
//! *cut*, a consistent snapshot of all groups.
//!
//! To the proposer this looks like a slow commit. The correctness of a cut never depends on a gate, because every cut
//! is verified.

use cluster::entry::Entry;
use cluster::group::{Done, Group, LogDone, ReadDone};
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// The proposals that wait, in order, or `None` while the gate is open.
type Held = Option<Vec<(Term, Entry, Done)>>;

/// A group whose proposals can be held back.
pub struct Gate {
    group: Arc<dyn Group>,
    held: Mutex<Held>,
    /// The number of proposals that have passed the gate and have no outcome yet.
    in_flight: Arc<AtomicUsize>,
}

/// Keeps a gate closed until it is dropped.
pub(super) struct Closed(Arc<Gate>);

impl Gate {
    pub fn new(group: Arc<dyn Group>) -> Arc<Gate> {
        Arc::new(Gate { group, held: Mutex::default(), in_flight: Arc::default() })
    }

    /// Returns `None` if the gate is closed already, so that overlapping backups cannot prolong a pause.
    pub(super) fn close(self: &Arc<Gate>) -> Option<Closed> {
        let mut held = self.held();
        held.is_none().then(|| {
            *held = Some(Vec::new());
            Closed(self.clone())
        })
    }

    /// Whether every proposal that has passed the gate has an outcome.
    pub(super) fn is_drained(&self) -> bool {
        self.in_flight.load(Ordering::Acquire) == 0
    }

    fn held(&self) -> MutexGuard<'_, Held> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The caller holds the lock, so that proposals keep their order.
    fn pass(&self, term: Term, entry: Entry, done: Done) {
        let in_flight = self.in_flight.clone();
        in_flight.fetch_add(1, Ordering::AcqRel);
        let done = move |outcome| {
            in_flight.fetch_sub(1, Ordering::AcqRel);
            done(outcome);
        };
        self.group.propose(term, entry, Box::new(done));
    }
}

impl Drop for Closed {
    fn drop(&mut self) {
        let mut held = self.0.held();
        for (term, entry, done) in held.take().unwrap_or_default() {
            self.0.pass(term, entry, done);
        }
    }
}

impl Group for Gate {
    fn id(&self) -> GroupId {
        self.group.id()
    }

    fn leading(&self) -> Option<Term> {
        self.group.leading()
    }

    fn leader(&self) -> Option<ReplicaId> {
        self.group.leader()
    }

    fn sole(&self) -> Option<Term> {
        self.group.sole()
    }

    fn propose(&self, term: Term, entry: Entry, done: Done) {
        match &mut *self.held() {
            Some(held) => held.push((term, entry, done)),
            None => self.pass(term, entry, done),
        }
    }

    fn read(&self, done: ReadDone) {
        self.group.read(done);
    }

    fn read_log(&self, indexes: RangeInclusive<u64>, done: LogDone) {
        self.group.read_log(indexes, done);
    }

    fn hold_log(&self, after: Index) {
        self.group.hold_log(after);
    }
}
