//! Checks the leadership terms that writers observe.

use std::collections::BTreeMap;

#[derive(Default)]
pub struct Terms {
    led: BTreeMap<u64, u64>,
}

impl Terms {
    /// Records the term in which each group is led, and returns whether any has changed.
    pub fn note(&mut self, leading: &[(u64, u64)]) -> bool {
        let mut changed = false;
        for (group, term) in leading {
            changed |= self.led.insert(*group, *term) != Some(*term);
        }
        changed
    }
}
