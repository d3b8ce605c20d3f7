//! Tests of messages between four shards (P7, P8, P9). Batches are lost, delayed, duplicated and reordered, and leaders
//! change. The results are checked once the faults have stopped.

use super::fixture::{Answer, Proposed, TestShard, caller};
use crate::env::LOCAL_MESSAGES_MAX;
use crate::messaging::{Ack, IncomingBatch, MessageBatch};
use crate::shard::outbox::BACKLOG_MAX;
use crate::shard::{Command, Step};
use crate::test_service::{self, GiveRequest, PassRequest};
use bytes::Bytes;
use cluster::group::Settled;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use sdk::runtime::Scope;
use sdk::{Error, Read, View};
use std::collections::VecDeque;
use std::sync::mpsc::{Receiver, Sender, channel};

const GROUPS: u64 = 4;
const NAMES: [&str; 9] = ["a", "b", "c", "d", "e", "f", "g", "h", "full"];
/// The most iterations that `World::heal` runs before it fails the test.
const TRIES_MAX: usize = 10_000;

/// A batch and its acknowledgement.
type Delivery = (MessageBatch, Option<Ack>);

pub struct World {
    pub shards: Vec<TestShard>,
    pub proposed: Vec<VecDeque<Proposed>>,
    /// The batches in flight, in no order.
    batches: Vec<MessageBatch>,
    acks: Vec<Delivery>,
    deliveries: (Sender<Delivery>, Receiver<Delivery>),
    pub random: SmallRng,
}

/// A call that its client retries until it knows the outcome.
pub struct SentCall {
    request: GiveRequest,
    id: usize,
    answer: Option<Answer>,
}

pub fn group_of(entity: &str) -> usize {
    wire::slot::owner(GROUPS as u16, "alice", "kit", entity).0 as usize - 1
}

impl World {
    /// Depending on the seed, local delivery is on, stops after one message, or is off.
    pub fn new(seed: u64) -> World {
        let mut shards: Vec<_> = (1..=GROUPS).map(TestShard::in_group).collect();
        let local_messages_max = [LOCAL_MESSAGES_MAX, 1, 0][seed as usize % 3];
        shards.iter_mut().for_each(|fixture| fixture.shard.set_local_messages_max(local_messages_max));
        World {
            shards,
            proposed: (0..GROUPS).map(|_| VecDeque::new()).collect(),
            batches: vec![],
            acks: vec![],
            deliveries: channel(),
            random: SmallRng::seed_from_u64(seed),
        }
    }

    pub fn run(&mut self, at: usize, commands: Vec<Command>, batches: Vec<IncomingBatch>) {
        let TestShard { shard, rows, now, .. } = &mut self.shards[at];
        let random = &mut self.random;
        let steps = shard.run(commands, batches, rows, *now, &mut || random.random());
        for step in steps {
            match step {
                Step::Propose { entry, replies, .. } => self.proposed[at].push_back(Proposed { entry, replies }),
                Step::Confirm { replies, .. } => replies.finish(Settled::Applied),
            }
        }
    }

    /// Applies the oldest proposal of the shard at index `at`.
    pub fn apply(&mut self, at: usize) {
        if let Some(proposed) = self.proposed[at].pop_front() {
            self.shards[at].settle(proposed, Settled::Applied);
        }
        self.take_batches(at);
    }

    fn take_batches(&mut self, at: usize) {
        let TestShard { shard, rows, .. } = &mut self.shards[at];
        self.batches.extend(shard.take_batches(rows).unwrap().into_iter().map(|(batch, _)| batch));
    }

    /// Changes the leader. The proposals are applied up to some point, and the rest are lost.
    fn depose(&mut self, at: usize) {
        for proposed in std::mem::take(&mut self.proposed[at]) {
            let how = if self.random.random_bool(0.5) { Settled::NotRun } else { Settled::Unknown };
            proposed.replies.finish(how);
        }
        self.shards[at].shard.close();
        self.shards[at].open();
        self.take_batches(at);
    }

    fn deliver(&mut self, batch: &MessageBatch) {
        let (to, copy) = (self.deliveries.0.clone(), batch.clone());
        let reply = Box::new(move |ack| to.send((copy, ack)).unwrap());
        self.run(
            batch.to.group.0 as usize - 1,
            vec![],
            vec![IncomingBatch { batch: batch.clone(), disk_full: None, reply }],
        );
    }

    /// Passes on all acknowledgements, and then delivers all batches.
    pub fn deliver_all(&mut self) {
        for (batch, ack) in self.deliveries.1.try_iter() {
            self.shards[batch.from.group.0 as usize - 1].shard.on_ack(&batch.to, ack.as_ref());
        }
        (0..GROUPS as usize).for_each(|at| self.take_batches(at));
        std::mem::take(&mut self.batches).iter().for_each(|batch| self.deliver(batch));
    }

