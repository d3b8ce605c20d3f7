//! A group's history number, which rises whenever the group may have lost changes that clients have seen. Services then
//! issue only version numbers above it.

use super::fence::{self, Mark, mark};
use storage::replica::{Error, ReplicaStore};
use storage::state::Op;

/// The history number is stored as the epoch in the fencing mark of this writer. The SDK reads that row.
const WRITER: &str = "~history";

/// How far the history number rises if it is already ahead of the clock. No counter issues this many values in
/// practice.
const STEP: u64 = 1 << 40;

/// Returns the write that raises the history number in a copy of a group.
///
/// The number is the time in microseconds, and not a count. A count would be equal in two restores of one backup, and
/// would be lost with a group that is rebuilt empty.
pub fn begin_history(store: &ReplicaStore, now_ns: i64) -> Result<Op, Error> {
    let before = mark(store, WRITER)?.map_or(0, |mark| mark.epoch);
    // Some counters start at the group's time, which can be ahead of this machine's clock.
    let latest_ns = store.view(fence::marks_in)?.iter().map(|(_, mark)| mark.now_ns).max().unwrap_or(0);
    let before = before.max(u64::try_from(latest_ns / 1000).unwrap_or(0));
    Ok(fence::put(WRITER, Mark { epoch: next(before, now_ns), n: 0, now_ns: 0 }))
}

fn next(before: u64, now_ns: i64) -> u64 {
    let now = u64::try_from(now_ns / 1000).unwrap_or(0);
    if now > before { now } else { before + STEP + now % STEP }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_history_number_rises_and_differs_between_restores_even_if_the_clock_is_behind() {
        assert_eq!((next(0, 7_000), next(7, 9_000)), (7, 9));
        assert!(next(9, 5_000) > 9 + STEP && next(9, 6_000) > next(9, 5_000));
    }
}
