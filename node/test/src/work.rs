//! Runs the shards, and the tasks that carry messages, timers and jobs between them. Each task takes a random time,
//! which is what decides their order.

use super::chance::Chance;
use super::executor::{Role, lock};
use super::shards::{Address, Memory, Work};
use super::survey;
use super::world::{JOB_TIMER, Program, Snapshot, World};
use actors::call::Call;
use actors::messaging::{IncomingBatch, Launch, MessageBatch};
use actors::shard::{Now, Shard, Step};
use futures::channel::oneshot;
use rand::Rng;
use sdk::runtime::Envelope;
use sdk::{Error, Time};
use std::sync::Arc;
use std::time::Duration;
use wire::rpc::RequestId;

/// The time limit of a job's attempt on a node.
const JOB_TIME: Duration = Duration::from_secs(3600);

impl World {
    /// Starts a cluster. It is freed only by [`World::stop`].
    pub fn start(program: &Arc<Program>, snapshot: Snapshot, chance: Chance) -> World {
        let used = snapshot.stored.used.clone();
        let world = World::new(program, snapshot, chance);
        used.into_iter().for_each(|address| world.on_shard(address, |_, _, _, _| vec![]));
        world
    }

    /// Calls `act` with a shard, the current time and a source of random seeds for commands. Then starts the resulting
    /// work, such as delivering messages.
    pub fn on_shard(
        &self,
        address: Address,
        act: impl FnOnce(&mut Shard, &Memory, Now, &mut dyn FnMut() -> [u8; 32]) -> Vec<Step>,
    ) {
        let (service, now) =
            (&self.program.services[address.0], Now { time: self.executor.now(), instant: self.instant() });
        let act = |shard: &mut Shard, rows: &Memory| act(shard, rows, now, &mut || self.chance().random.random());
        let Work { batches, launches, alarm, may_have_failed } = lock(&self.shards).run(service, address.1, now, act);
        if address.0 == super::installations::SERVICE {
            *lock(&self.installations) = None;
        }
        if may_have_failed && self.outside.get().is_some() {
            survey::survey(self);
        }
        for (batch, failures) in batches {
            drop(self.executor.spawn(Role::Work, "", self.clone().deliver(address, batch, failures)));
        }
        for launch in launches {
            let label = format!("job {}", self.next_task());
            drop(self.executor.spawn(Role::OnNode, &label, self.clone().launch(launch)));
        }
        if let Some(time) = alarm {
            drop(self.executor.spawn(Role::Background, "", self.clone().fire(address, time)));
        }
    }

    async fn deliver(self, from: Address, batch: MessageBatch, failures: u32) {
        self.executor.sleep(Duration::from_millis(100) * failures).await;
        let (to, (acknowledge, ack)) = (batch.to.clone(), oneshot::channel());
        self.travel(|| format!("a message from {} to {}", from.0, to.service)).await;
        let Some((service, _)) = self.program.services.get_key_value(to.service.as_str()) else { return };
        let incoming = IncomingBatch { batch, disk_full: None, reply: Box::new(|ack| drop(acknowledge.send(ack))) };
        self.on_shard((*service, to.group), |shard, rows, now, seed| shard.run([], vec![incoming], rows, now, seed));
        let ack = ack.await.ok().flatten();
        self.hop().await;
        self.on_shard(from, |shard, _, _, _| {
            shard.on_ack(&to, ack.as_ref());
            vec![]
        });
    }

    /// Runs one attempt of a job. The job reports its own result. If it cannot, its lease expires.
    async fn launch(self, Launch { account, letter }: Launch) -> Result<(), Error> {
        self.travel(|| format!("a job of {}", letter.endpoint.service)).await;
        let body = Envelope::request(&letter.endpoint, &letter.body)?.into();
        let (endpoint, request_id, deadline) = (letter.endpoint, RequestId::None, self.instant() + JOB_TIME);
        let call = Call { account, endpoint, request_id, deadline, trace: Default::default(), body, stale_ok: false };
        self.dispatch(call).await.map(drop)
    }

    async fn fire(self, address: Address, time: Time) {
        self.executor.sleep(self.executor.now().until(time)).await;
        let due = lock(&self.shards).timers(address, time);
        if let Some(one) = due.iter().find(|one| one.timer.endpoint != JOB_TIMER) {
            // Delay the timer by about as long as a client's call takes to arrive, so that either may win a race.
            self.jitter().await;
            self.jitter().await;
            self.travel(|| format!("a timer of {} {}", address.0, one.entity)).await;
        } else {
            self.hop().await;
        }
        if lock(&self.shards).take_alarm(address, time) {
            self.on_shard(address, |shard, rows, now, seed| {
                shard.fire(rows, now, None, seed).expect("reading in-memory rows cannot fail")
            });
        }
    }
}
