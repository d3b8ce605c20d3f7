//! From a call behind the door to the code that answers it: kind, key, group, shard.

mod admission;
mod aim;
mod budget;
mod bus;
mod carrier;
mod context;
mod elsewhere;
mod entity;
mod follow;
mod gather;
mod groups;
mod hot;
mod keys;
mod lease;
mod leaving;
mod message;
mod mixed;
mod outcome;
mod parked;
mod pool;
mod read;
mod serve;
mod start;
mod streams;
mod sweeper;
mod sys;
#[cfg(test)]
mod tests;
mod tree;
mod tries;

use crate::actor::mailbox::{Mailbox, Pushed};
use crate::actor::supervisor::{StartService, SupervisorMessage};
use crate::call::{Answer, Call, Dispatch, Pending};
use crate::clock::{Clock, monotonic_now};
use crate::env::Env;
use crate::in_flight::InFlight;
use crate::peers::Peers;
use crate::shard::{Command, ReplyTo, RunCommand, Unpark};
use crate::system::account_data::{EraseRequest, ExportRequest, ImportRequest, StoredRequest};
use crate::system::outcome::OutcomeRequest;
use crate::system::parked::{DropParkedRequest, ParkedRequest, RetryParkedRequest};
use crate::system::tables::{JobsRequest, OutboxRequest, TimersRequest};
use crate::system::tree::TreeRequest;
use crate::trace::{self, Tracer};
use admission::Admission;
use aim::Hints;
use budget::Budget;
use bytes::Bytes;
pub use carrier::packed;
use cluster::group::Group;
use cluster::meta::Meta;
use cluster::node::Slot;
use entity::{Answered, RunEntity};
pub use hot::HotEntities;
use mixed::Schemas;
use ractor::ActorRef;
use read::RunQuery;
use sdk::runtime::{Declared, Run};
use sdk::{Error, Here, Service};
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use wire::error::reasons;
use wire::ids::{GroupId, NodeId};
use wire::{Endpoint, Outcome, Request};

/// A group of the cluster, whether or not it has a replica on this node.
#[derive(Clone)]
pub struct GroupEntry {
    pub handle: Arc<dyn Group>,
    /// Its rows, while a replica is here.
    pub rows: Arc<Slot>,
}

pub type GroupSeat = GroupEntry; // TEMPORARY-ALIAS
pub type Hot = HotEntities; // TEMPORARY-ALIAS

/// What tests make smaller.
#[derive(Clone, Copy, Debug)]
pub struct IdleConfig {
    /// A shard with nothing to do goes after this long; the next call brings it back.
    pub idle: Duration,
    /// How often shards are looked after: due rows, idle ones.
    pub sweep_interval: Duration,
}

impl Default for IdleConfig {
    fn default() -> IdleConfig {
        IdleConfig { idle: Duration::from_secs(60), sweep_interval: Duration::from_secs(1) }
    }
}

/// Clones are the same router.
#[derive(Clone)]
pub struct Router {
    inner: Arc<Inner>,
}

struct Inner {
    services: BTreeMap<&'static str, ServiceEntry>,
    groups: BTreeMap<GroupId, GroupEntry>,
    me: NodeId,
    /// As it was at the start: number of groups and keys never change.
    founded: Arc<Meta>,
    /// The cluster's: ids are made under it, kept replies sealed.
    key: [u8; 32],
    meta: watch::Receiver<Arc<Meta>>,
    peers: Arc<dyn Peers>,
    hints: Hints,
    /// The applied index at which a read last waited in vain for a group's replica here: until that moves, others are asked.
    stalled_at: BTreeMap<GroupId, AtomicU64>,
    budget: Budget,
    pool: Option<pool::Pool>,
    clock: Arc<Clock>,
    env: Arc<dyn Env>,
    admission: Arc<Admission>,
    under_way: Arc<InFlight>,
    here: Here,
    site: sdk::public::Site,
    root: ActorRef<StartService>,
    sent: elsewhere::Sent,
    streams: streams::Streams,
    watches: BTreeMap<GroupId, Arc<follow::Watches>>,
    /// Room for follows that wait at other nodes.
    far: tokio::sync::Semaphore,
    bus: bus::Bus,
    hot: Arc<HotEntities>,
    tracer: Arc<Tracer>,
    /// Room for reads of system tables.
    sys_pages: tokio::sync::Semaphore,
    /// What commands have launched and runs here.
    launched: tokio::sync::Semaphore,
    /// The one it was started on.
    runtime: tokio::runtime::Handle,
}

struct ServiceEntry {
    service: Arc<Service>,
    tables: Arc<[Declared]>,
    schemas: Schemas,
    supervisor: ActorRef<SupervisorMessage>,
    mailboxes: BTreeMap<GroupId, Arc<Mailbox>>,
}

/// Why a node's actors did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("actors cannot be started: {0}")]
    Actors(String),
    #[error("reading the clock's marks: {0}")]
    Rows(#[from] storage::replica::Error),
}

