//! Starts the supervisors and assembles a router from its parts.

use super::entity::EntityRouter;
use super::forward::Forwarder;
use super::handlers::Handlers;
use super::relay::RouterRelay;
use super::{Parts, Router, sweeper};
use crate::actor::ActorConfig;
use crate::actor::mailbox::Mailbox;
use crate::actor::supervisor::{NodeSupervisor, StartService};
use crate::blocking::compute::ComputePool;
use crate::clock::recorded::RecordedTimes;
use crate::clock::{Clock, monotonic_now};
use crate::delivery::Delivery;
use crate::driver::ShardConfig;
use crate::format::ActiveFormat;
use crate::groups::lease::WorkerLeases;
use crate::groups::local::LocalGroups;
use crate::groups::scatter::Scatter;
use crate::groups::view::{ClusterView, GroupEntry};
use crate::holds::Holds;
use crate::node_services::{LocalNodeServices, NodeConfig};
use crate::peers::Peers;
use crate::pubsub::PubSub;
use crate::registry::{ServiceEntry, ServiceRegistry};
use crate::system::System;
use crate::system::hot::HotEntities;
use crate::trace::Tracer;
use cluster::meta::Meta;
use ractor::{Actor, ActorRef};
use sdk::public::Site;
use sdk::{NodeContext, Service};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use wire::ids::GroupId;

/// When idle shards are stopped and swept. Tests use shorter times than the default.
#[derive(Clone, Copy, Debug)]
pub struct IdleConfig {
    /// The actor of a shard with nothing to do stops after this long. The next call starts it again.
    pub idle: Duration,
    /// How often every shard is checked for expired rows and for being idle.
    pub sweep_interval: Duration,
}

impl Default for IdleConfig {
    fn default() -> IdleConfig {
        IdleConfig { idle: Duration::from_secs(60), sweep_interval: Duration::from_secs(1) }
    }
}

/// Why a node's actors did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("actors cannot be started: {0}")]
    Actors(String),
    #[error("the groups' last timestamps cannot be read: {0}")]
    Rows(#[from] storage::replica::Error),
}

impl StartError {
    fn actors(error: impl std::fmt::Display) -> StartError {
        StartError::Actors(error.to_string())
    }
}

impl Router {
    /// Starts the router and its supervisors.
    ///
    /// `groups` holds all of the cluster's groups, wherever their replicas are. `meta` may change while the router
    /// runs, except for what is fixed when a cluster is created. `key` is the cluster's key.
    pub async fn start(
        services: Vec<Service>,
        groups: BTreeMap<GroupId, GroupEntry>,
        meta: watch::Receiver<Arc<Meta>>,
        key: [u8; 32],
        peers: Arc<dyn Peers>,
        node: NodeConfig,
    ) -> Result<Router, StartError> {
        Router::start_with(services, groups, meta, key, peers, node, IdleConfig::default()).await
    }

