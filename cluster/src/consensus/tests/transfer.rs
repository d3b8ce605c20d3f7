//! Tests that a leadership transfer succeeds at the first attempt, or at the next if a message was lost (Raft §4, §6).

use super::harness::{GROUP, Harness};
use crate::consensus::*;
use wire::ids::ReplicaId;

fn hand_over(harness: &mut Harness, from: u64, to: u64) {
    harness.give(from, Input::Transfer { group: GROUP, to: ReplicaId(to) });
}

#[test]
fn a_just_started_replica_votes_for_the_transfer_target() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.restart(3);
    harness.tick();
    hand_over(&mut harness, 1, 2);
    harness.at(2).holds_syncs = true;
    harness.run();
    // Only the replica that has just started is left to vote.
    harness.cut.insert(1);
    harness.at(2).holds_syncs = false;
    harness.run();
    assert_eq!(harness.view(2).role, Role::Leader);
}

#[test]
fn a_lost_transfer_message_is_resent_without_restarting_the_timeout() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    hand_over(&mut harness, 1, 2);
    harness.at(1).outbox.clear();
    harness.tick_alone(1);
    harness.run();
    assert_eq!(harness.view(2).role, Role::Leader);
    // A transfer that is never accepted still times out, however often it is repeated.
    harness.cut.insert(3);
    for _ in 0..harness.settings.election_ticks {
        hand_over(&mut harness, 2, 3);
        harness.tick();
    }
    let proposed = harness.propose(2, "after");
    harness.run();
    assert!(matches!(harness.answer(proposed), Some(Outcome::Committed(_))));
}

#[test]
fn a_responding_peer_stays_active_and_a_silent_peer_soon_becomes_inactive() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let active = |harness: &Harness| -> Vec<bool> { harness.view(1).peers.iter().map(|peer| peer.active).collect() };
    for _ in 0..3 * harness.settings.election_ticks {
        harness.tick();
        assert_eq!(active(&harness), [true, true]);
    }
    harness.cut.insert(3);
    harness.ticks(2 * harness.settings.election_ticks);
    assert_eq!(active(&harness), [true, false]);
}
