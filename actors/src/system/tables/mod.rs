//! System tables: the jobs, timers and outgoing messages in the groups' rows, as endpoints of the runtime itself.
//!
//! For operators: they show every account's, and no request bodies. The work for one page is bounded, so a page may be
//! short or empty and still have a cursor.

pub(crate) mod scan;

use crate::system::parked::LIMIT;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::Rfc3339;

crate::own_endpoints! {
    "Jobs": JobsRequest => JobsResponse;
    "Timers": TimersRequest => TimersResponse;
    "Outbox": OutboxRequest => OutboxResponse;
}

/// The states a job can be in.
pub const JOB_STATES: [&str; 4] = ["waiting", "running", "failed", "unknown"];

/// List durable jobs by account, service and entity.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JobsRequest {
    /// only those of this service; empty = all
    pub service: String,
    /// only those of this account; empty = all
    pub account: String,
    /// only those that are waiting, running, failed or unknown; empty = all
    pub state: String,
    /// most to return; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// where the page before ended
    pub cursor: String,
}

/// A page of jobs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JobsResponse {
    pub jobs: Vec<JobInfo>,
    /// there may be more: ask again with it; empty = these were the last
    pub cursor: String,
}

/// A job that has not succeeded yet.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "JobShown")]
pub struct JobInfo {
    /// the group that keeps it
    pub group: u64,
    /// the service that started it
    pub service: String,
    /// whose it is
    pub account: String,
    /// the entity it belongs to
    pub entity: String,
    /// its name within the entity
    pub name: String,
    /// the endpoint it runs
    pub endpoint: String,
    /// waiting, running, failed, or unknown: an outside effect may or may not have happened
    pub state: String,
    /// attempts that have begun
    pub attempts: u32,
    /// why the last attempt failed
    pub error: String,
}

/// List timers, the soonest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TimersRequest {
    /// only those of this service; empty = all
    pub service: String,
    /// only those of this account; empty = all
    pub account: String,
    /// most to return; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// where the page before ended
    pub cursor: String,
}

/// A page of timers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TimersResponse {
    pub timers: Vec<TimerInfo>,
    /// there may be more: ask again with it; empty = these were the last
    pub cursor: String,
}

/// A timer that has not fired yet.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "TimerShown")]
pub struct TimerInfo {
    /// the group that keeps it
    pub group: u64,
    /// the service that set it
    pub service: String,
    /// whose it is
    pub account: String,
    /// the entity it belongs to
    pub entity: String,
    /// its name within the entity
    pub name: String,
    /// the command it runs
    pub endpoint: String,
    /// when
    pub due: Rfc3339,
}

/// List the lanes on which messages wait, by sending service and group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OutboxRequest {
    /// only those that this service sends on; empty = all
    pub service: String,
    /// most to return; 0 = 100
    #[schemars(transform = LIMIT.on())]
    pub limit: i64,
    /// where the page before ended
    pub cursor: String,
}

/// A page of lanes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OutboxResponse {
    pub lanes: Vec<ChannelInfo>,
    /// there may be more: ask again with it; empty = these were the last
    pub cursor: String,
}

/// The messages from a service in one group to a service in another.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "LaneShown")]
pub struct ChannelInfo {
    /// the sender's group
    pub group: u64,
    /// the sending service
    pub from: String,
    /// the receiving service
    pub to: String,
    /// the receiver's group
    pub to_group: u64,
    /// messages the sender still keeps; delivered ones stay for about a second
    pub waiting: u64,
    /// when the oldest of them was sent
    pub oldest: Rfc3339,
}

/// The work that waits for one service in the groups that a node leads.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Backlog {
    /// Messages in outboxes.
    pub messages: u64,
    /// How long the oldest of them has waited.
    pub message_age: std::time::Duration,
    /// How far the most overdue timer is behind.
    pub timer_delay: std::time::Duration,
    /// Messages it has refused with nobody to tell; counted up to 100 in each group.
    pub parked: u64,
}
