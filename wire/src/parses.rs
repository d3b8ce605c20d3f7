//! Counts how often the process parses JSON, a query or a rule, for the tests of what a call costs.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// It is unset outside those tests, so that a node's threads do not contend for it.
static PARSES: OnceLock<AtomicUsize> = OnceLock::new();

#[inline]
pub fn count() {
    if let Some(parses) = PARSES.get() {
        parses.fetch_add(1, Relaxed);
    }
}

/// Returns the number of parses since the first call of this function.
pub fn total() -> usize {
    PARSES.get_or_init(AtomicUsize::default).load(Relaxed)
}
