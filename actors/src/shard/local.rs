//! Local delivery: a message from a shard to itself runs in the log entry of the command that sent it (P7).
//!
//! Such a message gets no number and no row, because the entry holds either both its cause and its effect or neither.
//! Any message that cannot run at once is stored in the outbox in that same entry.

use super::Shard;
use super::batch::Batch;
use super::command::RunContext;
use super::incoming::Incoming;
use super::outbox::decode;
use super::outgoing::EncodedMessages;
use crate::mutants::Mutant;
use sdk::Error;
use sha2::{Digest, Sha256};
use std::collections::VecDeque;

impl Shard {
    /// Delivers or stores the messages of a command whose effects are staged in `batch`, and the messages that those
    /// send in turn. `disk_full` is set while the disk is full.
    pub(super) fn dispatch(
        &mut self,
        sent: EncodedMessages,
        mut on: RunContext<'_>,
        disk_full: Option<&Error>,
        batch: &mut Batch,
    ) {
        let mut queue = VecDeque::from(sent.messages);
        let mut delivered = 0;
        while let Some((to, row)) = queue.pop_front() {
            // Once a message is in the outbox, later ones follow it there, so that none overtakes it.
            let is_next =
                self.shard_id.is(&to) && (self.outbox.is_delivered(&to) || self.mutants.has(Mutant::OvertakeOutbox));
            if is_next && delivered < self.local_messages_max {
                let queued_bytes = row.len() + queue.iter().map(|(_, row)| row.len()).sum::<usize>();
                // Each message needs random values of its own.
                on.seed = Sha256::new().chain_update("local").chain_update(on.seed).finalize().into();
                if batch.has_room_for_local(queued_bytes)
                    && let Ok(message) = decode(&row)
                    && let Ok(more) =
                        self.take(Incoming { from: &to, n: None, message: &message, disk_full }, on, batch)
                {
                    delivered += 1;
                    queue.extend(more.messages);
                    continue;
                }
            }
            if !(is_next && delivered > 0 && self.mutants.has(Mutant::DropRestOfChain)) {
                let ops = self.outbox.put(self.shard_id.service, to, row);
                self.stage(batch, ops.into());
            }
        }
    }
}
