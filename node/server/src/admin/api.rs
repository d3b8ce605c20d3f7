//! What the world sees of the operator's endpoints.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

actors::own_endpoints! {
    "Nodes": NodesRequest => NodesResponse;
    "Groups": GroupsRequest => GroupsResponse;
    "Plan": PlanRequest => PlanResponse;
    "Moves": MovesRequest => MovesResponse;
    "Drain": DrainRequest => DutyResponse;
    "Undrain": UndrainRequest => DutyResponse;
    "Remove": RemoveRequest => DutyResponse;
    "Doctor": DoctorRequest => DoctorResponse;
}

/// List the cluster's nodes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NodesRequest {}

/// The nodes, by number.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodesResponse {
    pub nodes: Vec<NodeInfo>,
}

/// A node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "NodeShown")]
pub struct NodeInfo {
    /// its number
    pub node: u64,
    /// working, draining, drained, leaving; dead when nothing was heard of it for a while
    pub state: String,
    /// why it leads nothing just now: slow, stopping, full, clock; empty when nothing keeps it
    pub yields: Vec<String>,
    /// groups it leads
    pub leads: u64,
    /// replicas it is to hold
    pub replicas: u64,
    /// replicas that still have to leave it
    pub leaving: u64,
    /// where it stands
    pub zone: String,
    /// its share of replicas against others'
    pub weight: u32,
    /// services whose code it runs; `all`, or by name; empty: it stores only
    pub services: Vec<String>,
    /// the program's version
    pub version: String,
    /// where nodes and Rust clients reach it
    pub listen: String,
    /// where its HTTP door is
    pub http: String,
    /// milliseconds since its last report; -1: none yet
    pub heard_ms: i64,
}

/// List the groups and their replicas.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GroupsRequest {}

/// The groups, by number; 0 is meta.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GroupsResponse {
    pub groups: Vec<GroupInfo>,
}

/// A group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "GroupShown")]
pub struct GroupInfo {
    /// its number
    pub group: u64,
    /// the node that leads it; 0: none is known
    pub leader: u64,
    /// the leader's term
    pub term: u64,
    /// the last index of its log
    pub last: u64,
    /// its replicas
    pub replicas: Vec<ReplicaInfo>,
}

/// A replica.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ReplicaShown")]
pub struct ReplicaInfo {
    /// its number, used once
    pub replica: u64,
    /// the node it is on
    pub node: u64,
    /// coming, learner, voter, leaving
    pub role: String,
    /// entries it lacks, as its leader knows; -1: nobody knows
    pub lag: i64,
}

/// Show what placement would change now, or if nodes came and went.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PlanRequest {
    /// as if these nodes were drained or removed
    pub without: Vec<u64>,
    /// as if so many nodes more were there
    #[schemars(range(min = 0, max = 64))]
    pub add: u32,
}

/// The replicas that would come and go.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PlanResponse {
    pub moves: Vec<PlannedMove>,
}

/// One group's change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedMove {
    /// the group
    pub group: u64,
    /// nodes that would lose their replica
    pub from: Vec<u64>,
    /// nodes that would get one
    pub to: Vec<u64>,
}

/// List the replicas that are on their way.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct MovesRequest {}

/// The replicas on their way; empty: everything is where it should be.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MovesResponse {
    pub moves: Vec<MoveInfo>,
}

/// A replica that comes or goes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MoveShown")]
pub struct MoveInfo {
    /// the group
    pub group: u64,
    /// the replica
    pub replica: u64,
    /// the node it comes to or leaves
    pub node: u64,
    /// placed, snapshot, catching up, joining the voters, leaving, going
    pub step: String,
    /// how far the step is, of a hundred; -1: it has no measure
    pub percent: i64,
    /// what it waits for, when something is in the way
    pub waits_for: String,
}

/// Let a node hold nothing: what it has moves to others, and then it can be stopped.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DrainRequest {
    /// the node's number
    pub node: u64,
    /// though fewer nodes are left than a group has replicas
    pub force: bool,
}

/// Let a drained node work again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UndrainRequest {
    /// the node's number
    pub node: u64,
}

/// Let a node leave for good, dead or alive: what it has moves to others, and it is never let in again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RemoveRequest {
    /// the node's number
    pub node: u64,
    /// though fewer nodes are left than a group has replicas
    pub force: bool,
}

/// How the node stands.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DutyResponse {
    /// the node
    pub node: u64,
    /// working, draining, drained, leaving, removed
    pub state: String,
    /// replicas that are still on it
    pub replicas: u64,
}

/// Look for what is wrong with the cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DoctorRequest {}

/// What is wrong, the worst first; empty: nothing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DoctorResponse {
    pub findings: Vec<Finding>,
}

/// One thing that is wrong.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    /// error: calls fail, or one more failure makes them fail; warning: worth a look
    pub severity: String,
    /// what is wrong
    pub what: String,
    /// what mends it
    pub mend: String,
}
