//! Tests of membership changes (Raft §4).

use super::harness::Harness;
use crate::consensus::*;
use wire::ids::ReplicaId;

fn refused(why: ChangeRejection) -> Option<Outcome> {
    Some(Outcome::Refused(why))
}

#[test]
fn a_group_grows_from_one_voter_to_three_and_then_swaps_a_voter() {
    let mut harness = Harness::of(1);
    harness.elect(1);
    for id in [2, 3, 4] {
        harness.add_learner(1, id);
        if id < 4 {
            let ticket = harness.change(1, Change::Promote(ReplicaId(id)));
            harness.run();
            harness.ticks(6);
            assert!(
                matches!(harness.answer(ticket), Some(Outcome::Committed(_))),
                "{id}: {:?}",
                harness.answer(ticket)
            );
        }
    }
    let ticket = harness.change(1, Change::Swap { into: ReplicaId(4), out: ReplicaId(2) });
    harness.run();
    harness.ticks(6);
    assert!(matches!(harness.answer(ticket), Some(Outcome::Committed(_))));
    let conf = harness.view(1).conf;
    assert_eq!(conf.voters, [ReplicaId(1), ReplicaId(3), ReplicaId(4)]);
    assert!(conf.voters_outgoing.is_empty(), "joint consensus must end automatically");
}

/// Without the flush, an idle group whose nodes all crash would revert to its previous voters, and wait for one that
/// may be gone permanently.
#[test]
fn every_replica_flushes_after_applying_a_change_of_voters() {
    let flushes = |harness: &mut Harness, id| {
        let effects = std::mem::take(&mut harness.at(id).effects);
        effects.iter().filter(|effect| matches!(effect, Effect::Flush { .. })).count()
    };
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.add_learner(1, 4);
    harness.ticks(6);
    for id in 1..=4 {
        assert_eq!(flushes(&mut harness, id), 0, "replica {id}: adding a learner must cause no flush");
    }
    harness.at(2).holds_applies = true;
    harness.change(1, Change::Promote(ReplicaId(4)));
    harness.run();
    harness.ticks(6);
    assert_eq!(flushes(&mut harness, 2), 0, "a replica must not flush before it applies the change");
    harness.at(2).holds_applies = false;
    harness.run();
    for id in 1..=4 {
        assert_eq!(flushes(&mut harness, id), 1, "replica {id}");
    }
}

/// Seed 20270201645 of the `cluster` simulation found this.
#[test]
fn a_change_that_finds_the_log_full_does_not_block_the_next_one() {
    let settings = Settings { message_bytes_max: 400, uncommitted_bytes_max: 400, ..Settings::default() };
    let mut harness = Harness::with(3, settings);
    harness.elect(1);
    harness.propose(1, "x".repeat(400).leak());
    let first = harness.change(1, Change::AddLearner(ReplicaId(8)));
    harness.run();
    assert_eq!(harness.answer(first), Some(&Outcome::NotRun));
    let second = harness.change(1, Change::AddLearner(ReplicaId(8)));
    harness.run();
    assert!(matches!(harness.answer(second), Some(Outcome::Committed(_))), "{:?}", harness.answer(second));
}

/// Only one change may be pending. raft-rs returns `Ok` for a second one but turns it into an empty entry.
#[test]
fn a_second_change_is_refused_until_the_first_is_applied() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.at(1).holds_applies = true;
    harness.change(1, Change::AddLearner(ReplicaId(8)));
    harness.run();
    let second = harness.change(1, Change::AddLearner(ReplicaId(9)));
    assert_eq!(harness.answer(second).cloned(), refused(ChangeRejection::ChangePending));
    harness.at(1).holds_applies = false;
    harness.run();
    let third = harness.change(1, Change::AddLearner(ReplicaId(9)));
    harness.run();
    assert!(matches!(harness.answer(third), Some(Outcome::Committed(_))));
}

