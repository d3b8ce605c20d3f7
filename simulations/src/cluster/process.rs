//! One run of a node's process, from open to crash. It holds the production components and the queues between them.

use super::client_state::writers;
use super::mutants::Mutant;
use super::plan::Plan;
use super::streams::SnapshotData;
use super::tasks::Tasks;
use super::wall::ClockComparison;
use crate::invariants::EntryId;
use crate::node::Queue;
use actors::clock::SlewedClock;
use cluster::consensus::{GroupView, Settings, SnapshotId};
use cluster::group::Settled;
use cluster::meta::controller::PlacementController;
use cluster::meta::eviction::NodeLease;
use cluster::meta::request::{MetaRequest, MetaResponse};
use cluster::meta::{Meta, MetaError};
use cluster::runtime::{
    Applier, ApplyJob, GroupHandle, LogJob, LogWriter, LoopRequest, OpenError, Origin, ReadyLoop, Receiver,
    ReplicaCell, RuntimeParts, SendRequest, mark,
};
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use storage::disk::MemoryDisk;
use storage::log::{Log, Options};
use storage::replica::Generation;
use storage::state::Memory;
use wire::ids::{ClusterId, GroupId, Index, NodeId, ReplicaId};

pub struct NodeProcess {
    pub ready_loop: ReadyLoop,
    pub writer: LogWriter,
    pub applier: Applier,
    pub receiver: Receiver,
    pub slots: Arc<BTreeMap<GroupId, Arc<ReplicaCell>>>,
    pub handles: BTreeMap<GroupId, GroupHandle>,
    pub asks: Arc<Queue<LoopRequest>>,
    pub looks: Arc<Queue<(Option<u64>, Vec<GroupView>)>>,
    pub settled: Arc<Queue<(EntryId, Settled)>>,
    /// The finished reads, each with its client, the lowest index that it may see, and whether its read round
    /// succeeded.
    pub reads: Arc<Queue<(usize, Index, bool)>>,
    pub log_queue: Vec<LogJob>,
    pub writing: Option<Vec<LogJob>>,
    pub apply_queue: Vec<ApplyJob>,
    pub applying: Option<Vec<ApplyJob>>,
    pub turn_planned: bool,
    pub flushing: bool,
    /// Whether an fsync failure was injected into its disk.
    pub fsync_fails: bool,
    /// For [`Mutant::MoveDropsTail`]: the groups that were moved to this node and have applied no entry yet.
    pub moved_in: BTreeSet<GroupId>,
    pub held: BTreeMap<SnapshotId, SnapshotData>,
    pub built: u64,
    pub member: Membership,
    pub lease: NodeLease,
    /// The end of the node's lease, as last passed to the consensus core.
    pub active_until: Option<Duration>,
    pub amends: Vec<Amending>,
    pub leases: Vec<Leasing>,
    pub compared: ClockComparison,
    /// The slewed clock, which gives calls their timestamps.
    pub hand: SlewedClock,
    /// Router, actors and services, in a world that has any.
    pub tasks: Option<Tasks>,
}

