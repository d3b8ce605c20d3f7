//! Forwards calls for services that this node does not run (`commons start --services`).
//!
//! This applies only to endpoints that belong to no entity. The call goes to the least loaded node that runs the
//! service, which runs it or rejects it, and never forwards it again.

use super::streams::RemoteStream;
use crate::call::{Answer, Call};
use crate::clock::monotonic_now;
use crate::groups::retry::{Failure, READ_ATTEMPT, Retries, Safety};
use crate::groups::view::ClusterView;
use crate::peers::PeerError;
use crate::protocol::{self, CallHeader, CallRequest, PeerReply, PeerRequest, PeerResponse};
use crate::registry::ServiceEntry;
use crate::registry::codec::Codec;
use crate::system::account_data::ACCOUNT_SERVICE;
use sdk::Error;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use wire::endpoint::property::Property;
use wire::error::reasons;
use wire::ids::NodeId;
use wire::rpc::RequestId;
use wire::{Kind, Outcome};

/// A node that failed to respond is the last choice for this long afterwards.
const AVOID_TIME: Duration = Duration::from_secs(2);

/// Forwards calls, and balances them over the nodes that run their service.
pub(super) struct Forwarder {
    cluster: Arc<ClusterView>,
    loads: Mutex<BTreeMap<NodeId, Load>>,
}

/// Statistics about the calls that this node has forwarded to one other node.
#[derive(Default)]
struct Load {
    in_flight: usize,
    /// The total number of calls forwarded so far. It breaks ties between nodes with the same number of calls in
    /// flight.
    total: u64,
    failed_at: Option<Instant>,
}

/// Counts a call as in flight on a node until it is dropped.
struct LoadGuard<'a> {
    forwarder: &'a Forwarder,
    node: NodeId,
}

impl Drop for LoadGuard<'_> {
    fn drop(&mut self) {
        if let Some(load) = self.forwarder.loads().get_mut(&self.node) {
            load.in_flight -= 1;
        }
    }
}

impl Forwarder {
    pub(super) fn new(cluster: Arc<ClusterView>) -> Forwarder {
        Forwarder { cluster, loads: Mutex::default() }
    }

    /// Whether the node registry says that this node runs `service`. Every node runs the account service.
    pub(super) fn runs_locally(&self, service: &ServiceEntry) -> bool {
        service.name() == ACCOUNT_SERVICE
            || self
                .cluster
                .meta()
                .node(self.cluster.me)
                .is_none_or(|row| hosting(service).any(|name| row.services.runs(name)))
    }

    /// Runs the call on a node that runs its service.
    pub(super) async fn call(&self, service: &Arc<ServiceEntry>, call: Call) -> Result<Answer, Error> {
        let kind = call.endpoint.kind;
        let safety = match &call.request_id {
            _ if kind == Kind::Local => Safety::ReadOnly,
            RequestId::None => Safety::AtMostOnce,
            // The calls that a handler makes under its request id take effect once (P12).
            _ => Safety::Idempotent,
        };
        let mut retries = Retries::for_call(&self.cluster, call.deadline, safety);
        let mut tried = Vec::new();
        loop {
            let nodes = self.nodes_running(service);
            if nodes.is_empty() {
                return Err(not_running(service.name()));
            }
            let untried = nodes.into_iter().filter(|node| !tried.contains(node));
            let Some(node) = self.least_loaded(untried).filter(|_| retries.may_send()) else {
                retries.check_isolation()?;
                retries.back_off(None).await?;
                tried.clear();
                continue;
            };
            let until = match kind {
                // An internal stream carries the response to an HTTP request for a public URL. It starts only once that
                // response is ready, so it gets the call's whole time. So does any other stream that runs users' code.
                Kind::Stream
                    if call.endpoint.name.starts_with('~') || super::invocations::is_invocation(&call.endpoint) =>
                {
                    call.deadline
                }
                Kind::Local | Kind::Stream => retries.attempt_deadline(READ_ATTEMPT),
                _ => call.deadline,
            };
            match self.send(service, &call, node, until, retries.has_time_left()).await {
                Ok(answer) => return Ok(answer),
                Err(failure) => {
                    retries.record_failure(failure)?;
                    tried.push(node);
                }
            }
        }
    }

