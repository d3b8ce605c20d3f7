//! Runs one attempt of an invocation.

pub use crate::host::ReadCode;

use crate::effects::{Effects, Ending, Stop, outdated_reads, unrecorded_success};
use crate::engine::memory::GuestMemory;
use crate::engine::{Failure, Host, Invocation, Language, Program, Report};
use crate::gateway::{Context, Invoker};
use crate::host::GuestHost;
use crate::http::{HttpRequest, HttpResponse};
use crate::journal::pass::{Cause, Fact, Mode};
use crate::logs::{self, LogLine};
use crate::outdated::MIGRATING;
use crate::reasons::{BAD_CODE, BAD_ENV, FAILED, TIME_LIMIT, TOO_DEEP, UNSAFE_RETRY};
use crate::resources::engine;
use crate::settings::{Settings, USUAL_TIME, language};
use crate::visit::Visitor;
use crate::visitors;
use futures::future::{Either, select, try_join_all};
use sdk::memory::WorkMemory;
use sdk::{Cx, Error, Result, Time, trace};
use std::pin::pin;
use std::time::Duration;
use wire::Outcome;

/// The longest allowed chain of guests that call one another.
pub const DEPTH_MAX: u32 = 8;
/// How often an attempt starts again because a concurrent one has appended to the journal.
const RESTARTS_MAX: u32 = 100;
/// The part of the caller's time limit that is reserved for storing the log and replying.
const REPLY_TIME: Duration = Duration::from_millis(300);
/// The time for compiling, if the caller has no deadline.
const COMPILE_TIME: Duration = Duration::from_secs(600);
/// The room in a step's response for what it reports beside a result of the greatest size.
const REPORT_BYTES: usize = 64 << 10;

type Logged = Vec<(String, String)>;

/// One version of a guest of the calling account.
pub struct Guest<'a> {
    /// The guest's name in the audit log and in request ids, such as `function:hello`.
    pub label: String,
    pub settings: &'a Settings,
    /// The [`digest`](crate::code::digest) of its code.
    pub digest: &'a str,
    pub code: &'a ReadCode<'a>,
}

/// The result of an invocation, and the lines to append to the guest's log. If the guest ran and failed, the lines
/// include its error.
pub struct Ran {
    pub result: Result<HttpResponse>,
    pub logs: Vec<LogLine>,
}

impl<'code> Guest<'code> {
    /// Compiles the guest on this node, and checks that it has its handler.
    pub async fn check(&self, cx: &Cx, context: &Context) -> Result<()> {
        match self.invoke(&self.host(cx, context, &Effects::default()), None, None).await?.result {
            Ok(_) => Ok(()),
            Err(Failure::Threw(why) | Failure::Limit(why) | Failure::Time(why)) => Err(BAD_CODE.because(why)),
            Err(failure) => Err(failure.into()),
        }
    }

    /// Passes a request to the guest.
    pub async fn run(&self, cx: &Cx, context: &Context, request: HttpRequest) -> Ran {
        self.run_recording(cx, context, request, &Effects::default()).await
    }

    /// Passes a request to the guest, as the attempt that `effects` belongs to.
    pub async fn run_recording(&self, cx: &Cx, context: &Context, request: HttpRequest, effects: &Effects) -> Ran {
        self.run_for(cx, context, request, effects, None).await
    }

