//! Read-only views of a replica and its peers, for status reports and membership decisions.

use super::replica::Replica;
use super::seed::Conf;
use super::settings::Settings;
use raft::{ProgressState, StateRole};
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// What a replica does in its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Follower,
    /// Asks, or asks whether to ask, to lead.
    Candidate,
    Leader,
    /// Its log is damaged: it takes no part (P17).
    Damaged,
}

/// One replica, seen from inside.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupView {
    pub group: GroupId,
    pub replica: ReplicaId,
    pub role: Role,
    pub term: Term,
    /// Who leads, as far as known.
    pub leader: Option<ReplicaId>,
    /// Leads, and has applied an entry of its own term: a staged view may open (P1), changes may be proposed.
    pub serving: bool,
    pub last: Index,
    pub commit: Index,
    pub applied: Index,
    pub flushed: Index,
    pub conf: Conf,
    /// A snapshot is being made live.
    pub installing: bool,
    /// Bytes of log held in memory.
    pub log_bytes: usize,
    /// How badly those who catch up by a snapshot have to hurry: eighths of the log that may be held for them.
    pub pressure: u8,
    /// How far the others are; only on a leader, sorted by id.
    pub peers: Vec<PeerView>,
}

/// How far a peer is, as its leader knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerView {
    pub replica: ReplicaId,
    pub matched: Index,
    pub state: PeerState,
    /// Heard of within about one election time-out.
    pub active: bool,
}

/// How a leader feeds a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerState {
    Probe,
    Replicate,
    Snapshot,
}

pub(super) fn role_of(state: StateRole) -> Role {
    match state {
        StateRole::Follower => Role::Follower,
        StateRole::PreCandidate | StateRole::Candidate => Role::Candidate,
        StateRole::Leader => Role::Leader,
    }
}

impl Replica {
    /// The library forgets all at once, at every election time-out, whom it has heard of.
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
        // Until the next heartbeat can have been answered: who is heard of regularly is not silent in between.
        let counts_on_before = raft.election_elapsed <= settings.heartbeat_ticks + 1;
        if leads {
            let others = raft.prs().iter().filter(|(id, _)| **id != self.id.0);
            peers.extend(others.map(|(id, progress)| PeerView {
                replica: ReplicaId(*id),
                matched: Index(progress.matched),
                state: match progress.state {
                    ProgressState::Probe => PeerState::Probe,
                    ProgressState::Replicate => PeerState::Replicate,
                    ProgressState::Snapshot => PeerState::Snapshot,
                },
                active: progress.recent_active || counts_on_before && self.active_before.contains(id),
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
            commit: Index(raft.raft_log.committed),
            applied: Index(self.applied),
            flushed: Index(self.flushed),
            conf: self.conf.clone(),
            installing: self.installing(),
            log_bytes: self.node.store().bytes(),
            pressure: self.outgoing.pressure(self.node.store().bytes(), settings),
            peers,
        }
    }
}

impl GroupView {
    /// Entries that are on their way to anybody under load: who lacks no more keeps up.
    pub const IN_FLIGHT: u64 = 256;

    /// Of a leader: voters that answer and have nearly all of its log, itself among them.
    pub fn copies(&self) -> usize {
        let voters = self.peers.iter().filter(|peer| peer.replica != self.replica && self.conf.votes(peer.replica));
        1 + voters.filter(|peer| peer.active && peer.matched.0 + GroupView::IN_FLIGHT >= self.commit.0).count()
    }
}
