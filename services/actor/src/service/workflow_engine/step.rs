//! The job that makes one attempt of a step (P38).
//!
//! If the job's node is lost, the job runs again as the same attempt. All attempts of a step are one invocation, with
//! one journal (P39). For a step that may run only once, the job durably records that the step has begun.

use super::journal::{
    Details, Journal, KEPT_BY_DEFAULT, Kind, REPEATABLE_FOR, StepError, StepStatus, StoredStep, cut, is_default,
    job_name, key,
};
use super::messages::{Args, REPORT, Report};
use super::replay::WOULD_REPEAT;
use super::{cache, closed_tables, concurrency, restored, results, versions, warnings};
use crate::api::runs::*;
use crate::api::steps::StoreResultRequest;
use crate::api::*;
use crate::service::mutants::Mutant;
use crate::service::rows::{ACTOR, Queued, fresh, keep_reply_briefly, split};
use crate::service::{classes, inbox, load, script, spans};
use futures::FutureExt;
use guest::code::digest;
use guest::effects::Effects;
use guest::gateway::{Context, Invoker};
use guest::http::{HttpRequest, HttpResponse};
use guest::reasons::{STEP_NOT_REACHED, TIME_LIMIT, TOO_BUSY};
use guest::replies::{self, GuestService, Retriable};
use guest::run::Guest;
use sdk::prelude::*;
use sdk::{JobState, Retry, trace};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;

/// The first delay before a job is retried after an error. Each further delay is 10% longer, for seven hours in total.
const FIRST_WAIT: Duration = Duration::from_millis(200);
const WAITS: usize = 99;
/// The longest delay before a step asks a busy node again.
const BUSY_WAIT_MAX: Duration = Duration::from_secs(60);
/// How often an attempt repeats a command that stores its outcome, and the delay before it does.
const STORE_RETRIES: usize = 60;
const STORE_WAIT: Duration = Duration::from_secs(1);
const REASON_BYTES_MAX: usize = 64;

/// A marker type that supplies this service's name to the internal endpoints that store the journals of steps.
#[derive(Clone, Default)]
pub struct Steps;

impl GuestService for Steps {
    const NAME: &'static str = "actor";
}

/// What an attempt leaves to be stored or deleted, beside its report.
#[derive(Default)]
struct Output {
    lines: Vec<(String, String)>,
    effects: Arc<Effects>,
    details: Details,
}

/// An attempt that has yet to post its report.
struct Attempted {
    report: Json,
    finished: Option<Arc<Effects>>,
}

/// What remains to be done once an attempt has posted its report.
#[derive(Default)]
pub struct Aftermath {
    /// Whether the attempt must run the turn that handles the report.
    pub is_runner: bool,
    /// If the step has succeeded, its journal, whose observations are no longer needed.
    pub finished: Option<Arc<Effects>>,
}

pub fn start(tx: &mut Tx, attempt: RunStepRequest) -> Result<()> {
    let given_up = EndStepRequest::default().entity(tx.key().into()).id(attempt.id.clone());
    tx.start(&job_name(&attempt.id), attempt, Retry::backing_off(sdk::Backoff::gradual(FIRST_WAIT), WAITS))?
        .if_failed(given_up)
}

pub fn end(tx: &mut Tx, req: EndStepRequest) -> Result<StepEnded> {
    keep_reply_briefly(tx);
    let Some(job) = tx.job(&job_name(&req.id))? else { return Ok(StepEnded::default()) };
    tx.cancel_job(&job_name(&req.id))?;
    concurrency::leave(tx, &req.id)?;
    let Some(mut record) = tx.get(&ACTOR)? else { return Ok(StepEnded::default()) };
    let details = Details::deserialize(&req.report.0["details"]).unwrap_or_default();
    let report = match req.report.0.is_null() {
        true if matches!(job, JobState::Unknown(_)) => failed(StepError::unknown("the attempt was cut off")),
        true => failed(StepError::unknown(format!("the attempt was given up: {}", req.why))),
        false => super::journal::decode(req.report)?,
    };
    let args = Json(json!(Args { attempt: req.id, report, details, ..Args::default() }));
    let message = Message::default().id(tx.new_id()).method(REPORT.into()).args(args);
    inbox::push_with_runner(tx, &mut record, Queued::default().message(message), req.continues)?;
    record.save(tx)?;
    Ok(StepEnded { is_runner: req.continues && record.inbox.len() == 1 })
}

