//! The operator's endpoints for comparing, replacing and adding replicas.

use wire::api_types;

actors::system_endpoints! {
    "CompareReplicas": CompareReplicasRequest => ReplicaComparison;
    "ReplaceReplicas": ReplaceReplicasRequest => ReplaceReplicasResponse;
    "RaiseReplication": RaiseReplicationRequest => RaiseReplicationResponse;
}

api_types! {
    /// Compares the rows of a group's replicas at one log index. `Doctor` reports any difference from then on.
    pub struct CompareReplicasRequest {
        /// The group's id. Group 0 holds the cluster's metadata.
        pub group: u64,
        /// The id of a running comparison, to go on waiting for it. If it is empty, a new comparison begins.
        pub id: String,
    }

    /// The state of a comparison.
    pub struct ReplicaComparison {
        /// The group's id.
        pub group: u64,
        /// The comparison's id. While it is running, call again with this id within 30 seconds.
        pub id: String,
        /// One of `running`, `equal` and `different`, or `failed` if not all replicas could be read.
        pub state: String,
        /// The log index at which the replicas were compared.
        pub index: u64,
        /// The nodes whose replicas differ from the majority, or all of the group's nodes if no majority agrees.
        pub nodes: Vec<u64>,
        /// Why the comparison failed, or what differs and how to repair it.
        pub detail: String,
    }

    /// Deletes replicas that were found to differ, and copies new ones from the rest of their group.
    pub struct ReplaceReplicasRequest {
        /// The group's id.
        pub group: u64,
        /// The nodes whose replicas are replaced.
        pub nodes: Vec<u64>,
    }

    /// The replacement has begun. `Moves` shows its progress.
    pub struct ReplaceReplicasResponse {}

    /// Raises the number of replicas of every group, including the one that holds the cluster's metadata. It cannot be
    /// lowered again.
    pub struct RaiseReplicationRequest {
        /// The new number of replicas, at most 7. The cluster must have that many running nodes that are not drained.
        pub factor: u32,
    }

    /// The factor is stored. `Moves` shows the replicas that are still being copied.
    pub struct RaiseReplicationResponse {}
}
