//! Observes calls at the ingress. It counts and records all of them, samples some, and logs those that are slow or fail.
//!
//! Metric labels (endpoints, codes and reasons) come from the program and never from callers, so the number of series
//! is bounded.

use super::api::EndpointLoad;
use super::metrics::seconds;
use super::recent::{current_minute, is_routine_of_tool};
use super::refusal;
use super::trace_states::TraceStates;
use super::{Labels, Settings};
use crate::accounts::{self, Caller};
use crate::request::IngressRequest;
use actors::lookup::LookupMap;
use actors::requests::{Field, Rank, Record, redact_path};
use actors::ring::Ring;
use actors::trace::{ABANDONED, Span, Tracer};
use bytes::Bytes;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;
use sdk::trace::{self, Flags, Kind, Reads, is_on};
use std::borrow::Cow;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock, PoisonError, RwLock};
use std::time::{Duration, Instant};
use wire::endpoint::property::Property;
use wire::error::reasons;
use wire::frame::Trace;
use wire::rpc::RequestId;
use wire::{Endpoint, Error};

/// The most calls per second that are traced at their caller's request. Any account may request tracing, so the limit
/// keeps it from slowing the node down.
const ASKED_PER_SECOND: u32 = 1000;
/// The most calls that are logged per second, so that logging does not add to the load when all calls are slow.
const LOGGED_PER_SECOND: u32 = 10;
const SLOW_CALLS_KEPT: usize = 1000;
/// The status that is counted for a caller that disconnected. nginx uses the same one.
const ABANDONED_CODE: u16 = 499;
/// The reason of a visit that the code has answered with a status of 400 or more.
const ERROR_STATUS: &str = "error_status";

/// A service name and an endpoint name.
type Name = (&'static str, &'static str);

