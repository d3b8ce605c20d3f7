//! The endpoints with which operators inspect a cluster and drain or remove its nodes.
//!
//! They belong to the system service `_`, and are called like any other endpoint over HTTP, RPC or the CLI. Any node
//! accepts them and asks the leader of the meta group. Every listing is computed from one [`Overview`] by a pure
//! function. Without a meta leader, `Nodes`, `Groups` and `Doctor` ask the nodes directly.

pub mod api;
mod clock;
mod doctor;
pub mod force_remove;
pub mod groups;
mod losses;
pub mod moves;
pub mod nodes;
mod plan;
pub mod removed;
#[cfg(test)]
mod tests;

use actors::call::{Answer, Call, Dispatch};
use actors::system::parked::{ParkedRequest, ParkedResponse};
use api::{
    DoctorRequest, DrainRequest, DutyResponse, GroupsRequest, MovesRequest, NodesRequest, PlanRequest, RemoveRequest,
    UndrainRequest,
};
use bytes::Bytes;
use cluster::member::Member;
use cluster::meta::request::{MetaRequest, MetaResponse, Overview};
use cluster::meta::{DesiredState, Meta};
use force_remove::ForceRemoveRequest;
use serde::Serialize;
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::ids::NodeId;
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Outcome, Reason, Request};

/// What is wanted cannot be, or not of this cluster: the detail says why and what to do.
pub const REFUSED: Reason = Reason::bad_request("refused");
/// Whoever leads meta could not be asked.
pub const NO_ANSWER: Reason = Reason::unavailable("no_meta_leader");

/// A new leader of meta knows how all nodes are within this.
const KNOWN_WITHIN: Duration = Duration::from_secs(5);
const LOOK_AGAIN: Duration = Duration::from_millis(50);
/// A listing that needs no quorum waits no longer for the meta leader.
const LEADER_WITHIN: Duration = Duration::from_secs(3);
/// The doctor waits no longer for what groups say.
const PARKED_WITHIN: Duration = Duration::from_secs(1);

/// The endpoints, for the catalogue.
pub fn endpoints() -> [Endpoint; 9] {
    [
        Endpoint::of::<NodesRequest>(),
        Endpoint::of::<GroupsRequest>(),
        Endpoint::of::<PlanRequest>(),
        Endpoint::of::<MovesRequest>(),
        Endpoint::of::<DrainRequest>(),
        Endpoint::of::<UndrainRequest>(),
        Endpoint::of::<RemoveRequest>(),
        Endpoint::of::<DoctorRequest>(),
        Endpoint::of::<ForceRemoveRequest>(),
    ]
}

/// Answers a call of one of [`endpoints`]. `services` names the services of this binary, for the doctor.
pub async fn answer(
    member: &Member,
    router: &dyn Dispatch,
    services: &[&'static str],
    call: &Call,
) -> Result<Bytes, Error> {
    match call.endpoint.name {
        NodesRequest::ENDPOINT => encode(&nodes::nodes(&look_or_survey(member, call).await?)),
        GroupsRequest::ENDPOINT => encode(&groups::groups(&look_or_survey(member, call).await?)),
        MovesRequest::ENDPOINT => encode(&moves::moves(&look(member, call).await?)),
        DoctorRequest::ENDPOINT => {
            let (seen, parked, losses) =
                futures::join!(look_or_survey(member, call), parked(router, call), losses::findings(router, call));
            let mut response = doctor::doctor(&seen?, services, parked.as_ref());
            response.findings.extend(losses);
            response.findings.extend(router.clock_lead().map(clock::finding));
            response.findings.sort_by_key(|finding| finding.severity != "error");
            encode(&response)
        }
        PlanRequest::ENDPOINT => {
            let asked: PlanRequest = wire::endpoint::decode(&call.body)?;
            encode(&plan::plan(&look(member, call).await?.meta, &asked).map_err(|why| REFUSED.refuse(why))?)
        }
        DrainRequest::ENDPOINT => {
            let asked: DrainRequest = wire::endpoint::decode(&call.body)?;
            set(member, asked.node, Some(DesiredState::Drain), asked.force).await
        }
        UndrainRequest::ENDPOINT => {
            let asked: UndrainRequest = wire::endpoint::decode(&call.body)?;
            set(member, asked.node, None, false).await
        }
        RemoveRequest::ENDPOINT => {
            let asked: RemoveRequest = wire::endpoint::decode(&call.body)?;
            set(member, asked.node, Some(DesiredState::Leave), asked.force).await
        }
        ForceRemoveRequest::ENDPOINT => {
            encode(&force_remove::force_remove(member, wire::endpoint::decode(&call.body)?).await?)
        }
        name => Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("the runtime has no endpoint {name:?}"))),
    }
}

