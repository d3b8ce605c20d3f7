//! The ready loop of one replica. A *ready* is a batch of work that raft-rs hands out: messages to send, entries to
//! write and entries to apply.
//!
//! Each ready is processed in this order, which safety depends on (Raft §1.4):
//!
//! 1. Report a change of role or term.
//! 2. Send the leader's messages. If the hard state of this term is not durable yet, hold them until it is (P27).
//! 3. Take the results of ReadIndex rounds.
//! 4. Begin to install the snapshot, if there is one.
//! 5. Take the committed entries.
//! 6. Add the new entries, any truncation and the hard state to the next log batch, as one atomic write.
//! 7. Hold the messages that may be sent only after that write is on disk.
//! 8. Add the new entries to the in-memory log, and only then let raft-rs advance.
//! 9. Record which batch the ready waits for, and emit the committed entries of step 5 for applying.
//!
//! When the batch is on disk, the replica first reports the ready as persisted and then sends the held messages
//! (Raft §1.6, P28).

use super::convert::hard_state_to_log;
use super::effect::{Committed, Effect, EntryPayload};
use super::input::BatchId;
use super::memory::Memory;
use super::mutants::Mutant;
use super::replica::Replica;
use super::restart::empty_append;
use super::settings::Settings;
use super::unsynced::Pending;
use bytes::Bytes;
use protobuf::Message as _;
use raft::eraftpb as pb;
use std::time::Duration;
use wire::ids::{Index, ReplicaId, Term};

impl Replica {
    /// Processes each `Ready` of raft-rs until none is left (Raft §1.8). Their log writes are collected in `append`,
    /// for batch `next_batch`.
    pub(super) fn process_ready(
        &mut self,
        now: Duration,
        next_batch: BatchId,
        settings: &Settings,
        out: &mut Vec<Effect>,
    ) {
        self.propose_all(out);
        self.finish_shrink(now, settings, out);
        loop {
            self.start_round(now, settings);
            self.send_second_request(now);
            if !self.node.has_ready() {
                break;
            }
            self.process_one_ready(now, next_batch, settings, out);
        }
        self.advance_copy(settings);
        self.emit_role(out);
        self.request_snapshot_build(now, settings, out);
        self.pace_catching_up(settings);
        self.trim(settings, out);
    }

    fn process_one_ready(&mut self, now: Duration, next_batch: BatchId, settings: &Settings, out: &mut Vec<Effect>) {
        let mut ready = self.node.ready();
        let number = ready.number();
        // The steps are numbered as in the module header. Step 1.
        self.emit_role(out);
        // Step 2. A sole voter wins its election and sends messages in the same `Ready`. If they were sent before its
        // hard state is durable, it could lead the same term again after a crash (Raft §4, P27).
        let mut held = Vec::new();
        let messages = ready.take_messages();
        let term_is_durable = self.durable_term >= self.node.raft.term;
        if term_is_durable || settings.mutants.has(Mutant::SoleVoterSends) {
            self.send(messages, now, settings, out);
        } else {
            held = messages;
        }
        // Step 3.
        let states = ready.take_read_states();
        self.take_read_states(states, settings, out);
        // Steps 4 to 6. The hard state is written even if only `commit` changed (Raft §2).
        if !ready.snapshot().is_empty() {
            let metadata = ready.snapshot().get_metadata().clone();
            self.begin_install(&metadata, next_batch, out);
        }
        let committed = ready.take_committed_entries();
        let entries = ready.take_entries();
        self.write(&entries, ready.hs(), ready.must_sync());
        // Step 7. These messages may be sent only after the write is on disk (Raft §1.6).
        held.append(&mut ready.take_persisted_messages());
        // Step 8. raft-rs may advance only when the in-memory log has all new entries.
        self.node.mut_store().append(&entries);
        self.node.advance_append_async(ready);
        self.wait_for_sync(Pending { batch: None, number, messages: held }, now, next_batch, settings, out);
        self.emit_committed(committed, settings, out);
    }