    /// Like [`Guest::run_recording`], but lets the guest stream from and to a visitor.
    pub async fn run_for(
        &self,
        cx: &Cx,
        context: &Context,
        request: HttpRequest,
        effects: &Effects,
        visitor: Option<&Visitor>,
    ) -> Ran {
        // A journal of an earlier release can have writes under such a key, and its call must be able to finish.
        if visitors::depends_on_credentials(&request) && !effects.lock().pass.is_retry() {
            return Ran { result: Err(visitors::refuse_key()), logs: vec![] };
        }
        let mut logged = vec![];
        let span = crate::spans::of_code(cx, &self.label);
        let inside = span.as_ref().map_or_else(trace::current, trace::Span::context);
        let result =
            trace::within(inside, pin!(self.attempt(cx, context, request, effects, visitor, &mut logged))).await;
        let mut result = effects.conclude(result, &mut logged);
        // Overload errors are not logged, because each log line is a write that would add to the load.
        if let Some(error) = result.as_ref().err().filter(|error| error.outcome != Outcome::NotRun) {
            logged.push(("error".into(), error.detail.clone()));
        }
        let detail = result.as_mut().err().map(|error| &mut error.detail);
        logs::name_script(detail.into_iter().chain(logged.iter_mut().map(|(_, text)| text)), &self.settings.file);
        if !logged.is_empty() && effects.announcement.make().await.is_err() {
            logged.clear();
        }
        match (span, &result) {
            (Some(span), Err(error)) if error.outcome == Outcome::NotRun => span.discard(),
            (Some(span), _) => span.end(result.as_ref().map(|response| response.status), &logged),
            (None, _) => {}
        }
        Ran { result, logs: logs::lines(logged) }
    }

    /// Passes a request to a guest that can reach nothing but `host`.
    pub async fn run_confined(
        &self,
        cx: &Cx,
        context: &Context,
        request: HttpRequest,
        host: &dyn Host,
    ) -> Result<Report> {
        self.invoke(&self.host(cx, context, &Effects::default()), Some(request), Some(host)).await
    }

    /// Runs passes until the journal has settled the attempt's result.
    async fn attempt(
        &self,
        cx: &Cx,
        context: &Context,
        request: HttpRequest,
        effects: &Effects,
        visitor: Option<&Visitor>,
        logged: &mut Logged,
    ) -> Result<HttpResponse> {
        let began = cx.node_context().now();
        let (mut until, mut restarts, mut replayed) = (self.deadline(cx, context), 0, None);
        if let Some(visitor) = visitor.filter(|_| self.settings.is_slow()) {
            visitor.announce_long_limit().await;
            until = until.plus(self.settings.limits().wall - USUAL_TIME);
        }
        let host = || GuestHost { visitor, began, until, ..self.host(cx, context, effects) };
        if !effects.has_journal() {
            return self.pass(&host(), request, logged).await.unwrap_or_else(|stop| Err(effects.error_of(stop)));
        }
        let can_repeat = || visitor.is_none_or(Visitor::can_repeat) && cx.node_context().now().plus(REPLY_TIME) < until;
        let (mut has_sent, mut has_recovered, mut has_fetched) = (false, false, false);
        loop {
            let host = host();
            effects.prepare(host.id_label())?;
            effects.note_code(self.digest);
            let ended = match self.pass(&host, request.clone(), logged).await {
                // The engine did not take the pass, so the result of an earlier one stands.
                Ok(Err(error)) if error.outcome == Outcome::NotRun => {
                    return replayed.map_or(Err(error), |(result, _)| result);
                }
                Ok(result) => {
                    let has_called = host.counts().total > 0;
                    let (is_whole, streamed) =
                        (visitor.is_none_or(Visitor::is_whole), visitor.and_then(Visitor::take_streamed));
                    let is_held = host.counts().held.is_some();
                    effects.end(result, Ending { is_whole, streamed, has_called, is_held }).await
                }
                Err(stop) => Err(stop),
            };
            has_fetched |= host.counts().has_fetched;
            if matches!(ended, Err(Stop::Diverged)) {
                let stopped = &effects.lock().pass;
                has_sent |= stopped.knows(Fact::AcceptedFetch);
                has_recovered |= stopped.has_recovered();
            }
            let is_outdated = effects.lock().pass.mode == Mode::Reread(Cause::Migration);
            match (ended, replayed.take()) {
                (Ok(result), _) if !effects.has_failed(&result) => {
                    effects.warn_of_skipped_writes();
                    return result;
                }
                (Ok(result), _) => {
                    // A trigger or a step waits for the end of a migration, and uses up no retry. One that may run only
                    // once can wait if it has done nothing yet.
                    let can_wait = effects.policy.can_wait
                        || effects.policy.runs_once && !has_fetched && !effects.lock().pass.has_acted();
                    if let Some(held) = host.counts().held.take().filter(|_| can_wait) {
                        return Err(held.with_outcome(Outcome::NotRun));
                    }
                    let is_explained = effects.lock().pass.has_new_failure();
                    let has_old_reads = effects.lock().pass.knows(Fact::MigratedTable);
                    if has_old_reads && can_repeat() && effects.begin_rereading() {
                        continue;
                    }
                    if can_repeat() && effects.begin_following_pass() {
                        replayed = Some((result, is_explained));
                    } else if effects.is_misled() && !is_explained && !effects.lock().pass.setup.is_afresh {
                        effects.note_stuck();
                        return result.map_err(|error| error.with_outcome(Outcome::Unknown));
                    } else {
                        return result;
                    }
                }
                (Err(Stop::Overtaken), _) if restarts < RESTARTS_MAX && can_repeat() && !effects.policy.runs_once => {
                    restarts += 1;
                    if let Some(response) = effects.reload().await? {
                        return Ok(response);
                    }
                }
                (Err(Stop::Outdated), _) if can_repeat() && effects.begin_rereading() => {}
                (Err(Stop::Diverged), None) if is_outdated && !effects.lock().pass.has_new_failure() => {
                    return Err(outdated_reads(&effects.error_of(Stop::Diverged)));
                }
                (Err(Stop::Diverged), Some(earlier)) if can_repeat() && effects.begin_following_pass() => {
                    replayed = Some(earlier);
                }
                // The earlier failure is no longer true, and each further retry would send the request again.
                (Err(Stop::Diverged), Some(_)) if has_recovered => {
                    logged.push(("warn".into(), effects.error_of(Stop::Diverged).detail));
                    return Err(unrecorded_success());
                }
                // Another retry may get past the request that has just failed.
                (Err(Stop::Diverged), Some((result, true))) => return result,
                // A step reports its failure in a response, which would hide that a request may have taken effect.
                (Err(Stop::Diverged), Some((Ok(_), false))) if has_sent && effects.is_step() => {
                    effects.note_stuck();
                    return Err(effects.error_of(Stop::Diverged));
                }
                (Err(Stop::Diverged), Some((result, false))) => {
                    effects.note_stuck();
                    let result = result.map_err(|error| error.with_outcome(Outcome::Unknown));
                    return explained(result, effects.error_of(Stop::Diverged).detail, logged);
                }
                (Err(stop), _) => return Err(effects.error_of(stop)),
            }
        }
    }

