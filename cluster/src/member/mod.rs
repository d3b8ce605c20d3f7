//! The background work of a cluster member. A member follows the cluster metadata (*meta*), creates and deletes the
//! replicas that meta places on it, reconciles the membership of the groups that it leads, and reports their state. The
//! meta leader also runs the placement controller for the whole cluster.
//!
//! [`Member::run`] performs each of these tasks a few times a second. Every step is repeated until it has taken effect,
//! so nothing that a member holds in memory is needed after a restart.

mod clock;
mod contact;
mod controller_task;
mod copied;
mod disk;
mod eviction;
mod meta_client;
mod meta_server;
mod reconcile;
mod replicas;
mod secrets;
mod shutdown;

pub use eviction::{EvictError, PlannedEviction};

use crate::consensus::{GroupView, Input};
use crate::exclusions::Exclusions;
use crate::group::Group;
use crate::meta::controller::PlacementController;
use crate::meta::eviction::NodeLease;
use crate::meta::request::{MetaRequest, MetaResponse};
use crate::meta::{self, Meta, NodeRow};
use crate::runtime::threads::Running;
use crate::runtime::{self, DiskPressure, DiskSpeed, GroupHandle, LoopRequest, ReplicaCell, SendRequest};
use crate::transport::Network;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use storage::data_dir::location::Provenance;
use storage::replica::ReplicaStore;
use storage::state::Engine;
use tokio::sync::{oneshot, watch};
use wire::ids::{ClusterId, GroupId, NodeId, ReplicaId};

/// The kinds of call between nodes, as sent in a frame's header.
pub mod kind {
    /// A service call that one node's router forwards to another's.
    pub const ROUTER: u8 = 1;
    /// [`crate::meta::request::MetaRequest`].
    pub const META: u8 = 2;
    /// A bootstrap call between nodes that have no cluster yet.
    pub const FORM: u8 = 3;
    /// A step of a backup. Format 4 introduced it.
    pub const BACKUP: u8 = 8;
    /// A request for a node's spans, log lines or counters.
    pub const OBSERVE: u8 = 9;
    /// A step of a comparison of replicas. Format 6 introduced it.
    pub const COMPARE: u8 = 12;
}

/// Writes meta to the data directory.
pub type Save = Box<dyn Fn(&Meta) -> io::Result<()> + Send + Sync>;

/// Adds nodes to the list of evicted nodes in the data directory.
pub type SaveEvicted = Box<dyn Fn(&BTreeSet<NodeId>) -> io::Result<()> + Send + Sync>;

/// The dependencies and initial state of a member.
pub struct MemberParts {
    pub cluster: ClusterId,
    pub me: NodeRow,
    /// The lowest replica id that this data directory may open. Replicas with lower ids never belonged to it, or were
    /// lost.
    pub floor: ReplicaId,
    /// Whether the data directory is a copy (P44).
    pub provenance: Provenance,
    pub engine: Arc<dyn Engine>,
    /// The token that callers present to any node of the cluster. It is sent to nodes that join.
    pub token: String,
    /// Meta as this node last knew it.
    pub meta: Arc<Meta>,
    /// Saves meta for the next start. The data is on disk when it returns.
    pub save: Save,
    /// The nodes whose eviction this node recorded before it started.
    pub evicted: BTreeSet<NodeId>,
    /// Records an eviction. It is on disk when the function returns.
    pub save_evicted: SaveEvicted,
}

/// A handle to this node's membership of the cluster. Clones share the state.
#[derive(Clone)]
pub struct Member {
    inner: Arc<MemberState>,
}

struct MemberState {
    parts: MemberParts,
    handles: BTreeMap<GroupId, GroupHandle>,
    slots: Arc<BTreeMap<GroupId, Arc<ReplicaCell>>>,
    send_request: SendRequest,
    exclusions: Exclusions,
    disk: DiskPressure,
    disk_speed: DiskSpeed,
    clock: clock::ClockMonitor,
    /// The nodes with full disks, according to the placement controller's last directives.
    full: Mutex<BTreeSet<NodeId>>,
    receiver: runtime::Receiver,
    network: Network,
    meta: watch::Sender<Arc<Meta>>,
    /// Held while meta is saved, so that an older version cannot overwrite a newer one.
    adopting: Mutex<()>,
    /// The instant from which monotonic time is measured. Consensus uses the same instant.
    started: Instant,
    lease: Mutex<NodeLease>,
    /// The replicas that this process has created to rebuild groups that lost their quorum.
    rebuilt: Mutex<BTreeSet<ReplicaId>>,
    replace_after: OnceLock<Box<dyn Fn() -> Duration + Send + Sync>>,
    controller: Mutex<PlacementController>,
    /// The leadership transfers in the placement controller's last directives.
    transfers: Mutex<BTreeMap<GroupId, ReplicaId>>,
    /// Whether this incarnation is registered in meta, or why it is not.
    registered: watch::Sender<Result<(), RegistrationBlocker>>,
    /// The next replica id when this incarnation was registered. No earlier one can have held a replica from there on.
    first_new_replica: OnceLock<ReplicaId>,
    /// See [`Member::is_clone`].
    may_be_clone: AtomicBool,
}

