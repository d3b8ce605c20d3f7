//! Keeps a run on one version of its workflow, if its edition or the option `pinned` says so.
//!
//! Such a run tells its class when it begins and ceases to need a version, and a deploy deletes no version that is
//! needed. [`moves`](super::moves) decides when a run may change its version.

use super::code_changes::Differences;
use super::journal::{Journal, Kind, Pin, State, Status};
use crate::api::*;
use crate::service::classes;
use sdk::Format;
use sdk::prelude::*;

/// A change of a run to the version in use.
pub struct Move<'a> {
    target: &'a Loaded,
    is_format_6: bool,
    /// What a check has found, if one was made.
    pub differences: Option<Differences>,
    /// Why the run moves only with `force`.
    pub objection: Option<String>,
}

impl<'a> Move<'a> {
    pub fn unchecked(cx: &Cx, target: &'a Loaded) -> Move<'a> {
        Move { target, is_format_6: cx.is_active(Format::V6), differences: None, objection: None }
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
        let Loaded { class, settings, code, is_pinned, .. } = planned.target;
        let state = &mut self.state;
        if self.steps.is_empty() {
            state.edition = settings.edition;
        }
        let always_pins = state.rules().pins_runs;
        state.pin = (*is_pinned || always_pins).then_some(Pin { version: class.version, created: class.created });
        state.version = if planned.is_format_6 { class.version } else { 0 };
        state.changes.script = if always_pins { code.digest.clone() } else { String::new() };
        let Some(differences) = &planned.differences else { return };
        state.checkpoint.clear();
        for row in self.steps.values_mut().filter(|row| row.order == 0) {
            row.checkpoint.clear();
            // An abandoned wait must not take the signal of the one that replaces it.
            row.is_lost |= row.kind == Kind::Signal && differences.unasked.contains(&row.position);
        }
    }
}

/// Returns whether a run may change to `target` only after a check of its whole history.
pub fn needs_check(state: &State, target: &Loaded) -> bool {
    state.rules().pins_runs || target.settings.rules().pins_runs
}

/// Returns a run's pin. If a deploy has turned pinning on since its last replay, that is the version of this replay.
pub fn pin_of(state: &State, in_use: &Loaded) -> Option<Pin> {
    let Class { version, created, .. } = in_use.class;
    let has_version =
        state.replayed.is_some() && state.version > 0 && created <= state.restarted.unwrap_or(state.created);
    // Under edition 2026, a retry or a rollback gives such a run the version in use.
    let stays = needs_check(state, in_use) || state.status == Status::Running && state.version <= version;
    state.pin.or((in_use.is_pinned && has_version && stays).then_some(Pin { version: state.version, created }))
}

/// Reads the version with which a run's steps continue. Returns `None` if the run's next turn must decide that.
pub async fn find(cx: &Cx, class: &str, state: &State) -> Result<Option<Loaded>> {
    let Some(in_use) = classes::find(cx, class).await? else { return Ok(None) };
    let own = pinned(cx, &in_use, state).await?;
    Ok(own.or((!needs_check(state, &in_use)).then_some(in_use)))
}

/// Reads the version that a run is pinned to, if it still exists.
pub async fn pinned(cx: &Cx, in_use: &Loaded, state: &State) -> Result<Option<Loaded>> {
    let Some(pin) = pin_of(state, in_use).filter(|pin| pin.created == in_use.class.created) else { return Ok(None) };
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
