//! A node's cache of the accounts that call it. A *tenant* is an account that is in use on this node.
//!
//! Revocations are not pushed to nodes, so none can be missed. A node polls each tenant with linearizable reads, and
//! trusts a snapshot for one second from the moment at which it *asked* for it (P22). A node that is cut off therefore
//! stops accepting tokens by itself.

mod installations;
mod size;

pub(crate) use installations::connect_egress;
pub(super) use size::Growth;

use super::api::{Account, IssuedToken, NOT_FOUND};
use super::budgets::Quotas;
use super::private::{SnapshotRequest, SnapshotResponse};
use super::refusals::unverified;
use super::trust::{LOOKUP_TIMEOUT, TRUSTED_STALE};
use super::{ask, lock};
use actors::call::Dispatch;
use actors::fairness::{Activity, DelayedAccounts};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{timeout, timeout_at};
use wire::{Error, Rfc3339 as Time};

const READ_EVERY: Duration = Duration::from_millis(300);
/// The most concurrent lookups of accounts that are not cached yet. They are limited because unauthenticated callers
/// can cause them.
const FIRST_READS: usize = 64;

/// The state of an account at one point in time.
pub struct Snapshot {
    /// When the snapshot was requested. It includes every change that completed before then.
    pub asked: Instant,
    pub account: Account,
    pub is_preview: bool,
    now: Time,
    revision: u64,
    tokens: Arc<Tokens>,
}

#[derive(Default)]
struct Tokens {
    by_digest: BTreeMap<[u8; 32], Arc<IssuedToken>>,
    digests_by_id: BTreeMap<String, [u8; 32]>,
}

impl Snapshot {
    async fn read(tenants: &Tenants, account: &str, last: Option<&Snapshot>) -> Result<Arc<Snapshot>, Error> {
        let asked = Instant::now();
        let (inside, deadline) = (&*tenants.inside, asked + LOOKUP_TIMEOUT);
        let (account, revision) = (account.to_string(), last.map_or(0, |last| last.revision));
        let read = ask(inside, &SnapshotRequest { account, revision }, deadline).await?;
        let SnapshotResponse { account, now, revision, tokens, is_preview } = read;
        let tokens = match tokens {
            Some(all) => Arc::new(Tokens {
                digests_by_id: all.iter().map(|hashed| (hashed.token.id.clone(), hashed.digest)).collect(),
                by_digest: all.into_iter().map(|hashed| (hashed.digest, Arc::new(hashed.token))).collect(),
            }),
            None => last.map(|last| last.tokens.clone()).unwrap_or_default(),
        };
        Ok(Arc::new(Snapshot { asked, account, is_preview, now, revision, tokens }))
    }

    /// Returns the current time by the registry's clock.
    pub(super) fn now(&self) -> Time {
        self.now.plus(self.asked.elapsed())
    }

    /// Returns the digest of the token with this id.
    pub fn digest_of(&self, id: &str) -> Option<[u8; 32]> {
        self.tokens.digests_by_id.get(id).copied()
    }

    /// The token with this digest, unless it has expired by the registry's clock.
    pub fn token(&self, digest: &[u8; 32]) -> Option<&Arc<IssuedToken>> {
        self.tokens.by_digest.get(digest).filter(|token| token.expires.is_none_or(|end| self.now() < end))
    }
}

/// An account in use on this node.
pub struct Tenant {
    pub name: Arc<str>,
    pub(super) inside: Arc<dyn Dispatch>,
    /// Calls with tokens and visits to public links have separate quotas, so that visitors cannot use up the quotas of
    /// the account's tokens.
    pub own: Quotas,
    pub visitors: Quotas,
    /// Functions have separate quotas too, so that their calls do not queue behind the calls that are waiting for those
    /// functions.
    pub guests: Quotas,
    /// End users have separate quotas too, so that they cannot use up the capacity that the account's own servers need.
    pub end_users: Quotas,
    /// Whether the account may have written since its storage was last measured.
    pub(super) wrote: AtomicBool,
    writes: size::Writes,
    installed: installations::Cache,
    used: AtomicBool,
    snapshot: watch::Sender<Arc<Snapshot>>,
    hurry: Notify,
}

impl Tenant {
    /// Returns the latest snapshot, however old it is.
    pub fn latest(&self) -> Arc<Snapshot> {
        self.snapshot.borrow().clone()
    }

