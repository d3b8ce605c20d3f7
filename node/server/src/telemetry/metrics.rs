//! Builds one scrape in the OpenMetrics format. Gauges are read during the scrape, so none is stale.
//!
//! No series is labelled by group, account or entity, because their number is unbounded. `commons groups` and `commons
//! tree` show those.

use super::Labels;
use super::{Observer, process};
use crate::health::{Health, NetworkHealth, Work};
use crate::limiter::Counted;
use crate::status::Status;
use crate::{VERSION, admin};
use actors::system::backlog::Backlog;
use cluster::group::Group;
use cluster::meta::request::{MetaRequest, MetaResponse, Overview};
use cluster::runtime::DiskLevel;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Registry;
use sdk::survey::Measure;
use std::collections::BTreeMap;
use std::sync::PoisonError;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use tokio::time::timeout;
use wire::ids::NodeId;

/// Metrics that need the disk or another node are omitted after this long, because a scrape matters most when those are
/// failing.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Returns a histogram for durations that range from an fsync on a fast disk to a call's usual deadline.
pub(super) fn seconds() -> Histogram {
    Histogram::new([0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0])
}

/// A gauge that another part of the node provides.
pub(crate) struct NodeGauge {
    name: &'static str,
    help: &'static str,
    read: Box<dyn Fn() -> u64 + Send + Sync>,
}

impl NodeGauge {
    pub fn new(name: &'static str, help: &'static str, read: impl Fn() -> u64 + Send + Sync + 'static) -> NodeGauge {
        NodeGauge { name, help, read: Box::new(read) }
    }
}

/// A wrapper that adds plain numbers to a registry as metrics.
struct Sheet<'a>(&'a mut Registry);

impl Sheet<'_> {
    fn gauge(&mut self, name: &str, help: &str, value: u64) {
        self.0.register(name, help, ConstGauge::new(value as f64));
    }

    fn counter(&mut self, name: &str, help: &str, value: u64) {
        self.0.register(name, help, ConstCounter::new(value));
    }

    fn gauges(&mut self, name: &str, help: &str, label: &'static str, values: Vec<(&str, f64)>) {
        let family = Family::<Labels, Gauge<f64, AtomicU64>>::default();
        for (which, value) in values {
            family.get_or_create(&vec![(label, which.into())]).set(value);
        }
        self.0.register(name, help, family);
    }
}

