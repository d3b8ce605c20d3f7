//! A leader's cached snapshot and its transfers to peers. The module `snapshot` starts and ends them.

use super::convert::conf_to_raft;
use super::input::{SnapshotHandle, SnapshotId};
use super::settings::Settings;
use bytes::Bytes;
use raft::eraftpb as pb;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::ids::ReplicaId;

/// Caches one built snapshot, which can be sent to any peer that needs it.
#[derive(Default)]
pub(super) struct SnapshotCache {
    pub(super) built: Option<SnapshotHandle>,
    /// The peer that last needed a snapshot when the cached one was unsuitable.
    pub(super) wanted: Option<ReplicaId>,
    pub(super) retired: Vec<SnapshotId>,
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

    pub(super) fn retire(&mut self) {
        self.retired.extend(self.built.take().map(|handle| handle.id));
    }
}

/// [`super::GroupView::pressure`] reaches its maximum when this much log is retained for peers, even if the node has
/// the memory for more.
const FULL_PRESSURE_BYTES: usize = 128 << 20;

/// A peer that is catching up from a snapshot. It is tracked until it has nearly the whole log.
pub(super) struct PeerTransfer {
    /// The log after this index is retained for the peer. It starts at the snapshot's index and follows the peer's
    /// progress. It is `None` once the log has grown too long to retain.
    pub(super) hold: Option<u64>,
    pub(super) index: u64,
    /// The transfer must show progress by this time.
    pub(super) deadline: Duration,
    /// Once the snapshot is delivered, the peer must have installed it by this time.
    pub(super) install_deadline: Option<Duration>,
}

/// A replica's outgoing snapshots.
#[derive(Default)]
pub(super) struct Outgoing {
    /// The peer for which a snapshot is being built, and the deadline for progress.
    pub(super) building: Option<(ReplicaId, Duration)>,
    /// When the cached snapshot was built.
    pub(super) built_at: Duration,
    pub(super) streams: BTreeMap<ReplicaId, PeerTransfer>,
    /// The log exceeded its retention limit before the peers had caught up.
    pub(super) outrun: bool,
}

impl Outgoing {
    /// Returns the index beyond which the log must not be purged, because a peer needs the later entries.
    pub(super) fn hold(&self) -> Option<u64> {
        self.streams.values().filter_map(|stream| stream.hold).min()
    }

    /// Stops retaining the log for peers, because it has grown too long.
    pub(super) fn release_holds(&mut self) {
        self.outrun |= self.hold().is_some();
        self.streams.values_mut().for_each(|stream| stream.hold = None);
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
    pub(super) fn pressure(&self, held_bytes: usize, settings: &Settings) -> u8 {
        match (self.streams.is_empty(), self.outrun) {
            (true, _) => 0,
            (false, true) => 8,
            (false, false) => (held_bytes * 8 / settings.held_bytes_max.clamp(1, FULL_PRESSURE_BYTES)).min(8) as u8,
        }
    }
}