    /// Makes one attempt on `node`, and repeats it as JSON if the node has another version of the types.
    async fn send(
        &self,
        service: &Arc<ServiceEntry>,
        call: &Call,
        node: NodeId,
        until: Instant,
        has_time_left: bool,
    ) -> Result<Answer, Failure> {
        let is_stream = call.endpoint.kind == Kind::Stream;
        let mut codec = Codec::Binary;
        loop {
            let load = self.add_load(node);
            let body = service.encode_request(&call.endpoint, &call.body, codec).map_err(Failure::fatal)?;
            let header = CallHeader::new(call, body);
            let request = CallRequest { header, request_id: call.request_id.clone(), entity: String::new() };
            let request = if is_stream { PeerRequest::OpenStream(request) } else { PeerRequest::Run(request) };
            let sent = self.cluster.peers.call(node, protocol::encode(&request).map_err(Failure::fatal)?, until).await;
            drop(load);
            self.loads().entry(node).or_default().failed_at = sent.is_err().then(monotonic_now);
            let bytes = sent.map_err(|error| no_response(error, node, has_time_left, service.name()))?;
            let result = if is_stream {
                let response: PeerResponse<u64> = wire::endpoint::decode(&bytes).map_err(Failure::fatal)?;
                let (cluster, service, endpoint) = (self.cluster.clone(), service.clone(), call.endpoint.clone());
                response.result.map(|id| Answer::Items(RemoteStream { cluster, service, endpoint, node, id }.start()))
            } else {
                let response: PeerResponse<PeerReply> = wire::endpoint::decode(&bytes).map_err(Failure::fatal)?;
                let reply = response.result.map(|reply| service.decode_reply(&call.endpoint, reply.body));
                match reply {
                    Ok(decoded) => Ok(Answer::Reply(decoded.map_err(Failure::fatal)?)),
                    Err(error) => Err(error),
                }
            };
            match result {
                Ok(answer) => return Ok(answer),
                Err(error) if error.is(&reasons::OTHER_SCHEMA) && codec == Codec::Binary => codec = Codec::Json,
                Err(error) => {
                    let retryable = error.outcome == Outcome::NotRun
                        && [reasons::NOT_RUN, reasons::STOPPING, reasons::OVERLOADED].iter().any(|r| error.is(r));
                    return Err(Failure { error, leader_hint: None, retryable, free: false });
                }
            }
        }
    }

    fn nodes_running(&self, service: &ServiceEntry) -> Vec<NodeId> {
        let meta = self.cluster.meta();
        let rows = meta
            .nodes
            .iter()
            .filter(|row| row.node != self.cluster.me && hosting(service).any(|name| row.services.runs(name)));
        rows.map(|row| row.node).collect()
    }

    /// Returns the node to which this node has the fewest calls in flight. Nodes that failed recently are chosen last.
    fn least_loaded(&self, nodes: impl Iterator<Item = NodeId>) -> Option<NodeId> {
        let (loads, now, unused) = (self.loads(), monotonic_now(), Load::default());
        nodes.min_by_key(|node| {
            let load = loads.get(node).unwrap_or(&unused);
            let is_avoided = load.failed_at.is_some_and(|at| now.duration_since(at) < AVOID_TIME);
            (is_avoided, load.in_flight, load.total, node.0)
        })
    }

    fn add_load(&self, node: NodeId) -> LoadGuard<'_> {
        let mut loads = self.loads();
        let load = loads.entry(node).or_default();
        load.in_flight += 1;
        load.total += 1;
        LoadGuard { forwarder: self, node }
    }

    fn loads(&self) -> MutexGuard<'_, BTreeMap<NodeId, Load>> {
        self.loads.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn not_running(service: &str) -> Error {
    let detail = format!(
        "no node of this cluster runs the service {service}: start one with --services {service}, or without --services"
    );
    reasons::NOT_RUN.refuse(detail).retry_after_ms(1000)
}

/// Like [`Failure::no_response`], but the error describes an unreachable node by the service that it runs, and not as a
/// group's leader.
fn no_response(error: PeerError, node: NodeId, has_time_left: bool, service: &str) -> Failure {
    match error {
        PeerError::NotSent(why) => {
            let detail = format!("node {node} runs {service} and cannot be reached: {why}");
            let error = reasons::NOT_RUN.refuse(detail).retry_after_ms(200);
            Failure { error, leader_hint: None, retryable: true, free: true }
        }
        other => Failure::no_response(other, node, has_time_left),
    }
}

/// Returns the names in `--services` that make a node run `service`.
fn hosting(service: &ServiceEntry) -> impl Iterator<Item = &'static str> {
    let others = service.definition.properties().iter().filter_map(|property| match property {
        Property::RunsWith(other) => Some(*other),
        _ => None,
    });
    std::iter::once(service.name()).chain(others)
}
