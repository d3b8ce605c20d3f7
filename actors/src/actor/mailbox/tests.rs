//! Tests of the mailbox: its limits, its fairness between accounts, and how it wakes and replaces actors.

use super::*;
use crate::shard::ReplyTo;
use crate::test_service::BumpRequest;
use ractor::{Actor, ActorProcessingErr};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use wire::Endpoint;
use wire::rpc::RequestId;

fn command(bytes: usize) -> Command {
    command_of("alice", "e", bytes)
}

fn command_of(account: &str, entity: &str, bytes: usize) -> Command {
    Command {
        account: account.into(),
        entity: entity.into(),
        endpoint: Endpoint::of::<BumpRequest>(),
        run: Arc::new(|_, _| Ok(vec![])),
        request_id: RequestId::None,
        body: vec![0; bytes].into(),
        deadline: Instant::now() + Duration::from_secs(60),
        disk_full: None,
        reply: ReplyTo::new(tokio::sync::oneshot::channel().0),
    }
}

/// A test actor that counts how often it is woken.
struct Woken;

impl Actor for Woken {
    type Msg = ActorMessage;
    type State = Arc<AtomicUsize>;
    type Arguments = Arc<AtomicUsize>;

    async fn pre_start(
        &self,
        _: ActorRef<ActorMessage>,
        count: Arc<AtomicUsize>,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(count)
    }

    async fn handle(
        &self,
        _: ActorRef<ActorMessage>,
        _: ActorMessage,
        count: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        count.fetch_add(1, Ordering::SeqCst);
        Ok(())
    }
}

async fn actor() -> (ActorRef<ActorMessage>, Arc<AtomicUsize>, tokio::task::JoinHandle<()>) {
    let count = Arc::new(AtomicUsize::new(0));
    let (actor, ended) = Actor::spawn(None, Woken, count.clone()).await.unwrap();
    (actor, count, ended)
}

#[test]
fn the_mailbox_is_bounded_by_count_and_by_bytes() {
    let mailbox = Mailbox::new(Duration::MAX);
    let others = (0..COMMANDS_MAX).map(|n| command_of("alice", &n.to_string(), 0));
    others.for_each(|one| assert_ne!(mailbox.push(one), Pushed::Full));
    assert_eq!(mailbox.push(command(0)), Pushed::Full);
    assert_eq!(mailbox.drain().count(), COMMANDS_MAX);
    assert_ne!(mailbox.push(command(BYTES_MAX - 1024)), Pushed::Full);
    assert_eq!(mailbox.push(command(2048)), Pushed::Full);
    mailbox.drain().for_each(drop);
    assert_ne!(mailbox.push(command(2048)), Pushed::Full, "drained commands must free their capacity");
}

#[test]
fn a_busy_entity_leaves_capacity_for_others_and_accounts_take_turns() {
    let mailbox = Mailbox::new(Duration::MAX);
    (0..ENTITY_MAX).for_each(|_| assert_ne!(mailbox.push(command(0)), Pushed::Full));
    assert_eq!(mailbox.push(command(0)), Pushed::Full);
    assert_ne!(mailbox.push(command_of("alice", "f", 0)), Pushed::Full);
    for n in 0..3 {
        assert_ne!(mailbox.push(command_of("bob", "e", n)), Pushed::Full, "each account has its own limit");
    }
    let order: Vec<_> = mailbox.drain().map(|one| (one.account.to_string(), one.body.len())).collect();
    let bobs: Vec<_> = order.iter().enumerate().filter(|(_, (account, _))| account == "bob").collect();
    assert_eq!(bobs.iter().map(|(at, (_, n))| (*at, *n)).collect::<Vec<_>>(), [(1, 0), (3, 1), (5, 2)]);
    assert_eq!(order.len(), ROUND_MAX.commands + 4);
    assert_eq!(mailbox.waiting(), ENTITY_MAX - ROUND_MAX.commands);
    assert_ne!(mailbox.push(command(0)), Pushed::Full, "drained commands must free their capacity");
}

