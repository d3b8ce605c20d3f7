//! The journal of a workflow run, which records what the run has done so far. It is stored as JSON in the actor's state
//! and rows, so no serde name may change.

use super::code_changes::CodeChanges;
use crate::api::runs::*;
use crate::api::{DeliverRequest, Entry};
use sdk::prelude::*;
use sdk::runtime::JOB_CALLS_KEPT;
use serde::de::DeserializeOwned;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;

/// The most steps, sleeps and waits of a run.
pub const STEPS_MAX: usize = 1000;
/// The maximum total size of a run's step results and consumed signals.
const RESULTS_BYTES_MAX: usize = 4 << 20;
const ERROR_BYTES_MAX: usize = 1000;
/// For this long after a step's first attempt, the replies to its calls are certain to be stored, so the calls are safe
/// to repeat.
pub const REPEATABLE_FOR: Duration = JOB_CALLS_KEPT.saturating_sub(Duration::from_secs(12 * 3600));
/// How long a finished run is kept, unless its workflow says otherwise.
pub const KEPT_BY_DEFAULT: Duration = Duration::from_secs(30 * 86_400);

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    #[default]
    Running,
    Completed,
    Failed,
    Cancelled,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    #[default]
    Step,
    Sleep,
    Signal,
    /// A child run.
    Child,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepStatus {
    /// The next replay that reaches the step starts an attempt.
    #[default]
    Pending,
    Running,
    /// The step becomes pending again when it is due.
    Retrying,
    /// A sleep, a wait or a child run has not ended.
    Waiting,
    Completed,
    TimedOut,
    Failed,
    Unknown,
    /// The run ended before the step finished. This status is shown but never stored, so that a retried run can
    /// continue.
    Cancelled,
}

/// The state of a run's actor.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct State {
    /// A random value from which the ids of attempts and of their calls are derived. A later run that reuses this run's
    /// id gets a different seed.
    pub seed: String,
    pub status: Status,
    pub input: Json,
    pub result: Json,
    pub error: String,
    /// The step whose error the function has thrown, if any.
    pub failed_step: String,
    /// The revision of the workflow's code that was used for the last replay.
    pub code: String,
    pub created: Time,
    pub updated: Time,
    pub expires: Option<Time>,
    pub keep_seconds: Option<u32>,
    /// The signals that no wait has used yet, oldest first.
    pub signals: Vec<Signal>,
    /// `finished` is the [`StoredStep::order`] of the last step that has finished. `replayed` is the value that
    /// `finished` had at the last replay.
    pub finished: u32,
    pub replayed: Option<u32>,
    /// How many attempts have been started.
    pub attempts: u32,
    /// How many replays in a row have crashed or timed out.
    pub crashes: u32,
    /// The engine's checkpoint at the end of the last replay, if it took one. No two turns store the same one.
    #[serde(skip_serializing_if = "is_default")]
    pub checkpoint: String,
    /// The warnings of the last replay, such as the failures that nothing has awaited.
    #[serde(skip_serializing_if = "is_default")]
    pub warnings: Vec<String>,
    /// The version of the workflow in the last replay.
    #[serde(skip_serializing_if = "is_default")]
    pub version: i32,
    #[serde(skip_serializing_if = "is_default")]
    pub pin: Option<Pin>,
    #[serde(skip_serializing_if = "is_default")]
    pub parent: Parent,
    #[serde(skip_serializing_if = "is_default")]
    pub undo: Undo,
    /// How often the run has restarted, and when it last did.
    #[serde(skip_serializing_if = "is_default")]
    pub restarts: u32,
    #[serde(skip_serializing_if = "is_default")]
    pub restarted: Option<Time>,
    #[serde(skip_serializing_if = "is_default")]
    pub changes: CodeChanges,
    #[serde(skip_serializing_if = "is_default")]
    pub review: Review,
    /// Why no replay can show that the history of a migrated run keeps its meaning. A forced retry clears it.
    #[serde(skip_serializing_if = "is_default")]
    pub doubt: String,
}

