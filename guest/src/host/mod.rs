//! Answers the host calls of a running guest, from its journal where that has the reply.

mod calls;
mod endpoints;
mod guard;
mod migrated;
mod replayed;

use crate::built_in::{SECRET, STORES};
use crate::effects::{Effects, Stop};
use crate::endpoint::{check_fetch, is_safe, read_only};
use crate::engine::{
    Delivery, Host, HostCall, HostReply, Lane, Replay, STEP_WAIT_MAX, STREAM_BYTES_MAX, StreamCall, StreamReply,
    VISITOR_STREAM,
};
use crate::fetches::Fetches;
use crate::gateway::{Context, GuestCall, Invoker};
use crate::http::{BODY_BYTES_MAX, DEPTH_HEADER, HttpRequest, HttpResponse};
use crate::journal::entry::{Digest, Entry, Observed, RequestKey, Source};
use crate::reasons::{BAD_ENV, LIMIT_EXCEEDED};
use crate::resources::gateway;
use crate::settings::{SECRET_PREFIX, SECRET_SCOPE, Settings};
use crate::streams::{Reply, Streams, response_of};
use crate::visit::Visitor;
use crate::{outbound, outdated, spans};
use futures::channel::oneshot;
use futures::future::BoxFuture;
use futures::{FutureExt, TryFutureExt};
use sdk::fetch::{FetchOptions, Method, Streamed};
use sdk::records::{Inspector, Summary, Target};
use sdk::screen::Release;
use sdk::{Bytes, Cx, Error, Fetch, Result, Time};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use wire::Outcome;
use wire::error::reasons::TOO_LARGE;

/// The most host calls of one invocation.
const CALLS_MAX: u32 = 1000;
/// The runtime of scripts calls this name, which no service can have, if the script exports `retry = "afresh"`.
pub const RETRY_AFRESH: &str = "commons:afresh";

/// Returns the code of a guest.
pub type ReadCode<'a> = dyn Fn() -> BoxFuture<'a, Result<Vec<u8>>> + Send + Sync + 'a;

/// The host of one run of a guest.
pub struct GuestHost<'a, 'code> {
    pub label: &'a str,
    pub settings: &'a Settings,
    pub code: &'a ReadCode<'code>,
    pub cx: &'a Cx,
    pub context: &'a Context,
    pub effects: &'a Effects,
    pub visitor: Option<&'a Visitor>,
    /// When the attempt began, and so chose its version of the code.
    pub began: Time,
    /// When the caller stops waiting.
    pub until: Time,
    pub counts: Mutex<Counts>,
    pub streams: Streams,
    pub fetches: Fetches,
}

#[derive(Default)]
pub struct Counts {
    /// How many calls, fetches and streams the guest has begun.
    pub total: u32,
    /// The endpoints of the writes that have no reply yet.
    pub unfinished: Vec<String>,
    /// Whether a write has failed with an unknown outcome, as it does when it reaches the deadline before the code.
    pub has_unknown_write: bool,
    /// How many of the calls an earlier attempt had made. They do not count towards the limit.
    replayed: u32,
    ages: migrated::Ages,
    /// The tables that have not been migrated since the stored reads of them.
    unmigrated: BTreeSet<Target>,
    /// The schemas that a retry has needed, by service and database.
    schemas: BTreeMap<(String, String), Arc<Value>>,
    /// The records that the code has last got from an earlier attempt.
    replayed_records: BTreeSet<Target>,
    /// The SQL queries whose results it has got from there.
    replayed_queries: Vec<Arc<replayed::ReplayedQuery>>,
    /// Is held while a write to a replayed record is in flight.
    guarded_writes: Arc<tokio::sync::Mutex<()>>,
    /// The error of a call that can succeed once a migration has ended.
    pub held: Option<Error>,
    pub has_fetched: bool,
    /// Is cancelled when the latest write has its reply.
    latest_write: Option<oneshot::Receiver<()>>,
    by_endpoint: BTreeMap<String, u32>,
    by_request: BTreeMap<Digest, u32>,
}

