//! The leader's side of snapshots (Raft §3, P16). The leader has a snapshot built on demand, has it streamed, retains
//! the log that follows it in the meantime, and gives up at a deadline.

use super::convert::conf_to_raft;
use super::effect::Effect;
use super::input::{SnapshotHandle, SnapshotId};
use super::mutants::Mutant;
use super::replica::Replica;
use super::settings::Settings;
use bytes::Bytes;
use protobuf::Message as _;
use raft::eraftpb as pb;
use raft::{ProgressState, SnapshotStatus, StateRole};
use std::collections::BTreeMap;
use std::time::Duration;
use wire::ids::ReplicaId;

/// Caches one built snapshot, which can be sent to any peer that needs it.
#[derive(Default)]
pub(super) struct SnapshotCache {
    built: Option<SnapshotHandle>,
    /// The peer that last needed a snapshot when the cached one was unsuitable.
    wanted: Option<ReplicaId>,
    retired: Vec<SnapshotId>,
}

impl SnapshotCache {
    /// Returns a snapshot that reaches index `needed`. Its membership must contain `to`, or the receiver would ignore
    /// it (Raft §3).
    pub(super) fn take_for(&mut self, to: ReplicaId, needed: u64) -> Option<pb::Snapshot> {
        let fits = |handle: &&SnapshotHandle| handle.index.0 >= needed && handle.conf.contains(to);
        let Some(handle) = self.built.as_ref().filter(fits) else {
            self.wanted = Some(to);
            return None;
        };
        let mut snapshot = pb::Snapshot::default();
        let metadata = snapshot.mut_metadata();
        metadata.index = handle.index.0;
        metadata.term = handle.term.0;
        metadata.set_conf_state(conf_to_raft(&handle.conf));
        // The data is only the id of the snapshot to stream, and is removed before the message is sent.
        snapshot.data = Bytes::copy_from_slice(&handle.id.0.to_be_bytes());
        Some(snapshot)
    }

    fn retire(&mut self) {
        self.retired.extend(self.built.take().map(|handle| handle.id));
    }
}

/// [`super::GroupView::pressure`] reaches its maximum when this much log is retained for peers, even if the node has
/// the memory for more.
const FULL_PRESSURE_BYTES: usize = 128 << 20;

/// A peer that is catching up from a snapshot. It is tracked until it has nearly the whole log.
struct PeerTransfer {
    /// The log after this index is retained for the peer. It starts at the snapshot's index and follows the peer's
    /// progress. It is `None` once the log has grown too long to retain.
    hold: Option<u64>,
    index: u64,
    /// The transfer must show progress by this time.
    deadline: Duration,
    /// Once the snapshot is delivered, the peer must have installed it by this time.
    install_deadline: Option<Duration>,
}

/// A replica's outgoing snapshots.
#[derive(Default)]
pub(super) struct Outgoing {
    /// The peer for which a snapshot is being built, and the deadline for progress.
    building: Option<(ReplicaId, Duration)>,
    /// When the cached snapshot was built.
    built_at: Duration,
    streams: BTreeMap<ReplicaId, PeerTransfer>,
    /// The log exceeded its retention limit before the peers had caught up.
    outrun: bool,
}

impl Outgoing {
    /// Returns the index beyond which the log must not be purged, because a peer needs the later entries.
    pub(super) fn hold(&self) -> Option<u64> {
        self.streams.values().filter_map(|stream| stream.hold).min()
    }

    /// Stops retaining the log for peers, because it has grown too long. Returns whether it was retained for any.
    pub(super) fn release_holds(&mut self) -> bool {
        let was_held = self.hold().is_some();
        self.streams.values_mut().for_each(|stream| stream.hold = None);
        self.outrun |= was_held;
        was_held
    }

    pub(super) fn moved(&mut self, to: ReplicaId, deadline: Duration) {
        if let Some((_, building)) = self.building.as_mut().filter(|(of, _)| *of == to) {
            *building = deadline;
        }
        if let Some(stream) = self.streams.get_mut(&to) {
            stream.deadline = deadline;
        }
    }

    /// See [`super::GroupView::pressure`]. After the retention limit was exceeded, the pressure stays at its maximum
    /// until all peers have caught up. Otherwise the log would exceed the limit during the next snapshot transfer too.
    pub(super) fn pressure(&self, log_bytes: usize, settings: &Settings) -> u8 {
        match (self.streams.is_empty(), self.outrun) {
            (true, _) => 0,
            (false, true) => 8,
            (false, false) => (log_bytes * 8 / settings.held_bytes_max.clamp(1, FULL_PRESSURE_BYTES)).min(8) as u8,
        }
    }
}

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
            let near = !waits && peer.matched >= stream.index && peer.matched + settings.promote_lag_max >= last;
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

    /// Releases all snapshots, because the replica is gone.
    pub(super) fn release_snapshots(&mut self, out: &mut Vec<Effect>) {
        let group = self.group;
        let mut snapshot_cache = self.node.store().snapshot_cache.borrow_mut();
        snapshot_cache.retire();
        out.extend(snapshot_cache.retired.drain(..).map(|snapshot| Effect::Release { group, snapshot }));
    }
}