#[test]
fn one_entity_may_use_half_of_the_mailboxs_byte_limit() {
    let mailbox = Mailbox::new(Duration::MAX);
    let accepted = (0..16).filter(|_| mailbox.push(command(1 << 20)) != Pushed::Full).count();
    assert_eq!(accepted, 7);
    assert_ne!(mailbox.push(command_of("alice", "f", 4 << 20)), Pushed::Full);
}

#[tokio::test]
async fn a_backlog_delays_another_entity_by_one_round_and_wakes_the_actor_again() {
    let mailbox = Mailbox::new(Duration::MAX);
    let (actor, wake_ups, ended) = actor().await;
    mailbox.attach(actor.clone());
    for bytes in [200_000, 200_001, 2, 200_003] {
        mailbox.push(command(bytes));
    }
    mailbox.push(command_of("alice", "f", 4));
    let round = || {
        assert!(mailbox.is_batch());
        mailbox.wake_received();
        mailbox.drain().map(|command| command.body.len()).collect::<Vec<_>>()
    };
    assert_eq!([round(), round(), round()], [vec![200_000, 4], vec![200_001, 2], vec![200_003]]);
    assert!(mailbox.is_empty() && !mailbox.is_batch());
    actor.drain().unwrap();
    ended.await.unwrap();
    assert_eq!(wake_ups.load(Ordering::SeqCst), 3, "expected a first wake-up, and one per round with a backlog");
}

/// Runs a round in which a command takes as many microseconds as it has bytes, and returns those numbers.
async fn timed_round(mailbox: &Mailbox, mut arrival: Option<Command>) -> Vec<usize> {
    let mut ran = vec![];
    for command in mailbox.drain() {
        tokio::time::advance(Duration::from_micros(command.body.len() as u64)).await;
        ran.push(command.body.len());
        if let Some(command) = arrival.take() {
            mailbox.push(command);
        }
    }
    ran
}

#[tokio::test(start_paused = true)]
async fn slow_commands_yield_only_when_another_entity_waits_and_keep_their_order() {
    let mailbox = Mailbox::new(Duration::from_millis(1));
    let push = |sizes: &[usize]| sizes.iter().for_each(|bytes| assert_ne!(mailbox.push(command(*bytes)), Pushed::Full));
    push(&[2_000, 2_001]);
    assert_eq!(timed_round(&mailbox, None).await, [2_000, 2_001]);
    push(&[600, 601, 602, 603]);
    assert_eq!(timed_round(&mailbox, Some(command_of("alice", "f", 1))).await, [600, 601]);
    push(&[604]);
    assert_eq!(timed_round(&mailbox, None).await, [1], "the other entity gets a proposal of its own");
    mailbox.push(command_of("alice", "f", 2));
    assert_eq!(timed_round(&mailbox, None).await, [602, 603, 2]);
    assert_eq!(timed_round(&mailbox, None).await, [604]);
    assert!(mailbox.is_empty() && !mailbox.is_batch());
}

#[test]
fn commands_that_a_round_puts_back_may_exceed_their_entitys_limit() {
    let mailbox = Mailbox::new(Duration::ZERO);
    (0..ROUND_MAX.commands).for_each(|_| assert_ne!(mailbox.push(command(0)), Pushed::Full));
    mailbox.push(command_of("alice", "f", 0));
    let round = mailbox.drain();
    (0..ENTITY_MAX).for_each(|_| assert_ne!(mailbox.push(command(0)), Pushed::Full));
    assert_eq!(round.count(), 2);
    assert_eq!(mailbox.push(command(0)), Pushed::Full);
    let rounds = std::iter::repeat_with(|| mailbox.drain().count()).take_while(|ran| *ran > 0);
    assert_eq!(rounds.sum::<usize>(), ENTITY_MAX + ROUND_MAX.commands - 1);
}