impl Host for GuestHost<'_, '_> {
    fn code(&self) -> BoxFuture<'_, Result<Vec<u8>>> {
        (self.code)()
    }

    fn call(&self, call: HostCall) -> BoxFuture<'_, HostReply> {
        let must_announce = self.effects.announcement.is_needed() && !self.only_reads_rows(&call);
        let started = self.count().and_then(|()| match call {
            HostCall::Fetch(request) => self.fetch(None, request, true),
            HostCall::Call { service, .. } if service == RETRY_AFRESH => Ok(self.retry_afresh()),
            HostCall::Call { service, endpoint, json, key } => {
                self.start_call(self.requested_call(&service, &endpoint, json)?, key)
            }
        });
        Box::pin(async move {
            // A read must not overtake a write that is being held back.
            let is_held = must_announce || self.effects.announcement.is_awaited();
            let reply = if is_held { self.effects.once_announced(started?) } else { started? };
            Ok(reply.await?.response)
        })
    }

    fn delivery(&self) -> Option<Delivery> {
        // The response of a retry may yet be replaced by that of another pass.
        let is_early = self.settings.respond_early && !self.effects.lock().pass.is_retry();
        self.visitor.map(|visitor| visitor.delivery(is_early))
    }

    fn lane(&self) -> Lane {
        match self.cx.is_background() || self.context.invoker().0 == Invoker::Trigger {
            _ if self.effects.is_step() => Lane::Step,
            true => Lane::Background,
            false => Lane::Caller,
        }
    }

    fn now(&self) -> Option<Time> {
        Some(self.cx.node_context().now())
    }

    fn time_waited(&self) -> Duration {
        self.fetches.connections.time_waited(self.cx.node_context().now()).min(self.pauses_max())
    }

    fn replay(&self) -> Option<Replay> {
        self.effects.has_journal().then(|| self.effects.lock().pass.tape())
    }

    fn record(&self, piece: Bytes) {
        self.effects.lock().pass.add(Entry::Tape(piece));
    }

    fn stream(&self, stream: u32, call: StreamCall) -> BoxFuture<'_, Result<StreamReply>> {
        self.effects.once_announced(self.start(stream, call).unwrap_or_else(|error| async { Err(error) }.boxed()))
    }
}

impl GuestHost<'_, '_> {
    pub fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the label from which the request ids of the guest's calls are derived.
    pub fn id_label(&self) -> &str {
        self.effects.store.as_ref().and_then(|store| store.label.as_deref()).unwrap_or(self.label)
    }

    /// Counts a call, a fetch or a stream, and refuses it if it is one too many.
    fn count(&self) -> Result<()> {
        let mut counts = self.counts();
        if increment(&mut counts.total) <= CALLS_MAX + counts.replayed {
            return Ok(());
        }
        Err(LIMIT_EXCEEDED.because(format!("one invocation may make at most {CALLS_MAX} calls and fetches")))
    }

