//! A node's copy of an account's installations.
//!
//! Like the tokens, it is trusted for one second from the moment at which it was asked for (P22). It is read only on
//! demand, so an account without packages pays nothing.

use super::{Tenant, Tenants};
use crate::accounts::installations::{Installations, Installed};
use crate::accounts::lock;
use crate::accounts::refusals::unverified;
use crate::accounts::trust::{LOOKUP_TIMEOUT, TRUSTED};
use guest::gateway::NOT_GRANTED;
use sdk::fetch::OUTBOUND_BUSY;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use wire::Error;

#[derive(Default)]
pub(super) struct Cache {
    /// When the copy was asked for, and the copy.
    latest: Mutex<(Option<Instant>, Arc<Installations>)>,
    /// Lets concurrent callers share one read.
    reading: tokio::sync::Mutex<()>,
}

impl Cache {
    fn within(&self, age: Duration, now: Instant) -> Option<Arc<Installations>> {
        let latest = lock(&self.latest);
        (latest.0? + age >= now).then(|| latest.1.clone())
    }
}

impl Tenant {
    /// Returns a copy that was no older than `age` when this was called.
    pub(crate) async fn installations(&self, age: Duration) -> Result<Arc<Installations>, Error> {
        let now = Instant::now();
        match self.installed.within(age, now) {
            Some(all) => Ok(all),
            None => Box::pin(self.read_installations(age, now)).await,
        }
    }

    async fn read_installations(&self, age: Duration, now: Instant) -> Result<Arc<Installations>, Error> {
        let (cache, deadline) = (&self.installed, now + LOOKUP_TIMEOUT);
        let _turn = tokio::time::timeout_at(deadline.into(), cache.reading.lock()).await.map_err(|_| unverified())?;
        if let Some(all) = cache.within(age, now) {
            return Ok(all);
        }
        let (asked, last) = (Instant::now(), lock(&cache.latest).1.clone());
        let changed = last.read_if_changed(&*self.inside, &self.name, deadline).await.map_err(|_| unverified())?;
        let all = changed.map_or(last, Arc::new);
        *lock(&cache.latest) = (Some(asked), all.clone());
        Ok(all)
    }

    /// Finds an installation by its id. It may have just been created through another node.
    pub(crate) async fn installation(&self, id: &str) -> Result<Option<Arc<Installed>>, Error> {
        if let Some(installed) = self.installations(TRUSTED).await?.with_id(id) {
            return Ok(Some(installed.clone()));
        }
        Ok(self.installations(Duration::ZERO).await?.with_id(id).cloned())
    }
}

impl Tenants {
    /// Finds the installation whose rows are stored under `account`.
    pub(crate) async fn installation(self: &Arc<Tenants>, account: &str) -> Result<Option<Arc<Installed>>, Error> {
        let Some((host, id)) = wire::installation::split(account) else { return Ok(None) };
        let Some(tenant) = self.find(host).await? else { return Ok(None) };
        tenant.installation(id).await
    }
}

/// Lets the node's outbound client read grants through `tenants`, which the caller must keep alive.
pub(crate) fn connect_egress(resources: &sdk::Resources, tenants: &Arc<Tenants>) {
    let tenants = Arc::downgrade(tenants);
    resources.get_or_default::<node_egress::Grants>().connect(move |account, host| {
        let tenants = tenants.upgrade();
        Box::pin(async move {
            // With this reason, the attempt does not count as a failure of the other server.
            let unknown = || OUTBOUND_BUSY.refuse("this node cannot check the package's grants just now");
            let installed = tenants.ok_or_else(unknown)?.installation(&account).await.map_err(|_| unknown())?;
            installed.ok_or_else(|| NOT_GRANTED.refuse("the package has been erased"))?.check_fetch(&host)
        })
    });
}
