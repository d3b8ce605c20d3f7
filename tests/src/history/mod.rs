//! Records the operations of clients and checks that each key's history is linearizable.
//!
//! A [`Recorder`] stamps the call and the reply of each operation with one clock. [`check`] passes each key's
//! operations to the checker of `todc-utils`. That checker uses Wing and Gong's algorithm with Lowe's memoisation, as
//! Porcupine and Knossos do; it has no dependencies and is tested on Jepsen's histories of etcd. The search is
//! exponential in the worst case, so each key has a budget. A key that exceeds it is reported as unproven, never as
//! correct. Clients move on to new keys, which keeps the histories short and makes this rare.
//!
//! An operation without a reply may have taken effect at any time after its call, or never. The checker covers both
//! cases by letting it return after all other operations, because nobody observes an effect that comes last.

mod recorder;
mod search;
#[cfg(test)]
mod tests;

pub use recorder::Recorder;

use anyhow::{Result, bail};
use std::collections::BTreeMap;
use std::fmt;

/// The value of one `cache` key: a number, or `None` if the key does not exist.
pub type Value = Option<i64>;

/// An operation on a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Get,
    Set(i64),
    /// Adds to the value and returns the sum. A missing key counts as 0.
    Add(i64),
    Delete,
}

/// The final outcome of an operation, as its client knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The operation completed. It holds the value that `Get` or `Add` returned, and `None` for the others.
    Done(Value),
    /// The operation may have taken effect, may do so later, or may never do so.
    Unknown,
}

/// One operation on one key. Times are those of the recorder's clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    pub client: usize,
    pub key: String,
    pub operation: Operation,
    pub called_ns: u64,
    /// When the reply arrived. It is meaningless if the outcome is unknown.
    pub returned_ns: u64,
    pub answer: Answer,
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = |ns: u64| ns as f64 / 1e6;
        let Event { client, operation, called_ns, returned_ns, answer, .. } = self;
        match answer {
            Answer::Done(value) => {
                write!(
                    f,
                    "{:>10.3} to {:>10.3} ms  k{client}  {operation:?} -> {value:?}",
                    ms(*called_ns),
                    ms(*returned_ns)
                )
            }
            Answer::Unknown => {
                write!(f, "{:>10.3} to          ? ms  k{client}  {operation:?} -> unknown", ms(*called_ns))
            }
        }
    }
}

/// The result of a check that found no violation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Checked {
    pub keys: usize,
    pub operations: usize,
    pub unknown: usize,
    /// The keys whose search exceeded its budget.
    pub unproven: Vec<String>,
}

impl Checked {
    pub fn add(&mut self, other: Checked) {
        self.keys += other.keys;
        self.operations += other.operations;
        self.unknown += other.unknown;
        self.unproven.extend(other.unproven);
    }
}

impl fmt::Display for Checked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Checked { keys, operations, unknown, unproven } = self;
        write!(
            f,
            "{} of {keys} keys linearizable ({operations} operations, {unknown} unanswered)",
            keys - unproven.len()
        )?;
        match unproven.len() {
            0 => Ok(()),
            n => write!(f, "; {n} keys UNPROVEN, because the search exceeded its budget: {}", unproven.join(", ")),
        }
    }
}

/// The budget of search steps for one key. A key with 60 slightly overlapping operations needs a few hundred.
pub const STEPS: u64 = 3_000_000;

/// Checks each key. The first one that is not linearizable causes an error that shows its whole history.
pub fn check(events: &[Event]) -> Result<Checked> {
    check_within(events, STEPS)
}

fn check_within(events: &[Event], steps: u64) -> Result<Checked> {
    let mut keys: BTreeMap<&str, Vec<&Event>> = BTreeMap::new();
    events.iter().for_each(|event| keys.entry(&event.key).or_default().push(event));
    let mut checked = Checked { keys: keys.len(), operations: events.len(), ..Checked::default() };
    checked.unknown = events.iter().filter(|event| event.answer == Answer::Unknown).count();
    for (key, mut events) in keys {
        events.sort_by_key(|event| event.called_ns);
        match search::verdict(&events, steps) {
            search::Verdict::Linearizable => {}
            search::Verdict::BudgetExceeded => checked.unproven.push(key.into()),
            search::Verdict::Violation => {
                let lines: Vec<String> = events.iter().map(|event| format!("  {event}")).collect();
                bail!("{key} is not linearizable: no order explains these operations:\n{}", lines.join("\n"));
            }
        }
    }
    Ok(checked)
}
