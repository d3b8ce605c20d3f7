//! Limits an installed package to the hosts that its `fetch:` grants name.

use futures::future::BoxFuture;
use sdk::Result;
use sdk::fetch::{Host, OUTBOUND_BUSY};
use std::sync::{Arc, OnceLock};

type Lookup = dyn Fn(Arc<str>, Host) -> BoxFuture<'static, Result<()>> + Send + Sync;

/// The source of the installations' grants. Get it from the node's [`Resources`](sdk::Resources) with `get_or_default`.
/// Until it is connected, no installation reaches any server.
#[derive(Default)]
pub struct Grants(OnceLock<Box<Lookup>>);

impl Grants {
    /// `lookup` takes an installation's account name and a host, and fails unless that host is granted.
    pub fn connect(&self, lookup: impl Fn(Arc<str>, Host) -> BoxFuture<'static, Result<()>> + Send + Sync + 'static) {
        self.0.get_or_init(|| Box::new(lookup));
    }

    /// Call this before resolving `host`, because a DNS query can carry data too.
    pub(crate) async fn check(&self, account: Option<&Arc<str>>, host: &Host) -> Result<()> {
        let Some(account) = account.filter(|account| wire::installation::split(account).is_some()) else {
            return Ok(());
        };
        let lookup = self.0.get().ok_or_else(|| OUTBOUND_BUSY.refuse("this node cannot check grants yet"))?;
        lookup(account.clone(), host.clone()).await
    }
}
