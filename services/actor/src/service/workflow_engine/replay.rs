//! Replays a workflow's function, and starts the steps that it waits for. The JavaScript side of this interface is the
//! prelude, `wasm/prelude/workflow.js`.
//!
//! The user's script can tamper with the prelude's reply, so every limit is checked here too.

use super::children::{self, WantedChild};
use super::code_changes::Differences;
use super::ending::End;
use super::journal::*;
use super::name_and_id;
use crate::api::runs::*;
use crate::api::{BAD_ENV, Loaded};
use crate::service::rows::{NESTING_MAX, is_too_deep};
use crate::service::script;
use guest::code::digest;
use guest::engine::{Failure, Report};
use sdk::prelude::*;
use serde_json::{Value, json};
use std::time::Duration;

/// The maximum length of a step's name, including the number that is appended to distinguish repeated sleeps and waits.
const NAME_BYTES_MAX: usize = 136;
/// The most signals that one wait may name.
const ANY_OF_MAX: usize = 16;
const WAIT_MAX: Duration = Duration::from_secs(3650 * 86_400);
const KEEP_SECONDS_MAX: u32 = 365 * 86_400;
/// A run fails when this many replays in a row have crashed or timed out. The first failures are tolerated, because a
/// busy node can cause them.
const CRASHES_MAX: u32 = 3;

/// The result of a replay: the steps that the workflow function waits for, and how it ended, if it did.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Replayed {
    /// The steps that the function has asked for, and that have not finished. Stored steps that cannot begin now
    /// may be left out.
    pub open: Vec<Wanted>,
    pub end: Option<End>,
    pub keep_seconds: Option<u32>,
    /// The failures that nothing has awaited.
    pub unawaited: Vec<String>,
    /// Whether the script has read a value outside its steps that the next replay will not get.
    pub is_unrepeatable: bool,
    /// The keys of the sleeps, waits and children that the function has not awaited, and that further work follows.
    pub before_work: Vec<String>,
    /// The new values of [`StoredStep::draws`], by the keys of their rows.
    draws: Vec<(String, u64)>,
    checkpoint: String,
    /// Whether nothing was replayed, because the engine does not have the request's checkpoint.
    pub lacks_checkpoint: bool,
    /// It is absent if the function could not be replayed.
    pub differences: Option<Differences>,
}

/// A step, a sleep or a wait that the workflow function has requested.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Wanted {
    pub kind: Kind,
    pub name: String,
    pub after: u32,
    signal: String,
    pub any_of: Vec<String>,
    policy: Policy,
    /// When a sleep ends or a wait times out, as a delay or in milliseconds since 1970.
    seconds: Option<f64>,
    until: Option<f64>,
    #[serde(skip)]
    pub is_lost: bool,
    checkpoint: String,
    is_protected: bool,
    /// It is left out if there are too many children for one turn.
    child: Option<WantedChild>,
}

impl Replayed {
    pub fn wants_children(&self) -> bool {
        self.open.iter().any(|wanted| wanted.kind == Kind::Child)
    }

    fn restarts(&self) -> bool {
        self.end.as_ref().is_some_and(|end| end.is_restart)
    }

    /// Returns the first line of the error with which the function has ended, if any.
    pub fn error(&self) -> Option<&str> {
        self.end.as_ref()?.error.as_ref().map(|error| error.lines().next().unwrap_or_default())
    }

    pub fn failed(why: impl Into<String>) -> Replayed {
        Replayed { end: Some(End { error: Some(why.into()), ..End::default() }), ..Replayed::default() }
    }
}

/// Replays the workflow function once. Returns `None` if the replay crashed or timed out and should be retried. An
/// error means that the replay could not be started.
pub async fn run(
    cx: &Cx,
    loaded: Option<&Loaded>,
    entity: &str,
    journal: &mut Journal,
    logs: &mut Vec<(String, String)>,
) -> Result<Option<Replayed>> {
    let Some(loaded) = loaded else {
        return Ok(Some(Replayed::failed(format!("the workflow {} is not deployed", name_and_id(entity).0))));
    };
    let result = match script::run_confined(cx, loaded, journal.request(entity, Value::Null), None).await {
        Ok(Report { result, logs: lines }) => {
            logs.extend(lines);
            result
        }
        Err(error) if error.is(&BAD_ENV) => Err(Failure::Invalid(error.detail)),
        Err(error) => return Err(error),
    };
    let crashes = std::mem::take(&mut journal.state.crashes) + 1;
    Ok(Some(match result {
        Ok(response) => script::parse(&response).unwrap_or_else(Replayed::failed),
        Err(failure @ (Failure::Busy(_) | Failure::Compiling | Failure::Unavailable(_))) => return Err(failure.into()),
        Err(Failure::Crashed(_) | Failure::Time(_)) if crashes < CRASHES_MAX => {
            journal.state.crashes = crashes;
            return Ok(None);
        }
        Err(Failure::Threw(why)) => Replayed::failed(why),
        Err(failure) => Replayed::failed(failure.to_string()),
    }))
}

