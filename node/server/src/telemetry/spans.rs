//! `_.Trace` and `_.Traces`, which collect spans from all nodes.

use super::api::{SpanInfo, SpansResponse, TraceRequest, TracesRequest};
use super::{Observer, Question, page};
use actors::env::{Env, SystemEnv};
use actors::trace::Span;
use sdk::hex;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Instant;
use wire::error::reasons;
use wire::ids::NodeId;
use wire::{Error, Reason, Rfc3339};

/// No node that answered has a span of this trace.
const NO_SUCH_TRACE: Reason = Reason::not_found("no_such_trace");
/// The most spans of one trace that a node returns. A caller may send any number of calls under one trace id.
const SPANS_MAX: usize = 1000;

impl Observer {
    pub(super) async fn trace(&self, TraceRequest { id }: TraceRequest) -> Result<SpansResponse, Error> {
        let (mut spans, unreachable) = self.ask::<SpanInfo>(self.nodes(), &Question::Trace(parse_id(&id)?)).await;
        if spans.is_empty() {
            return Err(no_such_trace(&id, &unreachable));
        }
        spans.sort_by_key(|span| span.start);
        Ok(SpansResponse { spans, unreachable })
    }

    pub(super) async fn traces(&self, asked: TracesRequest) -> SpansResponse {
        let limit = page(asked.limit);
        let (mut spans, unreachable) = self.ask::<SpanInfo>(self.nodes(), &Question::Traces(asked)).await;
        spans.sort_by_key(|span| Reverse(span.start));
        spans.truncate(limit);
        SpansResponse { spans, unreachable }
    }

    /// This node's part of a trace, in the order in which it was recorded.
    pub(super) fn spans_of(&self, id: [u8; 16]) -> Vec<SpanInfo> {
        self.fsyncs.resolve();
        let wanted = |span: &Span| span.context.trace == id;
        let mut spans = self.calls.tracer.spans.newest(SPANS_MAX, wanted);
        if spans.is_empty() {
            spans = self.calls.slow.newest(SPANS_MAX, wanted);
        }
        spans.reverse();
        let (log, known) =
            (&self.calls.tracer.requests, BTreeSet::from_iter(spans.iter().map(|span| span.context.span)));
        for account in log.account_names() {
            let more = log.trace(&account, id).0.into_iter().filter(|record| !known.contains(&record.context.span));
            spans.extend(more.take(SPANS_MAX - spans.len()).map(|record| Span::of(&account, &record)));
        }
        shown(&spans, self.status.node)
    }

    pub(super) fn recent_calls(&self, asked: &TracesRequest) -> Vec<SpanInfo> {
        let spans = if asked.slow { &self.calls.slow } else { &self.calls.tracer.spans };
        shown(&spans.newest(page(asked.limit), |span| span.at_ingress), self.status.node)
    }
}

pub(super) fn parse_id(id: &str) -> Result<[u8; 16], Error> {
    let is_hex = id.len() == 32 && id.bytes().all(|digit| digit.is_ascii_hexdigit());
    let number = u128::from_str_radix(id, 16).ok().filter(|_| is_hex);
    number.map(u128::to_be_bytes).ok_or_else(|| reasons::BAD_FIELD.refuse("id: a trace's id is 32 hex digits"))
}

pub(super) fn no_such_trace(id: &str, unreachable: &[u64]) -> Error {
    let who = if unreachable.is_empty() { "no node" } else { "some nodes are unreachable, and no other node" };
    NO_SUCH_TRACE.refuse(format!("{who} has trace {id}: its call is still in flight, was not traced, or is too old"))
}

/// Returns a function that converts a past instant to the time on the wall clock.
pub(super) fn wall_time() -> impl Fn(Instant) -> Rfc3339 {
    let (now, now_ns) = (Instant::now(), SystemEnv.wall_ns());
    move |then| Rfc3339(now_ns - (now - then).as_nanos() as i64)
}

/// Converts spans to their API form, with ids as text and with wall-clock times.
pub(super) fn shown(spans: &[Span], node: NodeId) -> Vec<SpanInfo> {
    let time = wall_time();
    let shown = spans.iter().map(|span| SpanInfo {
        trace: hex(&span.context.trace),
        span: hex(&span.context.span),
        parent: if span.parent == [0; 8] { String::new() } else { hex(&span.parent) },
        node: node.0,
        name: span.name.to_string(),
        start: time(span.began),
        duration_us: span.took.as_micros() as u64,
        account: span.account.to_string(),
        error: span.error.to_string(),
        attributes: span.attributes.iter().map(|(name, value)| (name.to_string(), value.clone())).collect(),
    });
    shown.collect()
}
