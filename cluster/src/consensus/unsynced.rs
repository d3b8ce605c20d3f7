//! The queue of raft-rs `Ready` values whose write is in flight, with the messages that may be sent only after that
//! write (Raft §1.6).

use super::input::BatchId;
use raft::eraftpb as pb;
use std::collections::VecDeque;

/// A `Ready` that raft-rs has returned and that has not been reported as persisted yet.
pub(super) struct Pending {
    /// The batch that it waits for. It is `None` while the group's writes are held back until a snapshot's rows become
    /// live (Raft §3).
    pub(super) batch: Option<BatchId>,
    /// The number that raft-rs gave to the `Ready`.
    pub(super) number: u64,
    pub(super) messages: Vec<pb::Message>,
}

/// A replica's unsynced readies, in order. Reporting one as persisted also reports all earlier ones (P28), so they are
/// removed only from the front.
#[derive(Default)]
pub(super) struct Unsynced {
    queue: VecDeque<Pending>,
}

impl Unsynced {
    pub(super) fn push(&mut self, pending: Pending) {
        self.queue.push_back(pending);
    }

    /// Returns the newest waiting ready. A ready with nothing to write waits for the same batch.
    pub(super) fn last(&self) -> Option<&Pending> {
        self.queue.back()
    }

    /// Whether the `Ready` with this number, or an earlier one, is still waiting.
    pub(super) fn has_any_up_to(&self, number: u64) -> bool {
        self.queue.front().is_some_and(|oldest| oldest.number <= number)
    }

    /// Removes and returns every `Ready` that waited for `batch` or an earlier one.
    pub(super) fn take_until(&mut self, batch: BatchId) -> Vec<Pending> {
        let done = self.queue.iter().take_while(|pending| pending.batch.is_some_and(|id| id <= batch)).count();
        self.queue.drain(..done).collect()
    }

    /// Holds back the readies that were waiting for `next_batch` until the snapshot's rows have become live (the flip).
    pub(super) fn hold(&mut self, next_batch: BatchId) {
        for pending in self.queue.iter_mut().filter(|pending| pending.batch == Some(next_batch)) {
            pending.batch = None;
        }
    }

    /// Assigns the held readies to `next_batch`.
    pub(super) fn release(&mut self, next_batch: BatchId) {
        for pending in self.queue.iter_mut().filter(|pending| pending.batch.is_none()) {
            pending.batch = Some(next_batch);
        }
    }
}
