//! Exports spans to an OpenTelemetry collector, as OTLP over HTTP in JSON.
//!
//! The exporter reads the node's ring of spans like any other reader. While the collector is unavailable, spans stay in
//! the ring until newer ones overwrite them. No call ever waits for the collector.

use super::api::SpanInfo;
use super::spans::shown;
use crate::VERSION;
use actors::trace::{Span, Tracer};
use axum::http::uri::Authority;
use node_egress::Reach;
use percent_encoding::percent_decode_str;
use prometheus_client::metrics::counter::Counter;
use sdk::fetch::{Fetch, Url};
use serde_json::{Value, json};
use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::time::{MissedTickBehavior, interval};
use wire::Reason;
use wire::error::reasons;
use wire::ids::{ClusterId, NodeId};

const HEADERS: &str = "OTEL_EXPORTER_OTLP_HEADERS";
const PATH: &str = "/v1/traces";
const EVERY: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(30);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3600);
const MESSAGE_CHARS_MAX: usize = 500;
const SPANS_AT_ONCE: usize = 512;
/// The statuses that the OTLP specification says to retry. Any other error status is final.
const RETRYABLE: [u16; 4] = [429, 502, 503, 504];
/// The error reasons that mark a span as failed if it has no HTTP status, as is the case for child spans.
const FAILURES: [Reason; 12] = [
    reasons::BACKLOG,
    reasons::CANNOT_DECRYPT,
    reasons::CLOCK_OFF,
    reasons::DEADLINE,
    reasons::DISK_FULL,
    reasons::LEADER_LOST,
    reasons::NO_LEADER,
    reasons::NO_QUORUM,
    reasons::NOT_RUN,
    reasons::PANICKED,
    reasons::STOPPING,
    reasons::STORAGE,
];
const METHODS: [&str; 9] = ["CONNECT", "DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "TRACE"];
const KIND_INTERNAL: u8 = 1;
const KIND_SERVER: u8 = 2;
const KIND_CLIENT: u8 = 3;
const STATUS_ERROR: u8 = 2;

/// The OpenTelemetry collector to which spans are sent.
#[derive(Clone)]
pub struct Collector {
    request: Fetch,
    url: Url,
}

/// Counts spans by the outcome of their export.
#[derive(Clone, Default)]
pub(super) struct Counters {
    pub sent: Counter,
    pub dropped: Counter,
}

/// Omits the headers, because they hold credentials.
impl fmt::Debug for Collector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.request.url)
    }
}

impl Collector {
    /// Builds the collector's configuration from the environment and from its URL, which may end in `/v1/traces` or
    /// omit it.
    pub fn parse(url: &str) -> Result<Collector, String> {
        let url = format!("{}{PATH}", url.trim_end_matches('/').trim_end_matches(PATH));
        let mut request = Fetch::post(url, "").header("content-type", "application/json");
        for pair in std::env::var(HEADERS).unwrap_or_default().split_terminator(',') {
            let (name, value) =
                pair.split_once('=').ok_or(format!("{HEADERS} must look like name=value,name=value"))?;
            request = request.header(name.trim(), percent_decode_str(value.trim()).decode_utf8_lossy());
        }
        Ok(Collector { url: request.check().map_err(|error| error.detail)?, request })
    }

    /// Exports the spans that `tracer` records, in an endless loop.
    pub(super) async fn export(self, tracer: Arc<Tracer>, cluster: ClusterId, node: NodeId, counters: Counters) {
        // The operator chose this URL. `--outbound` restricts only URLs that callers choose, so it does not apply.
        let client = node_egress::of(Reach::Private, Arc::new(Vec::new));
        let (mut position, mut backoff, mut turns) = (0, EVERY, interval(EVERY));
        let mut last_complaint = None;
        turns.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            turns.tick().await;
            let batch = tracer.spans.read(position, SPANS_AT_ONCE);
            counters.dropped.inc_by(batch.missed);
            position += batch.missed;
            if batch.items.is_empty() {
                continue;
            }
            let request =
                Fetch { body: document(&batch.items, cluster, node).to_string().into(), ..self.request.clone() };
            let count = batch.items.len() as u64;
            let failure = match client.fetch(request, self.url.clone()).await {
                Ok(answer) if answer.is_success() => {
                    let (rejected, why) = partial_success(&answer.body);
                    let rejected = rejected.min(count);
                    counters.sent.inc_by(count - rejected);
                    counters.dropped.inc_by(rejected);
                    if (rejected > 0 || !why.is_empty()) && last_complaint.as_ref() != Some(&why) {
                        tracing::warn!(rejected, why, "the OTLP collector accepted the spans only in part");
                        last_complaint = Some(why);
                    }
                    position = batch.next;
                    None
                }
                Ok(answer) => {
                    if !RETRYABLE.contains(&answer.status) {
                        counters.dropped.inc_by(count);
                        position = batch.next;
                    }
                    let wait = answer.header("retry-after").and_then(|value| retry_after(value, SystemTime::now()));
                    Some((format!("the collector answered with status {}", answer.status), wait))
                }
                Err(error) => Some((error.detail, None)),
            };
            if let Some((why, wait)) = failure {
                tracing::warn!(why, "cannot export spans to the collector of --otlp-endpoint");
                turns.reset_after(wait.map_or(backoff, |wait| wait.clamp(EVERY, RETRY_AFTER_MAX)));
                backoff = BACKOFF_MAX.min(2 * backoff);
            } else {
                backoff = EVERY;
                if batch.items.len() == SPANS_AT_ONCE {
                    turns.reset_immediately();
                }
            }
        }
    }
}

