//! `commons trace` lists recently traced calls, or draws the spans of one call as a waterfall chart.

use super::waterfall::{Timeline, nested};
use super::{duration, remark_unreachable, time};
use crate::operate::ask;
use client::Client;
use node_command::failure::Failure;
use node_command::output::{Format, show};
use node_command::table::table;
use node_server::telemetry::api::{SpanInfo, TraceRequest, TracesRequest};

#[derive(clap::Args)]
pub struct Trace {
    /// The trace id, from the list, a log line, `commons call --trace` or a traceparent header; omit it to list traces
    id: Option<String>,
    /// List the calls that were slow or failed
    #[arg(long, conflicts_with = "id")]
    slow: bool,
    /// The maximum number of calls to list
    #[arg(long, value_name = "N", default_value_t = 20, conflicts_with = "id")]
    limit: i64,
}

pub async fn run(client: &Client, Trace { id, slow, limit }: Trace, format: Format) -> Result<(), Failure> {
    let told = match &id {
        Some(id) => ask(client, &TraceRequest { id: id.clone() }).await?,
        None => ask(client, &TracesRequest { slow, limit }).await?,
    };
    show(format, &told, |told| match told.spans.as_slice() {
        [] if slow => "no recent calls were slow or failed".into(),
        [] => "no recent calls were traced".into(),
        spans if id.is_some() => waterfall(spans),
        spans => list(spans),
    })?;
    remark_unreachable(&told.unreachable);
    Ok(())
}

fn list(spans: &[SpanInfo]) -> String {
    let row = |SpanInfo { trace, node, name, start, duration_us, account, error, .. }| {
        vec![trace, time(start), format!("n{node}"), account, name, duration(duration_us), error]
    };
    table(&["trace", "began", "node", "account", "endpoint", "took", "error"], spans.iter().cloned().map(row))
}

/// Draws `spans`, which must not be empty and must start with the earliest.
fn waterfall(spans: &[SpanInfo]) -> String {
    let first = &spans[0];
    let timeline = Timeline::of(spans.iter().map(|span| (span.start, span.duration_us)));
    let row = |(depth, span): (usize, &SpanInfo)| {
        let bar = timeline.bar(span.start, span.duration_us);
        let error = (!span.error.is_empty()).then(|| format!("error={}", span.error));
        let more: Vec<_> =
            error.into_iter().chain(span.attributes.iter().map(|(name, value)| format!("{name}={value}"))).collect();
        let name = format!("{}{}", "  ".repeat(depth), span.name);
        vec![name, format!("n{}", span.node), format!("{:>10}", duration(span.duration_us)), bar, more.join(" ")]
    };
    let rows =
        table(&["step", "node", "      took"], nested(spans, |span| (&span.span, &span.parent)).into_iter().map(row));
    format!("account {}, {}\n{rows}", first.account, time(first.start))
}