/// Makes the attempt and posts its report, which ends the job.
pub async fn run(job: &Job, req: &RunStepRequest) -> Result<Aftermath> {
    // The job's errors do not come from the step's code.
    job.retry_any_error();
    let _place = load::enter_step(job).await.ok_or_else(|| postpone(job))?;
    let attempted = attempt(job, req).await.map_err(|error| if error.is(&TOO_BUSY) { postpone(job) } else { error });
    let Some(Attempted { report, finished }) = attempted? else { return Ok(Aftermath::default()) };
    let end = EndStepRequest::default().entity(req.entity.clone()).id(req.id.clone());
    let StepEnded { is_runner } = store(&fresh(job), end.report(report).continues(true)).await?;
    job.declare_ended();
    Ok(Aftermath { is_runner, finished })
}

fn postpone(job: &Job) -> Error {
    job.postpone((FIRST_WAIT * job.attempt()).min(BUSY_WAIT_MAX))
}

/// Makes a call that stores the attempt's outcome. It outlasts an overload, because the step would otherwise run again.
async fn store<R: sdk::Request>(cx: &Cx, request: R) -> Result<R::Response> {
    for _ in 0..STORE_RETRIES {
        match cx.call(request.clone()).await {
            Err(error) if [429, 503, 504].contains(&error.code) && !error.is(&wire::error::reasons::STOPPING) => {}
            stored => return stored,
        }
        cx.sleep(STORE_WAIT).await;
    }
    cx.call(request).await
}

/// Returns `None` if the run no longer waits for this attempt.
async fn attempt(job: &Job, req: &RunStepRequest) -> Result<Option<Attempted>> {
    let (cx, (class, id)) = (&fresh(job), split(&req.entity));
    let read = ReadRunRequest::default().entity(req.entity.clone()).step(req.step.clone());
    let journal = Journal::decode(cx.call(read).await?)?.unwrap_or_default();
    let is_current = |step: &&StoredStep| step.status == StepStatus::Running && step.attempt == req.id;
    let Some(step) = journal.steps.get(&key(Kind::Step, &req.step)).filter(is_current) else { return Ok(None) };
    // An attempt that may have begun on a lost node is finished, so that the code knows whether to undo it.
    let may_run = journal.is_running() && (job.is_repeated() || !journal.state.holds_back(step));
    let loaded = if may_run { versions::find(cx, class, &journal.state).await? } else { None };
    if loaded.as_ref().is_some_and(|loaded| loaded.concurrency > 0) {
        concurrency::enter(job, req).await?;
    }
    if let Some(loaded) = loaded.as_ref().filter(|_| step.policy.once) {
        // Such a step cannot wait halfway, and it may write to any service.
        load::gateway(cx)?.check_room(cx.account()).await.inspect_err(|_| job.declare_no_effect())?;
        if let Some(why) = closed_tables::find(cx, loaded).await? {
            if job.attempt() == 1 {
                classes::log(cx, class, id, vec![("warn".into(), format!("the step {:?} waits: {why}", step.name))])
                    .await;
            }
            return Err(postpone(job));
        }
    }
    let uncertain = restored::error_of(cx, &req.entity, journal.state.restarts, step).await?;
    let mut output = Output::default();
    let effect = async {
        if let Some(error) = uncertain {
            return Ok(failed(error));
        }
        match &loaded {
            // The job has waited so long that the request ids of an earlier attempt may have expired.
            Some(_) if req.number > 1 && step.is_too_old(cx.node_context().now()) => {
                Ok(failed(StepError { is_final: true, ..StepError::unknown(WOULD_REPEAT) }))
            }
            Some(loaded) => {
                let span = job.span(trace::current(), spans::of_step(class, id, &step.name));
                let running = resume_or_replay(job, loaded, &journal, step, req, &mut output).boxed();
                let report = trace::within(span.context(), running).await;
                end_span(span, &report, &output.lines);
                report
            }
            None => Ok(Report { is_missed: true, ..Report::default() }),
        }
    };
    let report = match step.policy.once && !Mutant::RepeatOnce.is_on() {
        true => job.run_once("step", effect).await?,
        false => Report { is_repeated: job.is_repeated(), ..effect.await? },
    };
    if let Some(loaded) = &loaded {
        crate::service::notices::drop_sent(cx, &loaded.revision, &mut output.lines);
    }
    // Write the log before reporting, so that the lines can already be read when the run continues.
    classes::log(cx, class, id, output.lines).await;
    if report.error.is_some() || report.is_missed && req.number > 1 {
        output.details.repeatable_until = retain(cx, &journal, step, req).await;
    }
    output.details.retries.has_paid = report.error.is_some() && output.effects.has_paid();
    output.details.retries.warning = warnings::shortened(output.effects.warnings().join(". "));
    // The details are not a field of `Report`, because `run_once` stores that in a binary encoding which cannot grow.
    let mut reported = json!(report);
    if !is_default(&output.details) {
        reported["details"] = json!(output.details);
    }
    let has_succeeded = report.error.is_none() && !report.is_missed;
    Ok(Some(Attempted { report: Json(reported), finished: has_succeeded.then_some(output.effects) }))
}

