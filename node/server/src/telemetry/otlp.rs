//! Sends spans to an OpenTelemetry collector: OTLP over HTTP, in JSON.
//!
//! The exporter is one more reader of the node's spans. While the collector is away they wait there until newer ones
//! take their place; no call ever waits for it.

use super::api::SpanInfo;
use super::spans::shown;
use crate::VERSION;
use actors::trace::{Span, Tracer};
use node_egress::Reach;
use percent_encoding::percent_decode_str;
use prometheus_client::metrics::counter::Counter;
use sdk::fetch::{Fetch, Url};
use serde_json::{Value, json};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{MissedTickBehavior, interval};
use wire::ids::{ClusterId, NodeId};

const HEADERS: &str = "OTEL_EXPORTER_OTLP_HEADERS";
const PATH: &str = "/v1/traces";
const EVERY: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(30);
const SPANS_AT_ONCE: usize = 512;
/// By OTLP's specification; any other refusal is final.
const RETRYABLE: [u16; 4] = [429, 502, 503, 504];
const KIND_INTERNAL: u8 = 1;
const KIND_SERVER: u8 = 2;
const STATUS_ERROR: u8 = 2;

/// Where spans go.
#[derive(Clone)]
pub struct Collector {
    request: Fetch,
    url: Url,
}

/// Spans by what became of them.
#[derive(Clone, Default)]
pub(super) struct Counters {
    pub sent: Counter,
    pub dropped: Counter,
}

/// Without the headers: they hold keys.
impl fmt::Debug for Collector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.request.url)
    }
}

impl Collector {
    /// From its URL, with or without `/v1/traces`, and the environment.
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

    /// Sends what `tracer` records, for ever.
    pub(super) async fn export(self, tracer: Arc<Tracer>, cluster: ClusterId, node: NodeId, counters: Counters) {
        // The operator named it: `--outbound`, which is about what callers name, does not apply.
        let client = node_egress::of(Reach::Private, Arc::new(Vec::new));
        let (mut position, mut backoff, mut turns) = (0, EVERY, interval(EVERY));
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
            let (counter, trouble) = match client.fetch(request, self.url.clone()).await {
                Ok(answer) if answer.is_success() => (Some(&counters.sent), None),
                Ok(answer) => {
                    let is_final = !RETRYABLE.contains(&answer.status);
                    (is_final.then_some(&counters.dropped), Some(format!("it answers {}", answer.status)))
                }
                Err(error) => (None, Some(error.detail)),
            };
            if let Some(counter) = counter {
                counter.inc_by(batch.items.len() as u64);
                position = batch.next;
            }
            if let Some(why) = trouble {
                tracing::warn!(why, "the collector of --otlp-endpoint takes no spans");
                turns.reset_after(backoff);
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

/// An `ExportTraceServiceRequest`.
fn document(spans: &[Span], cluster: ClusterId, node: NodeId) -> Value {
    let resource = [
        attribute("service.name", "commons"),
        attribute("service.version", VERSION),
        attribute("service.instance.id", &node.to_string()),
        attribute("commons.cluster", &cluster.to_string()),
    ];
    let kinds = spans.iter().map(|span| if span.at_door { KIND_SERVER } else { KIND_INTERNAL });
    let spans: Vec<Value> = shown(spans, node).iter().zip(kinds).map(|(shown, kind)| span(shown, kind)).collect();
    let scope = json!({"scope": {"name": "commons", "version": VERSION}, "spans": spans});
    json!({"resourceSpans": [{"resource": {"attributes": resource}, "scopeSpans": [scope]}]})
}

fn span(span: &SpanInfo, kind: u8) -> Value {
    let own = span.attributes.iter().map(|(name, value)| attribute(&format!("commons.{name}"), value));
    json!({
        "traceId": span.trace,
        "spanId": span.span,
        "parentSpanId": span.parent,
        "name": span.name,
        "kind": kind,
        "startTimeUnixNano": span.start.0.to_string(),
        "endTimeUnixNano": span.start.plus(Duration::from_micros(span.duration_us)).0.to_string(),
        "attributes": own.chain([attribute("commons.account", &span.account)]).collect::<Vec<_>>(),
        "status": if span.error.is_empty() { json!({}) } else { json!({"code": STATUS_ERROR, "message": span.error}) },
    })
}

fn attribute(key: &str, value: &str) -> Value {
    json!({"key": key, "value": {"stringValue": value}})
}
