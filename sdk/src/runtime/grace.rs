//! The *grace* that follows a forward step of the cluster's time (P13).
//!
//! Some rows protect unfinished work, such as the record that keeps a retried debit from running twice. They expire by
//! the *retention time*. That is normally the cluster's time, but it leaves out a step until the grace has ended.

use super::Rows;
use crate::{Result, Time};
use bytes::Bytes;

/// The key under which a runtime's [`Rows`] say how far the retention time is behind, in nanoseconds, as eight
/// big-endian bytes. The row is absent outside a grace.
pub const SKIPPED_ROW: &[u8] = b"\0~skipped";

/// Returns the retention time of `rows` at the cluster's time `now`.
pub fn retention_time(rows: &dyn Rows, now: Time) -> Result<Time> {
    Ok(subtract(now, rows.get(SKIPPED_ROW)?))
}

pub(crate) fn subtract(now: Time, skipped: Option<Bytes>) -> Time {
    let skipped_ns = skipped.and_then(|row| row.first_chunk().copied()).map_or(0, i64::from_be_bytes);
    Time(now.0.saturating_sub(skipped_ns))
}
