//! The runners that execute an actor's turns on a node: the handler of `Call`, a job for messages without a caller, and
//! a workflow's step that has posted its report.

use super::callers::{Notice, Place};
use super::classes::{self, WORKER};
use super::inbox::WAKE_AFTER;
use super::load::{self, Work};
use super::mutants::Mutant;
use super::rows::{OUTLIVES_CALLER, fresh, problem, split, within};
use super::script::Ran;
use super::workflow_engine::step::{self, Aftermath};
use super::{ahead, finish, post, refusal_options, shared_read, spans, workers, workflow_engine};
use crate::api::runs::RunStepRequest;
use crate::api::*;
use futures::FutureExt;
use futures::future::join;
use guest::gateway::{Context, Invoker};
use guest::reasons::TOO_BUSY;
use sdk::prelude::*;
use service_support_common::inner::{self, as_own};
use std::sync::Arc;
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
/// How many calls of an account may outlive their callers on a node. Further calls end when their callers leave.
const CALLER_TASKS_MAX: u32 = 1024;
const REFUSAL_CODES: [u16; 5] = [400, 403, 404, 409, 422];

pub async fn send(cx: Cx, req: SendRequest) -> Result<SendResponse> {
    shared_read::load(&cx, &req.class).await?;
    let message = Message::default().method(req.method).args(req.args);
    let post = PostRequest { entity: actor_id(&req.class, &req.key), message, keep_seconds: 0, begun: None };
    Ok(SendResponse { id: inner::call(&cx, post).await?.id })
}

pub async fn call(cx: Cx, req: CallRequest) -> Result<CallResponse> {
    let loaded = shared_read::load(&cx, &req.class).await?;
    call_as(&cx, Some(loaded), req, None).await
}

/// Posts a message and waits for its outcome. `loaded` must have been read during this call.
pub async fn call_as(
    cx: &Cx,
    loaded: Option<Arc<Loaded>>,
    req: CallRequest,
    user: Option<User>,
) -> Result<CallResponse> {
    let entity = actor_id(&req.class, &req.key);
    let message = Message::default().method(req.method).args(req.args).user(user);
    // This request must be the same in every attempt (P12), so nothing in it depends on the class.
    let post = PostRequest { entity, message, keep_seconds: retention(&req.context).as_secs() as u32, begun: None };
    let caller = if Mutant::PostAgain.is_on() { fresh(cx) } else { cx.clone() };
    let cx = if req.context.invoker().0 == Invoker::Trigger { cx.clone().in_background() } else { cx.clone() };
    let task = load::enter(&cx, Work::Caller, CALLER_TASKS_MAX);
    let has_task = task.is_some();
    let work = move |runner: Cx| async move {
        let _task = task;
        post_and_wait(&caller, &fresh(&runner), loaded, post).await
    };
    let outcome = if has_task { cx.spawn(OUTLIVES_CALLER, work) } else { work(cx).boxed() }.await?;
    let Some(Problem { code, reason, detail }) = outcome.error else {
        return Ok(CallResponse { result: outcome.result });
    };
    // Other statuses, such as 401 or 503, would make a client sign in again or retry.
    let code = if REFUSAL_CODES.contains(&code) { code } else { FAILED.code };
    Err(refusal_options::attach(Error { code, reason: reason.into(), ..FAILED.because(detail) }, &outcome.result))
}

fn retention(context: &Context) -> Duration {
    if context.request_id.is_empty() { UNRETRIED_KEPT } else { context.invoker().0.retention() }
}

