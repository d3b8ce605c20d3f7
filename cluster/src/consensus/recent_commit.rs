//! Defines when a replica is *caught up*: it follows the log, and has every entry that was committed
//! [`CAUGHT_UP_WITHIN`] ago. The lag is measured in time, because a few entries can be many megabytes.
//!
//! A leader judges its peers by the commit index that it had then ([`super::PeerView::caught_up`]). A replica can also
//! test itself, with a linearizable read that must complete within that time.

use std::collections::VecDeque;
use std::time::Duration;

/// How far a replica that is caught up may lag.
pub const CAUGHT_UP_WITHIN: Duration = Duration::from_secs(3);

/// A replica's commit index as it was [`CAUGHT_UP_WITHIN`] ago.
pub(super) struct RecentCommit {
    index: u64,
    /// The later commit indexes, each with the time of the tick that first saw it.
    later: VecDeque<(Duration, u64)>,
}

impl RecentCommit {
    pub(super) fn new(index: u64) -> RecentCommit {
        RecentCommit { index, later: VecDeque::new() }
    }

    pub(super) fn index(&self) -> u64 {
        self.index
    }

    pub(super) fn record(&mut self, commit: u64, now: Duration) {
        if commit > self.later.back().map_or(self.index, |(_, index)| *index) {
            self.later.push_back((now, commit));
        }
        while let Some((_, index)) = self.later.front().copied().filter(|(seen, _)| *seen + CAUGHT_UP_WITHIN <= now) {
            self.index = index;
            self.later.pop_front();
        }
    }
}
