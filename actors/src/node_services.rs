//! What a node provides to endpoints that belong to no entity: the clock, randomness, its worker number and outbound
//! HTTP.

use crate::clock::{Clock, monotonic_now, unconfirmed};
use crate::env::Env;
use crate::format::ActiveFormat;
use crate::groups::lease::WorkerLeases;
use cluster::meta;
use futures::future::BoxFuture;
use rand::rngs::StdRng;
use rand::{Rng, RngCore};
use sdk::fetch::{Fetch, FetchOptions, Fetched, Streamed, Url};
use sdk::runtime::{NodeServices, Outbound, Stamps};
use sdk::{Format, Resources, Result, Stamp, Time};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::ids::{Incarnation, NodeId};

/// This node's identity and its connections to external systems.
#[derive(Clone)]
pub struct NodeConfig {
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub public_url: Arc<str>,
    pub outbound: Arc<dyn Outbound>,
    pub env: Arc<dyn Env>,
    pub resources: Resources,
}

/// The timeout of one attempt to lease a worker number, and the wait between attempts while the node has none.
const LEASE_ATTEMPT: Duration = Duration::from_secs(2);
/// For this long after start-up, no warning is logged about a missing worker number, because the cluster may still be
/// electing leaders.
const STARTUP_GRACE: Duration = Duration::from_secs(30);

pub(crate) struct LocalNodeServices {
    config: NodeConfig,
    clock: Arc<Clock>,
    format: ActiveFormat,
    random: Mutex<StdRng>,
    stamps: Stamps,
    lease: Mutex<Option<WorkerLease>>,
    started_at: Instant,
}

/// A worker number, and when its lease ends by the monotonic clock.
#[derive(Clone, Copy, Debug)]
struct WorkerLease {
    number: u16,
    until: Instant,
}

impl LocalNodeServices {
    pub(crate) fn new(config: NodeConfig, clock: Arc<Clock>, format: ActiveFormat) -> LocalNodeServices {
        let random = Mutex::new(config.env.random());
        LocalNodeServices {
            config,
            clock,
            format,
            random,
            stamps: Stamps::default(),
            lease: Mutex::default(),
            started_at: monotonic_now(),
        }
    }

    /// Leases a worker number from the meta group, and renews it for as long as the router exists.
    ///
    /// A node that is `alone` has its number when this returns. Any other node must not wait for it: its peers cannot
    /// reach it until its listeners are open, so after a power loss all nodes would wait for a leader that none of them
    /// can elect.
    pub(crate) async fn maintain_lease(self: &Arc<LocalNodeServices>, leases: &Arc<WorkerLeases>, alone: bool) {
        if alone {
            self.renew(leases).await;
        }
        let first = (!alone).then(|| (self.clone(), leases.clone()));
        let (node, leases) = (Arc::downgrade(self), Arc::downgrade(leases));
        tokio::spawn(async move {
            if let Some((node, leases)) = first {
                node.renew(&leases).await;
            }
            loop {
                let Some(has_lease) = Weak::upgrade(&node).map(|node| node.worker().is_ok()) else { return };
                let wait = if has_lease { meta::LEASE / 4 } else { LEASE_ATTEMPT };
                // tidy: sleep because a lease expires with time, and must be renewed before then
                tokio::time::sleep(wait).await;
                let Some((node, leases)) = Weak::upgrade(&node).zip(leases.upgrade()) else { return };
                node.renew(&leases).await;
            }
        });
    }

    async fn renew(&self, leases: &WorkerLeases) {
        let requested_at = monotonic_now();
        match leases.acquire(self.config.incarnation, requested_at + LEASE_ATTEMPT).await {
            Ok(number) => *lock(&self.lease) = Some(WorkerLease { number, until: requested_at + meta::LEASE }),
            // An earlier lease stays valid until it expires.
            Err(error) if lock(&self.lease).is_some() => tracing::warn!(%error, "cannot renew the worker number lease"),
            Err(error) if requested_at - self.started_at < STARTUP_GRACE => {
                tracing::debug!(%error, "no worker number yet");
            }
            Err(error) => tracing::warn!(%error, "cannot lease a worker number"),
        }
    }
}

impl NodeServices for LocalNodeServices {
    fn now(&self) -> Time {
        self.clock.now()
    }

    fn fill(&self, out: &mut [u8]) {
        lock(&self.random).fill_bytes(out);
    }

    fn node(&self) -> u64 {
        self.config.node.0
    }

    fn public_url(&self) -> &str {
        &self.config.public_url
    }

    fn active_format(&self) -> Format {
        self.format.get()
    }

    fn worker(&self) -> Result<u16> {
        match *lock(&self.lease) {
            Some(WorkerLease { number, until }) if monotonic_now() < until => Ok(number),
            _ => Err(reasons::NO_LEADER.refuse("this node has no worker number just now").retry_after_ms(1000)),
        }
    }

    fn stamp(&self, counter: &'static str, unit: Duration, per_unit: u64) -> Result<Stamp> {
        // Refuse until the peers have confirmed this node's clock. Timestamps only increase, so one from a clock that
        // is a day ahead would block all later ones for a day.
        let now = self.clock.now_after(wire::Rfc3339(0)).ok_or_else(unconfirmed)?;
        self.stamps.next(counter, unit, per_unit, now, || lock(&self.random).random())
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        // tidy: sleep because this implements `cx.sleep` for services
        Box::pin(tokio::time::sleep(time))
    }

    fn fetch(&self, fetch: Fetch, url: Url) -> BoxFuture<'static, Result<Fetched>> {
        self.config.outbound.fetch(fetch, url)
    }

    fn open(&self, fetch: Fetch, url: Url, options: FetchOptions) -> BoxFuture<'static, Result<Streamed>> {
        self.config.outbound.open(fetch, url, options)
    }

    fn resources(&self) -> Resources {
        self.config.resources.clone()
    }

    fn node_count(&self) -> usize {
        self.format.node_count()
    }
}

fn lock<T>(of: &Mutex<T>) -> MutexGuard<'_, T> {
    of.lock().unwrap_or_else(PoisonError::into_inner)
}
