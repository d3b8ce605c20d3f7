//! What a node knows about faults of the network between nodes.

use cluster::gossip::{Gossip, Liveness};
use cluster::meta::Meta;
use cluster::meta::eviction::names;
use cluster::transport::{LinkStatus, Network};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::ids::NodeId;

/// A connection shows that a node is running if something arrived on it within this time.
const HEARD_WITHIN: Duration = Duration::from_secs(1);
/// If a node has been silent for this long and gossip still hears it, the network is at fault.
const UNREACHABLE_AFTER: Duration = Duration::from_secs(8);

/// The faults that this node and the nodes that it hears have found.
#[derive(Default)]
pub struct NetworkHealth {
    /// The nodes that some node hears, through a connection or through gossip.
    pub running: BTreeSet<NodeId>,
    /// The running nodes to which no node has been able to connect for some time.
    pub unreachable: BTreeSet<NodeId>,
    /// Describes each broken or unreliable link, by the node that dials and the node that accepts.
    pub broken_links: BTreeMap<(NodeId, NodeId), String>,
    /// For each node whose lookups fail or are slow, what is wrong with them.
    pub dns_faults: BTreeMap<NodeId, Vec<String>>,
    /// Why this node's last attempt to connect to a node failed.
    pub dial_errors: BTreeMap<NodeId, String>,
}

impl NetworkHealth {
    pub fn of(me: NodeId, meta: &Meta, network: &Network, gossip: Option<&Gossip>) -> NetworkHealth {
        let mut health = NetworkHealth { running: BTreeSet::from([me]), ..NetworkHealth::default() };
        let gossiping = gossip.into_iter().flat_map(Gossip::seen).filter(|seen| seen.health == Liveness::Alive);
        health.running.extend(gossiping.map(|seen| seen.member.node));
        let errors = network.states().into_iter().filter_map(|peer| Some((peer.node, peer.last_error?)));
        health.dial_errors.extend(errors);
        let mut connected = BTreeSet::new();
        for ((from, to), mut link) in network.links() {
            let is_current = network.heard(from).is_none_or(|silent| silent < HEARD_WITHIN);
            if !is_current || meta.node(from).is_none() || meta.node(to).is_none() {
                continue;
            }
            let is_silent = from == me && network.heard(to).is_some_and(|silent| silent > UNREACHABLE_AFTER);
            if is_silent && health.running.contains(&to) {
                link.fault = health.dial_errors.get(&to).cloned();
            }
            connected.extend(link.relays.is_some().then_some(to));
            health.add(from, to, link);
        }
        health.unreachable =
            health.broken_links.keys().map(|link| link.1).filter(|to| !connected.contains(to)).collect();
        health
    }

    fn add(&mut self, from: NodeId, to: NodeId, link: LinkStatus) {
        self.running.insert(from);
        self.running.extend((link.relays.is_some() || link.fault.is_some()).then_some(to));
        if let Some(why) = link.dns_fault {
            self.dns_faults.entry(from).or_default().push(why);
        }
        let unreliable = link.unreliable.filter(|_| link.relays.is_some());
        let state = if link.fault.is_some() { "broken" } else { "unreliable" };
        let causes: Vec<String> = unreliable.into_iter().chain(link.fault).collect();
        if causes.is_empty() {
            return;
        }
        let effect = match link.relays.as_deref() {
            Some([]) => String::new(),
            Some(relays) => format!(", so its traffic goes through {}", names(relays, " and ")),
            None => format!(", although {to} is running"),
        };
        let what = format!("the link from {from} to {to} is {state}{effect}: {}", causes.join("; "));
        self.broken_links.insert((from, to), what);
    }
}
