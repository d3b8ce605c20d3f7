//! A *seed* is the stored data from which a replica is opened: its log, its applied state and its membership.

use serde::{Deserialize, Serialize};
use storage::log::{Entry, HardState, Start};
use wire::ids::{GroupId, Index, ReplicaId, Term};

/// A group's membership. Lists are sorted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Conf {
    pub voters: Vec<ReplicaId>,
    pub learners: Vec<ReplicaId>,
    /// The old voters during a joint configuration.
    pub voters_outgoing: Vec<ReplicaId>,
    /// The replicas that become learners when the joint configuration ends.
    pub learners_next: Vec<ReplicaId>,
    /// Whether the joint configuration ends automatically.
    pub auto_leave: bool,
}

impl Conf {
    /// Returns a membership that has only these voters.
    pub fn of_voters(voters: impl IntoIterator<Item = ReplicaId>) -> Conf {
        let mut voters: Vec<_> = voters.into_iter().collect();
        voters.sort_unstable();
        Conf { voters, ..Conf::default() }
    }

    /// Whether the replica votes, in either half of a joint membership.
    pub fn votes(&self, replica: ReplicaId) -> bool {
        self.voters.contains(&replica) || self.voters_outgoing.contains(&replica)
    }

    /// Whether the replica belongs to the group at all.
    pub fn contains(&self, replica: ReplicaId) -> bool {
        self.votes(replica) || self.learners.contains(&replica) || self.learners_next.contains(&replica)
    }
}

/// Whether a replica's log can be trusted (P17).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogHealth {
    Whole,
    /// The log comes from a copy of a data directory, and may be old. The replica takes part only when the other members
    /// have told it what it may have forgotten (P44).
    Copied,
    /// The log may have lost acknowledged data. The replica never votes, acknowledges or leads again, and the meta
    /// group replaces it.
    Damaged,
}

/// The data of one replica, as it was read from disk.
#[derive(Clone, Debug)]
pub struct ReplicaSeed {
    pub group: GroupId,
    pub replica: ReplicaId,
    pub log: LogSeed,
    pub state: StateSeed,
    pub health: LogHealth,
}

/// What the log engine recovered.
#[derive(Clone, Debug, Default)]
pub struct LogSeed {
    /// The point before the first entry.
    pub start: Start,
    pub entries: Vec<Entry>,
    pub hard_state: HardState,
}

/// What the state engine recovered. All three fields come from one batch (Raft §2).
#[derive(Clone, Debug, Default)]
pub struct StateSeed {
    /// The flushed applied index.
    pub applied: Index,
    pub applied_term: Term,
    pub conf: Conf,
}

impl ReplicaSeed {
    /// Returns the seed of an initial member of a new group. Its state is at index 1 and term 1, and the core starts
    /// its empty log there (Raft §2). The driver must write the same `state` durably before it opens the replica.
    pub fn founder(group: GroupId, replica: ReplicaId, voters: impl IntoIterator<Item = ReplicaId>) -> ReplicaSeed {
        let state = StateSeed { applied: Index(1), applied_term: Term(1), conf: Conf::of_voters(voters) };
        ReplicaSeed { group, replica, log: LogSeed::default(), state, health: LogHealth::Whole }
    }

    /// Returns the seed of a replica that joins a group. It does not even know the members until a snapshot arrives.
    pub fn joiner(group: GroupId, replica: ReplicaId) -> ReplicaSeed {
        ReplicaSeed { group, replica, log: LogSeed::default(), state: StateSeed::default(), health: LogHealth::Whole }
    }
}

/// A replica whose log and state contradict each other. It must not vote, so open it as [`LogHealth::Damaged`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("group {group}, replica {replica}: {what}")]
pub struct Damage {
    pub group: GroupId,
    pub replica: ReplicaId,
    pub what: String,
}
