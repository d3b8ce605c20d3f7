//! Answers the requests of other nodes' routers.
//!
//! A request is either run on this node or rejected with a leader hint. It is never forwarded.

use super::entity::{EntityCall, RunEntity};
use super::gather::Gather;
use super::handlers::single_reply;
use super::live_query::{Follow, TrustedReplicas};
use super::{Parts, Router, check_deadline};
use crate::call::{Answer, Call, Shares};
use crate::clock::monotonic_now;
use crate::groups::retry::Failure;
use crate::groups::view::no_leader;
use crate::mutants::Mutant;
use crate::protocol::{self, CallHeader, CallRequest, GroupsRequest, PeerReply, PeerRequest, PeerResponse};
use crate::registry::ServiceEntry;
use crate::registry::codec::Codec;
use crate::system::{account_data, losses, migration, outcome, parked, regroup, tables};
use bytes::Bytes;
use rand::Rng;
use sdk::Error;
use sdk::runtime::Run;
use serde::Serialize;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::frame::Trace;
use wire::ids::{GroupId, NodeId};
use wire::rpc::{Body, RequestId};

/// The kind of endpoint that the sender of an entity call expects.
enum EntityKind {
    Command,
    Query,
    /// A live query, with the reply that the sender has seen and the timeout.
    Follow(Body, Duration),
}

/// The time that is reserved for sending the response back, if the command waits for its saga (a `settles` command).
const RESPONSE_RESERVE: Duration = Duration::from_millis(50);