#[test]
fn invalid_changes_are_rejected_with_their_reason() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let cases = [
        (Change::Remove(ReplicaId(1)), ChangeRejection::Leader),
        (Change::Demote(ReplicaId(1)), ChangeRejection::Leader),
        (Change::Promote(ReplicaId(9)), ChangeRejection::Impossible),
        (Change::AddLearner(ReplicaId(2)), ChangeRejection::Impossible),
        (Change::Remove(ReplicaId(9)), ChangeRejection::Impossible),
        (Change::Swap { into: ReplicaId(2), out: ReplicaId(3) }, ChangeRejection::Impossible),
    ];
    for (change, why) in cases {
        let ticket = harness.change(1, change.clone());
        assert_eq!(harness.answer(ticket).cloned(), refused(why), "{change:?}");
    }
    let elsewhere = harness.change(2, Change::AddLearner(ReplicaId(9)));
    assert_eq!(harness.answer(elsewhere), Some(&Outcome::NotLeader(Some(ReplicaId(1)))));
}

/// A learner becomes a voter only when it is near the end of the log.
#[test]
fn a_learner_far_behind_is_not_promoted() {
    let mut harness = Harness::of(1);
    harness.elect(1);
    harness.change(1, Change::AddLearner(ReplicaId(2)));
    harness.run();
    let early = harness.change(1, Change::Promote(ReplicaId(2)));
    assert_eq!(harness.answer(early).cloned(), refused(ChangeRejection::Behind));
}

/// This is a regression test for a bug found by seeds 535 and 670 of the `storm` simulation.
#[test]
fn a_voter_is_not_removed_if_the_rest_need_a_just_crashed_replica_for_a_quorum() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.cut.insert(3);
    let living = harness.change(1, Change::Remove(ReplicaId(2)));
    harness.run();
    harness.ticks(25);
    assert_eq!(harness.answer(living).cloned(), refused(ChangeRejection::NoQuorum));
    harness.change(1, Change::Remove(ReplicaId(3)));
    harness.run();
    assert_eq!(harness.view(1).conf.voters, [ReplicaId(1), ReplicaId(2)]);
}

#[test]
fn the_last_voter_cannot_be_removed() {
    let mut harness = Harness::with(1, Settings { leader_may_leave: true, ..Settings::default() });
    harness.elect(1);
    let ticket = harness.change(1, Change::Remove(ReplicaId(1)));
    assert_eq!(harness.answer(ticket).cloned(), refused(ChangeRejection::Impossible));
}

/// A leader that is removed or demoted steps down by itself, and serves no more reads.
#[test]
fn a_leader_that_is_no_longer_a_voter_steps_down() {
    for change in [Change::Remove(ReplicaId(1)), Change::Demote(ReplicaId(1))] {
        let mut harness = Harness::with(2, Settings { leader_may_leave: true, ..Settings::default() });
        harness.elect(1);
        harness.change(1, change);
        harness.run();
        assert_ne!(harness.view(1).role, Role::Leader);
        harness.cut.insert(1);
        let read = harness.read(1);
        harness.run();
        assert_eq!(harness.answer(read), None);
        assert_eq!(harness.stands[&1].core.lease(super::harness::GROUP, harness.now), None);
        harness.elect(2);
    }
}

/// P13: a leader whose clock cannot be trusted gives up its leadership.
#[test]
fn a_leader_steps_down_on_request() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.give(1, Input::StepDown { group: super::harness::GROUP });
    assert_eq!(harness.view(1).role, Role::Follower);
}

#[test]
fn leadership_is_handed_over() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.give(1, Input::Transfer { group: super::harness::GROUP, to: ReplicaId(3) });
    harness.run();
    assert_eq!(harness.view(3).role, Role::Leader);
    assert_eq!(harness.view(1).leader, Some(ReplicaId(3)));
}

/// Raft §4: a removed replica keeps voting until it is destroyed.
#[test]
fn a_removed_replica_still_votes() {
    let mut harness = Harness::of(2);
    harness.elect(1);
    let kept = harness.at(1).state.clone();
    harness.change(1, Change::Remove(ReplicaId(2)));
    harness.run();
    harness.tick();
    // Replica 1 forgets that the removal was committed: its state was not flushed and its commit index was not synced.
    harness.at(1).state = kept;
    let hard_state = &mut harness.at(1).disk.hard_state;
    hard_state.commit = wire::ids::Index(hard_state.commit.0 - 1);
    harness.restart(1);
    assert_eq!(harness.view(1).conf.voters.len(), 2, "replica 2 must count as a voter again");
    harness.elect(1);
    assert_eq!(harness.view(1).conf.voters, [ReplicaId(1)]);
}
