//! This module decides how long `commons dev` waits before it restarts a node that has exited.

use std::time::Duration;

/// Restarts are delayed once a node has exited this many times in a row before it was ready.
const IMMEDIATE_RESTARTS: u32 = 3;
const LONGEST: Duration = Duration::from_secs(30);

/// Counts a node's consecutive exits before it was ready.
#[derive(Debug, Default)]
pub struct Backoff {
    early: u32,
}

impl Backoff {
    /// Records that the node became ready.
    pub fn was_ready(&mut self) {
        self.early = 0;
    }

    /// Records an exit, and returns the delay before the next start.
    pub fn ended(&mut self, was_ready: bool) -> Duration {
        if was_ready {
            return Duration::ZERO;
        }
        self.early += 1;
        match self.early.checked_sub(IMMEDIATE_RESTARTS) {
            None => Duration::ZERO,
            Some(n) => Duration::from_secs(1 << n.min(5)).min(LONGEST),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restarts_are_delayed_only_for_a_node_that_never_becomes_ready() {
        let mut backoff = Backoff::default();
        let waits: Vec<u64> = (0..9).map(|_| backoff.ended(false).as_secs()).collect();
        assert_eq!(waits, [0, 0, 1, 2, 4, 8, 16, 30, 30]);
        backoff.was_ready();
        assert_eq!((0..5).map(|_| backoff.ended(true).as_secs()).sum::<u64>(), 0);
        assert_eq!(backoff.ended(false), Duration::ZERO);
    }
}
