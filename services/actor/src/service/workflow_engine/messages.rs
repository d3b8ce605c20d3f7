//! How each message changes a run's journal. A message that is refused changes nothing.

use super::backoff::backoff;
use super::journal::*;
use super::not_found;
use super::versions::Move;
use crate::api::runs::*;
use crate::api::{METHOD_NOT_FOUND, Message};
use sdk::prelude::*;

pub const START: &str = "start";
/// The message of the run's timer.
pub const ALARM: &str = "alarm";
/// The message that reports the result of an attempt.
pub const REPORT: &str = "report";
/// The message that lists the attempts whose request ids now last until its `due`.
pub const PROTECTED: &str = "protected";

/// A step fails after this many attempts whose replay did not reach it. One such miss is normal after an upgrade.
const MISSES_MAX: u32 = 10;

/// The arguments of any message.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Args {
    pub signal: String,
    pub value: Json,
    pub force: bool,
    /// The time for which the timer was set.
    pub due: Time,
    /// The id of the attempt that `report` describes.
    pub attempt: String,
    pub report: Report,
    #[serde(skip_serializing_if = "is_default")]
    pub details: Details,
    #[serde(skip_serializing_if = "is_default")]
    pub remedies: Remedies,
}

/// How an attempt ended.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    pub result: Json,
    pub error: Option<StepError>,
    /// Jobs store this struct by position, and those of format 5 had their refused calls here.
    pub refused: Vec<String>,
    /// Whether the step did not begin, because the run was cancelled or the code did not reach it.
    pub is_missed: bool,
    /// Whether the attempt may have begun on a node that was then lost.
    pub is_repeated: bool,
}

/// What a turn knows when it handles a message.
pub struct TurnContext<'a> {
    pub entity: &'a str,
    /// The revision of the class, which is empty if it is not deployed.
    pub code: &'a str,
    /// The change of version that the message asks for.
    pub planned: Option<&'a Move<'a>>,
    pub now: Time,
}

/// Handles a message, and returns whether it started the run.
pub fn handle(run: &mut Option<Journal>, message: &Message, context: &TurnContext) -> Result<bool> {
    let (args, method): (Args, _) = (decode(message.args.clone())?, message.method.as_str());
    let Some(journal) = run.as_mut() else {
        if method == START {
            let (seed, input, now) = (message.id.clone(), args.value, context.now);
            let state = State { seed, input, created: now, updated: now, ..State::default() };
            *run = Some(Journal { state, ..Journal::default() });
        } else if ![ALARM, REPORT, PROTECTED].contains(&method) {
            return Err(not_found(context.entity));
        }
        return Ok(method == START);
    };
    // The clock may be behind the timer's due time or the run's last update, and time must not go backwards.
    let now = context.now.max(journal.state.updated).max(args.due);
    match method {
        START | ADOPT_PIN => return Ok(false),
        PROTECTED => {
            journal.record_protection(decode(args.value)?, args.due);
            return Ok(false);
        }
        "signal" => journal.add_signal(args.signal, args.value, now)?,
        "cancel" | "undo" if journal.state.status == Status::Cancelled => return Ok(false),
        "undo" => {
            if journal.state.status != Status::Failed {
                journal.check_running()?;
            }
            journal.request_undo();
        }
        "cancel" => {
            journal.check_cancellable()?;
            journal.state.updated = now;
            journal.cancel();
        }
        "retry" | "upgrade" => journal.retry(args.force, &args.remedies, context)?,
        MOVE | CHECK_MOVE => {
            if journal.state.status != Status::Failed {
                journal.check_running()?;
            }
            let Some(planned) = context.planned else { return Ok(false) };
            planned.admit(args.force)?;
            if method == CHECK_MOVE {
                return Ok(false);
            }
            journal.upgrade(planned);
        }
        "delete" if journal.is_stopped() => {
            return Err(RUN_NOT_FINISHED.because("the run has stopped for a review, so cancel it first"));
        }
        "delete" if journal.is_running() || journal.in_flight() > 0 => {
            return Err(RUN_NOT_FINISHED.because("the run or one of its steps is still running"));
        }
        "delete" => *run = None,
        ALARM if journal.state.expires.is_some_and(|expires| expires <= args.due) => *run = None,
        ALARM | REPORT => {
            journal.state.updated = now;
            journal.record_details(&args.attempt, args.details);
            if method == ALARM { journal.pass_time(args.due) } else { journal.record(&args.attempt, args.report) }
        }
        other => return Err(METHOD_NOT_FOUND.because(format!("a run has no method {other}"))),
    }
    if let Some(journal) = run {
        journal.state.updated = now;
    }
    Ok(false)
}

impl Journal {
    /// Records how an attempt has ended, even if the run has been cancelled meanwhile.
    pub fn record(&mut self, attempt: &str, mut report: Report) {
        if let Err(why) = self.check_room(&report.result) {
            report.error.get_or_insert(StepError::after_return(why));
        }
        let (is_unfinished, state) = (self.is_unfinished(), &mut self.state);
        let is_meant = |step: &&mut StoredStep| step.status == StepStatus::Running && step.attempt == attempt;
        let Some(step) = self.steps.values_mut().find(is_meant) else { return };
        if report.is_missed {
            (step.status, step.misses) = (StepStatus::Pending, step.misses + 1);
            step.attempts -= u32::from(!report.is_repeated);
            step.started = step.started.filter(|_| step.attempts > 0);
            if !is_unfinished && report.is_repeated {
                step.fail(state, StepError::unknown("the attempt was cut off, and the run was cancelled"));
            } else if step.misses >= MISSES_MAX {
                let why = "the workflow does not reach this step each time that it is replayed with the same results";
                step.fail(state, StepError::of(Reason::internal("not_deterministic"), why));
            }
            return;
        }
        let Some(mut error) = report.error else {
            (step.result, step.has_returned) = (report.result, false);
            return step.finish(state, StepStatus::Completed);
        };
        // If an earlier attempt's outcome is unknown, the step's outcome stays unknown unless this attempt was refused.
        let is_refusal = (400..429).contains(&error.code);
        error.is_unknown |= !is_refusal && step.error.as_ref().is_some_and(|earlier| earlier.is_unknown);
        step.failures += 1;
        step.has_returned |= error.is_after_return();
        if is_unfinished && state.holds_back(step) && !error.is_after_return() {
            (step.status, step.error) = (StepStatus::Pending, Some(error));
            return;
        }
        if !is_unfinished || error.is_final || step.policy.once || step.failures > step.policy.retries_after(&error) {
            return step.fail(state, error);
        }
        step.due = Some(state.updated.plus(backoff(step, state.updated)));
        (step.status, step.error) = (StepStatus::Retrying, Some(error));
    }
}
