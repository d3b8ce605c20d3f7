//! The supervision tree: a node supervisor has one supervisor for each service, which has one actor for each shard. A
//! shard that fails is restarted and affects no other.
//!
//! Actors have no names and join no process groups, because both are global to the process and a simulation runs many
//! nodes in one.

use crate::actor::{ActorConfig, ShardActor};
use crate::clock::monotonic_now;
use ractor::{Actor, ActorCell, ActorId, ActorProcessingErr, ActorRef, SupervisionEvent};
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};
use tokio::sync::oneshot;
use wire::ids::GroupId;

/// The root of a node's actors.
pub struct NodeSupervisor;

/// Asks the node supervisor to start the supervisor of a service.
pub struct StartService {
    pub configs: BTreeMap<GroupId, ActorConfig>,
    pub started: oneshot::Sender<ActorRef<SupervisorMessage>>,
}

impl Actor for NodeSupervisor {
    type Msg = StartService;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<StartService>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(
        &self,
        myself: ActorRef<StartService>,
        start: StartService,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        let (service, _) = Actor::spawn_linked(None, ServiceSupervisor, start.configs, myself.get_cell()).await?;
        // The router is waiting for this, unless the node is being dropped.
        let _ = start.started.send(service);
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _: ActorRef<StartService>,
        event: SupervisionEvent,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        if let SupervisionEvent::ActorFailed(who, error) = event {
            // A service's supervisor only starts shards, so running shards continue. This log line tells the operator
            // why no new shard starts.
            tracing::error!(actor = %who.get_id(), %error, "a service's supervisor failed");
        }
        Ok(())
    }
}

/// Starts and restarts the shards of one service.
pub struct ServiceSupervisor;

/// A request to a service's supervisor.
pub enum SupervisorMessage {
    /// Start an actor for the shard in this group, unless it has one.
    Start(GroupId),
    /// Report on every shard that has ever failed.
    GetFailures(oneshot::Sender<BTreeMap<GroupId, FailureReport>>),
}

/// The failures of one shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FailureReport {
    pub failures: u64,
    pub why: String,
    /// The time until the next restart, if the shard has failed too often recently.
    pub starts_in: Option<Duration>,
}

/// A shard that fails this many times within [`FAILURE_WINDOW`] is not restarted until the first of those failures has
/// left the window.
const FAILURES_MAX: usize = 20;
const FAILURE_WINDOW: Duration = Duration::from_secs(10);

pub struct Shards {
    configs: BTreeMap<GroupId, ActorConfig>,
    running: BTreeMap<ActorId, GroupId>,
    failed: BTreeMap<GroupId, FailureHistory>,
}

#[derive(Default)]
struct FailureHistory {
    count: u64,
    why: String,
    /// The times of the latest failures.
    recent: VecDeque<Instant>,
}

impl FailureHistory {
    fn add(&mut self, why: String, now: Instant) {
        (self.count, self.why) = (self.count + 1, why);
        self.recent.push_back(now);
        if self.recent.len() > FAILURES_MAX {
            self.recent.pop_front();
        }
    }

    fn restart_delay(&self, now: Instant) -> Option<Duration> {
        let until = *self.recent.front().filter(|_| self.recent.len() >= FAILURES_MAX)? + FAILURE_WINDOW;
        (until > now).then(|| until - now)
    }
}

impl Actor for ServiceSupervisor {
    type Msg = SupervisorMessage;
    type State = Shards;
    type Arguments = BTreeMap<GroupId, ActorConfig>;

    async fn pre_start(
        &self,
        _: ActorRef<SupervisorMessage>,
        configs: BTreeMap<GroupId, ActorConfig>,
    ) -> Result<Shards, ActorProcessingErr> {
        Ok(Shards { configs, running: BTreeMap::new(), failed: BTreeMap::new() })
    }

    async fn handle(
        &self,
        myself: ActorRef<SupervisorMessage>,
        message: SupervisorMessage,
        shards: &mut Shards,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            SupervisorMessage::Start(group) => shards.start(&myself, group).await,
            SupervisorMessage::GetFailures(reply) => {
                drop(reply.send(shards.reports(monotonic_now())));
                Ok(())
            }
        }
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<SupervisorMessage>,
        event: SupervisionEvent,
        shards: &mut Shards,
    ) -> Result<(), ActorProcessingErr> {
        match event {
            SupervisionEvent::ActorFailed(who, error) => {
                tracing::error!(%error, "a shard's actor failed and will be restarted");
                if let Some(group) = shards.running.get(&who.get_id()) {
                    shards.failed.entry(*group).or_default().add(error.to_string(), monotonic_now());
                }
                shards.ended(&myself, &who).await?;
            }
            SupervisionEvent::ActorTerminated(who, ..) => shards.ended(&myself, &who).await?,
            _ => {}
        }
        Ok(())
    }
}

impl Shards {
    fn reports(&self, now: Instant) -> BTreeMap<GroupId, FailureReport> {
        let reports = |(group, failed): (&GroupId, &FailureHistory)| {
            let FailureHistory { count, why, .. } = failed;
            (*group, FailureReport { failures: *count, why: why.clone(), starts_in: failed.restart_delay(now) })
        };
        self.failed.iter().map(reports).collect()
    }

    /// Handles the end of an actor, and starts another if work is waiting.
    async fn ended(&mut self, myself: &ActorRef<SupervisorMessage>, who: &ActorCell) -> Result<(), ActorProcessingErr> {
        let Some(group) = self.running.remove(&who.get_id()) else { return Ok(()) };
        if self.configs.get(&group).is_some_and(|config| config.mailbox.lost(who.get_id())) {
            self.start(myself, group).await?;
        }
        Ok(())
    }

    async fn start(&mut self, myself: &ActorRef<SupervisorMessage>, group: GroupId) -> Result<(), ActorProcessingErr> {
        let Some(config) = self.configs.get(&group) else { return Ok(()) };
        if config.mailbox.is_attached() {
            return Ok(());
        }
        if let Some(wait) = self.failed.get(&group).and_then(|failed| failed.restart_delay(monotonic_now())) {
            drop(myself.send_after(wait, move || SupervisorMessage::Start(group)));
            return Ok(());
        }
        let (actor, _) = Actor::spawn_linked(None, ShardActor, config.clone(), myself.get_cell()).await?;
        self.running.insert(actor.get_id(), group);
        config.mailbox.attach(actor);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shard_that_keeps_failing_is_restarted_after_a_delay() {
        let (mut failed, began) = (FailureHistory::default(), Instant::now());
        for n in 0..FAILURES_MAX as u32 {
            assert_eq!(failed.restart_delay(began), None);
            failed.add("it is broken".into(), began + n * Duration::from_millis(1));
        }
        let second = Duration::from_secs(1);
        assert_eq!(failed.restart_delay(began + second), Some(FAILURE_WINDOW - second));
        assert_eq!(failed.restart_delay(began + FAILURE_WINDOW), None);
        failed.add("still".into(), began + FAILURE_WINDOW);
        assert_eq!(
            failed.restart_delay(began + FAILURE_WINDOW),
            Some(Duration::from_millis(1)),
            "each further failure delays the restart until the next oldest failure has left the window"
        );
        assert_eq!((failed.count, failed.why.as_str()), (21, "still"));
    }
}