impl Router {
    /// The topology and registry the router works by, as they are now.
    pub fn meta(&self) -> Arc<Meta> {
        self.inner.meta.borrow().clone()
    }

    /// The endpoints of the runtime's own service that a router answers.
    pub fn own_endpoints() -> Vec<Endpoint> {
        vec![
            Endpoint::of::<OutcomeRequest>(),
            Endpoint::of::<JobsRequest>(),
            Endpoint::of::<TimersRequest>(),
            Endpoint::of::<OutboxRequest>(),
            Endpoint::of::<StoredRequest>(),
            Endpoint::of::<EraseRequest>(),
            Endpoint::of::<ExportRequest>(),
            Endpoint::of::<ImportRequest>(),
            Endpoint::of::<ParkedRequest>(),
            Endpoint::of::<RetryParkedRequest>(),
            Endpoint::of::<DropParkedRequest>(),
            Endpoint::of::<TreeRequest>(),
        ]
    }

    /// The shards that have an actor just now: service and group.
    pub fn active_shards(&self) -> Vec<(&'static str, GroupId)> {
        let shards = self
            .inner
            .services
            .iter()
            .flat_map(|(name, seat)| seat.mailboxes.iter().map(move |(group, m)| (*name, *group, m)));
        shards.filter(|(.., mailbox)| mailbox.is_attached()).map(|(name, group, _)| (name, group)).collect()
    }

    /// Stops every actor once it has handled what it has.
    pub fn stop(&self) {
        self.inner.root.stop_children(Some("the node is stopping".into()));
        self.inner.root.stop(Some("the node is stopping".into()));
    }

    /// As [`Dispatch::call`], for services too: `Internal` endpoints are reachable.
    async fn dispatch(&self, call: Call) -> Result<Answer, Error> {
        if call.endpoint.service == crate::system::SERVICE {
            return boxed(|| self.own(call)).await.map(Answer::Reply);
        }
        let seat = self.inner.services.get(call.endpoint.service);
        let (_, run) = seat
            .and_then(|seat| seat.service.run(call.endpoint.name))
            .ok_or_else(|| reasons::NO_SUCH_ENDPOINT.refuse(format!("no endpoint {}", call.endpoint.id())))?;
        let seat = seat.expect("it has the endpoint");
        // Said here, where it is certain: behind the mailbox nobody would wait for the answer any more (P14).
        if call.deadline <= monotonic_now() {
            return Err(reasons::DEADLINE.refuse("the call's time was over before it ran"));
        }
        let _admitted = self.inner.admission.admit(&call.account, call.body.len())?;
        match run {
            Run::Command(run) => self.entity(seat, call, RunEntity::Command(run.clone())).await.map(Answer::from),
            Run::Query(run) => self.entity(seat, call, RunEntity::Query(run.clone())).await.map(Answer::from),
            Run::Gather { .. } => boxed(|| self.gather(seat, call)).await.map(Answer::from),
            Run::Local(_) | Run::Handler(_) | Run::Stream(_) if !self.inner.runs(call.endpoint.service) => {
                boxed(|| self.elsewhere(seat, call)).await
            }
            Run::Local(_) | Run::Handler(_) | Run::Stream(_) => boxed(|| self.code(seat, call)).await,
            Run::NotYet(why) => Err(reasons::NOT_YET.refuse(*why)),
        }
    }