    /// Takes one random step. With `faults` the step may be a fault.
    pub fn step(&mut self, faults: bool) {
        let at = self.random.random_range(0..GROUPS as usize);
        self.acks.extend(self.deliveries.1.try_iter());
        match self.random.random_range(0..if faults { 12 } else { 8 }) {
            0..3 => self.apply(at),
            3..6 if !self.batches.is_empty() => {
                let which = self.random.random_range(0..self.batches.len());
                let batch = self.batches.swap_remove(which);
                self.deliver(&batch);
            }
            6..8 if !self.acks.is_empty() => {
                let which = self.random.random_range(0..self.acks.len());
                let (batch, ack) = self.acks.swap_remove(which);
                let sender = batch.from.group.0 as usize - 1;
                self.shards[sender].shard.on_ack(&batch.to, ack.as_ref());
                self.take_batches(sender);
            }
            8 if !self.batches.is_empty() => {
                let which = self.random.random_range(0..self.batches.len());
                let again = self.batches[which].clone();
                self.deliver(&again);
            }
            9 if !self.batches.is_empty() => {
                // The batch is lost, and the relay reports that later.
                let which = self.random.random_range(0..self.batches.len());
                let batch = self.batches.swap_remove(which);
                self.acks.push((batch, None));
            }
            10 if !self.acks.is_empty() => {
                let which = self.random.random_range(0..self.acks.len());
                self.acks[which].1 = None;
            }
            11 if self.random.random_bool(0.2) => self.depose(at),
            _ => {}
        }
    }

    pub fn count(&self, entity: &str) -> i64 {
        let TestShard { rows, now, .. } = &self.shards[group_of(entity)];
        let (entity, tables, now) = (entity.into(), ["count".into()].into(), now.time);
        let (account, caller) = ("alice".into(), "alice".into());
        let scope = Scope { account, caller, service: "kit", entity, now, public_url: "".into(), key: [3; 32], tables };
        View::new(scope, rows).get_or_default(&test_service::COUNT).unwrap()
    }

    fn ask(&mut self, sent: &mut SentCall) {
        let at = group_of(&sent.request.entity);
        let (command, answer) = self.shards[at].command(&sent.request, caller(&format!("id{}", sent.id)));
        sent.answer = Some(answer);
        self.run(at, vec![command], vec![]);
    }

    /// Runs without faults until nothing more happens.
    pub fn heal(&mut self, sent: &mut [SentCall]) -> Vec<Result<test_service::Counted, Error>> {
        let mut replies: Vec<Option<Result<test_service::Counted, Error>>> = sent.iter().map(|_| None).collect();
        for tries in 0.. {
            assert!(tries < TRIES_MAX, "the shards never became idle");
            (0..64).for_each(|_| self.step(false));
            for (sent, reply_slot) in sent.iter_mut().zip(&mut replies).filter(|(_, reply_slot)| reply_slot.is_none()) {
                match sent.answer.take().map(try_reply) {
                    Some(Ok(Ok(reply))) => *reply_slot = Some(Ok(reply)),
                    Some(Ok(Err(error))) if error.is_refusal() => *reply_slot = Some(Err(error)),
                    Some(Err(waiting)) => sent.answer = Some(waiting),
                    Some(Ok(Err(_))) | None => self.ask(sent),
                }
            }
            // The acknowledgements that receivers have sent so far are still in flight.
            self.acks.extend(self.deliveries.1.try_iter());
            let quiet = self.batches.is_empty() && self.acks.is_empty() && self.proposed.iter().all(|p| p.is_empty());
            if quiet && replies.iter().all(Option::is_some) {
                break;
            }
        }
        replies.into_iter().flatten().collect()
    }

    /// Returns the remaining rows of messages, waiting channels and sagas. At the end of a test there must be none.
    pub fn left(&mut self) -> Vec<Bytes> {
        for fixture in &mut self.shards {
            if let Some(Step::Propose { entry, replies, .. }) = fixture.shard.sweep(&fixture.rows, fixture.now).unwrap()
            {
                fixture.settle(Proposed { entry, replies }, Settled::Applied);
            }
        }
        let tag = |key: &Bytes| matches!(key[0], 5 | 8 | 9);
        self.shards.iter().flat_map(|fixture| fixture.rows.0.keys().filter(|key| tag(key)).cloned()).collect()
    }
}

fn try_reply(mut answer: Answer) -> Result<Result<test_service::Counted, Error>, Answer> {
    match answer.try_recv() {
        Ok(reply) => Ok(reply.and_then(|bytes| wire::endpoint::decode(&bytes))),
        Err(tokio::sync::oneshot::error::TryRecvError::Empty) => Err(answer),
        Err(closed) => panic!("the call was dropped without a reply: {closed}"),
    }
}