/// How far the [check](super::review) of a migrated run has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Review {
    /// The run is not migrated.
    #[default]
    None,
    /// The check is made at the run's next turn or, if it has failed, at its retry.
    Requested,
    Passed,
    Stopped,
}

/// How far a cancellation with `undo` has come.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Undo {
    #[default]
    None,
    /// The run begins to stop at its next replay. A failed run keeps the request for its retry.
    Requested,
    /// The run waits for its attempts and children. The variant is stored as an object.
    Stopping {},
    Thrown,
}

/// What the row of a child stores about it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Child {
    pub entity: String,
    /// Whether the child is known to have run. To start it from the top would then repeat its effects.
    pub(super) has_run: bool,
    /// Whether the parent's last retry was forced.
    pub force: bool,
    /// Whether that retry had `afresh`.
    #[serde(skip_serializing_if = "is_default")]
    pub afresh: bool,
}

/// The row of a parent that a child belongs to.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Parent {
    pub entity: String,
    /// The row's [`StoredStep::attempt`], which no other row or run has.
    pub(super) row: String,
    /// The number of the last [`START`](super::children::START). The parent ignores answers to earlier ones.
    pub(super) number: u32,
    /// How many ancestors the child has.
    pub(super) depth: u32,
}

/// A signal's name and value. It also has its time of arrival if a row was overdue by then, as happens in a failed run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Signal(pub String, pub Json, #[serde(default, skip_serializing_if = "Option::is_none")] pub Option<Time>);

/// The version that a run stays on.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Pin {
    pub version: i32,
    /// When the workflow was created. One that is deleted and deployed again numbers its versions from 1.
    pub(super) created: Time,
}

/// A step, a sleep or a wait. Each is one row.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredStep {
    pub kind: Kind,
    pub name: String,
    pub status: StepStatus,
    /// How many steps the run had before this one.
    pub position: u32,
    /// The step's place in the order of finishing, starting at 1. A replay gives the results to the workflow function
    /// in this order.
    pub order: u32,
    /// The `order` of the last result that the workflow function had received when it requested this step.
    pub after: u32,
    /// The signal that a wait is for.
    pub signal: String,
    /// The signals of a wait for the first of several, which has no `signal`.
    #[serde(skip_serializing_if = "is_default")]
    pub any_of: Vec<String>,
    pub policy: Policy,
    /// The id of the last attempt.
    pub attempt: String,
    pub attempts: u32,
    /// `failures` counts the failed attempts, and `misses` the attempts whose replay did not reach the step. Both are
    /// reset when a retry of the run repeats the step.
    pub failures: u32,
    pub misses: u32,
    pub result: Json,
    pub error: Option<StepError>,
    pub started: Option<Time>,
    pub finished: Option<Time>,
    pub due: Option<Time>,
    /// Whether the work has returned once, and an error was found afterwards. See [`withheld`](super::withheld).
    #[serde(skip_serializing_if = "is_default")]
    pub has_returned: bool,
    /// Whether a wait takes no signal, because the function has ended or its code has been replaced.
    #[serde(skip_serializing_if = "is_default")]
    pub is_lost: bool,
    /// How many random numbers the function had used when it first got the result.
    #[serde(skip_serializing_if = "is_default")]
    pub draws: Option<u64>,
    /// The engine's checkpoint at which the current attempt can begin, if any.
    #[serde(skip_serializing_if = "is_default")]
    pub checkpoint: String,
    #[serde(skip_serializing_if = "is_default")]
    pub details: Details,
    #[serde(skip)]
    pub memo: Memo,
    /// Whether the code has set `cancellable: false`, or a retry has allowed the step.
    #[serde(skip_serializing_if = "is_default")]
    pub is_protected: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub child: Child,
    #[serde(skip_serializing_if = "is_default")]
    pub decision: Decision,
}

