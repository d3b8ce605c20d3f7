//! Records how long the log's fsyncs take, how much each one carries, and which one made a traced command durable.
//!
//! Log entries carry no trace ids, because those would be written to every disk and would change the log's format.
//! Instead each node remembers which proposals its recent fsyncs carried, and the leader tells its followers afterwards
//! which proposals were traced.

use super::metrics::seconds;
use super::{ANSWER_WITHIN, Question, json};
use actors::ring::Ring;
use actors::trace::{Commit, Tracer};
use cluster::entry::ProposalId;
use cluster::member::kind;
use cluster::meta::Meta;
use cluster::runtime::Fsync;
use cluster::transport::Network;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::time::{MissedTickBehavior, interval, timeout};
use wire::frame::Trace;
use wire::ids::NodeId;

/// How many recent log entries are remembered with their fsync. Under the highest load this covers a few tenths of a
/// second, and the leader announces within milliseconds which entries were traced.
const ENTRIES_KEPT: usize = 8192;
const EXPECTED_MAX: usize = 4096;
/// How long to wait for a traced entry to reach the disk. A replica that lags by more shows no fsync in the trace.
const EXPECTED_FOR: Duration = Duration::from_secs(10);
/// The shortest interval between two messages that tell the replicas which entries were traced.
const TELL_EVERY: Duration = Duration::from_millis(20);
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// An entry that carried a traced command.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Traced {
    proposal: ProposalId,
    trace: [u8; 16],
    parent: [u8; 8],
    account: String,
}

pub(super) struct Fsyncs {
    tracer: Arc<Tracer>,
    recent: Ring<(ProposalId, Arc<Fsync>)>,
    /// Traced log entries that have not reached this node's disk yet, each with the time at which this node learned
    /// that it was traced.
    expected: Mutex<BTreeMap<ProposalId, (Instant, Vec<Traced>)>>,
    count: Counter,
    duration_us: Counter,
    duration: Histogram,
    entries: Histogram,
    bytes: Histogram,
}

impl Fsyncs {
    pub fn new(tracer: Arc<Tracer>) -> Fsyncs {
        Fsyncs {
            tracer,
            recent: Ring::new(ENTRIES_KEPT),
            expected: Mutex::default(),
            count: Counter::default(),
            duration_us: Counter::default(),
            duration: seconds(),
            entries: Histogram::new(exponential_buckets(1.0, 2.0, 11)),
            bytes: Histogram::new(exponential_buckets(256.0, 4.0, 9)),
        }
    }

    /// Records an fsync. This runs on the log's thread.
    pub fn record(&self, fsync: Fsync) {
        self.count.inc();
        self.duration_us.inc_by(fsync.took.as_micros() as u64);
        self.duration.observe(fsync.took.as_secs_f64());
        self.entries.observe(fsync.proposals.len() as f64);
        self.bytes.observe(fsync.bytes as f64);
        let fsync = Arc::new(fsync);
        fsync.proposals.iter().for_each(|proposal| self.recent.push((*proposal, fsync.clone())));
    }

    /// Returns the number of fsyncs and their total duration in microseconds.
    pub fn totals(&self) -> (u64, u64) {
        (self.count.get(), self.duration_us.get())
    }

    pub fn register(&self, registry: &mut Registry) {
        registry.register(
            "fsync_duration_seconds",
            "Duration of one log write, including its fsync",
            self.duration.clone(),
        );
        registry.register("fsync_entries", "Log entries that one fsync made durable", self.entries.clone());
        registry.register("fsync_bytes", "Bytes of entries that one fsync made durable", self.bytes.clone());
    }

    /// Records an fsync span for each of these entries, either now or once the entry is on this node's disk.
    pub fn expect(&self, entries: Vec<Traced>) {
        let mut expected = self.expected.lock().unwrap_or_else(PoisonError::into_inner);
        for entry in entries.into_iter().take(EXPECTED_MAX.saturating_sub(expected.len())) {
            expected.entry(entry.proposal).or_insert_with(|| (Instant::now(), vec![])).1.push(entry);
        }
        drop(expected);
        self.resolve();
    }

    /// Records the spans of expected entries that are on disk by now.
    pub fn resolve(&self) {
        let mut expected = self.expected.lock().unwrap_or_else(PoisonError::into_inner);
        for (proposal, fsync) in self.recent.newest(expected.len(), |(proposal, _)| expected.contains_key(proposal)) {
            for Traced { trace, parent, account, .. } in expected.remove(&proposal).into_iter().flat_map(|(_, all)| all)
            {
                let mut span =
                    self.tracer.span(Trace { trace, span: parent }, account.into(), "fsync".into(), fsync.began);
                span.took = fsync.took;
                span.attributes =
                    vec![("entries", fsync.proposals.len().to_string()), ("bytes", fsync.bytes.to_string())];
                self.tracer.spans.push(span);
            }
        }
        expected.retain(|_, (since, _)| since.elapsed() < EXPECTED_FOR);
    }

    /// Announces this node's traced commits to the replicas, in an endless loop. A lost announcement only loses a span.
    pub async fn run(self: Arc<Fsyncs>, me: NodeId, network: Network, meta: watch::Receiver<Arc<Meta>>) {
        let (mut position, mut pace) = (0, interval(TELL_EVERY));
        pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let _ = timeout(LOOK_EVERY, self.tracer.committed.notified()).await;
            pace.tick().await;
            let commits = self.tracer.commits.read(position, usize::MAX);
            position = commits.next;
            let mut replicas = by_node(commits.items, &meta.borrow());
            self.expect(replicas.remove(&me).unwrap_or_default());
            for (node, entries) in replicas {
                let (network, word) = (network.clone(), json(&Question::Traced(entries)));
                tokio::spawn(
                    async move { network.call(node, kind::OBSERVE, word, Instant::now() + ANSWER_WITHIN).await },
                );
            }
        }
    }
}

fn by_node(commits: Vec<Commit>, meta: &Meta) -> BTreeMap<NodeId, Vec<Traced>> {
    let mut nodes = BTreeMap::<_, Vec<_>>::new();
    for Commit { context, account, group, proposal } in commits {
        let entry = Traced { proposal, trace: context.trace, parent: context.span, account: account.to_string() };
        meta.topology.of(group).for_each(|placed| nodes.entry(placed.node).or_default().push(entry.clone()));
    }
    nodes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_gets_one_fsync_span_whether_it_is_announced_before_or_after_the_fsync() {
        let fsyncs = Fsyncs::new(Arc::new(Tracer::new(NodeId(1), Default::default())));
        let proposal = |n: u8| ProposalId { epoch: 7, n: n.into() };
        let write = |n: u8| {
            let took = Duration::from_secs(n.into());
            fsyncs.record(Fsync { began: Instant::now(), took, proposals: vec![proposal(n)], bytes: 1 });
            fsyncs.resolve();
        };
        [1, 2].into_iter().for_each(write);
        fsyncs.expect(
            [1, 4]
                .map(|n| Traced { proposal: proposal(n), trace: [n; 16], parent: [n; 8], account: "a".into() })
                .into(),
        );
        [3, 4, 5].into_iter().for_each(write);
        let spans = fsyncs.tracer.spans.read(0, 9).items;
        assert_eq!(
            spans.iter().map(|span| (span.parent[0], span.took.as_secs())).collect::<Vec<_>>(),
            [(1, 1), (4, 4)]
        );
    }
}
