//! Tests of channels and sagas after a group has lost its last writes (P31).

use super::Committed;
use super::fixture::{caller, reply_of};
use super::messaging::{World, fill, group_of};
use crate::shard::{ABANDON_SAGA, Channels, RESULT_LOST, SAGA, parse_saga_key};
use crate::test_service::{GiveRequest, PassRequest};
use bytes::Bytes;
use wire::Outcome;
use wire::ids::GroupId;
use wire::rpc::RequestId;

const SENDER: &str = "a";

fn receiver() -> &'static str {
    ["b", "c", "d", "e"].into_iter().find(|name| group_of(name) != group_of(SENDER)).unwrap()
}

fn world() -> World {
    let mut world = World::new(0);
    fill(&mut world);
    world
}

/// Sends messages, and waits until they are delivered and deleted.
fn send(world: &mut World, messages: usize) {
    for _ in 0..messages {
        let request = PassRequest { entity: SENDER.into(), to: receiver().into(), by: 1 };
        let (command, _answer) = world.shards[group_of(SENDER)].command(&request, RequestId::None);
        world.run(group_of(SENDER), vec![command], vec![]);
    }
    world.heal(&mut []);
    world.left();
}

/// Sends six messages, and then rolls the sender's and the receiver's group back to their state after `sender` and
/// `receiver_kept` messages. `None` leaves that group as it is.
fn rolled_back(sender: Option<usize>, receiver_kept: Option<usize>) -> World {
    let mut world = world();
    let mut kept = vec![];
    for sent in 0..=6 {
        send(&mut world, usize::from(sent > 0));
        let ends = [(SENDER, sender), (receiver(), receiver_kept)].into_iter().filter(|(_, at)| *at == Some(sent));
        kept.extend(ends.map(|(name, _)| (group_of(name), world.shards[group_of(name)].rows.0.clone())));
    }
    for (at, mut rows) in kept {
        rows.insert(Bytes::from_static(b"\0~rebuild"), 1_u64.to_be_bytes().to_vec().into());
        world.shards[at].rows = Committed(rows);
        world.shards[at].open();
    }
    world
}

/// Returns, for each gap, how many messages the receiver lost and how many the sender lost.
fn gaps(world: &World) -> Vec<(u64, u64)> {
    let mut channels = Channels::default();
    (1..).zip(&world.shards).for_each(|(group, fixture)| channels.read(GroupId(group), &fixture.rows).unwrap());
    channels.gaps(&channels).iter().map(|gap| (gap.lost_by_receiver, gap.lost_by_sender)).collect()
}

#[test]
fn a_gap_is_found_before_and_after_its_channel_is_used_again() {
    let cases = [
        (None, Some(2), vec![(4, 0)]),
        (None, Some(0), vec![(6, 0)]),
        (Some(2), None, vec![(0, 4)]),
        (Some(0), None, vec![(0, 6)]),
        (Some(5), Some(2), vec![(3, 0)]),
        (Some(2), Some(5), vec![(0, 3)]),
        (Some(3), Some(3), vec![]),
        (Some(6), Some(6), vec![]),
    ];
    for (sender, receiver, expected) in cases {
        let mut world = rolled_back(sender, receiver);
        assert_eq!(gaps(&world), expected, "{sender:?} {receiver:?}, idle");
        let before = world.count(self::receiver());
        send(&mut world, 2);
        assert_eq!((gaps(&world), world.count(self::receiver())), (expected, before + 2), "{sender:?} {receiver:?}");
    }
}

#[test]
fn an_abandoned_saga_answers_its_caller_and_every_retry() {
    let mut world = world();
    let fixture = &mut world.shards[group_of(SENDER)];
    let request = GiveRequest { entity: SENDER.into(), to: receiver().into(), by: 1, then: String::new() };
    let (proposed, held) = fixture.propose(&request, caller("gift"));
    fixture.settle(proposed, cluster::group::Settled::Applied);
    let (_, saga) = parse_saga_key(fixture.rows.0.keys().find(|key| key[0] == SAGA).unwrap()).unwrap();

    let (mut abandon, _answer) = fixture.command(&request, RequestId::None);
    (abandon.endpoint.name, abandon.body) = (ABANDON_SAGA, wire::endpoint::encode(&saga).unwrap().into());
    let (retry, repeated) = fixture.command(&request, caller("gift"));
    world.run(group_of(SENDER), vec![abandon, retry], vec![]);
    // The abandoned saga's messages arrive late, and must do no harm.
    world.heal(&mut []);
    for answer in [held, repeated] {
        let error = reply_of::<GiveRequest>(answer).expect("answered").unwrap_err();
        assert!(error.is(&RESULT_LOST) && error.outcome == Outcome::Ran && error.id == "kit.give", "{error:?}");
    }
    assert_eq!((world.count(SENDER), world.count(receiver()), world.left()), (99, 101, vec![]));
}
