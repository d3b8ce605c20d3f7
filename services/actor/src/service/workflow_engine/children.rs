//! Child runs. A child is an ordinary run, and one row in the journal of its parent.
//!
//! The two exchange messages, which are committed with their turns and arrive once and in order. The parent sends
//! [`START`] when its code asks for the child, and again for each retry. Every `START` is answered with [`ENDED`], so a
//! parent never reads its child, which may have expired.

use super::journal::*;
use crate::api::runs::*;
use crate::api::{DeliverRequest, Message};
use crate::service::rows::{NESTING_MAX, is_too_deep};
use guest::code::digest;
use sdk::prelude::*;
use serde_json::json;

pub(super) const START: &str = "start_child";
pub(super) const ENDED: &str = "child_ended";
pub const CANCEL: &str = "cancel_child";
pub const UNDO: &str = "undo_child";

/// A child runs with the scopes of its own workflow, so its parent needs the same scope as any caller that starts it.
pub const SCOPE: &str = "workflow:Start";
/// The most children that one turn starts, so that their inputs fit into its commit.
const STARTS_MAX: usize = 16;
const DEPTH_MAX: u32 = 16;

const CHILD_FAILED: Reason = Reason::internal("child_failed");
const CHILD_CANCELLED: Reason = Reason::conflict("child_cancelled");

/// The child that a function asks for.
#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct WantedChild {
    workflow: String,
    /// It is generated if it is empty.
    id: String,
    input: Json,
}

/// The arguments of a message between a parent and its child.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Args {
    pub(super) parent: Parent,
    pub(super) child: Child,
    /// The child's input or result.
    pub(super) value: Json,
    pub(super) error: Option<StepError>,
    /// Whether the parent is a [migrated](super::review) run, which makes the child one too.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_migrated: bool,
}

pub(super) fn message(entity: &str, method: &str, args: Args) -> DeliverRequest {
    let message = Message::default().method(method.into()).args(Json(json!(args)));
    DeliverRequest::default().entity(entity.into()).message(message)
}

/// Fails unless the input of a child or of a restart can be stored.
pub fn check_input(input: &Json) -> Result<(), String> {
    if bytes(input) > VALUE_BYTES_MAX || is_too_deep(&input.0) {
        return Err(format!("an input may have {} KiB of JSON, and {NESTING_MAX} levels", VALUE_BYTES_MAX >> 10));
    }
    Ok(())
}

impl WantedChild {
    pub fn check(&self, state: &State) -> Result<(), String> {
        let name = &self.workflow;
        let is_word = name.len() <= 64 && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        if !is_word || !name.starts_with(|first: char| first.is_ascii_alphabetic()) {
            return Err(format!("flow.child: {name:?} is not the name of a workflow"));
        }
        if self.id.len() > 256 {
            return Err("flow.child: the id may have 256 bytes".into());
        }
        if state.parent.depth >= DEPTH_MAX {
            return Err(format!("flow.child: child runs may be nested {DEPTH_MAX} levels deep"));
        }
        check_input(&self.input).map_err(|why| format!("flow.child: {why}"))
    }
}

/// Returns whether a turn that has sent these messages can start another child.
pub fn has_room(outbox: &[DeliverRequest]) -> bool {
    outbox.iter().filter(|sent| sent.message.method == START).count() < STARTS_MAX
}

impl StoredStep {
    pub fn is_running_child(&self) -> bool {
        self.kind == Kind::Child && self.status == StepStatus::Waiting
    }

    /// Returns the message that starts the child of a pending row, or retries it.
    pub fn start_child(&mut self, state: &State, entity: &str, wanted: WantedChild) -> DeliverRequest {
        self.attempt = digest(format!("{} child {}", state.seed, self.name).as_bytes());
        if !self.child.has_run {
            let id = if wanted.id.is_empty() { &self.attempt[..32] } else { wanted.id.as_str() };
            self.child.entity = run_entity(&wanted.workflow, id);
        }
        (self.status, self.attempts) = (StepStatus::Waiting, self.attempts + 1);
        self.started.get_or_insert(state.updated);
        let (row, depth) = (self.attempt.clone(), state.parent.depth + 1);
        let parent = Parent { entity: entity.into(), row, number: self.attempts, depth };
        let (child, is_migrated) = (self.child.clone(), state.is_migrated());
        message(&self.child.entity, START, Args { parent, child, value: wanted.input, error: None, is_migrated })
    }
}

