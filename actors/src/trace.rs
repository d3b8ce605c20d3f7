//! Spans of traced calls. Each node keeps its most recent spans in memory.
//!
//! A call is traced if ingress gave it a [`Trace`] that is not all zeros. Any other call costs one comparison at each
//! step. Spans name endpoints, accounts, groups and nodes, but never an entity, a body or an error's detail.

use crate::call::Call;
use crate::clock::monotonic_now;
use crate::ring::Ring;
use cluster::entry::ProposalId;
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
    pub spans: Ring<Span>,
    pub commits: Ring<Commit>,
    /// Notified when `commits` has grown.
    pub committed: Notify,
    /// Span ids are hashed from this seed and a counter, so that tracing does not consume a simulation's random
    /// numbers.
    seed: u64,
    next: AtomicU64,
}

/// A span in progress, which is recorded when it is dropped. For a call that is not traced it does nothing.
pub(crate) struct OpenSpan<'a> {
    tracer: &'a Tracer,
    span: Option<Box<Span>>,
}

/// Whether the call is traced.
pub fn is_on(trace: &Trace) -> bool {
    trace.trace != [0; 16]
}

impl Tracer {
    pub fn new(node: NodeId, incarnation: Incarnation) -> Tracer {
        Tracer {
            spans: Ring::new(SPANS_MAX),
            commits: Ring::new(COMMITS_MAX),
            committed: Notify::new(),
            seed: xxh3_64_with_seed(&node.0.to_be_bytes(), incarnation.0),
            next: AtomicU64::new(0),
        }
    }

    /// Creates a child span of `parent`, without recording it yet.
    pub fn span(&self, parent: Trace, account: Arc<str>, name: Cow<'static, str>, began: Instant) -> Span {
        let n = self.next.fetch_add(1, Ordering::Relaxed);
        let span = xxh3_64_with_seed(&n.to_be_bytes(), self.seed).max(1).to_be_bytes();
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
        let span = is_on(&call.trace).then(|| {
            let span = self.span(call.trace, call.account.clone(), name.into(), monotonic_now());
            let attributes = vec![("endpoint", format!("{}.{}", call.endpoint.service, call.endpoint.public_name()))];
            Box::new(Span { error: ABANDONED.into(), attributes, ..span })
        });
        OpenSpan { tracer: self, span }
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
        self.span.as_ref().map(|span| span.context).unwrap_or_default()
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
