//! The fixture for router tests: a single real node with a router, whose disk and actors can be made to stall or fail.

use crate::call::{Answer, Call, Dispatch};
use crate::node_services::NodeConfig;
use crate::peers::NoPeers;
use crate::router::{GroupEntry, IdleConfig, Router};
use crate::test_service;
use cluster::consensus::Settings;
use cluster::entry::Entry;
use cluster::group::{Done, Group, ReadDone};
use cluster::meta::{self, DataKey, Meta, NodeRow, Services};
use cluster::runtime::RuntimeParts;
use cluster::runtime::threads::{self, Running};
use cluster::topology::Topology;
use sdk::runtime::Offline;
use sdk::{Error, Request};
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::{Duration, Instant};
use storage::disk::{Disk, File, Lock, MemoryDisk};
use storage::log::{Counters, Log, Options};
use storage::state::Memory;
use tokio::sync::watch;
use wire::ids::{ClusterId, GroupId, Incarnation, NodeId, Term};
use wire::rpc::RequestId;
use wire::{Endpoint, Formats};

pub const GROUPS: u16 = 4;

pub struct TestNode {
    pub router: Router,
    pub running: Option<Running>,
    /// When this is set, the next proposal of any shard makes its actor panic.
    pub break_actor: Arc<AtomicBool>,
    pub syncs: Arc<SyncGate>,
}

/// A gate that blocks the log's fsyncs while it is closed. It can also slow them down.
#[derive(Debug, Default)]
pub struct SyncGate {
    pub slow_ms: AtomicU32,
    closed: std::sync::Mutex<bool>,
    opened: std::sync::Condvar,
}

impl SyncGate {
    pub fn close(&self) {
        *self.closed.lock().unwrap() = true;
    }

    pub fn open(&self) {
        *self.closed.lock().unwrap() = false;
        self.opened.notify_all();
    }

    fn pass(&self) {
        let held = self.closed.lock().unwrap();
        let _open = self.opened.wait_while(held, |closed| *closed).unwrap();
        let slow = self.slow_ms.load(Ordering::SeqCst);
        if slow > 0 {
            // tidy: sleep because this simulates the latency of a real disk, and tests measure how many writes accumulate during it.
            std::thread::sleep(Duration::from_millis(slow.into()));
        }
    }
}

#[derive(Debug)]
struct GatedDisk(MemoryDisk, Arc<SyncGate>);

#[derive(Debug)]
struct GatedFile(Box<dyn File>, Arc<SyncGate>);

impl Disk for GatedDisk {
    fn list(&self) -> io::Result<Vec<String>> {
        self.0.list()
    }
    fn open(&self, name: &str) -> io::Result<Box<dyn File>> {
        Ok(Box::new(GatedFile(self.0.open(name)?, self.1.clone())))
    }
    fn create(&self, name: &str) -> io::Result<Box<dyn File>> {
        Ok(Box::new(GatedFile(self.0.create(name)?, self.1.clone())))
    }
    fn remove(&self, name: &str) -> io::Result<()> {
        self.0.remove(name)
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.0.rename(from, to)
    }
    fn sync_dir(&self) -> io::Result<()> {
        self.0.sync_dir()
    }
    fn lock(&self) -> io::Result<Lock> {
        self.0.lock()
    }
}

impl File for GatedFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.0.read_at(buffer, offset)
    }
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.0.write_at(bytes, offset)
    }
    fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }
    fn sync(&self) -> io::Result<()> {
        self.1.pass();
        self.0.sync()
    }
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }
}

/// A group that can make the proposing actor panic.
struct Breakable(Arc<dyn Group>, Arc<AtomicBool>);

impl Group for Breakable {
    fn id(&self) -> GroupId {
        self.0.id()
    }
    fn leading(&self) -> Option<Term> {
        self.0.leading()
    }
    fn leader(&self) -> Option<wire::ids::ReplicaId> {
        self.0.leader()
    }

    fn sole(&self) -> Option<Term> {
        self.0.sole()
    }
    fn propose(&self, term: Term, entry: Entry, done: Done) {
        if entry.fence.n > 0 && self.1.swap(false, Ordering::SeqCst) {
            std::panic::resume_unwind(Box::new("the actor itself fails"));
        }
        self.0.propose(term, entry, done);
    }
    fn read(&self, done: ReadDone) {
        self.0.read(done);
    }
}

/// The Raft runtime of a real single node, on which routers are started.
pub struct RaftNode {
    pub running: Running,
    pub syncs: Arc<SyncGate>,
    pub meta: Meta,
}

