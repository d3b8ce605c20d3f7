//! The spans that services record for the work of users' code. They borrow their names, and allocate nothing.

use super::{Flags, Trace};
use crate::{Cx, Error, hex};
use std::time::Instant;

/// What a span covers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// A call or a visit from outside.
    Request,
    /// A call that users' code has made.
    Call,
    /// A run of a function or an app.
    #[default]
    Code,
    Fetch,
    /// The handling of an actor's message.
    Message,
    /// The handling of an event.
    Event,
    /// A turn of a workflow.
    Workflow,
    /// An attempt of a workflow's step.
    Step,
}

/// The names of a span.
#[derive(Clone, Copy, Debug, Default)]
pub struct Subject<'a> {
    pub kind: Kind,
    /// The service that runs the code, and whose scope `Logs` protects its log lines.
    pub service: &'static str,
    /// The function, app, class or workflow.
    pub target: &'a str,
    /// The host, method, topic or step.
    pub name: &'a str,
    /// The actor's key or the run's id. It is protected like a log line.
    pub key: &'a str,
}

/// A span as the runtime receives it.
pub struct Ended<'a> {
    pub subject: Subject<'a>,
    pub context: Trace,
    pub parent: Trace,
    pub began: Instant,
    pub code: u16,
    pub reason: &'a str,
    /// The level and the text of each log line.
    pub logs: &'a [(String, String)],
}

/// A span in progress. If it is dropped before its end, it is recorded as abandoned.
pub struct Span<'a> {
    cx: &'a Cx,
    subject: Subject<'a>,
    parent: Trace,
    open: Option<(Trace, Instant)>,
}

impl Cx {
    /// Begins a child of `parent`, or a new trace if `parent` belongs to none.
    #[doc(hidden)]
    pub fn span<'a>(&'a self, parent: Trace, subject: Subject<'a>) -> Span<'a> {
        Span { cx: self, subject, parent, open: self.caller().begin_span(parent) }
    }
}

impl Span<'_> {
    /// Returns the context for the work inside this span.
    pub fn context(&self) -> Trace {
        self.open.map_or(self.parent, |(context, _)| context)
    }

    /// Replaces the [lineage](super::LINEAGE_AT) of a span in which no work has begun.
    #[doc(hidden)]
    pub fn set_lineage(&mut self, lineage: u8) {
        if let Some((context, _)) = &mut self.open {
            context.span[super::LINEAGE_AT] = lineage;
        }
    }

    /// Adds `traceparent` to the headers of a fetch, if the request came with one and the fetch has none.
    pub fn propagate(&self, headers: &mut Vec<(String, String)>) {
        let (context, name) = (self.context(), "traceparent");
        let flags = Flags::of(&context);
        if flags.is_propagated && !headers.iter().any(|(other, _)| other.eq_ignore_ascii_case(name)) {
            let value = format!("00-{}-{}-0{}", hex(&context.trace), hex(&context.span), u8::from(flags.is_sampled));
            headers.push((name.into(), value));
        }
    }

    /// Ends the span with a status, or with the status and the reason of an error.
    pub fn end(self, result: Result<u16, &Error>, logs: &[(String, String)]) {
        match result {
            Ok(code) => self.end_as(code, "", logs),
            Err(error) => self.end_as(error.code, &error.reason, logs),
        }
    }

    /// Ends the span with this status and reason.
    pub fn end_as(mut self, code: u16, reason: &str, logs: &[(String, String)]) {
        self.record(code, reason, logs);
    }

    /// Records nothing, because the work had no effect and will be repeated.
    pub fn discard(mut self) {
        self.open = None;
    }

    fn record(&mut self, code: u16, reason: &str, logs: &[(String, String)]) {
        if let Some((context, began)) = self.open.take() {
            let (subject, parent) = (self.subject, self.parent);
            self.cx.caller().end_span(Ended { subject, context, parent, began, code, reason, logs });
        }
    }
}

impl Drop for Span<'_> {
    fn drop(&mut self) {
        self.record(499, "abandoned", &[]);
    }
}