/// Messages that are parked, the first of them. None when that is not known: a group without a leader is a finding of its own.
async fn parked(router: &dyn Dispatch, call: &Call) -> Option<ParkedResponse> {
    let asked = Call {
        endpoint: Endpoint::of::<ParkedRequest>(),
        body: encode(&ParkedRequest::default()).ok()?,
        request_id: RequestId::None,
        deadline: call.deadline.min(Instant::now() + PARKED_WITHIN),
        ..call.clone()
    };
    match router.call(asked).await.ok()? {
        Answer::Reply(reply) => wire::endpoint::decode(&reply).ok(),
        _ => None,
    }
}

fn encode<T: Serialize>(value: &T) -> Result<Bytes, Error> {
    wire::endpoint::encode(value).map(Bytes::from)
}

async fn look(member: &Member, call: &Call) -> Result<Overview, Error> {
    let give_up = call.deadline.min(Instant::now() + KNOWN_WITHIN);
    loop {
        match member.ask_leader(&MetaRequest::Overview).await {
            Ok(MetaResponse::Overview(overview)) => return Ok(overview),
            Ok(MetaResponse::NotYet(_)) if Instant::now() + LOOK_AGAIN < give_up => {
                // tidy: sleep because no event signals that every node has reported
                tokio::time::sleep(LOOK_AGAIN).await
            }
            Ok(MetaResponse::NotYet(why)) | Err(why) => return Err(nobody(&why)),
            Ok(other) => return Err(nobody(&format!("its answer was unexpected: {other:?}"))),
        }
    }
}

async fn look_or_survey(member: &Member, call: &Call) -> Result<Overview, Error> {
    let error = match tokio::time::timeout(LEADER_WITHIN, look(member, call)).await {
        Ok(Ok(overview)) => return Ok(overview),
        Ok(Err(error)) => error,
        Err(_) => nobody("it did not answer in time"),
    };
    member.overview_without_leader().await.ok_or(error)
}

async fn set(member: &Member, node: u64, duty: Option<DesiredState>, force: bool) -> Result<Bytes, Error> {
    if node == 0 {
        return Err(REFUSED.refuse("node: a node's number is required, such as 3"));
    }
    let node = NodeId(node);
    match member.ask_leader(&MetaRequest::Duty { node, duty, force }).await {
        Ok(MetaResponse::Meta(Some(meta))) => encode(&held(&meta, node)),
        Ok(MetaResponse::Refused(why)) => Err(REFUSED.refuse(why)),
        Ok(MetaResponse::NotYet(why)) => Err(nobody(&why).with_outcome(Outcome::Unknown)),
        Ok(other) => Err(nobody(&format!("its answer was unexpected: {other:?}"))),
        // Asked again it is the same: what is wanted of a node may be said twice.
        Err(why) => Err(nobody(&why).with_outcome(Outcome::Unknown)),
    }
}

fn nobody(why: &str) -> Error {
    NO_ANSWER.refuse(format!("the meta leader cannot be reached just now: {why}. If this lasts, run commons doctor"))
}

fn held(meta: &Meta, node: NodeId) -> DutyResponse {
    let replicas = meta.topology.placed.iter().filter(|placed| placed.node == node).count();
    let state = match (meta.duties.get(&node), meta.removed.contains(&node)) {
        (_, true) => "removed",
        (Some(DesiredState::Drain), _) if replicas == 0 => "drained",
        (Some(DesiredState::Drain), _) => "draining",
        (Some(DesiredState::Leave), _) => "leaving",
        (None, _) => "working",
    };
    DutyResponse { node: node.0, state: state.into(), replicas: replicas as u64 }
}
