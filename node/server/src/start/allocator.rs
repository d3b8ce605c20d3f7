//! Lets a node with a small memory budget tell the binary's allocator to give freed memory back at once.
//!
//! An allocator keeps freed memory for a while, which saves CPU time. With pictures and uploads that can be a third of a
//! small budget, which the pool has meanwhile promised to other processes, such as an SQL query.

use std::sync::OnceLock;

/// The largest budget with which freed memory is given back at once.
const SMALL_BYTES_MAX: u64 = 1 << 30;

static STOP_KEEPING: OnceLock<fn()> = OnceLock::new();

/// Registers the function that makes the allocator give freed memory back at once. Only the binary knows its allocator.
pub fn register(stop_keeping: fn()) {
    STOP_KEEPING.get_or_init(|| stop_keeping);
}

pub(super) fn fit(budget_bytes: u64) {
    if let Some(stop_keeping) = STOP_KEEPING.get().filter(|_| budget_bytes <= SMALL_BYTES_MAX) {
        stop_keeping();
    }
}
