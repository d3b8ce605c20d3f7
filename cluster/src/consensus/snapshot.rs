//! The leader's side of snapshots (Raft §3, P16). The leader has a snapshot built on demand, has it streamed, retains
//! the log that follows it in the meantime, and gives up at a deadline.

use super::effect::Effect;
use super::input::{SnapshotHandle, SnapshotId};
use super::mutants::Mutant;
use super::outgoing::PeerTransfer;
use super::replica::Replica;
use super::settings::Settings;
use bytes::Bytes;
use protobuf::Message as _;
use raft::eraftpb as pb;
use raft::{ProgressState, SnapshotStatus, StateRole};
use std::time::Duration;
use wire::ids::ReplicaId;

impl Replica {
    /// Turns a snapshot message of raft-rs into an [`Effect::Stream`]. The message's data holds the snapshot's id.
    pub(super) fn stream(
        &mut self,
        mut message: pb::Message,
        now: Duration,
        settings: &Settings,
        out: &mut Vec<Effect>,
    ) {
        let to = ReplicaId(message.to);
        let snapshot = message.mut_snapshot();
        let index = snapshot.get_metadata().index;
        let name = std::mem::take(&mut snapshot.data);
        let Ok(name) = <[u8; 8]>::try_from(name.as_ref()) else { return };
        let stream =
            PeerTransfer { hold: Some(index), index, deadline: now + settings.snapshot_max, install_deadline: None };
        self.outgoing.streams.insert(to, stream);
        let message = Bytes::from(message.write_to_bytes().expect("a message encodes"));
        out.push(Effect::Stream { group: self.group, to, snapshot: SnapshotId(u64::from_be_bytes(name)), message });
    }

    /// Emits [`Effect::Build`] if raft-rs asked for a snapshot that is not cached.
    pub(super) fn request_snapshot_build(&mut self, now: Duration, settings: &Settings, out: &mut Vec<Effect>) {
        let mut snapshot_cache = self.node.store().snapshot_cache.borrow_mut();
        if let Some(to) = snapshot_cache.wanted.take()
            && self.outgoing.building.is_none()
        {
            self.outgoing.building = Some((to, now + settings.snapshot_max));
            out.push(Effect::Build { group: self.group, to });
        }
        let group = self.group;
        out.extend(snapshot_cache.retired.drain(..).map(|snapshot| Effect::Release { group, snapshot }));
    }

    pub(super) fn snapshot_built(&mut self, handle: SnapshotHandle, now: Duration, settings: &Settings) {
        if let Some((to, _)) = self.outgoing.building.take() {
            if self.node.raft.prs().get(to.0).is_none() {
                // The peer has left the group. The release ends its transfer, which would keep others from its node.
                return self.node.store().snapshot_cache.borrow_mut().retired.push(handle.id);
            }
            // Start retaining the log now, although raft-rs has not decided to send the snapshot yet.
            let (index, deadline) = (handle.index.0, now + settings.snapshot_max);
            let stream = PeerTransfer { hold: Some(index), index, deadline, install_deadline: None };
            self.outgoing.streams.entry(to).or_insert(stream);
        }
        self.outgoing.built_at = now;
        let mut snapshot_cache = self.node.store().snapshot_cache.borrow_mut();
        snapshot_cache.retire();
        snapshot_cache.built = Some(handle);
        // This snapshot satisfies any request that is still pending, so clear it. Otherwise a second build would
        // be queued and then replaced by this snapshot's stream. That build would never finish, and other peers'
        // requests would wait until its deadline.
        snapshot_cache.wanted = None;
    }

    /// Handles the end of a stream. A delivered snapshot is not installed yet: the peer's acknowledgement or a shorter
    /// deadline ends the transfer. After an interruption, the snapshot and the log after it are kept for a while so
    /// that the transfer can resume.
    pub(super) fn snapshot_sent(&mut self, to: ReplicaId, ok: bool, now: Duration, settings: &Settings) {
        self.outgoing.building.take_if(|(of, _)| *of == to);
        self.outgoing.moved(to, now + settings.snapshot_max);
        if let Some(stream) = self.outgoing.streams.get_mut(&to) {
            stream.install_deadline = ok.then_some(now + settings.install_max);
        }
        if !ok {
            self.node.report_snapshot(to.0, SnapshotStatus::Failure);
        }
    }

    /// Expires overdue snapshot transfers. The deadline is mandatory, because raft-rs keeps a peer in the state
    /// `Snapshot` forever if the message is lost (Raft §3).
    pub(super) fn expire_snapshots(&mut self, now: Duration, settings: &Settings) {
        self.outgoing.building.take_if(|(_, deadline)| now >= *deadline);
        let leads = self.node.raft.state == StateRole::Leader;
        let (mut late, mut installed) = (Vec::new(), Vec::new());
        let (progress, last) = (self.node.raft.prs(), self.node.raft.raft_log.last_index());
        // A few entries can be more than the log would keep without the hold.
        let kept_after = self.node.store().index_before_last(settings.window_bytes_max / 2);
        let near_after = last.saturating_sub(settings.promote_lag_max).max(kept_after);
        self.outgoing.streams.retain(|to, stream| {
            let Some(peer) = progress.get(to.0).filter(|_| leads) else { return false };
            let waits = peer.state == ProgressState::Snapshot;
            // The peer has installed the snapshot, and now needs only the entries after its matched index.
            if !waits && peer.matched > stream.index {
                stream.hold = stream.hold.map(|_| peer.matched);
                stream.index = peer.matched;
                stream.deadline = now + settings.snapshot_max;
            }
            let over = now >= stream.deadline;
            if !waits {
                stream.install_deadline = None;
            } else if peer.committed_index >= peer.pending_snapshot {
                // The peer's acknowledgement was lost, but its heartbeat responses show that it has the snapshot.
                installed.push(*to);
            } else if over || stream.install_deadline.take_if(|by| now >= *by).is_some() {
                late.push(*to);
            }
            let near = !waits && peer.matched >= stream.index.max(near_after);
            !over && !near
        });
        self.outgoing.outrun &= !self.outgoing.streams.is_empty();
        for to in installed {
            self.node.report_snapshot(to.0, SnapshotStatus::Finish);
        }
        for to in late {
            if !settings.mutants.has(Mutant::NoSnapshotDeadline) {
                self.node.report_snapshot(to.0, SnapshotStatus::Failure);
            }
        }
        let idle = self.outgoing.streams.is_empty() && now >= self.outgoing.built_at + settings.snapshot_max;
        if !leads || idle {
            self.node.store().snapshot_cache.borrow_mut().retire();
        }
    }
}
