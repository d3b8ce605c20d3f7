//! Finds replicas whose rows differ from those of their group although their checksums are valid.
//!
//! 1. The nodes that hold a group are told to expect a *marker*, a log entry without operations.
//! 2. The group's leader appends the marker. Each replica hashes its rows at that index, while writes go on.
//! 3. The hashes are collected, and any difference is recorded in meta.
//!
//! The node that coordinates these steps keeps no state, so any other node can take over the last one.

pub mod api;
mod findings;
mod schedule;

pub(crate) use findings::findings;

use crate::admin::{NO_ANSWER, REFUSED};
use crate::assembly::Assembled;
use crate::assembly::row_hashes::{Hasher, RowHash, Step};
use api::{
    CompareReplicasRequest, RaiseReplicationRequest, RaiseReplicationResponse, ReplaceReplicasRequest,
    ReplaceReplicasResponse, ReplicaComparison,
};
use cluster::member::{Member, kind};
use cluster::meta::request::{MetaRequest, MetaResponse};
use cluster::meta::{Meta, differences};
use cluster::topology::Placement;
use cluster::transport::Network;
use futures::future::try_join_all;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::endpoint::{decode, encode};
use wire::ids::{GroupId, NodeId};
use wire::{Error, Outcome};

/// The rate at which replicas are read when the operator asks for a comparison.
const MIB_PER_SECOND: u32 = 64;
/// The time limit for a node's answer, and for a group to elect a leader.
const STEP_TIMEOUT: Duration = Duration::from_secs(5);
const LEADER_RETRY: Duration = Duration::from_millis(100);

/// Coordinates comparisons and replacements, and passes on requests for more replicas.
pub struct Comparer {
    me: NodeId,
    member: Member,
    network: Network,
    hasher: Arc<Hasher>,
}

impl Comparer {
    pub(crate) fn of(node: &Assembled) -> Comparer {
        let (member, network) = (node.member.clone(), node.network.clone());
        Comparer { me: node.status.node, member, network, hasher: node.hasher.clone() }
    }

    /// Answers `_.CompareReplicas`.
    pub(crate) async fn compare(&self, request: CompareReplicasRequest) -> Result<ReplicaComparison, Error> {
        let (group, is_new) = (self.group(request.group)?, request.id.is_empty());
        let id = if is_new { Ok(rand::random()) } else { u64::from_str_radix(&request.id, 16) };
        let id = id.map_err(|_| REFUSED.refuse("id: must be empty, or the id of a running comparison"))?;
        let compared = async {
            if is_new {
                self.begin(group, id, MIB_PER_SECOND).await?;
            }
            self.poll(group, id).await
        };
        let response = match compared.await {
            Ok(Some(result)) => result,
            Ok(None) => ReplicaComparison::default().state("running".into()),
            Err(why) => ReplicaComparison::default().state("failed".into()).detail(why),
        };
        Ok(response.group(group.0).id(format!("{id:016x}")))
    }

    /// Answers `_.ReplaceReplicas`.
    pub(crate) async fn replace(&self, request: ReplaceReplicasRequest) -> Result<ReplaceReplicasResponse, Error> {
        if request.nodes.is_empty() {
            return Err(REFUSED.refuse("nodes: name the nodes whose replicas differ, such as [3]"));
        }
        let (group, nodes) = (self.group(request.group)?, request.nodes.into_iter().map(NodeId).collect());
        self.change_meta(MetaRequest::Replace { group, nodes }).await?;
        Ok(ReplaceReplicasResponse::default())
    }

    /// Answers `_.RaiseReplication`.
    pub async fn raise(&self, request: RaiseReplicationRequest) -> Result<RaiseReplicationResponse, Error> {
        self.change_meta(MetaRequest::RaiseReplication { factor: request.factor }).await?;
        Ok(RaiseReplicationResponse::default())
    }

    pub(crate) fn meta(&self) -> Arc<Meta> {
        self.member.meta().borrow().clone()
    }

    fn group(&self, group: u64) -> Result<GroupId, Error> {
        let last = u64::from(self.meta().topology.groups);
        let unknown = || REFUSED.refuse(format!("group: this cluster has the groups 0 to {last}"));
        (group <= last).then_some(GroupId(group)).ok_or_else(unknown)
    }

