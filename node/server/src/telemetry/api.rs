//! The operator's endpoints for traces, logs and counters, with their request and response types.

use actors::system::LIMIT;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::Rfc3339;

actors::system_endpoints! {
    "Trace": TraceRequest => SpansResponse;
    "Traces": TracesRequest => SpansResponse;
    "Logs": LogsRequest => LogsResponse;
    "Top": TopRequest => TopResponse;
    "Metrics": MetricsRequest => MetricsResponse;
}

/// Returns the spans of one call from all nodes, the earliest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TraceRequest {
    /// The trace id, as 32 hex digits.
    pub id: String,
}

/// Lists recent traced calls, the newest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TracesRequest {
    /// Whether to list the slow and failed calls instead, including those that were not traced.
    pub slow: bool,
    /// The most items to return. 0 selects the default of 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
}

/// The spans that the nodes still have in memory.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SpansResponse {
    pub spans: Vec<SpanInfo>,
    /// The nodes that did not answer. Their spans are missing.
    pub unreachable: Vec<u64>,
}

/// One step of a call.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SpanShown")]
pub struct SpanInfo {
    /// The trace id.
    pub trace: String,
    /// The span's id.
    pub span: String,
    /// The id of the parent span, or empty if there is none.
    pub parent: String,
    /// The node that recorded the span.
    pub node: u64,
    /// The top span is named after the endpoint. The spans below it are named forward, handler, gather, query, command,
    /// queue, execute, commit or fsync.
    pub name: String,
    /// When the span began, by its node's clock.
    pub start: Rfc3339,
    /// The duration in microseconds.
    pub duration_us: u64,
    /// The account that made the call.
    pub account: String,
    /// The reason of the error, or empty if the step succeeded.
    pub error: String,
    /// Further details, by name.
    pub attributes: BTreeMap<String, String>,
}

/// Reads the recent log lines of the nodes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LogsRequest {
    /// Selects the lines of one node. 0 selects all nodes.
    pub node: u64,
    /// The lowest level to return: trace, debug, info, warn or error. Empty means every level that the nodes log.
    pub level: String,
    /// Selects the lines about calls of this account.
    #[schemars(length(max = 256))]
    pub account: String,
    /// Selects the lines with this text in their message or fields.
    #[schemars(length(max = 256))]
    pub contains: String,
    /// The most items to return. 0 selects the default of 100.
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// The `after` of the previous response, to get the lines that follow it. Empty returns the latest lines.
    pub after: String,
}

/// Log lines, the oldest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LogsResponse {
    pub lines: Vec<LogLine>,
    /// The cursor with which to ask for later lines.
    pub after: String,
    /// The nodes that did not answer. Their lines are missing.
    pub unreachable: Vec<u64>,
}

/// A log line.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LogLine {
    /// The node that wrote the line.
    pub node: u64,
    /// When the line was written, by that node's clock.
    pub at: Rfc3339,
    /// One of trace, debug, info, warn and error.
    pub level: String,
    /// The message.
    pub message: String,
    /// Further details, by name.
    pub fields: BTreeMap<String, String>,
}

/// Reads the counters of every node. They count from the node's start, so a rate needs two readings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TopRequest {}

/// The nodes, ordered by id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TopResponse {
    pub nodes: Vec<NodeLoad>,
    /// The nodes that did not answer.
    pub unreachable: Vec<u64>,
}

/// What a node has done since it started.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodeLoad {
    /// The node's id.
    pub node: u64,
    /// The milliseconds since the node started.
    pub uptime_ms: u64,
    /// The CPU time used, or 0 if the system does not report it.
    pub cpu_ms: u64,
    /// The current resident memory, or 0 if the system does not report it.
    pub memory_bytes: u64,
    /// The number of fsyncs of the log.
    pub fsyncs: u64,
    /// Their total duration in microseconds.
    pub fsync_us: u64,
    /// The commands that are waiting in the node's mailboxes.
    pub waiting: u64,
    /// The endpoints that were called through the node's listeners.
    pub endpoints: Vec<EndpointLoad>,
}

/// The calls of one endpoint.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EndpointLoad {
    /// The endpoint, such as `wallet.Credit`.
    pub endpoint: String,
    /// The number of finished calls.
    pub calls: u64,
    /// How many of them had a status from 400 to 499.
    pub refused: u64,
    /// How many of them had a status of 500 or more.
    pub failed: u64,
    /// Their total duration in microseconds.
    pub duration_us: u64,
}

/// Reads the metrics of the node that receives the call, as `GET /metrics` does.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MetricsRequest {}

/// One scrape.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MetricsResponse {
    /// The metrics in the OpenMetrics text format.
    pub text: String,
}
