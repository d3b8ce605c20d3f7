//! Connects this node to its peers. Forwarded calls, consensus messages, snapshots and requests to the meta group all
//! share one network.

use crate::bootstrap::formation;
use crate::bootstrap::refused_jump::JumpFile;
use actors::peers::{PeerError, Peers};
use actors::router::Router;
use bytes::Bytes;
use cluster::contact::CutOff;
use cluster::member::{Member, kind};
use cluster::runtime::{LoopDriver, Receiver, messages, node_down};
use cluster::skew::{RefusedJump, SkewStatus};
use cluster::transport::{CallError, Inbound, Network};
use futures::future::BoxFuture;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};
use std::time::{Duration, Instant};
use wire::error::reasons;
use wire::ids::{GroupId, NodeId};
use wire::{Error, Format};

/// A node that has been without a quorum for longer than this counts as cut off (P22).
const CUT_OFF: Duration = Duration::from_secs(1);

/// Answers another node's request for this node's traces, logs or load.
pub type OnTelemetry = Box<dyn Fn(&[u8]) -> Result<Bytes, Error> + Send + Sync>;

/// The handlers for messages from other nodes. They are set one after another while the node starts.
#[derive(Default)]
pub struct Incoming {
    pub driver: OnceLock<Arc<LoopDriver>>,
    pub receiver: OnceLock<Receiver>,
    pub member: OnceLock<Member>,
    pub router: OnceLock<Router>,
    pub backup: OnceLock<backup::cut::Agent>,
    pub(super) hasher: OnceLock<Arc<super::row_hashes::Hasher>>,
    pub telemetry: OnceLock<OnTelemetry>,
}

impl Incoming {
    /// Returns whether the node was removed by force, in which case its messages must have no effect (P29). Every node
    /// is refused until `member` is set.
    fn refuses(&self, node: NodeId) -> bool {
        self.member.get().is_none_or(|member| member.has_evicted(node))
    }
}

/// The network's reference to [`Incoming`]. It is weak because the handlers hold the network, and a cycle would never
/// be freed.
pub struct PeerHandler(pub Weak<Incoming>);

impl PeerHandler {
    fn get(&self) -> Result<Arc<Incoming>, Error> {
        self.0.upgrade().ok_or_else(|| reasons::STOPPING.refuse("this node is stopping").retry_after_ms(100))
    }
}

#[async_trait::async_trait]
impl Inbound for PeerHandler {
    fn raft(&self, from: NodeId, frame: Bytes) {
        let Some(incoming) = self.0.upgrade() else { return };
        let Some(driver) = incoming.driver.get().filter(|_| !incoming.refuses(from)) else { return };
        match messages(frame) {
            Some(inputs) => driver.run_turn(inputs),
            None => tracing::warn!(%from, "cannot decode a consensus frame"),
        }
    }

    fn down(&self, peer: NodeId) {
        let Some(incoming) = self.0.upgrade() else { return };
        if let (Some(driver), Some(member)) = (incoming.driver.get(), incoming.member.get()) {
            let meta = member.meta().borrow().clone();
            driver.run_turn(node_down(&meta.topology, peer));
        }
    }

    async fn call(&self, from: NodeId, what: u8, body: Bytes, time_left: Duration) -> Result<Bytes, Error> {
        let starting = || reasons::NO_LEADER.refuse("this node is starting").retry_after_ms(100);
        let incoming = self.get()?;
        match what {
            kind::ROUTER | kind::COMPARE if incoming.refuses(from) => Err(starting()),
            kind::ROUTER => incoming.router.get().ok_or_else(starting)?.remote(from, body, time_left).await,
            kind::META => incoming.member.get().ok_or_else(starting)?.answer(from, &body).await,
            kind::BACKUP => incoming.backup.get().ok_or_else(starting)?.serve(&body).await,
            kind::COMPARE => incoming.hasher.get().ok_or_else(starting)?.serve(&body).await,
            kind::OBSERVE => incoming.telemetry.get().ok_or_else(starting)?(&body),
            // Answer as a cluster member regardless of the sender's address list, so that no second cluster is created
            // while this one exists.
            kind::FORM => formation::member(),
            other => Err(reasons::BAD_BODY.refuse(format!("unknown call kind {other}: is this node's binary older?"))),
        }
    }

    async fn snapshot(
        &self,
        from: NodeId,
        head: Bytes,
        mut chunks: tokio::sync::mpsc::Receiver<Bytes>,
        have: tokio::sync::watch::Sender<Option<u64>>,
    ) -> Result<(), String> {
        let incoming = self.get().map_err(|error| error.to_string())?;
        let receiver = incoming.receiver.get().filter(|_| !incoming.refuses(from));
        let receiver = receiver.cloned().ok_or("this node is starting, or has removed the sender")?;
        let have = move |next| _ = have.send_replace(Some(next));
        let taken = tokio::task::spawn_blocking(move || receiver.receive(&head, have, || chunks.blocking_recv())).await;
        match taken {
            Ok(Ok(())) => Ok(()),
            Ok(Err(why)) => {
                tracing::warn!(%from, %why, "rejected a snapshot");
                Err(why.to_string())
            }
            Err(panic) => Err(panic.to_string()),
        }
    }
}

