//! `_.Tree`: the supervision tree of one node, with failed actors, quarantined entities and the busiest entities.
//!
//! It is for operators, because it names entities of all accounts.

use super::System;
use super::hot::HotEntity;
use crate::actor::ActorMessage;
use crate::actor::mailbox::Mailbox;
use crate::actor::supervisor::{FailureReport, SupervisorMessage};
use crate::call::Call;
use crate::clock::monotonic_now;
use crate::registry::ServiceEntry;
use crate::shard::QuarantineEntry;
use futures::future::join_all;
use schemars::JsonSchema;
use sdk::Error;
use serde::{Deserialize, Serialize};
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// The time limit for supervisors and actors to report their failures and quarantined entities. If one is too busy to
/// answer, those details are omitted.
const ACTOR_TIMEOUT: Duration = Duration::from_millis(500);

crate::system_endpoints! {
    "Tree": TreeRequest => TreeResponse;
}

/// Show the actors of the node that receives the call, their failures, and the node's busiest entities.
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
    /// the entities that receive the most calls, the busiest first
    pub hottest: Vec<HotEntity>,
}

/// A service and its shards: one for each group that the node leads, while it has work.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ServiceShown")]
pub struct ServiceInfo {
    /// its name
    pub service: String,
    /// the shards that are running or have ever failed
    pub shards: Vec<ShardInfo>,
}

/// A service's actor for one group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ShardShown")]
pub struct ShardInfo {
    /// the group
    pub group: u64,
    /// `runs`; `waits` to be restarted after a failure; or `rests`, which means stopped because it is idle
    pub state: String,
    /// commands that wait for it
    pub waiting: u64,
    /// how often it failed since the node started
    pub failures: u64,
    /// the message of the last failure
    pub why: String,
    /// milliseconds until it is started again
    pub starts_in_ms: u64,
    /// entities that are quarantined because their commands panicked repeatedly
    pub resting: Vec<QuarantinedEntity>,
}

/// A quarantined entity. Calls to it from this account are rejected, and other accounts are not affected.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "RestingEntity")]
pub struct QuarantinedEntity {
    /// the calling account
    pub account: String,
    /// the entity
    pub entity: String,
    /// panics in a row
    pub panics: u64,
    /// milliseconds until it is tried again
    pub rests_ms: u64,
}

pub(super) async fn tree(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let until = call.deadline.min(monotonic_now() + ACTOR_TIMEOUT);
    let services: Vec<_> = system.services.iter().map(|service| describe_service(service, until)).collect();
    let services = join_all(services).await;
    let hottest = system.hot.busiest(monotonic_now());
    wire::endpoint::encode(&TreeResponse { node: system.cluster.me.0, services, hottest })
}

async fn describe_service(service: &ServiceEntry, until: Instant) -> ServiceInfo {
    let (sender, receiver) = oneshot::channel();
    // If the supervisor has stopped, the sender is dropped and no failures are shown.
    drop(service.supervisor.cast(SupervisorMessage::GetFailures(sender)));
    let failures = receive_or_default(receiver, until).await;
    let mut shards = Vec::new();
    for (group, mailbox) in &service.mailboxes {
        shards.push(describe_shard(group.0, mailbox, failures.get(group).cloned().unwrap_or_default(), until));
    }
    let mut shards = join_all(shards).await;
    shards.retain(|shard| shard.state != "rests" || shard.failures > 0);
    ServiceInfo { service: service.name().into(), shards }
}

async fn describe_shard(group: u64, mailbox: &Mailbox, report: FailureReport, until: Instant) -> ShardInfo {
    let (sender, receiver) = oneshot::channel();
    let is_running = mailbox.actor().is_some_and(|actor| actor.cast(ActorMessage::GetQuarantined(sender)).is_ok());
    let quarantined = receive_or_default(receiver, until).await;
    let describe = |QuarantineEntry { account, entity, panics, left }: QuarantineEntry| QuarantinedEntity {
        account: account.to_string(),
        entity: entity.to_string(),
        panics: panics.into(),
        rests_ms: left.as_millis() as u64,
    };
    let state = match (is_running, report.starts_in) {
        (true, _) => "runs",
        (false, Some(_)) => "waits",
        (false, None) => "rests",
    };
    ShardInfo {
        group,
        state: state.into(),
        waiting: mailbox.waiting() as u64,
        failures: report.failures,
        why: report.why,
        starts_in_ms: report.starts_in.filter(|_| !is_running).map_or(0, |left| left.as_millis() as u64),
        resting: quarantined.into_iter().map(describe).collect(),
    }
}

async fn receive_or_default<T: Default>(receiver: oneshot::Receiver<T>, until: Instant) -> T {
    tokio::time::timeout_at(until.into(), receiver).await.ok().and_then(Result::ok).unwrap_or_default()
}