impl Router {
    /// Answers a request that node `from` sent with [`crate::peers::Peers::call`]. `time_left` is what remains of the
    /// call's deadline (P14).
    pub fn remote(
        &self,
        from: NodeId,
        body: Bytes,
        time_left: Duration,
    ) -> impl Future<Output = Result<Bytes, Error>> + Send + 'static {
        let extra = Duration::from_secs(if self.parts.cluster.env.has(Mutant::HopAddsTime) { 5 } else { 0 });
        let (router, deadline) = (self.clone(), monotonic_now() + time_left + extra);
        async move { router.serve(from, wire::endpoint::decode(&body)?, deadline).await }
    }

    async fn serve(&self, from: NodeId, request: PeerRequest, deadline: Instant) -> Result<Bytes, Error> {
        let Parts { cluster, hosted_streams, delivery, pubsub, leases, system, .. } = &*self.parts;
        match request {
            PeerRequest::Command(request) => self.serve_entity(request, EntityKind::Command, deadline).await,
            PeerRequest::Query(request) => self.serve_entity(request, EntityKind::Query, deadline).await,
            PeerRequest::Follow(request, seen, ms) => {
                self.serve_entity(request, EntityKind::Follow(seen, Duration::from_millis(ms.into())), deadline).await
            }
            PeerRequest::Gather(request) => self.serve_gather(request, deadline).await,
            PeerRequest::Run(request) => respond(self.run_forwarded(request, deadline).await),
            PeerRequest::OpenStream(request) => respond(self.open_stream(request, deadline).await),
            PeerRequest::FetchStream(id) => respond(hosted_streams.fetch(id).await),
            PeerRequest::StreamProgress(id, consumed) => {
                hosted_streams.on_progress(id, consumed);
                Ok(Bytes::new())
            }
            PeerRequest::CloseStream(id) => {
                hosted_streams.close(id);
                Ok(Bytes::new())
            }
            PeerRequest::Messages(batch) => {
                let group = batch.to.group;
                protocol::encode(&cluster.response(group, delivery.receive(batch, deadline).await))
            }
            PeerRequest::Publish(publications) => protocol::encode(&pubsub.on_publish(from, publications)),
            PeerRequest::Subscribed(topic) => {
                pubsub.on_subscribed(from, topic);
                Ok(Bytes::new())
            }
            PeerRequest::Lease(incarnation) => {
                protocol::encode(&cluster.response(GroupId::META, leases.grant(from, incarnation).await))
            }
            PeerRequest::RecordedTime => protocol::encode(&cluster.clock.recorded_lead_ns()),
            PeerRequest::ClockVote => protocol::encode(&cluster.clock.vote()),
            PeerRequest::Fence(request) => outcome::serve_fence(system, request, deadline).await,
            PeerRequest::Records(request) => outcome::serve_records(system, request, deadline).await,
            PeerRequest::Parked(request) => parked::serve_list(system, request, deadline).await,
            PeerRequest::Unpark(action, request) => parked::serve_unpark(system, action, request, deadline).await,
            PeerRequest::Table(request) => tables::serve(system, request, deadline).await,
            PeerRequest::AccountData(writes, request) => account_data::serve(system, writes, request, deadline).await,
            PeerRequest::Migration(writes, request) => migration::serve(system, writes, request, deadline).await,
            PeerRequest::Regroup(writes, request) => regroup::tasks::serve(system, writes, request, deadline).await,
            PeerRequest::Audit(writes, request) => losses::store::serve(system, writes, request, deadline).await,
        }
    }

    async fn serve_entity(&self, request: CallRequest, kind: EntityKind, deadline: Instant) -> Result<Bytes, Error> {
        let CallHeader { account, service, endpoint, .. } = &request.header;
        let space = self.parts.services.endpoint(service, endpoint).map_or(account.as_str(), |e| e.space(account));
        let group = self.parts.cluster.group_of(space, service, &request.entity);
        let result = self.run_entity(request, kind, group, deadline).await;
        protocol::encode(&self.parts.cluster.response(group, result))
    }

    async fn run_entity(
        &self,
        CallRequest { header, request_id, entity }: CallRequest,
        kind: EntityKind,
        group: GroupId,
        deadline: Instant,
    ) -> Result<PeerReply, Error> {
        let service = self.parts.services.require(&header.service)?;
        let (endpoint, run) = service.endpoint(&header.endpoint)?;
        let run = match (run, kind) {
            (Run::Command(run), EntityKind::Command) => RunEntity::Command(run.clone()),
            (Run::Query(run), EntityKind::Query) => RunEntity::Query(run.clone()),
            (Run::Query(run), EntityKind::Follow(seen, timeout)) => {
                let (run, seen) = (run.clone(), service.decode_reply(endpoint, seen)?);
                RunEntity::Follow(Follow { run, seen, timeout, trusted: TrustedReplicas::default() })
            }
            _ => {
                let detail = format!("{} is a different kind of endpoint on this node", endpoint.id());
                return Err(reasons::NO_SUCH_ENDPOINT.refuse(detail));
            }
        };
        // If the command has run but its saga is unfinished at the deadline, the reply is an error that says so.
        // Reserve time for that reply to arrive before the sender times out.
        let reserve = if endpoint.settles { RESPONSE_RESERVE } else { Duration::ZERO };
        let deadline = deadline - reserve.min(deadline.saturating_duration_since(monotonic_now()) / 10);
        let (call, codec) = decode_call(service, header, request_id, deadline)?;
        if matches!(run, RunEntity::Command(_)) && !self.parts.cluster.leads(group) {
            return Err(no_leader());
        }
        check_deadline(deadline)?;
        let _permit = self.parts.admission.admit(&call.account, call.body.len())?;
        let target = EntityCall { service, call, entity: entity.into(), group, run };
        let reply = self.parts.entities.run_local(&target, None).await.map_err(|failure| failure.error)?;
        Ok(PeerReply { body: service.encode_reply(endpoint, &reply.body, codec)?, stale: reply.stale })
    }

    async fn serve_gather(&self, request: GroupsRequest, deadline: Instant) -> Result<Bytes, Error> {
        let (Parts { services, local, scatter, .. }, GroupsRequest { header, groups }) = (&*self.parts, request);
        let service = services.require(&header.service);
        match service.and_then(|service| Ok((service, decode_call(service, header, RequestId::None, deadline)?))) {
            Ok((service, (call, codec))) => Gather { service, local, scatter }.serve(call, codec, groups).await,
            Err(error) => {
                let failed = groups.into_iter().map(|group| (group, Err(Failure::local(error.clone(), None))));
                scatter.respond(failed.collect(), false)
            }
        }
    }

    /// Runs a stateless endpoint or a handler for a node that does not run its service.
    async fn run_forwarded(&self, request: CallRequest, deadline: Instant) -> Result<PeerReply, Error> {
        let (service, call, codec) = self.accept_forwarded(request, deadline)?;
        let in_flight = self.parts.local.in_flight.begin(&call.account, &call.request_id);
        let endpoint = call.endpoint.clone();
        let _permit = self.parts.admission.admit(&call.account, call.body.len())?;
        let answer = self.parts.handlers.run(self, service, call, Shares::default()).await;
        drop(in_flight);
        Ok(PeerReply { body: service.encode_reply(&endpoint, &single_reply(answer?)?, codec)?, stale: false })
    }

    /// Starts a stream for a reader on another node, and returns the id under which the reader fetches it.
    async fn open_stream(&self, request: CallRequest, deadline: Instant) -> Result<u64, Error> {
        let (service, call, codec) = self.accept_forwarded(request, deadline)?;
        let endpoint = call.endpoint.clone();
        let Answer::Items(items) = self.parts.handlers.run(self, service, call, Shares::default()).await? else {
            return Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("{} is not a stream on this node", endpoint.id())));
        };
        let id = self.parts.cluster.env.random().random();
        self.parts.hosted_streams.insert(id, items, service.clone(), endpoint, codec);
        Ok(id)
    }

    /// Decodes a forwarded call, provided that this node runs its service.
    fn accept_forwarded(
        &self,
        CallRequest { header, request_id, .. }: CallRequest,
        deadline: Instant,
    ) -> Result<(&Arc<ServiceEntry>, Call, Codec), Error> {
        let service = self.parts.services.require(&header.service)?;
        if !self.parts.forwarder.runs_locally(service) {
            let (me, service) = (self.parts.cluster.me, service.name());
            return Err(reasons::NOT_RUN.refuse(format!("{me} does not run {service} (--services)")));
        }
        check_deadline(deadline)?;
        let (call, codec) = decode_call(service, header, request_id, deadline)?;
        Ok((service, call, codec))
    }
}

/// Encodes the response to a request that concerns no group, and so has no leader to name.
fn respond<T: Serialize>(result: Result<T, Error>) -> Result<Bytes, Error> {
    protocol::encode(&PeerResponse { result, leader: None })
}

/// Rebuilds a call in this binary's types. It also returns the codec in which the reply must be sent.
fn decode_call(
    service: &ServiceEntry,
    header: CallHeader,
    request_id: RequestId,
    deadline: Instant,
) -> Result<(Call, Codec), Error> {
    let endpoint = service.endpoint(&header.endpoint)?.0.clone();
    let (body, codec) = service.decode_request(&endpoint, header.body)?;
    let (account, trace) = (header.account.as_str().into(), Trace { trace: header.trace, span: header.span });
    Ok((Call { account, endpoint, request_id, deadline, trace, body, stale_ok: header.stale_ok }, codec))
}
