//! [`GroupHandle`] implements [`Group`] for a running node. It sends proposals and reads to the ready loop, and reads
//! the leadership directly.

use super::leadership::Leadership;
use super::request::LoopRequest;
use crate::consensus::Input;
use crate::entry::Entry;
use crate::group::{Done, Group, LogDone, NotLeading, ReadDone, Settled};
use std::ops::RangeInclusive;
use std::sync::Arc;
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// Sends a request to the ready loop. It returns the request if the node is stopping.
pub type SendRequest = Arc<dyn Fn(LoopRequest) -> Option<LoopRequest> + Send + Sync>;

#[derive(Clone)]
pub struct GroupHandle {
    id: GroupId,
    leading: Arc<Leadership>,
    send: SendRequest,
}

impl GroupHandle {
    pub(super) fn new(id: GroupId, leading: Arc<Leadership>, send: SendRequest) -> GroupHandle {
        GroupHandle { id, leading, send }
    }
}

impl Group for GroupHandle {
    fn id(&self) -> GroupId {
        self.id
    }

    fn leading(&self) -> Option<Term> {
        self.leading.term()
    }

    fn leader(&self) -> Option<ReplicaId> {
        self.leading.leader()
    }

    fn sole(&self) -> Option<Term> {
        self.leading.sole_term()
    }

    fn propose(&self, term: Term, entry: Entry, done: Done) {
        let request = LoopRequest::Propose { group: self.id, term, entry: entry.encode(), done };
        if let Some(LoopRequest::Propose { done, .. }) = (self.send)(request) {
            done(Settled::NotRun);
        }
    }

    fn read(&self, done: ReadDone) {
        if let Some(LoopRequest::Read { done, .. }) = (self.send)(LoopRequest::Read { group: self.id, done }) {
            done(Err(NotLeading));
        }
    }

    fn read_log(&self, indexes: RangeInclusive<u64>, done: LogDone) {
        let request = LoopRequest::ReadLog { group: self.id, indexes, done };
        if let Some(LoopRequest::ReadLog { done, .. }) = (self.send)(request) {
            done(None);
        }
    }

    fn hold_log(&self, after: Index) {
        drop((self.send)(LoopRequest::Input(Input::HoldLog { group: self.id, after })));
    }
}
