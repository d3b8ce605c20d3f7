//! `commons trace` lists recently traced calls, or draws the spans of one call as a waterfall chart.

use super::{duration, remark_unreachable, time};
use crate::failure::Failure;
use crate::operate::ask;
use crate::output::{Format, show};
use crate::table::table;
use client::Client;
use node_server::telemetry::api::{SpanInfo, TraceRequest, TracesRequest};
use std::collections::{BTreeMap, BTreeSet};

const BAR_CELLS: u64 = 24;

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
    let offset_us = |span: &SpanInfo| first.start.until(span.start).as_micros() as u64;
    let total_us = spans.iter().map(|span| offset_us(span) + span.duration_us).max().unwrap_or(0) + 1;
    let row = |(depth, span): (usize, &SpanInfo)| {
        let cells =
            offset_us(span) * BAR_CELLS / total_us..=(offset_us(span) + span.duration_us) * BAR_CELLS / total_us;
        let bar = (0..BAR_CELLS).map(|cell| if cells.contains(&cell) { '█' } else { '·' }).collect();
        let error = (!span.error.is_empty()).then(|| format!("error={}", span.error));
        let more: Vec<_> =
            error.into_iter().chain(span.attributes.iter().map(|(name, value)| format!("{name}={value}"))).collect();
        let name = format!("{}{}", "  ".repeat(depth), span.name);
        vec![name, format!("n{}", span.node), format!("{:>10}", duration(span.duration_us)), bar, more.join(" ")]
    };
    let rows = table(&["step", "node", "      took"], nested(spans).into_iter().map(row));
    format!("account {}, {}\n{rows}", first.account, time(first.start))
}

/// Orders each span below its parent and adds its depth. A span whose parent is not in `spans` is a root.
fn nested(spans: &[SpanInfo]) -> Vec<(usize, &SpanInfo)> {
    let known: BTreeSet<&str> = spans.iter().map(|span| span.span.as_str()).collect();
    let (mut children, mut open) = (BTreeMap::<&str, Vec<_>>::new(), vec![]);
    for span in spans.iter().rev() {
        match known.contains(span.parent.as_str()) {
            true => children.entry(&span.parent).or_default().push(span),
            false => open.push((0, span)),
        }
    }
    let mut nested = vec![];
    while let Some((depth, span)) = open.pop() {
        nested.push((depth, span));
        open.extend(children.remove(span.span.as_str()).into_iter().flatten().map(|child| (depth + 1, child)));
    }
    nested
}