impl Observer {
    pub(super) async fn scrape(&self) -> String {
        let router = self.router.clone();
        let (overview, waiting) = tokio::join!(
            timeout(TIMEOUT, self.status.member.ask_leader(&MetaRequest::Overview)),
            timeout(TIMEOUT, tokio::task::spawn_blocking(move || router.backlog())),
        );
        let mut registry = Registry::default();
        process(&mut Sheet(registry.sub_registry_with_prefix("process")));
        let sheet = &mut Sheet(registry.sub_registry_with_prefix("commons"));
        self.calls.register(sheet.0);
        self.fsyncs.register(sheet.0);
        self.node(sheet);
        self.gauges.iter().for_each(|gauge| sheet.gauge(gauge.name, gauge.help, (gauge.read)()));
        self.queues(sheet);
        self.storage(sheet);
        self.network(sheet);
        super::providers::register(&self.providers, sheet.0);
        self.backups(sheet);
        let health = self.status.health();
        self.measured_health(sheet, &health);
        work(sheet, &self.health.measured.borrow().work);
        if let Ok(Ok(MetaResponse::Overview(overview))) = overview {
            cluster(sheet, &overview, &health.network);
        }
        if let Ok(Ok(Ok(waiting))) = waiting {
            backlog(sheet, &waiting);
        }
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &registry).expect("writing to a string cannot fail");
        text
    }

    fn node(&self, sheet: &mut Sheet) {
        let status = &self.status;
        let labels: Labels = vec![
            ("version", VERSION.into()),
            ("node", status.node.to_string()),
            ("cluster_id", status.cluster.to_string()),
        ];
        sheet.0.register("node", "The version, node id and cluster id of this node", Info::new(labels));
        sheet.gauge("uptime_seconds", "Time since this node started", self.started.elapsed().as_secs());
        sheet.gauge("ready", "1 while /readyz answers 200", status.ready().is_ok().into());
        let meta = status.member.meta().borrow().clone();
        let led =
            status.handles.iter().filter(|(group, handle)| handle.leading().is_some() && meta.may_have_rows(**group));
        sheet.gauge("groups_led", "Groups that this node leads, without idle ones", led.count() as u64);
        let replicas = status.slots.iter().filter(|(group, slot)| slot.get().is_some() && meta.may_have_rows(**group));
        sheet.gauge("replicas", "Replicas on this node, without those of idle groups", replicas.count() as u64);
        let offsets = self.nodes().into_iter().filter_map(|node| status.member.clock_offset_ms(node));
        let offset = offsets.map(i64::unsigned_abs).max().unwrap_or(0) as f64 / 1000.0;
        let lag = self.router.clock().lag().map_or(0.0, |lag| lag.behind.as_secs_f64());
        sheet.0.register(
            "clock_offset_seconds",
            "The largest difference to another node's clock, or how far the cluster's time is behind the system clock",
            ConstGauge::new(offset.max(lag)),
        );
        sheet.counter("spans_exported", "Spans that the OTLP collector accepted", self.exported.sent.get());
        sheet.counter(
            "spans_dropped",
            "Spans that the OTLP collector rejected or never received",
            self.exported.dropped.get(),
        );
    }

    fn queues(&self, sheet: &mut Sheet) {
        let kinds = [
            ("call", Counted::Call),
            ("stream", Counted::Stream),
            ("socket", Counted::Socket),
            ("upload", Counted::Upload),
        ];
        let inside = kinds.map(|(name, kind)| (name, self.gate.inside(kind) as f64));
        sheet.gauges("in_flight", "Calls, streams, WebSockets and uploads in progress", "kind", inside.into());
        sheet.gauge("unsent_bytes", "Bytes that wait for clients to read them", self.gate.unsent.bytes() as u64);
        let dropped = self.gate.unsent.dropped_connections();
        sheet.counter("stalled_connections_dropped", "Connections closed because too much was unsent", dropped);
        let queued = self.router.queued().into_iter().map(|(service, count)| (service, count as f64));
        sheet.gauges("mailbox_commands", "Commands queued in shard mailboxes", "service", queued.collect());
        sheet.gauge("shards", "Active shards on this node", self.router.active_shards().len() as u64);
        let runtime = tokio::runtime::Handle::current().metrics();
        sheet.gauge("runtime_tasks", "Async tasks that are alive", runtime.num_alive_tasks() as u64);
        sheet.gauge(
            "runtime_queued_tasks",
            "Async tasks in the queue that all workers share",
            runtime.global_queue_depth() as u64,
        );
    }

    fn storage(&self, sheet: &mut Sheet) {
        let log = *self.status.log.lock().unwrap_or_else(PoisonError::into_inner);
        sheet.counter("log_written_bytes", "Bytes written to the log, including padding", log.bytes);
        let state = self.status.engine.stats();
        sheet.gauge("state_rows", "Rows on this node, estimated", state.rows);
        sheet.gauge("state_bytes", "Size of the rows on disk", state.live_bytes);
        sheet.gauge(
            "state_unflushed_bytes",
            "Size of the rows that are only in memory and in the log",
            state.unflushed_bytes,
        );
        sheet.gauge("state_cache_bytes", "Memory used for read caches", state.cache_bytes);
        sheet.gauge(
            "state_compaction_backlog_bytes",
            "Bytes that compaction still has to rewrite",
            state.compaction_backlog_bytes,
        );
        let is_stalled = state.writes_stopped || state.write_rate_limit.is_some();
        sheet.gauge("state_stalled", "1 while writes are slowed or stopped for compaction", is_stalled.into());
        let room = self.status.member.room();
        sheet.gauge("disk_free_bytes", "Free space on the data directory's disk", room.free_bytes());
        sheet.gauge("disk_low", "1 while the disk is nearly full", (room.level() == DiskLevel::Low).into());
        sheet.gauge(
            "disk_full",
            "1 while the disk is too full for writes",
            matches!(room.level(), DiskLevel::Full | DiskLevel::Spent).into(),
        );
    }

    fn backups(&self, sheet: &mut Sheet) {
        let state = self.status.member.meta().borrow().backups.clone();
        sheet.gauge("paused", "1 after a restore, until `commons resume` is run", state.paused.into());
        let problems = backup::health::problems(&self.status.member.meta().borrow().backup_health).len() as u64;
        sheet.gauge("backup_problems", "Backup problems: failures, missing backups or an unsaved secret", problems);
        if let Some(age) = state.last.and_then(|last| self.status.backup_clock.age(last.taken_ns)) {
            sheet.gauge("backup_age_seconds", "The age of the last complete backup", age.as_secs());
        }
    }

    /// Adds the cluster's health as this node sees it, which needs no quorum.
    fn measured_health(&self, sheet: &mut Sheet, health: &Health) {
        let spare = self.status.tolerated_failures(health) as u64;
        sheet.gauge("tolerated_failures", "How many more nodes may fail, counting only voters that replicate", spare);
        let (me, nodes) = (self.status.node, self.nodes());
        let names: Vec<String> = nodes.iter().map(ToString::to_string).collect();
        let by_node = |value: &dyn Fn(NodeId) -> usize| -> Vec<(&str, f64)> {
            names.iter().zip(&nodes).map(|(name, node)| (name.as_str(), value(*node) as f64)).collect()
        };
        let links = by_node(&|to| health.network.broken_links.contains_key(&(me, to)).into());
        sheet.gauges(
            "link_broken",
            "1 while the link from this node to a running node is broken or unreliable",
            "to",
            links,
        );
        let stalled = by_node(&|node| health.stalled_groups(node).len());
        sheet.gauges("stalled_replicas", "Voters on a running node that do not advance", "holder", stalled);
        let is_failing = health.network.dns_faults.contains_key(&me);
        sheet.gauge("dns_failing", "1 while this node's lookups of other nodes fail or are slow", is_failing.into());
        sheet.gauge(
            "archive_gap",
            "1 while the log archive has a gap that no backup has ended",
            health.has_archive_gap().into(),
        );
        sheet.gauge(
            "archive_lost_writes",
            "Unaccepted losses of writes that the log archive still has",
            health.lost_writes(),
        );
    }

    fn network(&self, sheet: &mut Sheet) {
        let links = self.status.network.counters();
        let dropped = links.raft_dropped_full + links.raft_dropped_unreachable + links.raft_dropped_too_long;
        sheet.counter("raft_frames_sent", "Consensus frames sent to other nodes", links.raft_sent);
        sheet.counter("raft_frames_received", "Consensus frames received from other nodes", links.raft_received);
        sheet.counter("raft_received_bytes", "The size of the consensus frames received", links.raft_received_bytes);
        sheet.counter("raft_frames_dropped", "Consensus frames that could not be sent", dropped);
        sheet.counter("peer_dials_failed", "Failed attempts to connect to another node", links.failed);
        sheet.counter("snapshots_sent", "Snapshots sent to other nodes", links.snapshots_sent);
        sheet.counter("snapshots_received", "Snapshots received from other nodes", links.snapshots_received);
    }
}

