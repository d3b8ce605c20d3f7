//! Tests which messages are dropped before raft-rs sees them (Raft §1.2).

use super::harness::{GROUP, Harness, encode, message};
use crate::consensus::*;
use bytes::Bytes;
use raft::eraftpb::MessageType::{
    MsgAppend, MsgPropose, MsgRequestPreVote, MsgRequestVote, MsgSnapshot, MsgTimeoutNow, MsgTransferLeader,
};
use raft::eraftpb::{Entry, Message};
use wire::ids::ReplicaId;

fn hear(harness: &mut Harness, at: u64, message: &Message) {
    harness.give(at, Input::Message { group: GROUP, to: ReplicaId(message.to), bytes: encode(message) });
}

/// In raft-rs, a follower would forward a proposal and answer `Ok` without an index.
#[test]
fn proposals_of_peers_are_dropped() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let last = harness.view(1).last;
    let mut propose = message(MsgPropose, 2, 1, 0);
    propose.set_entries(vec![Entry { data: Bytes::from_static(b"smuggled"), ..Entry::default() }].into());
    hear(&mut harness, 1, &propose);
    propose.to = 2;
    propose.from = 3;
    hear(&mut harness, 2, &propose);
    harness.run();
    assert_eq!(harness.view(1).last, last);
}

#[test]
fn messages_for_another_replica_are_dropped() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let term = harness.view(2).term;
    let mut append = message(MsgAppend, 1, 7, term.0 + 3);
    hear(&mut harness, 2, &append);
    append.to = 2;
    harness.give(2, Input::Message { group: GROUP, to: ReplicaId(7), bytes: encode(&append) });
    harness.give(2, Input::Message { group: GROUP, to: ReplicaId(2), bytes: Bytes::from_static(b"\xff\xff\xff") });
    assert_eq!(harness.view(2).term, term);
}

#[test]
fn a_second_leader_of_a_term_is_not_followed() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let term = harness.view(2).term;
    hear(&mut harness, 2, &message(MsgAppend, 3, 2, term.0));
    assert_eq!(harness.view(2).leader, Some(ReplicaId(1)));
}

/// A snapshot is accepted only together with its rows, and only the local node may request a leadership transfer.
#[test]
fn snapshot_and_transfer_messages_from_peers_are_dropped() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let term = harness.view(2).term;
    let mut snapshot = message(MsgSnapshot, 1, 2, term.0);
    snapshot.mut_snapshot().mut_metadata().index = 1000;
    hear(&mut harness, 2, &snapshot);
    assert!(harness.at(2).effects.iter().all(|effect| !matches!(effect, Effect::Flip { .. })));
    hear(&mut harness, 1, &message(MsgTransferLeader, 2, 1, term.0));
    harness.run();
    assert_eq!(harness.view(1).role, Role::Leader);
}

/// P25: a replica that has just started refuses votes and pre-votes for the longest election timeout.
#[test]
fn votes_are_refused_after_a_start() {
    let mut harness = Harness::of(3);
    for kind in [MsgRequestVote, MsgRequestPreVote] {
        let mut ask = message(kind, 1, 3, 9);
        (ask.index, ask.log_term) = (9, 8);
        hear(&mut harness, 3, &ask);
        harness.sync(3);
        assert!(harness.at(3).outbox.is_empty());
        assert_eq!(harness.view(3).term.0, 1, "a refused vote request must not change the term");
    }
    harness.wait_out_refusals();
    let mut ask = message(MsgRequestVote, 1, 3, 9);
    (ask.index, ask.log_term) = (9, 8);
    hear(&mut harness, 3, &ask);
    harness.sync(3);
    assert_eq!(harness.at(3).outbox.len(), 1);
}

/// P17: a damaged replica is opened but takes no part in its group. It does not vote, answer or lead.
#[test]
fn a_damaged_replica_never_votes() {
    let mut harness = Harness::of(3);
    let seed =
        ReplicaSeed { health: LogHealth::Damaged, ..ReplicaSeed::founder(GROUP, ReplicaId(3), (1..=3).map(ReplicaId)) };
    harness.open(seed);
    harness.elect(1);
    harness.wait_out_refusals();
    harness.ticks(60);
    let mut ask = message(MsgRequestVote, 1, 3, 9);
    (ask.index, ask.log_term) = (9, 8);
    hear(&mut harness, 3, &ask);
    hear(&mut harness, 3, &message(MsgTimeoutNow, 1, 3, 9));
    let (write, read) = (harness.propose(3, "x"), harness.read(3));
    harness.run();
    let test_node = harness.at(3);
    assert!(test_node.outbox.is_empty() && test_node.written.is_empty());
    assert_eq!(harness.view(3).role, Role::Damaged);
    assert_eq!(harness.answer(write), Some(&Outcome::NotLeader(None)));
    assert_eq!(harness.answer(read), Some(&Outcome::NotLeader(None)));
    harness.give(3, Input::Destroy { group: GROUP, replica: ReplicaId(3) });
    assert!(harness.stands[&3].core.view(GROUP).is_none());
}
