//! `_.Outcome`: what happened to the calls that were made under one request id (P6).
//!
//! The answer is assembled from the idempotency records in all groups. With `fence`, a *tombstone* for the id is
//! written first, which stops any call under it that has not run yet, so that the answer is final.

use super::{System, peer_call, shard_call};
use crate::call::Call;
use crate::call_id::Origin;
use crate::clock::monotonic_now;
use crate::groups::scatter::{GroupFuture, GroupOperation};
use crate::protocol::{GroupResult, GroupsRequest, PeerRequest, RecordedCall};
use crate::shard::{IdempotencyRecord, RunCommand, find_records, store_record};
use bytes::Bytes;
use futures::future::{join_all, try_join_all};
use schemars::JsonSchema;
use sdk::runtime::{Rows, keys};
use sdk::{Error, Read};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::Json;
use wire::coerce::Coercer;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::GroupId;

/// How long to wait for another node to say whether it has the call in flight.
const IN_FLIGHT_TIMEOUT: Duration = Duration::from_secs(1);

crate::system_endpoints! {
    "Outcome": OutcomeRequest => OutcomeResponse;
}

/// Find out what happened to the calls that were made under a request id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OutcomeRequest {
    /// the request id (Idempotency-Key) that was used
    pub id: String,
    /// forbid the id for all calls that have not run yet, so that the answer is final
    pub fence: bool,
    /// only the calls that this service ran under the id; empty = all services
    pub service: String,
}

/// What happened to the calls.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OutcomeResponse {
    /// done: the replies are in `calls`; running: ask again; not_seen: the cluster knows of no call with this id
    pub state: String,
    /// whether the answer is final: what is done stays done, and what was not seen will never run
    pub definite: bool,
    /// what was done under the id, kept for 24 hours
    pub calls: Vec<CallOutcome>,
}

/// One call and the result that its caller received, or would have received.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CallOutcome {
    /// the service
    pub service: String,
    /// the endpoint
    pub endpoint: String,
    /// the entity it was about
    pub entity: String,
    /// its reply; null when it was refused
    pub reply: Json,
    /// the refusal; null when there is a reply
    pub error: Json,
}

pub(super) async fn outcome(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let request: OutcomeRequest = decode(&call.body)?;
    if request.id.is_empty() {
        return Err(reasons::BAD_BODY.refuse("id: a request id is required"));
    }
    system.services.matching(&request.service)?;
    // The caller decides what to do next from this answer, so it must never be stale.
    let call = Call { stale_ok: false, ..call };
    if request.fence {
        system.scatter.run_on_all(&Fence(system), &call).await?;
    }
    // This check comes before the read, so that a call which has just finished is found in the rows.
    let in_flight = !request.fence && is_in_flight(system, &call, &request.id).await;
    let results = system.scatter.run_on_all(&ReadRecords(system), &call).await?.results;
    let calls: Vec<RecordedCall> = results.into_iter().flat_map(GroupResult::into_records).collect();
    let is_settling = |(.., result): &RecordedCall| result.as_ref().is_err_and(|error| error.is(&reasons::SETTLING));
    let state = match (in_flight || calls.iter().any(is_settling), calls.is_empty()) {
        (true, _) => "running",
        (false, false) => "done",
        (false, true) => "not_seen",
    };
    let calls = calls.into_iter().map(|recorded| describe(system, recorded)).collect::<Result<_, _>>()?;
    encode(&OutcomeResponse { state: state.into(), definite: request.fence, calls })
}

/// Whether any node has received, or is running, a call with this id. A node that does not respond is ignored, which
/// is why only a fence makes the answer definite.
async fn is_in_flight(system: &System, call: &Call, id: &str) -> bool {
    if system.local.in_flight.has(&call.account, id) {
        return true;
    }
    let (operation, until) = (ReadRecords(system), call.deadline.min(monotonic_now() + IN_FLIGHT_TIMEOUT));
    let nodes = system.cluster.other_nodes().into_iter();
    let responses = join_all(nodes.map(|node| system.scatter.request(&operation, call, node, vec![], until))).await;
    responses.into_iter().any(|response| response.is_ok_and(|response| response.running))
}

