//! Creates and records spans.
//!
//! Every request has a trace, whose calls, fetches, messages and steps go to the [request log](crate::requests). A
//! *sampled* trace also has spans for the runtime's own steps, such as a commit. All its spans go to a ring that
//! operators and the exporter read. They never hold a body, a log line or an error's detail.
//!
//! A span id is one byte of [`Flags`], four bytes that identify a record of the request log, two that identify a step
//! of the runtime below that record, and the [lineage](LINEAGE_AT).

use crate::call::Call;
use crate::clock::monotonic_now;
use crate::requests::{BUDGET_BYTES, Field, Rank, Record, RequestLog};
use crate::ring::Ring;
use cluster::entry::ProposalId;
use sdk::trace::{Ended, Flags, Kind, LINEAGE_AT};
use std::borrow::Cow;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use wire::Error;
use wire::frame::Trace;
use wire::ids::{GroupId, Incarnation, NodeId};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The most spans that a node keeps. They take about 6 MiB.
const SPANS_MAX: usize = 16_384;
const COMMITS_MAX: usize = 1024;
/// Where the part of a span id begins that identifies a step of the runtime.
const STEP_AT: usize = 5;
/// The error of a span whose caller stopped waiting.
pub const ABANDONED: &str = "abandoned";

/// One step of one call on this node.
#[derive(Clone, Debug)]
pub struct Span {
    /// The trace id and the span's own id.
    pub context: Trace,
    /// The parent span's id, or all zeros if there is none.
    pub parent: [u8; 8],
    pub name: Cow<'static, str>,
    /// Whether the call entered the cluster at this span.
    pub at_ingress: bool,
    pub account: Arc<str>,
    pub began: Instant,
    pub took: Duration,
    /// The reason of the step's error, or empty if it succeeded.
    pub error: Cow<'static, str>,
    pub attributes: Vec<(&'static str, String)>,
}

/// A log entry that carried a traced command. Replicas learn that the entry was traced only when they are sent this
/// record.
#[derive(Clone, Debug)]
pub struct Commit {
    /// The span that waited for the entry to commit.
    pub context: Trace,
    pub account: Arc<str>,
    pub group: GroupId,
    pub proposal: ProposalId,
}

/// When a traced command reached each stage inside its shard.
#[derive(Default)]
pub(crate) struct Stages {
    pub taken: OnceLock<Instant>,
    pub proposed: OnceLock<(Instant, ProposalId)>,
    pub decided: OnceLock<Instant>,
}

/// A node's spans.
pub struct Tracer {
    pub requests: RequestLog,
    pub spans: Ring<Span>,
    pub commits: Ring<Commit>,
    /// Notified when `commits` has grown.
    pub committed: Notify,
    /// Span ids are hashed from this seed and a counter, so that tracing does not consume a simulation's random
    /// numbers.
    seed: AtomicU64,
    next: AtomicU64,
}

/// A span in progress, which is recorded when it is dropped. For a call that is not sampled it does nothing.
pub(crate) struct OpenSpan<'a> {
    tracer: &'a Tracer,
    parent: Trace,
    span: Option<Box<Span>>,
}

/// Returns the id of the record above this one, passing over the runtime's steps between them.
pub fn logged_parent(record: &Record) -> Option<[u8; 8]> {
    let mut parent = record.parent;
    parent[STEP_AT..LINEAGE_AT].fill(0);
    (!record.is_root && parent != [0; 8]).then_some(parent)
}

/// Returns the endpoint of a request or a call, and the kind of any other record.
pub fn name_of(record: &Record) -> Cow<'static, str> {
    match (record.endpoint, record.get(Field::Name)) {
        ("", _) => record.kind_name().into(),
        // The endpoint of a package has a name of its own.
        (endpoint, "") | (_, endpoint) => {
            format!("{}.{}", record.service_name(), endpoint.trim_start_matches('~')).into()
        }
    }
}

impl Span {
    /// Returns what operators and collectors see of a record.
    pub fn of(account: &Arc<str>, record: &Record) -> Span {
        Span {
            context: record.context,
            parent: record.parent,
            name: name_of(record),
            at_ingress: record.kind == Kind::Request,
            account: account.clone(),
            began: record.began,
            took: record.took,
            error: record.get(Field::Reason).to_string().into(),
            attributes: record.attributes(),
        }
    }
}

impl Tracer {
    pub fn new(node: NodeId, incarnation: Incarnation) -> Tracer {
        Tracer {
            requests: RequestLog::new(BUDGET_BYTES),
            spans: Ring::new(SPANS_MAX),
            commits: Ring::new(COMMITS_MAX),
            committed: Notify::new(),
            seed: xxh3_64_with_seed(&node.0.to_be_bytes(), incarnation.0).into(),
            next: AtomicU64::new(0),
        }
    }

    /// Makes the ids differ from those of every other cluster. Simulations do not call this.
    pub fn reseed(&self, random: u64) {
        self.seed.store(random, Ordering::Relaxed);
    }

    fn random(&self) -> [u8; 8] {
        self.hash(self.next.fetch_add(1, Ordering::Relaxed))
    }

    fn hash(&self, n: u64) -> [u8; 8] {
        xxh3_64_with_seed(&n.to_be_bytes(), self.seed.load(Ordering::Relaxed)).to_be_bytes()
    }