/// Stores a message under the request id and deadline of `caller`, and does everything else with `cx`.
///
/// The futures of the different paths are boxed, so that a call allocates and copies only those that it takes.
async fn post_and_wait(caller: &Cx, cx: &Cx, loaded: Option<Arc<Loaded>>, request: PostRequest) -> Result<Outcome> {
    let entity = request.entity.clone();
    let mut place = Place::new(cx, &entity);
    let may_begin = |loaded: &&Loaded| !classes::is_workflow(&loaded.class.name);
    let mut posted = match loaded.as_deref().filter(may_begin) {
        Some(loaded) if loaded.class.runtime == WORKER => {
            workers::call(caller, cx, loaded, request, &mut place).boxed().await?
        }
        Some(loaded) if place.is_alone => ahead::call(caller, cx, loaded, request, &place).boxed().await?,
        _ => post::store(caller, request).boxed().await?,
    };
    if let Some(outcome) = posted.outcome.take() {
        return Ok(outcome);
    }
    wait(cx, entity, loaded, posted, place).boxed().await.map_err(|error| match error.is(&ACTOR_DELETED) {
        true => as_own(error),
        false => {
            let detail = format!("the message is stored and will be handled, but: {}", error.detail);
            Error { detail, ..as_own(error) }.with_outcome(CallOutcome::Unknown)
        }
    })
}

/// Waits for the outcome of a message. This handler runs the actor itself if its message is the next one, or if the
/// message has waited too long for another runner, as happens while a restored cluster is paused.
async fn wait(
    cx: &Cx,
    entity: String,
    loaded: Option<Arc<Loaded>>,
    posted: Posted,
    mut place: Place,
) -> Result<Outcome> {
    let request = AwaitRequest { entity: entity.clone(), id: posted.id.clone(), position: posted.position };
    let (has_workers, nothing) =
        (loaded.as_ref().is_some_and(|loaded| loaded.class.runtime == WORKER), Progress::default());
    let (mut is_next, mut is_overdue) = (posted.is_first && !(has_workers && posted.is_offered), false);
    place.set(&posted);
    let mut notice = place.next().now_or_never();
    if notice.is_none() {
        notice = within(cx, WAKE_AFTER, place.next()).await;
        (is_next, is_overdue) = (false, notice.is_none());
    }
    if let Some(Notice::Handled(outcome)) = notice {
        return Ok(*outcome);
    }
    let (mut known, mut retries) = (loaded.map(|loaded| (loaded, posted.id.clone())), 0);
    loop {
        let runners_max = if is_next { u32::MAX } else { 1 };
        let may_run = is_next || is_overdue && !has_workers;
        let running = may_run.then(|| load::enter(cx, Work::Turn(entity.clone()), runners_max)).flatten();
        let mut has_run = false;
        if running.is_some() {
            match run_turn(cx, &entity, known.take(), false).boxed().await {
                Ok(has_more) => has_run = has_more,
                Err(error) if error.is_refusal() || retries >= RETRIES_MAX => return Err(error),
                Err(_) => {
                    retries += 1;
                    cx.sleep(RETRY_AFTER).await;
                }
            }
        }
        drop(running);
        if let Some(outcome) = place.outcome().now_or_never() {
            return Ok(outcome);
        }
        let progress = match is_overdue && has_run {
            true => Some(cx.call(request.clone()).await?),
            false => cx.follow_for(request.clone(), &nothing, WAKE_AFTER).await?,
        };
        is_overdue |= progress.is_none();
        match progress.unwrap_or_default() {
            Progress { outcome: Some(outcome), handled_before, .. } => {
                place.wake_before(handled_before);
                return Ok(outcome);
            }
            progress => is_next = progress.is_next,
        }
    }
}

/// The job that runs an actor's turns until its inbox is empty.
pub async fn run(job: Job, RunRequest { entity }: RunRequest) -> Result<()> {
    // A turn that a caller runs can be aborted after that caller's deadline. If the job always gave way to callers, a
    // slow turn that they keep retrying might never finish.
    let runners_max = if job.attempt() > JOB_YIELDS_MAX { u32::MAX } else { 1 };
    run_turns(&fresh(&job), &entity, runners_max).await
}

