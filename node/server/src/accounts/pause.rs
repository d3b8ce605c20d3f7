//! Decides which timers and jobs of an account wait, because it is suspended or over a storage quota. Those of
//! an installation wait with its host's, and while it is removed.
//!
//! A shard asks when a timer is due. The answer comes from a cache, which reads an account only when it is asked for.

use super::api::{Account, NOT_FOUND, Quota, ReadRequest};
use super::installations::{self, Installed};
use super::tenant::Tenants;
use super::trust::{LOOKUP_TIMEOUT, TRUSTED, TRUSTED_STALE};
use super::{SYSTEM, ask, ask_as, lock, storage};
use actors::call::Dispatch;
use actors::holds::{Hold, Holds};
use sdk::{Resources, Service};
use service_url::PauseRequest;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use wire::endpoint::property::Property;
use wire::error::reasons::{NO_SUCH_ENDPOINT, NO_SUCH_SERVICE};
use wire::rpc::RequestId;
use wire::{Error, Outcome, installation};

/// The shortest time between two reads of an account.
const READ_EVERY: Duration = Duration::from_millis(400);
/// How long timers wait for a read before the last known state applies. Timers must go on firing while the group that
/// stores the account is unavailable.
const READ_WAIT: Duration = Duration::from_millis(250);
/// The most concurrent reads.
const READS_MAX: usize = 64;
/// How often a full account is measured. Its rows may expire, while it makes no write that would cause a measurement.
const MEASURE_EVERY: Duration = Duration::from_secs(10);

/// What decides the holds of an account.
#[derive(Default)]
struct State {
    is_suspended: bool,
    /// The services of the storage quotas that are reached. The empty name stands for all services together.
    full: Vec<String>,
    is_installation: bool,
    /// The installation, if its host lists it.
    installed: Option<Arc<Installed>>,
}

impl State {
    async fn read(tenants: &Arc<Tenants>, name: &str) -> Result<State, Error> {
        let Some((host, id)) = installation::split(name) else { return State::of_account(tenants, name).await };
        // The state is cached itself, so reading a cached copy would double its age.
        let installed = match tenants.find(host).await? {
            Some(tenant) => tenant.installations(Duration::ZERO).await?.with_id(id).cloned(),
            None => None,
        };
        Ok(State { installed, ..State::of_account(tenants, host).await? })
    }

    async fn of_account(tenants: &Tenants, name: &str) -> Result<State, Error> {
        let (inside, deadline) = (&*tenants.inside, Instant::now() + LOOKUP_TIMEOUT);
        let account = match ask(inside, &ReadRequest { account: name.into() }, deadline).await {
            // A program may assemble a node without the `account` service.
            Err(error) if error.is(&NOT_FOUND) || error.is(&NO_SUCH_ENDPOINT) => return Ok(State::default()),
            account => account?,
        };
        let full = account.quotas.iter().filter(|quota| storage::is_full(&account, quota));
        let full = full.map(|quota| quota.service.clone()).collect();
        Ok(State { is_suspended: account.suspended, full, ..State::default() })
    }

    fn hold(&self, service: &str, properties: &[Property]) -> Hold {
        let is_blocked = self.full.iter().any(|quota| storage::limits(quota, service, properties.iter().copied()));
        let own = if self.is_installation {
            installations::hold(self.installed.as_deref(), properties)
        } else {
            Hold::Nothing
        };
        if own == Hold::All {
            Hold::All
        } else if self.is_suspended || (is_blocked && properties.contains(&Property::HostsCode)) {
            // The timers that free space also turn expiring events into dead letters.
            Hold::AllButFreeing
        } else if !self.full.is_empty() {
            Hold::RefusedJobs
        } else {
            own
        }
    }
}

/// Returns the quotas for a step that may finish. Every storage quota is lifted, because each one keeps further steps
/// with `once` from starting.
pub(super) fn for_finishing_step(account: &Account) -> Account {
    let lift = |quota: &Quota| Quota { bytes: 0, ..quota.clone() };
    Account { quotas: account.quotas.iter().map(lift).collect(), ..account.clone() }
}

/// Stops the account's short links if it is suspended, and otherwise resumes them.
pub(super) async fn update_links(
    inside: &dyn Dispatch,
    account: &str,
    is_deleted: bool,
    deadline: Instant,
) -> Result<(), Error> {
    let update = async {
        let is_paused = !is_deleted && ask(inside, &ReadRequest { account: account.into() }, deadline).await?.suspended;
        ask_as(inside, account.into(), RequestId::None, &PauseRequest::default().is_paused(is_paused), deadline).await
    };
    match update.await {
        // A binary need not have `url`. If it has, this command runs whichever services the nodes are told to run.
        Err(error) if !(error.is(&NO_SUCH_SERVICE) || error.is(&NO_SUCH_ENDPOINT)) => {
            let detail =
                format!("the account is changed, but its short links may not be ({}): try again", error.detail);
            Err(Error { detail, outcome: Outcome::Unknown, ..error })
        }
        _ => Ok(()),
    }
}

