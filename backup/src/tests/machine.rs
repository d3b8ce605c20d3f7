//! A cluster of one node whose disk can be copied. Unlike the node of `fixture`, it has a log, and the virtual clock.

use super::fixture::{SECRET, TOKEN, founding_meta};
use crate::archive::{Route, Wanted, choose};
use crate::create::{self, Options};
use crate::cut::{Agent, Gate, Host, Mutant, Parts, Snapshots};
use crate::prune::{self, Pruned};
use crate::read::Unlocked;
use crate::store::Store;
use crate::{Error, manifest};
use bytes::Bytes;
use cluster::entry::{Entry, Fence};
use cluster::group::{Done, Group, LogDone, LogSlice, ReadDone, Settled};
use cluster::runtime::{CopiedReplica, ReplicaCell};
use futures::TryStreamExt;
use futures::future::BoxFuture;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use storage::replica::{ReplicaStore, keys};
use storage::state::{Batch, Engine, Memory, Op, Order, View};
use tokio::time::Instant;
use wire::ids::{ClusterId, GroupId, Index, NodeId, ReplicaId, Term};

const GROUPS: u64 = 3;
const START_NS: i64 = 1_800_000_000 * 1_000_000_000;

/// The log of each group.
pub type Disk = Vec<Vec<Bytes>>;
/// The keys that have been written. No key is written twice, so an earlier state is a subset of a later one.
pub type State = BTreeSet<Bytes>;

pub async fn pass(ms: u64) {
    // tidy: sleep because the clock is virtual
    tokio::time::sleep(Duration::from_millis(ms)).await;
}

/// The clock and the random numbers that all machines of a test share.
pub struct World {
    began: Instant,
    counter: AtomicU64,
    mutant: Option<Mutant>,
}

impl World {
    pub fn new(seed: u64, mutant: Option<Mutant>) -> Arc<World> {
        Arc::new(World { began: Instant::now(), counter: AtomicU64::new(seed << 32), mutant })
    }

    pub fn below(&self, limit: u64) -> u64 {
        self.random() % limit
    }
}

impl Host for World {
    fn call(&self, to: NodeId, _: Bytes, _: std::time::Instant) -> BoxFuture<'static, Result<Bytes, wire::Error>> {
        panic!("there is no {to}")
    }

    fn now_ns(&self) -> i64 {
        START_NS + self.began.elapsed().as_nanos() as i64
    }

    fn random(&self) -> u64 {
        xxhash_rust::xxh3::xxh3_64(&self.counter.fetch_add(1, Ordering::Relaxed).to_le_bytes())
    }

    fn secrets(&self) -> Vec<cluster::trust::Secret> {
        vec![SECRET.clone()]
    }
}

/// A group that applies a proposal at once, and keeps its whole log.
struct LoggedGroup {
    id: GroupId,
    store: ReplicaStore,
    replica: Mutex<CopiedReplica>,
    log: Mutex<Vec<Bytes>>,
}

impl LoggedGroup {
    fn append(&self, entries: Vec<Bytes>) {
        self.replica.lock().unwrap().replay(entries.clone()).unwrap();
        self.log.lock().unwrap().extend(entries);
    }

    fn write(&self, epoch: u64, ops: Vec<Op>) {
        let entry = |n, ops| Entry { fence: Fence { writer: "test".into(), epoch, n }, now_ns: 0, ops }.encode();
        self.append(vec![entry(0, vec![]), entry(1, ops)]);
    }
}

impl Group for LoggedGroup {
    fn id(&self) -> GroupId {
        self.id
    }

    fn leading(&self) -> Option<Term> {
        Some(Term(1))
    }

    fn leader(&self) -> Option<ReplicaId> {
        Some(self.store.replica())
    }

    fn sole(&self) -> Option<Term> {
        None
    }

    fn propose(&self, _: Term, entry: Entry, done: Done) {
        self.append(vec![entry.encode()]);
        done(Settled::Applied);
    }

    fn read(&self, done: ReadDone) {
        done(Ok(()));
    }

    fn read_log(&self, indexes: RangeInclusive<u64>, done: LogDone) {
        let (log, first) = (self.log.lock().unwrap(), (*indexes.start()).max(1));
        let wanted = log.iter().take(*indexes.end() as usize).skip(first as usize - 1);
        let entries = wanted.map(|entry| (Term(1), entry.clone())).collect();
        let applied = Index(log.len() as u64);
        done(Some(LogSlice {
            replica: self.store.replica(),
            first: Index(first),
            entries,
            applied,
            unarchived_percent: 0,
        }));
    }
}

fn empty_replicas() -> Vec<CopiedReplica> {
    let engine: Arc<dyn Engine> = Arc::new(Memory::new());
    (0..GROUPS).map(|group| CopiedReplica::empty(&engine, GroupId(group), ReplicaId(group + 1)).unwrap()).collect()
}