/// Returns how many spans the collector rejected in an otherwise successful response, and its message. Rejected spans
/// must not be sent again.
fn partial_success(body: &[u8]) -> (u64, String) {
    let response: Value = serde_json::from_slice(body).unwrap_or_default();
    let (rejected, message) =
        (&response["partialSuccess"]["rejectedSpans"], &response["partialSuccess"]["errorMessage"]);
    // Protobuf's JSON writes a 64-bit integer as a string, and also allows a number.
    let rejected = rejected.as_u64().or_else(|| rejected.as_str()?.parse().ok()).unwrap_or_default();
    (rejected, message.as_str().unwrap_or_default().chars().take(MESSAGE_CHARS_MAX).collect())
}

/// Parses `Retry-After`, which is a number of seconds or a date.
fn retry_after(value: &str, now: SystemTime) -> Option<Duration> {
    let until_date = || Some(httpdate::parse_http_date(value.trim()).ok()?.duration_since(now).unwrap_or_default());
    value.trim().parse().ok().map(Duration::from_secs).or_else(until_date)
}

/// Returns whether the node failed. OpenTelemetry does not count a server's refusal of a request, a 4xx, as an error.
fn is_failure(span: &SpanInfo) -> bool {
    match detail(span, "code").and_then(|code| code.parse::<u16>().ok()) {
        Some(code) => code >= 500,
        // The runtime's own steps have only the error reason.
        None => FAILURES.iter().any(|reason| reason.word == span.error),
    }
}

/// Builds an OTLP `ExportTraceServiceRequest` from the spans.
fn document(spans: &[Span], cluster: ClusterId, node: NodeId) -> Value {
    let resource = [
        attribute("service.name", "commons"),
        attribute("service.version", VERSION),
        attribute("service.instance.id", &node.to_string()),
        attribute("commons.cluster", &cluster.to_string()),
    ];
    let kinds = spans.iter().map(|span| match &*span.name {
        _ if span.at_ingress => KIND_SERVER,
        "fetch" => KIND_CLIENT,
        _ => KIND_INTERNAL,
    });
    let spans: Vec<Value> = shown(spans, node).iter().zip(kinds).map(|(shown, kind)| span(shown, kind)).collect();
    let scope = json!({"scope": {"name": "commons", "version": VERSION}, "spans": spans});
    json!({"resourceSpans": [{"resource": {"attributes": resource}, "scopeSpans": [scope]}]})
}

fn span(span: &SpanInfo, kind: u8) -> Value {
    let own = span.attributes.iter().map(|(name, value)| attribute(&format!("commons.{name}"), value));
    let reason = (!span.error.is_empty()).then(|| attribute("commons.reason", &span.error));
    let own = own.chain(standard_attributes(span, kind));
    json!({
        "traceId": span.trace,
        "spanId": span.span,
        "parentSpanId": span.parent,
        "name": name(span),
        "kind": kind,
        "startTimeUnixNano": span.start.0.to_string(),
        "endTimeUnixNano": span.start.plus(Duration::from_micros(span.duration_us)).0.to_string(),
        "attributes": own.chain([attribute("commons.account", &span.account)]).chain(reason).collect::<Vec<_>>(),
        "status": if is_failure(span) { json!({"code": STATUS_ERROR, "message": span.error}) } else { json!({}) },
    })
}

fn detail<'a>(span: &'a SpanInfo, wanted: &str) -> Option<&'a str> {
    span.attributes.iter().find(|(name, _)| name.as_str() == wanted).map(|(_, value)| value.as_str())
}

