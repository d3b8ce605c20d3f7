//! The role of a replica, and its conversion from the state of raft-rs.

use raft::StateRole;

/// The role of a replica in its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Follower,
    /// The replica is in a pre-vote or an election.
    Candidate,
    Leader,
    /// The replica's log is damaged, so it takes no part in its group (P17).
    Damaged,
}

pub(super) fn role_of(state: StateRole) -> Role {
    match state {
        StateRole::Follower => Role::Follower,
        StateRole::PreCandidate | StateRole::Candidate => Role::Candidate,
        StateRole::Leader => Role::Leader,
    }
}
