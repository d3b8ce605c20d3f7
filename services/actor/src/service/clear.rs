//! Lets a message end its actor (P33).
//!
//! What the actor has stored is deleted. Its waiting messages, unfinished calls and dead letters stay, and so does its
//! record until they are gone.

use super::events;
use super::rows::*;
use crate::api::*;
use sdk::prelude::*;

/// Returns the error for a turn that would lose something by clearing its actor.
pub fn check(outcomes: &[Outcome]) -> Option<Problem> {
    let at = outcomes.iter().position(|outcome| outcome.clears_actor && outcome.error.is_none())?;
    if at + 1 < outcomes.len() {
        return Some(problem(FAILED, "a message that clears its actor must be the last of its turn"));
    }
    let detail = "clearing an actor deletes its events, so watchers would miss those of this message. Emit them, and \
                  clear the actor later with a timer";
    (!outcomes[at].events.is_empty()).then(|| problem(FAILED, detail))
}

/// Deletes the state, rows, timers and events. The caller must save or delete the record.
pub fn apply(tx: &mut Tx, record: &mut Record) -> Result<()> {
    for (name, _) in tx.scan(&TIMERS).take(TIMERS_MAX as usize)? {
        tx.cancel_timer(&timer_name(&name))?;
    }
    tx.delete_table(&TIMERS);
    tx.delete_table(&ROWS);
    events::delete(tx)?;
    (record.state_version, record.timers, record.rows) = (0, 0, 0);
    // Watchers must be admitted again before they see the events of the next actor with this key.
    record.incarnation = tx.new_id();
    record.created = tx.now();
    tx.delete(&STATE)
}