    fn write(&mut self, entries: &[pb::Entry], hard_state: Option<&pb::HardState>, must_sync: bool) {
        if entries.is_empty() && hard_state.is_none() {
            return;
        }
        let append = self.append.get_or_insert_with(|| empty_append(self.id));
        if let Some(first) = entries.first() {
            // A later `Ready` in the same log batch may truncate the entries of an earlier one.
            let keep = append.entries.partition_point(|entry| entry.index.0 < first.index);
            append.entries.truncate(keep);
            append.entries.extend(Memory::entries_to_log(entries));
        }
        if let Some(hard_state) = hard_state {
            append.hard_state = Some(hard_state_to_log(hard_state));
        }
        self.append_must_sync |= must_sync;
    }

    /// Decides which batch a `Ready` waits for. Reporting a `Ready` as persisted also reports all earlier ones (P28).
    /// So a `Ready` with nothing to write is reported at once only if no other is outstanding. Otherwise it waits for
    /// the same batch as the newest outstanding `Ready`.
    fn wait_for_sync(
        &mut self,
        mut pending: Pending,
        now: Duration,
        next_batch: BatchId,
        settings: &Settings,
        out: &mut Vec<Effect>,
    ) {
        let mutants = settings.mutants;
        if mutants.has(Mutant::MessagesBeforeSync) || mutants.has(Mutant::AckBeforeSync) {
            self.send(std::mem::take(&mut pending.messages), now, settings, out);
        }
        if mutants.has(Mutant::AckBeforeSync) && self.install.is_none() {
            self.node.on_persist_ready(pending.number);
            return;
        }
        let installing = self.install.as_ref().is_some_and(|install| install.holds_writes());
        if installing {
            self.unsynced.push(pending);
        } else if self.append.is_some() {
            pending.batch = Some(next_batch);
            self.unsynced.push(pending);
        } else if let Some(last) = self.unsynced.last().filter(|_| !mutants.has(Mutant::EmptyShortcut)) {
            pending.batch = last.batch;
            self.unsynced.push(pending);
        } else {
            self.report(pending, now, settings, out);
        }
    }

    /// Reports a ready as persisted, and only then sends its messages (Raft §1.6).
    fn report(&mut self, pending: Pending, now: Duration, settings: &Settings, out: &mut Vec<Effect>) {
        self.node.on_persist_ready(pending.number);
        self.send(pending.messages, now, settings, out);
    }

    /// Handles the notice that all batches up to and including `id` are on disk.
    pub(super) fn synced(&mut self, id: BatchId, now: Duration, settings: &Settings, out: &mut Vec<Effect>) {
        for pending in self.unsynced.take_until(id) {
            self.report(pending, now, settings, out);
        }
        self.finish_install(id, out);
    }

    fn send(&mut self, messages: Vec<pb::Message>, now: Duration, settings: &Settings, out: &mut Vec<Effect>) {
        for mut message in messages {
            if self.repeats_large_probe(&message, now, settings) {
                continue;
            }
            self.stamp_heartbeat(&mut message);
            self.announce_hold(&mut message);
            if message.get_msg_type() == pb::MessageType::MsgSnapshot {
                self.stream(message, now, settings, out);
                continue;
            }
            if message.get_msg_type() == pb::MessageType::MsgTimeoutNow {
                self.forfeit_lease();
            }
            let bytes = Bytes::from(message.write_to_bytes().expect("a message encodes"));
            out.push(Effect::Send { group: self.group, to: ReplicaId(message.to), bytes });
        }
    }

    /// Emits entries for applying, in order. raft-rs returns only entries that are committed and persisted locally.
    fn emit_committed(&mut self, committed: Vec<pb::Entry>, settings: &Settings, out: &mut Vec<Effect>) {
        let Some(last) = committed.last() else { return };
        assert!(
            committed[0].index == self.emitted + 1,
            "committed entries must be consecutive, but raft-rs returned entry {} after entry {}",
            committed[0].index,
            self.emitted
        );
        self.emitted = last.index;
        let mut entries = Vec::with_capacity(committed.len());
        for entry in committed {
            let what = if entry.get_entry_type() != pb::EntryType::EntryNormal {
                EntryPayload::Members(self.apply_change(&entry, settings))
            } else if entry.data.is_empty() {
                EntryPayload::Nothing
            } else {
                EntryPayload::Entry(entry.data.clone())
            };
            let ticket = self.proposals.committed(entry.index, entry.term, out);
            entries.push(Committed { index: Index(entry.index), term: Term(entry.term), what, ticket });
        }
        self.emit_role(out);
        out.push(Effect::Apply { group: self.group, entries });
    }
}