    /// Returns a snapshot that was no older than `age` when this was called. Fails with 503 if none arrives by
    /// `deadline`.
    pub async fn within(&self, age: Duration, deadline: Instant) -> Result<Arc<Snapshot>, Error> {
        let (now, latest) = (Instant::now(), self.latest());
        if latest.asked + age >= now {
            return Ok(latest);
        }
        // Waiting is rare. Its future is boxed, because it would otherwise enlarge the future of every call.
        Box::pin(self.wait_for_snapshot(age, now, deadline)).await
    }

    async fn wait_for_snapshot(&self, age: Duration, now: Instant, deadline: Instant) -> Result<Arc<Snapshot>, Error> {
        let will_do = |snapshot: &Arc<Snapshot>| snapshot.asked + age >= now;
        let mut copies = self.snapshot.subscribe();
        self.hurry.notify_one();
        match timeout_at(deadline.min(now + LOOKUP_TIMEOUT).into(), copies.wait_for(will_do)).await {
            Ok(Ok(snapshot)) => Ok(snapshot.clone()),
            _ => Err(unverified()),
        }
    }

    /// Polls the account. Returns after one to two minutes in which none of its tokens was used.
    async fn follow(&self, tenants: &Tenants) {
        while self.used.swap(false, Ordering::Relaxed) {
            let since = Instant::now();
            while since.elapsed() < TRUSTED_STALE {
                let _ = timeout(READ_EVERY, self.hurry.notified()).await;
                if let Ok(newer) = Snapshot::read(tenants, &self.name, Some(&self.latest())).await {
                    self.snapshot.send_replace(newer);
                }
            }
        }
    }
}

/// All accounts that are in use on this node.
pub struct Tenants {
    pub(super) inside: Arc<dyn Dispatch>,
    known: Mutex<BTreeMap<Arc<str>, Arc<Tenant>>>,
    first_reads: Semaphore,
    delayed: Arc<DelayedAccounts>,
}

impl Tenants {
    pub fn new(inside: Arc<dyn Dispatch>) -> Arc<Tenants> {
        Arc::new(Tenants {
            inside,
            known: Mutex::default(),
            first_reads: Semaphore::new(FIRST_READS),
            delayed: Arc::default(),
        })
    }

    /// Returns the tenant with this name, or `None` if there is no such account. Nothing is cached in that case.
    pub async fn find(self: &Arc<Tenants>, name: &str) -> Result<Option<Arc<Tenant>>, Error> {
        if let Some(tenant) = lock(&self.known).get(name) {
            tenant.used.store(true, Ordering::Relaxed);
            return Ok(Some(tenant.clone()));
        }
        Box::pin(self.read_first(name)).await
    }

    async fn read_first(self: &Arc<Tenants>, name: &str) -> Result<Option<Arc<Tenant>>, Error> {
        let _turn = timeout(LOOKUP_TIMEOUT, self.first_reads.acquire()).await.map_err(|_| unverified())?;
        match Snapshot::read(self, name, None).await {
            Ok(first) => Ok(Some(lock(&self.known).entry(name.into()).or_insert_with(|| self.start(first)).clone())),
            Err(error) if error.is(&NOT_FOUND) => Ok(None),
            Err(_) => Err(unverified()),
        }
    }

    fn start(self: &Arc<Tenants>, first: Arc<Snapshot>) -> Arc<Tenant> {
        let name: Arc<str> = first.account.account.as_str().into();
        let activity = Activity::new(name.clone(), self.delayed.clone());
        let tenant = Arc::new(Tenant {
            name,
            inside: self.inside.clone(),
            own: Quotas::new("own", &activity),
            visitors: Quotas::new("visitors", &activity),
            guests: Quotas::new("guests", &activity),
            end_users: Quotas::new("end_users", &activity),
            wrote: AtomicBool::new(true),
            writes: size::Writes::default(),
            installed: Default::default(),
            used: AtomicBool::new(true),
            snapshot: watch::Sender::new(first),
            hurry: Notify::new(),
        });
        tokio::spawn(self.clone().keep(tenant.clone()));
        tenant
    }

    async fn keep(self: Arc<Tenants>, tenant: Arc<Tenant>) {
        let following = async {
            loop {
                tenant.follow(&self).await;
                let mut known = lock(&self.known);
                // Only the map and this task hold the tenant, and no connection or stream can get it while the lock is
                // held.
                if Arc::strong_count(&tenant) == 2 {
                    return drop(known.remove(&tenant.name));
                }
                tenant.used.store(true, Ordering::Relaxed);
            }
        };
        tokio::select! {
            biased;
            () = following => {}
            () = size::watch(&tenant) => {}
        }
    }
}