/// The call statistics that all listeners of a node share.
pub struct Calls {
    pub(super) tracer: Arc<Tracer>,
    /// Calls that were slow or failed. They are stored separately from other spans, so that they are retained longer.
    pub(super) slow: Ring<Span>,
    pub(crate) trace_states: TraceStates,
    slow_from: Duration,
    sampled: PerSecond,
    asked: PerSecond,
    logged: PerSecond,
    tallies: RwLock<LookupMap<Name, Tally>>,
    counts: Family<Labels, Counter>,
    errors: Family<Labels, Counter>,
    durations: Family<Labels, Histogram>,
    responses: Family<[(&'static str, u16); 1], Counter>,
    /// The series of `responses` for the status 200.
    successes: OnceLock<Counter>,
}

/// The metric series of one endpoint, cached so that a call need not build labels.
struct Tally {
    count: Counter,
    duration: Histogram,
    duration_us: Counter,
    refused: Counter,
    failed: Counter,
}

/// A call in flight. It is counted when this value is dropped, so it is counted even if its caller disconnects.
pub struct Observed {
    calls: Arc<Calls>,
    endpoint: Endpoint,
    account: Arc<str>,
    client: Option<std::net::IpAddr>,
    record: Record,
    reads: Reads,
    /// An end user's request. If an access rule refuses the call, the request is decoded to find out which rule.
    request: Option<Bytes>,
    request_id: Option<String>,
    deadline: Instant,
    /// The status code and the reason with which the call ended.
    ended: Option<(u16, Cow<'static, str>)>,
    /// Whether the error only represents a 4xx response from a user's function, which does not deserve a warning.
    is_refused_by_guest: bool,
    is_discarded: bool,
    /// Whether the recorded path is the route that the code has named.
    has_route: bool,
}

impl Default for Calls {
    fn default() -> Calls {
        Calls::new(Arc::new(Tracer::new(Default::default(), Default::default())), &Settings::default())
    }
}

impl Calls {
    pub(super) fn new(tracer: Arc<Tracer>, settings: &Settings) -> Calls {
        Calls {
            tracer,
            slow: Ring::new(SLOW_CALLS_KEPT),
            trace_states: TraceStates::default(),
            slow_from: Duration::from_millis(settings.slow_call_ms),
            sampled: PerSecond::new(settings.traces_per_second),
            asked: PerSecond::new(ASKED_PER_SECOND),
            logged: PerSecond::new(LOGGED_PER_SECOND),
            tallies: RwLock::default(),
            counts: Family::default(),
            errors: Family::default(),
            durations: Family::new_with_constructor(seconds),
            responses: Family::default(),
            successes: OnceLock::new(),
        }
    }

    /// Returns the context in which a listener handles a request. Its calls get this trace id, which is new unless the
    /// caller has sent one.
    pub(crate) fn context_for(&self, sent: Trace) -> Trace {
        let flags = Flags { is_sampled: false, is_propagated: is_on(&sent) };
        let trace = if flags.is_propagated { sent.trace } else { self.tracer.new_id() };
        Trace { trace, span: [flags.byte(), 0, 0, 0, 0, 0, 0, 0] }
    }

    /// Begins the call's span, and sets its trace context. A call that already has one asks to be sampled.
    pub fn begin(self: &Arc<Calls>, endpoint: &Endpoint, call: &mut IngressRequest) -> Observed {
        let mut observed = self.observe(endpoint, &call.caller, call.trace, call.deadline);
        call.trace = observed.record.context;
        if let (RequestId::Caller(id), false) = (&call.request_id, endpoint.sensitive) {
            observed.request_id = Some(actors::call_id::CallId::parse(id).key().into());
        }
        if call.caller.is_end_user() && refusal::needs_request(endpoint) {
            observed.request = Some(call.body.clone());
        }
        if let Some(name) = endpoint.subject(&call.body) {
            observed.record.set(subject_field(endpoint), name);
        }
        observed
    }

    /// Begins the span of a call or a visit. `asked` is the parent with which the caller asks for sampling.
    #[inline]
    pub(crate) fn observe(
        self: &Arc<Calls>,
        endpoint: &Endpoint,
        caller: &Caller,
        asked: Trace,
        deadline: Instant,
    ) -> Observed {
        Observed {
            calls: self.clone(),
            endpoint: endpoint.clone(),
            account: caller.host().clone(),
            client: caller.address(),
            record: self.new_record(endpoint, caller, asked),
            reads: Reads::NONE,
            request: None,
            request_id: None,
            deadline,
            ended: None,
            is_refused_by_guest: false,
            is_discarded: false,
            has_route: false,
        }
    }

    fn new_record(&self, endpoint: &Endpoint, caller: &Caller, asked: Trace) -> Record {
        let name = name_of(endpoint);
        let (current, began) = (trace::current(), Instant::now());
        let kind = if caller.is_guest() { Kind::Call } else { Kind::Request };
        let (parent, flags) = if is_on(&asked) {
            (asked, Flags { is_sampled: self.asked.take(began), is_propagated: true })
        } else if kind == Kind::Call && is_on(&current) {
            (current, Flags::of(&current))
        } else {
            let is_propagated = Flags::of(&current).is_propagated;
            let is_sampled = !is_propagated && !is_own(name) && self.sampled.take(began);
            (Trace { span: [0; 8], ..current }, Flags { is_sampled, is_propagated })
        };
        // The last byte of a client's span id is no lineage.
        let inherited = if is_on(&asked) { Trace { span: [0; 8], ..parent } } else { parent };
        let mut record = Record::new(kind, name.0, self.tracer.child(inherited, flags), parent, began);
        let (token, user) = caller.names();
        record.endpoint = name.1;
        record.runs_package = endpoint.has(Property::RunsPackage);
        record.set(Field::Token, token);
        if let Some(tool) = caller.tool().filter(|_| !runs_code(endpoint)) {
            record.set(Field::Tool, tool);
        }
        record.set(Field::User, user.as_ref().map_or("", |user| user.id.as_str()));
        if let Some(installed) = caller.route().target() {
            record.set(Field::Installation, &installed.name);
            // The requests of a project are the account's own, and are not erased with its endpoints.
            record.set(Field::InstallationId, if installed.is_project { "" } else { &installed.id });
        }
        record
    }

    /// Records a request although it was never dispatched, because its scopes or its body were refused.
    pub(crate) fn refused(&self, caller: &Caller, endpoint: &Endpoint, error: &Error) {
        let record = self.new_record(endpoint, caller, trace::NONE);
        self.remember_refusal(caller, endpoint, record, error);
    }

    /// Like [`Calls::refused`], for an endpoint of an installation.
    pub(crate) fn refused_by_name(&self, caller: &Caller, installation: &str, endpoint: &str, error: &Error) {
        let handler = Endpoint::of::<service_package::CallRequest>();
        let mut record = self.new_record(&handler, caller, trace::NONE);
        record.set(Field::Installation, installation);
        record.set(Field::Name, endpoint);
        self.remember_refusal(caller, &handler, record, error);
    }

    fn remember_refusal(&self, caller: &Caller, endpoint: &Endpoint, mut record: Record, error: &Error) {
        record.code = error.code;
        record.set_reason(&error.reason);
        self.remember(caller.host(), endpoint, record, Some(Rank::Refused));
    }

    /// Adds a call to the request log. Like the usage counts, it skips calls that manage accounts or the cluster.
    #[inline]
    fn remember(&self, account: &str, endpoint: &Endpoint, record: Record, rank: Option<Rank>) {
        let name = (record.service, record.endpoint);
        let is_part_of_visit = account == sdk::public::ANYBODY || endpoint.has(Property::PartOfVisit) && rank.is_none();
        if !is_own(name) && name.0 != accounts::SERVICE && !is_part_of_visit {
            let is_counted = record.is_root && !endpoint.has(Property::LongPoll) && !is_routine_of_tool(&record);
            let minute = is_counted.then(current_minute);
            self.tracer.requests.push(account, record, rank, minute);
        }
    }

    /// Counts an HTTP response. A request with a wrong token, path or body is counted only here, because it never
    /// becomes a call.
    pub fn responded(&self, code: u16) {
        let series = || self.responses.get_or_create_owned(&[("code", code)]);
        match code {
            200 => self.successes.get_or_init(series).inc(),
            _ => series().inc(),
        };
    }

    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register("calls", "Finished calls that this node's listeners received", self.counts.clone());
        registry.register(
            "call_errors",
            "Calls that ended with an error; code 499 means that the caller disconnected",
            self.errors.clone(),
        );
        registry.register(
            "call_duration_seconds",
            "Time from admission to the reply, or to the start of a stream",
            self.durations.clone(),
        );
        registry.register("http_responses", "HTTP responses on any path", self.responses.clone());
    }

    pub(super) fn load(&self) -> Vec<EndpointLoad> {
        let tallies = self.tallies.read().unwrap_or_else(PoisonError::into_inner);
        let load =
            tallies.iter().filter(|(name, _)| !is_own(**name)).map(|((service, endpoint), tally)| EndpointLoad {
                endpoint: format!("{service}.{endpoint}"),
                calls: tally.count.get(),
                refused: tally.refused.get(),
                failed: tally.failed.get(),
                duration_us: tally.duration_us.get(),
            });
        let mut load: Vec<EndpointLoad> = load.collect();
        load.sort_by(|a, b| a.endpoint.cmp(&b.endpoint));
        load
    }

    fn count(&self, endpoint: &Endpoint, code: u16, reason: &str, took: Duration) {
        let name = name_of(endpoint);
        let labels = || vec![("service", name.0.to_string()), ("endpoint", name.1.to_string())];
        if code >= 400 {
            // A package chooses the reasons of its refusals.
            let reason = if code < 500 && endpoint.has(Property::RunsPackage) { "refused" } else { reason };
            let mut labels = labels();
            labels.extend([("code", code.to_string()), ("reason", reason.to_string())]);
            self.errors.get_or_create(&labels).inc();
        }
        if let Some(tally) = self.tallies.read().unwrap_or_else(PoisonError::into_inner).get(&name) {
            return tally.add(code, took);
        }
        let first = || Tally {
            count: self.counts.get_or_create_owned(&labels()),
            duration: self.durations.get_or_create_owned(&labels()),
            duration_us: Counter::default(),
            refused: Counter::default(),
            failed: Counter::default(),
        };
        self.tallies.write().unwrap_or_else(PoisonError::into_inner).entry(name).or_insert_with(first).add(code, took);
    }
}

impl Tally {
    fn add(&self, code: u16, took: Duration) {
        self.count.inc();
        self.duration.observe(took.as_secs_f64());
        self.duration_us.inc_by(took.as_micros() as u64);
        if code >= 400 {
            (if code < 500 { &self.refused } else { &self.failed }).inc();
        }
    }
}

impl Observed {
    /// Ends the call without counting or logging it.
    pub(crate) fn discard(mut self) {
        self.is_discarded = true;
    }

    /// Returns the context for the work of this call.
    pub(crate) fn context(&self) -> Trace {
        self.record.context
    }

    /// Runs a part of the call, and notes the table and the rows that it reports.
    pub(crate) fn collect_reads<T>(&mut self, code: impl FnOnce() -> T) -> T {
        if self.endpoint.has(Property::HasTables) { self.reads.collect(code) } else { code() }
    }

    /// Says what a visitor has asked an app or a function for.
    pub(crate) fn describe_visit(&mut self, name: &str, method: &str, path_and_query: &str) {
        self.record.set(Field::Target, name);
        self.record.set(Field::Method, method);
        self.record.set(Field::Path, &redact_path(path_and_query.split('?').next().unwrap_or_default()));
    }

    pub(crate) fn set_user(&mut self, id: &str) {
        self.record.set(Field::User, id);
    }

    /// Records the status with which an app or a function has answered a visit, and its route if it named one.
    pub(crate) fn responded(mut self, status: u16, route: &str) {
        self.record.set(Field::Path, route);
        self.has_route = !route.is_empty();
        self.ended = Some((status, if status < 400 { "" } else { ERROR_STATUS }.into()));
    }

    /// Records the result of the call.
    #[inline]
    pub fn end(mut self, error: Option<&Error>) {
        let request = || self.request.as_ref().and_then(|body| (self.endpoint.request_to_json)(body).ok());
        if let Some(refusal) = error.and_then(|error| refusal::of(&self.endpoint, error, request)) {
            self.record.set(Field::Table, &refusal.table);
            self.record.set(Field::Rule, &refusal.rule);
        }
        self.ended = Some(error.map_or((200, "".into()), |error| (error.code, error.reason.clone())));
        self.is_refused_by_guest = matches!(error.and_then(Error::failed_status), Some(400..500));
    }

    fn has_failed(&self, code: u16) -> bool {
        code >= 500 && !self.is_refused_by_guest
    }

    /// Logs the call with its error reason. The error detail is never logged, because it may quote the request.
    fn log(&self, span: &Span, code: u16) {
        tracing::warn!(
            account = &*self.account,
            client = self.client.map(tracing::field::display),
            endpoint = &*span.name,
            took_ms = span.took.as_millis() as u64,
            code,
            reason = Some(&*span.error).filter(|reason| !reason.is_empty()),
            request_id = self.request_id,
            trace = sdk::hex(&span.context.trace),
            "{}",
            if self.has_failed(code) { "failed call" } else { "slow call" }
        );
    }
}

impl Drop for Observed {
    fn drop(&mut self) {
        if self.is_discarded {
            return;
        }
        let (calls, now) = (&self.calls, Instant::now());
        let took = now - self.record.began;
        let (code, reason) = self.ended.take().unwrap_or_else(|| match now < self.deadline {
            true => (ABANDONED_CODE, ABANDONED.into()),
            false => (reasons::DEADLINE.code, reasons::DEADLINE.word.into()),
        });
        calls.count(&self.endpoint, code, &reason, took);
        (self.record.took, self.record.code) = (took, code);
        if code >= 400 {
            self.record.set_reason(&reason);
        }
        if self.endpoint.has(Property::HasTables) && self.record.get(Field::Table).is_empty() {
            self.record.set(Field::Table, self.reads.table());
            self.record.rows = self.reads.rows;
        }
        let is_slow = took >= calls.slow_from && !self.endpoint.has(Property::LongPoll);
        let has_failed = self.has_failed(code);
        let is_logged = (is_slow || has_failed) && !is_own(name_of(&self.endpoint)) && calls.logged.take(now);
        if is_logged || Flags::of(&self.record.context).is_sampled {
            let mut span = Span::of(&self.account, &self.record);
            span.attributes.extend(self.request_id.clone().map(|id| ("request_id", id)));
            span.attributes.extend(self.has_route.then(|| ("route", self.record.get(Field::Path).to_string())));
            if is_logged {
                self.log(&span, code);
                calls.slow.push(Span { at_ingress: true, ..span.clone() });
            }
            calls.tracer.spans.push(span);
        }
        let rank = match code {
            _ if has_failed && self.record.is_root => Some(Rank::Failed),
            _ if is_slow => Some(Rank::Slow),
            400.. => Some(Rank::Refused),
            _ => None,
        };
        calls.remember(&self.account, &self.endpoint, self.record.take(), rank);
    }
}

fn runs_code(endpoint: &Endpoint) -> bool {
    let all = [Property::RunsFunction, Property::RunsPackage, Property::RunsActor, Property::RunsWorkflow];
    all.into_iter().any(|property| endpoint.has(property))
}

fn name_of(endpoint: &Endpoint) -> Name {
    (endpoint.service, endpoint.name)
}

/// Returns the field of a call's record that shows what the call addresses.
fn subject_field(endpoint: &Endpoint) -> Field {
    if endpoint.has(Property::RunsPackage) {
        Field::Name
    } else if endpoint.has(Property::HasTables) {
        Field::Table
    } else {
        Field::Target
    }
}

/// Returns whether this is a call of the system service. Such calls are omitted where an operator would otherwise see
/// mostly their own calls.
fn is_own((service, _): Name) -> bool {
    service == actors::system::SERVICE
}

/// A rate limiter that admits the first `most` requests in each second. A rejection writes nothing, so busy threads do
/// not contend.
struct PerSecond {
    most: u64,
    since: Instant,
    /// The next unused ticket. Second `s` owns the tickets from `s * most` up to, but not including, `(s + 1) * most`.
    next_ticket: AtomicU64,
}

impl PerSecond {
    fn new(most: u32) -> PerSecond {
        PerSecond { most: most.into(), since: Instant::now(), next_ticket: AtomicU64::new(0) }
    }

    fn take(&self, now: Instant) -> bool {
        let first = (now - self.since).as_secs() * self.most;
        let advance = |next: u64| Some(next.max(first) + 1).filter(|next| *next <= first + self.most);
        self.next_ticket.fetch_update(Relaxed, Relaxed, advance).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_applies_per_second_and_unused_capacity_does_not_carry_over() {
        for most in [0, 3] {
            let limit = PerSecond::new(most);
            let taken = |ms| (0..9).filter(|_| limit.take(limit.since + Duration::from_millis(ms))).count() as u32;
            assert_eq!([0, 999, 1000, 60_000, 59_999].map(taken), [most, 0, most, most, 0]);
        }
    }
}