fn state_of<'a>(data_groups: impl Iterator<Item = &'a ReplicaStore>) -> State {
    let rows = |store: &ReplicaStore| {
        store.view(|rows| Ok(rows.scan(&b"\x01"[..]..&b"\x02"[..], Order::Ascending, usize::MAX)?)).unwrap()
    };
    data_groups.flat_map(rows).map(|(key, _)| key).collect()
}

/// One run of a node's process.
pub struct Machine {
    pub agent: Agent,
    pub world: Arc<World>,
    groups: Vec<Arc<LoggedGroup>>,
}

impl Machine {
    pub fn found(world: &Arc<World>) -> Machine {
        let machine = Machine::start(world, vec![Vec::new(); GROUPS as usize]);
        machine.groups[0].write(0, cluster::meta::recover::rows(&founding_meta()).unwrap());
        machine
    }

    pub fn start(world: &Arc<World>, disk: Disk) -> Machine {
        let (mut groups, mut gates) = (Vec::new(), BTreeMap::new());
        for (replica, log) in empty_replicas().into_iter().zip(disk) {
            let (id, store) = (replica.group, replica.store.clone());
            let group = Arc::new(LoggedGroup { id, store, replica: Mutex::new(replica), log: Mutex::default() });
            group.append(log);
            gates.insert(id, (Gate::new(group.clone()), ReplicaCell::of(group.store.clone())));
            groups.push(group);
        }
        let agent = Agent::new(Parts {
            me: NodeId(1),
            cluster: ClusterId([1; 16]),
            token: TOKEN.into(),
            data_key: [7; 32],
            groups: gates,
            meta: tokio::sync::watch::channel(Arc::new(founding_meta())).1,
            host: world.clone(),
            snapshots: Snapshots::Copied,
            mutant: world.mutant,
        });
        Machine { agent, world: world.clone(), groups }
    }

    pub fn disk(&self) -> Disk {
        self.groups.iter().map(|group| group.log.lock().unwrap().clone()).collect()
    }

    pub fn state(&self) -> State {
        state_of(self.groups[1..].iter().map(|group| &group.store))
    }

    /// Writes a new key to one of the data groups.
    pub fn write(&self) {
        let number = self.world.random();
        let put = Op::Put { key: format!("\x01{number:x}").into(), value: Bytes::from_static(b"value") };
        self.groups[1 + (number % (GROUPS - 1)) as usize].write(number, vec![put]);
    }

    pub async fn history(&self) -> String {
        self.agent.history(Instant::now() + Duration::from_secs(1)).await.unwrap().unwrap().id
    }

    pub fn backup_name(&self) -> String {
        manifest::new_name(self.world.now_ns(), self.world.random() as u32)
    }

    pub async fn back_up(&self, store: &dyn Store, name: String) -> Result<manifest::Manifest, Error> {
        Ok(create::create(&self.agent, store, &Options { name, ..Options::default() }, &|_, _| ()).await?.manifest)
    }

    /// Prunes like the schedule, with `backup.keep` at 1.
    pub async fn prune(&self, store: &dyn Store, started_ns: Option<i64>) -> Result<Pruned, Error> {
        prune::prune_own(&self.agent, store, &keep_one(self.world.now_ns()), started_ns).await
    }
}

pub fn keep_one(now_ns: i64) -> prune::Options {
    // The files of a store in memory are dated at 0.
    prune::Options { keep: std::num::NonZeroUsize::MIN, cluster: None, incomplete: false, now_ns, lead_ns: now_ns }
}

pub async fn restore(store: &dyn Store, route: &Route) -> Result<State, Error> {
    let backup = Unlocked::new(route.manifest.clone(), std::slice::from_ref(&SECRET))?;
    let mut replicas = empty_replicas();
    for replica in &replicas {
        let prefix = keys::rows_prefix(replica.store.replica(), replica.store.state().generation);
        let chunks: Vec<_> = backup.rows(store, replica.group.0).try_collect().await?;
        let rows = chunks.into_iter().flat_map(|(rows, _)| rows);
        let ops = rows.map(|(key, value)| Op::Put { key: keys::row(&prefix, &key), value }).collect();
        replica.store.engine().write(Batch { ops }).unwrap();
    }
    route.replay(store, &backup, &mut replicas, &|_, _| ()).await?;
    Ok(state_of(replicas[1..].iter().map(|replica| &replica.store)))
}

/// Restores the newest point, like `commons restore --cluster`.
pub async fn restore_newest(store: &dyn Store, world: &World, cluster: &str) -> Result<State, Error> {
    let wanted = Wanted { cluster: cluster.into(), ..Wanted::default() };
    restore(store, &choose(store, &wanted, world.now_ns()).await?).await
}
