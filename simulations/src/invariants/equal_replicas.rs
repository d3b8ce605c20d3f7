//! State machine safety: all replicas of a group have the same state at the same index.

use super::Violation;
use std::collections::BTreeMap;
use std::fmt::Debug;
use wire::ids::{GroupId, Index, ReplicaId};

/// The first replica that reached each index, and a digest `D` of its state there.
pub struct EqualReplicas<D>(BTreeMap<(GroupId, Index), (ReplicaId, D)>);

impl<D> Default for EqualReplicas<D> {
    fn default() -> Self {
        EqualReplicas(BTreeMap::new())
    }
}

impl<D: Copy + Debug + PartialEq> EqualReplicas<D> {
    /// Forgets the states of a group whose history starts again.
    pub fn forget(&mut self, group: GroupId) {
        self.0.retain(|(of, _), _| *of != group);
    }

    /// Checks a replica's state at `index` against that of the first replica to reach it.
    pub fn has(&mut self, group: GroupId, replica: ReplicaId, index: Index, digest: D) -> Result<(), Violation> {
        let (first, known) = *self.0.entry((group, index)).or_insert((replica, digest));
        if known == digest {
            return Ok(());
        }
        Err(format!("agreement: {group} at {index}: {replica} has {digest:?}, and {first} had {known:?}"))
    }
}
