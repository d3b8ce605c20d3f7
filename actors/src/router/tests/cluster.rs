//! A test cluster: three routers over the same groups, with a network whose faults the test controls.
//!
//! The groups belong to one real single-node Raft runtime. A layer on top of it decides which node leads each group,
//! and what each router knows about that.

use super::fixture::{GROUPS, KEY, RaftNode, TestNode, node_row};
use crate::call::{Answer, Call, Dispatch};
use crate::node_services::NodeConfig;
use crate::peers::{PeerError, Peers};
use crate::router::{GroupEntry, IdleConfig, Router};
use crate::test_service;
use bytes::Bytes;
use cluster::contact::CutOff;
use cluster::entry::Entry;
use cluster::group::{Done, Group, NotLeading, ReadDone, Settled};
use cluster::meta::Meta;
use cluster::runtime::{GroupHandle, ReplicaCell};
use cluster::topology::{Placement, ReplicaStage};
use futures::future::BoxFuture;
use sdk::runtime::Offline;
use sdk::{Error, Request, Service};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};
use storage::replica::ReplicaStore;
use storage::state::Memory;
use tokio::sync::watch;
use wire::ids::{GroupId, Incarnation, NodeId, ReplicaId, Term};
use wire::rpc::RequestId;

/// What happens to a request between two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    Arrives,
    /// The request is never sent.
    NotSent,
    /// The request is sent but does not arrive, and the link breaks.
    Lost,
    /// The request arrives, but the response is lost.
    AnswerLost,
    /// The request arrives after its deadline.
    Late,
    /// The request does not arrive, and the sender times out.
    Swallowed,
}

/// The leaders and faults that the test has set up.
#[derive(Default)]
pub struct ClusterState {
    /// Leader and term of each group.
    led: BTreeMap<GroupId, (Option<NodeId>, u64)>,
    /// Nodes whose replicas know no leader.
    blind: BTreeSet<NodeId>,
    cut_off: BTreeSet<NodeId>,
    pub without_quorum: BTreeSet<GroupId>,
    /// Nodes whose replicas are far behind, and the reads that wait for them.
    pub behind: BTreeMap<NodeId, Vec<ReadDone>>,
    /// Nodes whose clocks are off.
    off: BTreeSet<NodeId>,
    /// What happens to the next requests to each node. Once a node's queue is empty, requests arrive normally.
    fates: BTreeMap<NodeId, VecDeque<Fate>>,
    /// The sending and the receiving node of every request.
    pub sent: Vec<(u64, u64)>,
}

type Shared = Arc<Mutex<ClusterState>>;

pub struct Cluster {
    pub routers: BTreeMap<u64, Router>,
    pub state: Shared,
    pub meta: watch::Sender<Arc<Meta>>,
    pub raft: Option<RaftNode>,
}

/// Returns the id that a replica has in the test topology.
fn replica(group: GroupId, node: u64) -> ReplicaId {
    ReplicaId(group.0 * 10 + node)
}

/// A group as one node sees it.
struct GroupView {
    node: NodeId,
    below: GroupHandle,
    state: Shared,
    has_replica: bool,
}

impl GroupView {
    fn led(&self) -> (Option<NodeId>, u64) {
        self.state.lock().unwrap().led.get(&self.below.id()).copied().unwrap_or_default()
    }
}

impl Group for GroupView {
    fn id(&self) -> GroupId {
        self.below.id()
    }
    fn leading(&self) -> Option<Term> {
        let (leader, term) = self.led();
        (leader == Some(self.node)).then_some(Term(term))
    }
    fn leader(&self) -> Option<ReplicaId> {
        let blind = self.state.lock().unwrap().blind.contains(&self.node) || !self.has_replica;
        self.led().0.filter(|_| !blind).map(|leader| replica(self.id(), leader.0))
    }
    fn sole(&self) -> Option<Term> {
        None
    }
    fn propose(&self, term: Term, entry: Entry, done: Done) {
        match self.below.leading().filter(|_| self.leading() == Some(term)) {
            Some(below) => self.below.propose(below, entry, done),
            None => done(Settled::NotRun),
        }
    }
    fn read(&self, done: ReadDone) {
        let mut state = self.state.lock().unwrap();
        if let Some(waiting) = state.behind.get_mut(&self.node) {
            return waiting.push(done);
        }
        let knows = self.has_replica && !state.blind.contains(&self.node) && !state.cut_off.contains(&self.node);
        drop(state);
        if knows && self.led().0.is_some() { self.below.read(done) } else { done(Err(NotLeading)) }
    }
}

/// One node's connection to the test network.
struct TestPeers {
    me: NodeId,
    state: Shared,
    routers: Arc<OnceLock<BTreeMap<u64, Router>>>,
}

impl Peers for TestPeers {
    fn me(&self) -> NodeId {
        self.me
    }

