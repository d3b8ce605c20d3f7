//! The operator's endpoints for nodes, groups and replica moves, with their request and response types.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

actors::system_endpoints! {
    "Nodes": NodesRequest => NodesResponse;
    "Groups": GroupsRequest => GroupsResponse;
    "Plan": PlanRequest => PlanResponse;
    "Moves": MovesRequest => MovesResponse;
    "Drain": DrainRequest => DutyResponse;
    "Undrain": UndrainRequest => DutyResponse;
    "Remove": RemoveRequest => DutyResponse;
    "Doctor": DoctorRequest => DoctorResponse;
    "ConfirmClock": ConfirmClockRequest => ConfirmClockResponse;
}

wire::api_types! {
    /// Moves the cluster's time forward to the system clock of a majority of the nodes. Whatever is due by then expires,
    /// and this cannot be undone. It does nothing if the cluster's time is not behind.
    pub struct ConfirmClockRequest {}

    /// The cluster's time is no longer behind the system clock.
    pub struct ConfirmClockResponse {
        /// The cluster's time.
        pub time: wire::Rfc3339,
    }
}

/// Lists the nodes of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NodesRequest {}

/// The nodes, ordered by id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodesResponse {
    pub nodes: Vec<NodeInfo>,
}

/// A node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "NodeShown")]
pub struct NodeInfo {
    /// The node's id.
    pub node: u64,
    /// One of `working`, `draining`, `drained` and `leaving`. A node that takes no part is `unreachable` if another node
    /// still hears it, and otherwise `dead`.
    pub state: String,
    /// Why the node is excluded from leading groups: `slow`, `stopping`, `full`, `clock` or `network`. Empty if it is
    /// not.
    pub yields: Vec<String>,
    /// How many groups the node leads. Idle groups do not count.
    pub leads: u64,
    /// How many replicas are assigned to the node. Those of idle groups do not count.
    pub replicas: u64,
    /// How many replicas still have to move off the node, including those of idle groups.
    pub leaving: u64,
    /// The node's zone.
    pub zone: String,
    /// The node's share of replicas, relative to the weights of the other nodes.
    pub weight: u32,
    /// The services whose code the node runs, by name or as `all`. Empty if it only stores data.
    pub services: Vec<String>,
    /// The version of the node's binary.
    pub version: String,
    /// The address for other nodes and Rust clients.
    pub listen: String,
    /// The address of the HTTP listener.
    pub http: String,
    /// The milliseconds since the node's last report, or -1 if there has been none.
    pub heard_ms: i64,
}

/// Lists the Raft groups and their replicas.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GroupsRequest {}

/// The groups, ordered by id. Group 0 holds the cluster's metadata.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GroupsResponse {
    pub groups: Vec<GroupInfo>,
    /// The number of groups after the next regrouping, or 0 if the cluster has none ahead of it.
    pub next: u32,
}

/// A Raft group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "GroupShown")]
pub struct GroupInfo {
    /// The group's id.
    pub group: u64,
    /// Whether the group has no data, because the cluster has not grown into it yet or has outgrown it.
    pub idle: bool,
    /// The node that leads the group, or 0 if no leader is known.
    pub leader: u64,
    /// The leader's term.
    pub term: u64,
    /// The last index of the group's log.
    pub last: u64,
    /// The group's replicas.
    pub replicas: Vec<ReplicaInfo>,
}

/// A replica.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ReplicaShown")]
pub struct ReplicaInfo {
    /// The replica's id, which is never reused.
    pub replica: u64,
    /// The node that holds the replica.
    pub node: u64,
    /// One of `coming`, `learner`, `voter` and `leaving`. In a group without a leader, `placed` or `down`.
    pub role: String,
    /// How many entries the replica is behind its leader, or -1 if that is unknown.
    pub lag: i64,
}

/// Shows which replicas would move now, or after adding or removing nodes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PlanRequest {
    /// Nodes to treat as drained or removed.
    pub without: Vec<u64>,
    /// How many additional nodes to assume.
    #[schemars(range(min = 0, max = 64))]
    pub add: u32,
}

/// The replicas that would be added and removed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PlanResponse {
    pub moves: Vec<PlannedMove>,
    /// The number of groups over which the cluster would then spread its data, or 0 if it would not regroup.
    pub regroups_to: u32,
}

/// The planned change of one group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedMove {
    /// The group's id.
    pub group: u64,
    /// The nodes that would lose their replica.
    pub from: Vec<u64>,
    /// The nodes that would get a replica.
    pub to: Vec<u64>,
}

/// Lists the replicas that are being added or removed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MovesRequest {}

/// The moves in progress. There are none when every replica is where it should be.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MovesResponse {
    pub moves: Vec<MoveInfo>,
}

/// A replica that is being added or removed, or a group whose rows are being spread over more groups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MoveShown")]
pub struct MoveInfo {
    /// The group's id.
    pub group: u64,
    /// The replica's id, or 0 in a regrouping.
    pub replica: u64,
    /// The node that gains or loses the replica, or that leads the group in a regrouping.
    pub node: u64,
    /// One of `placed`, `snapshot`, `catching up`, `joining the voters`, `leaving`, `going` and `regrouping`.
    pub step: String,
    /// The progress of the step in percent, or -1 if it cannot be measured.
    pub percent: i64,
    /// What the move waits for, if it is blocked.
    pub waits_for: String,
}

/// Moves all replicas off a node, so that it can be stopped.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DrainRequest {
    /// The node's id.
    pub node: u64,
    /// Whether to proceed even if fewer nodes remain than a group has replicas.
    pub force: bool,
}

/// Lets a drained node hold replicas again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UndrainRequest {
    /// The node's id.
    pub node: u64,
}

/// Permanently removes a running or dead node. Its replicas move to other nodes, and it can never rejoin.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RemoveRequest {
    /// The node's id.
    pub node: u64,
    /// Whether to proceed even if fewer nodes remain than a group has replicas.
    pub force: bool,
}

/// The node's state after the change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DutyResponse {
    /// The node's id.
    pub node: u64,
    /// One of `working`, `draining`, `drained`, `leaving` and `removed`.
    pub state: String,
    /// How many replicas are still on the node.
    pub replicas: u64,
}

/// Checks the cluster for problems.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DoctorRequest {}

/// The problems that were found, the most severe first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DoctorResponse {
    pub findings: Vec<Finding>,
}

/// One problem.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    /// `error` if calls fail or would fail after one more failure, and otherwise `warning`.
    pub severity: String,
    /// What is wrong.
    pub what: String,
    /// How to fix it.
    pub mend: String,
}
