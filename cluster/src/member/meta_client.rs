//! Sends a request to the meta leader. It tries the node that is believed to lead first, which may be this one, and
//! then the other nodes that hold a meta replica.

use super::{Member, MemberState, RegistrationBlocker, kind};
use crate::group::Group;
use crate::meta::request::{MetaRequest, MetaResponse};
use bytes::Bytes;
use std::time::{Duration, Instant};
use wire::ids::{GroupId, NodeId};

/// How long each node gets to answer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// The most nodes that are tried for one request.
const TRIES: usize = 5;
/// How long an operator's request is repeated while the meta group elects a leader, and at what intervals.
const ELECTION_WAIT: Duration = Duration::from_secs(2);
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

impl Member {
    /// Sends an idempotent request to the meta leader, and waits for a change of leader that is under way. An error
    /// describes the last failure.
    pub async fn ask_leader(&self, request: &MetaRequest) -> Result<MetaResponse, String> {
        let give_up = Instant::now() + ELECTION_WAIT;
        loop {
            let answer = self.inner.ask_leader(request).await;
            let is_final = !matches!(answer, Ok(MetaResponse::NotYet(_)) | Err(_));
            if is_final || Instant::now() >= give_up || !self.reaches(GroupId::META, ELECTION_WAIT) {
                return answer;
            }
            // tidy: sleep because there is no notification when a remote group elects a leader
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
}

impl MemberState {
    /// Sends a request to the meta leader. An error describes the last failure.
    pub(super) async fn ask_leader(&self, request: &MetaRequest) -> Result<MetaResponse, String> {
        let mut next = self.leader_candidates();
        let mut why = "no node is known to hold a replica of meta".to_string();
        for _ in 0..TRIES {
            if next.is_empty() {
                break;
            }
            let node = next.remove(0);
            match self.ask(node, request).await {
                Ok(MetaResponse::Elsewhere(Some((hint, _)))) if hint != node => {
                    next.retain(|other| *other != hint);
                    next.insert(0, hint);
                    why = format!("{node} is not the meta leader, and says that {hint} may be");
                }
                Ok(MetaResponse::Elsewhere(_)) => why = format!("{node} does not currently know the meta leader"),
                Ok(answer) => return Ok(answer),
                Err(error) => why = format!("{node}: {error}"),
            }
        }
        Err(why)
    }

    /// Sends a request to one node, which may be this one.
    pub(super) async fn ask(&self, node: NodeId, request: &MetaRequest) -> Result<MetaResponse, String> {
        if node == self.me() {
            return Ok(self.serve(request.clone()).await.upgraded(node));
        }
        self.call(node, &wire::codec::encode(request).map_err(|why| why.to_string())?.into()).await
    }

    /// Sends an encoded request to another node.
    pub(super) async fn call(&self, node: NodeId, body: &Bytes) -> Result<MetaResponse, String> {
        if self.lock_lease().evicted().contains(&node) {
            return Err("it was removed".into());
        }
        let called = self.network.call(node, kind::META, body.clone(), Instant::now() + REQUEST_TIMEOUT);
        let answer = called.await.map_err(|error| error.to_string())?;
        let answer = wire::codec::decode(&answer).map_err(|why| format!("could not decode its response: {why}"))?;
        let answer = MetaResponse::upgraded(answer, self.me());
        if answer == MetaResponse::Removed {
            self.registered.send_modify(|state| *state = Err(RegistrationBlocker::Removed));
        }
        Ok(answer)
    }

    /// Returns the nodes that may lead meta, the likeliest first.
    pub(super) fn leader_candidates(&self) -> Vec<NodeId> {
        let meta = self.current_meta();
        let leader = self.handles.get(&GroupId::META).and_then(|handle| handle.leader());
        let leader = leader.and_then(|replica| meta.topology.node_of(GroupId::META, replica));
        let holders = meta.topology.of(GroupId::META).map(|placed| placed.node);
        let mut leader_candidates: Vec<NodeId> = leader.into_iter().chain(holders).collect();
        let mut seen = std::collections::BTreeSet::new();
        leader_candidates.retain(|node| seen.insert(*node));
        // Nodes that have been silent go last.
        let silent =
            |node: &NodeId| *node != self.me() && self.network.heard(*node).is_none_or(|s| s > REQUEST_TIMEOUT);
        leader_candidates.sort_by_key(|node| (Some(*node) != leader, silent(node)));
        leader_candidates
    }
}
