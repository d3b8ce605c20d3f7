//! Installs a snapshot on the replica that receives it (Raft §3, P16).
//!
//! The order matters. All chunks are *staged* in a new generation of rows before raft-rs sees the snapshot message.
//! Then the state engine *flips* to that generation, and only after that is the log reset.

use super::convert::conf_from_raft;
use super::copy_state::Copied;
use super::effect::Effect;
use super::in_progress::{Install, InstallPhase};
use super::input::{BatchId, Generation, StagedSnapshot};
use super::mutants::Mutant;
use super::replica::Replica;
use super::restart::empty_append;
use super::settings::Settings;
use protobuf::Message as _;
use raft::eraftpb as pb;
use storage::log::Start;
use wire::ids::{Index, Term};

impl Replica {
    /// Passes the message of a fully staged snapshot to raft-rs. If the library rejects it, its rows are discarded.
    pub(super) fn staged(&mut self, staged: StagedSnapshot, settings: &Settings, out: &mut Vec<Effect>) {
        let discard = Effect::Discard { group: self.group, generation: staged.generation };
        // Raft §3: no second snapshot while one installs.
        let busy = self.installing() && !settings.mutants.has(Mutant::TickInstalling);
        // P44: the sender may be a deposed leader.
        let busy = busy || self.copied.as_ref().is_some_and(Copied::is_asking);
        let message = pb::Message::parse_from_carllerche_bytes(&staged.message).ok();
        let fits =
            |message: &pb::Message| message.get_msg_type() == pb::MessageType::MsgSnapshot && message.to == self.id.0;
        let Some(message) = message.filter(fits).filter(|_| !busy && staged.replica == self.id) else {
            out.push(discard);
            return;
        };
        let _ = self.node.step(message);
        if self.node.snap().is_some() {
            self.staged_generation = Some(staged.generation);
        } else {
            out.push(discard);
        }
    }

    /// Handles the `Ready` that carries a snapshot. The in-memory log is reset at once. On disk, the replica first
    /// switches to the snapshot's rows, and the log is reset afterwards.
    pub(super) fn begin_install(
        &mut self,
        metadata: &pb::SnapshotMetadata,
        next_batch: BatchId,
        out: &mut Vec<Effect>,
    ) {
        let start = Start { index: Index(metadata.index), term: Term(metadata.term) };
        let generation = self.staged_generation.take().expect("raft-rs sees a snapshot only after it is staged");
        self.node.mut_store().reset(start);
        // Log writes that are still pending must be written with the log reset or after it, never before the switch to
        // the snapshot's rows (the flip).
        self.unsynced.hold(next_batch);
        let append = self.append.get_or_insert_with(|| empty_append(self.id));
        append.entries.clear();
        append.reset = Some(start);
        self.proposals.skipped(metadata.index, out);
        let conf = conf_from_raft(metadata.get_conf_state());
        self.conf = conf.clone();
        self.install = Some(Install { start, generation, phase: InstallPhase::Flipping });
        out.push(Effect::Flip { group: self.group, replica: self.id, generation, applied: start, conf });
    }

    /// Called once the switch to the snapshot's rows is on disk. Releases the writes that were held back, starting with
    /// the log reset.
    pub(super) fn flipped(&mut self, generation: Generation, next_batch: BatchId) {
        let Some(install) = self.install.as_mut().filter(|install| install.generation == generation) else { return };
        if install.phase == InstallPhase::Flipping {
            install.phase = InstallPhase::Resetting(next_batch);
            self.unsynced.release(next_batch);
        }
    }

    /// Completes the installation once the log reset is on disk. The replica may then tick again.
    pub(super) fn finish_install(&mut self, synced: BatchId, out: &mut Vec<Effect>) {
        let done = |install: &mut Install| matches!(install.phase, InstallPhase::Resetting(batch) if batch <= synced);
        let Some(install) = self.install.take_if(done) else { return };
        let index = install.start.index.0;
        self.emitted = index;
        self.applied_to(index, out);
        self.flushed = self.flushed.max(index);
    }
}
