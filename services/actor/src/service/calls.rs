//! An actor's calls to services. A job makes each call under a fixed request id, and the actor gets the reply as a
//! message (P34). A call that fails with no method to get its reply becomes a dead letter.

use super::classes::{self, WORKER, append_log};
use super::load::{self, Work};
use super::mutants::Mutant;
use super::rows::*;
use super::workflow_engine::journal::REPEATABLE_FOR;
use super::{inbox, protection};
use crate::api::*;
use guest::gateway::{GuestCall, Invoker};
use guest::settings::TIME_MAX;
use sdk::prelude::*;
use sdk::{Retry, is_account_blocked};
use serde_json::{Value, json};
use std::time::Duration;
use wire::Outcome as CallOutcome;
use wire::endpoint::property::Property;

const JOB: &str = "call";
const CALL_TIME: Duration = Duration::from_secs(30);
/// The maximum size of the result in a reply message. It leaves room for the call's `context`.
const RESULT_BYTES_MAX: usize = 56 << 10;
const RESULT_TOO_LARGE: Reason = Reason::too_large("result_too_large");
/// The first delays between attempts. Then there is an attempt every hour, for a day.
const RETRIES_MS: [u64; 14] =
    [100, 200, 500, 1000, 1000, 2000, 2000, 5000, 10_000, 30_000, 60_000, 120_000, 300_000, 900_000];

/// Appends a call. The caller must save the record.
pub fn push(tx: &mut Tx, record: &mut Record, mut call: PendingCall) -> Result<()> {
    if !call.may_have_run {
        call.repeatable_until = Some(tx.now().plus(REPEATABLE_FOR));
    }
    tx.put_at(&CALLS, &record.calls.push(), &call)?;
    if record.calls.len() == 1 { start(tx, call.id) } else { Ok(()) }
}

fn start(tx: &mut Tx, id: String) -> Result<()> {
    let waits: Vec<_> = RETRIES_MS.into_iter().chain([3_600_000; 24]).map(Duration::from_millis).collect();
    let given_up = AnswerRequest::default().entity(tx.key().into()).id(id.clone());
    tx.start(JOB, InvokeRequest { entity: given_up.entity.clone(), id }, Retry::after(&waits))?.if_failed(given_up)
}

pub fn delete(tx: &mut Tx) -> Result<()> {
    tx.delete_table(&CALLS);
    tx.cancel_job(JOB)
}

fn current(rows: &impl Read, id: &str) -> Result<Option<(Record, PendingCall)>> {
    let record = rows.get_or_default(&ACTOR)?;
    Ok(rows.get_at(&CALLS, &record.calls.first)?.filter(|call| call.id == id).map(|call| (record, call)))
}

pub fn read(view: &View, req: ReadCallRequest) -> Result<PendingCall> {
    Ok(current(view, &req.id)?.map(|(_, call)| call).unwrap_or_default())
}

pub fn answer(tx: &mut Tx, req: AnswerRequest) -> Result<Done> {
    keep_reply_briefly(tx);
    let Some((mut record, pending)) = current(tx, &req.id)? else { return Ok(Done {}) };
    tx.delete_at(&CALLS, &record.calls.first)?;
    record.calls.first += 1;
    match tx.get_at(&CALLS, &record.calls.first)? {
        Some(next) => sdk::trace::with(sdk::trace::parse(&next.trace), || start(tx, next.id))?,
        None => tx.cancel_job(JOB)?,
    }
    let mut args = req.answer.0;
    if !args.is_object() {
        args = failure(&sdk::JOB_UNKNOWN.because(req.why).with_outcome(CallOutcome::Unknown));
    }
    if !pending.call.reply.is_empty() {
        let PendingCall { call, chain, .. } = pending;
        args["context"] = call.context.0;
        let message = Message::default().id(req.id).method(call.reply).args(Json(args));
        inbox::push(tx, &mut record, Queued::default().message(message).chain(chain))?;
    } else if !args["error"].is_null() {
        let (class, key) = split(tx.key());
        let text = format!("the call to {}.{} failed: {}", pending.call.service, pending.call.endpoint, args["error"]);
        let append = append_log(class, key, vec![("error".into(), text)]);
        tx.send(append)?.or_parked();
        let error = Problem::deserialize(&args["error"]).unwrap_or_default();
        keep_failed(tx, &mut record, pending, error, req.is_refused)?;
    }
    record.save(tx).map(|()| Done {})
}

fn keep_failed(
    tx: &mut Tx,
    record: &mut Record,
    mut failed: PendingCall,
    error: Problem,
    is_refused: bool,
) -> Result<()> {
    let ServiceCall { service, endpoint, request, .. } = &failed.call;
    let message =
        Message::default().id(failed.id.clone()).method(format!("{service}.{endpoint}")).args(request.clone());
    inbox::store_dead_letter(tx, record, DeadLetter::default().message(message).error(error).call(true))?;
    failed.may_have_run = !is_refused;
    if is_refused {
        // The old id would only return the refusal again.
        failed.id = tx.new_id();
        return tx.put_at(&FAILED_CALLS, &record.last_dead_letter, &failed);
    }
    tx.put_at(&FAILED_CALLS, &record.last_dead_letter, &failed)?;
    protection::begin(tx, record.last_dead_letter, tx.now())
}

/// Removes and returns the call that a dead letter stands for, if there is one.
pub fn take_failed(tx: &mut Tx, letter: &DeadLetter) -> Result<Option<PendingCall>> {
    let id = letter.id.unsigned_abs();
    let Some(failed) = tx.get_at(&FAILED_CALLS, &id)? else { return Ok(None) };
    protection::end(tx, id)?;
    tx.delete_at(&FAILED_CALLS, &id).map(|()| Some(failed))
}

