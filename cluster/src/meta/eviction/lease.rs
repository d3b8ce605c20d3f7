//! A node's lease on its membership of the cluster (P29).
//!
//! Every node asks every other for the time once a second. An answer also promises that the asking node will not be
//! evicted for [`SILENCE`]. A node that has such promises from enough others holds its lease.

use super::Electorates;
use crate::meta::Meta;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::ids::NodeId;

/// How long a peer's answer counts towards the lease, measured from when the request was sent.
pub const LEASE: Duration = Duration::from_secs(10);
/// A node can be evicted after it has been silent for this long. It is longer than [`LEASE`] because the nodes' clocks
/// may run at different rates.
pub const SILENCE: Duration = Duration::from_secs(12);

/// The promises not to evict that this node has received from other nodes and given to them. All times are readings of
/// one monotonic clock.
pub struct NodeLease {
    /// An earlier process of this node may have given promises up to this time.
    started: Duration,
    /// For each node, the time at which this node sent the newest request that was answered.
    received: BTreeMap<NodeId, Duration>,
    /// For each node, the time at which this node last answered a request from it.
    given: BTreeMap<NodeId, Duration>,
    evicted: BTreeSet<NodeId>,
    /// When the lease expires, or `None` while this node needs no lease.
    until: Option<Duration>,
}

impl NodeLease {
    /// Returns the state of a process that has just started. `evicted` comes from its disk.
    pub fn new(evicted: BTreeSet<NodeId>, now: Duration) -> NodeLease {
        NodeLease { started: now, received: BTreeMap::new(), given: BTreeMap::new(), evicted, until: Some(now) }
    }

    /// Returns whether a request from `node` may be answered. If so, it records the time, because an answer is a
    /// promise not to evict that node for [`SILENCE`].
    pub fn admit(&mut self, node: NodeId, meta: &Meta, now: Duration) -> bool {
        let is_member = !self.evicted.contains(&node) && !meta.removed.contains(&node);
        if is_member {
            self.given.insert(node, now);
        }
        is_member
    }

    /// Records that `node` answered a request that was sent at `sent`.
    pub fn answered(&mut self, node: NodeId, sent: Duration) {
        let newest = self.received.entry(node).or_insert(sent);
        *newest = sent.max(*newest);
    }

    /// Extends the lease as far as the answers allow, and returns its end. `None` means that no lease is needed.
    pub fn renew(&mut self, meta: &Meta, me: NodeId, now: Duration) -> Option<Duration> {
        let electorates = Electorates::of(meta, &self.evicted);
        if electorates.prevails(|node| node == me) {
            self.until = None;
            return None;
        }
        let mut times: Vec<Duration> = self.received.values().copied().collect();
        times.sort_unstable();
        let enough_since = |since: &Duration| {
            electorates.prevails(|node| node == me || self.received.get(&node).is_some_and(|sent| sent >= since))
        };
        let newest = times[..times.partition_point(enough_since)].last().map(|sent| *sent + LEASE);
        // When a cluster has just grown large enough to need leases, the node gets one lease period in which to contact
        // the new nodes.
        self.until = self.until.or(Some(now + LEASE)).max(newest);
        self.until
    }

    /// Whether the node may take part in consensus.
    pub fn is_held(&self, now: Duration) -> bool {
        self.until.is_none_or(|until| now < until)
    }

    /// Returns the time since this node last answered `node`, or since this node started if it has not answered it yet.
    pub fn silence(&self, node: NodeId, now: Duration) -> Duration {
        now.saturating_sub(self.given.get(&node).copied().unwrap_or(self.started))
    }

    /// The evicted nodes, whose requests this node refuses permanently.
    pub fn evicted(&self) -> &BTreeSet<NodeId> {
        &self.evicted
    }

    /// Refuses these nodes from now on. The caller has checked that they have been silent for long enough, and has
    /// stored their eviction durably.
    pub fn evict(&mut self, nodes: &BTreeSet<NodeId>) {
        self.evicted.extend(nodes);
    }
}