/// Fails unless a step's or a run's result can be stored.
pub fn check_result(result: &Json) -> Result<(), String> {
    if bytes(result) > VALUE_BYTES_MAX {
        return Err(format!("the result is too large: it may have {} KiB of JSON", VALUE_BYTES_MAX >> 10));
    }
    if is_too_deep(&result.0) {
        return Err(format!("the result may be nested at most {NESTING_MAX} levels deep"));
    }
    Ok(())
}

impl Journal {
    /// Returns the request that replays the function. With `step`, the script then runs that step.
    pub fn request(&self, entity: &str, step: Value) -> String {
        let ((name, id), state, ms) = (name_and_id(entity), &self.state, |time: Time| time.0 / 1_000_000);
        let entry = |step: &StoredStep| {
            let is_given = !step.is_withheld(state);
            json!({
                "kind": step.kind, "name": step.name, "order": if is_given { step.order } else { 0 },
                "result": step.result, "error": step.error.as_ref().filter(|_| is_given && step.has_failed()),
                "thrown": step.details.thrown, "status": step.status, "position": step.position, "after": step.after,
                "time": step.finished.map(ms), "draws": step.draws, "is_protected": step.is_protected,
            })
        };
        let own = step["name"].as_str().and_then(|name| self.steps.get(&key(Kind::Step, name)));
        let checkpoint = own.map_or(&state.checkpoint, |own| &own.checkpoint);
        let is_needed = |row: &&StoredStep| checkpoint.is_empty() || row.memo.replayed != Some((row.status, row.order));
        let rows = self.steps.values().filter(is_needed).map(entry);
        let (unfinished, history): (Vec<Value>, Vec<Value>) = rows.partition(|row| row["order"] == 0);
        let began = state.restarted.unwrap_or(state.created);
        let request = json!({
            "name": name, "id": id, "input": checkpoint.is_empty().then_some(&state.input), "time": ms(began),
            "history": history, "unfinished": unfinished, "checkpoint": checkpoint,
            "seed": digest(state.seed.as_bytes()), "replayed": state.replayed, "step": step,
        });
        wire::exact::print(request.to_string())
    }

    /// Records a replay, and adds the attempts that it starts to `attempts`. Returns whether the run needs another
    /// turn at once, because it has restarted or has more children to start.
    pub fn advance(&mut self, mut replayed: Replayed, entity: &str, attempts: &mut Vec<RunStepRequest>) -> bool {
        if let Err(why) = self.check(&replayed) {
            replayed = Replayed::failed(why);
        }
        let keep_seconds = replayed.keep_seconds.map(|seconds| seconds.min(KEEP_SECONDS_MAX));
        self.state.keep_seconds = keep_seconds.or(self.state.keep_seconds);
        self.record_progress(&replayed);
        let has_thrown = replayed.end.as_ref().is_some_and(|end| end.error.is_some());
        let (mut in_flight, mut has_more, restarts) = (self.in_flight(), false, replayed.restarts());
        for mut wanted in replayed.open.into_iter().filter(|_| !has_thrown) {
            let (position, policy, state) = (self.steps.len() as u32, wanted.policy.clone(), &mut self.state);
            let (checkpoint, is_lost) = (wanted.checkpoint.clone(), wanted.is_lost);
            let (child, is_protected) = (wanted.child.take(), wanted.is_protected);
            let step = self.steps.entry(key(wanted.kind, &wanted.name));
            let step = step.or_insert_with(|| wanted.into_step(position, state.updated));
            step.is_lost = step.kind == Kind::Signal && (is_lost || restarts);
            // A step that a retry has allowed stays protected.
            step.is_protected =
                is_protected || step.is_protected && state.is_cleaning_up() || step.decision == Decision::Allowed;
            // If the function has returned without awaiting a step, that step still gets one attempt.
            let is_wanted = step.status == StepStatus::Pending && (replayed.end.is_none() || step.attempts == 0);
            if !is_wanted || state.holds_back(step) {
                continue;
            }
            if step.kind == Kind::Child {
                match child.filter(|_| children::has_room(&self.outbox)) {
                    Some(child) => self.outbox.push(step.start_child(state, entity, child)),
                    None => has_more = true,
                }
            } else if in_flight < PARALLEL_STEPS_MAX {
                (step.policy, step.checkpoint) = (policy, checkpoint);
                let attempt = step.begin(state, entity);
                in_flight += usize::from(attempt.is_some());
                attempts.extend(attempt);
            }
        }
        // The run ends only when no attempt is in flight, so that a finished run shows the outcome of each step.
        let Some(end) = replayed.end.filter(|_| in_flight == 0 && !has_more) else { return has_more };
        self.conclude(end);
        self.is_running()
    }

