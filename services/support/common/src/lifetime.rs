//! Lifetimes as callers give and see them: in whole seconds, 0 for good.

use sdk::{Read, Time};
use std::time::Duration;

/// Longest, in seconds: ten years with three leap days.
pub const SECS_MAX: i64 = 3653 * 86_400;

/// When what is given so many seconds from now ends; `None`: 0 or less, it does not.
pub fn due(rows: &impl Read, ttl_secs: i64) -> Option<Time> {
    let ttl = u64::try_from(ttl_secs).ok().filter(|secs| *secs > 0).map(Duration::from_secs);
    ttl.map(|ttl| rows.now().plus(ttl))
}

/// Seconds until then, a part of one counted whole, so that 0 never stands for "less than a second left".
pub fn left_secs(rows: &impl Read, due: Option<Time>) -> i64 {
    let left = due.map(|due| rows.now().until(due));
    left.map_or(0, |left| left.as_nanos().div_ceil(1_000_000_000).try_into().unwrap_or(i64::MAX))
}