    /// Like [`Router::start`], but with a custom [`IdleConfig`].
    pub async fn start_with(
        services: Vec<Service>,
        groups: BTreeMap<GroupId, GroupEntry>,
        meta: watch::Receiver<Arc<Meta>>,
        key: [u8; 32],
        peers: Arc<dyn Peers>,
        node: NodeConfig,
        idle_config: IdleConfig,
    ) -> Result<Router, StartError> {
        let (env, initial) = (node.env.clone(), meta.borrow().clone());
        let replicas = groups.iter().filter(|(id, _)| **id != GroupId::META).map(|(_, group)| group.rows.clone());
        let recorded = RecordedTimes::new(replicas.collect(), services.iter().map(Service::name).collect());
        let clock = Arc::new(Clock::new(env.clone(), peers.clone(), recorded));
        clock.follow_replicas()?;
        let format = ActiveFormat::new(meta.clone());
        let holds = Holds::clone(&node.resources.get_or_default::<Holds>());
        let relay = Arc::new(RouterRelay::new(&services));
        let (supervisor, _) = NodeSupervisor::spawn(None, NodeSupervisor, ()).await.map_err(StartError::actors)?;
        let mut entries = Vec::new();
        for service in services.into_iter().map(Arc::new) {
            let mut actors = BTreeMap::new();
            for (id, group) in groups.iter().filter(|(id, _)| **id != GroupId::META) {
                let mailbox = Arc::new(Mailbox::new(env.share_time()));
                let shard = ShardConfig {
                    service: service.clone(),
                    group: group.handle.clone(),
                    rows: group.rows.clone(),
                    inbox: mailbox.clone(),
                    relay: relay.clone(),
                    layout: initial.layout_of(*id),
                    can_regroup: initial.layouts.is_some(),
                    key,
                    public_url: node.public_url.clone(),
                };
                let (clock, env, idle_timeout) = (clock.clone(), env.clone(), idle_config.idle);
                let (format, holds) = (format.clone(), holds.clone());
                actors.insert(*id, ActorConfig { shard, mailbox, clock, env, format, holds, idle_timeout });
            }
            entries.push(start_service(&supervisor, service, actors).await?);
        }

        let services = Arc::new(ServiceRegistry::new(entries));
        let site = Site::new(key, node.public_url.clone());
        let tracer = Arc::new(Tracer::new(node.node, node.incarnation));
        let hot = Arc::new(HotEntities::new(monotonic_now()));
        let node_services = Arc::new(LocalNodeServices::new(node.clone(), clock.clone(), format.clone()));
        let cluster = Arc::new(ClusterView::new(node.node, groups, meta, peers, env.clone(), clock.clone()));
        let (url, resources) = (site.url().clone(), node.resources.clone());
        let local =
            Arc::new(LocalGroups::new(cluster.clone(), clock.clone(), tracer.clone(), key, url, format, resources));
        let scatter = Arc::new(Scatter { cluster: cluster.clone(), tracer });
        let parts = Arc::new(Parts {
            admission: Arc::default(),
            entities: EntityRouter::new(cluster.clone(), local.clone(), hot.clone()),
            handlers: Handlers {
                context: NodeContext::new(node_services.clone()),
                site,
                pool: env.cores().map(ComputePool::new),
            },
            forwarder: Forwarder::new(cluster.clone()),
            hosted_streams: Arc::default(),
            delivery: Arc::new(Delivery { cluster: cluster.clone(), services: services.clone() }),
            pubsub: Arc::new(PubSub::new(cluster.clone())),
            leases: Arc::new(WorkerLeases { cluster: cluster.clone(), clock }),
            system: System::new(cluster.clone(), services.clone(), local.clone(), scatter.clone(), hot),
            cluster,
            services,
            local,
            scatter,
            supervisor,
        });
        let router = Router { parts };
        relay.connect(router.downgrade());
        if router.parts.cluster.groups().contains_key(&GroupId::META) {
            node_services.maintain_lease(&router.parts.leases, initial.nodes.len() <= 1).await;
        }
        super::migrator::start(&router);
        super::auditor::start(&router);
        super::regrouper::start(&router);
        sweeper::start(&router, idle_config.sweep_interval);
        super::clock_steps::start(&router);
        super::peer_times::start(&router);
        Ok(router)
    }
}

async fn start_service(
    node_supervisor: &ActorRef<StartService>,
    service: Arc<Service>,
    configs: BTreeMap<GroupId, ActorConfig>,
) -> Result<ServiceEntry, StartError> {
    let mailboxes = configs.iter().map(|(group, config)| (*group, config.mailbox.clone())).collect();
    let (started, supervisor) = oneshot::channel();
    node_supervisor.cast(StartService { configs, started }).map_err(StartError::actors)?;
    Ok(ServiceEntry::new(service, supervisor.await.map_err(StartError::actors)?, mailboxes))
}
