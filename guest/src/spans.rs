//! The spans of a guest's runs and fetches.

use crate::gateway::SERVICES;
use crate::resources::gateway;
use futures::future::BoxFuture;
use sdk::fetch::Streamed;
use sdk::trace::{self, Flags, Kind, Span, Subject};
use sdk::{Cx, Fetch, Result};

/// Begins the span of a function or an app. A workflow's step has its own.
pub fn of_code<'a>(cx: &'a Cx, label: &'a str) -> Option<Span<'a>> {
    let (service, target) = label.split_once(':')?;
    let (service, _) = SERVICES.into_iter().find(|(name, _)| *name == service)?;
    Some(cx.span(trace::current(), Subject { kind: Kind::Code, service, target, ..Subject::default() }))
}

/// Starts a fetch with `send`, in a span that names only its method and host, and ends with the head of the response.
pub fn fetch<'a>(
    cx: &'a Cx,
    method_and_host: String,
    mut fetch: Fetch,
    send: impl FnOnce(Fetch) -> BoxFuture<'a, Result<Streamed>> + Send + 'a,
) -> BoxFuture<'a, Result<Streamed>> {
    Box::pin(async move {
        let span =
            cx.span(trace::current(), Subject { kind: Kind::Fetch, name: &method_and_host, ..Subject::default() });
        propagate(cx, &span, &mut fetch.headers);
        let opened = send(fetch).await;
        span.end(opened.as_ref().map(|opened| opened.head.status), &[]);
        opened
    })
}

/// Adds the request's trace headers to a fetch. Code that sets one of them gets no `tracestate` from the request.
fn propagate(cx: &Cx, span: &Span<'_>, headers: &mut Vec<(String, String)>) {
    let has = |wanted: &str| headers.iter().any(|(name, _)| name.eq_ignore_ascii_case(wanted));
    let context = span.context();
    if Flags::of(&context).is_propagated && !has("traceparent") && !has("tracestate") {
        let state = gateway(cx).ok().and_then(|gateway| gateway.trace_state(&cx.account(), context.trace));
        headers.extend(state.map(|state| ("tracestate".into(), state)));
    }
    span.propagate(headers);
}
