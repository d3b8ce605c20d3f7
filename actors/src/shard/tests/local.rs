//! Tests of local delivery, and of the commits and rows that a chain of messages costs (P7, P9).

use super::fixture::{Answer, bump, reply_of, session};
use super::messaging::{World, group_of};
use crate::test_service::{DENIED, GiveRequest, PassRequest};
use cluster::group::Settled;
use wire::rpc::RequestId;

/// The seeds that select a `World`'s local delivery mode: enabled, limited to one message, and disabled, respectively.
const ON: u64 = 0;
const ONE_MESSAGE: u64 = 1;
const OFF: u64 = 2;

/// Returns another entity, which is in the same group as `entity` if `is_local` is set, and in a different group
/// otherwise.
fn other(entity: &str, is_local: bool) -> String {
    (0..).map(|n| format!("b{n}")).find(|name| (group_of(name) == group_of(entity)) == is_local).unwrap()
}

fn submit(world: &mut World, entity: &str, request: &impl sdk::Request, id: RequestId) -> Answer {
    let (command, answer) = world.shards[group_of(entity)].command(request, id);
    world.run(group_of(entity), vec![command], vec![]);
    answer
}

fn world_with_funds(seed: u64, entity: &str) -> World {
    let mut world = World::new(seed);
    let _answer = submit(&mut world, entity, &bump(entity, 100), RequestId::None);
    world.apply(group_of(entity));
    world
}

/// Sends an amount to `to` and back, which takes two messages, like a wallet's transfer.
fn round_trip(world: &mut World, to: &str) -> Answer {
    let request = GiveRequest { entity: "a".into(), to: to.into(), by: 5, then: "a".into() };
    submit(world, "a", &request, session(1, 1))
}

/// Returns the number of rows that each log entry of a round trip writes, until the caller gets its reply.
fn rows_of_round_trip(seed: u64, is_local: bool) -> Vec<usize> {
    let mut world = world_with_funds(seed, "a");
    let mut answer = round_trip(&mut world, &other("a", is_local));
    let mut rows = vec![];
    while let Some(at) = world.proposed.iter().position(|proposed| !proposed.is_empty()) {
        rows.push(world.proposed[at][0].entry.ops.len());
        world.apply(at);
        world.deliver_all();
    }
    assert!(answer.try_recv().unwrap().is_ok());
    assert_eq!(world.count("a"), 100);
    assert!(world.left().is_empty());
    rows
}

#[test]
fn locally_delivered_messages_share_one_log_entry_and_are_not_stored() {
    // The one entry writes three rows: the entity's counter, the idempotency record and the deletion of the saga.
    assert_eq!(rows_of_round_trip(ON, true), [3]);
    assert_eq!(rows_of_round_trip(ONE_MESSAGE, true), [5, 4]);
    assert_eq!(rows_of_round_trip(OFF, true).len(), 3);
}

#[test]
fn a_message_that_sends_exactly_one_further_message_sends_no_saga_report() {
    // These are the rows of each log entry. The second entry holds only the return message, its channel's row and the
    // high-water mark. A saga report would add to it.
    assert_eq!(rows_of_round_trip(ON, false), [5, 3, 6]);
}

#[test]
fn a_local_chain_is_lost_as_a_whole_and_its_reply_waits_for_the_commit() {
    let mut world = world_with_funds(ON, "a");
    let (at, to) = (group_of("a"), other("a", true));
    let request = GiveRequest { entity: "a".into(), to: to.clone(), by: 5, then: String::new() };
    let mut answer = submit(&mut world, "a", &request, session(1, 1));
    assert!(answer.try_recv().is_err());
    let proposed = world.proposed[at].pop_front().unwrap();
    world.shards[at].settle(proposed, Settled::NotRun);
    assert!(answer.try_recv().unwrap().is_err());
    world.shards[at].open();
    for _ in 0..2 {
        let answer = submit(&mut world, "a", &request, session(1, 1));
        world.apply(at);
        assert_eq!(reply_of::<GiveRequest>(answer).unwrap().unwrap().count, 95);
        assert_eq!((world.count("a"), world.count(&to)), (95, 5));
    }
}

#[test]
fn a_rejected_local_message_is_undone_in_the_same_entry() {
    let from = other("full", true);
    let mut world = world_with_funds(ON, &from);
    let request = GiveRequest { entity: from.clone(), to: "full".into(), by: 5, then: String::new() };
    let answer = submit(&mut world, &from, &request, session(1, 1));
    world.apply(group_of(&from));
    assert!(reply_of::<GiveRequest>(answer).unwrap().unwrap_err().is(&DENIED));
    assert_eq!((world.count(&from), world.left().len()), (100, 0));
}

/// A message that will be parked goes through the outbox, and the next message must wait behind it.
#[test]
fn no_message_overtakes_the_outbox_and_local_delivery_resumes_afterwards() {
    let (to, at) = (other("full", true), group_of("full"));
    let mut world = World::new(ON);
    let pass = |world: &mut World, to: &str| {
        let request = PassRequest { entity: "full".into(), to: to.into(), by: 1 };
        let _answer = submit(world, "full", &request, RequestId::None);
        world.apply(at);
    };
    pass(&mut world, "full");
    pass(&mut world, &to);
    assert_eq!(world.count(&to), 0);
    world.heal(&mut []);
    assert_eq!((world.count(&to), world.left().len()), (1, 1));
    pass(&mut world, &to);
    assert_eq!(world.count(&to), 2);
}

#[test]
fn large_messages_and_those_of_a_command_that_frees_space_go_through_the_outbox() {
    let large = (0..).map(|n| format!("{}{n}", "b".repeat(300_000))).find(|name| group_of(name) == group_of("a"));
    for (to, frees) in [(large.unwrap(), false), (other("a", true), true)] {
        let (mut world, at) = (World::new(ON), group_of("a"));
        let request = PassRequest { entity: "a".into(), to, by: 1 };
        let (mut command, _answer) = world.shards[at].command(&request, RequestId::None);
        command.endpoint.frees = frees;
        world.run(at, vec![command], vec![]);
        world.apply(at);
        assert_eq!(world.left().iter().map(|key| key[0]).collect::<Vec<_>>(), [crate::shard::outbox::MESSAGE]);
    }
}
