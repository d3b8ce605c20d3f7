//! A batch collects the effects and replies of consecutive commands, which become one log entry.

use super::Replies;
use crate::messaging::Launch;
use sdk::runtime::{Envelope, Op};
use std::sync::Arc;

/// A batch is closed at this many bytes, which is large enough to be efficient and small enough to replicate quickly.
const BATCH_BYTES_MAX: usize = 512 << 10;

pub(super) struct Batch {
    pub(super) epoch: u64,
    pub(super) n: u64,
    pub(super) ops: Vec<storage::state::Op>,
    pub(super) replies: Replies,
    pub(super) launches: Vec<Launch>,
    bytes: usize,
}

impl Batch {
    pub(super) fn new(epoch: u64, n: u64) -> Batch {
        Batch { epoch, n, ops: vec![], replies: Replies::none(epoch, n), launches: vec![], bytes: 0 }
    }

    pub(super) fn push(&mut self, op: Op) {
        let op = match op {
            Op::Put { key, value } => storage::state::Op::Put { key, value },
            Op::Delete { key } => storage::state::Op::Delete { key },
            Op::DeleteRange { from, to } => storage::state::Op::DeleteRange { from, to },
        };
        self.bytes += cluster::entry::op_size(&op);
        self.ops.push(op);
    }

    /// Adds handlers to launch once the batch is committed.
    pub(super) fn launch(&mut self, account: &Arc<str>, letters: Vec<Envelope>) {
        self.launches.extend(letters.into_iter().map(|letter| Launch { account: account.clone(), letter }));
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes >= BATCH_BYTES_MAX
    }

    pub(super) fn has_effects(&self) -> bool {
        !self.ops.is_empty()
    }

    pub(super) fn has_replies(&self) -> bool {
        !self.replies.is_empty()
    }
}
