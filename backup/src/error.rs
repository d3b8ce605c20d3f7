//! The errors of working with a store of backups.

/// Why a backup could not be made, read or removed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The cluster did not deliver its data.
    #[error("{0}")]
    Cluster(#[from] wire::Error),
    /// The directory or bucket cannot be used.
    #[error("{0}")]
    Store(String),
    #[error("{0} holds no complete backup")]
    Empty(String),
    #[error("{store} holds no backup named {name}; `commons backup list` shows the names")]
    Unknown { store: String, name: String },
    #[error("{store} holds no complete backup of the cluster {cluster}; `commons backup list` shows the clusters")]
    UnknownCluster { store: String, cluster: String },
    #[error("{store} holds backups of several clusters. Name a backup, or choose a cluster with --cluster: {clusters}")]
    SeveralClusters { store: String, clusters: String },
    #[error(
        "backup {0} is dated in the future, so it may not be the newest. Check this machine's clock, or name the backup \
         to restore; `commons backup list` shows the names"
    )]
    Future(String),
    #[error("backup {0} is incomplete: it was interrupted, or is still being written")]
    Incomplete(String),
    #[error("backup {name} is damaged: {why}")]
    Damaged { name: String, why: String },
    #[error("there is no restore point for {at}: {why}")]
    NoPoint { at: wire::Rfc3339, why: String },
    #[error("the log archive is damaged: {0}. Choose an earlier point with --at, or name a backup")]
    DamagedLog(String),
    #[error("backup {0} was written by a newer release of Commons; use that release or a later one")]
    Newer(String),
    #[error("backup {name} needs the cluster secret {needed}, but the secret file holds {given}")]
    OtherSecret { name: String, needed: String, given: String },
    #[error("backup {0} was abandoned, because `commons backup prune` treated it as interrupted")]
    Abandoned(String),
    #[error("cannot remove the backups of {cluster}: {why}")]
    NotRemoved { cluster: String, why: String },
}

impl Error {
    pub(crate) fn damaged(name: &str, why: impl Into<String>) -> Error {
        Error::Damaged { name: name.into(), why: why.into() }
    }
}
