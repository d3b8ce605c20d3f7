//! Routes a call for one entity to a node that can answer it, in at most one hop.
//!
//! A command needs the leader of the entity's group. A query needs any replica, and prefers the local one.

use super::entity_id;
use super::live_query::{Follow, LiveQueries, TrustedReplicas};
use super::session::Session;
use crate::call::{Answer, Call, boxed};
use crate::clock::monotonic_now;
use crate::groups::local::{LocalGroups, RunQuery};
use crate::groups::retry::{Failure, READ_ATTEMPT, Retries, Safety};
use crate::groups::search::{NodeSearch, Requirement, Target};
use crate::groups::view::ClusterView;
use crate::peers::PeerError;
use crate::protocol::{self, CallHeader, CallRequest, PeerReply, PeerRequest, PeerResponse};
use crate::registry::ServiceEntry;
use crate::registry::codec::Codec;
use crate::shard::{RunCommand, is_sessions_full};
use crate::system::hot::HotEntities;
use bytes::Bytes;
use sdk::runtime::Run;
use sdk::{Error, Key};
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::Outcome;
use wire::error::reasons;
use wire::frame::Trace;
use wire::ids::{GroupId, NodeId};
use wire::rpc::RequestId;

/// How often a forwarded command checks whether its group has a new leader.
const LEADER_POLL: Duration = Duration::from_millis(100);
/// How often a live query is polled when it cannot wait for changes.
const FOLLOW_POLL: Duration = Duration::from_secs(1);

/// The code that answers a call.
#[derive(Clone)]
pub(super) enum RunEntity {
    Command(RunCommand),
    Query(RunQuery),
    /// A query that waits until its reply changes.
    Follow(Follow),
}

/// A reply, and whether it may be stale.
pub(super) struct EntityReply {
    pub(super) body: Bytes,
    pub(super) stale: bool,
}

impl From<EntityReply> for Answer {
    fn from(EntityReply { body, stale }: EntityReply) -> Answer {
        if stale { Answer::Stale(body) } else { Answer::Reply(body) }
    }
}

/// A call whose entity and group are known.
pub(super) struct EntityCall<'a> {
    pub(super) service: &'a ServiceEntry,
    pub(super) call: Call,
    pub(super) entity: Arc<str>,
    pub(super) group: GroupId,
    pub(super) run: RunEntity,
}

impl EntityCall<'_> {
    fn safety(&self) -> Safety {
        match self.run {
            RunEntity::Query(_) | RunEntity::Follow(_) => Safety::ReadOnly,
            RunEntity::Command(_) if self.call.request_id != RequestId::None => Safety::Idempotent,
            RunEntity::Command(_) => Safety::AtMostOnce,
        }
    }

    fn allows_stale(&self) -> bool {
        self.call.stale_ok && self.safety() == Safety::ReadOnly
    }

    /// Returns the deadline for one attempt on another node.
    fn remote_deadline(&self, retries: &Retries<'_>) -> Instant {
        match &self.run {
            RunEntity::Command(_) => self.call.deadline,
            RunEntity::Query(_) => retries.attempt_deadline(2 * READ_ATTEMPT),
            RunEntity::Follow(follow) => retries.attempt_deadline(follow.timeout + 2 * READ_ATTEMPT),
        }
    }

    fn encode(&self, codec: Codec, trace: Trace) -> Result<Bytes, Error> {
        let EntityCall { service, call, entity, run, .. } = self;
        let body = service.encode_request(&call.endpoint, &call.body, codec)?;
        let header = CallHeader { span: trace.span, ..CallHeader::new(call, body) };
        let request = CallRequest { header, request_id: call.request_id.clone(), entity: entity.to_string() };
        protocol::encode(&match run {
            RunEntity::Command(_) => PeerRequest::Command(request),
            RunEntity::Query(_) => PeerRequest::Query(request),
            RunEntity::Follow(Follow { seen, timeout, .. }) => {
                let seen = service.encode_reply(&call.endpoint, seen, codec)?;
                PeerRequest::Follow(request, seen, timeout.as_millis() as u32)
            }
        })
    }
}

/// Routes commands, queries and live queries.
pub(super) struct EntityRouter {
    cluster: Arc<ClusterView>,
    local: Arc<LocalGroups>,
    pub(super) live_queries: LiveQueries,
    hot: Arc<HotEntities>,
    session: Session,
}

impl EntityRouter {
    pub(super) fn new(cluster: Arc<ClusterView>, local: Arc<LocalGroups>, hot: Arc<HotEntities>) -> EntityRouter {
        let live_queries = LiveQueries::new(cluster.clone(), local.clone());
        EntityRouter { live_queries, cluster, local, hot, session: Session::default() }
    }

