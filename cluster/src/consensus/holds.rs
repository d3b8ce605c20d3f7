//! A *hold* keeps the end of a replica's log from being purged, because somebody still needs those entries. This module
//! has the state of the holds, and the module `retention` keeps them within their budget.

use super::settings::Settings;
use std::time::Duration;
use wire::ids::Index;

/// How long a hold for the archive lasts. This is long enough for another node to take over the archiving.
const ARCHIVE_HOLD_MAX: Duration = Duration::from_secs(120);
/// Writes wait for the archive only this long after its last request, because it may have been turned off since.
const ARCHIVE_WAIT_MAX: Duration = Duration::from_secs(15);
/// Writes do not wait for an archive that has stored nothing for this long, because its store is down. This is twice
/// the longest interval between restore points.
const ARCHIVE_STALL_MAX: Duration = Duration::from_secs(120);

/// Who needs the entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Holder {
    /// A voter that is absent or behind. Without the entries it needs a snapshot.
    Voter,
    /// A peer that is receiving a snapshot. Without the entries it needs another one.
    Transfer,
    /// The log archive (P32). Without the entries it has a gap.
    Archive,
}

#[derive(Clone, Copy)]
struct Request {
    after: u64,
    until: Duration,
    /// Writes may be slowed down for this request until this time.
    awaited_until: Duration,
}

/// The hold for the log archive.
#[derive(Default)]
pub(super) struct ArchiveHold {
    request: Option<Request>,
    /// Where the archive stood when this node dropped entries that it needed. No write waits for the archive until it
    /// has advanced from there, because it has a gap anyway.
    broken_at: Option<u64>,
    /// When the archive last advanced, or had nothing to store.
    advanced_at: Duration,
}

impl ArchiveHold {
    /// A replica that opens with an unusually long log holds it for a while, because the archive may have been
    /// retaining that log before the restart.
    pub(super) fn at_start(log_bytes: usize, now: Duration, settings: &Settings) -> ArchiveHold {
        let is_held = log_bytes > settings.window_bytes_max && !settings.archive_start_hold.is_zero();
        let request = Request { after: 0, until: now + settings.archive_start_hold, awaited_until: Duration::ZERO };
        ArchiveHold { request: is_held.then_some(request), broken_at: None, advanced_at: now }
    }

    pub(super) fn after(&self) -> Option<u64> {
        self.request.map(|request| request.after)
    }

    /// A new archiver asks for index 0 until it knows where the archive ends. That only prolongs an existing hold.
    pub(super) fn renew(&mut self, after: Index, now: Duration) {
        let after = self.after().filter(|_| after.0 == 0).unwrap_or(after.0);
        if self.after().is_none_or(|before| after > before) {
            self.advanced_at = now;
        }
        self.broken_at.take_if(|broken_at| after > *broken_at);
        self.request = Some(Request { after, until: now + ARCHIVE_HOLD_MAX, awaited_until: now + ARCHIVE_WAIT_MAX });
    }

    /// Notes that the replica has no entries that wait for the archive.
    pub(super) fn note_complete(&mut self, now: Duration) {
        self.advanced_at = now;
    }

    pub(super) fn expire(&mut self, now: Duration) {
        self.request.take_if(|request| now >= request.until);
    }

    /// Whether writes are slowed down to keep this hold.
    pub(super) fn is_awaited(&self, now: Duration) -> bool {
        let is_working = self.broken_at.is_none() && now < self.advanced_at + ARCHIVE_STALL_MAX;
        is_working && self.request.is_some_and(|request| now < request.awaited_until)
    }

    pub(super) fn stop_awaiting(&mut self) {
        self.broken_at = self.broken_at.max(self.after());
    }

    pub(super) fn release(&mut self) {
        self.stop_awaiting();
        self.request = None;
    }
}

/// The hold for the voters that are absent or behind. The leader works it out, and announces it in its heartbeats, so
/// that the next leader has the entries too.
#[derive(Default)]
pub(super) struct VoterHold {
    /// The entries after this index are held.
    pub(super) after: Option<u64>,
    /// The index that was last announced. A leader assumes it for the voters that have not answered it.
    pub(super) announced: Option<u64>,
    /// Nothing is held for a voter that has stayed before this index, because its hold was dropped.
    pub(super) dropped_before: u64,
}

impl VoterHold {
    /// Holds the log for the earliest of the voters' `positions` from which a log that starts after `start` can serve.
    pub(super) fn cover(&mut self, positions: impl Iterator<Item = u64>, start: u64) {
        self.after = positions.filter(|position| *position >= start.max(self.dropped_before)).min();
    }

    pub(super) fn release(&mut self) {
        if let Some(after) = self.after.take() {
            self.dropped_before = after + 1;
        }
    }
}