/// Names a visit by its method and its route, if its code has named one. Other spans keep their released names, by which
/// users' dashboards select them. Paths and made-up methods would give a collector too many names.
fn name(span: &SpanInfo) -> String {
    match (detail(span, "method"), detail(span, "route")) {
        (Some(method), Some(route)) if METHODS.contains(&method) => format!("{method} {route}"),
        (Some(_), Some(route)) => format!("HTTP {route}"),
        _ => span.name.clone(),
    }
}

/// Returns the attributes of OpenTelemetry's semantic conventions: those of HTTP for a visit or a fetch, and those of
/// RPC for a call of an endpoint, which can arrive over several protocols.
fn standard_attributes(span: &SpanInfo, kind: u8) -> Vec<Value> {
    let status = detail(span, "code").map(|code| integer("http.response.status_code", code));
    let mut all = vec![];
    if let Some(method) = detail(span, "method") {
        all.push(attribute("http.request.method", if METHODS.contains(&method) { method } else { "_OTHER" }));
    }
    if kind == KIND_CLIENT {
        if let Some(server) = detail(span, "name").and_then(|name| name.parse::<Authority>().ok()) {
            all.push(attribute("server.address", server.host().trim_matches(['[', ']'])));
            all.extend(server.port().map(|port| integer("server.port", port.as_str())));
        }
        // A fetch with an error got no response.
        all.extend(status.filter(|_| span.error.is_empty()));
    } else if detail(span, "method").is_some() {
        all.extend(detail(span, "path").map(|path| attribute("url.path", path)));
        all.extend(detail(span, "route").map(|route| attribute("http.route", route)));
        all.extend(status);
    } else if let (KIND_SERVER, Some((service, endpoint))) = (kind, span.name.rsplit_once('.')) {
        all.push(attribute("rpc.system", "commons"));
        all.push(attribute("rpc.service", service));
        all.push(attribute("rpc.method", endpoint));
    }
    all.extend(is_failure(span).then(|| attribute("error.type", detail(span, "code").unwrap_or(&span.error))));
    all
}

fn integer(key: &str, digits: &str) -> Value {
    json!({"key": key, "value": {"intValue": digits}})
}

fn attribute(key: &str, value: &str) -> Value {
    json!({"key": key, "value": {"stringValue": value}})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_count_of_rejected_spans_is_parsed_from_a_string_or_a_number() {
        let of = |body: &str| partial_success(body.as_bytes());
        assert_eq!(of(r#"{"partialSuccess":{"rejectedSpans":"3","errorMessage":"too old"}}"#), (3, "too old".into()));
        assert_eq!(of(r#"{"partialSuccess":{"rejectedSpans":2}}"#), (2, String::new()));
        for body in ["", "{}", r#"{"partialSuccess":{}}"#, "[1]"] {
            assert_eq!(of(body), (0, String::new()), "{body}");
        }
    }

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let seconds = |value| retry_after(value, SystemTime::UNIX_EPOCH).map(|wait| wait.as_secs());
        assert_eq!(["7", "Thu, 01 Jan 1970 00:02:00 GMT", "soon"].map(seconds), [Some(7), Some(120), None]);
    }

    #[test]
    fn a_visit_keeps_its_released_name_unless_its_code_names_a_route() {
        for (method, route, expected) in [
            ("GET", None, "app.Visit"),
            ("GET", Some("/orders/:id"), "GET /orders/:id"),
            ("BREW", Some("/orders/:id"), "HTTP /orders/:id"),
        ] {
            let details = [("method", method), ("target", "app:shop")].into_iter().chain(route.map(|it| ("route", it)));
            let attributes = details.map(|(key, value)| (key.to_string(), value.to_string())).collect();
            let visit = SpanInfo { name: "app.Visit".into(), attributes, ..Default::default() };
            let exported = span(&visit, KIND_SERVER);
            assert_eq!(exported["name"], expected);
            assert!(exported["attributes"].as_array().unwrap().contains(&attribute("commons.target", "app:shop")));
        }
    }

    #[test]
    fn only_server_failures_mark_a_span_as_an_error() {
        for (reason, code, is_error) in [
            ("insufficient_credit", Some("400"), false),
            ("insufficient_credit", None, false),
            ("mail_not_sent", Some("502"), true),
            ("no_leader", None, true),
        ] {
            let attributes = code.map(|code| ("code".to_string(), code.to_string())).into_iter().collect();
            let exported = span(&SpanInfo { error: reason.into(), attributes, ..Default::default() }, KIND_SERVER);
            assert_eq!(exported["status"]["code"] == STATUS_ERROR, is_error, "{reason}");
            assert!(exported["attributes"].as_array().unwrap().contains(&attribute("commons.reason", reason)));
        }
    }
}