    /// The runtime's own endpoints.
    async fn own(&self, call: Call) -> Result<Bytes, Error> {
        match call.endpoint.name {
            OutcomeRequest::ENDPOINT => self.outcome(call).await,
            JobsRequest::ENDPOINT => self.jobs(call).await,
            TimersRequest::ENDPOINT => self.timers(call).await,
            OutboxRequest::ENDPOINT => self.outbox(call).await,
            StoredRequest::ENDPOINT | EraseRequest::ENDPOINT | ExportRequest::ENDPOINT | ImportRequest::ENDPOINT => {
                self.leaving(call).await
            }
            ParkedRequest::ENDPOINT => self.parked(call).await,
            RetryParkedRequest::ENDPOINT => self.unpark(call, Unpark::Retry).await,
            DropParkedRequest::ENDPOINT => self.unpark(call, Unpark::Drop).await,
            TreeRequest::ENDPOINT => self.tree(&call).await,
            name => Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("the runtime has no endpoint {name:?}"))),
        }
    }

    /// Runs code that is bound to no entity, here.
    async fn code(&self, seat: &ServiceEntry, call: Call) -> Result<Answer, Error> {
        match &seat.endpoint(call.endpoint.name)?.1 {
            Run::Local(run) => {
                guarded(&call, || run(&self.inner.here, &call.body)).map(|reply| Answer::Reply(reply.into()))
            }
            Run::Handler(run) => self.handler(call, run).await.map(Answer::Reply),
            Run::Stream(run) => self.stream(call, run).await.map(Answer::Items),
            _ => Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("{} belongs to an entity", call.endpoint.id()))),
        }
    }

    /// Runs a command on the shard of `group`, which must be led here.
    async fn run_in(
        &self,
        seat: &ServiceEntry,
        group: GroupId,
        call: Call,
        entity: Arc<str>,
        run: RunCommand,
    ) -> Result<Bytes, Error> {
        let mailbox = seat.mailboxes.get(&group).ok_or_else(no_leader)?;
        let (reply, answer) = oneshot::channel();
        let deadline = call.deadline;
        let running = self.inner.under_way.begin(&call.account, &call.request_id);
        let span = self.inner.tracer.open(&call, "command").with("group", group.0);
        let stages = trace::is_on(&call.trace).then(Box::default);
        let (endpoint, reply) = (call.endpoint.clone(), ReplyTo::counted(reply, running, stages));
        let progress = reply.progress();
        let no_room = if call.endpoint.frees { None } else { self.inner.peers.no_room(group) };
        let command = Command {
            account: call.account,
            entity,
            endpoint: call.endpoint,
            run,
            request_id: call.request_id,
            body: call.body,
            deadline,
            no_room,
            reply,
        };
        match mailbox.push(command) {
            Pushed::Queued => {}
            Pushed::NeedsActor => {
                if seat.supervisor.cast(SupervisorMessage::Start(group)).is_err() {
                    let stopping = reasons::STOPPING.refuse("the node is stopping");
                    mailbox.abandon().into_iter().for_each(|waiting| waiting.reply.send(Err(stopping.clone())));
                }
            }
            Pushed::Full => {
                let full = reasons::OVERLOADED.refuse("too many commands wait for this part of the service");
                span.end(Some(&full));
                return Err(full.retry_after_ms(100));
            }
        }
        let reply = match tokio::time::timeout_at(deadline.into(), answer).await {
            Ok(Ok(reply)) => reply,
            // Its shard failed with the command in hand.
            Ok(Err(_)) => Err(reasons::LEADER_LOST
                .refuse("the service's actor failed; ask again under the same request id")
                .with_outcome(Outcome::Unknown)),
            // Its own part is done for good; what it sent is not, or nobody has said so yet.
            Err(_) if progress.ran.load(Ordering::Acquire) => Err(reasons::SETTLING
                .refuse(format!(
                    "{} ran, and what it began has not ended yet: ask again under the same request id",
                    endpoint.id()
                ))
                .with_outcome(Outcome::Ran)),
            Err(_) => Err(reasons::DEADLINE
                .refuse("no answer in time; it may still happen: ask again under the same request id")
                .with_outcome(Outcome::Unknown)),
        };
        span.stages(group, progress.stages.as_deref());
        span.end(reply.as_ref().err());
        reply
    }
}

impl Dispatch for Router {
    fn call(&self, call: Call) -> Pending {
        let router = self.clone();
        Box::pin(async move {
            let endpoint = call.endpoint.clone();
            // A handler's calls count under its own id.
            let asks = endpoint.service == crate::system::SERVICE;
            let _running = (!asks).then(|| router.inner.under_way.begin(&call.account, &call.request_id));
            if endpoint.internal && !router.has_public_route(&endpoint) {
                let detail = format!("no endpoint {}", endpoint.id());
                return Err(reasons::NO_SUCH_ENDPOINT.refuse(detail).at("v1"));
            }
            router.dispatch(call).await.map_err(|error| error.at(&endpoint.id()))
        })
    }
}

/// For the rarer ways of a call: a future is as large as its largest branch, and is copied on its way.
#[inline(never)]
fn boxed<F: Future>(begin: impl FnOnce() -> F) -> std::pin::Pin<Box<F>> {
    Box::pin(begin())
}

/// Runs a service's code; a panic becomes its caller's error.
fn guarded<T>(Call { endpoint, account, .. }: &Call, code: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    catch_unwind(AssertUnwindSafe(code)).unwrap_or_else(|panic| {
        tracing::error!(
            endpoint = endpoint.id(),
            account = &**account,
            panic = crate::shard::panic_text(panic.as_ref()),
            "an endpoint panicked"
        );
        Err(reasons::PANICKED.refuse(format!("{} failed; nothing was changed", endpoint.id())))
    })
}

fn no_leader() -> Error {
    reasons::NO_LEADER.refuse("this node does not lead the entity's group just now").retry_after_ms(200)
}

impl From<Answered> for Answer {
    fn from(Answered { reply, stale }: Answered) -> Answer {
        if stale { Answer::Stale(reply) } else { Answer::Reply(reply) }
    }
}

impl StartError {
    fn actors(error: &dyn std::fmt::Display) -> StartError {
        StartError::Actors(error.to_string())
    }
}

impl Inner {
    fn group_of(&self, account: &str, service: &str, entity: &str) -> GroupId {
        self.founded.topology.group_of(account, service, entity)
    }

    fn tables(&self, service: &str) -> Arc<[Declared]> {
        self.services.get(service).map(|seat| seat.tables.clone()).unwrap_or_default()
    }
}
