//! The router, which takes a call from ingress to the code that answers it.
//!
//! [`Router`] only dispatches by the kind of endpoint. The work is done by parts that have their own state:
//!
//! | kind of call | part | runs on |
//! |---|---|---|
//! | command, query, live query | [`entity`], [`live_query`] | the leader, or a replica, of the entity's group |
//! | gather | [`gather`] | a replica of every group |
//! | stateless endpoint, handler, stream | [`handlers`] | this node, if it runs the service |
//! | the same, of a service that this node does not run | [`forward`], [`streams`] | a node that runs the service |
//! | system service `_` | [`crate::system`] | depends on the endpoint |
//!
//! A call takes at most one hop: [`serve`] answers other nodes' requests and never forwards them.

mod admission;
mod auditor;
mod clock_steps;
mod entity;
mod entity_id;
mod entity_watch;
mod forward;
mod gather;
mod handlers;
mod invocations;
mod live_query;
mod migrator;
mod peer_times;
mod regrouper;
mod relay;
#[doc(hidden)]
pub mod rules;
mod serve;
mod session;
mod start;
mod streams;
mod survey;
mod sweeper;
#[cfg(test)]
mod tests;
mod watches;

pub use crate::groups::view::GroupEntry;
pub use invocations::Invocations;
pub use start::{IdleConfig, StartError};
pub use survey::Survey;

use crate::actor::supervisor::StartService;
use crate::call::{Answer, Call, Dispatch, EntityWatch, Pending, Shares, boxed};
use crate::clock::{Clock, ClockLead, monotonic_now};
use crate::delivery::Delivery;
use crate::groups::lease::WorkerLeases;
use crate::groups::local::LocalGroups;
use crate::groups::scatter::Scatter;
use crate::groups::view::ClusterView;
use crate::pubsub::PubSub;
use crate::registry::ServiceRegistry;
use crate::system::account_data::ACCOUNT_SERVICE;
use crate::system::backlog::{Backlog, WaitingMessage};
use crate::system::hot::HotEntities;
use crate::system::{self, System};
use crate::trace::Tracer;
use admission::Admission;
use cluster::meta::Meta;
use entity::{EntityRouter, RunEntity};
use forward::Forwarder;
use gather::Gather;
use handlers::Handlers;
use ractor::ActorRef;
use sdk::public::Site;
use sdk::runtime::Run;
use sdk::{Error, Key};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Instant;
use streams::HostedStreams;
use wire::Kind;
use wire::error::reasons;
use wire::ids::GroupId;

/// A handle to a node's router. Clones share the same router.
#[derive(Clone)]
pub struct Router {
    parts: Arc<Parts>,
}

struct Parts {
    cluster: Arc<ClusterView>,
    services: Arc<ServiceRegistry>,
    local: Arc<LocalGroups>,
    scatter: Arc<Scatter>,
    admission: Arc<Admission>,
    entities: EntityRouter,
    handlers: Handlers,
    forwarder: Forwarder,
    hosted_streams: Arc<HostedStreams>,
    delivery: Arc<Delivery>,
    pubsub: Arc<PubSub>,
    leases: Arc<WorkerLeases>,
    system: System,
    supervisor: ActorRef<StartService>,
}

/// A handle that does not keep the router alive.
struct WeakRouter(Weak<Parts>);

impl WeakRouter {
    fn upgrade(&self) -> Option<Router> {
        self.0.upgrade().map(|parts| Router { parts })
    }
}

impl Router {
    /// The current topology and node registry.
    pub fn meta(&self) -> Arc<Meta> {
        self.parts.cluster.meta()
    }

    /// Creates and verifies public URLs.
    pub fn site(&self) -> &Site {
        &self.parts.handlers.site
    }

    /// This node's spans.
    pub fn tracer(&self) -> Arc<Tracer> {
        self.parts.local.tracer.clone()
    }

    /// This node's busiest entities.
    pub fn hot(&self) -> Arc<HotEntities> {
        self.parts.system.hot.clone()
    }