/// The client through which the router calls the routers of other nodes.
pub struct PeerClient {
    pub me: NodeId,
    pub network: Network,
    pub member: Member,
    pub jump_file: JumpFile,
    /// The format that was active when the node last ran.
    pub last_format: Format,
}

impl Peers for PeerClient {
    fn me(&self) -> NodeId {
        self.me
    }

    fn call(&self, to: NodeId, body: Bytes, deadline: Instant) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let network = self.network.clone();
        Box::pin(async move {
            network.call(to, kind::ROUTER, body, deadline).await.map_err(|error| match error {
                CallError::NotSent(why) => PeerError::NotSent(why),
                CallError::Lost(why) => PeerError::Lost(why),
                CallError::Refused(error) => PeerError::Refused(error),
                CallError::TimedOut => PeerError::TimedOut,
            })
        })
    }

    fn cut_off(&self, group: GroupId) -> Option<CutOff> {
        self.member.cut_off(group, CUT_OFF)
    }

    fn clock_off(&self) -> Option<Error> {
        let standing = self.member.clock();
        if standing == SkewStatus::Unknown {
            return Some(
                reasons::NO_LEADER
                    .refuse("this node has not compared its clock with another node's yet")
                    .retry_after_ms(100),
            );
        }
        let off = matches!(standing, SkewStatus::Off(_));
        let why = off.then(|| standing.describe()).flatten()?;
        Some(reasons::CLOCK_OFF.refuse(why).retry_after_ms(1000))
    }

    fn clock_agreed(&self, _: i64) -> Option<i64> {
        self.member.clock_agreed()
    }

    fn clock_estimate(&self) -> Option<i64> {
        self.member.clock_estimate()
    }

    fn refused_jump(&self) -> Option<RefusedJump> {
        self.member.refused_jump()
    }

    fn set_refused_jump(&self, jump: Option<RefusedJump>) {
        self.member.set_refused_jump(jump);
        if let Err(error) = self.jump_file.update(jump) {
            tracing::warn!(%error, "could not record whether this node refuses a jump of the system clock");
        }
    }

    fn may_have_unrecorded_lag(&self) -> bool {
        // tidy: format because formats up to 6 stored no lag
        self.last_format <= Format::V6
    }

    fn spare_disk_bytes(&self) -> Option<u64> {
        self.member.spare_disk_bytes()
    }

    fn disk_full(&self, group: GroupId) -> Option<Error> {
        let room = self.member.room();
        if !room.refuses(group) {
            return None;
        }
        let nodes: Vec<_> = room.full_nodes().iter().map(|node| node.to_string()).collect();
        let (me, free) = (self.me, room.free_bytes());
        let detail = format!(
            "the disk of {} is full ({me} has {free} bytes free): delete something, give it a larger disk, or add a node; reads and deletes still work",
            if nodes.is_empty() { me.to_string() } else { nodes.join(" and ") }
        );
        Some(reasons::DISK_FULL.refuse(detail).retry_after_ms(5000))
    }
}

/// Returns the sender through which consensus sends its messages and snapshots to other nodes.
pub fn outward(network: &Network, member: &Member, runtime: tokio::runtime::Handle) -> cluster::runtime::PeerSender {
    let (raft, bulk, meta) = (network.clone(), network.clone(), member.meta());
    let of = meta.clone();
    let node_of = Arc::new(move |group, replica| of.borrow().topology.node_of(group, replica));
    let ship_to = node_of.clone();
    let refusals = Arc::new(Refusals::default());
    cluster::runtime::PeerSender {
        node_of,
        send: Arc::new(move |node, frame| raft.raft(node, frame)),
        ship: Arc::new(move |group, to, freight, ended| {
            let Some(node) = ship_to(group, to) else { return ended(false) };
            let (network, refusals) = (bulk.clone(), refusals.clone());
            runtime.spawn(async move {
                let urgent = group == wire::ids::GroupId::META;
                let sent = network.snapshot(node, urgent, freight).await;
                if let Err(why) = &sent {
                    tracing::warn!(%group, %node, %why, "cannot send a snapshot");
                }
                let pause = refusals.pause_after(group, node, matches!(sent, Err(CallError::Refused(_))));
                if !pause.is_zero() {
                    // tidy: sleep because Raft offers the snapshot again as soon as it learns of the failure
                    tokio::time::sleep(pause).await;
                }
                ended(sent.is_ok());
            });
        }),
    }
}

/// Counts how often in a row each node has refused a group's snapshot.
#[derive(Default)]
struct Refusals(Mutex<BTreeMap<(GroupId, NodeId), u32>>);

impl Refusals {
    /// Returns the pause before the next offer, which doubles from 20 ms to 10 s. The first ones are short, because a
    /// node also refuses a snapshot until it has created the replica.
    fn pause_after(&self, group: GroupId, node: NodeId, is_refused: bool) -> Duration {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let earlier = counts.remove(&(group, node)).unwrap_or(0);
        if !is_refused {
            return Duration::ZERO;
        }
        counts.insert((group, node), (earlier + 1).min(9));
        Duration::from_millis(20 << earlier)
    }
}
