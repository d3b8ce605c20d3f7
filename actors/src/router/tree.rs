//! `_.Tree`: every supervisor says how its shards are, and every shard whom it leaves alone.

use super::Router;
use super::hot::HotEntities;
use crate::actor::ActorMessage;
use crate::actor::mailbox::Mailbox;
use crate::actor::supervisor::{FailureReport, SupervisorMessage};
use crate::call::Call;
use crate::clock::monotonic_now;
use crate::shard::QuarantineEntry;
use crate::system::tree::{QuarantinedEntity, ServiceInfo, ShardInfo, TreeResponse};
use bytes::Bytes;
use sdk::Error;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// An actor that is busy for longer is shown without what only it knows.
const PATIENCE: Duration = Duration::from_millis(500);

impl Router {
    /// The busiest entities of this node.
    pub fn hot(&self) -> Arc<HotEntities> {
        self.inner.hot.clone()
    }

    pub(super) async fn tree(&self, call: &Call) -> Result<Bytes, Error> {
        let until = call.deadline.min(monotonic_now() + PATIENCE);
        let services = self.inner.services.values().map(async |seat| {
            let (reply, told) = oneshot::channel();
            let asked = seat.supervisor.cast(SupervisorMessage::GetFailures(reply)).is_ok();
            let told = tokio::time::timeout_at(until.into(), told).await;
            let supervised = told.ok().and_then(Result::ok).filter(|_| asked).unwrap_or_default();
            let shards = seat.mailboxes.iter().map(async |(group, mailbox)| {
                let own = supervised.get(group).cloned().unwrap_or_default();
                shown(group.0, mailbox, own, until).await
            });
            let mut shards = futures::future::join_all(shards).await;
            shards.retain(|shard| shard.state != "rests" || shard.failures > 0);
            ServiceInfo { service: seat.service.name().into(), shards }
        });
        let services = futures::future::join_all(services).await;
        let tree = TreeResponse { node: self.inner.me.0, services, hottest: self.inner.hot.told(monotonic_now()) };
        wire::endpoint::encode(&tree).map(Bytes::from)
    }
}

async fn shown(group: u64, mailbox: &Mailbox, own: FailureReport, until: Instant) -> ShardInfo {
    let (reply, told) = oneshot::channel();
    let runs = mailbox.actor().is_some_and(|actor| actor.cast(ActorMessage::GetQuarantined(reply)).is_ok());
    let told = tokio::time::timeout_at(until.into(), told).await.ok().and_then(Result::ok).unwrap_or_default();
    let resting = |QuarantineEntry { account, entity, panics, left }: QuarantineEntry| QuarantinedEntity {
        account: account.to_string(),
        entity: entity.to_string(),
        panics: panics.into(),
        rests_ms: left.as_millis() as u64,
    };
    let state = match (runs, own.starts_in) {
        (true, _) => "runs",
        (false, Some(_)) => "waits",
        (false, None) => "rests",
    };
    ShardInfo {
        group,
        state: state.into(),
        waiting: mailbox.waiting() as u64,
        failures: own.failures,
        why: own.why,
        starts_in_ms: own.starts_in.filter(|_| !runs).map_or(0, |left| left.as_millis() as u64),
        resting: told.into_iter().map(resting).collect(),
    }
}
