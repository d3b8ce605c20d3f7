//! The messages that the listed nodes exchange before their cluster exists.

use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A request for another node's formation state. It is sent repeatedly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ask {
    pub list: BTreeSet<String>,
    /// The sender's own address, as it appears in the `--join` list.
    pub from: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// The node belongs to a cluster, so no other cluster may be created.
    Member,
    /// The node belongs to no cluster, and is waiting to form one with the same `--join` list.
    Forming {
        /// The node's own address in the list.
        at: String,
        /// A random id that identifies the answering process.
        life: u64,
        /// The id of the process that the node found at the first address of the list, when it last asked there.
        first: Option<u64>,
    },
    /// The node belongs to no cluster and was started without `--expect`. It joins any cluster that admits it.
    Joining,
    /// The node is being admitted to a cluster.
    Entering,
    /// The node was started with a different `--join` list.
    Refused(String),
}
