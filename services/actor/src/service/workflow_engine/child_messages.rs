//! Handles the messages between a run and its [children](super::children).

use super::children::{Args, CANCEL, ENDED, START, UNDO, message};
use super::journal::*;
use super::messages::TurnContext;
use super::name_and_id;
use crate::api::runs::*;
use crate::api::{DeliverRequest, Message};
use sdk::prelude::*;

pub const METHODS: [&str; 4] = [START, ENDED, CANCEL, UNDO];
const RUN_EXISTS: Reason = Reason::conflict("run_exists");

fn failure(parent: &Parent, error: StepError) -> DeliverRequest {
    message(&parent.entity, ENDED, Args { parent: parent.clone(), error: Some(error), ..Args::default() })
}

/// Handles one of [`METHODS`], and returns the answer to a `START` that is refused. Nobody waits for the outcome of
/// these messages, so those that no longer apply are ignored.
pub fn handle(run: &mut Option<Journal>, message: &Message, context: &TurnContext) -> Result<Option<DeliverRequest>> {
    let (args, method): (Args, _) = (decode(message.args.clone())?, message.method.as_str());
    let Some(journal) = run.as_mut() else {
        return Ok(if method == START { create(run, args, context) } else { None });
    };
    if method != ENDED && journal.state.parent.row != args.parent.row {
        let (name, id) = name_and_id(context.entity);
        let error = StepError::of(RUN_EXISTS, format!("the workflow {name} already has a run {id:?}"));
        return Ok((method == START).then(|| failure(&args.parent, error)));
    }
    journal.state.updated = context.now.max(journal.state.updated);
    match method {
        ENDED => journal.record_child(args),
        START => {
            journal.state.parent = args.parent;
            if journal.state.status != Status::Failed || journal.is_stopped() {
                journal.tell_parent();
            } else if let Err(error) =
                journal.retry(args.child.force, &Remedies::default().afresh(args.child.afresh), context)
            {
                return Ok(Some(failure(&journal.state.parent, journal.error_for_parent(&error.detail))));
            }
        }
        UNDO if matches!(journal.state.status, Status::Running | Status::Failed) => journal.request_undo(),
        _ if !journal.is_unfinished() => {}
        _ => journal.cancel(),
    }
    Ok(None)
}

fn create(run: &mut Option<Journal>, args: Args, context: &TurnContext) -> Option<DeliverRequest> {
    let (Args { parent, child, value: input, is_migrated, .. }, now) = (args, context.now);
    if child.has_run && !child.force {
        let why = "the child run was deleted or has expired. A forced retry starts it again from the top";
        return Some(failure(&parent, StepError::of(RUN_NOT_FOUND, why)));
    }
    // A restored parent that starts the child again gives its steps the same keys.
    let seed = format!("{}-{}", parent.row, parent.number);
    let review = if is_migrated { Review::Passed } else { Review::None };
    let state = State { seed, input, parent, created: now, updated: now, review, ..State::default() };
    *run = Some(Journal { state, ..Journal::default() });
    None
}