pub fn fill(world: &mut World) {
    for name in NAMES {
        let at = group_of(name);
        let (command, _answer) = world.shards[at].command(&super::fixture::bump(name, 100), caller("fill"));
        world.run(at, vec![command], vec![]);
        world.apply(at);
    }
}

/// Each transfer either happens once or is undone, and its caller learns the result. This must hold when messages are
/// duplicated or reordered and when leaders change.
#[test]
fn every_transfer_arrives_once_or_is_undone_and_its_caller_learns_which() {
    let seeds = std::env::var("SEEDS").ok().and_then(|n| n.parse().ok()).unwrap_or(75);
    for seed in 0..seeds {
        let mut world = World::new(seed);
        fill(&mut world);
        let mut sent: Vec<SentCall> = vec![];
        for id in 0..40 {
            let random = &mut world.random;
            let mut pick = || NAMES[random.random_range(0..NAMES.len())].to_string();
            let (entity, to, then) = (pick(), pick(), pick());
            let then = if id % 3 == 0 { then } else { String::new() };
            let mut one = SentCall {
                request: GiveRequest { entity, to, by: world.random.random_range(1..60), then },
                id,
                answer: None,
            };
            world.ask(&mut one);
            sent.push(one);
            (0..10).for_each(|_| world.step(true));
        }
        (0..200).for_each(|_| world.step(true));
        let replies = world.heal(&mut sent);
        let mut want: Vec<i64> = NAMES.iter().map(|_| 100).collect();
        let place = |name: &str| NAMES.iter().position(|known| *known == name).unwrap();
        for (sent, reply) in sent.iter().zip(&replies) {
            let GiveRequest { entity, to, by, then } = &sent.request;
            let last = if then.is_empty() { to } else { then };
            match reply {
                Ok(_) => {
                    want[place(entity)] -= by;
                    want[place(last)] += by;
                }
                // The second hop was rejected. Its undo returns the amount to the intermediate entity `to`, and not to
                // the original sender.
                Err(refused)
                    if to != "full" && last == "full" && refused.detail.contains("full") && !then.is_empty() =>
                {
                    want[place(entity)] -= by;
                    want[place(to)] += by;
                }
                Err(refused) => assert_eq!(refused.id, "kit.give", "seed {seed}: {refused}"),
            }
        }
        let received_up_to: Vec<i64> = NAMES.iter().map(|name| world.count(name)).collect();
        assert_eq!(received_up_to, want, "seed {seed}");
        assert_eq!(received_up_to.iter().sum::<i64>(), 900, "seed {seed}");
        assert_eq!(world.left(), Vec::<Bytes>::new(), "seed {seed}");
    }
}

/// Both channels are full, and each received message sends another one back. They must not deadlock.
#[test]
fn two_full_channels_do_not_wait_for_each_other() {
    let mut world = World::new(1);
    fill(&mut world);
    let (one, other) = ("a", NAMES.into_iter().find(|name| group_of(name) != group_of("a")).unwrap());
    let mut sent = vec![];
    for id in 0..2 * BACKLOG_MAX as usize + 20 {
        let (entity, to) = if id % 2 == 0 { (one, other) } else { (other, one) };
        let request = GiveRequest { entity: entity.into(), to: to.into(), by: 0, then: entity.into() };
        let mut gift = SentCall { request, id, answer: None };
        world.ask(&mut gift);
        world.apply(group_of(entity));
        sent.push(gift);
    }
    let refused = sent.iter_mut().filter_map(|gift| gift.answer.as_mut()?.try_recv().ok()).collect::<Vec<_>>();
    assert!(
        refused.len() >= 20 && refused.iter().all(Result::is_err),
        "expected 20 or more replies, all errors, and got {} replies",
        refused.len()
    );
    sent.truncate(2 * BACKLOG_MAX as usize);
    assert!(world.heal(&mut sent).iter().all(Result::is_ok));
}

/// A message that is rejected or keeps panicking, and has no caller to report to, is parked, and its channel continues.
#[test]
fn a_message_that_cannot_be_processed_is_parked_and_does_not_block_its_channel() {
    let mut world = World::new(1);
    fill(&mut world);
    for to in ["full", "boom", "b"] {
        let at = group_of("a");
        let request = PassRequest { entity: "a".into(), to: to.into(), by: 5 };
        let (command, _answer) = world.shards[at].command(&request, caller(to));
        world.run(at, vec![command], vec![]);
    }
    for _ in 0..2_000 {
        world.step(false);
        // The entity that panicked is quarantined for a while.
        world.shards.iter_mut().for_each(|fixture| fixture.passes(std::time::Duration::from_millis(50)));
    }
    assert_eq!((world.count("a"), world.count("b"), world.count("full")), (85, 105, 100));
    let parked = world.left();
    assert_eq!(parked.len(), 2, "{parked:?}");
    assert!(parked.iter().all(|key| key[0] == 8));
}
