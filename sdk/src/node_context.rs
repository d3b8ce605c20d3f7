//! [`NodeContext`], which gives endpoints without an entity the clock, randomness and identity of their node.

use crate::fetch::{Fetch, FetchOptions, Fetched, Streamed, Url};
use crate::{Format, Resources, Result, Time};
use futures::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;

/// The runtime's side of [`NodeContext`].
pub trait NodeServices: Send + Sync {
    /// See [`NodeContext::now`].
    fn now(&self) -> Time;
    /// Fills `out` with cryptographically secure random bytes.
    fn fill(&self, out: &mut [u8]);
    /// See [`NodeContext::node`].
    fn node(&self) -> u64;
    /// See [`NodeContext::public_url`].
    fn public_url(&self) -> &str;
    /// See [`NodeContext::worker`].
    fn worker(&self) -> Result<u16>;
    /// See [`NodeContext::stamp`].
    fn stamp(&self, counter: &'static str, unit: Duration, per_unit: u64) -> Result<Stamp>;
    /// See [`Cx::sleep`](crate::Cx::sleep).
    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()>;
    /// See [`crate::fetch::Outbound`].
    fn fetch(&self, fetch: Fetch, url: Url) -> BoxFuture<'static, Result<Fetched>>;
    /// Returns the cluster's active format, as far as this node knows.
    fn active_format(&self) -> Format {
        wire::Formats::KNOWN.newest
    }
    /// See [`crate::fetch::Outbound::open`].
    fn open(&self, fetch: Fetch, url: Url, _options: FetchOptions) -> BoxFuture<'static, Result<Streamed>> {
        crate::fetch::read_first(fetch.max_body, self.fetch(fetch, url))
    }
    /// See [`NodeContext::resources`].
    fn resources(&self) -> Resources {
        Resources::default()
    }
    /// Returns the number of nodes in the cluster, which share the rate limits of providers.
    fn node_count(&self) -> usize {
        1
    }
}

/// The node that runs a `Local`, `Handler` or `Stream` endpoint. Commands get the time and randomness from
/// [`crate::Tx`].
#[derive(Clone)]
pub struct NodeContext {
    services: Arc<dyn NodeServices>,
}

/// A timestamp and sequence number that are unique for one counter on one node. See [`NodeContext::stamp`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamp {
    /// The time since 1970, counted in the `unit` that was passed to [`NodeContext::stamp`].
    pub at: u64,
    /// The sequence number among the stamps with the same `at`, starting at 0.
    pub n: u64,
    /// A random number that is drawn once for each value of `at`.
    pub random: u128,
}

impl NodeContext {
    #[doc(hidden)]
    pub fn new(services: Arc<dyn NodeServices>) -> NodeContext {
        NodeContext { services }
    }

    pub(crate) fn services(&self) -> &dyn NodeServices {
        &*self.services
    }

    /// Returns whether `format` is active. See [`Read::is_active`](crate::Read::is_active).
    pub fn is_active(&self, format: Format) -> bool {
        self.services.active_format() >= format
    }

    /// Returns the objects that this node shares between all calls.
    pub fn resources(&self) -> Resources {
        self.services.resources()
    }

    /// Returns the node's object of this type, if it has one. See [`Resources`].
    pub fn resource<T: Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        self.resources().get()
    }

    /// Returns the time on the node's clock, which never goes back.
    pub fn now(&self) -> Time {
        self.services.now()
    }

    /// Fills `out` with cryptographically secure random bytes.
    pub fn fill(&self, out: &mut [u8]) {
        self.services.fill(out);
    }

    /// Returns `N` cryptographically secure random bytes.
    pub fn random<const N: usize>(&self) -> [u8; N] {
        let mut bytes = [0; N];
        self.fill(&mut bytes);
        bytes
    }

    /// Returns a uniformly distributed number in `0..bound`. It uses rejection sampling to avoid modulo bias.
    pub fn below(&self, bound: u64) -> u64 {
        assert!(bound > 0, "the bound must be greater than 0");
        // Only numbers below the largest multiple of `bound` that fits in 64 bits are used. A larger one is drawn
        // again.
        let fair = u64::MAX - (u64::MAX % bound + 1) % bound;
        loop {
            let drawn = u64::from_le_bytes(self.random());
            if drawn <= fair {
                return drawn % bound;
            }
        }
    }

    /// Returns the node's id, which no other node of the cluster ever has.
    pub fn node(&self) -> u64 {
        self.services.node()
    }

    /// Returns the cluster's public URL without a trailing slash, such as `https://example.com`.
    pub fn public_url(&self) -> &str {
        self.services.public_url()
    }

    /// Returns a number from 0 to 1,023 that no other running node has. It is leased from the meta group and reused
    /// only long after the lease has ended. The call fails with 503 while the lease cannot be renewed.
    pub fn worker(&self) -> Result<u16> {
        self.services.worker()
    }

    /// Returns a stamp that is later than all earlier ones of `counter` on this node. Time is counted in ticks of
    /// length `unit`, and at most `per_unit` stamps share a tick. Further stamps use the next tick, up to 50 ms ahead
    /// of the clock. Beyond that the call fails with 503.
    pub fn stamp(&self, counter: &'static str, unit: Duration, per_unit: u64) -> Result<Stamp> {
        self.services.stamp(counter, unit, per_unit)
    }
}

impl crate::Cx {
    /// Waits for `time`. The call's deadline still applies.
    pub async fn sleep(&self, time: Duration) {
        self.node_context().services.sleep(time).await;
    }
}
