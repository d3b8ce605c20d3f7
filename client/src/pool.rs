//! The client's default connection, and the addresses of the nodes that it can connect to.
//!
//! All calls share the connection. It is opened on demand and reopened after it breaks.

use crate::Error;
use crate::budget;
use crate::link::{self, Link, is_loopback};
use crate::tls::Tls;
use std::sync::{Arc, OnceLock, PoisonError, RwLock};
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until, timeout_at};
use wire::Outcome;
use wire::ids::ClusterId;
use wire::rpc::Hello;

/// How long the first connection may take.
const FIRST_TIMEOUT: Duration = Duration::from_secs(5);

/// The longest delay between connection attempts. It is short so that clients return soon to a restarted node, and that
/// is cheap because one caller connects on behalf of all calls.
const RECONNECT_DELAY_MAX: Duration = Duration::from_millis(250);

/// How many former addresses, which the topology no longer lists, are remembered.
const FORMER_MAX: usize = 32;
/// The time limit for connecting to a former address. Only one is tried per round, because most are no longer in use.
const FORMER_TIMEOUT: Duration = Duration::from_millis(500);

/// The known node addresses and the one shared connection.
pub struct Pool {
    nodes: Vec<String>,
    tls: Option<Tls>,
    hello: Hello,
    /// Addresses from the topology. They are tried after the configured ones.
    learned: RwLock<Learned>,
    /// The cluster's id, set by the first connection. The client talks to no other cluster after that.
    cluster: OnceLock<ClusterId>,
    current: RwLock<Option<Arc<Link>>>,
    /// The lock that lets one caller reconnect while the others wait for it.
    reconnect: Mutex<Reconnect>,
}

/// The addresses that nodes have reported.
#[derive(Default)]
struct Learned {
    now: Vec<String>,
    /// Addresses that are no longer reported. Either the nodes have left, or the latest report was outdated.
    former: Vec<String>,
}

struct Reconnect {
    /// Which address is tried first: the one that answered last.
    first: usize,
    failures: u32,
    not_before: Instant,
    /// Why the last connection attempt failed.
    why: Option<Error>,
}

impl Pool {
    pub fn new(nodes: Vec<String>, tls: Option<Tls>, token: String, agent: String) -> Pool {
        let reconnect = Reconnect { first: 0, failures: 0, not_before: Instant::now(), why: None };
        let hello = Hello { token, cluster: None, agent };
        Pool {
            nodes,
            tls,
            hello,
            learned: RwLock::default(),
            cluster: OnceLock::new(),
            current: RwLock::default(),
            reconnect: Mutex::new(reconnect),
        }
    }

    /// Returns the configured addresses as one string, for error messages.
    pub fn name(&self) -> String {
        self.nodes.join(", ")
    }

    /// Returns whether the cluster is reached by URL, in which case the nodes' own addresses are of no use.
    pub fn uses_urls(&self) -> bool {
        self.nodes.iter().any(|node| link::is_url(node))
    }

    /// Makes the first connection. Each address is tried once, so that a wrong address fails at once.
    pub async fn first(&self) -> Result<(), Error> {
        let mut reconnect = self.reconnect.lock().await;
        self.connect_any(&mut reconnect, Instant::now() + FIRST_TIMEOUT).await.map(drop)
    }

    /// Returns the connection. If it is broken, this tries to reconnect until `deadline`.
    pub async fn link(&self, deadline: Instant) -> Result<Arc<Link>, Error> {
        if let Some(link) = self.alive() {
            return Ok(link);
        }
        let Ok(mut reconnect) = timeout_at(deadline, self.reconnect.lock()).await else {
            return Err(self.unreachable("another call was still connecting"));
        };
        let connected = timeout_at(deadline, async {
            loop {
                // The previous holder of the lock may have connected.
                if let Some(link) = self.alive() {
                    return Ok(link);
                }
                sleep_until(reconnect.not_before).await;
                match self.connect_any(&mut reconnect, deadline).await {
                    // A node that is starting or stopping answers 503. That is temporary, so try again.
                    Err(Error::Answered(error)) if error.code == 503 => {}
                    // Retrying does not change a rejection.
                    Err(error @ (Error::Answered(_) | Error::Untrusted { .. })) => return Err(error),
                    Err(_) => {}
                    Ok(link) => return Ok(link),
                }
            }
        });
        match connected.await {
            Ok(connected) => connected,
            Err(_) => Err(reconnect.why.clone().unwrap_or_else(|| self.unreachable("no answer in time"))),
        }
    }

