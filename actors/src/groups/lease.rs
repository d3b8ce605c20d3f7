//! Worker numbers, which make generated ids unique across nodes. The leader of the meta group leases them to all nodes,
//! including itself.

use super::retry::{Failure, Retries, Safety};
use super::search::{NodeSearch, Requirement, Target};
use super::view::{ClusterView, no_leader};
use crate::clock::Clock;
use crate::protocol::{self, PeerRequest, PeerResponse};
use cluster::meta::{self, MetaError};
use rand::Rng;
use sdk::Error;
use std::sync::Arc;
use std::time::Instant;
use wire::Outcome;
use wire::error::reasons;
use wire::ids::{GroupId, Incarnation, NodeId};

/// Requests worker numbers and, on the meta leader, grants them.
pub(crate) struct WorkerLeases {
    pub cluster: Arc<ClusterView>,
    pub clock: Arc<Clock>,
}

impl WorkerLeases {
    /// Obtains or renews the worker number of this node's current run, which `incarnation` identifies.
    pub(crate) async fn acquire(&self, incarnation: Incarnation, deadline: Instant) -> Result<u16, Error> {
        let cluster = &*self.cluster;
        let mut retries = Retries::new(cluster, deadline, Safety::Idempotent);
        let mut search = NodeSearch::new(GroupId::META, Requirement::Leader);
        loop {
            let (node, result) = match search.next(cluster) {
                Target::Local => {
                    let result = self.grant(cluster.me, incarnation).await;
                    (cluster.me, result.map_err(|error| Failure::local(error, None)))
                }
                Target::Remote(node) if retries.may_send() => {
                    (node, self.request(node, incarnation, &retries, deadline).await)
                }
                Target::Remote(_) | Target::Exhausted => {
                    retries.back_off(Some(GroupId::META)).await?;
                    search.start_round();
                    continue;
                }
            };
            match result {
                Ok(number) => return Ok(number),
                Err(failure) => {
                    search.record_failure(node, failure.leader_hint);
                    retries.record_failure(failure)?;
                }
            }
        }
    }

    async fn request(
        &self,
        node: NodeId,
        incarnation: Incarnation,
        retries: &Retries<'_>,
        deadline: Instant,
    ) -> Result<u16, Failure> {
        let local = |error| Failure::local(error, None);
        let request = protocol::encode(&PeerRequest::Lease(incarnation)).map_err(local)?;
        let sent = self.cluster.peers.call(node, request, deadline).await;
        let bytes = sent.map_err(|error| {
            self.cluster.clear_leader_hint(GroupId::META, node);
            Failure::no_response(error, node, retries.has_time_left())
        })?;
        let response: PeerResponse<u16> = wire::endpoint::decode(&bytes).map_err(local)?;
        response.result.map_err(|error| {
            self.cluster.on_redirect(GroupId::META, node, response.leader);
            Failure::remote(error, response.leader)
        })
    }

    /// Leases a number to `node`. Fails unless this node leads the meta group.
    pub(crate) async fn grant(&self, node: NodeId, incarnation: Incarnation) -> Result<u16, Error> {
        let group = self.cluster.group(GroupId::META)?;
        let store = group.rows.get().filter(|_| group.handle.leading().is_some()).ok_or_else(no_leader)?;
        let (epoch, now) = (self.cluster.env.random().random(), self.clock.now().0);
        meta::lease(&*group.handle, &store, node, incarnation, epoch, now).await.map_err(|error| match error {
            MetaError::NotLeading => no_leader(),
            // A retry is safe, because an incarnation that already has a number gets the same one again.
            MetaError::Settled(how) => {
                let detail = format!("the worker number was not written: {how:?}");
                reasons::LEADER_LOST.refuse(detail).with_outcome(Outcome::Unknown)
            }
            other => reasons::STORAGE.refuse(other.to_string()),
        })
    }
}
