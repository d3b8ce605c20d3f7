//! Keeps a run on one version of its workflow.
//!
//! A run tells its class when it begins and ceases to need a version, and a deploy deletes no version that is
//! needed. [`moves`](super::moves) decides when a run may change its version.

use super::code_changes::Differences;
use super::journal::{Journal, Kind, Pin, Review, State, Status};
use crate::api::*;
use crate::service::classes;
use sdk::prelude::*;

/// A change of a run to the version in use.
pub struct Move<'a> {
    target: &'a Loaded,
    /// What a check has found, if one was made.
    pub differences: Option<Differences>,
    /// Why the run moves only with `force`.
    pub objection: Option<String>,
}

impl<'a> Move<'a> {
    pub fn unchecked(target: &'a Loaded) -> Move<'a> {
        Move { target, differences: None, objection: None }
    }

    pub fn admit(&self, force: bool) -> Result<()> {
        match &self.objection {
            Some(why) if !force => Err(runs::UNSAFE_RETRY.because(why.clone())),
            _ => Ok(()),
        }
    }
}

impl Journal {
    /// Puts a running or failed run on the version in use, without retrying it.
    pub fn upgrade(&mut self, planned: &Move) {
        self.move_to(planned);
        self.end_default_backoffs();
        // A later retry must know that this code has not seen the failure.
        self.state.code.clear();
    }

    pub fn move_to(&mut self, planned: &Move) {
        let Loaded { class, code, .. } = planned.target;
        let state = &mut self.state;
        state.pin = Some(Pin { version: class.version, created: class.created });
        state.version = class.version;
        state.changes.script = code.digest.clone();
        let Some(differences) = &planned.differences else { return };
        state.checkpoint.clear();
        for row in self.steps.values_mut().filter(|row| row.order == 0) {
            row.checkpoint.clear();
            // An abandoned wait must not take the signal of the one that replaces it.
            row.is_lost |= row.kind == Kind::Signal && differences.unasked.contains(&row.position);
        }
    }
}

/// Reads the version with which a run's steps continue. Returns `None` if the run's next turn must decide that.
pub async fn find(cx: &Cx, class: &str, state: &State) -> Result<Option<Loaded>> {
    let Some(in_use) = classes::find(cx, class).await? else { return Ok(None) };
    if state.review == Review::Requested { Ok(None) } else { pinned(cx, &in_use, state).await }
}

/// Reads the version that a run is pinned to, if it still exists.
pub async fn pinned(cx: &Cx, in_use: &Loaded, state: &State) -> Result<Option<Loaded>> {
    let Some(pin) = state.pin.filter(|pin| pin.created == in_use.class.created) else { return Ok(None) };
    // A workflow that has been restored without its runs gives the numbers of its later versions to other code.
    Ok(read(cx, in_use, pin.version).await?.filter(|loaded| state.changes.admits(&loaded.code.digest)))
}

/// Reads a version of the workflow, unless it has been deleted.
pub async fn read(cx: &Cx, in_use: &Loaded, version: i32) -> Result<Option<Loaded>> {
    if version == in_use.class.version {
        return Ok(Some(in_use.clone()));
    }
    match cx.call(LoadRequest { entity: class_id(&in_use.class.name), version }).await {
        Err(error) if error.is(&NOT_FOUND) || error.is(&CLASS_NOT_FOUND) => Ok(None),
        loaded => loaded.map(Some),
    }
}

/// Returns the version that must be kept for a run. A failed run needs it for a retry.
pub fn needed(state: &State) -> Option<Pin> {
    state.pin.filter(|_| matches!(state.status, Status::Running | Status::Failed))
}

/// Returns the message that tells the class about a change of [`needed`].
pub fn change(turn: &Turn, old: Option<Pin>, new: Option<Pin>) -> Option<runs::PinRequest> {
    let [from, to] = [old, new].map(|pin| pin.map_or(0, |pin| pin.version.unsigned_abs()));
    (old != new).then(|| runs::PinRequest { entity: class_id(&turn.class), id: turn.key.clone(), from, to })
}
