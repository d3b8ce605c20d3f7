//! The requests that nodes send to the meta leader, and its responses.
//!
//! Variants are encoded by position, so new ones go at the end and are sent only when the cluster's active format
//! includes them ([`wire::format`]). Existing variants keep their fields.

pub use super::report::{GroupReport, Incoming, PeerReport, Report};

use super::differences::Differences;
use super::{DesiredState, Meta, NodeRow, desired_state, released_text};
use crate::meta::eviction::{Eviction, HoldingDetails, Survey};
use crate::trust::KeyId;
use crate::trust::rotation::{Begin, Phase};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use wire::ids::{ClusterId, GroupId, NodeId, ReplicaId};
use wire::{Format, Formats};

/// A request about meta. It may be sent to any node, and a node that does not lead meta names the likely leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MetaRequest {
    /// Allocate an id for a new node that supports these formats.
    Join(Formats),
    /// Register a new incarnation of a node.
    Register(NodeRow),
    /// A node's periodic report on its replicas.
    Report(Report),
    /// Return meta if it is newer than this version. Any node answers this.
    Get { newer_than: u64 },
    /// The node has lost its data, so its replicas must be replaced.
    Lost(NodeId),
    /// Rotate the cluster secret. The response is meta.
    Rotate(Begin),
    /// A node has completed a phase of the rotation.
    Followed { node: NodeId, number: u64, phase: Phase },
    /// Return whether any incarnation of the given node is in contact with the receiver. Any node answers this.
    Lives(NodeId),
    /// Set a node's desired state, or clear it with `None`. It is idempotent, and the response is meta.
    Duty {
        node: NodeId,
        duty: Option<DesiredState>,
        /// Proceed even if fewer nodes remain than a group has replicas.
        force: bool,
    },
    /// Return meta and every node's latest report.
    Overview,
    /// Return the wall time. Any node answers this.
    Clock,
    /// Record the eviction of these nodes, if any, and describe the local replicas. Any node answers this. Format 4
    /// introduced it.
    Survey { evict: BTreeSet<NodeId> },
    /// Apply an eviction that all survivors have recorded, and that was planned on `meta`. It goes to the meta leader,
    /// or to the node that rebuilds the meta group. The response is meta. Format 4 introduced it.
    Evict { eviction: Eviction, meta: Box<Meta> },
    /// Record the result of a comparison of a group's replicas. The response is meta. Format 6 introduced it.
    Compared { group: GroupId, found: Differences },
    /// Replace the differing replicas of a group on these nodes. The response is meta. Format 6 introduced it.
    Replace { group: GroupId, nodes: BTreeSet<NodeId> },
    /// Raise the replication factor. It is idempotent, and the response is meta. Format 7 introduced it.
    RaiseReplication { factor: u32 },
    /// Return which secrets the receiver's secret source lists. Any node answers this. Format 7 introduced it.
    SecretSource,
    /// Record whether the node has a secret source. Format 7 introduced it.
    RecordSource { node: NodeId, has_source: bool },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MetaResponse {
    Joined {
        cluster: ClusterId,
        node: NodeId,
        meta: Meta,
        /// The token that callers present to any node of the cluster.
        token: String,
    },
    Registered(Meta),
    Reported(Directives),
    /// `None` means that there is no newer version.
    Meta(Option<Meta>),
    /// The node may open only replicas whose ids are `floor` or higher. Its earlier replicas are lost.
    Lost {
        floor: ReplicaId,
        meta: Meta,
    },
    /// The node's address, if it is alive.
    Lives(Option<String>),
    /// This node does not lead meta, but the named one may.
    Elsewhere(Option<(NodeId, String)>),
    /// The request was rejected for good. The text says why and what to do.
    Refused(String),
    /// The request may succeed later. The text says what it waits for.
    NotYet(String),
    Overview(Overview),
    /// The wall time in nanoseconds when the request arrived and when the response left.
    Clock {
        received: i64,
        answered: i64,
    },
    Survey(Box<Survey>),
    /// The sender of the request was removed from the cluster. Format 6 introduced it.
    Removed,
    /// Replaces `Clock` while the node refuses a jump. Format 7 introduced it.
    JumpedClock {
        wall_ns: i64,
        refused: crate::skew::RefusedJump,
    },
    /// The ids of the secrets in the node's source, or `None` if it has no source. Format 7 introduced it.
    SecretSource(Option<Vec<KeyId>>),
    /// Replaces `Survey`, and has the details of each of its holdings. Format 8 introduced it.
    DetailedSurvey(Box<Survey>, Vec<HoldingDetails>),
}

impl MetaResponse {
    /// Returns the response that tells `node` of its removal, in the form that `format` has for it.
    pub fn removal(node: NodeId, format: Format) -> MetaResponse {
        if format >= Format::V6 { MetaResponse::Removed } else { MetaResponse::Refused(desired_state::removed(node)) }
    }

    /// Returns the response that carries a survey.
    pub fn survey(survey: Survey) -> MetaResponse {
        let details = survey.holdings.iter().map(|holding| holding.details.clone()).collect();
        MetaResponse::DetailedSurvey(Box::new(survey), details)
    }

    /// Converts a response that `node` has received to the newest format.
    pub fn upgraded(self, node: NodeId) -> MetaResponse {
        match self {
            MetaResponse::Refused(why) if released_text::is_removal(&why, node) => MetaResponse::Removed,
            MetaResponse::DetailedSurvey(mut survey, details) => {
                survey.holdings.iter_mut().zip(details).for_each(|(holding, details)| holding.details = details);
                MetaResponse::Survey(survey)
            }
            other => other,
        }
    }
}

/// The cluster as the meta leader sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Overview {
    pub meta: Meta,
    /// The node that leads meta, or node 0 if the overview was collected without a leader.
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

/// The placement controller's response to a node's report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directives {
    /// The current version of meta. A node with an older one fetches it.
    pub version: u64,
    /// The groups whose leadership the node should transfer, each with its target.
    pub hand_over: Vec<(GroupId, ReplicaId)>,
    /// Nodes whose disks are full.
    pub full: Vec<NodeId>,
}