    fn call(&self, to: NodeId, body: Bytes, deadline: Instant) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        let Some(router) = self.routers.get().and_then(|routers| routers.get(&to.0)).cloned() else {
            return Box::pin(async { Err(PeerError::NotSent("not started yet".into())) });
        };
        let fate = {
            let mut state = self.state.lock().unwrap();
            state.sent.push((self.me.0, to.0));
            state.fates.get_mut(&to).and_then(VecDeque::pop_front).unwrap_or(Fate::Arrives)
        };
        let time_left = match fate {
            Fate::Late => Duration::ZERO,
            _ => deadline.saturating_duration_since(Instant::now()),
        };
        let answer = router.remote(self.me, body, time_left);
        Box::pin(async move {
            match fate {
                Fate::NotSent => Err(PeerError::NotSent("refused".into())),
                Fate::Lost => Err(PeerError::Lost("reset".into())),
                Fate::AnswerLost => {
                    answer.await.map_err(PeerError::Refused)?;
                    Err(PeerError::Lost("reset".into()))
                }
                Fate::Swallowed => match tokio::time::timeout_at(deadline.into(), std::future::pending()).await {
                    Ok(never) => never,
                    Err(_) => Err(PeerError::TimedOut),
                },
                Fate::Arrives | Fate::Late => match tokio::time::timeout_at(deadline.into(), answer).await {
                    Ok(answer) => answer.map_err(PeerError::Refused),
                    Err(_) => Err(PeerError::TimedOut),
                },
            }
        })
    }

    fn clock_off(&self) -> Option<Error> {
        let off = self.state.lock().unwrap().off.contains(&self.me);
        off.then(|| wire::error::reasons::CLOCK_OFF.refuse("10.0 s ahead"))
    }

    fn cut_off(&self, group: GroupId) -> Option<CutOff> {
        let state = self.state.lock().unwrap();
        let of_group = state.without_quorum.contains(&group).then_some(CutOff::Group);
        state.cut_off.contains(&self.me).then_some(CutOff::Node).or(of_group)
    }
}

impl Cluster {
    /// Starts three nodes that each have a replica of every group. The first node leads all groups.
    pub async fn start() -> Cluster {
        Cluster::of(|_, _| true, |_| test_service::service()).await
    }

    /// Starts a custom cluster. `holds` decides whether a node has a replica of a group, and `service` returns each
    /// node's version of the service.
    pub async fn of(holds: impl Fn(u64, GroupId) -> bool, service: impl Fn(u64) -> Service) -> Cluster {
        Cluster::build(holds, service, None).await
    }

    /// Starts a cluster in which the replicas of `node` are still waiting for their first snapshots.
    pub async fn with_newcomer(node: u64) -> Cluster {
        Cluster::build(|_, _| true, |_| test_service::service(), Some(node)).await
    }

    async fn build(
        holds: impl Fn(u64, GroupId) -> bool,
        service: impl Fn(u64) -> Service,
        newcomer: Option<u64>,
    ) -> Cluster {
        let raft = RaftNode::new().await;
        let mut meta = raft.meta.clone();
        meta.nodes = (1..=3).map(node_row).collect();
        let all = (0..=u64::from(GROUPS)).map(GroupId);
        let pairs = all.clone().flat_map(|group| (1..=3).map(move |node| (group, node)));
        let place = |(group, node)| Placement {
            group,
            replica: replica(group, node),
            node: NodeId(node),
            stage: ReplicaStage::Active,
        };
        meta.topology.placed = pairs.filter(|(group, node)| holds(*node, *group)).map(place).collect();
        let (meta, watched) = watch::channel(Arc::new(meta));
        let state = Shared::default();
        state.lock().unwrap().led = all.clone().map(|group| (group, (Some(NodeId(1)), 1))).collect();
        let (mut routers, shared) = (BTreeMap::new(), Arc::new(OnceLock::new()));
        for node in 1..=3 {
            let groups = all.clone().map(|group| {
                let has_replica = holds(node, group);
                let (below, state) = (raft.running.handles[&group].clone(), state.clone());
                let handle = Arc::new(GroupView { node: NodeId(node), below, state, has_replica });
                let empty =
                    || ReplicaStore::bootstrap(Arc::new(Memory::new()), replica(group, node), Default::default());
                let rows = match has_replica {
                    true if newcomer == Some(node) => ReplicaCell::of(empty().unwrap()),
                    true => raft.running.slots[&group].clone(),
                    false => Arc::new(ReplicaCell::default()),
                };
                (group, GroupEntry { handle: handle as Arc<dyn Group>, rows })
            });
            // Only the first node, which leads the meta group, has a worker number. Another test covers leases.
            let groups = groups.filter(|(group, _)| node == 1 || *group != GroupId::META).collect();
            let net = TestPeers { me: NodeId(node), state: state.clone(), routers: shared.clone() };
            let me = NodeConfig {
                resources: Default::default(),
                node: NodeId(node),
                incarnation: Incarnation(1),
                public_url: "".into(),
                outbound: Arc::new(Offline),
                env: Arc::new(crate::env::SystemEnv),
            };
            let (service, watched) = (vec![service(node)], watched.clone());
            let idle_config = IdleConfig::default();
            let router =
                Router::start_with(service, groups, watched, KEY, Arc::new(net), me, idle_config).await.unwrap();
            routers.insert(node, router);
        }
        assert!(shared.set(routers.clone()).is_ok());
        // Wait for the lease before any leader changes, so that its requests are not among those that tests count.
        let give_up = Instant::now() + Duration::from_secs(20);
        while routers[&1].parts.handlers.context.worker().is_err() {
            assert!(Instant::now() < give_up, "timed out waiting for a worker number");
            tokio::task::yield_now().await;
        }
        Cluster { routers, state, meta, raft: Some(raft) }
    }

