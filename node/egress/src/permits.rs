//! Limits the number of concurrent outbound requests, for the whole node and for each host.

use sdk::fetch::Host;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

pub(super) struct Permits {
    node: Arc<Semaphore>,
    a_host: usize,
    hosts: Arc<Mutex<Hosts>>,
}

/// Those that somebody calls or waits for, and how many do.
type Hosts = BTreeMap<Host, (usize, Arc<Semaphore>)>;

/// May call until dropped.
pub(super) struct Permit {
    _host: OwnedSemaphorePermit,
    _node: OwnedSemaphorePermit,
    _interest: Interest,
}

impl Permits {
    pub(super) fn new(a_node: usize, a_host: usize) -> Permits {
        Permits { node: Arc::new(Semaphore::new(a_node)), a_host, hosts: Arc::default() }
    }

    /// Takes the host's permit first, so that waiting for a slow host does not block calls to other hosts.
    pub(super) async fn take(&self, host: &Host) -> Option<Permit> {
        let (interest, of_host) = self.interest(host);
        let of_host = of_host.acquire_owned().await.ok()?;
        let of_node = self.node.clone().acquire_owned().await.ok()?;
        Some(Permit { _host: of_host, _node: of_node, _interest: interest })
    }

    fn interest(&self, host: &Host) -> (Interest, Arc<Semaphore>) {
        let mut hosts = lock(&self.hosts);
        let (count, permits) = hosts.entry(host.clone()).or_insert_with(|| (0, Arc::new(Semaphore::new(self.a_host))));
        *count += 1;
        (Interest { host: host.clone(), hosts: self.hosts.clone() }, permits.clone())
    }
}

struct Interest {
    host: Host,
    hosts: Arc<Mutex<Hosts>>,
}

impl Drop for Interest {
    fn drop(&mut self) {
        let mut hosts = lock(&self.hosts);
        if let Some((count, _)) = hosts.get_mut(&self.host) {
            *count -= 1;
            if *count == 0 {
                hosts.remove(&self.host);
            }
        }
    }
}

fn lock(hosts: &Mutex<Hosts>) -> MutexGuard<'_, Hosts> {
    hosts.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    #[test]
    fn a_host_has_its_turns_and_the_node_all_of_theirs() {
        let permits = Permits::new(3, 2);
        let [a, b, c] = ["a", "b", "c"].map(|name| Host::Name(name.into()));
        let take = |host| permits.take(host).now_or_never().flatten();
        let (first, second) = (take(&a).expect("1 of 2"), take(&a).expect("2 of 2"));
        assert!(take(&a).is_none());
        let other = take(&b).expect("3 of 3");
        assert!(take(&c).is_none());
        drop(first);
        let again = take(&c).expect("room again");
        drop((second, other, again));
        assert!(lock(&permits.hosts).is_empty(), "a host is remembered that nobody calls");
    }
}
