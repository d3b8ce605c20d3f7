//! Tests that a parked message is resent or dropped once, whichever node leads and however often that is requested (P7,
//! P8).

use super::fixture::{Answer, HOUR, bump, caller};
use super::messaging::{World, group_of};
use crate::messaging::{IncomingBatch, Invocation, Message, MessageBatch, MessageKind, ShardAddress};
use crate::shard::{Command, ParkedFilter, ParkedId, ReplyTo, ScanLimit, Unpark, find_parked, read_parked, unpark};
use crate::test_service::{self, PassRequest, TakeRequest};
use rand::Rng;
use std::sync::Arc;
use tokio::sync::oneshot;
use wire::Endpoint;
use wire::error::reasons;
use wire::ids::GroupId;
use wire::rpc::RequestId;

const LIMIT: ScanLimit = ScanLimit { rows: 1000, bytes: 1 << 20 };

/// Returns the id of each message that is parked at the entity `shut`, and the amount that the message carries.
fn parked(world: &World) -> Vec<(ParkedId, i64)> {
    let at = group_of("shut");
    let wanted = ParkedFilter { service: "kit", account: "", after: None, limit: LIMIT };
    let (found, more) = find_parked(&world.shards[at].rows, GroupId(at as u64 + 1), &wanted).unwrap();
    assert!(!more);
    let by = |row: &[u8]| {
        let parked = read_parked(row).unwrap();
        let request: TakeRequest = serde_json::from_slice(&parked.invocation().unwrap().0.body.0).unwrap();
        request.by
    };
    found.into_iter().map(|(id, row)| (id, by(&row))).collect()
}

fn command(world: &World, id: &ParkedId, how: Unpark) -> (Command, Answer) {
    let (reply, answer) = oneshot::channel();
    let command = Command {
        account: id.account().into(),
        entity: "".into(),
        endpoint: Endpoint::of::<PassRequest>(),
        run: unpark(id, how, Arc::new(test_service::service())),
        request_id: RequestId::None,
        body: Default::default(),
        deadline: world.shards[0].now.instant + HOUR,
        disk_full: None,
        reply: ReplyTo::new(reply),
    };
    (command, answer)
}

/// Whether the reply says that the message was still parked.
fn was_there(mut answer: Answer) -> bool {
    wire::endpoint::decode(&answer.try_recv().unwrap().unwrap()).unwrap()
}

fn ask(world: &mut World, id: &ParkedId, how: Unpark) -> Answer {
    let (command, answer) = command(world, id, how);
    world.run(group_of("shut"), vec![command], vec![]);
    answer
}

fn call<R: sdk::Request>(world: &mut World, entity: &str, request: &R, id: &str) {
    let at = group_of(entity);
    let (command, _answer) = world.shards[at].command(request, caller(id));
    world.run(at, vec![command], vec![]);
}

/// Sends an amount from the entity `a` to the entity `shut`, which rejects it.
fn pass(world: &mut World, by: i64) {
    let request = PassRequest { entity: "a".into(), to: "shut".into(), by };
    call(world, "a", &request, &format!("pass {by}"));
}

#[test]
fn a_resent_message_is_new_and_is_parked_again_if_it_is_rejected_again() {
    let mut world = World::new(1);
    pass(&mut world, 5);
    world.heal(&mut []);
    let (first, _) = parked(&world).pop().unwrap();
    assert!(first.to_string().starts_with("kit."), "{first}");
    // The resend is requested twice in one entry and once more afterwards, but the message is sent only once.
    let (one, first_answer) = command(&world, &first, Unpark::Retry);
    let (two, late) = command(&world, &first, Unpark::Retry);
    world.run(group_of("shut"), vec![one, two], vec![]);
    world.apply(group_of("shut"));
    assert!(was_there(first_answer) && !was_there(late));
    let again = ask(&mut world, &first, Unpark::Retry);
    world.heal(&mut []);
    assert!(!was_there(again));
    let left = parked(&world);
    assert!(left.len() == 1 && left[0].0 != first && left[0].1 == 5, "must be parked under a new id: {left:?}");
    call(&mut world, "shut", &bump("shut", 100), "open");
    world.heal(&mut []);
    let first_answer = ask(&mut world, &left[0].0, Unpark::Retry);
    world.heal(&mut []);
    assert!(was_there(first_answer) && parked(&world).is_empty());
    assert_eq!(world.count("shut"), 105);
}

