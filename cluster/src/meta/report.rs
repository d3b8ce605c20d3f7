//! What each node reports to the meta leader about its replicas. These types are sent between nodes, so they keep their
//! fields.

use crate::consensus::{Conf, GroupView, PeerState, Role};
use crate::exclusions::Exclusion;
use serde::{Deserialize, Serialize};
use wire::ids::{GroupId, Index, NodeId, ReplicaId, Term};

/// A node's report on its replicas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub node: NodeId,
    /// The version of meta that the node has.
    pub version: u64,
    /// The reasons why the node should lead no group at present.
    pub yields: Vec<Exclusion>,
    pub groups: Vec<GroupReport>,
    /// Snapshots that are coming in.
    pub incoming: Vec<Incoming>,
}

/// The progress of a replica that is receiving a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incoming {
    pub group: GroupId,
    pub replica: ReplicaId,
    pub bytes: u64,
    /// An estimate of the total size, or 0 if it is unknown.
    pub bytes_total: u64,
    /// Seconds since the transfer last made progress.
    pub quiet_s: u32,
}

/// The state of one replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupReport {
    pub group: GroupId,
    pub replica: ReplicaId,
    pub term: Term,
    pub last: Index,
    pub applied: Index,
    pub flushed: Index,
    /// The membership, if it leads.
    pub leads: Option<Conf>,
    /// The progress of the other replicas, if it leads.
    pub peers: Vec<PeerReport>,
}

/// Another replica of a group, as its leader knows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerReport {
    pub replica: ReplicaId,
    /// Its log matches the leader's up to this index.
    pub matched: Index,
    /// It is being sent a snapshot.
    pub snapshot: bool,
    /// It responded within the last election timeout.
    pub active: bool,
}

impl GroupReport {
    /// Builds the report of a replica from its view.
    pub fn of(view: GroupView) -> GroupReport {
        let leads = view.role == Role::Leader && view.serving;
        let peers = view.peers.iter().filter(|_| leads).map(|peer| PeerReport {
            replica: peer.replica,
            matched: peer.matched,
            snapshot: peer.state == PeerState::Snapshot,
            active: peer.active,
        });
        let peers = peers.collect();
        let GroupView { group, replica, term, last, applied, flushed, conf, .. } = view;
        GroupReport { group, replica, term, last, applied, flushed, leads: leads.then_some(conf), peers }
    }
}