fn invocation_id(journal: &Journal, req: &RunStepRequest) -> String {
    let run = if Mutant::RenumberStep.is_on() { &req.id } else { &journal.state.seed };
    digest(format!("{run}/{}", req.step).as_bytes())
}

/// Extends the request ids of a failed attempt for a month, and for the time that the run may take to fail. A failed
/// run renews them. Returns until when the step can be repeated.
async fn retain(cx: &Cx, journal: &Journal, step: &StoredStep, req: &RunStepRequest) -> Option<Time> {
    let now = cx.node_context().now();
    if step.is_too_old(now) {
        return None;
    }
    let context =
        Context { request_id: Invoker::Trigger.request_id(&invocation_id(journal, req)), ..Context::default() };
    let invocation = Retriable::<Steps>::new(cx, &load::label(split(&req.entity).0), &context);
    invocation.retain(KEPT_BY_DEFAULT + Invoker::Trigger.retention()).await.then(|| repeatable_until(now))
}

/// Returns until when a step can be repeated if its request ids were extended at this time.
pub(super) fn repeatable_until(extended: Time) -> Time {
    extended.plus(KEPT_BY_DEFAULT + REPEATABLE_FOR)
}

/// Returns the service and the entity that store the journal of a step's attempts.
pub(super) fn journal_of(entity: &str, journal: &Journal, step: &StoredStep) -> (String, String) {
    let last = RunStepRequest::default().id(step.attempt.clone()).step(step.name.clone());
    let stored_in = guest::replies::entity_of(&load::label(split(entity).0), &invocation_id(journal, &last));
    (<Steps as guest::replies::GuestService>::NAME.into(), stored_in)
}

fn end_span(span: trace::Span<'_>, report: &Result<Report>, lines: &[(String, String)]) {
    match report {
        Ok(Report { error: Some(error), .. }) => {
            // The last line is the warning about this error.
            let mut lines = lines[..lines.len().saturating_sub(1)].to_vec();
            lines.push(("error".into(), error.message.clone()));
            span.end_as(if error.code < 400 { 500 } else { error.code }, &error.reason, &lines);
        }
        Ok(Report { is_missed: false, .. }) => span.end_as(200, "", lines),
        _ => span.discard(),
    }
}

/// Runs the step from its checkpoint or, if the engine does not have that, after a replay of the whole journal.
async fn resume_or_replay(
    job: &Job,
    loaded: &Loaded,
    journal: &Journal,
    step: &StoredStep,
    req: &RunStepRequest,
    output: &mut Output,
) -> Result<Report> {
    let report = execute(job, loaded, journal, step, req, output).await?;
    if !report.is_missed || step.checkpoint.is_empty() {
        return Ok(report);
    }
    let whole =
        cache::read(&fresh(job), &req.entity).await.map_err(|error| error.with_outcome(wire::Outcome::NotRun))?;
    let mut whole = whole.unwrap_or_default();
    let is_current = |row: &&mut StoredStep| row.status == StepStatus::Running && row.attempt == req.id;
    let Some(row) = whole.steps.get_mut(&key(Kind::Step, &req.step)).filter(is_current) else { return Ok(report) };
    row.checkpoint.clear();
    execute(job, loaded, &whole, step, req, output).await
}

