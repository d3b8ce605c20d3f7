//! Tests of the order in which the core writes, sends and applies (Raft §1).

use super::harness::{GROUP, Harness, encode, message};
use crate::consensus::*;
use raft::eraftpb::MessageType::{MsgAppendResponse, MsgHeartbeat, MsgHeartbeatResponse, MsgRequestVoteResponse};
use std::time::Duration;
use wire::ids::{ReplicaId, Term};

#[test]
fn three_replicas_elect_and_commit() {
    let mut harness = Harness::of(3);
    harness.elect(2);
    let ticket = harness.propose(2, "one");
    harness.run();
    harness.tick();
    assert_eq!(harness.answer(ticket), Some(&Outcome::Committed(harness.view(2).commit)));
    for id in 1..=3 {
        let view = harness.view(id);
        assert_eq!((view.leader, view.applied), (Some(ReplicaId(2)), view.commit));
    }
    let carried = harness.applied.iter().filter(|(_, entry)| entry.ticket == Some(ticket));
    assert_eq!(carried.map(|(id, _)| *id).collect::<Vec<_>>(), [2], "only the proposer knows the ticket");
}

/// Raft §1.4g, Raft §1.6: an acknowledgement is sent only after the fsync of what it acknowledges.
#[test]
fn an_acknowledgement_waits_for_its_fsync() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.at(2).holds_syncs = true;
    harness.propose(1, "one");
    harness.run();
    assert!(!harness.at(2).written.is_empty());
    assert!(!harness.kinds(2).contains(&MsgAppendResponse));
    harness.sync(2);
    assert!(harness.kinds(2).contains(&MsgAppendResponse));
}

/// Raft §1.6, P28: a `Ready` with nothing to write must wait for an earlier `Ready` that is still being written,
/// because reporting it as persisted would report all earlier ones too.
#[test]
fn an_empty_ready_is_not_reported_as_persisted_before_an_outstanding_one() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    // Let the leader become idle again, so that it announces the next commit at once.
    harness.ticks(1);
    harness.at(2).holds_syncs = true;
    harness.propose(1, "one");
    harness.run();
    let term = harness.view(1).term;
    let heartbeat = message(MsgHeartbeat, 1, 2, term.0);
    harness.give(2, Input::Message { group: GROUP, to: ReplicaId(2), bytes: encode(&heartbeat) });
    assert!(harness.kinds(2).is_empty(), "{:?}", harness.kinds(2));
    harness.sync(2);
    // These are the responses to the entry, to the append that carried the commit index, and to the heartbeat.
    assert_eq!(harness.kinds(2), [MsgAppendResponse, MsgAppendResponse, MsgHeartbeatResponse]);
    // When no write is outstanding, an empty `Ready` does not wait for any batch.
    harness.at(2).outbox.clear();
    harness.sync(2);
    harness.at(2).outbox.clear();
    harness.give(2, Input::Message { group: GROUP, to: ReplicaId(2), bytes: encode(&heartbeat) });
    assert_eq!(harness.kinds(2), [MsgHeartbeatResponse]);
    assert!(harness.at(2).written.is_empty());
}

/// Raft §1.4e: a replica applies only entries that are on its own disk.
#[test]
fn nothing_is_applied_before_it_is_on_our_disk() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.at(1).holds_syncs = true;
    let ticket = harness.propose(1, "one");
    harness.run();
    let view = harness.view(1);
    assert_eq!(view.commit, view.last, "the followers alone must be able to commit the entry");
    assert_eq!(harness.answer(ticket), None, "the reply must wait for the leader's own fsync");
    harness.at(1).holds_syncs = false;
    harness.run();
    assert_eq!(harness.answer(ticket), Some(&Outcome::Committed(view.last)));
}

/// Raft §2: the commit index is stored like the vote, even if nothing else changed. Such a write needs only ordering
/// and no fsync (Raft §1.5).
#[test]
fn a_change_of_only_the_commit_index_is_written_too() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    // Let the leader become idle again, so that it announces the next commit at once.
    harness.ticks(1);
    harness.at(2).holds_syncs = true;
    harness.propose(1, "one");
    harness.run();
    let commit = harness.view(1).commit;
    let (_, batch, sync) = harness.at(2).written.last().expect("a write");
    assert_eq!((batch.appends[0].entries.len(), *sync), (0, Sync::Order));
    assert_eq!(batch.appends[0].hard_state.map(|hard_state| hard_state.commit), Some(commit));
}

/// Raft §1.3: missed ticks are dropped.
#[test]
fn missed_ticks_are_dropped_and_not_run_later() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.cut.insert(2);
    harness.now += Duration::from_secs(30);
    for _ in 0..11 {
        harness.give(2, Input::Tick);
    }
    assert_eq!(harness.view(2).role, Role::Follower, "a pause of 30 s must count as only one tick");
    let next = harness.stands[&2].core.next_tick();
    assert_eq!(next, harness.now + harness.settings.tick);
}

/// Section 5 of the Raft paper, and Raft §1.6: a vote is on disk before it is sent, and still holds after a restart.
#[test]
fn a_vote_is_durable_before_it_is_sent() {
    let mut harness = Harness::of(3);
    harness.wait_out_refusals();
    harness.at(3).holds_syncs = true;
    let ask = |from| {
        let mut ask = message(raft::eraftpb::MessageType::MsgRequestVote, from, 3, 5);
        (ask.index, ask.log_term) = (9, 4);
        Input::Message { group: GROUP, to: ReplicaId(3), bytes: encode(&ask) }
    };
    harness.give(3, ask(1));
    assert!(harness.kinds(3).is_empty());
    harness.sync(3);
    assert_eq!(harness.kinds(3), [MsgRequestVoteResponse]);
    harness.restart(3);
    harness.wait_out_refusals();
    harness.give(3, ask(2));
    harness.sync(3);
    let answers: Vec<_> = harness.at(3).outbox.iter().map(|(_, bytes)| super::harness::decode(bytes).reject).collect();
    assert_eq!(answers, [true], "replica 3 must remember that it voted for replica 1 in this term");
    assert_eq!(harness.view(3).term, Term(5));
}
