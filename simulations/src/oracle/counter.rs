//! Checks that a counter is linearizable. No read returns less than was known when it began, and the increments follow
//! each other without a gap or an overlap.

use super::Violation;
use std::collections::BTreeMap;

/// The replies that clients received about one counter.
#[derive(Default)]
pub struct Counter {
    highest: i64,
    /// The size of each increment, by the value that it produced.
    steps: BTreeMap<i64, i64>,
}

impl Counter {
    /// Returns the lowest value that a call that begins now may see.
    pub fn floor(&self) -> i64 {
        self.highest
    }

    /// Checks the reply `value` to a call that added `by`, which is 0 for a read. `floor` is the highest value that was
    /// known when the call began.
    pub fn told(&mut self, value: i64, by: i64, floor: i64) -> Result<(), Violation> {
        if value < floor + by {
            return Err(format!("adding {by} returned {value}, but the counter had already reached {floor}"));
        }
        if by > 0 && self.steps.insert(value, by).is_some() {
            return Err(format!("two increments both returned {value}"));
        }
        self.highest = self.highest.max(value);
        Ok(())
    }

    /// Checks that the increments have no gap or overlap. Call it once every increment has its reply.
    pub fn at_rest(&self) -> Result<(), Violation> {
        let mut before = 0;
        for (value, by) in &self.steps {
            if value - by != before {
                return Err(format!("adding {by} returned {value}, but the previous value was {before}"));
            }
            before = *value;
        }
        if self.highest == before { Ok(()) } else { Err(format!("total is {before}, but a read saw {}", self.highest)) }
    }
}