    /// Records which results the function has got.
    fn record_progress(&mut self, replayed: &Replayed) {
        self.state.checkpoint = replayed.checkpoint.clone();
        self.state.replayed = Some(self.state.finished);
        for step in self.steps.values_mut() {
            step.memo.replayed = Some((step.status, step.order));
        }
        for (key, draws) in &replayed.draws {
            if let Some(step) = self.steps.get_mut(key) {
                step.draws.get_or_insert(*draws);
            }
        }
    }

    pub(super) fn check(&self, replayed: &Replayed) -> Result<(), String> {
        let is_too_long = |wanted: &Wanted| {
            wanted.any_of.iter().chain([&wanted.name, &wanted.signal]).any(|name| name.len() > NAME_BYTES_MAX)
        };
        if replayed.open.iter().any(is_too_long) {
            return Err("the name of a step or a signal may have 128 bytes".into());
        }
        if replayed.open.iter().any(|wanted| wanted.any_of.len() > ANY_OF_MAX) {
            return Err(format!("flow.waitFor: a list has 1 to {ANY_OF_MAX} signals"));
        }
        let mut checkpoints = replayed.open.iter().map(|wanted| &wanted.checkpoint).chain([&replayed.checkpoint]);
        if checkpoints.any(|id| id.len() > NAME_BYTES_MAX) {
            return Err("the script has reported an invalid checkpoint".into());
        }
        let new = replayed.open.iter().filter(|wanted| !self.steps.contains_key(&key(wanted.kind, &wanted.name)));
        if self.steps.len() + new.count() > STEPS_MAX {
            return Err(format!("too many steps: a run may have {STEPS_MAX} steps, sleeps and waits in total"));
        }
        replayed.open.iter().flat_map(|wanted| &wanted.child).try_for_each(|child| child.check(&self.state))?;
        if let Some(end) = replayed.end.as_ref().filter(|end| end.is_restart) {
            if self.steps.is_empty() && self.state.restarts > 0 {
                return Err("flow.restart: the run has had no step, sleep or wait since its last restart".into());
            }
            return children::check_input(&end.result).map_err(|why| format!("flow.restart: {why}"));
        }
        replayed.end.as_ref().map_or(Ok(()), |end| check_result(&end.result))
    }
}

impl Wanted {
    pub(super) fn key(&self) -> String {
        key(self.kind, &self.name)
    }

    pub(super) fn into_step(self, position: u32, now: Time) -> StoredStep {
        let Wanted { kind, name, after, signal, any_of, seconds, until, .. } = self;
        let step = StoredStep { kind, name, position, after, signal, any_of, ..StoredStep::default() };
        if matches!(kind, Kind::Step | Kind::Child) {
            return step;
        }
        let delay = seconds.map(|seconds| Duration::try_from_secs_f64(seconds).unwrap_or_default());
        // A date in the past is kept, so that the earlier of two such sleeps ends first.
        let date = until.map(|ms| Time((ms as i64).max(1).saturating_mul(1_000_000)).min(now.plus(WAIT_MAX)));
        let due = delay.map(|delay| now.plus(delay.min(WAIT_MAX))).or(date);
        StoredStep { status: StepStatus::Waiting, started: Some(now), due, ..step }
    }
}

pub const WOULD_REPEAT: &str = "an earlier attempt may have had an effect, which another attempt would repeat";

impl StoredStep {
    /// Returns the request for the step's next attempt. If another attempt could repeat an effect, it fails the step
    /// and returns `None`.
    fn begin(&mut self, state: &mut State, entity: &str) -> Option<RunStepRequest> {
        if self.is_too_old(state.updated) || self.policy.once && self.failures > 0 {
            self.fail(state, StepError::unknown(WOULD_REPEAT));
            return None;
        }
        (state.attempts, self.attempts) = (state.attempts + 1, self.attempts + 1);
        (self.status, self.attempt) = (StepStatus::Running, format!("{}/{}", state.seed, state.attempts));
        self.started.get_or_insert(state.updated);
        // The new writes of this attempt have the usual retention until it reports that it has extended them.
        self.details.repeatable_until = self.details.repeatable_until.min(Some(state.updated.plus(REPEATABLE_FOR)));
        let (id, step) = (self.attempt.clone(), self.name.clone());
        Some(RunStepRequest { entity: entity.into(), id, step, number: self.attempts })
    }
}