    pub(super) async fn call(
        &self,
        service: &ServiceEntry,
        call: Call,
        key: Option<Key>,
        run: RunEntity,
    ) -> Result<EntityReply, Error> {
        let (entity, group) = self.locate(&call, key)?;
        let mut target = EntityCall { service, call, entity, group, run };
        if target.call.endpoint.settles && target.safety() == Safety::AtMostOnce && !self.cluster.is_alone() {
            return boxed(|| self.route_in_session(target)).await.map_err(for_caller);
        }
        self.route(&mut target).await.map_err(for_caller)
    }

    /// Routes a command under an id of the router's [`Session`], so that its reply survives a change of leader.
    async fn route_in_session(&self, mut target: EntityCall<'_>) -> Result<EntityReply, Error> {
        let (id, _ticket) = self.session.begin(&*self.cluster.env);
        target.call.request_id = id;
        match self.route(&mut target).await {
            // The caller did not ask for a session, so its call must not fail because the shard has too many sessions.
            Err(error) if error.outcome == Outcome::NotRun && is_sessions_full(&error) => {
                target.call.request_id = RequestId::None;
                self.route(&mut target).await
            }
            result => result,
        }
    }

    /// Returns the query's reply as soon as it differs from `seen`, or `seen` itself after `timeout`.
    pub(super) async fn follow(
        &self,
        service: &ServiceEntry,
        call: Call,
        seen: Bytes,
        timeout: Duration,
        trusted: TrustedReplicas,
    ) -> Result<Bytes, Error> {
        let Run::Query(run) = &service.endpoint(call.endpoint.name)?.1 else {
            return Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("{} is not a query", call.endpoint.id())));
        };
        let (entity, group) = self.locate(&call, None)?;
        let (until, is_local) = (monotonic_now() + timeout, self.cluster.has_replica(group));
        let permit = if is_local { None } else { self.live_queries.remote_permit() };
        loop {
            let timeout = until.saturating_duration_since(monotonic_now());
            let run = match is_local || permit.is_some() {
                true => RunEntity::Follow(Follow {
                    run: run.clone(),
                    seen: seen.clone(),
                    timeout,
                    trusted: trusted.clone(),
                }),
                false => RunEntity::Query(run.clone()),
            };
            let group = self.group_of(&call, &entity);
            let mut target = EntityCall { service, call: call.clone(), entity: entity.clone(), group, run };
            let reply = self.route(&mut target).await?;
            if reply.body != seen || monotonic_now() >= until {
                return Ok(reply.body);
            }
            // The reply came early and unchanged because the other node did not wait, so poll instead.
            tokio::time::sleep_until((monotonic_now() + FOLLOW_POLL).min(until).into()).await;
        }
    }

    /// The entity that a call addresses, and the group that owns it.
    fn locate(&self, call: &Call, key: Option<Key>) -> Result<(Arc<str>, GroupId), Error> {
        let entity = entity_id::of(call, key, &self.local.key, &*self.cluster.env)?;
        let group = self.group_of(call, &entity);
        Ok((entity, group))
    }

    fn group_of(&self, call: &Call, entity: &str) -> GroupId {
        self.cluster.group_of(call.endpoint.space(&call.account), call.endpoint.service, entity)
    }

    /// Tries one node after another until the call is answered or cannot be repeated.
    async fn route(&self, target: &mut EntityCall<'_>) -> Result<EntityReply, Error> {
        let (cluster, safety) = (&*self.cluster, target.safety());
        let mut retries = Retries::for_call(cluster, target.call.deadline, safety);
        let requirement = if safety == Safety::ReadOnly { Requirement::Replica } else { Requirement::Leader };
        let mut search = NodeSearch::new(target.group, requirement);
        loop {
            if !cluster.layout().contains(target.group) {
                target.group = self.group_of(&target.call, &target.entity);
                search = NodeSearch::new(target.group, requirement);
                retries.follow_entity();
            }
            let (target, group) = (&*target, target.group);
            if !target.allows_stale() {
                retries.check_quorum(group)?;
            }
            let (node, result) = match search.next(cluster) {
                Target::Local => (cluster.me, self.run_local(target, Some(READ_ATTEMPT)).await),
                Target::Remote(node) if search.is_first_at_leader(cluster, node) || retries.may_send() => {
                    (node, boxed(|| self.run_remote(target, node, &retries)).await)
                }
                Target::Remote(_) | Target::Exhausted => {
                    retries.check_quorum(group)?;
                    retries.back_off(Some(group)).await?;
                    search.start_round();
                    continue;
                }
            };
            match result {
                Ok(reply) => return Ok(reply),
                Err(failure) => {
                    if !failure.error.is(&reasons::NO_LEADER) {
                        search.record_work(node);
                    }
                    search.record_failure(node, failure.leader_hint);
                    retries.record_failure(failure)?;
                }
            }
        }
    }

    /// Makes one attempt on this node. A read that is not confirmed within `patience` fails, so that another node
    /// can be tried.
    pub(super) async fn run_local(
        &self,
        target: &EntityCall<'_>,
        patience: Option<Duration>,
    ) -> Result<EntityReply, Failure> {
        let EntityCall { service, call, entity, group, run } = target;
        let now = monotonic_now();
        let until = patience.map_or(call.deadline, |patience| call.deadline.min(now + patience));
        self.hot.record(&call.endpoint, &call.account, entity, now);
        let failure = |error| Failure::local(error, self.cluster.remote_leader_of(*group));
        // Expiry and timestamps depend on this node's clock. If it is off, another node may still answer (P13).
        if !target.allows_stale() {
            self.cluster.check_clock_at(now).map_err(failure)?;
        }
        let fresh = |body| (body, false);
        let result = match run {
            RunEntity::Command(run) => {
                self.local.command(service, *group, call.clone(), entity.clone(), run.clone()).await.map(fresh)
            }
            RunEntity::Query(run) => self.local.query(service, *group, entity, call, run, until).await,
            RunEntity::Follow(follow) => {
                boxed(|| self.live_queries.wait(service, *group, entity, call, follow)).await.map(fresh)
            }
        };
        result.map(|(body, stale)| EntityReply { body, stale }).map_err(failure)
    }

    async fn run_remote(
        &self,
        target: &EntityCall<'_>,
        node: NodeId,
        retries: &Retries<'_>,
    ) -> Result<EntityReply, Failure> {
        let span = self.local.tracer.open(&target.call, "forward").with("to", node.0);
        let result = self.forward(target, node, retries, span.context()).await;
        span.end(result.as_ref().err().map(|failure| &failure.error));
        result
    }

    async fn forward(
        &self,
        target: &EntityCall<'_>,
        node: NodeId,
        retries: &Retries<'_>,
        trace: Trace,
    ) -> Result<EntityReply, Failure> {
        let (cluster, group) = (&*self.cluster, target.group);
        let mut codec = Codec::Binary;
        // A command with a request id is safe to repeat, so it need not wait for a node that has lost the leadership.
        let watch_leader = target.safety() == Safety::Idempotent && cluster.leader_of(group) == Some(node);
        loop {
            let request = target.encode(codec, trace).map_err(Failure::fatal)?;
            let sent = cluster.peers.call(node, request, target.remote_deadline(retries));
            let received = tokio::select! {
                biased;
                received = sent => received,
                () = self.leader_changed(group, node), if watch_leader => {
                    Err(PeerError::Lost("another node has become the leader".into()))
                }
            };
            let response: PeerResponse<PeerReply> = match received {
                Ok(bytes) => wire::endpoint::decode(&bytes).map_err(Failure::fatal)?,
                Err(error) => {
                    cluster.clear_leader_hint(group, node);
                    return Err(Failure::no_response(error, node, retries.has_time_left()));
                }
            };
            match response.result {
                Ok(PeerReply { body, stale }) => {
                    match &target.run {
                        RunEntity::Command(_) => cluster.set_leader_hint(group, node),
                        // The local replicas may be behind the other node's reply, so the next local read must be
                        // linearizable.
                        RunEntity::Follow(follow) => follow.trusted.clear(),
                        RunEntity::Query(_) => {}
                    }
                    let body = target.service.decode_reply(&target.call.endpoint, body).map_err(Failure::fatal)?;
                    return Ok(EntityReply { body, stale });
                }
                Err(error) if error.is(&reasons::OTHER_SCHEMA) && codec == Codec::Binary => codec = Codec::Json,
                Err(error) => {
                    cluster.on_redirect(group, node, response.leader);
                    return Err(Failure::remote(error, response.leader));
                }
            }
        }
    }

    /// Returns once this node knows a leader of `group` other than `node`.
    async fn leader_changed(&self, group: GroupId, node: NodeId) {
        loop {
            // tidy: sleep because there is no notification of a new leader, and few calls last this long
            tokio::time::sleep(LEADER_POLL).await;
            if self.cluster.leader_of(group).is_some_and(|leader| leader != node) {
                return;
            }
        }
    }
}

/// Replaces a reason that only routers know.
fn for_caller(error: Error) -> Error {
    if is_sessions_full(&error) { Error { reason: reasons::OVERLOADED.word.into(), ..error } } else { error }
}
