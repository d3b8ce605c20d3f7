//! Times to live as the API shows them: whole seconds, where 0 means no expiry.

use sdk::{Read, Time};
use std::time::Duration;

/// The longest time to live, in seconds: ten years with three leap days.
pub const SECS_MAX: i64 = 3653 * 86_400;

/// Returns the time `ttl_secs` from now, or `None` if `ttl_secs` is 0 or less.
pub fn due(rows: &impl Read, ttl_secs: i64) -> Option<Time> {
    let ttl = u64::try_from(ttl_secs).ok().filter(|secs| *secs > 0).map(Duration::from_secs);
    ttl.map(|ttl| rows.now().plus(ttl))
}

/// Returns the seconds until `due`. They are rounded up, because 0 would mean no expiry.
pub fn left_secs(rows: &impl Read, due: Option<Time>) -> i64 {
    let left = due.map(|due| rows.now().until(due));
    left.map_or(0, |left| left.as_nanos().div_ceil(1_000_000_000).try_into().unwrap_or(i64::MAX))
}