/// Why a node did not open.
#[derive(Debug, thiserror::Error)]
pub enum OpenFailure {
    #[error("log: {0}")]
    Log(#[from] storage::log::OpenError),
    #[error("parts: {0}")]
    RuntimeParts(#[from] OpenError),
}

pub(super) fn log_options(plan: &Plan, node: NodeId) -> Options {
    let options = Options::new(ClusterId([7; 16]), node).create(0xC0FFEE + node.0);
    options.segment_bytes(plan.segment_bytes).segments_max(3)
}

impl NodeProcess {
    pub fn open(
        plan: &Plan,
        node: NodeId,
        number: u64,
        bootstraps: bool,
        (disk, engine, is_copy): (&MemoryDisk, &Arc<Memory>, bool),
        (now, wall_ns): (Duration, i64),
    ) -> Result<NodeProcess, OpenFailure> {
        let options = log_options(plan, node);
        let (log, recovered) = Log::open(Arc::new(disk.clone()), &options)?;
        let settings = Settings {
            boot: node.0 << 32 | number,
            seed: plan.seed,
            is_copy,
            window_bytes_max: plan.window_bytes_max,
            // For every third seed, all in-memory logs of the node together get only the size limit of a single
            // replica's log.
            all_windows_bytes_max: if plan.seed % 3 == 2 { plan.window_bytes_max } else { usize::MAX },
            held_bytes_max: plan.window_bytes_max * 12,
            // The other seeds provoke more snapshots.
            keeps_log_for_voters: plan.seed % 2 == 1,
            // For every fourth seed, ordinary entries count as large writes, which a full budget delays.
            delayed_bytes_min: if plan.seed % 4 == 3 { 200 } else { usize::MAX },
            write_delay_max: Duration::from_millis(100),
            uncommitted_bytes_max: 16 << 10,
            apply_bytes_max: 4 << 10,
            message_bytes_max: 4 << 10,
            snapshot_max: Duration::from_millis(plan.snapshot_max_ms),
            install_max: Duration::from_millis(plan.snapshot_max_ms / 3),
            mutants: Mutant::of_core(plan.mutant),
            ..Settings::default()
        };
        let origin = if bootstraps { Origin::Founded(plan.groups) } else { Origin::Joined(plan.groups) };
        let parts = RuntimeParts::open_as(origin, engine.clone(), log, recovered, settings, now)?;
        let asks: Arc<Queue<LoopRequest>> = Arc::default();
        let to_loop = asks.clone();
        let send: SendRequest = Arc::new(move |request| {
            to_loop.put(request);
            None
        });
        let (handles, receiver) = (parts.handles(send.clone()), parts.receiver(send));
        let mut hand = SlewedClock::new(wall_ns, now);
        for (_, store) in parts.stores.iter().filter(|(group, _)| **group != GroupId::META) {
            for writer in writers(plan) {
                let mark = mark(store, &writer).map_err(OpenError::State)?;
                hand.not_before(wire::Rfc3339(mark.map_or(0, |mark| mark.now_ns)));
            }
        }
        let RuntimeParts { ready_loop, writer, applier, slots, .. } = parts;
        Ok(NodeProcess {
            ready_loop,
            writer,
            applier,
            receiver,
            slots,
            handles,
            asks,
            looks: Arc::default(),
            settled: Arc::default(),
            reads: Arc::default(),
            log_queue: Vec::new(),
            writing: None,
            apply_queue: Vec::new(),
            applying: None,
            turn_planned: false,
            flushing: false,
            fsync_fails: false,
            moved_in: BTreeSet::new(),
            held: BTreeMap::new(),
            built: 0,
            member: Membership::default(),
            lease: NodeLease::new(BTreeSet::new(), now),
            active_until: None,
            amends: Vec::new(),
            leases: Vec::new(),
            compared: ClockComparison::default(),
            hand,
            tasks: None,
        })
    }
}

/// The membership state of a node's process, which is lost when the process ends.
#[derive(Default)]
pub struct Membership {
    pub controller: PlacementController,
    /// The replica that should lead each group, according to the placement controller's last directives.
    pub orders: BTreeMap<GroupId, ReplicaId>,
    pub registered: bool,
    /// The next replica id when this incarnation was registered.
    pub first_new_replica: Option<ReplicaId>,
    pub founding: bool,
    /// The node that another node last named as the meta leader.
    pub hint: Option<NodeId>,
    /// The latest report, and the holders of a meta replica to which it has not been sent.
    pub(super) untried: Option<(MetaRequest, Vec<NodeId>)>,
    /// Whether the last report or registration got no answer, in which case the meta leader may be a node that this one
    /// does not know.
    pub(super) unanswered: bool,
    /// When a message last arrived from each machine.
    pub heard: BTreeMap<usize, u64>,
    /// The nodes whose disks are full, according to the placement controller's last directives.
    pub full: BTreeSet<NodeId>,
    pub was_slow: bool,
    /// When the graceful shutdown began.
    pub stopping: Option<u64>,
    /// The groups that this node has led during its shutdown and that have no other leader yet.
    pub open: BTreeSet<GroupId>,
    /// The first replicas of rebuilt groups that this process has created.
    pub rebuilt: BTreeSet<ReplicaId>,
    pub(super) seen: Option<(ReplicaId, Generation, Index)>,
    pub(super) ticks: u64,
}

/// A worker number that is being leased to a node's process.
pub struct Leasing {
    pub(super) future: Pin<Box<dyn Future<Output = Result<u16, MetaError>>>>,
    pub(super) to: (usize, u64),
    pub(super) asked: u64,
}

/// Identifies a call by its machine, that machine's incarnation and the call's number.
pub(super) type Caller = (usize, u64, u64);

type UpdateResult = Result<(MetaResponse, Meta), MetaError>;

/// A change to meta that is in flight, and the caller that waits for it.
pub struct Amending {
    pub(super) future: Pin<Box<dyn Future<Output = UpdateResult>>>,
    pub(super) caller: Option<Caller>,
}
