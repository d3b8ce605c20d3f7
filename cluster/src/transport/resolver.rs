//! Resolves the names of nodes, and remembers their last good addresses for when DNS is slow or fails. An outdated
//! address does no harm, because the handshake rejects any node but the wanted one.

use super::locked;
use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Arc, LazyLock, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::time::timeout_at;

/// The last good addresses are used once a lookup has run for this long.
const FRESH_WITHIN: Duration = Duration::from_millis(100);
/// A dial waits this long for a name that has no known address. A lookup that takes longer is reported as a fault.
const SLOW: Duration = Duration::from_millis(2500);
/// A name is looked up this often even without a dial, so that a fault is reported before it matters.
const CHECK_EVERY: Duration = Duration::from_secs(10);

/// The process has one resolver, so that repeated one-shot calls also get the result of a slow lookup.
pub static RESOLVER: LazyLock<Resolver> =
    LazyLock::new(|| Resolver::new(SLOW, Arc::new(|name| Ok(name.to_socket_addrs()?.collect()))));

/// Looks up a `host:port`. It may block.
type Lookup = Arc<dyn Fn(&str) -> io::Result<Vec<SocketAddr>> + Send + Sync>;

pub struct Resolver {
    slow: Duration,
    lookup: Lookup,
    names: Mutex<BTreeMap<String, watch::Sender<Name>>>,
}

#[derive(Default)]
struct Name {
    addresses: Vec<SocketAddr>,
    /// When the running lookup began. A name has at most one at a time.
    running_since: Option<Instant>,
    ended: Option<Instant>,
    /// What was wrong with the last lookup that ended.
    fault: Option<String>,
}

impl Resolver {
    fn new(slow: Duration, lookup: Lookup) -> Resolver {
        Resolver { slow, lookup, names: Mutex::default() }
    }

    /// Returns at least one address for a `host:port`.
    pub async fn resolve(&self, name: &str) -> Result<Vec<SocketAddr>, String> {
        if let Ok(address) = name.parse() {
            return Ok(vec![address]);
        }
        let entry = locked(&self.names).entry(name.into()).or_default().clone();
        let since = self.refresh(name, &entry);
        let until = if entry.borrow().addresses.is_empty() { Instant::now() + self.slow } else { since + FRESH_WITHIN };
        let _ = timeout_at(until.into(), entry.subscribe().wait_for(|name| name.running_since != Some(since))).await;
        let known = entry.borrow();
        match known.addresses.is_empty() {
            true => Err(known.fault.clone().unwrap_or_else(|| too_slow(name, self.slow))),
            false => Ok(known.addresses.clone()),
        }
    }

    /// Returns what is wrong with the lookups of a name. It also starts another lookup if the last one had a
    /// fault or is old.
    pub fn fault(&self, name: &str) -> Option<String> {
        let entry = locked(&self.names).get(name)?.clone();
        let is_late = entry.borrow().running_since.is_some_and(|since| since.elapsed() >= self.slow);
        let fault = entry.borrow().fault.clone().or_else(|| is_late.then(|| too_slow(name, self.slow)));
        let is_old = entry.borrow().ended.is_some_and(|ended| ended.elapsed() >= CHECK_EVERY);
        if fault.is_some() || is_old {
            self.refresh(name, &entry);
        }
        fault
    }

    /// Starts a lookup unless one is running, and returns when it began.
    fn refresh(&self, name: &str, entry: &watch::Sender<Name>) -> Instant {
        let (mut since, mut is_running) = (Instant::now(), false);
        entry.send_modify(|known| {
            is_running = known.running_since.is_some();
            since = *known.running_since.get_or_insert(since);
        });
        if is_running {
            return since;
        }
        let (lookup, slow, host, result) = (self.lookup.clone(), self.slow, name.to_string(), entry.clone());
        // A runtime's blocking task would delay that runtime's shutdown.
        let thread = std::thread::Builder::new().name("dns".into()).spawn(move || {
            let found = lookup(&host);
            result.send_modify(|known| known.finish(&host, found, slow));
        });
        if let Err(error) = thread {
            entry.send_modify(|known| known.finish(name, Err(error), slow));
        }
        since
    }
}

impl Name {
    fn finish(&mut self, name: &str, found: io::Result<Vec<SocketAddr>>, slow: Duration) {
        let is_late = self.running_since.take().is_some_and(|since| since.elapsed() >= slow);
        self.ended = Some(Instant::now());
        self.fault = match found {
            Ok(addresses) if addresses.is_empty() => Some(format!("DNS has no address for {name}")),
            Ok(addresses) => {
                self.addresses = addresses;
                is_late.then(|| too_slow(name, slow))
            }
            Err(error) => Some(format!("the DNS lookup of {name} failed: {error}")),
        };
    }
}

fn too_slow(name: &str, slow: Duration) -> String {
    format!("the DNS lookup of {name} takes more than {slow:?}")
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: &str = "node:7070";

    #[tokio::test]
    async fn the_last_good_address_is_used_while_lookups_hang_or_fail() {
        let (answers, asked) = crossbeam_channel::unbounded();
        let lookup: Lookup = Arc::new(move |_| asked.recv().map_err(io::Error::other)?);
        let resolver = Resolver::new(Duration::from_millis(20), lookup);
        let address = |port| vec![SocketAddr::from(([127, 0, 0, 1], port))];
        let answer = async |found: io::Result<Vec<SocketAddr>>| {
            answers.send(found).unwrap();
            let mut entry = locked(&resolver.names)[NAME].subscribe();
            entry.wait_for(|name| name.running_since.is_none()).await.unwrap();
        };
        let slow = "the DNS lookup of node:7070 takes more than 20ms";
        assert_eq!(resolver.resolve(NAME).await.unwrap_err(), slow);
        answer(Ok(address(1))).await;
        assert_eq!(resolver.resolve(NAME).await, Ok(address(1)));
        assert_eq!(resolver.fault(NAME).unwrap(), slow);
        answer(Err(io::Error::other("no server"))).await;
        assert_eq!(resolver.resolve(NAME).await, Ok(address(1)));
        assert_eq!(resolver.fault(NAME).unwrap(), "the DNS lookup of node:7070 failed: no server");
        answer(Ok(address(2))).await;
        assert_eq!(resolver.resolve(NAME).await, Ok(address(2)));
    }
}
