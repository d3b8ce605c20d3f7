//! Checks that a counter is linearizable. No read returns less than was known when it began, and the increments follow
//! each other without a gap or an overlap.

use crate::invariants::Violation;
use std::collections::BTreeMap;

/// The replies that clients received about one counter.
#[derive(Default)]
pub struct Counter {
    highest: i64,
    /// Each value it was raised to, and by how much.
    steps: BTreeMap<i64, i64>,
}

impl Counter {
    /// What a call that begins now must find at least.
    pub fn floor(&self) -> i64 {
        self.highest
    }

    /// A call that began at `floor` and added `by` (a read: 0) was answered with `value`.
    pub fn told(&mut self, value: i64, by: i64, floor: i64) -> Result<(), Violation> {
        if value < floor + by {
            return Err(format!("counts {by} to {value} after {floor} was known"));
        }
        if by > 0 && self.steps.insert(value, by).is_some() {
            return Err(format!("two calls counted to {value}"));
        }
        self.highest = self.highest.max(value);
        Ok(())
    }

    /// Every increment has its answer.
    pub fn at_rest(&self) -> Result<(), Violation> {
        let mut before = 0;
        for (value, by) in &self.steps {
            if value - by != before {
                return Err(format!("a call counted {by} to {value}, and before it stood {before}"));
            }
            before = *value;
        }
        if self.highest == before { Ok(()) } else { Err(format!("{before} was counted, {} was seen", self.highest)) }
    }
}
