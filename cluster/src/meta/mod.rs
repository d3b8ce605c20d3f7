//! *Meta* is the cluster's metadata: the node registry, the topology and the cluster's keys. It is stored as ordinary
//! rows in a Raft group of its own, the meta group.

pub mod absence;
mod backups;
pub mod controller;
pub mod desired_state;
pub mod differences;
pub mod eviction;
mod key;
pub mod layouts;
mod lease;
mod migration;
pub mod planning;
pub mod reconciler;
pub mod recover;
mod released_text;
pub mod replication;
mod report;
pub mod request;
pub mod retirement;
mod rows;
#[cfg(test)]
pub(crate) mod tests;
mod update;

pub use backups::{BackupHealth, Backups, LastBackup, Origin, ScheduledBackup};
pub use key::{DataKey, rewrap};
pub use lease::{LEASE, lease};
pub use migration::MigrationProgress;
pub use update::{bootstrap, update};

use crate::group::{Group, Settled};
use crate::topology::Topology;
use crate::trust::rotation::Rotation;
use absence::Absence;
use eviction::{Rebuild, Voters};
use futures::channel::oneshot;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use storage::replica::ReplicaStore;
use storage::state::{Op, View};
use wire::codec;
use wire::ids::{GroupId, Incarnation, NodeId};
use wire::{Format, Formats};

/// The writer name that meta's log entries carry, and the tag that starts the keys of its rows.
const WRITER: &str = "meta";
const ROW: u8 = 1;

/// A node as the registry knows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeRow {
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// Where other nodes and Rust clients reach it.
    pub listen: String,
    /// The address of its HTTP listener.
    pub http: String,
    pub version: String,
    /// Its zone, or an empty string. The replicas of a group are placed in different zones.
    pub zone: String,
    /// Its relative share of the replicas, at least 1.
    pub weight: u32,
    /// The services whose code it runs.
    pub services: Services,
    /// The formats that its binary supports.
    pub formats: Formats,
}

/// The services whose handlers and jobs a node runs. Every node stores the rows of all services.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Services {
    #[default]
    All,
    /// With an empty set, the node only stores rows.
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

/// An operator's intent for a node, which persists across its restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DesiredState {
    /// Move all replicas off the node, but keep it in the cluster.
    Drain,
    /// Move all replicas off the node, then remove it from the cluster.
    Leave,
}

/// One version of the cluster's metadata.
#[derive(Clone, PartialEq, Eq)]
pub struct Meta {
    pub topology: Topology,
    pub nodes: Vec<NodeRow>,
    pub data_key: DataKey,
    /// The last backup, and whether the cluster is paused after a restore.
    pub backups: Backups,
    /// What is wrong with the backups, and where the cluster came from.
    pub backup_health: BackupHealth,
    /// The format that all nodes support and write.
    pub active: Format,
    /// The format in which the cluster was founded. Formats before 5 did not record it, so an older cluster has
    /// `None`, unless it skipped format 5. It then has the format from which it was upgraded.
    pub founded: Option<Format>,
    /// The current or most recent rotation of the cluster secret.
    pub rotation: Option<Rotation>,
    /// The nodes that are being drained or removed.
    pub duties: BTreeMap<NodeId, DesiredState>,
    /// The nodes that were removed. They can never rejoin.
    pub removed: BTreeSet<NodeId>,
    /// The nodes that have stopped reporting.
    pub absent: BTreeMap<NodeId, Absence>,
    /// The latest rebuild of each group that has ever lost its quorum.
    pub rebuilds: BTreeMap<GroupId, Rebuild>,
    /// The replicas that count towards node leases, once they are recorded (P29).
    pub voters: Option<Voters>,
    /// The replicas whose rows differed in the latest comparison of their group.
    pub differences: differences::Differences,
    /// The nodes that read the cluster secret from a secret source (P19).
    pub secret_sources: BTreeSet<NodeId>,
    /// The migration of the stored data to the active format, until it has ended.
    pub migration: Option<MigrationProgress>,
    /// The layouts of a cluster that can grow. Any other cluster serves from all its groups.
    pub layouts: Option<layouts::Layouts>,
}

impl std::fmt::Debug for Meta {
    /// Never shows the key.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Meta { topology, nodes, active, duties, removed, absent, rebuilds, voters, .. } = self;
        let mut shown = f.debug_struct("Meta");
        shown
            .field("topology", topology)
            .field("nodes", nodes)
            .field("active", active)
            .field("duties", duties)
            .field("removed", removed)
            .field("absent", absent)
            .field("rebuilds", rebuilds)
            .field("voters", voters);
        shown.finish_non_exhaustive()
    }
}