#[test]
fn a_parked_undo_can_be_resent_and_a_dropped_message_is_never_delivered() {
    let mut world = World::new(2);
    let request = |by| TakeRequest { entity: "shut".into(), by, then: String::new() };
    let letter = |by| Invocation {
        endpoint: "Take".into(),
        entity: "shut".into(),
        body: wire::Bytes(serde_json::to_vec(&request(by)).unwrap()),
    };
    let message = |by| Message { account: "alice".into(), what: MessageKind::Undo(letter(by)), link: None, sent_ns: 1 };
    let to = ShardAddress { service: "kit".into(), group: GroupId(group_of("shut") as u64 + 1) };
    let from = ShardAddress { service: "other".into(), group: GroupId(1) };
    let batch = MessageBatch { from, to, first: 1, messages: vec![message(7), message(70)] };
    world.run(group_of("shut"), vec![], vec![IncomingBatch { batch, disk_full: None, reply: Box::new(|_| {}) }]);
    call(&mut world, "shut", &bump("shut", 100), "open");
    world.heal(&mut []);
    let undos = parked(&world);
    assert_eq!(undos.iter().map(|(_, by)| *by).collect::<Vec<_>>(), [7, 70]);
    let (retried, dropped) = (ask(&mut world, &undos[0].0, Unpark::Retry), ask(&mut world, &undos[1].0, Unpark::Drop));
    let late = ask(&mut world, &undos[1].0, Unpark::Retry);
    world.heal(&mut []);
    assert!(was_there(retried) && was_there(dropped) && !was_there(late));
    assert_eq!((world.count("shut"), parked(&world).len()), (107, 0));
}

#[test]
fn a_message_for_an_endpoint_that_this_binary_lacks_stays_parked() {
    let mut world = World::new(3);
    pass(&mut world, 5);
    world.heal(&mut []);
    let (id, _) = parked(&world).pop().unwrap();
    let other = Arc::new(sdk::Service::new("kit", "An older program's"));
    let (mut command, mut answer) = command(&world, &id, Unpark::Retry);
    command.run = unpark(&id, Unpark::Retry, other);
    world.run(group_of("shut"), vec![command], vec![]);
    let refused = answer.try_recv().unwrap().unwrap_err();
    assert!(refused.is(&reasons::NO_SUCH_ENDPOINT) && refused.detail.contains("kit.Take"), "{refused}");
    assert_eq!(parked(&world).len(), 1);
}

#[test]
fn a_page_continues_where_the_previous_one_ended() {
    let mut world = World::new(4);
    (1..=70).for_each(|by| pass(&mut world, by));
    world.heal(&mut []);
    let at = group_of("shut");
    let group = GroupId(at as u64 + 1);
    let page = |after: Option<&ParkedId>, account, rows, bytes| {
        let wanted = ParkedFilter { service: "kit", account, after, limit: ScanLimit { rows, bytes } };
        find_parked(&world.shards[at].rows, group, &wanted).unwrap()
    };
    let all = parked(&world);
    assert_eq!(all.len(), 70);
    let (mut seen, mut after) = (vec![], None);
    loop {
        let (rows, more) = page(after.as_ref(), "alice", 33, LIMIT.bytes);
        seen.extend(rows.into_iter().map(|(id, _)| id));
        after = seen.last().cloned();
        if !more {
            break;
        }
    }
    assert_eq!(seen, all.into_iter().map(|(id, _)| id).collect::<Vec<_>>());
    assert_eq!((page(None, "bob", 33, LIMIT.bytes).0.len(), page(None, "alic", 33, LIMIT.bytes).0.len()), (0, 0));
    let (small, more) = page(None, "", 33, 1);
    assert!(small.len() == 1 && more, "a page must hold one message even if it exceeds the byte limit");
    // A row with the cursor's key comes after the cursor only if its group is later than the cursor's group.
    let other = |group| {
        let wanted = ParkedFilter { service: "kit", account: "", after: seen.first(), limit: LIMIT };
        find_parked(&world.shards[at].rows, group, &wanted).unwrap().0.len()
    };
    assert_eq!((other(group), other(GroupId(group.0 + 1)), other(GroupId(group.0 - 1))), (69, 70, 69));
}

/// Leaders change, batches are lost and duplicated, and operators repeat their requests. A resent message arrives once,
/// and a dropped one never arrives.
#[test]
fn p7_a_parked_message_is_resent_once_or_dropped_despite_leader_changes() {
    let seeds = std::env::var("SEEDS").ok().and_then(|n| n.parse().ok()).unwrap_or(100);
    for seed in 0..seeds {
        let mut world = World::new(seed);
        (0..12).for_each(|n| pass(&mut world, 1 << n));
        world.heal(&mut []);
        let dropped = |by: i64| by.trailing_zeros().is_multiple_of(3);
        let opens_at = world.random.random_range(0..150);
        for turn in 0..300 {
            if turn == opens_at {
                call(&mut world, "shut", &bump("shut", 1 << 20), "open");
                world.apply(group_of("shut"));
            }
            for (id, by) in parked(&world) {
                if world.random.random_bool(0.2) {
                    drop(ask(&mut world, &id, if dropped(by) { Unpark::Drop } else { Unpark::Retry }));
                }
            }
            (0..6).for_each(|_| world.step(true));
        }
        world.heal(&mut []);
        if world.count("shut") < 1 << 20 {
            // The command that makes the entity `shut` accept messages was lost in a leader change, so repeat it.
            call(&mut world, "shut", &bump("shut", 1 << 20), "open");
        }
        world.heal(&mut []);
        for (id, by) in parked(&world) {
            drop(ask(&mut world, &id, if dropped(by) { Unpark::Drop } else { Unpark::Retry }));
        }
        world.heal(&mut []);
        let sent: i64 = (0..12).map(|n| 1 << n).filter(|by| !dropped(*by)).sum();
        assert_eq!((world.count("shut"), parked(&world).len()), ((1 << 20) + sent, 0), "seed {seed}");
    }
}