    /// Runs the code once, unless its journal stops it.
    async fn pass(
        &self,
        host: &GuestHost<'_, 'code>,
        request: HttpRequest,
        logged: &mut Logged,
    ) -> Result<Result<HttpResponse>, Stop> {
        let effects = host.effects;
        let report = match select(pin!(effects.stopped()), pin!(self.invoke(host, Some(request), None))).await {
            Either::Left((stop, _)) => return Err(stop),
            Either::Right((report, _)) => report,
        };
        let result = report.and_then(|Report { result, logs }| {
            logged.extend(logs);
            // A step that has made calls is repeated only as its own options allow.
            let can_wait = if effects.is_step() { host.counts().total == 0 } else { effects.policy.can_wait };
            result.map_err(|failure| if can_wait { failure.busy_if_memory_in_use() } else { failure }.into())
        });
        // A job that learns of the migration calls again and again, and each call would send such a fetch once more.
        let would_resend = host.context.invoker().0 == Invoker::Trigger && effects.lock().pass.has_sent_unsafe_fetch();
        let held = host.counts().held.clone().filter(|_| !would_resend);
        let has_unknown_write = host.counts().has_unknown_write;
        let is_writing = (has_unknown_write || !host.counts().unfinished.is_empty()) && !effects.only_reads();
        let result = result.map_err(|error| match held {
            // Clients retry an endpoint that a migration has held up, and so finish what it may have begun.
            Some(held) if effects.contract.is_some() => held.by_cluster().with_outcome(Outcome::Unknown),
            // They do not retry other code by themselves, because its request may have values of the old form.
            Some(_) if error.is(&FAILED) => MIGRATING.because(error.detail).with_outcome(error.outcome),
            // The write may yet take effect.
            _ if is_writing && error.is(&TIME_LIMIT) => error.with_outcome(Outcome::Unknown),
            _ => error,
        });
        let result = result.and_then(|response| effects.check(response));
        let unfinished = host.counts().unfinished.join(", ");
        if !unfinished.is_empty() {
            logged.push((
                "warn".into(),
                format!("the code ended during these calls, which may not have run: {unfinished}"),
            ));
        }
        // The guest may have caught the error of a write that differed from that of an earlier attempt.
        Ok(match effects.take_conflict() {
            Some(conflict) => explained(result, conflict, logged),
            None => result,
        })
    }

