//! Runs one invocation of a guest, and answers its host calls.

use crate::effects::Effects;
use crate::engine::{Delivery, Failure, Host, HostCall, HostReply, Invocation, Language, Program, Report};
use crate::engine::{STREAM_BYTES_MAX, StreamCall, StreamReply, VISITOR_STREAM};
use crate::gateway::{Context, GuestCall};
use crate::http::{DEPTH_HEADER, HttpRequest, HttpResponse};
use crate::logs::{self, LogLine};
use crate::reasons::{BAD_CODE, BAD_ENV, FAILED, LIMIT_EXCEEDED, TOO_DEEP};
use crate::resources::{engine, gateway};
use crate::settings::{SECRET_PREFIX, SECRET_SCOPE, Settings, language};
use crate::streams::{Streams, response_of};
use crate::visit::Visitor;
use futures::FutureExt;
use futures::future::{BoxFuture, try_join_all};
use sdk::fetch::{BAD_FETCH, FetchOptions, Method, Redirects};
use sdk::{Cx, Error, Fetch, Result, Time, hex};
use serde_json::{Value, json};
use service_support_memory::WorkMemory;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use wire::error::reasons::ID_REUSED;

/// The longest allowed chain of guests that call one another.
pub const DEPTH_MAX: u32 = 8;
/// The most host calls of one invocation.
const CALLS_MAX: u32 = 1000;
/// The part of the caller's time limit that is reserved for storing the log and replying.
const REPLY_TIME: Duration = Duration::from_millis(300);
/// The time for compiling, if the caller has no deadline.
const COMPILE_TIME: Duration = Duration::from_secs(600);

/// The start of an error's detail when a guest has responded with an error status. The status code follows this text.
pub const FAILED_WITH_STATUS: &str = "function failed: status ";

/// How much of a call's name or key an error quotes.
const NAME_CHARS_MAX: usize = 128;

/// Returns the code of a guest.
pub type ReadCode<'a> = dyn Fn() -> BoxFuture<'a, Result<Vec<u8>>> + Send + Sync + 'a;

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

impl Guest<'_> {
    /// Compiles the guest on this node, and checks that it has its handler.
    pub async fn check(&self, cx: &Cx, context: &Context) -> Result<()> {
        match self.invoke(cx, context, None, &Effects::default(), None, None).await?.result {
            Ok(_) => Ok(()),
            Err(Failure::Threw(why) | Failure::Limit(why) | Failure::Time(why)) => Err(BAD_CODE.because(why)),
            Err(failure) => Err(failure.into()),
        }
    }

    /// Passes a request to the guest.
    pub async fn run(&self, cx: &Cx, context: &Context, request: HttpRequest) -> Ran {
        self.run_recording(cx, context, request, &Effects::default()).await
    }

    /// Passes a request to the guest, and adds the writes that it makes to `effects`.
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
        let (mut result, mut logged) = match self.invoke(cx, context, Some(request), effects, visitor, None).await {
            Ok(Report { result, logs }) => (result.map_err(Error::from), logs),
            Err(error) => (Err(error), vec![]),
        };
        // If a retried write differed from that of an earlier attempt, report the conflict here, because the guest may
        // have caught the write's own error.
        match (effects.conflict(), &mut result) {
            (Some(conflict), Err(error)) if !error.detail.contains(&conflict) => {
                error.detail += &format!("\n{conflict}")
            }
            (Some(conflict), Ok(_)) => logged.push(("warn".into(), conflict)),
            _ => {}
        }
        // Overload errors are not logged, because each log line is a write that would add to the load.
        if let Some(error) = result.as_ref().err().filter(|error| error.outcome != wire::Outcome::NotRun) {
            logged.push(("error".into(), error.detail.clone()));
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
        self.invoke(cx, context, Some(request), &Effects::default(), None, Some(host)).await
    }

    async fn invoke(
        &self,
        cx: &Cx,
        context: &Context,
        request: Option<HttpRequest>,
        effects: &Effects,
        visitor: Option<&Visitor>,
        confined: Option<&dyn Host>,
    ) -> Result<Report> {
        if context.depth >= DEPTH_MAX {
            return Err(TOO_DEEP.because(format!("functions may call each other at most {DEPTH_MAX} levels deep")));
        }
        let (engine, limits) = (engine(cx)?, self.settings.limits());
        let time = match context.time_ms {
            0 => COMPILE_TIME + limits.wall,
            ms => Duration::from_millis(ms).saturating_sub(REPLY_TIME).max(Duration::from_millis(ms / 2)),
        };
        let until = cx.node_context().now().plus(time);
        let (total, calls, streams) = Default::default();
        let host = GuestHost { guest: self, cx, context, effects, visitor, until, total, calls, streams };
        let env = try_join_all(self.settings.env.iter().map(|(name, value)| host.variable(name, value))).await?;
        let invocation = Invocation {
            request,
            entrypoint: self.settings.entrypoint.clone(),
            env: env.into_iter().collect(),
            limits,
            shared_memory_bytes: WorkMemory::of(cx).work_bytes(),
            time: cx.node_context().now().until(until),
        };
        let language = language(&self.settings.runtime).unwrap_or(Language::Wasm);
        let program = Program { account: cx.account().to_string(), language, digest: self.digest.into() };
        Ok(engine.run(&program, invocation, confined.unwrap_or(&host)).await)
    }
}

