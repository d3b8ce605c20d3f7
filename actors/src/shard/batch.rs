//! A batch collects the effects and replies of consecutive commands, which become one log entry.
//!
//! An entry is applied atomically, so it needs only the last operation on each key.

use super::Replies;
use crate::messaging::Launch;
use sdk::runtime::{Delta, Envelope, Op};
use std::sync::Arc;

/// A batch is closed at this many bytes, which is large enough to be efficient and small enough to replicate quickly.
const BATCH_BYTES_MAX: usize = 512 << 10;
/// Messages that a shard delivers to itself may exceed `BATCH_BYTES_MAX` by this much, so that the command that fills a
/// batch can finish its chain of messages in that batch.
const LOCAL_EXCESS_BYTES_MAX: usize = 64 << 10;

pub(super) struct Batch {
    pub(super) epoch: u64,
    pub(super) n: u64,
    effects: Delta,
    pub(super) replies: Replies,
    pub(super) launches: Vec<Launch>,
    /// The size of all operations that were pushed, including those that later ones replaced.
    bytes: usize,
}

impl Batch {
    pub(super) fn new(epoch: u64, n: u64) -> Batch {
        Batch { epoch, n, effects: Delta::default(), replies: Replies::none(epoch, n), launches: vec![], bytes: 0 }
    }

    pub(super) fn push(&mut self, op: Op) {
        self.bytes += cluster::entry::op_size(&stored(op.clone()));
        self.effects.stage(self.n, op);
    }

    /// Takes the entry's operations: first the range deletions, and then the operations on single keys that no later
    /// range deletion covers.
    pub(super) fn take_ops(&mut self) -> Vec<storage::state::Op> {
        std::mem::take(&mut self.effects).into_ops().into_iter().map(stored).collect()
    }

    /// Adds handlers to launch once the batch is committed.
    pub(super) fn launch(&mut self, account: &Arc<str>, letters: Vec<Envelope>) {
        self.launches.extend(letters.into_iter().map(|letter| Launch { account: account.clone(), letter }));
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes >= BATCH_BYTES_MAX
    }

    /// Whether the batch has space to deliver a message locally, given that `queued_bytes` of other messages may still
    /// have to be stored in it.
    pub(super) fn has_room_for_local(&self, queued_bytes: usize) -> bool {
        self.bytes + queued_bytes < BATCH_BYTES_MAX + LOCAL_EXCESS_BYTES_MAX
    }

    pub(super) fn has_effects(&self) -> bool {
        !self.effects.is_empty() || !self.launches.is_empty()
    }

    pub(super) fn has_replies(&self) -> bool {
        !self.replies.is_empty()
    }
}

fn stored(op: Op) -> storage::state::Op {
    match op {
        Op::Put { key, value } => storage::state::Op::Put { key, value },
        Op::Delete { key } => storage::state::Op::Delete { key },
        Op::DeleteRange { from, to } => storage::state::Op::DeleteRange { from, to },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard::tests::Committed;
    use bytes::Bytes;
    use rand::rngs::SmallRng;
    use rand::{Rng, SeedableRng};

    #[test]
    fn keeping_only_the_last_operation_on_each_key_gives_the_same_rows() {
        for seed in 0..500 {
            let mut random = SmallRng::seed_from_u64(seed);
            let mut key = || Bytes::from(vec![random.random_range(0..8_u8)]);
            let before = || Committed((0..4).map(|n| (vec![2 * n].into(), Bytes::new())).collect());
            let (mut batch, mut expected, mut actual) = (Batch::new(1, 1), before(), before());
            for n in 0..20 {
                let op = match key()[0] {
                    0 => Op::DeleteRange { from: key(), to: key() },
                    1 | 2 => Op::Delete { key: key() },
                    _ => Op::Put { key: key(), value: vec![n].into() },
                };
                expected.change(vec![stored(op.clone())]);
                batch.push(op);
            }
            let ops = batch.take_ops();
            assert!(ops.iter().filter(|op| !matches!(op, storage::state::Op::DeleteRange { .. })).count() <= 8);
            actual.change(ops);
            assert_eq!(actual.0, expected.0, "seed {seed}");
        }
    }
}