    /// Returns when the caller stops waiting.
    fn deadline(&self, cx: &Cx, context: &Context) -> Time {
        cx.node_context().now().plus(match context.time_ms {
            0 => COMPILE_TIME + self.settings.limits().wall,
            ms => {
                // The call may have spent some of its time waiting for another attempt.
                let time = Duration::from_millis(ms).min(cx.time_left().unwrap_or(Duration::MAX));
                time.saturating_sub(REPLY_TIME).max(time / 2)
            }
        })
    }

    fn host<'a>(&'a self, cx: &'a Cx, context: &'a Context, effects: &'a Effects) -> GuestHost<'a, 'code> {
        let (label, settings, code, until) = (&self.label, self.settings, self.code, self.deadline(cx, context));
        let (counts, streams, fetches) = Default::default();
        let began = cx.node_context().now();
        GuestHost { label, settings, code, cx, context, effects, visitor: None, began, until, counts, streams, fetches }
    }

    async fn invoke(
        &self,
        host: &GuestHost<'_, 'code>,
        request: Option<HttpRequest>,
        confined: Option<&dyn Host>,
    ) -> Result<Report> {
        let GuestHost { cx, context, until, .. } = *host;
        if context.depth >= DEPTH_MAX {
            return Err(TOO_DEEP.because(format!("functions may call each other at most {DEPTH_MAX} levels deep")));
        }
        let (engine, mut limits) = (engine(cx)?, self.settings.limits());
        if host.effects.is_step() {
            limits.body_bytes += REPORT_BYTES;
        }
        let env = try_join_all(self.settings.env.iter().map(|(name, value)| host.variable(name, value))).await?;
        let language = language(&self.settings.runtime).unwrap_or(Language::Wasm);
        let memory = WorkMemory::of(cx);
        let invocation = Invocation {
            request,
            entrypoint: self.settings.entrypoint.clone(),
            env: env.into_iter().collect(),
            limits,
            shared_memory_bytes: memory.work_bytes(),
            time: cx.node_context().now().until(until),
        };
        let program = Program { account: cx.account().to_string(), language, digest: self.digest.into() };
        // Other guests may be waiting for a confined one, such as an actor's turn, whose context does not say so.
        let memory = GuestMemory { pool: memory.pool().clone(), depth: context.depth + u32::from(confined.is_some()) };
        let mut report = engine.run_within(memory, &program, invocation, confined.unwrap_or(host)).await;
        if let Err(Failure::Time(why)) = &mut report.result {
            host.fetches.connections.explain(why, cx.node_context().now());
        }
        Ok(report)
    }
}

/// Adds an explanation to an error, or logs it if there is a response.
fn explained(mut result: Result<HttpResponse>, explanation: String, logged: &mut Logged) -> Result<HttpResponse> {
    match &mut result {
        Ok(_) => logged.push(("warn".into(), explanation)),
        Err(error) => error.detail += &format!("\n{explanation}"),
    }
    result
}

/// Replaces the detail of an error that only the guest's owner may read, such as an exception or the key of a secret.
pub fn hide_details(error: Error, detail: &str) -> Error {
    if error.is(&MIGRATING) {
        return Error { detail: "a migration is changing data that this call needs: try again later".into(), ..error };
    }
    if error.is(&UNSAFE_RETRY) {
        return Error { detail: detail.into(), ..error };
    }
    let is_private = [FAILED, BAD_CODE, BAD_ENV].iter().any(|reason| error.is(reason));
    if is_private { FAILED.because(detail).with_outcome(error.outcome) } else { error }
}
