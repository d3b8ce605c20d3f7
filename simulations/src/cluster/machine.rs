//! A simulated machine and its disks.

use super::events::Event;
use super::process::NodeProcess;
use super::wall::Wall;
use cluster::meta::Meta;
use cluster::runtime::DiskLevel;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use storage::disk::MemoryDisk;
use storage::state::Memory;
use wire::ids::{GroupId, NodeId, ReplicaId};

/// A machine, with or without a node on it.
pub struct Machine {
    /// The machine's node id, once it has joined the cluster.
    pub node: Option<NodeId>,
    pub disk: MemoryDisk,
    /// The number of the current disk. It increases whenever a disk is lost.
    pub disks: u64,
    /// Whether the disk was restored from an old copy.
    pub put_back: bool,
    /// Whether the disk is a copy whose replicas have not caught up yet.
    pub(super) is_copy: bool,
    pub(super) last_copy: Option<DiskCopy>,
    pub engine: Arc<Memory>,
    /// The cluster metadata that this node last stored on disk.
    pub meta: Option<Arc<Meta>>,
    /// The lowest replica id that may be opened from this disk. Replicas with lower ids were never on this disk or are
    /// lost. It is `None` if the disk was lost and the meta group has not recorded that yet.
    pub floor: Option<ReplicaId>,
    /// The nodes whose eviction is recorded on its disk.
    pub evicted: BTreeSet<NodeId>,
    pub life: Option<NodeProcess>,
    /// The number of the current incarnation, or of the last one.
    pub lives: u64,
    /// The placement weight of the next incarnation.
    pub weight: u32,
    /// Whether the machine's node was removed and its process has ended.
    pub removed: bool,
    pub wall: Wall,
    /// The disk's pressure level, and when it ends.
    pub full: Option<(u64, DiskLevel)>,
    /// The bytes of rows that fit on the disk above its low level, if they are limited.
    pub(super) capacity: Option<u64>,
    pub slow_until: u64,
    /// The microseconds that are added to the disk's fsyncs, in rotation.
    pub(super) sync_delays_us: VecDeque<u64>,
    pub paused: bool,
    /// The events that arrived while the machine was paused.
    pub backlog: Vec<Event>,
}

/// A copy of a machine's data directory.
pub(super) struct DiskCopy {
    /// The number of the disk that was copied.
    pub disks: u64,
    pub disk: MemoryDisk,
    pub engine: Memory,
    pub meta: Option<Arc<Meta>>,
}

impl Machine {
    pub fn new(at: usize, seed: u64) -> Machine {
        Machine {
            node: None,
            disk: MemoryDisk::new(seed ^ (at as u64) << 32),
            disks: 0,
            put_back: false,
            is_copy: false,
            last_copy: None,
            engine: Arc::new(Memory::new()),
            meta: None,
            floor: Some(ReplicaId(0)),
            evicted: BTreeSet::new(),
            life: None,
            lives: 0,
            weight: 1,
            removed: false,
            wall: Wall::default(),
            full: None,
            capacity: None,
            slow_until: 0,
            sync_delays_us: VecDeque::new(),
            paused: false,
            backlog: Vec::new(),
        }
    }

    /// Returns the node that holds a replica, according to this machine's copy of meta.
    pub fn node_of(&self, group: GroupId, replica: ReplicaId) -> Option<NodeId> {
        self.meta.as_ref()?.topology.node_of(group, replica)
    }
}
