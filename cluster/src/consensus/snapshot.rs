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

/// The one snapshot kept for whoever needs it.
#[derive(Default)]
pub(super) struct SnapshotCache {
    built: Option<SnapshotHandle>,
    /// Who asked last, when nothing on the shelf fitted.
    wanted: Option<ReplicaId>,
    retired: Vec<SnapshotId>,
}

impl SnapshotCache {
    /// A snapshot for `to` that reaches `needed`; it must contain `to`, else the receiver would ignore it (Raft §3).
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
        // Travels inside this process only: it names the snapshot to stream and is cut out before sending.
        snapshot.data = Bytes::copy_from_slice(&handle.id.0.to_be_bytes());
        Some(snapshot)
    }

    fn retire(&mut self) {
        self.retired.extend(self.built.take().map(|handle| handle.id));
    }
}

/// A peer that catches up by a snapshot: until it lacks next to nothing.
struct PeerTransfer {
    /// The log behind this is kept for it: where its snapshot ends, later how far it has come. `None`: no longer.
    hold: Option<u64>,
    index: u64,
    /// Something has to be heard of it by then.
    deadline: Duration,
    /// It was delivered: the peer has to stand on it by then.
    install_deadline: Option<Duration>,
}

/// A replica's snapshots on their way out.
#[derive(Default)]
pub(super) struct Outgoing {
    /// One is to be built for this peer, which has to be heard of by then.
    building: Option<(ReplicaId, Duration)>,
    /// When the snapshot on the shelf came.
    built_at: Duration,
    streams: BTreeMap<ReplicaId, PeerTransfer>,
    /// The log outgrew what may be kept before those it was kept for had caught up.
    outrun: bool,
}

impl Outgoing {
    /// The log must not be purged beyond this: somebody needs what follows.
    pub(super) fn hold(&self) -> Option<u64> {
        self.streams.values().filter_map(|stream| stream.hold).min()
    }

    /// The log is too long to be kept any longer.
    pub(super) fn release_holds(&mut self) {
        for stream in self.streams.values_mut() {
            self.outrun |= stream.hold.take().is_some();
        }
    }

    pub(super) fn moved(&mut self, to: ReplicaId, deadline: Duration) {
        if let Some((_, building)) = self.building.as_mut().filter(|(of, _)| *of == to) {
            *building = deadline;
        }
        if let Some(stream) = self.streams.get_mut(&to) {
            stream.deadline = deadline;
        }
    }

    /// See [`super::GroupView::pressure`]. Once outrun it is greatest until everybody has caught up: otherwise the next
    /// snapshot would be outrun as well.
    pub(super) fn pressure(&self, log_bytes: usize, settings: &Settings) -> u8 {
        match (self.streams.is_empty(), self.outrun) {
            (true, _) => 0,
            (false, true) => 8,
            (false, false) => (log_bytes * 8 / settings.held_bytes_max.max(1)).min(8) as u8,
        }
    }
}

impl Replica {
    /// The library's message becomes a stream: its data is the name of the snapshot, which stays here.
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

    /// Asks for a build if the library wished for one.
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
            // The log waits already while the library makes up its mind to send it.
            let (index, deadline) = (handle.index.0, now + settings.snapshot_max);
            let stream = PeerTransfer { hold: Some(index), index, deadline, install_deadline: None };
            self.outgoing.streams.entry(to).or_insert(stream);
        }
        self.outgoing.built_at = now;
        let mut snapshot_cache = self.node.store().snapshot_cache.borrow_mut();
        snapshot_cache.retire();
        snapshot_cache.built = Some(handle);
        // A wish of this very turn was for this one. Asked for again, its place in line would be taken up by the stream, nothing
        // would be built, and everybody else's wishes would wait for the deadline.
        snapshot_cache.wanted = None;
    }

    /// The stream ended. Delivered is not installed: the peer's own acknowledgement ends it, or a shorter deadline. Broken off
    /// is not lost: the snapshot and the log behind it are kept a while, to go on with.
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

    /// Raft §3: the library never leaves `Snapshot` by itself if the message is lost, so a deadline is mandatory.
    pub(super) fn expire_snapshots(&mut self, now: Duration, settings: &Settings) {
        self.outgoing.building.take_if(|(_, deadline)| now >= *deadline);
        let leads = self.node.raft.state == StateRole::Leader;
        let (mut late, mut installed) = (Vec::new(), Vec::new());
        let (progress, last) = (self.node.raft.prs(), self.node.raft.raft_log.last_index());
        self.outgoing.streams.retain(|to, stream| {
            let Some(peer) = progress.get(to.0).filter(|_| leads) else { return false };
            let waits = peer.state == ProgressState::Snapshot;
            // It stands on the snapshot: what it needs is what comes behind.
            if !waits && peer.matched > stream.index {
                stream.hold = stream.hold.map(|_| peer.matched);
                stream.index = peer.matched;
                stream.deadline = now + settings.snapshot_max;
            }
            let over = now >= stream.deadline;
            if !waits {
                stream.install_deadline = None;
            } else if peer.committed_index >= peer.pending_snapshot {
                // Its acknowledgement was lost; its answers to heartbeats tell as much.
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

    /// The replica is gone: so are its snapshots.
    pub(super) fn release_snapshots(&mut self, out: &mut Vec<Effect>) {
        let group = self.group;
        let mut snapshot_cache = self.node.store().snapshot_cache.borrow_mut();
        snapshot_cache.retire();
        out.extend(snapshot_cache.retired.drain(..).map(|snapshot| Effect::Release { group, snapshot }));
    }
}