    /// Returns the inspector of a service that stores records, also if it is that of the host or of an installation.
    fn inspector(&self, service: &str) -> Option<&'static dyn Inspector> {
        gateway(self.cx).ok()?.inspector(service.rsplit('.').next()?)
    }

    fn summary(&self, write: &GuestCall) -> Option<Summary> {
        self.inspector(&write.service)?.summary(write.spelling())
    }

    /// Ends the attempt as the loss of its node would.
    async fn interrupt<T: 'static>(&self, error: Error) -> T {
        self.effects.stop(Stop::Blocked(error.by_cluster().with_outcome(Outcome::Unknown))).await
    }

    /// Returns whether a call certainly has no effect.
    fn only_reads_rows(&self, call: &HostCall) -> bool {
        let HostCall::Call { service, endpoint, .. } = call else { return false };
        STORES.contains(&&**service) && gateway(self.cx).is_ok_and(|gateway| !gateway.writes(service, endpoint))
    }

    fn key_of(&self, digest: Digest) -> RequestKey {
        (digest, increment(self.counts().by_request.entry(digest).or_default()))
    }

    /// Refuses a request that is far too long for its endpoint, before it is inspected and journalled.
    fn check_length(&self, call: &GuestCall) -> Result<()> {
        if call.json.len() <= BODY_BYTES_MAX {
            return Ok(());
        }
        let Some(endpoint) = gateway(self.cx)?.endpoint(&call.service, &call.endpoint) else { return Ok(()) };
        let bytes_max = endpoint.body_bytes_max;
        // The limit is for the binary form, which is shorter than JSON.
        if call.json.len() > 2 * bytes_max {
            return Err(TOO_LARGE.refuse(format!("this request may be at most {} MiB", bytes_max >> 20)));
        }
        Ok(())
    }

    fn start_call(&self, call: GuestCall, key: String) -> Result<Reply<'_>> {
        self.check_length(&call)?;
        let endpoint = format!("{}.{}", call.service, call.endpoint);
        let writes = gateway(self.cx)?.writes(&call.service, &call.endpoint);
        let reply = match self.context.request_id.is_empty() || self.effects.only_reads() {
            true => self.send(call).boxed(),
            false => self.start_retriable(call, endpoint.clone(), key, writes)?,
        };
        self.counts().unfinished.extend(writes.then(|| endpoint.clone()));
        let finish = move |result: &Result<StreamReply>| {
            let is_unknown = result.as_ref().is_err_and(|error| error.outcome == Outcome::Unknown);
            self.counts().has_unknown_write |= writes && is_unknown;
            let unfinished = &mut self.counts().unfinished;
            if let Some(at) = unfinished.iter().position(|other| *other == endpoint) {
                unfinished.remove(at);
            }
        };
        Ok(reply.inspect(finish).boxed())
    }

    async fn send(&self, call: GuestCall) -> Result<StreamReply> {
        let (policy, is_for_job) = (self.effects.policy, self.context.invoker().0 == Invoker::Trigger);
        let sending = async {
            self.check_not_outdated(&call).await?;
            let calling = match self.user_of(&call) {
                Some(user) => gateway(self.cx)?.call_for(user, call),
                None => gateway(self.cx)?.call(self.on_behalf_of_user(call)?),
            };
            calling.await
        };
        match sending.await {
            Err(error) if is_for_job && !policy.runs_once && sdk::is_account_blocked(&error) => {
                // A trigger or a step waits. A function that a job has called, and that may have written already,
                // passes the error on so that the job waits.
                let outcome = if policy.can_wait { Outcome::NotRun } else { Outcome::Unknown };
                self.effects.stop(Stop::Blocked(error.with_outcome(outcome))).await
            }
            Err(error) if error.is(&outdated::MIGRATING) => Err(self.counts().held.insert(error).clone()),
            reply => Ok(whole(HttpResponse::json(200, reply?))),
        }
    }

    fn time_left(&self) -> Duration {
        self.cx.node_context().now().until(self.until.plus(self.pauses_max())).min(self.settings.limits().wall)
    }

    /// Returns the timeout of a fetch, which must not end before the guest does.
    fn fetch_time(&self) -> Duration {
        self.time_left() + self.pauses_max()
    }

    fn pauses_max(&self) -> Duration {
        if self.effects.is_step() { STEP_WAIT_MAX } else { Duration::ZERO }
    }

    fn call_of(&self, service: &str, endpoint: &str, json: String) -> GuestCall {
        let call = GuestCall {
            account: self.cx.account().to_string(),
            guest: self.label.into(),
            scopes: self.settings.scopes.clone(),
            depth: self.context.depth + 1,
            service: service.into(),
            endpoint: endpoint.into(),
            json,
            // An empty id still names the invoker.
            request_id: self.context.invoker().0.request_id(""),
            time: self.time_left(),
            release: Release::parse(&self.settings.release).ok(),
            visitor: self.cx.visitor(),
        };
        if self.effects.only_reads() { read_only(call, self.inspector(service)) } else { call }
    }

    /// Resolves an environment variable that may refer to a secret. The scope for reading secrets was checked when the
    /// guest was deployed.
    pub async fn variable(&self, name: &str, value: &str) -> Result<(String, String)> {
        let Some(key) = value.strip_prefix(SECRET_PREFIX) else { return Ok((name.into(), value.into())) };
        let call = self.call_of(SECRET, "Get", json!({ "key": key }).to_string());
        match gateway(self.cx)?.call(GuestCall { scopes: vec![SECRET_SCOPE.into()], ..call }).await {
            Ok(reply) => {
                let reply: Value = serde_json::from_str(&reply).unwrap_or_default();
                let value = reply["value"].as_str().unwrap_or_default();
                self.fetches.secrets().insert(name, value);
                Ok((name.into(), value.into()))
            }
            Err(error) if matches!(error.code, 400 | 404) => {
                Err(BAD_ENV.because(format!("env_vars: {name} refers to the secret {key:?}: {}", error.detail)))
            }
            Err(error) => Err(error),
        }
    }

    /// Starts a fetch whose request is not streamed. With a `stream`, the response may be.
    fn fetch(&self, stream: Option<u32>, request: HttpRequest, follows_redirects: bool) -> Result<Reply<'_>> {
        check_fetch(self.effects.only_reads(), &request)?;
        let is_safe = is_safe(&request);
        let key = self
            .effects
            .has_journal()
            .then(|| self.key_of(self.fetches.digest(self.effects, &request, follows_redirects)));
        let (fetch, options) = self.fetch_of(request, follows_redirects);
        let send = move || {
            let url = fetch.check_with(&options)?;
            let (name, url) = (format!("{} {}", options.method_name(&fetch), url.authority()), url.to_string());
            let max_body = if stream.is_some() { fetch.max_body } else { self.settings.limits().body_bytes };
            let opening = spans::fetch(self.cx, name, Fetch { max_body, ..fetch }, move |fetch| {
                let open = move |options| self.cx.open(fetch, options).boxed();
                self.fetches.connections.open(self.cx, options, open).boxed()
            });
            match stream {
                None => Ok(opening.and_then(Streamed::read).map_ok(|fetched| whole(response_of(fetched))).boxed()),
                Some(stream) => self.streams.fetch(self.cx, stream, url, opening, key.is_some()),
            }
        };
        let Some(request) = key else { return send() };
        let source = if is_safe { Source::SafeFetch } else { Source::UnsafeFetch };
        let observed = Observed { request, source, sent: self.cx.node_context().now(), pieces: vec![] };
        self.fetches.start(self.effects, stream.unwrap_or_default(), observed, send)
    }

    fn fetch_of(&self, request: HttpRequest, follows_redirects: bool) -> (Fetch, FetchOptions) {
        let (mut fetch, options) = outbound::fetch_of(request, follows_redirects);
        self.counts().has_fetched = true;
        self.effects.lock().changed.has_other_effects |=
            !matches!(fetch.method, Method::Get | Method::Head | Method::Options);
        (fetch.timeout, fetch.max_body) = (self.fetch_time(), STREAM_BYTES_MAX);
        if fetch.url.starts_with(self.cx.node_context().public_url()) {
            fetch = fetch.header(DEPTH_HEADER, (self.context.depth + 1).to_string());
        }
        (fetch, options)
    }

    fn start(&self, stream: u32, call: StreamCall) -> Result<Reply<'_>> {
        Ok(match (call, self.visitor.filter(|_| stream == VISITOR_STREAM)) {
            (StreamCall::Respond { .. }, Some(_)) if !self.effects.may_respond() => self.effects.stop(Stop::Diverged),
            (call, Some(visitor)) => visitor.operate(call).boxed(),
            (StreamCall::Fetch { request, follows_redirects, has_more: false }, None) => {
                self.count()?;
                self.fetch(Some(stream), request, follows_redirects)?
            }
            (StreamCall::Fetch { request, follows_redirects, has_more: true }, None) => {
                check_fetch(self.effects.only_reads(), &request)?;
                self.count()?;
                if !self.effects.lock().pass.admits_unsafe_fetch(None) {
                    return Ok(self.effects.stop(Stop::Diverged));
                }
                self.effects.lock().pass.add(Entry::Incomplete);
                let length = request.headers.iter().find(|header| header.name == "content-length");
                let length = length.and_then(|header| header.value.parse().ok());
                let (fetch, mut options) = self.fetch_of(request, follows_redirects);
                let url = fetch.check_with(&options)?;
                let (name, url) = (format!("{} {}", options.method_name(&fetch), url.authority()), url.to_string());
                options.account = Some(self.cx.account());
                let (gateway, body) = (gateway(self.cx)?, self.streams.upload(stream)?);
                let opening = spans::fetch(self.cx, name, fetch, move |fetch| {
                    let open = move |options| gateway.upload(fetch, options, body, length);
                    self.fetches.connections.open(self.cx, options, open).boxed()
                });
                self.streams.fetch(self.cx, stream, url, opening, false)?
            }
            (StreamCall::Open { service, endpoint, json }, None) => {
                self.count()?;
                self.effects.lock().pass.add(Entry::Incomplete);
                let (gateway, call) = (gateway(self.cx)?, self.requested_stream(&service, &endpoint, json)?);
                let opening = match self.user_of(&call) {
                    Some(user) => gateway.stream_for(user, call),
                    None => gateway.stream(call),
                };
                self.streams.open(stream, opening)?
            }
            (call, None) if stream == VISITOR_STREAM && self.effects.contract.is_some() => self.to_reader(call)?,
            (call, None) => self.fetches.operate(self.effects, &self.streams, stream, call),
        })
    }
}

fn increment(count: &mut u32) -> u32 {
    *count += 1;
    *count
}

fn json_of(reply: &StreamReply) -> Value {
    wire::exact::parse(&String::from_utf8_lossy(&reply.response.body.0)).unwrap_or_default()
}

fn whole(response: HttpResponse) -> StreamReply {
    StreamReply { response, ..StreamReply::default() }
}
