//! The router's implementation of [`OutboxRelay`], through which shards send messages and launch handlers.

use super::{Router, WeakRouter};
use crate::call::{Call, Shares};
use crate::clock::monotonic_now;
use crate::delivery;
use crate::messaging::{AckCallback, Launch, MessageBatch, OutboxRelay, TimerBlockers};
use sdk::Service;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use wire::endpoint::property::Property;
use wire::frame::Trace;
use wire::ids::GroupId;
use wire::rpc::RequestId;

/// The time limit of a launched handler. It can be long, because a running job keeps renewing its lease.
const LAUNCH_TIMEOUT: Duration = Duration::from_secs(3600);
/// How many launched handlers run on a node at the same time.
const LAUNCHED_MAX: usize = 256;
/// The separate limit of each service with [`Property::LongJobs`]. The engine bounds the memory of those jobs.
const SLOW_LAUNCHED_MAX: usize = 2048;
/// How long a launch waits for a permit when the limit is reached. After that it is dropped, and its job launches it
/// again later.
const LAUNCH_WAIT: Duration = Duration::from_secs(5);

pub(super) struct RouterRelay {
    /// The router. It is set after construction, because the shards are configured before the router exists.
    router: OnceLock<WeakRouter>,
    launch_permits: Arc<Semaphore>,
    slow_permits: BTreeMap<&'static str, Arc<Semaphore>>,
    /// Commits are reported on threads outside the runtime, which need this handle to spawn tasks.
    runtime: Handle,
}

impl RouterRelay {
    pub(super) fn new(services: &[Service]) -> RouterRelay {
        let launch_permits = Arc::new(Semaphore::new(LAUNCHED_MAX));
        let slow = services.iter().filter(|service| service.properties().contains(&Property::LongJobs));
        let slow_permits = slow.map(|service| (service.name(), Arc::new(Semaphore::new(SLOW_LAUNCHED_MAX)))).collect();
        RouterRelay { router: OnceLock::new(), launch_permits, slow_permits, runtime: Handle::current() }
    }

    pub(super) fn connect(&self, router: WeakRouter) {
        self.router.get_or_init(|| router);
    }

    fn router(&self) -> Option<Router> {
        self.router.get()?.upgrade()
    }
}

impl OutboxRelay for RouterRelay {
    fn send(&self, batch: MessageBatch, failures: u32, done: AckCallback) {
        match self.router() {
            Some(router) => router.parts.delivery.send(batch, failures, done),
            None => drop(tokio::spawn(async move {
                delivery::back_off(failures).await;
                done(None);
            })),
        }
    }

    fn launch(&self, launch: Launch) {
        // Dropping a launch is safe, because the job's timer launches the handler again.
        let Some(router) = self.router().filter(|router| !router.meta().backups.paused) else { return };
        let permits = self.slow_permits.get(launch.letter.endpoint.service).unwrap_or(&self.launch_permits);
        self.runtime.spawn(run_launched(router, permits.clone(), launch));
    }

    fn timer_blockers(&self, group: GroupId) -> TimerBlockers {
        let Some(router) = self.router() else { return TimerBlockers::default() };
        let cluster = &router.parts.cluster;
        let paused = router.meta().backups.paused || router.parts.local.gates.closed_until(group).is_some();
        TimerBlockers { clock_off: cluster.check_clock().is_err(), paused, disk_full: cluster.peers.disk_full(group) }
    }
}

/// Runs a handler that a committed command requested. The handler records its own outcome.
async fn run_launched(router: Router, permits: Arc<Semaphore>, Launch { account, letter }: Launch) {
    let id = letter.endpoint.id();
    let Ok(Ok(_permit)) = tokio::time::timeout(LAUNCH_WAIT, permits.acquire()).await else {
        return tracing::debug!(endpoint = id, "dropped a launch because too many handlers are running");
    };
    let body = match sdk::runtime::Envelope::request(&letter.endpoint, &letter.body) {
        Ok(body) => body.into(),
        Err(error) => return tracing::error!(endpoint = id, %error, "cannot decode the request of a launched handler"),
    };
    let call = Call {
        account,
        endpoint: letter.endpoint,
        request_id: RequestId::None,
        deadline: monotonic_now() + LAUNCH_TIMEOUT,
        trace: Trace::default(),
        body,
        stale_ok: false,
    };
    if let Err(error) = router.dispatch(call, None, Shares::default()).await {
        tracing::debug!(endpoint = id, %error, "a launched handler failed");
    }
}
