//! The identifiers of clusters, nodes, groups and replicas, and the positions in a Raft log.

use serde::{Deserialize, Serialize};
use std::fmt;

macro_rules! id {
    ($(#[$doc:meta])* $name:ident, $prefix:literal) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(pub u64);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!($prefix, "{}"), self.0)
            }
        }
    };
}

id!(
    /// Identifies a node. It is stored in the data directory and stays the same across restarts.
    NodeId, "n"
);
id!(
    /// Identifies a Raft group, which owns a range of slots. Group 0 is the meta group.
    GroupId, "g"
);
id!(
    /// Identifies one replica of one group. The meta group assigns it and never reuses it (Raft §4). It is not a node
    /// id.
    ReplicaId, "r"
);
id!(
    /// Counts the runs of a node's process. It rises by one at every start.
    Incarnation, "i"
);
id!(
    /// A Raft term.
    Term, "t"
);
id!(
    /// The position of an entry in a group's log.
    Index, "@"
);

impl GroupId {
    /// The group that stores the node registry, the topology and the settings.
    pub const META: GroupId = GroupId(0);
}

/// Identifies the cluster that a data directory, frame or datagram belongs to. It is chosen at random, once.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ClusterId(pub [u8; 16]);

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClusterId({self})")
    }
}
