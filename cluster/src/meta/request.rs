//! The requests that nodes send to the meta leader, and its responses.
//!
//! Variants are encoded by position, so new ones go at the end and are sent only when the cluster's active format
//! includes them ([`wire::format`]). Existing variants keep their fields.

use super::{DesiredState, Meta, NodeRow};
use crate::consensus::{Conf, GroupView, PeerState, Role};
use crate::runtime::Exclusion;
use crate::trust::rotation::{Begin, Phase};
use serde::{Deserialize, Serialize};
use wire::Formats;
use wire::ids::{ClusterId, GroupId, Index, NodeId, ReplicaId, Term};

/// Asked of any node; one that does not lead meta says who might.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MetaRequest {
    /// Of a node that belongs to no cluster yet, and whose program knows these: who it will be.
    Join(Formats),
    /// A node is there, in a new life.
    Register(NodeRow),
    /// How the groups of a node are. Said over and over.
    Report(Report),
    /// All of meta, if it is newer than this version. Answered by any node that knows something newer.
    Get { newer_than: u64 },
    /// What this node had is gone (damage, a new disk): its replicas are to be replaced.
    Lost(NodeId),
    /// Change the cluster's secret. Answered with meta.
    Rotate(Begin),
    /// A node holds what a phase of that asks for.
    Followed { node: NodeId, number: u64, phase: Phase },
    /// Do you hear of this node just now, in whatever life? Answered by any node.
    Lives(NodeId),
    /// What its operator wants of a node; `None`: that it works like others. Answered with meta; said again, nothing changes.
    Duty {
        node: NodeId,
        duty: Option<DesiredState>,
        /// Though fewer nodes are left than a group has replicas.
        force: bool,
    },
    /// Meta, and how every node's groups are.
    Overview,
    /// What time is it? Answered by any node.
    Clock,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MetaResponse {
    Joined {
        cluster: ClusterId,
        node: NodeId,
        meta: Meta,
        /// What callers show at every door of the cluster.
        token: String,
    },
    Registered(Meta),
    Reported(Directives),
    /// `None`: nothing newer.
    Meta(Option<Meta>),
    /// Only replicas from `floor` on are the asker's: what came before is gone.
    Lost {
        floor: ReplicaId,
        meta: Meta,
    },
    /// Where it lives, if it does.
    Lives(Option<String>),
    /// Not here; perhaps at this node.
    Elsewhere(Option<(NodeId, String)>),
    /// No, for good; says why and what to do.
    Refused(String),
    /// Not now: what it waits for.
    NotYet(String),
    Overview(Overview),
    /// Wall time in nanoseconds, when the question came and when the answer left.
    Clock {
        received: i64,
        answered: i64,
    },
}

/// The cluster as whoever leads meta sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Overview {
    pub meta: Meta,
    /// Who leads meta.
    pub leader: NodeId,
    /// The newest report of each node that sent one to this leader.
    pub heard: Vec<AgedReport>,
}

/// A report, and how old it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgedReport {
    pub age_ms: u64,
    pub report: Report,
}

/// One node's groups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub node: NodeId,
    /// Meta's version by which it goes.
    pub version: u64,
    /// Why it should lead nothing.
    pub yields: Vec<Exclusion>,
    pub groups: Vec<GroupReport>,
    /// Snapshots that are coming in.
    pub incoming: Vec<Incoming>,
}

/// A replica that catches up by a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incoming {
    pub group: GroupId,
    pub replica: ReplicaId,
    pub bytes: u64,
    /// An estimate; 0: nobody knows.
    pub bytes_total: u64,
    /// Seconds since it went on.
    pub quiet_s: u32,
}

/// One replica.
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
    /// How far the others are, if it leads.
    pub peers: Vec<PeerReport>,
}

/// Another replica of a group, as its leader knows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerReport {
    pub replica: ReplicaId,
    /// Its log is the leader's up to here.
    pub matched: Index,
    /// It is being sent a snapshot.
    pub snapshot: bool,
    /// Heard of within the last election time-out.
    pub active: bool,
}

impl GroupReport {
    /// What there is to say of a replica.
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

/// What the steward wants of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directives {
    /// Meta's version: whoever has an older one fetches it.
    pub version: u64,
    /// Who should lead groups that the node leads.
    pub hand_over: Vec<(GroupId, ReplicaId)>,
    /// Nodes whose disks are full.
    pub full: Vec<NodeId>,
}

pub use self::AgedReport as Heard;
pub use self::Directives as Orders; // TEMPORARY-ALIAS
pub use self::MetaRequest as Ask; // TEMPORARY-ALIAS
pub use self::MetaResponse as Answer; // TEMPORARY-ALIAS // TEMPORARY-ALIAS