impl RaftNode {
    pub async fn new() -> RaftNode {
        let syncs = Arc::new(SyncGate::default());
        let disk = GatedDisk(MemoryDisk::new(1), syncs.clone());
        let options = Options::new(ClusterId([7; 16]), NodeId(1)).create(5);
        let (log, recovered) = Log::open(Arc::new(disk), &options).unwrap();
        let engine = Arc::new(Memory::new());
        let settings = Settings { tick: Duration::from_millis(5), ..Settings::default() };
        let parts = RuntimeParts::open(engine.clone(), log, recovered, GROUPS, settings, Duration::ZERO).unwrap();
        let on_fatal = Arc::new(|fatal| eprintln!("the node stops: {fatal}"));
        let running = threads::start(parts, engine, Instant::now(), on_fatal);
        let (handle, store) = (&running.handles[&GroupId::META], &running.stores[&GroupId::META]);
        let topology = Topology::founded(NodeId(1), GROUPS);
        let meta = meta::bootstrap(handle, store, &Meta::founding(node_row(1), topology, DataKey::Plain(KEY)), 77, 0)
            .await
            .unwrap();
        for handle in running.handles.values() {
            meta::caught_up(handle).await.unwrap();
        }
        RaftNode { running, syncs, meta }
    }
}

/// The cluster's key.
pub const KEY: [u8; 32] = [3; 32];

pub fn node_row(node: u64) -> NodeRow {
    NodeRow {
        node: NodeId(node),
        incarnation: Incarnation(1),
        listen: String::new(),
        http: String::new(),
        version: String::new(),
        zone: String::new(),
        weight: 1,
        services: Services::All,
        formats: Formats::KNOWN,
    }
}

impl TestNode {
    pub async fn start() -> TestNode {
        TestNode::start_with(IdleConfig::default()).await
    }

    pub async fn start_with(idle_config: IdleConfig) -> TestNode {
        TestNode::on(RaftNode::new().await, idle_config).await
    }

    pub async fn on(raft: RaftNode, idle_config: IdleConfig) -> TestNode {
        let RaftNode { running, syncs, meta } = raft;
        let break_actor = Arc::new(AtomicBool::new(false));
        let groups: BTreeMap<_, _> = running
            .handles
            .iter()
            .map(|(id, handle)| {
                let handle: Arc<dyn Group> = Arc::new(Breakable(Arc::new(handle.clone()), break_actor.clone()));
                (*id, GroupEntry { handle, rows: running.slots[id].clone() })
            })
            .collect();
        let me = NodeConfig {
            resources: Default::default(),
            node: NodeId(1),
            incarnation: Incarnation(1),
            public_url: "".into(),
            outbound: Arc::new(Offline),
            env: Arc::new(crate::env::SystemEnv),
        };
        let (meta, peers) = (watch::channel(Arc::new(meta)).1, Arc::new(NoPeers::new(me.node)));
        let router =
            Router::start_with(vec![test_service::service()], groups, meta, KEY, peers, me, idle_config).await.unwrap();
        TestNode { router, running: Some(running), break_actor, syncs }
    }

    pub fn call_of<R: Request>(account: &str, request: &R, request_id: RequestId) -> Call {
        Call {
            account: account.into(),
            endpoint: Endpoint::of::<R>(),
            request_id,
            deadline: Instant::now() + Duration::from_secs(20),
            trace: Default::default(),
            body: wire::endpoint::encode(request).unwrap().into(),
            stale_ok: false,
        }
    }

    pub async fn send<R: Request>(&self, call: Call) -> Result<R::Response, Error> {
        match self.router.call(call).await? {
            Answer::Reply(bytes) => wire::endpoint::decode(&bytes),
            Answer::Stale(_) | Answer::Items(_) => panic!("expected a reply, but got a stale reply or a stream"),
        }
    }

    pub async fn call<R: Request>(&self, request: R) -> Result<R::Response, Error> {
        self.send::<R>(TestNode::call_of("alice", &request, RequestId::None)).await
    }

    pub async fn call_as<R: Request>(&self, account: &str, request: R) -> Result<R::Response, Error> {
        self.send::<R>(TestNode::call_of(account, &request, RequestId::None)).await
    }

    pub async fn call_once<R: Request>(&self, request: R, id: &str) -> Result<R::Response, Error> {
        self.send::<R>(TestNode::call_of("alice", &request, RequestId::Caller(id.into()))).await
    }

    pub async fn count(&self, account: &str, entity: &str) -> i64 {
        self.call_as(account, test_service::CountRequest { entity: entity.into() }).await.unwrap().count
    }

    pub fn log(&self) -> Counters {
        *self.running.as_ref().unwrap().log_counters.lock().unwrap()
    }

    /// Waits until the condition `what` is true.
    pub async fn until(&self, what: impl Fn(&TestNode) -> bool) {
        let give_up = Instant::now() + Duration::from_secs(20);
        while !what(self) {
            assert!(Instant::now() < give_up, "timed out waiting for the condition");
            tokio::task::yield_now().await;
        }
    }
}

impl Drop for TestNode {
    fn drop(&mut self) {
        self.syncs.open();
        self.router.stop();
        if let Some(running) = self.running.take() {
            running.stop();
        }
    }
}

pub fn bump(entity: &str, by: i64) -> test_service::BumpRequest {
    test_service::BumpRequest { entity: entity.into(), by }
}
