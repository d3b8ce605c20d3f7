//! Checks that reads are linearizable. A read is never older than anything that was acknowledged or read before it
//! began.

use super::Violation;
use std::collections::BTreeMap;
use std::fmt::Display;
use wire::ids::{GroupId, Index};

/// The lowest index that each group's next read may return.
#[derive(Default)]
pub struct ReadsNeverGoBack {
    floor: BTreeMap<GroupId, Index>,
    pub served: u64,
    pub lease_served: u64,
}

impl ReadsNeverGoBack {
    /// Records that a write was acknowledged, or a read was served, at this index.
    pub fn shown(&mut self, group: GroupId, index: Index) {
        let floor = self.floor.entry(group).or_default();
        *floor = (*floor).max(index);
    }

    /// Forgets the observed index of a group whose history starts again.
    pub fn forget(&mut self, group: GroupId) {
        self.floor.remove(&group);
    }

    /// Returns the lowest index that a read that begins now may return.
    pub fn floor(&self, group: GroupId) -> Index {
        self.floor.get(&group).copied().unwrap_or_default()
    }

    /// Checks a read that is served from the state at index `state`. `floor` is the highest index that had been seen
    /// when the read began.
    pub fn read(&mut self, group: GroupId, floor: Index, state: Index, how: impl Display) -> Result<(), Violation> {
        self.served += 1;
        if state < floor {
            return Err(format!("stale read: {group} was read at {state} by {how}, but {floor} had been seen earlier"));
        }
        self.shown(group, state);
        Ok(())
    }
}