impl PendingCall {
    /// Returns whether the request ids of its earlier attempts may have expired.
    pub(super) fn is_too_old(&self, now: Time) -> bool {
        self.may_have_run && self.repeatable_until.is_some_and(|until| until < now)
    }
}

/// Appends the call of a dead letter again. The caller must save the record.
pub fn replay(tx: &mut Tx, record: &mut Record, letter: i64, call: PendingCall) -> Result<()> {
    if call.is_too_old(tx.now()) {
        return Err(runs::UNSAFE_RETRY.because(format!(
            "the dead letter {letter} could repeat a write, because its request id was not renewed in time: check \
             what the call has done, make it yourself if necessary, and delete the dead letter"
        )));
    }
    push(tx, record, call.is_replayed(true))
}

/// Returns the scopes of a call. A replay has those that the class's script has now, because a deploy may have added or
/// withdrawn one. The calls of a worker have the scopes of its token.
async fn scopes_of(job: &Job, class: &str, pending: &PendingCall) -> Result<Vec<String>> {
    let loaded = if pending.is_replayed { classes::find(&fresh(job), class).await? } else { None };
    let script = loaded.filter(|loaded| loaded.class.runtime != WORKER);
    Ok(script.map_or_else(|| pending.scopes.clone(), |loaded| loaded.settings.scopes))
}

/// The job that makes the actor's oldest unfinished call.
pub async fn invoke(job: Job, InvokeRequest { entity, id }: InvokeRequest) -> Result<()> {
    let _running = load::enter_job(&job, Work::Call)?;
    let pending = job.call(ReadCallRequest { entity: entity.clone(), id: id.clone() }).await?;
    if pending.id != id {
        return Ok(());
    }
    let scopes = scopes_of(&job, split(&entity).0, &pending).await?;
    let ServiceCall { service, endpoint, request, reply: method, .. } = pending.call;
    let attempt = if Mutant::CallAgain.is_on() { job.attempt().to_string() } else { String::new() };
    let runs_function = (load::gateway(&job)?.endpoint(&service, &endpoint))
        .is_some_and(|found| found.has(Property::RunsFunction) || found.has(Property::RunsPackage));
    let time = if runs_function { CALL_TIME + TIME_MAX } else { CALL_TIME };
    let call = GuestCall {
        scopes,
        service,
        endpoint,
        json: if request.0.is_null() { "{}".into() } else { wire::exact::print(request.0.to_string()) },
        request_id: Invoker::Trigger.request_id(&format!("{id}{attempt}")),
        time,
        release: sdk::screen::Sender::parse(&pending.release)?.release,
        ..load::guest_call(&job, split(&entity).0)
    };
    let reply = load::gateway(&job)?.call(call).await;
    // A function that has been deleted refuses the call, whatever an earlier attempt has written.
    let may_have_written = runs_function && (pending.may_have_run || job.is_repeated());
    let is_refused = !may_have_written && reply.as_ref().is_err_and(has_had_no_effect);
    let answer = match reply.map_err(wire::Error::without_details) {
        // No method gets this result, so it need not fit.
        Ok(_) if method.is_empty() => success("null"),
        Ok(reply) => success(&reply),
        // The call may still take effect, or may succeed later.
        Err(error) if is_temporary(&error) => {
            job.retry_any_error();
            if is_account_blocked(&error) && error.outcome == CallOutcome::NotRun {
                job.declare_no_effect();
            }
            return Err(error);
        }
        // This attempt was rejected before it reached the service, but an earlier attempt may have taken effect.
        Err(error) if !error.is_refusal() && job.is_repeated() => failure(&error.with_outcome(CallOutcome::Unknown)),
        Err(error) => failure(&error),
    };
    fresh(&job).call(AnswerRequest { entity, id, answer: Json(answer), why: String::new(), is_refused }).await.map(drop)
}

/// Returns whether an error is a stored refusal that follows no effect. The exception of an actor is one, but that of a
/// function is not. The endpoint of a package adds a status to a refusal that follows an effect.
fn has_had_no_effect(error: &Error) -> bool {
    error.is_refusal() && (error.code < 500 || error.is(&FAILED)) && error.failed_status().is_none()
}

fn is_temporary(error: &Error) -> bool {
    let may_pass = error.code >= 500 || error.code == 429 || is_account_blocked(error);
    error.outcome == CallOutcome::Unknown || !error.is_refusal() && may_pass
}

/// Builds the reply message of a successful call. A result that does not fit into a message becomes an error with an
/// unknown outcome, so that the actor neither repeats the call nor undoes it.
fn success(reply: &str) -> Value {
    let result =
        Some(reply).filter(|reply| reply.len() <= RESULT_BYTES_MAX).and_then(|text| wire::exact::parse(text).ok());
    if let Some(result) = result.filter(|result| !is_too_deep(result)) {
        return json!({ "result": result, "error": null });
    }
    let detail = format!(
        "the call has succeeded, but an actor can get only {} KiB of JSON with {NESTING_MAX} levels: ask for fewer \
         records or fields",
        RESULT_BYTES_MAX >> 10
    );
    failure(&RESULT_TOO_LARGE.because(detail).with_outcome(CallOutcome::Unknown))
}

fn failure(error: &Error) -> Value {
    let detail = &error.detail[..error.detail.floor_char_boundary(2048)];
    let error = json!({ "code": error.code, "reason": error.reason, "detail": detail, "outcome": error.outcome });
    json!({ "result": null, "error": error })
}
