//! Tells a slow read from a fast one whose thread was preempted.
//!
//! On a busy machine, several in a hundred reads lose their core for a while. If each counted as slow, half of all pages
//! of records would move to other threads, which makes the machine busier still.

use std::cell::Cell;
use std::time::Duration;

/// A read that takes longer always counts as slow, since few threads wait that long for a core.
pub(super) const LONGEST: Duration = Duration::from_millis(10);

thread_local! {
    static WAS_SLOW: Cell<bool> = const { Cell::new(false) };
    /// What the thread had read from disks at its last slow read.
    static DISK_BYTES: Cell<u64> = const { Cell::new(0) };
}

/// Returns whether the read that has just ended on this thread was slow for a reason that is likely to last: the thread
/// has read from a disk, or its previous read was slow too.
pub(super) fn is_lastingly_slow(is_slow: bool) -> bool {
    decide(is_slow, disk_bytes)
}

fn decide(is_slow: bool, disk_bytes: impl FnOnce() -> Option<u64>) -> bool {
    let was_slow = WAS_SLOW.replace(is_slow);
    is_slow && (was_slow || disk_bytes().is_none_or(|bytes| DISK_BYTES.replace(bytes) != bytes))
}

/// Returns `None` on a system that does not count them. Reads from the page cache are not counted.
fn disk_bytes() -> Option<u64> {
    let counters = std::fs::read_to_string("/proc/thread-self/io").ok()?;
    counters.lines().find_map(|line| line.strip_prefix("read_bytes: "))?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_read_is_ignored_only_if_it_is_alone_and_known_not_to_have_used_the_disk() {
        for (bytes, counts) in [(Some(0), false), (Some(4096), true), (Some(4096), false), (None, true)] {
            assert!(!decide(false, || panic!("a fast read makes no system call")));
            assert_eq!(decide(true, || bytes), counts, "{bytes:?}");
            assert!(decide(true, || bytes));
        }
        assert_eq!(disk_bytes().is_some(), std::fs::read("/proc/thread-self/io").is_ok());
    }
}