/// Runs the step. An error means that the job may run it again.
async fn execute(
    job: &Job,
    loaded: &Loaded,
    journal: &Journal,
    step: &StoredStep,
    req: &RunStepRequest,
    output: &mut Output,
) -> Result<Report> {
    let key = invocation_id(journal, req);
    let wanted = json!({"name": step.name, "key": &key[..32], "attempt": req.number, "once": step.policy.once});
    let request = HttpRequest::post_json(script::URL.into(), journal.request(&req.entity, wanted));
    let _memory = load::hold_history(job, request.body.0.len())?;
    let read = || script::read_code(job, loaded).boxed();
    let settings = &loaded.settings.clone().timeout(step.policy.timeout_seconds.unwrap_or(loaded.settings.timeout));
    if settings.is_slow() {
        job.lengthen_lease();
    }
    let (label, digest) = (load::label(&loaded.class.name), &loaded.code.digest);
    let context = Context { request_id: Invoker::Trigger.request_id(&key), ..Context::default() };
    let is_retry = req.number > 1 || job.is_repeated();
    let earlier = replies::Step::default()
        .once(step.policy.once)
        .is_retry(is_retry)
        .is_afresh(step.policy.afresh)
        .empty_for(step.details.retries.empty_for)
        .is_forced(step.details.retries.is_forced);
    let has_failed = |response: &HttpResponse| report_of(response, true).error.is_some();
    let invocation = Retriable::<Steps>::new(job, &label, &context).for_step(earlier, has_failed);
    let (guest, context, kept) = (Guest { label, settings, digest, code: &read }, &context, &mut *output);
    let attempt = |effects: Arc<Effects>| async move {
        let ran = guest.run_recording(job, context, request, &effects).await;
        let details = ran.result.as_ref().map(Details::of).unwrap_or_default();
        *kept = Output { lines: ran.logs.into_iter().map(|line| (line.level, line.text)).collect(), effects, details };
        ran.result
    };
    let mut report = match invocation.run(attempt).await {
        Ok(response) => report_of(&response, step.policy.large),
        Err(error) if error.outcome == wire::Outcome::NotRun && error.is(&STEP_NOT_REACHED) => {
            Report { is_missed: true, ..Report::default() }
        }
        Err(error) if error.outcome == wire::Outcome::NotRun => return Err(error),
        // The next replay gets the same error, which then fails the run.
        Err(error) if error.is(&BAD_ENV) || error.is(&BAD_CODE) => Report { is_missed: true, ..Report::default() },
        Err(error) if error.is(&TIME_LIMIT) => {
            let why =
                format!("{}. The option timeout gives a step up to 15 minutes, but no more CPU time", error.detail);
            failed(StepError { reason: error.reason.into(), ..StepError::unknown(why) })
        }
        Err(error) => {
            let is_final = guest::retries::is_final(&error);
            failed(StepError { reason: error.reason.into(), is_final, ..StepError::unknown(error.detail) })
        }
    };
    if let Some(result) = results::take_large(&mut report.result.0, &req.id) {
        let stored =
            store(&fresh(job), StoreResultRequest { entity: req.entity.clone(), id: req.id.clone(), result }).await;
        stored.map_err(|error| error.with_outcome(wire::Outcome::Unknown))?;
    }
    let Some(mut error) = report.error else { return Ok(report) };
    if let Some(why) = output.effects.why_final().filter(|_| !error.is_final) {
        let message = format!("{why}. The failure: {}", error.message);
        error = StepError { is_final: true, is_unknown: true, ..StepError::of(UNSAFE_RETRY, message) };
    } else if !error.is_final {
        error.message = output.effects.with_advice(error.message);
    }
    error.message = cut(error.message);
    error.reason.truncate(error.reason.floor_char_boundary(REASON_BYTES_MAX));
    output
        .lines
        .push(("warn".into(), format!("attempt {} of the step {:?} failed: {}", req.number, step.name, error.message)));
    Ok(failed(error))
}

fn report_of(response: &HttpResponse, may_be_large: bool) -> Report {
    let checked = script::parse(response)
        .and_then(|report: Report| results::check(&report.result, may_be_large).map(|()| report));
    checked.unwrap_or_else(|why| failed(StepError::after_return(why)))
}

fn failed(error: StepError) -> Report {
    Report { error: Some(error), ..Report::default() }
}
