//! The error type for starting a node. Repair and recovery use it too, because they open the same files.

use crate::assembly::AssemblyError;
use crate::bootstrap::cached_meta::CachedMetaError;
use crate::bootstrap::{formation, join, restored_copies};
use cluster::gossip;
use cluster::trust::file as secrets;
use std::net::SocketAddr;
use std::path::PathBuf;
use storage::data_dir::DataDirError;
use wire::ids::NodeId;

/// The reason why the node failed to start or to stop cleanly. Each message says what to do, except for damaged or lost
/// data, whose remedy depends on whether other nodes hold the same data.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("{0}")]
    Folder(#[from] DataDirError),
    #[error("{0}")]
    State(#[from] storage::state::rocks::OpenError),
    #[error("cannot open the log directory {}: {error}", folder.display())]
    LogFolder { folder: PathBuf, error: std::io::Error },
    #[error("{0}")]
    Assembly(#[from] AssemblyError),
    #[error("cannot listen on {0} ({1}). If the port is in use, choose other addresses with --http and --listen")]
    Listen(SocketAddr, std::io::Error),
    #[error("dev mode answers without a token, so it listens on loopback only, and {0} is not a loopback address")]
    NotLoopback(SocketAddr),
    #[error("--listen {0} is a wildcard address: use --advertise HOST:PORT to tell other nodes how to reach this node")]
    Unreachable(SocketAddr),
    #[error("{} is not a node's data directory yet, so there is nothing to repair", .0.display())]
    NoNode(PathBuf),
    #[error("{0}")]
    Secret(#[from] secrets::FileError),
    #[error("{0}")]
    Trust(#[from] cluster::trust::TrustError),
    #[error("{0}")]
    Kept(#[from] CachedMetaError),
    #[error("{} is missing: this file records which cluster the node belongs to", .0.display())]
    KeptLost(PathBuf),
    #[error("{0}")]
    Joining(#[from] join::Refused),
    #[error("--join: {0}")]
    OtherCopy(#[from] restored_copies::OtherCopy),
    #[error("{0}")]
    List(#[from] formation::ListError),
    #[error(
        "{node} is already running at {elsewhere}, so this data directory is a copy of that node's. Delete the copy, \
         and join with an empty directory as a new node"
    )]
    Twin { node: NodeId, elsewhere: String },
    #[error(
        "the node at {0} still runs an earlier release, and this upgrade does not roll. Stop all nodes, and only then \
         start each with the new release. Nothing was changed, so the earlier release can still use this directory"
    )]
    OldPeer(String),
    #[error("{0}")]
    Tls(String),
    #[error("gossip: {0}")]
    Gossip(#[from] gossip::GossipError),
    #[error("{0}: {1}")]
    File(&'static str, std::io::Error),
}

impl StartError {
    /// Returns whether this node's stored data is damaged or missing.
    pub(crate) fn is_damage(&self) -> bool {
        use storage::state::rocks::OpenError;
        match self {
            StartError::State(OpenError::Lost { .. }) => true,
            StartError::State(OpenError::Engine(error)) => error.is_damage(),
            StartError::Assembly(error) => error.is_damage(),
            _ => false,
        }
    }
}
