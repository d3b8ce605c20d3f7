//! Records the writes that the attempts of one invocation have made, to explain the error when a retry writes something
//! different.
//!
//! A refusal is stored under its request id like any reply, so a retry that is meant to succeed needs a new id for the
//! refused write. [`Effects::refused`] says which writes can safely get one.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The most writes that are remembered.
const WRITES_MAX: usize = 1000;
/// The most writes that the error message about a conflicting retry lists.
const NAMED_MAX: usize = 50;

/// Collects the writes of an attempt and appends them to the writes of earlier attempts. A write is named like
/// `wallet.Debit #1`.
#[derive(Default)]
pub struct Effects(Mutex<State>);

#[derive(Default)]
struct State {
    writes: Vec<String>,
    /// The first write of this attempt that differed from the same write of an earlier one.
    conflict: Option<String>,
    /// In how many earlier attempts each write was refused.
    refusals: BTreeMap<String, u32>,
    /// The writes that were refused in this attempt, in the order of their replies.
    refused: Vec<String>,
    /// For each write that may have taken effect, how many refusals the guest had received when it began.
    refused_before: Vec<usize>,
}

impl Effects {
    pub(crate) fn after(writes: Vec<String>) -> Effects {
        Effects(Mutex::new(State { writes, ..State::default() }))
    }

    /// Starts a new attempt. `refusals` counts how often [`Effects::refused`] returned each write in earlier attempts.
    /// The counts must be stored before the attempt begins, because they are part of the request ids.
    pub fn after_refusals(refusals: BTreeMap<String, u32>) -> Effects {
        Effects(Mutex::new(State { refusals, ..State::default() }))
    }

    /// Returns the refused writes that a retry can safely repeat under a new request id. A refused write is omitted if
    /// the guest then began another write that may have taken effect. That write may be the guest's fallback for the
    /// refused one, and the two must not both take effect.
    pub fn refused(&self) -> Vec<String> {
        let state = self.lock();
        state.refused[state.refused_before.iter().copied().max().unwrap_or(0)..].to_vec()
    }

    /// Returns the suffix that gives a write a new request id after earlier attempts were refused. It is empty if none
    /// were.
    pub(crate) fn suffix(&self, write: &str) -> String {
        self.lock().refusals.get(write).map(|count| format!("-{count}")).unwrap_or_default()
    }

    /// Records that a write begins, and returns the value to pass to [`Effects::had_no_effect`].
    pub(crate) fn begin(&self) -> usize {
        let mut state = self.lock();
        let seen = state.refused.len();
        state.refused_before.push(seen);
        seen
    }

    /// Records that a write did not run, or was refused.
    pub(crate) fn had_no_effect(&self, begun: usize, refused: Option<String>) {
        let mut state = self.lock();
        if let Some(at) = state.refused_before.iter().position(|seen| *seen == begun) {
            state.refused_before.swap_remove(at);
        }
        state.refused.extend(refused);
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
