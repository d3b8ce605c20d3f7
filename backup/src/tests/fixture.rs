//! A cluster of one node without consensus, whose groups apply a proposal at once.

use crate::Error;
use crate::create::{self, Options};
use crate::cut::{Agent, Gate, Host, Parts, Snapshots};
use crate::manifest::Manifest;
use crate::read::{self, Unlocked};
use crate::store::Store;
use bytes::Bytes;
use cluster::entry::{Entry, Fence};
use cluster::group::{Done, Group, ReadDone, Settled};
use cluster::meta::{DataKey, Meta, NodeRow, Services};
use cluster::runtime::ReplicaCell;
use cluster::topology::Topology;
use cluster::trust::Secret;
use futures::TryStreamExt;
use futures::future::BoxFuture;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use storage::replica::{Applied, ReplicaState, ReplicaStore, Round};
use storage::state::{Memory, Op};
use wire::ids::{ClusterId, GroupId, Incarnation, Index, NodeId, ReplicaId, Term};
use wire::{Format, Formats};

pub static SECRET: LazyLock<Secret> = LazyLock::new(Secret::random);
pub const TOKEN: &str = "cmn_0123456789abcdef";

pub type Rows = BTreeMap<Bytes, Bytes>;

pub struct InstantGroup {
    id: GroupId,
    pub store: ReplicaStore,
    /// When this is set, every read finds one more applied entry, as if another leader kept writing.
    pub moves: AtomicBool,
}

impl InstantGroup {
    fn apply(&self, ops: Vec<Op>) {
        let (mut round, index) = (Round::new(), Index(self.store.state().applied.0 + 1));
        round.apply(&self.store, Applied { index, term: Term(1), conf_state: None }, ops);
        round.write().unwrap();
    }
}

impl Group for InstantGroup {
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
        self.apply(entry.ops);
        done(Settled::Applied);
    }

    fn read(&self, done: ReadDone) {
        if self.moves.load(Ordering::Relaxed) {
            self.apply(vec![]);
        }
        done(Ok(()));
    }
}

/// A [`Host`] without peers, whose clock and random numbers come from a counter.
struct Alone(AtomicU64);

impl Host for Alone {
    fn call(&self, to: NodeId, _: Bytes, _: std::time::Instant) -> BoxFuture<'static, Result<Bytes, wire::Error>> {
        panic!("there is no {to}")
    }

    fn now_ns(&self) -> i64 {
        self.random() as i64
    }

    fn random(&self) -> u64 {
        self.0.fetch_add(1, Ordering::Relaxed)
    }

    fn secrets(&self) -> Vec<Secret> {
        vec![SECRET.clone()]
    }
}

pub fn founding_meta() -> Meta {
    let me = NodeId(1);
    let row = NodeRow {
        node: me,
        incarnation: Incarnation(1),
        listen: String::new(),
        http: String::new(),
        version: String::new(),
        zone: String::new(),
        weight: 1,
        services: Services::All,
        formats: Formats::KNOWN,
    };
    Meta::founding(row, Topology::founded(me, 2), DataKey::Plain([7; 32]))
}

pub struct Node {
    pub agent: Agent,
    /// The meta group, and two others.
    pub groups: Vec<(Arc<InstantGroup>, Arc<Gate>)>,
}

impl Node {
    pub fn new(snapshots: Snapshots) -> Node {
        Node::in_format(snapshots, Formats::KNOWN.newest)
    }

    pub fn in_format(snapshots: Snapshots, active: Format) -> Node {
        let (me, meta) = (NodeId(1), Meta { active, ..founding_meta() });
        let group = |id| {
            let store = ReplicaStore::bootstrap(Arc::new(Memory::new()), ReplicaId(id + 1), ReplicaState::default());
            let group = Arc::new(InstantGroup { id: GroupId(id), store: store.unwrap(), moves: false.into() });
            (group.clone(), Gate::new(group))
        };
        let groups: Vec<_> = (0..3).map(group).collect();
        groups[0].0.apply(cluster::meta::recover::rows(&meta).unwrap());
        let cells = groups.iter().map(|(group, gate)| (group.id, (gate.clone(), ReplicaCell::of(group.store.clone()))));
        let agent = Agent::new(Parts {
            me,
            cluster: ClusterId([1; 16]),
            token: TOKEN.into(),
            data_key: [7; 32],
            groups: cells.collect(),
            meta: tokio::sync::watch::channel(Arc::new(meta)).1,
            host: Arc::new(Alone(AtomicU64::new(1))),
            snapshots,
            mutant: None,
        });
        Node { agent, groups }
    }

    /// Proposes one row through the group's gate.
    pub fn put(&self, group: usize, key: &str, value: impl Into<Bytes>) {
        let ops = vec![Op::Put { key: [b"\x01", key.as_bytes()].concat().into(), value: value.into() }];
        let entry = Entry { fence: Fence { writer: "test".into(), epoch: 1, n: 1 }, now_ns: 0, ops };
        self.groups[group].1.propose(Term(1), entry, Box::new(drop));
    }

    /// Adds rows of 1 KiB that do not compress.
    pub fn fill(&self, group: usize, rows: u64) {
        for row in 0..rows {
            let word = |word: u64| xxhash_rust::xxh3::xxh3_128(&(row << 8 | word).to_le_bytes()).to_le_bytes();
            self.put(group, &format!("row {row:06}"), (0..64).flat_map(word).collect::<Vec<u8>>());
        }
    }

    /// The rows of the groups other than meta.
    pub fn rows(&self) -> Vec<Rows> {
        let all = |store: &ReplicaStore| {
            use storage::state::{Order, View};
            store.view(|rows| Ok(rows.scan(&b""[..]..&b"\xff"[..], Order::Ascending, usize::MAX)?)).unwrap()
        };
        self.groups[1..].iter().map(|(group, _)| all(&group.store).into_iter().collect()).collect()
    }

    pub async fn back_up(&self, store: &dyn Store, name: &str) -> Result<Manifest, Error> {
        let options = Options { name: name.into(), ..Options::default() };
        Ok(create::create(&self.agent, store, &options, &|_, _| ()).await?.manifest)
    }
}

/// Verifies and decrypts a backup, and returns the rows of the groups other than meta.
pub async fn restored(store: &dyn Store, name: &str) -> Result<Vec<Rows>, Error> {
    let backup = Unlocked::new(read::manifest(store, name).await?, &[Secret::random(), SECRET.clone()])?;
    read::verify(store, &backup.manifest, &mut Default::default(), &|_, _| ()).await?;
    let mut groups = Vec::new();
    for group in 1..3 {
        let chunks: Vec<_> = backup.rows(store, group).try_collect().await?;
        groups.push(chunks.into_iter().flat_map(|(rows, _)| rows).collect());
    }
    Ok(groups)
}
