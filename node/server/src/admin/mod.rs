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
mod regrouping;
#[cfg(test)]
mod tests;
pub mod upgrade;

use crate::status::NodeStatus;
use actors::call::{Answer, Call, Dispatch};
use actors::router::Router;
use actors::system::parked::{ParkedRequest, ParkedResponse};
use api::{DoctorResponse, DutyResponse, PlanRequest, PlanResponse};
use cluster::member::Member;
use cluster::meta::request::{MetaRequest, MetaResponse, Overview};
use cluster::meta::{DesiredState, Meta};
use std::time::{Duration, Instant};
use wire::ids::NodeId;
use wire::rpc::RequestId;
use wire::{Endpoint, Error, Outcome, Reason};

/// The request is impossible, in general or for this cluster. The detail says why and what to do.
pub const REFUSED: Reason = Reason::bad_request("refused");
/// The leader of the meta group could not be reached.
pub const NO_ANSWER: Reason = Reason::unavailable("no_meta_leader");

/// The time within which a new meta leader learns the state of all nodes.
const KNOWN_WITHIN: Duration = Duration::from_secs(5);
const LOOK_AGAIN: Duration = Duration::from_millis(50);
/// How long to wait for the meta leader when a listing can also be built without a quorum.
const LEADER_WITHIN: Duration = Duration::from_secs(3);
/// The longest that the doctor waits for the groups to list their parked messages.
const PARKED_WITHIN: Duration = Duration::from_secs(1);

/// Returns the doctor's findings about nodes, links, groups, messages and the clock. `services` lists the services that
/// are built into this binary.
pub(crate) async fn examine(
    status: &NodeStatus,
    router: &Router,
    services: &[&'static str],
    call: &Call,
) -> Result<DoctorResponse, Error> {
    let (seen, surveys, parked, losses, stale_sources) = futures::join!(
        look_or_survey(&status.member, call),
        status.member.surveys(),
        parked(router, call),
        losses::findings(router, call),
        status.member.stale_secret_sources(),
    );
    let surveys = surveys.map(|(_, surveys)| surveys).unwrap_or_default();
    let mut response = doctor::doctor(&seen?, &surveys, &status.health(), services, parked.as_ref());
    response.findings.extend(losses);
    response.findings.extend(clock::finding(router));
    response.findings.extend(stale_sources.into_iter().map(doctor::stale_secret_source));
    Ok(response)
}

pub(crate) async fn preview(member: &Member, call: &Call, request: PlanRequest) -> Result<PlanResponse, Error> {
    plan::plan(&look(member, call).await?.meta, &request).map_err(|why| REFUSED.refuse(why))
}

/// Returns the first page of parked messages, or `None` if it cannot be read. A group without a leader gets a finding
/// of its own.
async fn parked(router: &dyn Dispatch, call: &Call) -> Option<ParkedResponse> {
    ask(router, call, &ParkedRequest::default(), PARKED_WITHIN).await.ok()
}

/// Calls an endpoint of the runtime on behalf of `call`, and waits no longer than `within`.
async fn ask<R: wire::Request>(
    router: &dyn Dispatch,
    call: &Call,
    request: &R,
    within: Duration,
) -> Result<R::Response, Error> {
    let asked = Call {
        endpoint: Endpoint::of::<R>(),
        body: wire::endpoint::encode(request)?.into(),
        request_id: RequestId::None,
        deadline: call.deadline.min(Instant::now() + within),
        ..call.clone()
    };
    // The doctor must answer even if the part of the node that it asks is stuck.
    let answer = tokio::time::timeout_at(asked.deadline.into(), router.call(asked)).await;
    match answer.map_err(|_| NO_ANSWER.refuse("no group's leader has answered in time"))?? {
        Answer::Reply(reply) => wire::endpoint::decode(&reply),
        _ => Err(wire::error::reasons::PANICKED.refuse("the reply is not a single one")),
    }
}

pub(crate) async fn look(member: &Member, call: &Call) -> Result<Overview, Error> {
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

pub(crate) async fn look_or_survey(member: &Member, call: &Call) -> Result<Overview, Error> {
    let error = match tokio::time::timeout(LEADER_WITHIN, look(member, call)).await {
        Ok(Ok(overview)) => return Ok(overview),
        Ok(Err(error)) => error,
        Err(_) => nobody("it did not answer in time"),
    };
    member.overview_without_leader().await.ok_or(error)
}

pub(crate) async fn set_state(
    member: &Member,
    node: u64,
    duty: Option<DesiredState>,
    force: bool,
) -> Result<DutyResponse, Error> {
    if node == 0 {
        return Err(REFUSED.refuse("node: a node's number is required, such as 3"));
    }
    let node = NodeId(node);
    match member.ask_leader(&MetaRequest::Duty { node, duty, force }).await {
        Ok(MetaResponse::Meta(Some(meta))) => Ok(held(&meta, node)),
        Ok(MetaResponse::Refused(why)) => Err(REFUSED.refuse(why)),
        Ok(MetaResponse::NotYet(why)) => Err(nobody(&why).with_outcome(Outcome::Unknown)),
        Ok(other) => Err(nobody(&format!("its answer was unexpected: {other:?}"))),
        // The outcome is unknown, but a retry is safe because setting a node's desired state is idempotent.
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
