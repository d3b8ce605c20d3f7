//! When followers hear of a commit.
//!
//! Told at once, as the library would, each commit doubles the messages of its entry. While this node has other proposals under
//! way, the news waits a little for the group's next entries, which carry it anyway. No caller waits for it: leaders reply, and a
//! follower's read brings the commit index along.

use super::replica::Replica;
use raft::StateRole;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::ids::GroupId;

/// It goes with the first turn after this long: what is under way makes turns, and ticks do.
const WAIT: Duration = Duration::from_millis(10);

/// Of the groups that are led here.
#[derive(Default)]
pub(super) struct Commits {
    /// Since when the followers' commit index is behind.
    untold: BTreeMap<GroupId, Duration>,
    proposing: BTreeSet<GroupId>,
}

impl Commits {
    /// After each turn of a replica.
    pub(super) fn note(&mut self, replica: &Replica, now: Duration) {
        let (raft, group) = (&replica.node.raft, replica.group);
        if raft.state != StateRole::Leader || raft.prs().iter().len() == 1 {
            return self.forget(group);
        }
        if raft.raft_log.committed > replica.told_commit {
            self.untold.entry(group).or_insert(now);
        } else {
            self.untold.remove(&group);
        }
        if raft.raft_log.last_index() > raft.raft_log.committed {
            self.proposing.insert(group);
        } else {
            self.proposing.remove(&group);
        }
    }

    pub(super) fn forget(&mut self, group: GroupId) {
        self.untold.remove(&group);
        self.proposing.remove(&group);
    }

    /// The groups that wait no longer.
    pub(super) fn take_due(&mut self, now: Duration) -> Vec<GroupId> {
        let is_quiet = self.proposing.is_empty();
        self.untold.extract_if(.., |_, since| is_quiet || now >= *since + WAIT).map(|(group, _)| group).collect()
    }
}

impl Replica {
    pub(super) fn tell_commit(&mut self) {
        self.told_commit = self.node.raft.raft_log.committed;
        self.node.raft.bcast_append();
    }
}
