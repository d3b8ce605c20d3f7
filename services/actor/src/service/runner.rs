//! The two runners that execute an actor's turns on a node: the handler of `Call`, and a job for messages without a
//! caller.

use super::classes::{self, WORKER};
use super::inbox::WAKE_AFTER;
use super::load::{self, Work};
use super::mutants::Mutant;
use super::rows::{fresh, problem, split};
use super::script::{self, Output, Ran};
use super::workflow;
use crate::api::*;
use sdk::prelude::*;
use service_support_common::inner::{self, as_own};
use service_support_guest::gateway::{Context, Invoker};
use service_support_guest::reasons::TOO_BUSY;
use std::time::Duration;
use wire::Outcome as CallOutcome;

/// How long the result of a call without a request id is kept. Such a call cannot be retried, and no call lasts this
/// long.
const UNRETRIED_KEPT: Duration = Duration::from_secs(120);
/// A job ends after this many turns, so that other actors get to run.
const JOB_TURNS_MAX: u32 = 16;
/// In its first attempts, up to this number, a job backs off if a caller is already running the actor. These attempts
/// take about three seconds in total.
const JOB_YIELDS_MAX: u32 = 5;
/// How often a caller tries again to run a turn after a temporary error, and the delay before it does.
const RETRIES_MAX: u32 = 50;
const RETRY_AFTER: Duration = Duration::from_millis(200);
const REFUSAL_CODES: [u16; 5] = [400, 403, 404, 409, 422];

pub async fn send(cx: Cx, req: SendRequest) -> Result<SendResponse> {
    classes::load(&cx, &req.class).await?;
    let message = Message::default().method(req.method).args(req.args);
    let post = PostRequest { entity: actor_id(&req.class, &req.key), message, keep_seconds: 0 };
    Ok(SendResponse { id: inner::call(&cx, post).await?.id })
}

pub async fn call(cx: Cx, req: CallRequest) -> Result<CallResponse> {
    let loaded = classes::load(&cx, &req.class).await?;
    call_as(&cx, Some(loaded), req, None).await
}

/// Posts a message and waits for its outcome. `loaded` must have been read during this call.
pub async fn call_as(cx: &Cx, loaded: Option<Loaded>, req: CallRequest, user: Option<User>) -> Result<CallResponse> {
    let entity = actor_id(&req.class, &req.key);
    let message = Message::default().method(req.method).args(req.args).user(user);
    // This request must be the same in every attempt (P12), so nothing in it depends on the class.
    let post = PostRequest { entity: entity.clone(), message, keep_seconds: retention(&req.context).as_secs() as u32 };
    let posted = inner::call(&if Mutant::PostAgain.is_on() { fresh(cx) } else { cx.clone() }, post).await?;
    let runner = if req.context.invoker().0 == Invoker::Trigger { fresh(cx).in_background() } else { fresh(cx) };
    let outcome = wait(&runner, entity, loaded, posted).await.map_err(|error| match error.is(&ACTOR_DELETED) {
        true => as_own(error),
        false => {
            let detail = format!("the message is stored and will be handled, but: {}", error.detail);
            Error { detail, ..as_own(error) }.with_outcome(CallOutcome::Unknown)
        }
    })?;
    let Some(Problem { code, reason, detail }) = outcome.error else {
        return Ok(CallResponse { result: outcome.result });
    };
    // Other statuses, such as 401 or 503, would make a client sign in again or retry.
    let code = if REFUSAL_CODES.contains(&code) { code } else { FAILED.code };
    Err(Error { code, reason: reason.into(), ..FAILED.because(detail) })
}

fn retention(context: &Context) -> Duration {
    if context.request_id.is_empty() { UNRETRIED_KEPT } else { context.invoker().0.retention() }
}

/// Waits for the outcome of a message. This handler runs the actor itself if its message is the next one, or if the
/// message has waited too long for another runner, as happens while a restored cluster is paused.
async fn wait(cx: &Cx, entity: String, loaded: Option<Loaded>, posted: Posted) -> Result<Outcome> {
    let request = AwaitRequest { entity: entity.clone(), id: posted.id.clone(), position: posted.position };
    let (has_workers, nothing) =
        (loaded.as_ref().is_some_and(|loaded| loaded.class.runtime == WORKER), Progress::default());
    let (mut is_next, mut is_overdue) = (posted.is_first && !(has_workers && posted.is_offered), false);
    let (mut known, mut retries) = (loaded.map(|loaded| (loaded, posted.id.clone())), 0);
    loop {
        let runners_max = if is_next { u32::MAX } else { 1 };
        let may_run = is_next || is_overdue && !has_workers;
        let running = may_run.then(|| load::enter(cx, Work::Turn(entity.clone()), runners_max)).flatten();
        let mut has_run = false;
        if running.is_some() {
            match run_turn(cx, &entity, known.take(), false).await {
                Ok(turn) => match turn.outcomes.into_iter().find(|outcome| outcome.id == posted.id) {
                    Some(own) => return Ok(own),
                    None => has_run = turn.has_more,
                },
                Err(error) if error.is_refusal() || retries >= RETRIES_MAX => return Err(error),
                Err(_) => {
                    retries += 1;
                    cx.sleep(RETRY_AFTER).await;
                }
            }
        }
        drop(running);
        let progress = match is_overdue && has_run {
            true => Some(cx.call(request.clone()).await?),
            false => cx.follow_for(request.clone(), &nothing, WAKE_AFTER).await?,
        };
        is_overdue |= progress.is_none();
        match progress.unwrap_or_default() {
            Progress { outcome: Some(outcome), .. } => return Ok(outcome),
            progress => is_next = progress.is_next,
        }
    }
}