impl Meta {
    /// Returns the metadata of a new cluster with one node.
    pub fn founding(me: NodeRow, topology: Topology, data_key: DataKey) -> Meta {
        let active = me.formats.newest;
        let (duties, removed) = (BTreeMap::new(), BTreeSet::new());
        let (absent, rebuilds) = (BTreeMap::new(), BTreeMap::new());
        Meta {
            topology,
            nodes: vec![me],
            data_key,
            backups: Backups::default(),
            backup_health: BackupHealth::default(),
            active,
            founded: (active >= Format::V5).then_some(active),
            rotation: None,
            duties,
            removed,
            absent,
            rebuilds,
            voters: None,
            differences: BTreeMap::new(),
            secret_sources: BTreeSet::new(),
            migration: None,
            layouts: None,
        }
    }

    /// Returns the version, which every change increments.
    pub fn version(&self) -> u64 {
        self.topology.version
    }

    /// Whether the cluster keeps the defaults that release 0.1.2 changed. A cluster that has written format 5 may rely
    /// on the changed ones, such as the log archive, so this holds only for one that has not.
    pub fn keeps_format_4_defaults(&self) -> bool {
        self.founded.unwrap_or(self.active) < Format::V5
    }

    /// What the registry knows of a node.
    pub fn node(&self, node: NodeId) -> Option<&NodeRow> {
        self.nodes.iter().find(|row| row.node == node)
    }

    /// Whether placement may put replicas on the node.
    pub fn takes_replicas(&self, node: NodeId) -> bool {
        !self.duties.contains_key(&node) && self.absent.get(&node) != Some(&Absence::Replaced)
    }

    /// Whether each group is meant to have several replicas. [`replication::has_copies`] says whether they exist yet.
    pub fn is_replicated(&self) -> bool {
        self.nodes.len() > 1 && self.topology.replication > 1
    }

    /// Returns the earlier node at the same address that `node` is still replacing.
    pub fn predecessor(&self, node: NodeId) -> Option<NodeId> {
        let listen = &self.node(node)?.listen;
        let is_leaving = |row: &&NodeRow| self.duties.get(&row.node) == Some(&DesiredState::Leave);
        self.nodes.iter().filter(is_leaving).find(|row| row.node < node && row.listen == *listen).map(|row| row.node)
    }
}

/// Why meta could not be read or written.
#[derive(Debug, thiserror::Error)]
pub enum MetaError {
    #[error("this node does not lead the meta group, or cannot reach its leader")]
    NotLeading,
    #[error("could not write the cluster metadata: {0:?}")]
    Settled(Settled),
    #[error("could not read the cluster metadata: {0}")]
    Rows(#[from] storage::replica::Error),
    /// The change is not allowed, and nothing was written.
    #[error("{0}")]
    Refused(String),
    #[error("could not decode a row of the cluster metadata: {0}")]
    Codec(#[from] codec::CodecError),
    #[error("the cluster metadata has no {0}")]
    Missing(&'static str),
    #[error("the metadata row `{row}` has version {version}, which this program cannot read: use a newer release")]
    Newer { row: String, version: u8 },
}

/// Returns once everything committed before the call is applied on this node. If the group has no leader, it waits a
/// limited time for one.
pub async fn caught_up(group: &dyn Group) -> Result<(), MetaError> {
    let (done, read) = oneshot::channel();
    group.read(Box::new(move |answer| send_reply(done, answer)));
    match read.await {
        Ok(Ok(())) => Ok(()),
        _ => Err(MetaError::NotLeading),
    }
}

/// Whether this node accepts reports, which it does as soon as it is elected meta leader.
///
/// The node must not wait until it is ready to serve. If two of three nodes run out of disk space at once, each drops
/// entries until it learns that the other is full too. They learn that from the response to a report. Until they accept
/// entries again, a new leader cannot commit the entry that it needs in order to serve.
pub fn accepts_reports(group: &dyn Group, store: &ReplicaStore) -> bool {
    group.leading().is_some() || group.leader() == Some(store.replica())
}

/// Reads meta from a local replica.
pub fn read(store: &ReplicaStore) -> Result<Meta, MetaError> {
    let (from, to) = ([ROW], [ROW + 1]);
    let found = store.view(|rows| Ok(rows.scan(&from..&to, storage::state::Order::Ascending, usize::MAX)?))?;
    Meta::of_rows(&found.into_iter().map(|(key, row)| (key[1..].to_vec(), row.to_vec())).collect())
}

/// Returns the key of the row with this name.
fn key(name: &[u8]) -> Vec<u8> {
    [&[ROW], name].concat()
}

fn put(name: &[u8], row: Vec<u8>) -> Op {
    Op::Put { key: key(name).into(), value: row.into() }
}

/// Sends a reply. The receiver may be gone if the node is shutting down.
fn send_reply<T>(to: oneshot::Sender<T>, what: T) {
    let _ = to.send(what);
}