#[derive(Default)]
struct Cached {
    state: State,
    /// When `state` was read, unless no read has succeeded yet.
    read_at: Option<Instant>,
    /// When the latest read began.
    asked_at: Option<Instant>,
    is_reading: bool,
    /// Since when timers have been waiting for a newer state.
    waiting_since: Option<Instant>,
    measured_at: Option<Instant>,
}

impl Cached {
    fn hold(&mut self, service: &str, properties: &[Property], now: Instant) -> Hold {
        let wait = if self.read_at.is_some() { READ_WAIT } else { LOOKUP_TIMEOUT };
        let is_stale = is_older(self.read_at, TRUSTED, now);
        if is_stale && now < *self.waiting_since.get_or_insert(now) + wait {
            return Hold::Undecided;
        }
        // An installation may have been removed, and its code can make no call until that is known.
        if is_stale && self.state.is_installation { Hold::All } else { self.state.hold(service, properties) }
    }
}

fn is_older(time: Option<Instant>, age: Duration, now: Instant) -> bool {
    time.is_none_or(|time| time + age <= now)
}

#[derive(Default)]
struct Cache {
    accounts: BTreeMap<String, Cached>,
    pruned_at: Option<Instant>,
}

/// This node's knowledge of the accounts that have due timers.
pub(crate) struct Pauses {
    /// The reference is weak to avoid a cycle: the tenants hold the router, which holds this value.
    tenants: OnceLock<Weak<Tenants>>,
    /// The properties of each service.
    properties: BTreeMap<&'static str, &'static [Property]>,
    cache: Mutex<Cache>,
    reads: Semaphore,
    runtime: Handle,
}

impl Pauses {
    /// Adds the source of holds to the resources of a router that has not started yet. The accounts' timers then wait
    /// for [`Pauses::connect`].
    pub(crate) fn install(resources: &Resources, services: &[Service]) -> Arc<Pauses> {
        let properties = services.iter().map(|service| (service.name(), service.properties())).collect();
        let (reads, runtime) = (Semaphore::new(READS_MAX), Handle::current());
        let pauses = Arc::new(Pauses { tenants: OnceLock::new(), properties, cache: Mutex::default(), reads, runtime });
        let shared = pauses.clone();
        resources.insert(Arc::new(Holds::new(move |account, service| shared.hold(account, service))));
        pauses
    }

    /// Reads accounts through `tenants`, which the caller must keep alive.
    pub(crate) fn connect(&self, tenants: &Arc<Tenants>) {
        self.tenants.get_or_init(|| Arc::downgrade(tenants));
    }

    fn hold(self: &Arc<Pauses>, account: &str, service: &str) -> Hold {
        if account == SYSTEM {
            return Hold::Nothing;
        }
        let Some(tenants) = self.tenants.get().and_then(Weak::upgrade) else { return Hold::Undecided };
        let (now, mut cache) = (Instant::now(), lock(&self.cache));
        if is_older(cache.pruned_at, TRUSTED_STALE, now) {
            cache.accounts.retain(|name, cached| name == account || !is_older(cached.asked_at, TRUSTED_STALE, now));
            cache.pruned_at = Some(now);
        }
        let cached = cache.accounts.entry(account.into()).or_default();
        // This must be known before the first read has succeeded.
        cached.state.is_installation = installation::split(account).is_some();
        if !cached.is_reading && is_older(cached.asked_at, READ_EVERY, now) {
            (cached.is_reading, cached.asked_at) = (true, Some(now));
            self.runtime.spawn(self.clone().refresh(tenants.clone(), account.into()));
        }
        if !cached.state.full.is_empty() && is_older(cached.measured_at, MEASURE_EVERY, now) {
            cached.measured_at = Some(now);
            self.runtime.spawn(request_measurement(tenants, account.into()));
        }
        cached.hold(service, self.properties.get(service).copied().unwrap_or_default(), now)
    }

    async fn refresh(self: Arc<Pauses>, tenants: Arc<Tenants>, account: String) {
        let _permit = self.reads.acquire().await;
        let asked = Instant::now();
        let read = State::read(&tenants, &account).await;
        let mut cache = lock(&self.cache);
        let cached = cache.accounts.entry(account).or_default();
        cached.is_reading = false;
        match read {
            Ok(state) => (cached.state, cached.read_at, cached.waiting_since) = (state, Some(asked), None),
            Err(error) => tracing::debug!(%error, "cannot read whether an account's timers must wait"),
        }
    }
}

async fn request_measurement(tenants: Arc<Tenants>, account: String) {
    if let Ok(Some(tenant)) = tenants.find(installation::host(&account)).await {
        tenant.wrote.store(true, Ordering::Relaxed);
    }
}
