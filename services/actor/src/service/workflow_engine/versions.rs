//! Keeps the runs of a workflow with the option `pinned` on one version.
//!
//! Such a run tells its class when it begins and ceases to need a version, and a deploy deletes no version that is
//! needed.

use super::journal::{Journal, Pin, State, Status};
use crate::api::*;
use crate::service::classes;
use sdk::Format;
use sdk::prelude::*;

/// Reads the version with which a run continues. Returns `None` if the workflow is not deployed.
pub async fn find(cx: &Cx, class: &str, state: &State) -> Result<Option<Loaded>> {
    let Some(in_use) = classes::find(cx, class).await? else { return Ok(None) };
    Ok(Some(pinned(cx, &in_use, state).await?.unwrap_or(in_use)))
}

/// Returns the version with which a run continues, and records it in its state.
pub async fn choose(cx: &Cx, in_use: Option<&Loaded>, journal: &mut Journal) -> Result<Option<Loaded>> {
    let state = &mut journal.state;
    let Some(in_use) = in_use else { return Ok(None) };
    let (pinned, Class { version, created, .. }) = (pinned(cx, in_use, state).await?, &in_use.class);
    if pinned.is_none() {
        state.pin = in_use.is_pinned.then_some(Pin { version: *version, created: *created });
        state.version = if cx.is_active(Format::V6) { *version } else { 0 };
        if journal.steps.is_empty() {
            state.edition = in_use.settings.edition;
        }
    }
    Ok(pinned.or_else(|| Some(in_use.clone())))
}

/// Reads the version that a run is pinned to, unless it is the one in use or has been deleted with its workflow.
async fn pinned(cx: &Cx, in_use: &Loaded, state: &State) -> Result<Option<Loaded>> {
    let class = &in_use.class;
    let Some(pin) = state.pin.filter(|pin| pin.created == class.created && pin.version != class.version) else {
        return Ok(None);
    };
    match cx.call(LoadRequest { entity: class_id(&class.name), version: pin.version }).await {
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