    /// Returns the replicas of a group, or the reason why they cannot be compared at present.
    fn replicas(&self, group: GroupId) -> Result<Vec<Placement>, String> {
        let meta = self.meta();
        let departing = cluster::meta::planning::departing(&meta);
        let check = |placed: &Placement| match placed.node {
            node if meta.absent.contains_key(&node) => Err(format!("{node} is down")),
            node if departing.contains(&placed.replica) => {
                Err(format!("the replica on {node} is being moved or replaced"))
            }
            _ => Ok(*placed),
        };
        meta.topology.of(group).map(check).collect()
    }

    async fn begin(&self, group: GroupId, id: u64, mib_per_second: u32) -> Result<(), String> {
        let replicas = self.replicas(group)?;
        self.ask_all::<()>(&replicas, Step::Prepare { id, group, mib_per_second }).await?;
        let give_up = Instant::now() + STEP_TIMEOUT;
        // If this appends the marker twice, every replica uses the first one.
        while !self.ask_all::<bool>(&replicas, Step::Mark { id, group }).await?.contains(&true) {
            if Instant::now() >= give_up {
                return Err("the group has no leader".into());
            }
            // tidy: sleep because there is no notification when a remote group elects a leader
            tokio::time::sleep(LEADER_RETRY).await;
        }
        Ok(())
    }

    /// Waits briefly for the hashes. If all are there, it records and returns the result.
    async fn poll(&self, group: GroupId, id: u64) -> Result<Option<ReplicaComparison>, String> {
        let replicas = self.replicas(group)?;
        let hashes = self.ask_all::<Option<RowHash>>(&replicas, Step::Poll { id }).await?;
        let Some(hashes) = hashes.into_iter().collect::<Option<Vec<_>>>() else { return Ok(None) };
        let index = hashes.first().ok_or("the group has no replica")?.index;
        if hashes.iter().zip(&replicas).any(|(hash, placed)| (hash.replica, hash.index) != (placed.replica, index)) {
            return Err("the group's replicas changed during the comparison".into());
        }
        let found = differences::find(&hashes.iter().map(|one| (one.replica, one.hash)).collect::<BTreeMap<_, _>>());
        let differing: Vec<_> = replicas.iter().filter_map(|one| Some((*one, *found.get(&one.replica)?))).collect();
        let mut result = ReplicaComparison::default().state("equal".into()).index(index.0);
        if let Some(finding) = findings::finding(&differing) {
            tracing::error!(index = index.0, fix = finding.mend, "{}", finding.what);
            result = result.state("different".into()).detail(format!("{}. Fix: {}", finding.what, finding.mend));
            result.nodes = differing.iter().map(|(placed, _)| placed.node.0).collect();
        }
        if differing != differences::of(&self.meta(), group) {
            self.change_meta(MetaRequest::Compared { group, found }).await.map_err(|error| error.detail)?;
        }
        Ok(Some(result))
    }

    async fn change_meta(&self, request: MetaRequest) -> Result<(), Error> {
        let why = match self.member.ask_leader(&request).await {
            Ok(MetaResponse::Meta(Some(meta))) => {
                // The caller's next call to this node should see the change.
                self.member.offer_meta(&meta);
                return Ok(());
            }
            Ok(MetaResponse::Refused(why)) => return Err(REFUSED.refuse(why)),
            Ok(MetaResponse::NotYet(why)) | Err(why) => why,
            Ok(other) => format!("its answer was unexpected: {other:?}"),
        };
        Err(NO_ANSWER.refuse(format!("the meta leader cannot be reached: {why}")).with_outcome(Outcome::Unknown))
    }

    /// Returns the replies of the replicas' nodes in order, or the first failure.
    async fn ask_all<T: DeserializeOwned>(&self, replicas: &[Placement], step: Step) -> Result<Vec<T>, String> {
        let ask = |node: NodeId| async move {
            let reply = tokio::time::timeout(STEP_TIMEOUT, self.ask::<T>(node, step)).await;
            reply.unwrap_or_else(|_| Err("it did not answer in time".into())).map_err(|why| format!("{node}: {why}"))
        };
        let asked: Vec<_> = replicas.iter().map(|placed| ask(placed.node)).collect();
        try_join_all(asked).await
    }

    async fn ask<T: DeserializeOwned>(&self, node: NodeId, step: Step) -> Result<T, String> {
        let body = encode(&step).map_err(|error| error.detail)?;
        let reply = if node == self.me {
            self.hasher.serve(&body).await.map_err(|error| error.detail)?
        } else {
            let called = self.network.call(node, kind::COMPARE, body.into(), Instant::now() + STEP_TIMEOUT);
            called.await.map_err(|error| error.to_string())?
        };
        decode::<Result<T, String>>(&reply).map_err(|error| error.detail)?
    }
}
