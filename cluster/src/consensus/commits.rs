//! When followers hear of a commit.
//!
//! Told at once, as the library would, each commit doubles the messages of its entry. So only a quiet node tells it at once.
//! Else the news waits a little for the group's next entries, which carry it anyway, and what is left goes for all groups together:
//! one frame, one round of applying. No caller waits for it: leaders reply, and a follower's read brings the commit index along.

use super::replica::Replica;
use raft::StateRole;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::ids::GroupId;

/// The longest that it waits, and the least between two times of telling.
const WAIT: Duration = Duration::from_millis(10);

/// Of the groups that are led here.
#[derive(Default)]
pub(super) struct Commits {
    /// Since when the followers' commit index is behind.
    unannounced: BTreeMap<GroupId, Duration>,
    proposing: BTreeSet<GroupId>,
    /// Until then the node is not quiet: it has just told of commits.
    quiet_from: Duration,
}

impl Commits {
    /// After each turn of a replica.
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

    /// When followers are told, unless entries do it first.
    pub(super) fn due(&self) -> Option<Duration> {
        let latest = *self.unannounced.values().min()? + WAIT;
        Some(if self.proposing.is_empty() { latest.min(self.quiet_from) } else { latest })
    }

    /// The groups that wait no longer.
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
