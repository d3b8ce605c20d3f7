//! Runs the linearizability checker within a budget.

use super::{Answer, Event, Operation, Value};
use std::cell::Cell;
use todc_utils::linearizability::history::Action;
use todc_utils::{History, Specification, WGLChecker};

pub enum Verdict {
    Linearizable,
    Violation,
    /// The budget ran out, so the result is unknown.
    BudgetExceeded,
}

thread_local! {
    /// The steps left for the search on this thread. The checker has no budget of its own, but calls the specification
    /// at each step.
    static STEPS_LEFT: Cell<u64> = const { Cell::new(0) };
}

/// Searches for a linearization of one key's operations, which must be sorted by their call times.
pub fn verdict(events: &[&Event], steps: u64) -> Verdict {
    // Calls sort before replies with the same timestamp, so an operation that starts just as another ends counts as
    // overlapping it.
    let mut moments = vec![];
    for (n, event) in events.iter().enumerate() {
        let step = Step { operation: event.operation, answer: event.answer };
        match (event.operation, event.answer) {
            // A read without a reply constrains nothing.
            (Operation::Get, Answer::Unknown) => continue,
            (_, Answer::Unknown) => moments.push((u64::MAX, 1, n, Action::Response(step))),
            (_, Answer::Done(_)) => moments.push((event.returned_ns, 1, n, Action::Response(step))),
        }
        moments.push((event.called_ns, 0, n, Action::Call(step)));
    }
    if moments.is_empty() {
        return Verdict::Linearizable;
    }
    moments.sort_by_key(|(at, kind, n, _)| (*at, *kind, *n));
    // The checker sees each operation as a separate process, because a client continues after an operation with an
    // unknown outcome.
    let actions = moments.into_iter().map(|(_, _, n, action)| (n, action)).collect();
    STEPS_LEFT.set(steps);
    match (WGLChecker::<Key>::is_linearizable(History::from_actions(actions)), STEPS_LEFT.get()) {
        (true, _) => Verdict::Linearizable,
        (false, 0) => Verdict::BudgetExceeded,
        (false, _) => Verdict::Violation,
    }
}

/// An operation and its answer.
#[derive(Clone, Copy, Debug)]
struct Step {
    operation: Operation,
    answer: Answer,
}

/// The sequential specification of a `cache` key.
struct Key;

impl Specification for Key {
    type State = Value;
    type Operation = Step;

    fn init() -> Value {
        None
    }

    /// Returns whether the operation's reply is possible in this state, and the state afterwards.
    fn apply(step: &Step, state: &Value) -> (bool, Value) {
        let left = STEPS_LEFT.get().saturating_sub(1);
        STEPS_LEFT.set(left);
        if left == 0 {
            // Reject every further step, so that the search ends at once.
            return (false, *state);
        }
        let (after, returned) = match step.operation {
            Operation::Get => (*state, *state),
            Operation::Set(value) => (Some(value), None),
            Operation::Delete => (None, None),
            Operation::Add(by) => {
                let sum = Some(state.unwrap_or(0).wrapping_add(by));
                (sum, sum)
            }
        };
        match step.answer {
            Answer::Done(reply) => (reply == returned, after),
            Answer::Unknown => (true, after),
        }
    }
}
