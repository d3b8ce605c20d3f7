//! Records the writes that the attempts of one invocation have made, to explain the error when a retry writes something
//! different.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// The most writes that are remembered.
const WRITES_MAX: usize = 1000;
/// The most writes that an explanation names.
const NAMED_MAX: usize = 50;

/// Collects the writes of an attempt, after those of earlier attempts. A write is named like `wallet.Debit #1`.
#[derive(Default)]
pub struct Effects(Mutex<State>);

#[derive(Default)]
struct State {
    writes: Vec<String>,
    /// The first write of this attempt that differed from the same write of an earlier one.
    conflict: Option<String>,
}

impl Effects {
    pub(crate) fn after(writes: Vec<String>) -> Effects {
        Effects(Mutex::new(State { writes, conflict: None }))
    }

    pub(crate) fn writes(&self) -> Vec<String> {
        self.lock().writes.clone()
    }

    pub(crate) fn add(&self, write: String) {
        let writes = &mut self.lock().writes;
        if writes.len() < WRITES_MAX && !writes.contains(&write) {
            writes.push(write);
        }
    }

    /// Records that `write` was refused because it differs from an earlier attempt's, and returns the explanation.
    pub(crate) fn add_conflict(&self, write: String) -> String {
        let mut state = self.lock();
        let explanation = explain(&write, &state.writes);
        state.conflict.get_or_insert(write);
        explanation
    }

    /// Returns the explanation of this attempt's first conflict, if it had one.
    pub(crate) fn conflict(&self) -> Option<String> {
        let state = self.lock();
        state.conflict.as_ref().map(|write| explain(write, &state.writes))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn explain(conflict: &str, writes: &[String]) -> String {
    let named = match writes.len() {
        0 => "none".into(),
        1..=NAMED_MAX => writes.join(", "),
        all => format!("{} and {} more", writes[..NAMED_MAX].join(", "), all - NAMED_MAX),
    };
    format!(
        "an earlier attempt under this request id failed or did not finish, and it made the call {conflict} with a \
         different body. That call stands, and this one was refused. Calls that are known to have taken effect: {named}"
    )
}