/// Adds the cluster-wide metrics. They are the same on every node that reaches the meta leader, so aggregate them with
/// `max`, not `sum`.
fn cluster(sheet: &mut Sheet, overview: &Overview, network: &NetworkHealth) {
    let (nodes, groups) =
        (admin::nodes::nodes(overview, network).nodes, admin::groups::groups(overview, network).groups);
    let count = |state| (state, nodes.iter().filter(|node| node.state == state).count() as f64);
    let states = ["working", "draining", "drained", "leaving", "unreachable", "dead"].map(count);
    sheet.gauges("cluster_nodes", "Nodes of the cluster, by state", "state", states.into());
    let leaderless = groups.iter().filter(|group| group.leader == 0).count();
    sheet.gauge("cluster_leaderless_groups", "Groups without a leader", leaderless as u64);
    let serving = overview.meta.layout().count();
    sheet.gauge("cluster_serving_groups", "Groups that hold the cluster's data", u64::from(serving));
    let percent = overview.meta.regrouping().map_or(0, |regrouping| regrouping.percent.max(1));
    sheet.gauge("cluster_regrouping_percent", "The progress of a regrouping, or 0 without one", u64::from(percent));
    let lag = groups.iter().flat_map(|group| &group.replicas).filter(|replica| replica.role == "voter");
    let lag = lag.fold(0, |most, replica| replica.lag.max(most));
    sheet.gauge("cluster_lag_entries", "The largest number of entries by which a voter lags its leader", lag as u64);
    sheet.gauge(
        "cluster_moves",
        "Replicas that are being added or removed, and groups whose rows are being spread",
        admin::moves::moves(overview, network).moves.len() as u64,
    );
}

