//! Decides when a leader announces a new commit index to its followers.
//!
//! raft-rs would announce each commit at once, which doubles the messages per entry. Only an idle node does that here.
//! A busy node waits briefly for the group's next entries, which carry the commit index anyway, and then announces what
//! is left for all groups together, in one frame and one round of applying. No caller waits for an announcement:
//! leaders send the replies, and a read on a follower fetches the commit index itself.

use super::replica::Replica;
use raft::StateRole;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::ids::GroupId;

/// The longest that an announcement is delayed, and the shortest interval between two announcements.
const WAIT: Duration = Duration::from_millis(10);

/// The unannounced commits of the groups that this node leads.
#[derive(Default)]
pub(super) struct Commits {
    /// For each group, the time since which the followers' commit index has been out of date.
    unannounced: BTreeMap<GroupId, Duration>,
    proposing: BTreeSet<GroupId>,
    /// The node does not count as idle until this time, because it has just announced commits.
    quiet_from: Duration,
}

impl Commits {
    /// Records the replica's state. The core calls this each time it has run the replica's ready loop.
    pub(super) fn note(&mut self, replica: &Replica, now: Duration) {
        let (raft, group) = (&replica.node.raft, replica.group);
        if raft.state != StateRole::Leader || raft.prs().iter().len() == 1 {
            return self.forget(group);
        }
        if raft.raft_log.committed > replica.announced_commit {
            self.unannounced.entry(group).or_insert(now);
        } else {
            self.unannounced.remove(&group);
        }
        if raft.raft_log.last_index() > raft.raft_log.committed {
            self.proposing.insert(group);
        } else {
            self.proposing.remove(&group);
        }
    }

    pub(super) fn forget(&mut self, group: GroupId) {
        self.unannounced.remove(&group);
        self.proposing.remove(&group);
    }

    /// Returns when the next announcement is due, unless new entries make it unnecessary.
    pub(super) fn due(&self) -> Option<Duration> {
        let latest = *self.unannounced.values().min()? + WAIT;
        Some(if self.proposing.is_empty() { latest.min(self.quiet_from) } else { latest })
    }

    /// Removes and returns the groups whose announcement is due.
    pub(super) fn take_due(&mut self, now: Duration) -> Vec<GroupId> {
        if self.due().is_none_or(|due| now < due) {
            return Vec::new();
        }
        self.quiet_from = now + WAIT;
        std::mem::take(&mut self.unannounced).into_keys().collect()
    }
}

impl Replica {
    pub(super) fn announce_commit(&mut self) {
        self.announced_commit = self.node.raft.raft_log.committed;
        self.node.raft.bcast_append();
    }
}