/// The job that runs an actor's turns until its inbox is empty.
pub async fn run(job: Job, RunRequest { entity }: RunRequest) -> Result<()> {
    let (cx, (class, key)) = (&fresh(&job), split(&entity));
    let _job = load::enter_job(cx, Work::Run)?;
    // A turn that a caller runs is aborted at that caller's deadline. If the job always gave way to callers, a slow
    // turn that they keep retrying might never finish.
    let runners_max = if job.attempt() > JOB_YIELDS_MAX { u32::MAX } else { 1 };
    let running = load::enter(cx, Work::Turn(entity.clone()), runners_max);
    let _running = running.ok_or_else(|| TOO_BUSY.refuse("this node is already running the actor"))?;
    let kept = if Mutant::KeepCode.is_on() { classes::find(cx, class).await? } else { None };
    for turn in 1..=JOB_TURNS_MAX {
        load::admit_turn(cx, class).await?;
        match run_turn(cx, &entity, kept.clone().map(|loaded| (loaded, String::new())), turn < JOB_TURNS_MAX).await {
            Ok(turn) if turn.has_more => {}
            Ok(_) => break,
            Err(error) => {
                if error.is_refusal() {
                    classes::log(cx, class, key, vec![("error".into(), error.detail.clone())]).await;
                }
                return Err(error);
            }
        }
    }
    Ok(())
}

/// The result of running and committing one turn.
#[derive(Default)]
struct Turned {
    /// The outcomes of the messages that the turn has committed.
    outcomes: Vec<Outcome>,
    /// Whether the inbox may hold more messages. It is false if the actor was handed over to workers.
    has_more: bool,
}

/// Runs and commits the actor's next turn. `known` holds the class that a caller has already loaded, and the id of that
/// caller's message.
async fn run_turn(cx: &Cx, entity: &str, known: Option<(Loaded, String)>, continues: bool) -> Result<Turned> {
    let NextTurn { turn, code } = cx.call(ReadTurnRequest { entity: entity.into() }).await?;
    if turn.messages.is_empty() {
        return Ok(Turned::default());
    }
    // The class must be read after the messages (P35). A class that the caller loaded earlier is valid only for the
    // caller's own message, and only if the last turn did not run a different revision.
    let is_valid = |(loaded, id): &(Loaded, String)| {
        turn.messages.iter().all(|message| message.id == *id) && (code.is_empty() || code == loaded.revision)
    };
    let loaded = match known.filter(|known| is_valid(known) || Mutant::KeepCode.is_on()) {
        Some((loaded, _)) => Some(loaded),
        None => classes::find(cx, &turn.class).await?,
    };
    let mut request = ApplyRequest::default().entity(entity.into()).revision(turn.revision.clone());
    (request.attempted, request.continues) = (turn.messages.len() as u32, continues);
    let ran = match loaded {
        _ if classes::is_workflow(&turn.class) => {
            let (mut ran, changes) = workflow::turn::run(cx, loaded.as_ref(), &turn).await?;
            ran.output.iter_mut().for_each(|output| workflow::results::refer(&mut output.outcomes));
            (request.code, request.run) = (loaded.map(|loaded| loaded.revision).unwrap_or_default(), Some(changes));
            ran
        }
        None => {
            let error = problem(CLASS_NOT_FOUND, format!("the class {} is not deployed", turn.class));
            Ran { output: Err(error), logs: vec![] }
        }
        Some(loaded) if loaded.class.runtime == WORKER => {
            return cx.call(HandOverRequest { entity: entity.into() }).await.map(|_| Turned::default());
        }
        Some(loaded) => {
            let ran = script::run(cx, &loaded, &turn).await?;
            (request.code, request.scopes) = (loaded.revision, loaded.settings.scopes);
            ran
        }
    };
    let outcomes = ran.output.as_ref().map(|output| output.outcomes.iter().map(without_effects).collect());
    let outcomes: Vec<Outcome> = outcomes.unwrap_or_default();
    let applied = match commit(cx, request.clone(), ran).await {
        // The turn's output exceeds the limits of `ApplyRequest`, so a failure is committed instead.
        Err(error) if [400, 413].contains(&error.code) => {
            let output = Err(problem(LIMIT_EXCEEDED, error.detail.trim_start_matches("outcomes[0].")));
            commit(cx, request, Ran { output, logs: vec![] }).await?
        }
        applied => applied?,
    };
    Ok(Turned { outcomes: if applied.has_outcomes { outcomes } else { vec![] }, has_more: !applied.is_idle })
}

fn without_effects(outcome: &Outcome) -> Outcome {
    Outcome::default().id(outcome.id.clone()).result(outcome.result.clone()).error(outcome.error.clone())
}

/// Commits a turn, and writes its log lines and exceptions to the class's log unless the turn will be run again.
pub async fn commit(cx: &Cx, request: ApplyRequest, Ran { output, mut logs }: Ran) -> Result<Applied> {
    let (entity, code, has_failed) = (request.entity.clone(), request.code.clone(), output.is_err());
    let request = match output {
        Ok(Output { state, state_version, outcomes }) => {
            request.state(state).state_version(state_version).outcomes(outcomes)
        }
        Err(failure) => request.failure(Some(failure)),
    };
    let errors = request.outcomes.iter().filter_map(|outcome| outcome.error.as_ref()).chain(&request.failure);
    logs.extend(errors.filter(|error| error.code >= 500).map(|error| ("error".into(), error.detail.clone())));
    let applied = inner::call(cx, request).await?;
    if applied.has_outcomes || applied.is_current && has_failed {
        let (class, key) = split(&entity);
        super::notices::drop_sent(cx, &code, &mut logs);
        classes::log(cx, class, key, logs).await;
    }
    Ok(applied)
}
