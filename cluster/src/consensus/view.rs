//! Read-only views of a replica and its peers, for status reports and membership decisions.

use super::copy_state::CopyView;
use super::holds::Holder;
use super::replica::Replica;
use super::role::{Role, role_of};
use super::seed::Conf;
use super::settings::Settings;
use raft::{Progress, ProgressState, StateRole};
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// The state of a local replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupView {
    pub group: GroupId,
    pub replica: ReplicaId,
    pub role: Role,
    pub term: Term,
    /// The group's leader, as far as this replica knows.
    pub leader: Option<ReplicaId>,
    /// Whether the replica leads and has applied an entry of its own term. Only then may services start to propose
    /// writes (P1), and only then may membership changes be proposed.
    pub serving: bool,
    pub last: Index,
    /// The term of the entry at `last`.
    pub last_term: Term,
    pub commit: Index,
    pub applied: Index,
    pub flushed: Index,
    pub conf: Conf,
    /// Whether a snapshot is being installed.
    pub installing: bool,
    /// Bytes of log held in memory.
    pub log_bytes: usize,
    /// The part of `log_bytes` that is held for peers or for the log archive.
    pub held_bytes: usize,
    /// How urgently peers must catch up from a snapshot. It is the size of the log retained for them, in eighths of the
    /// retention limit.
    pub pressure: u8,
    /// The progress of the other replicas, sorted by id. It is empty except on a leader.
    pub peers: Vec<PeerView>,
    /// Whether the log has a change of the members that `conf` does not show yet. It may be committed.
    pub has_pending_change: bool,
    /// Set if the replica was opened from a copy of a data directory (P44).
    pub copy: Option<CopyView>,
}

/// A peer's progress, as its leader knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerView {
    pub replica: ReplicaId,
    pub matched: Index,
    pub state: PeerState,
    /// The peer responded within about one election timeout.
    pub active: bool,
    /// The peer is active, follows the log, and has every entry that was committed [`super::CAUGHT_UP_WITHIN`] ago.
    pub caught_up: bool,
}

/// How a leader replicates to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerState {
    Probe,
    Replicate,
    Snapshot,
}

impl Replica {
    /// Saves the peers' activity flags, which raft-rs clears at every election timeout.
    pub(super) fn note_activity(&mut self) {
        let raft = &self.node.raft;
        if raft.state == StateRole::Leader && raft.election_elapsed + 1 >= raft.election_timeout() {
            let active = raft.prs().iter().filter(|(_, progress)| progress.recent_active);
            self.active_before = active.map(|(id, _)| *id).collect();
        }
    }

    pub(super) fn view(&self, settings: &Settings) -> GroupView {
        let raft = &self.node.raft;
        let leads = raft.state == StateRole::Leader;
        let mut peers: Vec<PeerView> = Vec::new();
        // Use the saved activity flags until peers have had time to answer a heartbeat, so that a healthy peer never
        // looks inactive.
        let counts_on_before = raft.election_elapsed <= settings.heartbeat_ticks + 1;
        if leads {
            let others = raft.prs().iter().filter(|(id, _)| **id != self.id.0);
            let is_active = |id: &u64, progress: &Progress| {
                progress.recent_active || counts_on_before && self.active_before.contains(id)
            };
            // A peer before the start of the log needs a snapshot, however recent its entries are.
            let needed = self.recent_commit.index().max(self.node.store().start()).max(1);
            peers.extend(others.map(|(id, progress)| PeerView {
                replica: ReplicaId(*id),
                matched: Index(progress.matched),
                state: match progress.state {
                    ProgressState::Probe => PeerState::Probe,
                    ProgressState::Replicate => PeerState::Replicate,
                    ProgressState::Snapshot => PeerState::Snapshot,
                },
                active: is_active(id, progress),
                caught_up: is_active(id, progress)
                    && progress.state != ProgressState::Snapshot
                    && progress.matched >= needed,
            }));
            peers.sort_unstable_by_key(|peer| peer.replica);
        }
        GroupView {
            group: self.group,
            replica: self.id,
            role: role_of(raft.state),
            term: Term(raft.term),
            leader: self.leader(),
            serving: leads && raft.apply_to_current_term(),
            last: Index(raft.raft_log.last_index()),
            last_term: Term(raft.raft_log.last_term()),
            commit: Index(raft.raft_log.committed),
            applied: Index(self.applied),
            flushed: Index(self.flushed),
            conf: self.conf.clone(),
            installing: self.installing(),
            log_bytes: self.node.store().bytes(),
            held_bytes: self.held_bytes(),
            pressure: self.outgoing.pressure(self.bytes_held_for(Holder::Transfer), settings),
            peers,
            has_pending_change: self.node.store().has_change_after(self.emitted),
            copy: self.copied.as_ref().map(|copied| copied.view(self.id, settings)),
        }
    }
}

impl GroupView {
    /// The number of entries that are normally in flight under load.
    pub const IN_FLIGHT: u64 = 256;

    /// On a leader, returns the voters that are not caught up.
    pub fn voters_behind(&self) -> impl Iterator<Item = ReplicaId> + '_ {
        self.peers.iter().filter(|peer| self.conf.votes(peer.replica) && !peer.caught_up).map(|peer| peer.replica)
    }

    /// On a leader, returns the number of voters that are caught up, itself included.
    pub fn copies(&self) -> usize {
        1 + self.peers.iter().filter(|peer| self.conf.votes(peer.replica) && peer.caught_up).count()
    }
}
