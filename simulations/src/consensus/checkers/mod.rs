//! The invariants and client guarantees that the consensus world checks.

mod outcomes;

pub use crate::invariants::Violation;
pub use outcomes::Outcomes;

use super::disk::StoredReplica;
use crate::invariants::{EqualReplicas, OneLeaderATerm};
use crate::oracle::ReadsNeverGoBack;
use wire::ids::{GroupId, Term};

/// All checkers of a world.
#[derive(Default)]
pub struct Checkers {
    /// Compares replicas by their term, hash and entry count.
    replicas: EqualReplicas<(Term, u64, u64)>,
    pub leaders: OneLeaderATerm,
    pub outcomes: Outcomes,
    pub reads: ReadsNeverGoBack,
}

impl Checkers {
    /// Checks a replica's state after it has applied an entry or installed a snapshot.
    pub fn applied(
        &mut self,
        group: GroupId,
        StoredReplica { replica, live, .. }: &StoredReplica,
    ) -> Result<(), Violation> {
        self.replicas.has(group, *replica, live.applied, (live.term, live.hash, live.count))
    }
}