/// What the run's owner has [decided](super::decisions) about a row whose work would be lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Decision {
    #[default]
    None,
    /// The run has failed because of the row.
    Awaited,
    Allowed,
    Skipped,
}

/// What the last attempt of a step has reported beside its outcome.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Details {
    /// The fields and causes of its error, as JSON text that only the prelude reads.
    pub thrown: String,
    /// The first failure inside it that nothing awaited.
    pub unawaited: String,
    /// Until when the step can be repeated, if its request ids have been extended.
    #[serde(skip_serializing_if = "is_default")]
    pub repeatable_until: Option<Time>,
    #[serde(skip_serializing_if = "is_default")]
    pub retries: super::step_retries::Retries,
}

/// What a node remembers about a row to save work. It is not stored, and comparisons ignore it.
#[derive(Clone, Debug, Default)]
pub struct Memo {
    /// The status and the order that the row has in [`State::checkpoint`].
    pub replayed: Option<(StepStatus, u32)>,
    result_bytes: OnceLock<usize>,
}

impl PartialEq for Memo {
    fn eq(&self, _: &Memo) -> bool {
        true
    }
}

pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// A step's options.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Policy {
    pub retries: u32,
    pub backoff_seconds: f64,
    pub once: bool,
    /// The time limit of an attempt, in place of the workflow's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout_seconds: Option<u32>,
    /// Whether the result may have 1 MiB.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub large: bool,
    /// Whether `retries` limits only refusals, and other failures are retried for a day.
    #[serde(skip_serializing_if = "is_default")]
    pub outlasts_outages: bool,
    /// Whether a failed attempt empties the step's journal.
    #[serde(skip_serializing_if = "is_default")]
    pub afresh: bool,
}

/// Why an attempt failed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct StepError {
    pub message: String,
    pub reason: String,
    pub code: u16,
    /// Whether the attempt may have had its effect.
    pub is_unknown: bool,
    /// Whether another attempt would be pointless.
    pub is_final: bool,
}

/// The state and the rows of a run.
#[derive(Clone, Debug, Default)]
pub struct Journal {
    pub state: State,
    /// The steps by the keys of their rows.
    pub steps: BTreeMap<String, StoredStep>,
    /// The messages to other runs that the current turn will commit.
    pub outbox: Vec<DeliverRequest>,
}

pub fn decode<T: DeserializeOwned>(json: Json) -> Result<T> {
    let bad = |why| wire::error::reasons::STORAGE.refuse(format!("the data of a run does not decode: {why}"));
    serde_json::from_value(json.0).map_err(bad)
}

/// Returns the name of an enum's variant in the API.
pub fn word(variant: impl Serialize) -> String {
    json!(variant).as_str().unwrap_or_default().into()
}

pub fn key(kind: Kind, name: &str) -> String {
    format!("{}/{name}", word(kind))
}

pub fn job_name(attempt: &str) -> String {
    format!("step/{attempt}")
}

pub fn bytes(value: &Json) -> usize {
    wire::exact::print(value.0.to_string()).len()
}

pub fn cut(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(ERROR_BYTES_MAX));
    text
}

impl Kind {
    pub fn has_effects(self) -> bool {
        matches!(self, Kind::Step | Kind::Child)
    }
}

impl StepError {
    /// Returns an error that is not retried.
    pub fn of(reason: Reason, message: impl Into<String>) -> StepError {
        let (message, code) = (cut(message.into()), reason.code);
        StepError { message, reason: reason.word.into(), code, is_unknown: false, is_final: true }
    }

    /// Returns the error of an attempt that was interrupted, so that its outcome is unknown.
    pub fn unknown(message: impl Into<String>) -> StepError {
        let unknown = StepError::of(Reason::internal("interrupted"), message);
        StepError { is_unknown: true, is_final: false, ..unknown }
    }
}

impl StoredStep {
    pub fn has_failed(&self) -> bool {
        matches!(self.status, StepStatus::Failed | StepStatus::Unknown)
    }

