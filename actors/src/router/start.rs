//! Putting a router together.

use super::admission::Admission;
use super::aim::Hints;
use super::budget::Budget;
use super::carrier::{LAUNCHED_MAX, Post};
use super::{GroupEntry, IdleConfig, Inner, Router, ServiceEntry, StartError, sweeper};
use crate::actor::ActorConfig;
use crate::actor::mailbox::Mailbox;
use crate::actor::supervisor::{NodeSupervisor, StartService};
use crate::clock::{Clock, monotonic_now};
use crate::env::Env;
use crate::in_flight::InFlight;
use crate::node_services::{LocalNodeServices, NodeConfig};
use crate::peers::Peers;
use crate::trace::Tracer;
use cluster::meta::Meta;
use ractor::{Actor, ActorRef};
use sdk::{Here, Service};
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot, watch};
use wire::ids::GroupId;

impl Router {
    /// Starts the actors over `groups`: all of the cluster's, wherever their replicas are.
    ///
    /// `meta` may change while it runs, but for what is fixed when a cluster is founded. `key` is the cluster's.
    pub async fn start(
        services: Vec<Service>,
        groups: BTreeMap<GroupId, GroupEntry>,
        meta: watch::Receiver<Arc<Meta>>,
        key: [u8; 32],
        peers: Arc<dyn Peers>,
        me: NodeConfig,
    ) -> Result<Router, StartError> {
        Router::start_with(services, groups, meta, key, peers, me, IdleConfig::default()).await
    }

    /// As [`Router::start`], with other times.
    pub async fn start_with(
        services: Vec<Service>,
        groups: BTreeMap<GroupId, GroupEntry>,
        meta: watch::Receiver<Arc<Meta>>,
        key: [u8; 32],
        peers: Arc<dyn Peers>,
        me: NodeConfig,
        idle_config: IdleConfig,
    ) -> Result<Router, StartError> {
        let (env, founded) = (me.surroundings.clone(), meta.borrow().clone());
        let clock = Arc::new(Clock::new(env.clone(), peers.clone()));
        let (root, _) = NodeSupervisor::spawn(None, NodeSupervisor, ()).await.map_err(|e| StartError::actors(&e))?;
        let (mut seats, post) = (BTreeMap::new(), Arc::new(Post::default()));
        for service in services.into_iter().map(Arc::new) {
            let name = service.name();
            let (carrier, count) = (post.clone(), founded.topology.groups);
            let common = Common {
                clock: clock.clone(),
                env: env.clone(),
                key,
                public_url: me.public_url.clone(),
                idle: idle_config.idle,
                carrier,
                groups: count,
            };
            let seat = seat(service, &groups, &common, &root).await?;
            seats.insert(name, seat);
        }
        let site = sdk::public::Site::new(key, me.public_url.clone());
        let node = me.node;
        let tracer = Arc::new(Tracer::new(node, me.incarnation));
        let machine = Arc::new(LocalNodeServices::new(me, clock.clone()));
        let (admission, under_way): (Arc<Admission>, Arc<InFlight>) = Default::default();
        let here = Here::new(machine.clone());
        let stalled_at = groups.keys().map(|group| (*group, Default::default())).collect();
        let (hints, budget) = (Hints::new(groups.keys().copied()), Budget::new(monotonic_now(), env.random()));
        let watches = super::follow::Watches::of(&groups);
        let inner = Arc::new(Inner {
            services: seats,
            groups,
            me: node,
            founded,
            key,
            meta,
            peers,
            hints,
            stalled_at,
            budget,
            pool: env.cores().map(super::pool::Pool::new),
            clock,
            env,
            admission,
            under_way,
            here,
            site,
            root,
            sent: Default::default(),
            launched: Semaphore::new(LAUNCHED_MAX),
            runtime: Handle::current(),
            streams: Default::default(),
            watches,
            tracer,
            sys_pages: Semaphore::new(super::sys::PAGES_AT_ONCE),
            far: super::follow::far(),
            bus: Default::default(),
            hot: Arc::new(super::hot::HotEntities::new(monotonic_now())),
        });
        post.begin(&inner);
        let router = Router { inner };
        if router.inner.groups.contains_key(&GroupId::META) {
            machine.keep_lease(&router, router.inner.founded.nodes.len() <= 1).await;
        }
        sweeper::start(&router.inner, idle_config.sweep_interval);
        Ok(router)
    }
}

impl Router {
    /// For tasks that must not keep it alive.
    pub(crate) fn downgrade(&self) -> Watched {
        Watched(Arc::downgrade(&self.inner))
    }
}

/// A router that may be gone.
pub(crate) struct Watched(Weak<Inner>);

impl Watched {
    pub(crate) fn upgrade(&self) -> Option<Router> {
        self.0.upgrade().map(|inner| Router { inner })
    }
}

/// What all shards of a node have.
struct Common {
    clock: Arc<Clock>,
    env: Arc<dyn Env>,
    key: [u8; 32],
    public_url: Arc<str>,
    idle: Duration,
    carrier: Arc<Post>,
    groups: u16,
}

async fn seat(
    service: Arc<Service>,
    groups: &BTreeMap<GroupId, GroupEntry>,
    common: &Common,
    root: &ActorRef<StartService>,
) -> Result<ServiceEntry, StartError> {
    let mut shards = BTreeMap::new();
    for (group, GroupEntry { handle, rows }) in groups.iter().filter(|(group, _)| **group != GroupId::META) {
        // Where there is a replica here; one that comes later is read when a shard opens its view.
        match rows.get().map(|store| cluster::node::mark(&store, service.name())) {
            // It left its group since this node opened it.
            None | Some(Ok(None) | Err(storage::replica::Error::Gone(_))) => {}
            Some(Ok(Some(mark))) => common.clock.not_before(wire::Rfc3339(mark.now_ns)),
            Some(Err(error)) => return Err(error.into()),
        }
        let seat = ActorConfig {
            service: service.clone(),
            group: handle.clone(),
            rows: rows.clone(),
            mailbox: Arc::new(Mailbox::default()),
            clock: common.clock.clone(),
            env: common.env.clone(),
            carrier: common.carrier.clone(),
            groups: common.groups,
            key: common.key,
            public_url: common.public_url.clone(),
            idle: common.idle,
        };
        shards.insert(*group, seat);
    }
    let mailboxes = shards.iter().map(|(group, seat)| (*group, seat.mailbox.clone())).collect();
    let (started, supervisor) = oneshot::channel();
    root.cast(StartService { configs: shards, started }).map_err(|e| StartError::actors(&e))?;
    let supervisor = supervisor.await.map_err(|e| StartError::actors(&e))?;
    let schemas = service.endpoints().map(|endpoint| (endpoint.name, OnceLock::new())).collect();
    Ok(ServiceEntry { tables: service.tables().into(), service, schemas, supervisor, mailboxes })
}
