//! A node world without random faults, which a scripted scenario advances step by step.

use crate::consensus::Trace;
use crate::invariants::leftovers;
use crate::node::calls::{Done, Kind, Reply, digest};
use crate::node::client_state::Style;
use crate::node::queues::ShardId;
use crate::node::world::{Event, MS};
use crate::node::{Plan, World};
use crate::probe::{Position, Seen};
use std::collections::BTreeSet;
use std::sync::Arc;
use storage::disk::CrashMode;
use wire::ids::GroupId;
use wire::rpc::RequestId;

pub const PROBE: ShardId = ("probe", GroupId(1));

pub struct Scenario {
    pub world: World,
}

impl Scenario {
    pub fn new() -> Scenario {
        Scenario::with(Plan::quiet())
    }

    /// Creates a scenario whose node is open, leads its groups and is serving.
    pub fn with(plan: Plan) -> Scenario {
        let mut scenario = Scenario { world: World::new(plan, Trace::default()) };
        scenario.world.at(0, Event::Restart);
        scenario.wait_until_serving();
        scenario
    }

    pub fn wait_until_serving(&mut self) {
        let until = self.world.now + 10_000 * MS;
        let serves = |world: &World| {
            world.life.as_ref().is_some_and(|life| life.groups.values().all(|group| group.leading().is_some()))
        };
        self.world.run_until(until, serves).unwrap();
        assert!(serves(&self.world), "the node must serve within ten seconds");
    }

    pub fn run_ms(&mut self, ms: u64) {
        self.world.run_until(self.world.now + ms * MS, |_| false).unwrap();
    }

    pub fn session(&mut self, account: &str) -> usize {
        let client = self.world.clients.len() as u128 + 1;
        self.world.add_client(account.into(), Style::Session { client, next: 1, waits: BTreeSet::new() })
    }

    pub fn caller(&mut self, account: &str) -> usize {
        self.world.add_client(account.into(), Style::Caller { next: 0 })
    }

    pub fn bare(&mut self, account: &str) -> usize {
        self.world.add_client(account.into(), Style::Bare)
    }

    /// Begins a call.
    pub fn begin(&mut self, client: usize, kind: Kind, entity: &str) -> usize {
        self.world.issue(client, kind, entity.into())
    }

    /// Runs until the client has its answer.
    pub fn end(&mut self, call: usize) -> Done {
        let until = self.world.now + 20_000 * MS;
        self.world.run_until(until, |world| world.calls[call].done.is_some()).unwrap();
        self.world.calls[call].done.clone().expect("the call is answered within twenty seconds")
    }

    /// Runs a call that must succeed, and returns the position of the item that it added.
    pub fn add(&mut self, client: usize, kind: Kind, entity: &str) -> Position {
        let call = self.begin(client, kind, entity);
        match self.end(call) {
            Done::Ran(Ok(bytes)) => wire::endpoint::decode(&bytes).unwrap(),
            other => panic!("the call must succeed, but ended as {other:?}"),
        }
    }

    /// Returns the entity as a query sees it.
    pub fn look(&mut self, account: &str, entity: &str) -> Seen {
        let client = self.bare(account);
        let call = self.begin(client, Kind::Look, entity);
        match self.end(call) {
            Done::Ran(Ok(bytes)) => wire::endpoint::decode(&bytes).unwrap(),
            other => panic!("the call must succeed, but ended as {other:?}"),
        }
    }

    /// Delivers another copy of the call now, optionally with a different body, and returns its reply.
    pub fn deliver_copy(&mut self, call: usize, request_id: RequestId, body: Option<bytes::Bytes>) -> Reply {
        let mut arrived = self.begin_copy(call, request_id, body);
        let until = self.world.now + 5_000 * MS;
        while self.world.now < until {
            if let Ok(reply) = arrived.try_recv() {
                return reply;
            }
            self.world.run_until(self.world.now + 10, |_| false).unwrap();
        }
        panic!("the copy of the call was not answered within five seconds");
    }

    /// Like `deliver_copy`, but returns without waiting for the reply.
    pub fn begin_copy(
        &mut self,
        call: usize,
        request_id: RequestId,
        body: Option<bytes::Bytes>,
    ) -> tokio::sync::oneshot::Receiver<Reply> {
        let deadline = self.world.now + 10_000 * MS;
        let number = self.world.attempt(call, request_id, deadline, body, true);
        self.world.deliver(number).unwrap();
        if self.world.attempts[&number].forged.is_none() {
            self.world.calls[call].open -= 1;
        }
        self.world.attempts.remove(&number).expect("the attempt was just delivered").from
    }

    /// Crashes and restarts the machine. Call `wait_until_serving` to wait until it is serving again.
    pub fn crash(&mut self, crash_mode: CrashMode) {
        self.world.life = None;
        self.world.disk = self.world.disk.crash(crash_mode);
        self.world.engine = Arc::new(self.world.engine.crash());
        self.world.at(MS, Event::Restart);
        self.run_ms(2);
    }

    pub fn restart(&mut self) {
        self.crash(CrashMode::Lost);
        self.wait_until_serving();
    }

    /// Returns the number of remaining rows that should eventually expire or be cleaned up.
    pub fn leftover_rows(&mut self) -> usize {
        let store = self.world.process_mut().stores[&PROBE.1].clone();
        leftovers(&store).unwrap().len()
    }
}

/// Returns a digest of a reply, for comparisons in messages.
pub fn digest_of(reply: &Reply) -> u64 {
    reply.as_ref().map_or(0, |bytes| digest(bytes))
}
