//! What runs on a node, as its supervisors see it: an endpoint of the runtime itself. For operators: it shows every account's
//! entities.

use crate::system::SERVICE;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::Request;
use wire::endpoint::kind;

/// Show the actors of the node that is asked, what failed in them, and its busiest entities.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TreeRequest {}

/// A node's actors.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TreeResponse {
    /// the node's number
    pub node: u64,
    /// its services, each with a supervisor
    pub services: Vec<ServiceInfo>,
    /// the entities most asked for, the busiest first
    pub hottest: Vec<HotEntity>,
}

/// A service and its shards: one for each group that the node leads, while it has work.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ServiceShown")]
pub struct ServiceInfo {
    /// its name
    pub service: String,
    /// those that run, rest after a failure, or failed before
    pub shards: Vec<ShardInfo>,
}

/// A service's actor for one group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ShardShown")]
pub struct ShardInfo {
    /// the group
    pub group: u64,
    /// `runs`, `waits` to be started again after a failure, or `rests`: nobody calls it
    pub state: String,
    /// commands that wait for it
    pub waiting: u64,
    /// how often it failed since the node started
    pub failures: u64,
    /// the last failure's words
    pub why: String,
    /// milliseconds until it is started again
    pub starts_in_ms: u64,
    /// entities that are left alone for a while, since their commands panicked again and again
    pub resting: Vec<QuarantinedEntity>,
}

/// An entity in quarantine: its own account's calls to it are refused, and nobody else's.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "RestingEntity")]
pub struct QuarantinedEntity {
    /// whose calls
    pub account: String,
    /// the entity
    pub entity: String,
    /// panics in a row
    pub panics: u64,
    /// milliseconds until it is tried again
    pub rests_ms: u64,
}

/// An entity that is asked for a lot.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct HotEntity {
    /// its service
    pub service: String,
    /// whose calls
    pub account: String,
    /// the entity
    pub entity: String,
    /// calls a second, on this node
    pub per_second: u64,
}

impl Request for TreeRequest {
    type Response = TreeResponse;
    type Kind = kind::Handler;
    const SERVICE: &'static str = SERVICE;
    const ENDPOINT: &'static str = "Tree";
}