fn describe(system: &System, (service, endpoint, entity, result): RecordedCall) -> Result<CallOutcome, Error> {
    let known = system.services.endpoint(&service, &endpoint);
    let (reply, error) = match (result, known) {
        (Ok(bytes), Some(known)) if !(known.internal && known.sensitive) => {
            let strict = (known.response_to_json)(&bytes)?;
            (Coercer::of(&(known.response)()).render(strict), Value::Null)
        }
        // Either this binary lacks the endpoint, or the reply is a secret meant only for a handler, such as a password
        // hash.
        (Ok(_), _) => (Value::Null, Value::Null),
        (Err(error), _) => (Value::Null, serde_json::to_value(error.without_details()).unwrap_or_default()),
    };
    Ok(CallOutcome { service, endpoint, entity, reply: Json(reply), error: Json(error) })
}

/// Handles [`PeerRequest::Fence`].
pub(crate) async fn serve_fence(system: &System, request: GroupsRequest, deadline: Instant) -> Result<Bytes, Error> {
    serve(system, &Fence(system), request, deadline).await
}

/// Handles [`PeerRequest::Records`].
pub(crate) async fn serve_records(system: &System, request: GroupsRequest, deadline: Instant) -> Result<Bytes, Error> {
    serve(system, &ReadRecords(system), request, deadline).await
}

async fn serve(
    system: &System,
    operation: &dyn GroupOperation,
    GroupsRequest { header, groups }: GroupsRequest,
    deadline: Instant,
) -> Result<Bytes, Error> {
    let call = peer_call::<OutcomeRequest>(header, deadline)?;
    // As in `outcome`, this check comes before the read.
    let running = system.local.in_flight.has(&call.account, &decode::<OutcomeRequest>(&call.body)?.id);
    system.scatter.respond(system.scatter.serve(operation, &call, groups).await, running)
}

/// Fences a request id in one group, by writing a tombstone through every shard that could run a call with that id. A
/// call that the shard ran earlier has an idempotency record, and a later call is rejected by the tombstone.
struct Fence<'a>(&'a System);

impl GroupOperation for Fence<'_> {
    fn writes(&self) -> bool {
        true
    }

    fn run<'a>(&'a self, group: GroupId, call: &'a Call, _: Instant) -> GroupFuture<'a> {
        Box::pin(async move {
            let System { cluster, services, local, .. } = self.0;
            cluster.check_clock()?;
            let request: OutcomeRequest = decode(&call.body)?;
            let mut writes = Vec::new();
            for service in services.matching(&request.service)? {
                let Some(endpoint) = service.definition.endpoints().next() else { continue };
                let run = write_tombstone(endpoint.service, &call.account, &request.id);
                writes.push(local.command(service, group, shard_call(call, endpoint, "Fence"), "".into(), run));
            }
            try_join_all(writes).await?;
            Ok((GroupResult::Fenced, false))
        })
    }

    fn peer_request(&self, request: GroupsRequest) -> PeerRequest {
        PeerRequest::Fence(request)
    }
}

fn write_tombstone(service: &'static str, account: &str, id: &str) -> RunCommand {
    let key = keys::once(account, id, service, "", "");
    Arc::new(move |tx, _| {
        let due = tx.now().plus(Origin::Caller.retention());
        store_record(service, key.clone(), &IdempotencyRecord::never(), Some(due))?
            .into_iter()
            .for_each(|op| tx.stage(op));
        Ok(vec![])
    })
}

/// Reads a group's idempotency records for the id, without tombstones.
struct ReadRecords<'a>(&'a System);

impl GroupOperation for ReadRecords<'_> {
    fn run<'a>(&'a self, group: GroupId, call: &'a Call, until: Instant) -> GroupFuture<'a> {
        Box::pin(async move {
            let System { cluster, local, .. } = self.0;
            // If the clock were a day ahead, every record would look expired, and a finished call would be reported as
            // not seen.
            cluster.check_clock()?;
            let request: OutcomeRequest = decode(&call.body)?;
            // The records of the id itself, and those of the calls that a handler made under it.
            let direct = keys::once_prefix(&call.account, &request.id);
            let nested = keys::once_inner(&call.account, &request.id);
            let read = |rows: &dyn Rows, now| {
                Ok([find_records(rows, &direct, &local.key, now)?, find_records(rows, &nested, &local.key, now)?]
                    .concat())
            };
            let (mut records, stale) = local.read(group, call, until, read).await?;
            records.retain(|(service, ..)| request.service.is_empty() || *service == request.service);
            Ok((GroupResult::Records(records), stale))
        })
    }

    fn peer_request(&self, request: GroupsRequest) -> PeerRequest {
        PeerRequest::Records(request)
    }
}
