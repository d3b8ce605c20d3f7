//! Gives load balancers time to notice that a node is stopping.
//!
//! A balancer takes a node out of service only after several failed health checks. A stopping node therefore first fails
//! `/readyz` for a while, and goes on serving calls. That delay is pointless if nothing polls `/readyz`, so by default it
//! applies only to a node that has been polled recently. A script that waits for the first success does not count.

use crate::status::Status;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};
use wire::Format;

/// The default delay. It covers three failed checks at intervals of two seconds, and ends before Docker's default
/// timeout of ten seconds.
pub const SHUTDOWN_DELAY: Duration = Duration::from_secs(8);

/// A node counts as being polled after this many successful `/readyz` checks that are at least `SPACING` apart and all
/// within `WINDOW`.
const CHECKS: usize = 3;
const SPACING: Duration = Duration::from_secs(1);
const WINDOW: Duration = Duration::from_secs(120);

/// The node's status as its listeners report it. Only `/readyz` may call `ready`, because each call counts as a check.
pub struct Readiness {
    node: Arc<dyn Status>,
    /// The configured delay, which applies whether or not the node is polled.
    delay: Option<Duration>,
    /// The times of the latest successful checks, the oldest first.
    checks: Mutex<VecDeque<Instant>>,
    is_withdrawn: AtomicBool,
}

impl Readiness {
    pub fn new(node: Arc<dyn Status>, delay: Option<Duration>) -> Arc<Readiness> {
        Arc::new(Readiness { node, delay, checks: Mutex::default(), is_withdrawn: AtomicBool::new(false) })
    }

    /// Makes `/readyz` fail from now on, and returns after the shutdown delay.
    pub async fn withdraw(&self) {
        self.is_withdrawn.store(true, Ordering::Relaxed);
        let delay = self.delay.unwrap_or_else(|| if self.is_polled() { SHUTDOWN_DELAY } else { Duration::ZERO });
        if !delay.is_zero() {
            tracing::info!(
                delay_s = delay.as_secs(),
                "/readyz now fails; calls are served until load balancers have noticed (--shutdown-delay)"
            );
            sleep_until(Instant::now() + delay).await;
        }
    }

    fn is_polled(&self) -> bool {
        let checks = self.checks.lock().unwrap_or_else(PoisonError::into_inner);
        checks.len() == CHECKS && checks[0].elapsed() <= WINDOW
    }
}

impl Status for Readiness {
    fn status(&self) -> serde_json::Value {
        let mut status = self.node.status();
        if self.is_withdrawn.load(Ordering::Relaxed) {
            status["stopping"] = true.into();
        }
        status
    }

    fn ready(&self) -> Result<(), String> {
        if self.is_withdrawn.load(Ordering::Relaxed) {
            return Err("this node is stopping: try another node".into());
        }
        self.node.ready()?;
        let mut checks = self.checks.lock().unwrap_or_else(PoisonError::into_inner);
        if checks.back().is_none_or(|last| last.elapsed() >= SPACING) {
            if checks.len() == CHECKS {
                checks.pop_front();
            }
            checks.push_back(Instant::now());
        }
        Ok(())
    }

    fn caught_up(&self) -> Result<(), String> {
        self.node.caught_up()
    }

    fn active_format(&self) -> Format {
        self.node.active_format()
    }

    fn is_disk_low(&self) -> bool {
        self.node.is_disk_low()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Ready;

    impl Status for Ready {
        fn status(&self) -> serde_json::Value {
            serde_json::json!({})
        }

        fn ready(&self) -> Result<(), String> {
            Ok(())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn by_default_shutdown_is_delayed_only_if_readyz_is_being_polled() {
        // Each row has the configured delay, the pause after each `/readyz` check, and the expected delay.
        for (configured_s, pauses_ms, expected_s) in [
            (None, &[][..], 0),
            (None, &[10; 50], 0),
            (None, &[2000; 3], 8),
            (None, &[30_000; 9], 8),
            (None, &[2000, 2000, 600_000], 0),
            (Some(0), &[2000; 3], 0),
            (Some(20), &[], 20),
        ] {
            let readiness = Readiness::new(Arc::new(Ready), configured_s.map(Duration::from_secs));
            for pause_ms in pauses_ms {
                readiness.ready().unwrap();
                tokio::time::advance(Duration::from_millis(*pause_ms)).await;
            }
            let since = Instant::now();
            readiness.withdraw().await;
            assert_eq!(since.elapsed().as_secs(), expected_s, "{configured_s:?} {pauses_ms:?}");
            assert!(readiness.ready().is_err());
        }
    }
}
