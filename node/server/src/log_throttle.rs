//! Limits the logging of refused connections and tokens to one line a minute for each address.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

const QUIET: Duration = Duration::from_secs(60);
/// The most hosts that are tracked. Further hosts are not throttled.
const HOSTS_MAX: usize = 256;

#[derive(Default)]
pub struct LogThrottle(Mutex<BTreeMap<IpAddr, Instant>>);

impl LogThrottle {
    /// Returns whether enough time has passed to log another line about this host.
    pub fn is_due(&self, host: IpAddr, now: Instant) -> bool {
        let mut last_logged = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if last_logged.get(&host).is_some_and(|at| now.saturating_duration_since(*at) < QUIET) {
            return false;
        }
        if last_logged.len() >= HOSTS_MAX {
            last_logged.retain(|_, at| now.saturating_duration_since(*at) < QUIET);
        }
        if last_logged.len() < HOSTS_MAX {
            last_logged.insert(host, now);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_host_is_logged_once_a_minute_and_the_tracked_hosts_are_bounded() {
        let (throttle, start) = (LogThrottle::default(), Instant::now());
        let host = |n: u32| IpAddr::from(n.to_be_bytes());
        let after = |seconds| start + Duration::from_secs(seconds);
        assert_eq!([0, 1, 59, 60, 61].map(|at| throttle.is_due(host(1), after(at))), [true, false, false, true, false]);
        assert!((2..1_000).all(|n| throttle.is_due(host(n), after(61))));
        assert_eq!(throttle.0.lock().unwrap().len(), HOSTS_MAX);
        assert!(throttle.is_due(host(5_000), after(200)));
        assert_eq!(throttle.0.lock().unwrap().len(), 1);
    }
}