    /// Returns the shared connection, if it is alive.
    pub fn alive(&self) -> Option<Arc<Link>> {
        let current = self.current.read().unwrap_or_else(PoisonError::into_inner);
        current.as_ref().filter(|link| link.is_alive()).cloned()
    }

    async fn connect_any(&self, reconnect: &mut Reconnect, deadline: Instant) -> Result<Arc<Link>, Error> {
        let mut failures = vec![];
        let nodes = self.addresses();
        for turn in 0..nodes.len() {
            let at = (reconnect.first + turn) % nodes.len();
            match self.connect(&nodes[at], deadline).await {
                Ok(link) => return Ok(self.on_connected(reconnect, at, link)),
                Err(error) => failures.push(error),
            }
        }
        if let Some(node) = self.former(reconnect.failures) {
            match self.connect(&node, deadline.min(Instant::now() + FORMER_TIMEOUT)).await {
                Ok(link) => return Ok(self.on_connected(reconnect, 0, link)),
                Err(error) => failures.push(error),
            }
        }
        let wait = budget::wait(reconnect.failures, Duration::ZERO).min(RECONNECT_DELAY_MAX);
        reconnect.not_before = Instant::now() + wait;
        reconnect.failures = reconnect.failures.saturating_add(1);
        let error = error_to_report(failures).unwrap_or_else(|| self.unreachable("no address was given"));
        reconnect.why = Some(error.clone());
        Err(error)
    }

    fn on_connected(&self, reconnect: &mut Reconnect, first: usize, link: Arc<Link>) -> Arc<Link> {
        *reconnect = Reconnect { first, failures: 0, not_before: Instant::now(), why: None };
        self.adopt(link.clone());
        link
    }

    /// Returns the configured addresses, followed by those in the latest topology.
    fn addresses(&self) -> Vec<String> {
        let learned = self.learned.read().unwrap_or_else(PoisonError::into_inner);
        let learned = learned.now.iter().filter(|address| !self.nodes.contains(address));
        self.nodes.iter().chain(learned).cloned().collect()
    }

    /// Returns one of the addresses that the topology no longer lists. Successive values of `turn` cycle through them.
    fn former(&self, turn: u32) -> Option<String> {
        let learned = self.learned.read().unwrap_or_else(PoisonError::into_inner);
        let at = (turn as usize).checked_rem(learned.former.len())?;
        learned.former.get(at).cloned()
    }

    /// Returns the number of known nodes.
    pub fn count(&self) -> usize {
        self.addresses().len()
    }

    /// Records the addresses in the latest topology.
    pub fn learn(&self, addresses: Vec<String>) {
        let mut learned = self.learned.write().unwrap_or_else(PoisonError::into_inner);
        let Learned { now, former } = std::mem::take(&mut *learned);
        let mut former: Vec<_> = now.into_iter().chain(former).filter(|address| !addresses.contains(address)).collect();
        former.truncate(FORMER_MAX);
        *learned = Learned { now: addresses, former };
    }

    /// Opens a separate connection to one node.
    pub async fn connect_to(&self, address: &str) -> Result<Arc<Link>, Error> {
        self.connect(address, Instant::now() + FIRST_TIMEOUT).await
    }

    async fn connect(&self, address: &str, deadline: Instant) -> Result<Arc<Link>, Error> {
        if self.tls.is_none() && !self.nodes.iter().any(|given| given == address) && !is_loopback(address) {
            // Without TLS the token would be sent unencrypted, possibly to a host that is no longer a node, so refuse
            // to connect.
            return Err(unreachable(address, "the cluster's CA certificate is required to connect to another machine"));
        }
        let hello = Hello { cluster: self.cluster.get().copied(), ..self.hello.clone() };
        let (link, cluster) = link::connect(address, self.tls.as_ref(), &hello, deadline).await?;
        // If two first connections race, both omit the cluster id. Nodes check it from the next connection on.
        let _ = self.cluster.set(cluster);
        Ok(Arc::new(link))
    }

