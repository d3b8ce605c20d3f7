//! What the world sees of traces, logs and counters.

use actors::system::LIMIT;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::Rfc3339;

actors::own_endpoints! {
    "Trace": TraceRequest => SpansResponse;
    "Traces": TracesRequest => SpansResponse;
    "Logs": LogsRequest => LogsResponse;
    "Top": TopRequest => TopResponse;
    "Metrics": MetricsRequest => MetricsResponse;
}

/// Follow one call through the cluster: its spans on all nodes, the earliest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TraceRequest {
    /// the trace's id, 32 hex digits
    pub id: String,
}

/// List recent traced calls, the newest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TracesRequest {
    /// the slow-call log instead: calls that were slow or failed, traced or not
    pub slow: bool,
    /// most to return; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
}

/// Spans that nodes still have in memory.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SpansResponse {
    pub spans: Vec<SpanInfo>,
    /// nodes that did not answer: their part is missing
    pub unreachable: Vec<u64>,
}

/// One step of a call.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SpanShown")]
pub struct SpanInfo {
    /// its trace's id
    pub trace: String,
    /// its own id
    pub span: String,
    /// the span it is part of; empty = none
    pub parent: String,
    /// where it happened
    pub node: u64,
    /// the endpoint at the door; below it forward, handler, gather, query, command, queue, execute, commit, fsync
    pub name: String,
    /// when it began, by its node's clock
    pub start: Rfc3339,
    /// how long it took, in microseconds
    pub duration_us: u64,
    /// whose call
    pub account: String,
    /// the reason it failed for; empty = it did not
    pub error: String,
    /// more about it
    pub attributes: BTreeMap<String, String>,
}

/// Read the nodes' recent log lines.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LogsRequest {
    /// only this node's; 0 = all
    pub node: u64,
    /// only this level and worse: trace, debug, info, warn, error; empty = all that the nodes log
    pub level: String,
    /// only lines about calls of this account
    #[schemars(length(max = 256))]
    pub account: String,
    /// only lines with this text in their message or fields
    #[schemars(length(max = 256))]
    pub contains: String,
    /// most to return; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// `after` of the answer before, for the lines that follow it; empty = the latest lines
    pub after: String,
}

/// Log lines, the oldest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LogsResponse {
    pub lines: Vec<LogLine>,
    /// ask again with it for what follows
    pub after: String,
    /// nodes that did not answer: their part is missing
    pub unreachable: Vec<u64>,
}

/// A log line.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LogLine {
    /// who wrote it
    pub node: u64,
    /// when, by that node's clock
    pub at: Rfc3339,
    /// trace, debug, info, warn or error
    pub level: String,
    /// what happened
    pub message: String,
    /// more about it
    pub fields: BTreeMap<String, String>,
}

/// Read every node's counters. They count from its start: two answers make a rate.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TopRequest {}

/// The nodes, by number.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TopResponse {
    pub nodes: Vec<NodeLoad>,
    /// nodes that did not answer
    pub unreachable: Vec<u64>,
}

/// What a node has done since it started.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodeLoad {
    /// its number
    pub node: u64,
    /// milliseconds since it started
    pub uptime_ms: u64,
    /// processor time it used; 0 where the system does not tell
    pub cpu_ms: u64,
    /// resident memory now; 0 where the system does not tell
    pub memory_bytes: u64,
    /// durable writes of its log
    pub fsyncs: u64,
    /// microseconds they took together
    pub fsync_us: u64,
    /// commands in its mailboxes now
    pub waiting: u64,
    /// the endpoints that were called through its doors
    pub endpoints: Vec<EndpointLoad>,
}

/// The calls of one endpoint.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EndpointLoad {
    /// as `wallet.Credit`
    pub endpoint: String,
    /// all that have ended
    pub calls: u64,
    /// of these, with a code from 400 to 499
    pub refused: u64,
    /// of these, with a code from 500 on
    pub failed: u64,
    /// microseconds they took together
    pub duration_us: u64,
}

/// Read the metrics of the node that is asked, as `GET /metrics` does.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MetricsRequest {}

/// One scrape.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MetricsResponse {
    /// in the OpenMetrics text format
    pub text: String,
}