impl Journal {
    /// Tells the parent, if there is one, how the run has ended.
    pub fn tell_parent(&mut self) {
        let State { parent, status, result, error, .. } = &self.state;
        let error = match status {
            _ if parent.entity.is_empty() => return,
            Status::Running => return,
            // The parent would compensate for work that has not failed.
            Status::Failed if self.is_stopped() => return,
            Status::Completed => None,
            Status::Cancelled => Some(StepError::of(CHILD_CANCELLED, "the child run was cancelled")),
            Status::Failed => Some(self.error_for_parent(error)),
        };
        // A child whose workflow is misspelt has done nothing, so new code may ask for another in its place.
        let child = Child { has_run: !self.steps.is_empty() || self.state.restarts > 0, ..Child::default() };
        let value = if error.is_none() { result.clone() } else { Json::default() };
        let args = Args { parent: parent.clone(), child, value, error, ..Args::default() };
        self.outbox.push(message(&parent.entity, ENDED, args));
    }

    /// Returns the error of a failed run, whose outcome is unknown if that of the step that ended it is.
    pub(super) fn error_for_parent(&self, message: &str) -> StepError {
        let is_unknown = |step: &StoredStep| step.name == self.state.failed_step && step.status == StepStatus::Unknown;
        if self.steps.values().any(|row| row.has_returned && row.is_withheld(&self.state)) {
            return StepError::after_return(message);
        }
        StepError { is_unknown: self.steps.values().any(is_unknown), ..StepError::of(CHILD_FAILED, message) }
    }

    /// Sends [`CANCEL`] or [`UNDO`] to the children that are running. A failed child that was about to be retried
    /// gets `UNDO` too, so that a retry of its own does not resume its work.
    pub fn tell_children(&mut self, method: &str) {
        let awaits_retry = |step: &StoredStep| step.status == StepStatus::Pending && step.child.has_run;
        for step in self.steps.values().filter(|step| step.is_running_child() || method == UNDO && awaits_retry(step)) {
            if method == CANCEL || self.state.holds_back(step) {
                let parent = Parent { row: step.attempt.clone(), ..Parent::default() };
                self.outbox.push(message(&step.child.entity, method, Args { parent, ..Args::default() }));
            }
        }
    }

    pub(super) fn record_child(&mut self, Args { parent, child, value, mut error, .. }: Args) {
        let too_large = self.check_room(&value).err().map(StepError::after_return);
        let is_meant = |step: &&mut StoredStep| {
            step.is_running_child() && step.attempt == parent.row && step.attempts == parent.number
        };
        let Some(step) = self.steps.values_mut().find(is_meant) else { return };
        step.child.has_run |= child.has_run;
        // A child that has not run again says nothing about the outcome of its earlier run.
        if let Some(error) = error.as_mut().filter(|_| !child.has_run) {
            error.is_unknown |= step.error.as_ref().is_some_and(|earlier| earlier.is_unknown);
        }
        let error = error.or(too_large);
        step.has_returned = error.as_ref().is_some_and(StepError::is_after_return);
        match error {
            Some(error) if self.state.holds_back(step) && !step.has_returned => {
                (step.status, step.error) = (StepStatus::Pending, Some(error))
            }
            Some(error) => step.fail(&mut self.state, error),
            None => {
                step.result = value;
                step.finish(&mut self.state, StepStatus::Completed);
            }
        }
    }
}

impl StepError {
    pub fn is_of_cancelled_child(&self) -> bool {
        self.reason == CHILD_CANCELLED.word
    }
}