    /// Makes `link` the shared connection.
    pub fn adopt(&self, link: Arc<Link>) {
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = Some(link);
    }

    /// Drops `link` as the shared connection, so that the next one goes to another node if there is one.
    pub fn avoid(&self, link: &Arc<Link>) {
        // If the lock is taken, another caller is already reconnecting.
        let Ok(mut reconnect) = self.reconnect.try_lock() else { return };
        let mut current = self.current.write().unwrap_or_else(PoisonError::into_inner);
        if current.as_ref().is_some_and(|current| Arc::ptr_eq(current, link)) {
            *current = None;
            reconnect.first += 1;
        }
    }

    fn unreachable(&self, why: &str) -> Error {
        unreachable(&self.name(), why)
    }
}

fn unreachable(node: &str, why: &str) -> Error {
    Error::Unreachable { node: node.into(), why: why.into(), outcome: Outcome::NotRun }
}

/// Chooses the error to report when every address failed. An authentication error is preferred, because every node
/// would return it. The next choice is an "unreachable" error, with the other failures appended. This keeps an error
/// from an unrelated host, which has taken over a node's address, from hiding the outage.
fn error_to_report(mut failures: Vec<Error>) -> Option<Error> {
    let is_unauthenticated = |error: &Error| matches!(error, Error::Answered(error) if error.code == 401);
    let unreachable = |error: &Error| matches!(error, Error::Unreachable { .. });
    let at =
        failures.iter().position(is_unauthenticated).or_else(|| failures.iter().position(unreachable)).unwrap_or(0);
    if at >= failures.len() {
        return None;
    }
    let mut error = failures.remove(at);
    if let Error::Unreachable { why, .. } = &mut error {
        failures.iter().for_each(|other| *why += &format!("; {other}"));
    }
    Some(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pool() -> Pool {
        Pool::new(vec!["a:1".into()], None, String::new(), String::new())
    }

    #[test]
    fn former_addresses_are_tried_in_turn() {
        let pool = pool();
        pool.learn(vec!["b:1".into(), "c:1".into()]);
        pool.learn(vec!["a:1".into(), "d:1".into(), "c:1".into()]);
        assert_eq!(pool.addresses(), ["a:1", "d:1", "c:1"]);
        assert_eq!((pool.former(0).as_deref(), pool.count()), (Some("b:1"), 3));
        (0..100).for_each(|n| pool.learn(vec![format!("n:{n}")]));
        let former: std::collections::BTreeSet<_> = (0..100).map(|turn| pool.former(turn)).collect();
        assert_eq!((pool.count(), former.len()), (2, FORMER_MAX));
        assert_eq!(Pool::new(vec![], None, String::new(), String::new()).former(3), None);
    }

    #[tokio::test]
    async fn a_token_is_sent_to_other_machines_only_over_tls() {
        let text = pool().connect("192.0.2.1:7070", Instant::now()).await.err().unwrap().to_string();
        assert!(text.contains("CA certificate is required to connect to another machine"), "{text}");
        let here = ["127.0.0.1:1", "[::1]:1", "localhost:1"].map(is_loopback);
        assert_eq!((here, is_loopback("10.0.0.1:1")), ([true; 3], false));
    }

    #[test]
    fn all_failures_are_reported_and_authentication_errors_come_first() {
        let unreachable = |why: &str| pool().unreachable(why);
        let refused = |code| Error::Answered(wire::Error { code, ..wire::error::reasons::NO_QUORUM.refuse("no") });
        let untrusted = || Error::Untrusted { node: "c:1".into() };
        assert!(error_to_report(vec![]).is_none());
        let all = error_to_report(vec![untrusted(), unreachable("shut"), unreachable("silent")]).unwrap().to_string();
        assert!(all.starts_with("cannot reach a:1: shut; c:1 is not a node") && all.ends_with("silent"), "{all}");
        let of = |failures| error_to_report(failures).unwrap();
        assert!(matches!(of(vec![unreachable("shut"), untrusted(), refused(401)]), Error::Answered(_)));
        assert!(matches!(of(vec![unreachable("shut"), refused(503)]), Error::Unreachable { .. }));
        assert!(matches!(of(vec![untrusted(), refused(503)]), Error::Untrusted { .. }));
    }
}