/// Why a node is not registered yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegistrationBlocker {
    /// A temporary obstacle. Registration is retried.
    For(String),
    /// Registration was rejected for good.
    Refused(String),
    /// The node was removed from the cluster.
    Removed,
}

impl Member {
    /// Creates a member on a running consensus runtime and a network. [`Member::run`] starts its tasks.
    pub fn new(parts: MemberParts, running: &Running, network: Network) -> Member {
        network.set_active_format(parts.meta.active);
        // The request fails only if the node is stopping.
        let _ = (running.ask)(LoopRequest::Input(Input::ActiveFormat(parts.meta.active)));
        let (meta, _) = watch::channel(parts.meta.clone());
        let (registered, _) =
            watch::channel(Err(RegistrationBlocker::For("the meta leader has not answered yet".into())));
        let inner = MemberState {
            handles: running.handles.clone(),
            slots: running.slots.clone(),
            send_request: running.ask.clone(),
            exclusions: running.yields.clone(),
            disk: running.room.clone(),
            disk_speed: running.disk_speed.clone(),
            clock: Default::default(),
            full: Mutex::default(),
            receiver: running.receiver.clone(),
            network,
            meta,
            adopting: Mutex::default(),
            started: running.started,
            lease: Mutex::new(NodeLease::new(parts.evicted.clone(), running.started.elapsed())),
            rebuilt: Mutex::default(),
            replace_after: OnceLock::new(),
            controller: Mutex::default(),
            transfers: Mutex::default(),
            registered,
            first_new_replica: OnceLock::new(),
            may_be_clone: (parts.provenance == Provenance::Copy).into(),
            parts,
        };
        // If this node needs a lease, consensus is suspended here, before the caller connects it to the network.
        inner.renew_lease();
        Member { inner: Arc::new(inner) }
    }

    /// Meta, as this node knows it.
    pub fn meta(&self) -> watch::Receiver<Arc<Meta>> {
        self.inner.meta.subscribe()
    }

    /// Watches whether this incarnation is registered in meta.
    pub fn registered(&self) -> watch::Receiver<Result<(), RegistrationBlocker>> {
        self.inner.registered.subscribe()
    }

    /// Returns the views of the local replicas. The result is empty if the node is stopping.
    pub async fn group_views(&self) -> Vec<GroupView> {
        self.inner.group_views().await
    }

    /// Returns the reasons why this node should lead no group at present. The caller may set or clear them.
    pub fn yields(&self) -> Exclusions {
        self.inner.exclusions.clone()
    }
}

impl MemberState {
    fn current_meta(&self) -> Arc<Meta> {
        self.meta.borrow().clone()
    }

    fn me(&self) -> NodeId {
        self.parts.me.node
    }

    /// The meta group's handle and rows, if it has a replica here.
    fn meta_replica(&self) -> Option<(&GroupHandle, ReplicaStore)> {
        let store = self.slots.get(&GroupId::META)?.get()?;
        Some((self.handles.get(&GroupId::META)?, store))
    }

    fn leads_meta(&self) -> bool {
        self.handles.get(&GroupId::META).is_some_and(|handle| handle.leading().is_some())
    }

    /// Whether this node accepts the other nodes' reports, which it does once it is elected meta leader.
    fn accepts_reports(&self) -> bool {
        self.meta_replica().is_some_and(|(handle, store)| meta::accepts_reports(handle, &store))
    }

    /// Returns the views of the local replicas. The result is empty if the node is stopping.
    async fn group_views(&self) -> Vec<GroupView> {
        self.try_group_views().await.unwrap_or_default()
    }

    async fn try_group_views(&self) -> Option<Vec<GroupView>> {
        let (done, response) = oneshot::channel();
        let done = Box::new(move |views| drop(done.send(views)));
        if (self.send_request)(runtime::LoopRequest::Look { done }).is_some() {
            return None;
        }
        response.await.ok()
    }

    fn lock_controller(&self) -> MutexGuard<'_, PlacementController> {
        self.controller.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock_full_nodes(&self) -> MutexGuard<'_, BTreeSet<NodeId>> {
        self.full.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock_transfers(&self) -> MutexGuard<'_, BTreeMap<GroupId, ReplicaId>> {
        self.transfers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the wall time, for timestamps in rows.
fn now_ns() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_nanos()).unwrap_or(i64::MAX)
}

/// Returns a random epoch, which identifies a single update of meta in its fencing token.
fn epoch() -> u64 {
    rand::random()
}

fn encode(answer: &MetaResponse) -> Bytes {
    wire::codec::encode(answer).map(Bytes::from).unwrap_or_default()
}

fn decode(body: &[u8]) -> Result<MetaRequest, wire::codec::CodecError> {
    wire::codec::decode(body)
}