#[test]
fn a_mailbox_that_refills_during_every_round_stays_bounded() {
    let mailbox = Mailbox::new(Duration::ZERO);
    for _ in 0..5 {
        let round = mailbox.drain();
        (0..COMMANDS_MAX).for_each(|n| _ = mailbox.push(command_of("alice", &(n % 100).to_string(), 0)));
        round.for_each(drop);
        assert!(mailbox.waiting() <= 2 * COMMANDS_MAX, "{}", mailbox.waiting());
    }
}

#[test]
fn only_the_first_command_requests_an_actor() {
    let mailbox = Mailbox::new(Duration::MAX);
    assert_eq!(mailbox.push(command(0)), Pushed::NeedsActor);
    assert_eq!(mailbox.push(command(0)), Pushed::Queued);
    // No actor can be started, so the next command must request one again.
    assert_eq!(mailbox.abandon().len(), 2);
    assert_eq!(mailbox.push(command(0)), Pushed::NeedsActor);
}

#[tokio::test]
async fn an_actor_has_one_wake_up_in_flight_at_most() {
    let mailbox = Mailbox::new(Duration::MAX);
    let (actor, count, ended) = actor().await;
    mailbox.attach(actor.clone());
    mailbox.wake_received();
    (0..10).for_each(|_| assert_eq!(mailbox.push(command(0)), Pushed::Queued));
    mailbox.wake_received();
    assert_eq!(mailbox.push(command(0)), Pushed::Queued);
    actor.drain().unwrap();
    ended.await.unwrap();
    assert_eq!(count.load(Ordering::SeqCst), 3, "one wake-up at the start, one for ten commands, one for the last");
    assert_eq!(mailbox.drain().count(), 11);
}

#[tokio::test]
async fn an_actor_stops_only_if_nothing_has_arrived() {
    let mailbox = Mailbox::new(Duration::MAX);
    let (actor, _, _) = actor().await;
    mailbox.attach(actor.clone());
    assert!(!mailbox.detach(actor.get_id()), "an actor must not stop while its first wake-up is in flight");
    mailbox.wake_received();
    mailbox.push(command(0));
    assert!(!mailbox.detach(actor.get_id()));
    mailbox.wake_received();
    assert!(!mailbox.detach(actor.get_id()), "an actor must not stop while a command is waiting");
    mailbox.drain().for_each(drop);
    assert!(mailbox.detach(actor.get_id()));
    assert_eq!(mailbox.push(command(0)), Pushed::NeedsActor);
}

#[tokio::test]
async fn commands_outlive_their_actor() {
    let mailbox = Mailbox::new(Duration::MAX);
    let (first, _, ended) = actor().await;
    mailbox.attach(first.clone());
    mailbox.push(command(0));
    first.kill();
    ended.await.unwrap();
    assert!(mailbox.lost(first.get_id()), "the waiting command needs a new actor");
    let (second, _, _) = actor().await;
    mailbox.attach(second.clone());
    // The first actor's termination is reported late, or twice. The second actor must keep serving the mailbox.
    assert!(!mailbox.lost(first.get_id()));
    assert_eq!(mailbox.actor().map(|actor| actor.get_id()), Some(second.get_id()));
    assert!(mailbox.detach(first.get_id()), "an actor that was replaced may stop");
    assert_eq!(mailbox.drain().count(), 1);
}

#[tokio::test]
async fn a_dead_actor_is_noticed_by_the_next_command() {
    let mailbox = Mailbox::new(Duration::MAX);
    let (dead, _, ended) = actor().await;
    mailbox.attach(dead.clone());
    mailbox.wake_received();
    dead.kill();
    ended.await.unwrap();
    assert_eq!(mailbox.push(command(0)), Pushed::NeedsActor);
    assert!(!mailbox.is_attached());
}

#[tokio::test]
async fn an_actor_that_died_before_it_was_attached_is_replaced() {
    let mailbox = Mailbox::new(Duration::MAX);
    assert_eq!(mailbox.push(command(0)), Pushed::NeedsActor);
    let (dead, _, ended) = actor().await;
    dead.kill();
    ended.await.unwrap();
    mailbox.attach(dead.clone());
    assert!(mailbox.lost(dead.get_id()), "the waiting command needs a new actor");
}