    fn result_bytes(&self) -> usize {
        let count = || bytes(&self.result);
        if self.status == StepStatus::Completed { *self.memo.result_bytes.get_or_init(count) } else { count() }
    }

    /// Returns whether the request ids of the step's earlier calls may have expired.
    pub fn is_too_old(&self, now: Time) -> bool {
        self.started.is_some_and(|started| started.plus(REPEATABLE_FOR) <= now)
            && self.details.repeatable_until <= Some(now)
    }

    pub fn finish(&mut self, state: &mut State, status: StepStatus) {
        state.finished += 1;
        (self.status, self.order, self.finished, self.due) = (status, state.finished, Some(state.updated), None);
        (self.draws, self.checkpoint) = Default::default();
    }

    pub fn fail(&mut self, state: &mut State, error: StepError) {
        self.finish(state, if error.is_unknown { StepStatus::Unknown } else { StepStatus::Failed });
        self.error = Some(error);
    }
}

impl Journal {
    /// Returns `None` if the run does not exist.
    pub fn decode(StoredRun { state, rows }: StoredRun) -> Result<Option<Journal>> {
        let Some(state) = decode(state)? else { return Ok(None) };
        let step = |row| decode(row).map(|step: StoredStep| (key(step.kind, &step.name), step));
        Ok(Some(Journal { state, steps: rows.into_iter().map(step).collect::<Result<_>>()?, outbox: vec![] }))
    }

    /// Makes `old` equal to this journal, and returns the writes that do the same to its stored rows.
    pub fn write_over(&self, old: &mut Journal) -> Vec<Entry> {
        let is_same_run = old.state.seed == self.state.seed;
        // A completed row no longer changes once the function has got its result, which may be long to compare.
        let is_final = |row: &StoredStep| is_same_run && row.status == StepStatus::Completed && row.draws.is_some();
        let (mut before, mut changed) = (old.steps.iter().peekable(), vec![]);
        for (key, step) in &self.steps {
            while let Some((deleted, _)) = before.next_if(|(other, _)| *other < key) {
                changed.push(deleted.clone());
            }
            if !before.next_if(|(other, _)| *other == key).is_some_and(|(_, row)| is_final(row) || row == step) {
                changed.push(key.clone());
            }
        }
        changed.extend(before.map(|(deleted, _)| deleted.clone()));
        old.state = self.state.clone();
        let write = |key: String| {
            let step = self.steps.get(&key);
            match step {
                Some(step) => old.steps.insert(key.clone(), step.clone()),
                None => old.steps.remove(&key),
            };
            Entry { key, value: Json(json!(step)) }
        };
        changed.into_iter().map(write).collect()
    }

    /// Returns whether a step has begun that the function may have asked for because of the outcome of `step`.
    pub fn has_reacted_to(&self, step: &StoredStep) -> bool {
        self.steps.values().any(|other| other.started.is_some() && other.after >= step.order)
    }

    pub fn is_running(&self) -> bool {
        self.state.status == Status::Running
    }

    /// Returns how many step attempts are running, which means that they have not reported a result yet.
    pub fn in_flight(&self) -> usize {
        self.steps.values().filter(|step| step.status == StepStatus::Running).count()
    }

    pub fn results_bytes(&self) -> usize {
        self.steps.values().map(StoredStep::result_bytes).sum()
    }

    /// Fails if adding `result` would make the run's results exceed their size limit.
    pub fn check_room(&self, result: &Json) -> Result<(), String> {
        if self.results_bytes() + bytes(result) <= RESULTS_BYTES_MAX {
            return Ok(());
        }
        Err(format!("the results and signals of a run may have {} MiB in total", RESULTS_BYTES_MAX >> 20))
    }

    pub(super) fn check_running(&self) -> Result<()> {
        let finished = || RUN_FINISHED.because(format!("the run has the status {}", word(self.state.status)));
        if self.is_running() { Ok(()) } else { Err(finished()) }
    }
}
