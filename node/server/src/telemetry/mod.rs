//! Telemetry: metrics, traces, slow calls and log lines.
//!
//! Each node keeps its own telemetry in bounded memory. When it stops, it loses all but the requests that
//! `request_file` has saved. The node that receives a query collects the data from the other nodes. That needs no
//! quorum, so a failing cluster can still be inspected.

pub mod api;
mod calls;
mod certificates;
mod fsyncs;
mod health;
mod installations;
mod logs;
mod metrics;
mod otlp;
mod process;
mod providers;
mod recent;
mod refusal;
mod request_file;
mod spans;
mod trace_states;

pub use calls::Calls;
pub(crate) use calls::Observed;
pub(crate) use certificates::CertificateCheck;
pub use logs::{LEVELS, Logs};
pub(crate) use metrics::NodeGauge;
pub(crate) use request_file::RequestFile;
pub(crate) use trace_states::TraceStates;

use crate::accounts::api::RecentCallsRequest;
use crate::assembly::Assembled;
use crate::limiter::{AdmissionLimiter, Bounds};
use crate::status::NodeStatus;
use actors::call::Call;
use actors::router::Router;
use api::{
    LogsRequest, MetricsRequest, MetricsResponse, NodeLoad, TopRequest, TopResponse, TraceRequest, TracesRequest,
};
use bytes::Bytes;
use cluster::member::kind;
use fsyncs::Fsyncs;
use health::HealthMonitor;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::NodeId;
use wire::{Endpoint, Error, Request};

/// A node that takes longer than this to answer a telemetry query counts as unreachable.
const ANSWER_WITHIN: Duration = Duration::from_secs(2);
const SLOW_CALL_MS: u64 = 1000;
const TRACES_PER_SECOND: u32 = 10;

/// The telemetry options of `commons start`. Their environment variables also apply to the nodes of `commons dev`.
#[derive(Clone, Debug, clap::Args)]
#[group(id = "observe")]
pub struct Settings {
    /// Log calls that take this long or longer
    #[arg(long, env = "COMMONS_SLOW_CALL_MS", value_name = "MS", default_value_t = SLOW_CALL_MS)]
    pub slow_call_ms: u64,
    /// Trace up to this many calls per second, in addition to those whose callers ask for tracing
    #[arg(long, env = "COMMONS_TRACES_PER_SECOND", value_name = "N", default_value_t = TRACES_PER_SECOND)]
    pub traces_per_second: u32,
    /// Send spans to this OpenTelemetry collector (OTLP/HTTP), such as http://localhost:4318, with the headers in
    /// OTEL_EXPORTER_OTLP_HEADERS
    #[arg(long, env = "COMMONS_OTLP_ENDPOINT", value_name = "URL", value_parser = otlp::Collector::parse)]
    pub otlp_endpoint: Option<otlp::Collector>,
    /// The buffer of recent log lines. The code that sets up logging must add it as a `tracing` layer.
    #[arg(skip)]
    pub logs: Logs,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            slow_call_ms: SLOW_CALL_MS,
            traces_per_second: TRACES_PER_SECOND,
            otlp_endpoint: None,
            logs: Logs::default(),
        }
    }
}

/// A node's telemetry, which answers queries from operators and other nodes. Its tasks end when it is dropped.
pub struct Observer {
    /// The statistics to which the listeners report.
    pub calls: Arc<Calls>,
    /// The admission limiter that the listeners use.
    pub gate: Arc<AdmissionLimiter>,
    gauges: Vec<NodeGauge>,
    fsyncs: Arc<Fsyncs>,
    health: Arc<HealthMonitor>,
    logs: Logs,
    exported: otlp::Counters,
    providers: Arc<sdk::provider::Providers>,
    certificate: Option<Arc<CertificateCheck>>,
    router: Router,
    status: Arc<NodeStatus>,
    started: Instant,
    _tasks: JoinSet<()>,
}

/// A telemetry query from one node to another. It is sent as JSON, so that nodes of consecutive releases understand the
/// parts that both know.
#[derive(Serialize, Deserialize)]
enum Question {
    Trace([u8; 16]),
    Traces(TracesRequest),
    Logs(LogsRequest),
    Load,
    /// Asks for any problem with the node's TLS certificate, for `commons doctor`.
    Certificate,
    /// These entries carried traced commands: record the fsyncs that made them durable.
    Traced(Vec<fsyncs::Traced>),
    /// Asks for an account's recent calls.
    RecentCalls(RecentCallsRequest),
    /// Asks for the node's health report.
    Health,
    /// Asks for an account's part of a trace.
    AccountTrace(String, [u8; 16]),
    /// Asks for the counts of an account's requests.
    Minutes(String),
    /// These traces have failed, were slow or go on: keep their spans.
    Keep(actors::requests::Marks),
}

/// Returns the telemetry endpoints, for the catalogue.
pub fn endpoints() -> [Endpoint; 5] {
    [
        Endpoint::of::<TraceRequest>(),
        Endpoint::of::<TracesRequest>(),
        Endpoint::of::<LogsRequest>(),
        Endpoint::of::<TopRequest>(),
        Endpoint::of::<MetricsRequest>(),
    ]
}

impl Observer {
    /// Starts collecting telemetry for `node`.
    pub fn start(node: &Assembled, settings: &Settings) -> Arc<Observer> {
        Observer::start_with(node, settings, Bounds::default(), Vec::new())
    }