    /// Makes `node` the leader of every group, in a new term. With 0, no node leads.
    pub fn lead(&self, node: u64) {
        self.lead_some(node, |_| true);
    }

    pub fn lead_some(&self, node: u64, which: impl Fn(GroupId) -> bool) {
        let mut state = self.state.lock().unwrap();
        for (_, led) in state.led.iter_mut().filter(|(group, _)| which(**group)) {
            *led = (Some(NodeId(node)).filter(|_| node != 0), led.1 + 1);
        }
    }

    /// Makes the replicas of `node` unaware of any leader.
    pub fn blind(&self, node: u64) {
        self.state.lock().unwrap().blind.insert(NodeId(node));
    }

    pub fn cut_off(&self, node: u64) {
        self.state.lock().unwrap().cut_off.insert(NodeId(node));
    }

    pub fn clock_off(&self, node: u64) {
        self.state.lock().unwrap().off.insert(NodeId(node));
    }

    /// Sets what happens to the next requests to `node`.
    pub fn next(&self, node: u64, fates: impl IntoIterator<Item = Fate>) {
        self.state.lock().unwrap().fates.insert(NodeId(node), fates.into_iter().collect());
    }

    /// The requests that were sent since the last call of this method.
    pub fn sent(&self) -> Vec<(u64, u64)> {
        std::mem::take(&mut self.state.lock().unwrap().sent)
    }

    /// Waits until `count` messages were sent.
    pub async fn sent_at_least(&self, count: usize) {
        let give_up = Instant::now() + Duration::from_secs(20);
        while self.state.lock().unwrap().sent.len() < count {
            assert!(Instant::now() < give_up, "timed out waiting for {count} requests to be sent");
            tokio::task::yield_now().await;
        }
    }

    pub async fn at<R: Request>(&self, node: u64, request: R) -> Result<R::Response, Error> {
        self.send::<R>(node, TestNode::call_of("alice", &request, RequestId::None)).await
    }

    pub async fn once_at<R: Request>(&self, node: u64, request: R, id: &str) -> Result<R::Response, Error> {
        self.send::<R>(node, TestNode::call_of("alice", &request, RequestId::Caller(id.into()))).await
    }

    pub async fn send<R: Request>(&self, node: u64, call: Call) -> Result<R::Response, Error> {
        match self.routers[&node].call(call).await? {
            Answer::Reply(bytes) => wire::endpoint::decode(&bytes),
            Answer::Stale(_) | Answer::Items(_) => panic!("expected a reply, but got a stale reply or a stream"),
        }
    }

    /// Makes a call that is retried until its deadline, and returns its error. If the error reports only the missed
    /// deadline, because the last attempt started too late, the call is repeated with more time.
    pub async fn refusal_at<R: Request>(&self, node: u64, request: R) -> Error {
        for ms in [100, 200, 400, 800, 1600, 3200, 6400] {
            let deadline = Instant::now() + Duration::from_millis(ms);
            let call = Call { deadline, ..TestNode::call_of("alice", &request, RequestId::None) };
            let Err(error) = self.send::<R>(node, call).await else { panic!("the call succeeded") };
            if !error.is(&wire::error::reasons::DEADLINE) {
                return error;
            }
        }
        panic!("every attempt failed with a deadline error instead of a specific one");
    }

    /// Makes a call with `stale_ok`, whose reply must be marked as stale.
    pub async fn stale_at<R: Request>(&self, node: u64, request: R) -> Result<R::Response, Error> {
        let call = Call { stale_ok: true, ..TestNode::call_of("alice", &request, RequestId::None) };
        match self.routers[&node].call(call).await? {
            Answer::Stale(bytes) => wire::endpoint::decode(&bytes),
            Answer::Reply(_) | Answer::Items(_) => panic!("not marked as stale"),
        }
    }

    pub async fn count(&self, node: u64, entity: &str) -> i64 {
        self.at(node, test_service::CountRequest { entity: entity.into() }).await.unwrap().count
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.routers.values().for_each(Router::stop);
        if let Some(RaftNode { running, syncs, .. }) = self.raft.take() {
            syncs.open();
            running.stop();
        }
    }
}