/// The job that makes an attempt of a workflow's step. It goes on as the runner of the turns that follow its report.
pub async fn run_step(job: Job, req: RunStepRequest) -> Result<()> {
    let Aftermath { is_runner, finished } = step::run(&job, &req).boxed().await?;
    let cleanup = async {
        if let Some(effects) = finished {
            effects.drop_observations().await;
        }
    };
    let turns = async {
        let cx = &fresh(&job);
        // The step before it may still count as a runner, although its last turn is committed.
        if is_runner && run_turns(cx, &req.entity, u32::MAX).await.is_err() {
            // This starts a job at once, which the actor's timer would do later.
            cx.call(WakeRequest { entity: req.entity.clone() }).await?;
        }
        Ok(())
    };
    join(cleanup, turns).await.1
}

/// Runs turns until the inbox is empty or has a new job, unless the actor has `runners_max` runners on this node.
async fn run_turns(cx: &Cx, entity: &str, runners_max: u32) -> Result<()> {
    let (class, key) = split(entity);
    let _job = load::enter_job(cx, Work::Run)?;
    let running = load::enter(cx, Work::Turn(entity.into()), runners_max);
    let _running = running.ok_or_else(|| TOO_BUSY.refuse("this node is already running the actor"))?;
    let kept = if Mutant::KeepCode.is_on() { classes::find(cx, class).await?.map(Arc::new) } else { None };
    for turn in 1..=JOB_TURNS_MAX {
        load::admit_turn(cx, class).await?;
        match run_turn(cx, entity, kept.clone().map(|loaded| (loaded, String::new())), turn < JOB_TURNS_MAX).await {
            Ok(true) => {}
            Ok(false) => break,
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

/// Runs and commits the actor's next turn. `known` holds the class that a caller has already loaded, and the id of that
/// caller's message. Returns whether the inbox may hold more messages for this node to run.
async fn run_turn(cx: &Cx, entity: &str, known: Option<(Arc<Loaded>, String)>, continues: bool) -> Result<bool> {
    let NextTurn { turn, code, traces, now } = cx.call(ReadTurnRequest::default().entity(entity.into())).await?;
    if turn.messages.is_empty() {
        return Ok(false);
    }
    // The class must be read after the messages (P35). A class that the caller loaded earlier is valid only for the
    // caller's own message, and only if the last turn did not run a different revision.
    let is_valid = |(loaded, id): &(Arc<Loaded>, String)| {
        turn.messages.iter().all(|message| message.id == *id) && (code.is_empty() || code == loaded.revision)
    };
    let loaded = match known.filter(|known| is_valid(known) || Mutant::KeepCode.is_on()) {
        Some((loaded, _)) => Some(loaded),
        None => classes::find(cx, &turn.class).await?.map(Arc::new),
    };
    let mut request = ApplyRequest::default().entity(entity.into()).revision(turn.revision.clone());
    (request.attempted, request.continues) = (turn.messages.len() as u32, continues);
    let causes = spans::parse(&traces);
    let ran = match loaded {
        _ if classes::is_workflow(&turn.class) => {
            let span = spans::begin_workflow(cx, &turn, &causes);
            // Any node may run the turn, even one whose clock is wrong (P13).
            let now = now.unwrap_or_else(|| cx.node_context().now());
            let result = workflow_engine::turn::run(cx, loaded.as_deref(), &turn, now).boxed().await;
            spans::end_workflow(span, &result);
            let (mut ran, changes) = result?;
            ran.output.iter_mut().for_each(|output| workflow_engine::results::refer(&mut output.outcomes));
            (request.code, request.run) =
                (loaded.map(|loaded| loaded.revision.clone()).unwrap_or_default(), Some(changes));
            ran
        }
        None => {
            let error = problem(CLASS_NOT_FOUND, format!("the class {} is not deployed", turn.class));
            Ran { output: Err(error), logs: vec![] }
        }
        Some(loaded) if loaded.class.runtime == WORKER => {
            return cx.call(HandOverRequest::default().entity(entity.into())).await.map(|_| false);
        }
        Some(loaded) => {
            let (ran, _) = spans::run_script(cx, &loaded, &turn, &causes).await?;
            (request.code, request.scopes) = (loaded.revision.clone(), loaded.settings.scopes.clone());
            request.release = loaded.settings.release.clone();
            ran
        }
    };
    Ok(!finish::commit_or_fail(cx, request, ran).await?.is_idle)
}