/// Adds the backlog metrics of only the groups that this node leads, so that a sum over nodes counts nothing twice.
fn backlog(sheet: &mut Sheet, services: &BTreeMap<&str, Backlog>) {
    let mut by_service = |name, help, value: fn(&Backlog) -> f64| {
        sheet.gauges(name, help, "service", services.iter().map(|(service, one)| (*service, value(one))).collect());
    };
    by_service("outbox_messages", "Messages in outboxes that are not acknowledged yet", |one| one.messages as f64);
    by_service("outbox_age_seconds", "How long the oldest message has waited", |one| one.message_age.as_secs_f64());
    by_service("timer_delay_seconds", "How late the most overdue timer is", |one| one.timer_delay.as_secs_f64());
    by_service("parked_messages", "Dead letters that wait for an operator, up to 100 for each group", |one| {
        one.parked as f64
    });
}

/// Adds the failed and waiting work of users' code, likewise only for the groups that this node leads.
fn work(sheet: &mut Sheet, work: &Work) {
    let unix_seconds = |measure| work.total(measure).time.0.unsigned_abs() / 1_000_000_000;
    let help = "Failed runs of workflows, until they are retried, deleted or expire";
    let failed = [Measure::FailedRuns, Measure::StoppedRuns];
    sheet.gauge("failed_runs", help, failed.into_iter().map(|measure| work.total(measure).count).sum());
    let help = "When the latest of the failed runs failed, or 0";
    sheet.gauge(
        "failed_run_timestamp_seconds",
        help,
        unix_seconds(Measure::FailedRuns).max(unix_seconds(Measure::StoppedRuns)),
    );
    let kinds =
        // tidy: service because these are the values of a label
    [("actor", Measure::ActorDeadLetters), ("group", Measure::GroupDeadLetters), ("topic", Measure::DeadEvents)];
    let help = "Dead letters of actors and of consumer groups, and the last day's events in .dead topics";
    let counts = kinds.map(|(kind, measure)| (kind, work.total(measure).count as f64));
    sheet.gauges("dead_letters", help, "kind", counts.into());
    let times = kinds.map(|(kind, measure)| (kind, unix_seconds(measure) as f64));
    sheet.gauges("dead_letter_timestamp_seconds", "When the latest dead letter failed, or 0", "kind", times.into());
    let help = "Events that wait for the function or workflow that they trigger";
    sheet.gauge("trigger_backlog_events", help, work.total(Measure::TriggerBacklog).count);
    let help = "How long the oldest event has waited for its function or workflow";
    sheet.gauge("trigger_delay_seconds", help, work.trigger_delay.as_secs());
}

/// Adds the process metrics, under the names that all Prometheus clients use.
fn process(sheet: &mut Sheet) {
    if let Some(usage) = process::usage() {
        sheet.0.register("cpu_seconds", "Processor time, user and system", ConstCounter::new(usage.cpu.as_secs_f64()));
        sheet.gauge("resident_memory_bytes", "Resident memory", usage.resident_bytes);
        sheet.gauge("anonymous_memory_bytes", "Resident memory without mapped files", usage.anonymous_bytes);
        sheet.gauge("threads", "Operating system threads", usage.threads);
    }
    if let Some(open) = process::open_files() {
        sheet.gauge("open_fds", "Open files and sockets", open as u64);
    }
    if let Some(most) = rustix::process::getrlimit(rustix::process::Resource::Nofile).current {
        sheet.gauge("max_fds", "The limit of open files and sockets", most);
    }
}