    /// The number of commands in this node's mailboxes, by service.
    pub fn queued(&self) -> BTreeMap<&'static str, usize> {
        let services = self.parts.services.iter();
        services.map(|service| (service.name(), service.mailboxes.values().map(|m| m.waiting()).sum())).collect()
    }

    /// The pending work in the groups that this node leads, by service. It reads rows, and so may block.
    pub fn backlog(&self) -> Result<BTreeMap<&'static str, Backlog>, Error> {
        self.parts.system.backlog()
    }

    /// The message that has waited longest in the groups that this node leads. It reads rows, and so may block.
    pub fn oldest_message(&self) -> Result<Option<WaitingMessage>, Error> {
        self.parts.system.oldest_message()
    }

    /// The service and group of every shard that currently has an actor.
    pub fn active_shards(&self) -> Vec<(&'static str, GroupId)> {
        let shards = self.parts.services.iter().flat_map(|service| {
            let attached = service.mailboxes.iter().filter(|(_, mailbox)| mailbox.is_attached());
            attached.map(|(group, _)| (service.name(), *group))
        });
        shards.collect()
    }

    /// The node's clock.
    pub fn clock(&self) -> &Arc<Clock> {
        &self.parts.local.clock
    }

    /// Stops every actor once it has handled its current message.
    pub fn stop(&self) {
        self.parts.supervisor.stop_children(Some("the node is stopping".into()));
        self.parts.supervisor.stop(Some("the node is stopping".into()));
    }

    fn downgrade(&self) -> WeakRouter {
        WeakRouter(Arc::downgrade(&self.parts))
    }

    /// Like [`Dispatch::call`], but internal endpoints are reachable too. Calls between services start here.
    async fn dispatch(&self, call: Call, key: Option<Key>, shares: Shares) -> Result<Answer, Error> {
        let Parts { services, local, scatter, admission, entities, handlers, forwarder, system, .. } = &*self.parts;
        self.check_migrated(&call)?;
        if call.endpoint.service == system::SERVICE {
            return boxed(|| system.dispatch(call, |call| self.dispatch_later(call))).await.map(Answer::Reply);
        }
        let unknown = || reasons::NO_SUCH_ENDPOINT.refuse(format!("no endpoint {}", call.endpoint.id()));
        let service = services.get(call.endpoint.service).ok_or_else(unknown)?;
        let (_, run) = service.find(call.endpoint.name).ok_or_else(unknown)?;
        check_deadline(call.deadline)?;
        let _permit = admission.admit(&call.account, call.body.len())?;
        match run {
            Run::Command(run) => {
                entities.call(service, call, key, RunEntity::Command(run.clone())).await.map(Answer::from)
            }
            Run::Query(run) => entities.call(service, call, key, RunEntity::Query(run.clone())).await.map(Answer::from),
            Run::Gather { .. } => boxed(|| Gather { service, local, scatter }.page(call)).await,
            Run::Local(_) | Run::Handler(_) | Run::Stream(_) if !forwarder.runs_locally(service) => {
                boxed(|| forwarder.call(service, call)).await
            }
            Run::Local(_) | Run::Handler(_) | Run::Stream(_) => {
                boxed(|| handlers.run(self, service, call, shares)).await
            }
            Run::NotYet(why) => Err(reasons::NOT_YET.refuse(*why)),
        }
    }

    /// Returns [`Router::dispatch`] as a future that owns its router.
    fn dispatch_later(&self, call: Call) -> Pending {
        let router = self.clone();
        Box::pin(async move { router.dispatch(call, None, Shares::default()).await })
    }

    /// Refuses a call until the cluster's data is migrated. No migration changes the rows of accounts, and a node needs
    /// them meanwhile for its tokens, settings and certificates, so they can be read.
    fn check_migrated(&self, call: &Call) -> Result<(), Error> {
        let Some(pending) = self.parts.cluster.upgrade_pending() else { return Ok(()) };
        let reads_accounts = call.endpoint.service == ACCOUNT_SERVICE && call.endpoint.kind == Kind::Query;
        if reads_accounts { Ok(()) } else { Err(pending) }
    }

    /// Runs a call that comes from ingress.
    fn enter(&self, call: Call, key: Option<Key>, shares: Shares) -> Pending {
        let router = self.clone();
        Box::pin(async move {
            let endpoint = call.endpoint.clone();
            // Registering the call here keeps a handler's request id in flight even between the calls that the handler
            // makes.
            let is_system = endpoint.service == system::SERVICE;
            let _in_flight = (!is_system).then(|| router.parts.local.in_flight.begin(&call.account, &call.request_id));
            if endpoint.internal && !router.parts.services.has_public_route(&endpoint) {
                let detail = format!("no endpoint {}", endpoint.id());
                return Err(reasons::NO_SUCH_ENDPOINT.refuse(detail).at("v1"));
            }
            router.dispatch(call, key, shares).await.map_err(|error| error.at(&endpoint.id()))
        })
    }
}

impl Dispatch for Router {
    fn call(&self, call: Call) -> Pending {
        self.enter(call, None, Shares::default())
    }

    fn call_with_key(&self, call: Call, key: Key) -> Pending {
        self.enter(call, Some(key), Shares::default())
    }

    fn call_within(&self, call: Call, shares: Shares) -> Pending {
        self.enter(call, None, shares)
    }

    fn cluster_time(&self) -> Result<sdk::Time, Error> {
        self.clock().check_step()?;
        self.clock().known().ok_or_else(crate::clock::unconfirmed)
    }

    fn clock_lead(&self) -> Option<ClockLead> {
        self.parts.local.clock.lead()
    }

    fn watch_entity(&self, account: &str, service: &str, entity: &str) -> Option<Box<dyn EntityWatch>> {
        self.parts.entities.live_queries.watch_entity(account, service, entity)
    }
}

/// Rejects an expired call while it is still certain that it has not run. Once it is in a mailbox, a timeout can only
/// report an unknown outcome (P14).
fn check_deadline(deadline: Instant) -> Result<(), Error> {
    if deadline <= monotonic_now() {
        return Err(reasons::DEADLINE.refuse("the call's deadline passed before it ran"));
    }
    Ok(())
}