/// Replaces the detail of an error that only the guest's owner may read, such as an exception or the key of a secret.
pub fn hide_details(error: Error, detail: &str) -> Error {
    let is_private = [FAILED, BAD_CODE, BAD_ENV].iter().any(|reason| error.is(reason));
    if is_private { FAILED.because(detail) } else { error }
}

/// Returns whether an error only reports that a guest has refused its caller with a 4xx status.
pub fn is_refusal_by_guest(error: &Error) -> bool {
    error.is(&FAILED) && error.detail.strip_prefix(FAILED_WITH_STATUS).is_some_and(|status| status.starts_with('4'))
}

/// Returns whether a failed call had no effect, and a retry with the same request id would get the same error. This is
/// true for an exception that an actor throws, but not for one that a function throws.
fn is_stored_refusal(error: &Error) -> bool {
    error.is_refusal() && (error.code < 500 || error.reason == "actor_failed")
}

struct GuestHost<'a, 'code> {
    guest: &'a Guest<'code>,
    cx: &'a Cx,
    context: &'a Context,
    effects: &'a Effects,
    visitor: Option<&'a Visitor>,
    /// When the caller stops waiting.
    until: Time,
    /// How many calls the guest has made in total.
    total: AtomicU32,
    /// How many calls it has made of each endpoint.
    calls: Mutex<BTreeMap<String, u32>>,
    streams: Streams,
}

impl Host for GuestHost<'_, '_> {
    fn code(&self) -> BoxFuture<'_, Result<Vec<u8>>> {
        (self.guest.code)()
    }

    fn call(&self, call: HostCall) -> BoxFuture<'_, HostReply> {
        let mut by_endpoint = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        if let Err(error) = self.count() {
            return async { Err(error) }.boxed();
        }
        match call {
            HostCall::Fetch(request) => self.fetch(request).boxed(),
            HostCall::Call { service, endpoint, json, key } => {
                // Calls are numbered per endpoint, so that a call such as a payment keeps its request id even if a
                // retry calls other endpoints before it.
                let name = format!("{service}.{endpoint}").to_lowercase();
                let count = by_endpoint.entry(name.clone()).or_default();
                *count += u32::from(key.is_empty());
                let which = if key.is_empty() { json!(count) } else { json!(key) };
                let (invoker, id) = self.context.invoker();
                let digest = hex(&Sha256::digest(json!([id, self.guest.label, name, which]).to_string()));
                let short = digest[..16].to_string();
                let request_id = match id {
                    "" => String::new(),
                    _ => invoker.request_id(&(digest + &self.effects.suffix(&short))),
                };
                let call = GuestCall { request_id, ..self.call_of(&service, &endpoint, json) };
                self.call_catalogue(call, which, short).boxed()
            }
        }
    }

    fn delivery(&self) -> Option<Delivery> {
        self.visitor.map(|visitor| visitor.delivery(self.guest.settings.respond_early))
    }

    fn stream(&self, stream: u32, call: StreamCall) -> BoxFuture<'_, Result<StreamReply>> {
        self.start(stream, call).unwrap_or_else(|error| async { Err(error) }.boxed())
    }
}

impl GuestHost<'_, '_> {
    /// Calls a service endpoint for the guest, and records a write in [`Effects`]. `which` is the call's key, or its
    /// number among the calls to that endpoint. `short` is the name under which a refusal of the call is recorded.
    async fn call_catalogue(&self, call: GuestCall, which: Value, short: String) -> HostReply {
        let gateway = gateway(self.cx)?;
        let write = (!call.request_id.is_empty() && gateway.writes(&call.service, &call.endpoint))
            .then(|| format!("{}.{} #{which}", call.service, call.endpoint).chars().take(NAME_CHARS_MAX).collect());
        let begun = write.is_some().then(|| self.effects.begin());
        let is_transaction = call.service.eq_ignore_ascii_case("db") && call.endpoint.eq_ignore_ascii_case("Transact");
        let mut reply = gateway.call(call).await;
        match (begun, &reply) {
            (Some(begun), Err(error)) if is_stored_refusal(error) => self.effects.had_no_effect(begun, Some(short)),
            (Some(begun), Err(error)) if error.outcome == wire::Outcome::NotRun && !error.is(&ID_REUSED) => {
                self.effects.had_no_effect(begun, None)
            }
            _ => {}
        }
        match (write, &mut reply) {
            (Some(write), Ok(_)) => self.effects.add(write),
            (Some(write), Err(error)) if error.is(&ID_REUSED) => {
                error.detail = self.effects.add_conflict(write);
                // A transaction's request includes what it has read, so a retry of the same transaction can have a
                // different body. The earlier attempt may have committed, and the outcome `not_run` would tell the
                // guest that it is safe to commit again.
                if is_transaction {
                    error.outcome = wire::Outcome::Unknown;
                }
            }
            _ => {}
        }
        self.limited(HttpResponse::json(200, reply?))
    }

