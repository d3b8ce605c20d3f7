//! The router's interface to the other nodes: requests, and what the node knows about its own health.

use bytes::Bytes;
use cluster::contact::CutOff;
use cluster::skew::RefusedJump;
use futures::future::BoxFuture;
use std::time::Instant;
use wire::Error;
use wire::ids::{GroupId, NodeId};

/// Sends requests to other nodes, where [`crate::router::Router::remote`] answers them.
pub trait Peers: Send + Sync + 'static {
    fn me(&self) -> NodeId;

    /// Sends `body` to the router of `to`, and returns its response.
    fn call(&self, to: NodeId, body: Bytes, deadline: Instant) -> BoxFuture<'static, Result<Bytes, PeerError>>;

    /// Returns why calls to the group cannot succeed through this node, if that condition has lasted for over a second
    /// (P22).
    fn cut_off(&self, group: GroupId) -> Option<CutOff>;

    /// The error for local calls while this node's clock differs too much from the cluster's (P13).
    fn clock_off(&self) -> Option<Error> {
        None
    }

    /// The current time in nanoseconds, based on the first wall clock reading since start-up that the peers agreed
    /// with. Returns `None` until they have agreed (P13).
    fn clock_agreed(&self, wall_ns: i64) -> Option<i64> {
        Some(wall_ns)
    }

    /// The peers' time in nanoseconds, if they have rejected this node's wall clock (P13).
    #[doc(hidden)]
    fn clock_estimate(&self) -> Option<i64> {
        None
    }

    /// The latest jump of the wall clock that a peer has refused, or this node before its start (P13).
    fn refused_jump(&self) -> Option<RefusedJump> {
        None
    }

    /// Keeps the jump that this node refuses for its next start, and for peers that start.
    fn set_refused_jump(&self, _: Option<RefusedJump>) {}

    /// Whether the node last ran in a format in which lags are not recorded.
    fn may_have_unrecorded_lag(&self) -> bool {
        false
    }

    /// The error for commands that would use more space, while a disk of a group that this node leads is full.
    fn disk_full(&self, _: GroupId) -> Option<Error> {
        None
    }

    /// How much can be written before this node's disk is low, if that is known.
    fn spare_disk_bytes(&self) -> Option<u64> {
        None
    }
}

/// Why no response came from the other router.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum PeerError {
    /// The request never left this node, so it did not run and will not run.
    #[error("not sent: {0}")]
    NotSent(String),
    /// The request was sent and the connection broke, so it may have run or may still run.
    #[error("sent, and the link was lost: {0}")]
    Lost(String),
    /// The other node received the request and did not pass it to its router.
    #[error("{0}")]
    Refused(Error),
    /// No response came in time, so the request may have run or may still run.
    #[error("no answer in time")]
    TimedOut,
}

/// The [`Peers`] implementation for a single-node cluster, which has no other nodes.
#[derive(Clone, Copy, Debug)]
pub struct NoPeers(NodeId);

impl NoPeers {
    pub fn new(me: NodeId) -> NoPeers {
        NoPeers(me)
    }
}

impl Peers for NoPeers {
    fn me(&self) -> NodeId {
        self.0
    }

    fn call(&self, to: NodeId, _: Bytes, _: Instant) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        Box::pin(async move { Err(PeerError::NotSent(format!("there is no node {to}"))) })
    }

    fn cut_off(&self, _: GroupId) -> Option<CutOff> {
        None
    }
}
