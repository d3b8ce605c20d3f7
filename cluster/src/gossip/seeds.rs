//! Chooses the addresses to contact beside those that chitchat contacts itself: the seeds and the dead nodes.
//!
//! chitchat resolves only the names that it was given at the start, and forgets dead nodes for good. This module
//! fetches and resolves the list of seeds repeatedly, so the list can come from the node registry and a name that moves
//! is found at its new address. A name keeps its old addresses until it resolves to new ones, so an outage of the name
//! server disconnects no node.

use super::counters::Stats;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{MissedTickBehavior, interval, timeout};

/// Returns the host:port of possible peers. The gossip thread calls it every few seconds, so it must not block.
pub type Seeds = Arc<dyn Fn() -> Vec<String> + Send + Sync>;

/// The timeout for resolving one name.
const LOOKUP: Duration = Duration::from_secs(4);

/// The number of addresses contacted per round while no other node is alive.
const CONTACTS_WHEN_ALONE: usize = 3;

/// The addresses of each seed, as they were last found.
#[derive(Debug, Default)]
pub struct SeedAddresses(BTreeMap<String, BTreeSet<SocketAddr>>);

impl SeedAddresses {
    /// Forgets all names that are not in `seeds`.
    pub fn keep(&mut self, seeds: &[String]) {
        self.0.retain(|name, _| seeds.contains(name));
    }

    /// Records the addresses of a name. An empty set is an error.
    pub fn found(&mut self, name: &str, addresses: BTreeSet<SocketAddr>) -> Result<(), String> {
        if addresses.is_empty() {
            return Err("it has no address".into());
        }
        self.0.insert(name.to_string(), addresses);
        Ok(())
    }

    pub fn addresses(&self) -> BTreeSet<SocketAddr> {
        self.0.values().flatten().copied().collect()
    }
}

/// Fetches and resolves the seeds periodically, for ever.
pub async fn keep_resolving(
    seeds: Seeds,
    every: Duration,
    stats: Arc<Stats>,
    found: watch::Sender<BTreeSet<SocketAddr>>,
) {
    let mut resolved = SeedAddresses::default();
    let mut again = interval(every);
    again.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        again.tick().await;
        let names = seeds();
        resolved.keep(&names);
        for name in names {
            let Err(why) = lookup(&name).await.and_then(|addresses| resolved.found(&name, addresses)) else { continue };
            stats.count().unresolved += 1;
            if stats.first(format!("seed {name}"), IpAddr::V4(Ipv4Addr::UNSPECIFIED)) {
                tracing::warn!(
                    seed = name,
                    error = why,
                    "could not resolve a seed address; will retry without logging this again"
                );
            }
        }
        let addresses = resolved.addresses();
        found.send_if_modified(|before| {
            let changed = *before != addresses;
            if changed {
                *before = addresses;
            }
            changed
        });
    }
}

async fn lookup(name: &str) -> Result<BTreeSet<SocketAddr>, String> {
    match timeout(LOOKUP, tokio::net::lookup_host(name)).await {
        Ok(Ok(addresses)) => Ok(addresses.collect()),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err(format!("no answer in {} s", LOOKUP.as_secs())),
    }
}

/// Rotates through the addresses to contact.
#[derive(Debug, Default)]
pub struct ContactRotation {
    next: usize,
    round: u64,
}

impl ContactRotation {
    /// Chooses the addresses to contact in this round: a few while no other node is alive, and otherwise one per
    /// second. Addresses of live nodes are skipped.
    pub fn round(
        &mut self,
        contacts: &BTreeSet<SocketAddr>,
        alive: &[SocketAddr],
        rounds_a_second: u64,
    ) -> Vec<SocketAddr> {
        self.round += 1;
        let absent: Vec<SocketAddr> = contacts.iter().filter(|address| !alive.contains(address)).copied().collect();
        let count = match alive.is_empty() {
            true => CONTACTS_WHEN_ALONE.min(absent.len()),
            false if self.round.is_multiple_of(rounds_a_second.max(1)) => 1.min(absent.len()),
            false => 0,
        };
        let chosen = (0..count).map(|n| absent[(self.next + n) % absent.len()]).collect();
        self.next = self.next.wrapping_add(count);
        chosen
    }
}

/// Resolves a name, preferring the address family of the socket. It blocks, so it is only used at the start.
pub fn resolve(name: &str, bound: SocketAddr) -> io::Result<SocketAddr> {
    let addresses: Vec<SocketAddr> = std::net::ToSocketAddrs::to_socket_addrs(name)?.collect();
    let of_family = addresses.iter().find(|address| address.is_ipv4() == bound.is_ipv4());
    of_family.or(addresses.first()).copied().ok_or_else(|| io::Error::other("it has no address"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(port: u16) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], port))
    }

    #[test]
    fn a_seeds_new_address_is_used_and_a_failed_lookup_keeps_the_old_one() {
        let mut resolved = SeedAddresses::default();
        resolved.found("seed:1", [address(1)].into()).unwrap();
        resolved.found("seed:1", [address(2)].into()).unwrap();
        assert_eq!(resolved.addresses(), [address(2)].into());
        assert!(resolved.found("seed:1", BTreeSet::new()).is_err());
        assert_eq!(resolved.addresses(), [address(2)].into());
        resolved.keep(&["other:1".into()]);
        assert_eq!(resolved.addresses(), BTreeSet::new());
    }

    #[test]
    fn an_isolated_node_contacts_every_address_in_turn() {
        let contacts: BTreeSet<_> = (1..=5).map(address).collect();
        let mut turns = ContactRotation::default();
        let greeted: BTreeSet<_> = (0..2).flat_map(|_| turns.round(&contacts, &[], 5)).collect();
        assert_eq!(greeted, contacts);
    }

    #[test]
    fn a_connected_node_contacts_one_address_a_second_and_skips_live_nodes() {
        let contacts: BTreeSet<_> = (1..=3).map(address).collect();
        let mut turns = ContactRotation::default();
        let greeted: Vec<_> = (0..20).flat_map(|_| turns.round(&contacts, &[address(1)], 5)).collect();
        assert_eq!(greeted.len(), 4);
        assert!(!greeted.contains(&address(1)) && greeted.contains(&address(2)) && greeted.contains(&address(3)));
    }

    #[test]
    fn no_address_is_contacted_if_none_is_known() {
        assert!(ContactRotation::default().round(&BTreeSet::new(), &[], 5).is_empty());
    }
}