    /// Returns the id of a new trace. It is unique, but no secret.
    pub fn new_id(&self) -> [u8; 16] {
        let (mut id, n) = ([0; 16], self.next.fetch_add(2, Ordering::Relaxed));
        id[..8].copy_from_slice(&self.hash(n));
        id[8..].copy_from_slice(&self.hash(n + 1));
        id
    }

    /// Returns the context of a new record in the trace of `parent`, or in a new trace if it has none.
    pub fn child(&self, parent: Trace, flags: Flags) -> Trace {
        let mut span = self.random();
        span[0] = flags.byte();
        span[STEP_AT..].fill(0);
        span[LINEAGE_AT] = parent.span[LINEAGE_AT];
        Trace { trace: if sdk::trace::is_on(&parent) { parent.trace } else { self.new_id() }, span }
    }

    /// Records a span that a service has ended.
    pub(crate) fn record(&self, account: &Arc<str>, span: &Ended<'_>) {
        let mut record = Record::of(span, monotonic_now());
        if let Some((_, id)) = wire::installation::split(account) {
            record.set(Field::Installation, id);
            record.set(Field::InstallationId, id);
        }
        let rank = match (record.kind, record.code) {
            (Kind::Fetch, 500..) | (Kind::Message, 400..500) => Some(Rank::Refused),
            (_, 500..) => Some(Rank::Failed),
            (Kind::Workflow, _) => Some(Rank::Ongoing),
            _ => None,
        };
        if Flags::of(&record.context).is_sampled {
            self.spans.push(Span::of(account, &record));
        }
        self.requests.push(account, record, rank, None);
    }

    /// Creates a span for a step of the runtime below `parent`, without recording it yet.
    pub fn span(&self, parent: Trace, account: Arc<str>, name: Cow<'static, str>, began: Instant) -> Span {
        // Steps are numbered in sequence, because two random bytes would often collide.
        let step = self.next.fetch_add(1, Ordering::Relaxed).wrapping_add(self.seed.load(Ordering::Relaxed));
        let step = (step % u64::from(u16::MAX)) as u16 + 1;
        let mut span = parent.span;
        span[STEP_AT..LINEAGE_AT].copy_from_slice(&step.to_be_bytes());
        Span {
            context: Trace { span, ..parent },
            parent: parent.span,
            name,
            at_ingress: false,
            account,
            began,
            took: Duration::ZERO,
            error: "".into(),
            attributes: vec![],
        }
    }

    /// Begins a step of `call`.
    pub(crate) fn open(&self, call: &Call, name: &'static str) -> OpenSpan<'_> {
        let span = Flags::of(&call.trace).is_sampled.then(|| {
            let span = self.span(call.trace, call.account.clone(), name.into(), monotonic_now());
            let attributes = vec![("endpoint", format!("{}.{}", call.endpoint.service, call.endpoint.name))];
            Box::new(Span { error: ABANDONED.into(), attributes, ..span })
        });
        OpenSpan { tracer: self, parent: call.trace, span }
    }
}

impl OpenSpan<'_> {
    /// Adds an attribute.
    pub(crate) fn with(mut self, name: &'static str, value: u64) -> Self {
        if let Some(span) = &mut self.span {
            span.attributes.push((name, value.to_string()));
        }
        self
    }

    /// The context to pass to child spans.
    pub(crate) fn context(&self) -> Trace {
        self.span.as_ref().map_or(self.parent, |span| span.context)
    }

    /// Ends the span, with the error of its step if there was one.
    pub(crate) fn end(mut self, error: Option<&Error>) {
        if let Some(span) = &mut self.span {
            span.error = error.map(|error| error.reason.clone()).unwrap_or_default();
        }
    }

    /// Records a span for each stage that a command has reached. A stage that has not ended is recorded as ending now.
    pub(crate) fn stages(&self, group: GroupId, stages: Option<&Stages>) {
        let (Some(span), Some(stages)) = (&self.span, stages) else { return };
        let record = |name: &'static str, from: Instant, to: Option<&Instant>| {
            let mut stage = self.tracer.span(span.context, span.account.clone(), name.into(), from);
            stage.took = to.copied().unwrap_or_else(monotonic_now).saturating_duration_since(from);
            let context = stage.context;
            self.tracer.spans.push(stage);
            context
        };
        record("queue", span.began, stages.taken.get());
        // A shard reads the clock once for each batch, perhaps just before this command arrived.
        let Some(taken) = stages.taken.get().map(|taken| span.began.max(*taken)) else { return };
        let Some((proposed, proposal)) = stages.proposed.get() else {
            record("execute", taken, stages.decided.get());
            return;
        };
        record("execute", taken, Some(proposed));
        let context = record("commit", *proposed, stages.decided.get());
        self.tracer.commits.push(Commit { context, account: span.account.clone(), group, proposal: *proposal });
        self.tracer.committed.notify_one();
    }
}

impl Drop for OpenSpan<'_> {
    fn drop(&mut self) {
        if let Some(span) = self.span.take() {
            self.tracer.spans.push(Span { took: monotonic_now().saturating_duration_since(span.began), ..*span });
        }
    }
}
