//! Bootstrap: how a node becomes a member of a cluster, and finds that cluster again after a restart.
//!
//! A node with an empty data directory creates a cluster, joins one (`join`), or forms one together with the other nodes of
//! `--expect N` (`formation`). From then on its directory holds a copy of the cluster's metadata ([`cached_meta`]) and the
//! cluster's token ([`token`]). At every start the node announces the [`formats`] that it can read, checks that no other
//! process runs under its id (`duplicates`) and starts gossip (`discovery`). A node that cannot find its cluster asks its
//! `--join` addresses again (`rediscovery`), and one that is listed in `removed_nodes` does not start. A restored node
//! does not serve beside another copy of its data (`restored_copies`).

pub mod address;
pub mod cached_meta;
pub(crate) mod discovery;
pub(crate) mod duplicates;
pub(crate) mod formation;
pub mod formats;
pub(crate) mod join;
pub(crate) mod old_peers;
pub(crate) mod rediscovery;
pub(crate) mod refused_jump;
pub(crate) mod removed_nodes;
pub(crate) mod restored_copies;
pub mod secret_source;
pub mod token;
