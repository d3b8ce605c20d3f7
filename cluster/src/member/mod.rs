//! The background work of a cluster member. A member follows the cluster metadata (*meta*), creates and deletes the
//! replicas that meta places on it, reconciles the membership of the groups that it leads, and reports their state. The
//! meta leader also runs the placement controller for the whole cluster.
//!
//! [`Member::run`] performs each of these tasks a few times a second. Every step is repeated until it has taken effect,
//! so nothing that a member holds in memory is needed after a restart.

mod clock;
mod controller_task;
mod disk;
mod meta_client;
mod meta_server;
mod reconcile;
mod replicas;
mod secrets;
mod shutdown;

use crate::consensus::GroupView;
use crate::group::Group;
use crate::meta::controller::PlacementController;
use crate::meta::request::{MetaRequest, MetaResponse};
use crate::meta::{self, Meta, NodeRow};
use crate::runtime::threads::Running;
use crate::runtime::{self, DiskPressure, Exclusions, GroupHandle, ReplicaCell, SendRequest};
use crate::transport::Network;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use storage::replica::ReplicaStore;
use storage::state::Engine;
use tokio::sync::{oneshot, watch};
use wire::ids::{ClusterId, GroupId, NodeId, ReplicaId};

/// What calls between nodes are about: the byte in front.
pub mod kind {
    /// A call of a service, from router to router.
    pub const ROUTER: u8 = 1;
    /// [`crate::meta::request::MetaRequest`].
    pub const META: u8 = 2;
    /// Between nodes that have no cluster yet, which is to be formed.
    pub const FORM: u8 = 3;
    /// About what a node has seen: its spans, log lines and counters.
    pub const OBSERVE: u8 = 9;
}

/// Puts meta on disk.
pub type Save = Box<dyn Fn(&Meta) -> io::Result<()> + Send + Sync>;

/// What a member is made from.
pub struct MemberParts {
    pub cluster: ClusterId,
    pub me: NodeRow,
    /// Replicas below it were never this folder's, or are lost.
    pub floor: ReplicaId,
    pub engine: Arc<dyn Engine>,
    /// What callers show at every door of the cluster; told to nodes that join.
    pub token: String,
    /// Meta as this node last knew it.
    pub meta: Arc<Meta>,
    /// Keeps meta for the next start: on disk when it returns.
    pub save: Save,
}

/// Clones are the same member.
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
    clock: clock::ClockMonitor,
    /// Nodes whose disks are full, as the steward last said.
    full: Mutex<BTreeSet<NodeId>>,
    receiver: runtime::Receiver,
    network: Network,
    meta: watch::Sender<Arc<Meta>>,
    /// Held while a newer meta goes to the disk: an older one must not come behind it.
    adopting: Mutex<()>,
    started: Instant,
    controller: Mutex<PlacementController>,
    /// Who should lead, as the steward last said.
    transfers: Mutex<BTreeMap<GroupId, ReplicaId>>,
    /// Registered in this life, or why not yet.
    registered: watch::Sender<Result<(), RegistrationBlocker>>,
}

/// What a node waits for before it belongs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegistrationBlocker {
    /// Try again: this is in the way just now.
    For(String),
    /// It will never be let in like this.
    Refused(String),
}

impl Member {
    /// A member over running consensus and a network; [`Member::run`] brings it to life.
    pub fn new(parts: MemberParts, running: &Running, network: Network) -> Member {
        network.set_active_format(parts.meta.active);
        let (meta, _) = watch::channel(parts.meta.clone());
        let (registered, _) =
            watch::channel(Err(RegistrationBlocker::For("the first answer of whoever leads meta".into())));
        let inner = MemberState {
            handles: running.handles.clone(),
            slots: running.slots.clone(),
            send_request: running.ask.clone(),
            exclusions: running.yields.clone(),
            disk: running.room.clone(),
            clock: Default::default(),
            full: Mutex::default(),
            receiver: running.receiver.clone(),
            network,
            meta,
            adopting: Mutex::default(),
            started: Instant::now(),
            controller: Mutex::default(),
            transfers: Mutex::default(),
            registered,
            parts,
        };
        Member { inner: Arc::new(inner) }
    }

    /// Meta, as this node knows it.
    pub fn meta(&self) -> watch::Receiver<Arc<Meta>> {
        self.inner.meta.subscribe()
    }

    /// Whether meta knows this life of the node.
    pub fn registered(&self) -> watch::Receiver<Result<(), RegistrationBlocker>> {
        self.inner.registered.subscribe()
    }

    /// Why this node should lead nothing just now: add a reason, or take it back.
    pub fn yields(&self) -> Exclusions {
        self.inner.exclusions.clone()
    }

    /// The answer of whoever leads meta; an error says what was in the way.
    pub async fn ask_leader(&self, request: &MetaRequest) -> Result<MetaResponse, String> {
        self.inner.ask_leader(request).await
    }

    /// Cut off: heard from fewer than a majority of those who hold meta, itself counted, for longer than that.
    pub fn cut_off(&self, longer_than: Duration) -> bool {
        let meta = self.inner.current_meta();
        let me = self.inner.parts.me.node;
        let holders: Vec<NodeId> = meta.topology.of(GroupId::META).map(|placed| placed.node).collect();
        let heard = |node: &&NodeId| {
            // Who was never heard of has been silent since the start.
            let silent = self.inner.network.heard(**node).unwrap_or_else(|| self.inner.started.elapsed());
            **node == me || silent <= longer_than
        };
        // Whoever holds no replica of meta needs a majority of the others; a holder counts for itself.
        holders.iter().filter(heard).count() * 2 <= holders.len()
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

    /// Whether reports are for this node.
    fn accepts_reports(&self) -> bool {
        self.meta_replica().is_some_and(|(handle, store)| meta::accepts_reports(handle, &store))
    }

    async fn group_views(&self) -> Vec<GroupView> {
        let (done, response) = oneshot::channel();
        // The node is stopping, or whoever asked is gone: then there is nothing to see.
        let done = Box::new(move |views| drop(done.send(views)));
        if (self.send_request)(runtime::LoopRequest::Look { done }).is_some() {
            return Vec::new();
        }
        response.await.unwrap_or_default()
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

/// Wall time, for rows that say when.
fn now_ns() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_nanos()).unwrap_or(i64::MAX)
}

/// Random, used once.
fn epoch() -> u64 {
    rand::random()
}

fn encode(answer: &MetaResponse) -> Bytes {
    wire::codec::encode(answer).map(Bytes::from).unwrap_or_default()
}

fn decode(body: &[u8]) -> Result<MetaRequest, wire::codec::CodecError> {
    wire::codec::decode(body)
}

pub use self::MemberParts as Parts;
pub use self::RegistrationBlocker as Waits; // TEMPORARY-ALIAS // TEMPORARY-ALIAS
