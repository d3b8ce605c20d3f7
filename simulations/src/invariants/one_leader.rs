//! Election safety: a group has at most one leader in each term.

use super::Violation;
use std::collections::BTreeMap;
use wire::ids::{GroupId, ReplicaId, Term};

/// The leader of each group in each term.
#[derive(Default)]
pub struct OneLeaderATerm {
    leaders: BTreeMap<(GroupId, Term), ReplicaId>,
}

impl OneLeaderATerm {
    pub fn leads(&mut self, group: GroupId, term: Term, replica: ReplicaId) -> Result<(), Violation> {
        let first = *self.leaders.entry((group, term)).or_insert(replica);
        cluster::invariants::one_leader(group, term, first, replica)
    }

    /// Returns how often a group's leadership moved to a different replica.
    pub fn failovers(&self) -> u64 {
        let pairs = self.leaders.iter().zip(self.leaders.iter().skip(1));
        pairs.filter(|(((group, _), old), ((next, _), new))| group == next && old != new).count() as u64
    }

    /// How many elections were won.
    pub fn elections(&self) -> usize {
        self.leaders.len()
    }
}