    fn time_left(&self) -> Duration {
        self.cx.node_context().now().until(self.until).min(self.guest.settings.limits().wall)
    }

    fn call_of(&self, service: &str, endpoint: &str, json: String) -> GuestCall {
        GuestCall {
            account: self.cx.account().to_string(),
            guest: self.guest.label.clone(),
            scopes: self.guest.settings.scopes.clone(),
            depth: self.context.depth + 1,
            service: service.into(),
            endpoint: endpoint.into(),
            json,
            request_id: String::new(),
            time: self.time_left(),
        }
    }

    fn limited(&self, response: HttpResponse) -> HostReply {
        let max = self.guest.settings.limits().body_bytes;
        if response.body.0.len() > max {
            return Err(LIMIT_EXCEEDED.because(format!("the call ran, but its reply is longer than {max} bytes")));
        }
        Ok(response)
    }

    /// Resolves an environment variable that may refer to a secret. The scope for reading secrets was checked when the
    /// guest was deployed.
    async fn variable(&self, name: &str, value: &str) -> Result<(String, String)> {
        let Some(key) = value.strip_prefix(SECRET_PREFIX) else { return Ok((name.into(), value.into())) };
        let call = self.call_of("secret", "Get", json!({ "key": key }).to_string());
        match gateway(self.cx)?.call(GuestCall { scopes: vec![SECRET_SCOPE.into()], ..call }).await {
            Ok(reply) => {
                let reply: Value = serde_json::from_str(&reply).unwrap_or_default();
                Ok((name.into(), reply["value"].as_str().unwrap_or_default().into()))
            }
            Err(error) if matches!(error.code, 400 | 404) => {
                Err(BAD_ENV.because(format!("env_vars: {name} refers to the secret {key:?}: {}", error.detail)))
            }
            Err(error) => Err(error),
        }
    }

    async fn fetch(&self, request: HttpRequest) -> HostReply {
        Ok(response_of(self.cx.fetch(self.fetch_of(request)?).await?))
    }

    fn fetch_of(&self, request: HttpRequest) -> Result<Fetch> {
        use Method::{Delete, Get, Head, Options, Patch, Post, Put};
        let method = [Get, Head, Post, Put, Patch, Delete, Options].into_iter().find(|m| m.name() == request.method);
        let method = method.ok_or_else(|| BAD_FETCH.refuse(format!("method: {} is not supported", request.method)))?;
        // The HTTP client sets these headers itself. A guest includes them when it forwards a request that it received.
        let is_own = |name: &str| ["host", "content-length", "accept-encoding", DEPTH_HEADER].contains(&name);
        let headers = request.headers.into_iter().filter(|header| !is_own(&header.name));
        let mut fetch = Fetch {
            method,
            url: request.url,
            headers: headers.map(|header| (header.name, header.value)).collect(),
            body: request.body.0,
            timeout: self.time_left(),
            max_body: self.guest.settings.limits().body_bytes,
        };
        if fetch.url.starts_with(self.cx.node_context().public_url()) {
            fetch = fetch.header(DEPTH_HEADER, (self.context.depth + 1).to_string());
        }
        Ok(fetch)
    }

    /// Counts a call, a fetch or a stream, and refuses it if it is one too many.
    fn count(&self) -> Result<()> {
        if self.total.fetch_add(1, Ordering::Relaxed) < CALLS_MAX {
            return Ok(());
        }
        Err(LIMIT_EXCEEDED.because(format!("one invocation may make at most {CALLS_MAX} calls and fetches")))
    }

    fn start(&self, stream: u32, call: StreamCall) -> Result<BoxFuture<'_, Result<StreamReply>>> {
        Ok(match (call, self.visitor.filter(|_| stream == VISITOR_STREAM)) {
            (call, Some(visitor)) => visitor.operate(call).boxed(),
            (StreamCall::Fetch { request, follows_redirects, has_more }, None) => {
                self.count()?;
                let length = request.headers.iter().find(|header| header.name == "content-length");
                let length = length.and_then(|header| header.value.parse().ok());
                let fetch = Fetch { max_body: STREAM_BYTES_MAX, ..self.fetch_of(request)? };
                let redirects = if follows_redirects { Redirects::Follow } else { Redirects::Return };
                let (mut options, url) = (FetchOptions::default().redirects(redirects), fetch.check()?.to_string());
                let opening = if has_more {
                    options.account = Some(self.cx.account());
                    gateway(self.cx)?.upload(fetch, options, self.streams.upload(stream)?, length)
                } else {
                    self.cx.open(fetch, options).boxed()
                };
                self.streams.fetch(self.cx, stream, url, opening)?
            }
            (StreamCall::Open { service, endpoint, json }, None) => {
                self.count()?;
                self.streams.open(stream, gateway(self.cx)?.stream(self.call_of(&service, &endpoint, json)))?
            }
            (call, None) => self.streams.operate(stream, call),
        })
    }
}