    /// Like [`Observer::start`], with other admission limits and with more metrics.
    pub(crate) fn start_with(
        node: &Assembled,
        settings: &Settings,
        bounds: Bounds,
        mut gauges: Vec<NodeGauge>,
    ) -> Arc<Observer> {
        let (backups, help) = (node.backups.clone(), "The age of the newest restore point, or 0 without a log archive");
        gauges.push(NodeGauge::new("restore_point_age_seconds", help, move || backups.point_age_s()));
        let (tracer, status) = (node.router.tracer(), node.status.clone());
        let (fsyncs, exported) = (Arc::new(Fsyncs::new(tracer.clone())), otlp::Counters::default());
        tracer.reseed(rand::random());
        let mut tasks = JoinSet::new();
        tasks.spawn(recent::maintain(node.router.clone(), status.clone()));
        tasks.spawn(fsyncs.clone().run(status.node, node.network.clone(), node.member.meta()));
        if let Some(collector) = settings.otlp_endpoint.clone() {
            tasks.spawn(collector.export(tracer.clone(), status.cluster, status.node, exported.clone()));
        }
        let health = Arc::new(HealthMonitor {
            status: status.clone(),
            router: node.router.clone(),
            backups: node.backups.clone(),
            measured: Default::default(),
        });
        tasks.spawn(health.clone().run());
        let observer = Arc::new(Observer {
            calls: Arc::new(Calls::new(tracer, settings)),
            gate: AdmissionLimiter::new(bounds),
            gauges,
            health,
            fsyncs: fsyncs.clone(),
            logs: settings.logs.clone(),
            exported,
            providers: node.resources.get_or_default(),
            certificate: node.resources.get(),
            router: node.router.clone(),
            status,
            started: Instant::now(),
            _tasks: tasks,
        });
        let answering = observer.clone();
        node.report_to(
            Box::new(move |question| answering.answer_node(question)),
            Box::new(move |fsync| fsyncs.record(fsync)),
        );
        observer
    }

    /// Answers a call of one of [`endpoints`].
    pub async fn answer(&self, call: &Call) -> Result<Bytes, Error> {
        let reply = match call.endpoint.name {
            TraceRequest::ENDPOINT => encode(&self.trace(decode(&call.body)?).await?),
            TracesRequest::ENDPOINT => encode(&self.traces(decode(&call.body)?).await),
            LogsRequest::ENDPOINT => encode(&self.log_lines(decode(&call.body)?).await?),
            MetricsRequest::ENDPOINT => encode(&MetricsResponse { text: self.scrape().await }),
            TopRequest::ENDPOINT => {
                let (nodes, unreachable) = self.ask(self.nodes(), &Question::Load).await;
                encode(&TopResponse { nodes, unreachable })
            }
            name => Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("the runtime has no endpoint {name:?}"))),
        };
        reply.map(Bytes::from)
    }

    /// Answers an encoded `Question` from this node's own data.
    pub fn answer_node(&self, question: &[u8]) -> Result<Bytes, Error> {
        let unknown = |why| reasons::BAD_BODY.refuse(format!("this node does not know this telemetry query: {why}"));
        Ok(match serde_json::from_slice(question).map_err(unknown)? {
            Question::Trace(id) => json(&self.spans_of(id)),
            Question::Traces(asked) => json(&self.recent_calls(&asked)),
            Question::Logs(asked) => json(&self.logs.select(self.status.node, &asked)?),
            Question::RecentCalls(asked) => json(&self.own_calls(&asked)),
            Question::AccountTrace(account, id) => json(&[self.own_trace(&account, id)]),
            Question::Minutes(account) => json(&self.calls.tracer.requests.minutes(&account)),
            Question::Keep(marks) => {
                self.calls.tracer.requests.mark(marks, Instant::now());
                Bytes::new()
            }
            Question::Health => json(&self.health.report()),
            Question::Load => json(&[self.load()]),
            Question::Certificate => json(&self.own_certificate().as_slice()),
            Question::Traced(entries) => {
                self.fsyncs.expect(entries);
                Bytes::new()
            }
        })
    }

    /// Asks each of `nodes`. Returns their answers merged into one list, and the ids of the nodes that did not answer.
    async fn ask<T: DeserializeOwned>(&self, nodes: Vec<NodeId>, question: &Question) -> (Vec<T>, Vec<u64>) {
        let (mut all, mut unreachable) = (vec![], vec![]);
        let answers = futures::future::join_all(nodes.iter().map(|node| self.ask_node(*node, json(question)))).await;
        for (node, answer) in nodes.iter().zip(answers) {
            match answer.and_then(|answer| serde_json::from_slice::<Vec<T>>(&answer).ok()) {
                Some(part) => all.extend(part),
                None => unreachable.push(node.0),
            }
        }
        (all, unreachable)
    }

    async fn ask_node(&self, node: NodeId, question: Bytes) -> Option<Bytes> {
        if node == self.status.node {
            return self.answer_node(&question).ok();
        }
        self.status.network.call(node, kind::OBSERVE, question, Instant::now() + ANSWER_WITHIN).await.ok()
    }

    fn nodes(&self) -> Vec<NodeId> {
        self.router.meta().nodes.iter().map(|row| row.node).collect()
    }

    fn load(&self) -> NodeLoad {
        let (usage, (fsyncs, fsync_us)) = (process::usage().unwrap_or_default(), self.fsyncs.totals());
        NodeLoad {
            node: self.status.node.0,
            uptime_ms: self.started.elapsed().as_millis() as u64,
            cpu_ms: usage.cpu.as_millis() as u64,
            memory_bytes: usage.resident_bytes,
            fsyncs,
            fsync_us,
            waiting: self.router.queued().values().sum::<usize>() as u64,
            endpoints: self.calls.load(),
        }
    }
}

fn json(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).expect("numbers and strings always encode").into()
}

/// Applies the default to a request's `limit`, which the ingress has checked.
fn page(limit: i64) -> usize {
    if limit <= 0 { actors::system::PAGE as usize } else { limit as usize }
}

/// The labels of one series of a metric.
type Labels = Vec<(&'static str, String)>;
