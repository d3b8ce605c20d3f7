//! *Meta* is the cluster's metadata: the node registry, the topology and the cluster's keys. It is stored as ordinary
//! rows in a Raft group of its own, the meta group.

pub mod controller;
pub mod desired_state;
mod key;
mod lease;
pub mod reconciler;
pub mod recover;
pub mod request;
mod rows;
#[cfg(test)]
pub(crate) mod tests;
mod update;

pub use key::{DataKey, rewrap};
pub use lease::{LEASE, lease};
pub use update::{bootstrap, update};

use crate::group::{Group, Settled};
use crate::topology::Topology;
use crate::trust::rotation::Rotation;
use futures::channel::oneshot;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use storage::replica::ReplicaStore;
use storage::state::{Op, View};
use wire::codec;
use wire::ids::{Incarnation, NodeId};
use wire::{Format, Formats};

/// Name of the writer in meta's log, and tag of its rows.
const WRITER: &str = "meta";
const ROW: u8 = 1;

/// A node as the registry knows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeRow {
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// Where other nodes and Rust clients reach it.
    pub listen: String,
    /// Where its HTTP door is.
    pub http: String,
    pub version: String,
    /// Where it stands, for placement: replicas of a group go to different zones. Empty = not said.
    pub zone: String,
    /// Its share of all replicas against others' shares, at least 1.
    pub weight: u32,
    /// What it runs beside keeping rows.
    pub services: Services,
    /// What its program knows.
    pub formats: Formats,
}

/// Services whose handlers and jobs a node runs. Rows it keeps of all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Services {
    #[default]
    All,
    /// None: the node only stores.
    Only(BTreeSet<String>),
}

impl Services {
    pub fn runs(&self, service: &str) -> bool {
        match self {
            Services::All => true,
            Services::Only(those) => those.contains(service),
        }
    }
}

/// What its operator wants of a node, over its restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DesiredState {
    /// It is to hold nothing, and stays a node.
    Drain,
    /// It is to hold nothing, and then to be a node no more.
    Leave,
}

/// All of it at one moment.
#[derive(Clone, PartialEq, Eq)]
pub struct Meta {
    pub topology: Topology,
    pub nodes: Vec<NodeRow>,
    pub data_key: DataKey,
    /// What all nodes know, and write.
    pub active: Format,
    /// The change of the cluster's secret that is under way, or was the last.
    pub rotation: Option<Rotation>,
    /// What is wanted of nodes that are not to work like others.
    pub duties: BTreeMap<NodeId, DesiredState>,
    /// Nodes that were removed: none comes back.
    pub removed: BTreeSet<NodeId>,
}

impl std::fmt::Debug for Meta {
    /// Never shows the key.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Meta { topology, nodes, active, duties, removed, .. } = self;
        let mut shown = f.debug_struct("Meta");
        shown
            .field("topology", topology)
            .field("nodes", nodes)
            .field("active", active)
            .field("duties", duties)
            .field("removed", removed);
        shown.finish_non_exhaustive()
    }
}

impl Meta {
    /// A cluster of one: its first node, a topology, a key.
    pub fn founding(me: NodeRow, topology: Topology, data_key: DataKey) -> Meta {
        let active = me.formats.newest;
        let (duties, removed) = (BTreeMap::new(), BTreeSet::new());
        Meta { topology, nodes: vec![me], data_key, active, rotation: None, duties, removed }
    }

    /// One higher with every change of any of it.
    pub fn version(&self) -> u64 {
        self.topology.version
    }

    /// What the registry knows of a node.
    pub fn node(&self, node: NodeId) -> Option<&NodeRow> {
        self.nodes.iter().find(|row| row.node == node)
    }
}

/// Why meta could not be read or written.
#[derive(Debug, thiserror::Error)]
pub enum MetaError {
    #[error("the meta group has no leader here")]
    NotLeading,
    #[error("writing the registry came to nothing: {0:?}")]
    Settled(Settled),
    #[error("reading the registry: {0}")]
    Rows(#[from] storage::replica::Error),
    /// The change may not be made; nothing was written.
    #[error("{0}")]
    Refused(String),
    #[error("a registry row does not decode: {0}")]
    Codec(#[from] codec::CodecError),
    #[error("the registry lacks its {0}")]
    Missing(&'static str),
    #[error("the registry's `{row}` is of version {version}, which this program does not know: start a newer one")]
    Newer { row: String, version: u8 },
}

/// Returns once everything committed before the call is applied here; waits for a leader for a while.
pub async fn caught_up(group: &dyn Group) -> Result<(), MetaError> {
    let (done, read) = oneshot::channel();
    group.read(Box::new(move |answer| send_reply(done, answer)));
    match read.await {
        Ok(Ok(())) => Ok(()),
        _ => Err(MetaError::NotLeading),
    }
}

/// Whether nodes may report here: where meta is led, or is about to be.
///
/// Not only once the leader serves. Two of three whose disks fill up at once take no entries until they hear of each other;
/// they hear it from here, and without them no new leader commits what it needs to serve.
pub fn accepts_reports(group: &dyn Group, store: &ReplicaStore) -> bool {
    group.leading().is_some() || group.leader() == Some(store.replica())
}

/// What this replica of meta has.
pub fn read(store: &ReplicaStore) -> Result<Meta, MetaError> {
    let (from, to) = ([ROW], [ROW + 1]);
    let found = store.view(|rows| Ok(rows.scan(&from..&to, storage::state::Order::Ascending, usize::MAX)?))?;
    Meta::of_rows(&found.into_iter().map(|(key, row)| (key[1..].to_vec(), row.to_vec())).collect())
}

/// Where the row of this name is.
fn key(name: &[u8]) -> Vec<u8> {
    [&[ROW], name].concat()
}

fn put(name: &[u8], row: Vec<u8>) -> Op {
    Op::Put { key: key(name).into(), value: row.into() }
}

/// Whoever waited may be gone: the node is being dropped.
fn send_reply<T>(to: oneshot::Sender<T>, what: T) {
    let _ = to.send(what);
}

pub use self::DesiredState as Duty; // TEMPORARY-ALIAS
pub use self::accepts_reports as hears;
pub use self::bootstrap as found; // TEMPORARY-ALIAS
pub use self::controller as steward; // TEMPORARY-ALIAS
pub use self::desired_state as duty; // TEMPORARY-ALIAS
pub use self::reconciler as warden; // TEMPORARY-ALIAS
pub use self::update as amend; // TEMPORARY-ALIAS // TEMPORARY-ALIAS
