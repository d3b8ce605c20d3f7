//! Checks exactly-once execution. An acknowledged write took effect at one index, and a write reported as not run never
//! takes effect.

use super::Violation;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use wire::ids::Index;

/// The outcome of each write.
#[derive(Default)]
pub struct Ledger<Id> {
    landed: BTreeMap<Id, Index>,
    never: BTreeSet<Id>,
}

impl<Id: Ord + Debug> Ledger<Id> {
    /// Records that a write took effect at `index` on some replica.
    pub fn landed(&mut self, id: Id, index: Index) -> Result<(), Violation> {
        if self.never.contains(&id) {
            return Err(format!("{id:?} took effect at {index}, but had been reported as not run"));
        }
        if let Some(first) = self.place_of(&id).filter(|first| *first != index) {
            return Err(format!("{id:?} took effect twice, at {first} and {index}"));
        }
        self.landed.insert(id, index);
        Ok(())
    }

    /// Checks a write that was acknowledged to its client, and returns its index.
    pub fn acknowledged(&self, id: &Id) -> Result<Index, Violation> {
        self.place_of(id).ok_or_else(|| format!("{id:?} was acknowledged, but no replica applied it"))
    }

    /// Records that a write was reported to its client as not run.
    pub fn not_run(&mut self, id: Id) -> Result<(), Violation> {
        if let Some(index) = self.place_of(&id) {
            return Err(format!("{id:?} was reported as not run, but took effect at {index}"));
        }
        self.never.insert(id);
        Ok(())
    }

    /// Forgets the writes that `is_lost` selects.
    pub fn forget(&mut self, is_lost: impl Fn(&Id) -> bool) {
        self.landed.retain(|id, _| !is_lost(id));
        self.never.retain(|id| !is_lost(id));
    }

    /// Returns the index at which a write took effect.
    pub fn place_of(&self, id: &Id) -> Option<Index> {
        self.landed.get(id).copied()
    }
}
