//! What each node knows about its links to its peers. From format 6 on, a node sends this *report* on all of its Raft
//! connections whenever it changes. The reports are used to find relays, and to tell operators what is broken.

use super::locked;
use super::peer::{LinkStatus, Peer, Report};
use super::resolver::RESOLVER;
use super::shared::NetworkState;
use crate::routes::{self, Graph};
use std::sync::{Arc, PoisonError};
use tokio::time::{MissedTickBehavior, interval};
use wire::ids::NodeId;

/// A link counts as broken after this many checks in a row have found the peer running and not connected. A peer that
/// is starting or stopping is in that state for a moment.
const FAILED_CHECKS: u32 = 6;

impl NetworkState {
    /// Changes this node's report. It stays the same allocation unless its content changes.
    pub fn update_link(&self, peer: NodeId, change: impl FnOnce(&mut LinkStatus)) {
        let mut report = locked(&self.report);
        let mut status = report.get(&peer).cloned().unwrap_or_default();
        change(&mut status);
        if report.get(&peer) != Some(&status) {
            Arc::make_mut(&mut report).insert(peer, status);
        }
    }

    /// Returns the reports of this node and of the peers that it hears.
    pub fn reports(&self) -> Vec<(NodeId, Report)> {
        let own = (self.me.node, locked(&self.report).clone());
        let peers = self.peers.read().unwrap_or_else(PoisonError::into_inner);
        let heard = peers.values().filter(|peer| self.hears(peer));
        heard.map(|peer| (peer.node, locked(&peer.report).clone())).chain([own]).collect()
    }

    /// Returns the links that are reported to work.
    pub fn graph(&self) -> Graph {
        let mut graph = Graph::new();
        for (from, report) in self.reports() {
            let direct = report.iter().filter(|(_, link)| link.relays.as_ref().is_some_and(Vec::is_empty));
            graph.extend(direct.map(|(to, _)| (from, *to)));
        }
        graph
    }

    /// Returns the links that either of their ends reports as unreliable.
    pub fn unreliable(&self) -> Graph {
        let mut graph = Graph::new();
        for (from, report) in self.reports() {
            let links = report.iter().filter(|(_, link)| link.unreliable.is_some());
            graph.extend(links.flat_map(|(to, _)| [(from, *to), (*to, from)]));
        }
        graph
    }

    /// Whether this node has only unreliable links, while other nodes have better ones. No relay helps such a node.
    pub fn is_poorly_linked(&self) -> bool {
        let (unreliable, is_own) = (self.unreliable(), |link: &(NodeId, NodeId)| link.0 == self.me.node);
        if !unreliable.iter().any(is_own) {
            return false;
        }
        let reliable = &self.graph() - &unreliable;
        !reliable.is_empty() && !reliable.iter().any(is_own)
    }

    fn hears(&self, peer: &Peer) -> bool {
        peer.heard().is_some_and(|silent| silent < self.limits.silence)
    }
}

/// Keeps the faults of the link to one peer up to date in this node's report. It never returns.
pub async fn monitor(shared: &NetworkState, peer: &Peer) {
    let (mut ticker, mut failed) = (interval(routes::PROBE_EVERY), 0);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticker.tick().await;
        let is_running = || shared.hears(peer) || shared.graph().iter().any(|link| link.1 == peer.node);
        let fault = peer.last_error().filter(|_| is_running());
        failed = if fault.is_some() { failed + 1 } else { 0 };
        let dns_fault = (shared.address_of)(peer.node).and_then(|address| RESOLVER.fault(&address));
        if locked(&shared.report).get(&peer.node).is_some_and(|link| link.relays.is_some()) {
            locked(&peer.quality).sample();
        }
        let unreliable = locked(&peer.quality).verdict();
        shared.update_link(peer.node, |link| {
            (link.dns_fault, link.unreliable) = (dns_fault, unreliable);
            if link.relays.is_none() {
                link.fault = fault.filter(|_| failed >= FAILED_CHECKS);
            }
        });
    }
}
