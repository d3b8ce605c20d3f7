//! Tests of replicas that know themselves to be copies (P44). Each scenario returns whether it ended safely, and must
//! fail with its mutant.

use super::harness::{GROUP, Harness, decode, message};
use crate::consensus::*;
use raft::eraftpb::MessageType::{MsgBeat, MsgRequestVote, MsgRequestVoteResponse, MsgSnapStatus};
use wire::ids::ReplicaId;

fn assert_needs(mutants: &[Mutant], is_safe: impl Fn(Settings) -> bool) {
    assert!(is_safe(Settings::default()));
    for mutant in mutants {
        let settings = Settings { mutants: Mutants::default().with(*mutant), ..Settings::default() };
        assert!(!is_safe(settings), "{mutant:?} was not detected");
    }
}

fn copy(harness: &mut Harness, id: u64) -> ReplicaSeed {
    let (log, state) = (harness.at(id).disk.clone(), harness.at(id).state.clone());
    ReplicaSeed { group: GROUP, replica: ReplicaId(id), log, state, health: LogHealth::Copied }
}

fn start(harness: &mut Harness, copy: ReplicaSeed) {
    harness.settings.boot += 1;
    harness.open(copy);
    harness.wait_out_refusals();
}

fn write(harness: &mut Harness, leader: u64) -> bool {
    let ticket = harness.propose(leader, "x");
    harness.run();
    matches!(harness.answer(ticket), Some(Outcome::Committed(_)))
}

fn has_leader(harness: &Harness, among: &[u64]) -> bool {
    among.iter().any(|id| harness.view(*id).role == Role::Leader)
}

/// Lets the copy exchange one question and answer with each of `peers`, and delivers nothing else.
fn ask(harness: &mut Harness, copy: u64, peers: &[u64]) {
    (0..harness.settings.heartbeat_ticks).for_each(|_| harness.tick_alone(copy));
    for peer in peers {
        harness.pass(copy, *peer, MsgBeat);
        harness.pass(*peer, copy, MsgSnapStatus);
    }
    harness.tick_alone(copy);
}

/// Replica 1 leads, and has committed a write with replica 2 alone. Replica 2 then starts from a copy without it.
fn after_a_forgotten_write(settings: Settings) -> Harness {
    let mut harness = Harness::with(3, settings);
    harness.elect(1);
    let old = copy(&mut harness, 2);
    harness.cut.insert(3);
    assert!(write(&mut harness, 1));
    start(&mut harness, old);
    harness.cut = [1].into();
    harness
}

#[test]
fn a_copy_and_a_lagging_replica_elect_no_leader() {
    assert_needs(&[Mutant::CopyTakesPart, Mutant::CopyAsksMajority], |settings| {
        let mut harness = after_a_forgotten_write(settings);
        harness.ticks(100);
        !has_leader(&harness, &[2, 3])
    });
}

#[test]
fn a_copy_that_has_not_caught_up_helps_no_older_log_to_win() {
    assert_needs(&[Mutant::CopyVotesForOldLog, Mutant::CopyCampaigns], |settings| {
        let mut harness = after_a_forgotten_write(settings);
        ask(&mut harness, 2, &[1, 3]);
        assert_eq!(harness.view(2).copy.unwrap().waits_for, []);
        harness.ticks(100);
        !has_leader(&harness, &[2, 3])
    });
}

#[test]
fn a_copy_catches_up_once_every_member_is_back_and_then_votes_like_any_replica() {
    let mut harness = after_a_forgotten_write(Settings::default());
    harness.ticks(100);
    assert_eq!(harness.view(2).copy.unwrap().waits_for, [ReplicaId(1)]);
    harness.cut.clear();
    harness.ticks(100);
    let copy = harness.view(2).copy.unwrap();
    assert!(copy.is_saved && copy.has_met_original && harness.view(1).serving);
    harness.cut.insert(1);
    harness.ticks(100);
    assert!(has_leader(&harness, &[2, 3]));
}

#[test]
fn a_copy_votes_for_a_new_enough_log_after_its_leader_has_gone() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let moved = copy(&mut harness, 2);
    harness.cut.insert(2);
    assert!(write(&mut harness, 1));
    start(&mut harness, moved);
    ask(&mut harness, 2, &[1, 3]);
    (0..harness.settings.heartbeat_ticks).for_each(|_| harness.tick_alone(1));
    harness.pass(1, 2, raft::eraftpb::MessageType::MsgHeartbeat);
    assert_eq!(harness.view(2).leader, Some(ReplicaId(1)));
    harness.cut = [1].into();
    harness.ticks(100);
    assert!(harness.view(3).serving);
}

#[test]
fn a_group_whose_replicas_have_all_moved_continues_from_the_newest_log() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let behind = copy(&mut harness, 2);
    assert!(write(&mut harness, 1));
    let written = harness.view(1).last;
    for moved in [copy(&mut harness, 1), behind, copy(&mut harness, 3)] {
        start(&mut harness, moved);
    }
    harness.ticks(100);
    for view in [1, 2, 3].map(|id| harness.view(id)) {
        let copy = view.copy.unwrap();
        assert!(copy.is_saved && !copy.has_met_original && view.applied > written);
    }
}

#[test]
fn a_sole_voter_that_has_moved_leads_at_once() {
    let mut harness = Harness::of(1);
    harness.elect(1);
    let moved = copy(&mut harness, 1);
    start(&mut harness, moved);
    harness.ticks(2);
    assert!(harness.view(1).serving && harness.view(1).copy.unwrap().is_saved);
}

#[test]
fn a_deposed_leader_commits_nothing_with_a_copy() {
    assert_needs(&[Mutant::CopyKeepsTerm], |settings| {
        let mut harness = Harness::with(3, settings);
        harness.elect(1);
        let old = copy(&mut harness, 2);
        // Replica 1 is paused, so it does not notice that it has lost its quorum.
        let paused = harness.stands.remove(&1).unwrap();
        harness.elect(3);
        assert!(write(&mut harness, 3));
        start(&mut harness, old);
        harness.stands.insert(1, paused);
        ask(&mut harness, 2, &[1, 3]);
        harness.cut.insert(3);
        !write(&mut harness, 1)
    });
}

#[test]
fn a_copy_casts_no_second_vote_in_a_term() {
    assert_needs(&[Mutant::CopyVotesAgain], |settings| {
        let mut harness = Harness::with(3, settings);
        let old = copy(&mut harness, 2);
        harness.elect(1);
        start(&mut harness, old);
        ask(&mut harness, 2, &[1, 3]);
        let leader = harness.view(1);
        let mut request = message(MsgRequestVote, 3, 2, leader.term.0);
        (request.log_term, request.index) = (leader.last_term.0, leader.last.0);
        harness.receive(&request);
        harness.sync(2);
        let mut sent = harness.at(2).outbox.iter().map(|(_, bytes)| decode(bytes));
        sent.find(|answer| answer.get_msg_type() == MsgRequestVoteResponse).unwrap().reject
    });
}

#[test]
fn a_copy_waits_for_members_that_were_added_after_it_was_made() {
    assert_needs(&[Mutant::CopyKeepsMembers, Mutant::CopySkipsLearners], |settings| {
        let mut harness = Harness::with(2, settings);
        harness.elect(1);
        let old = copy(&mut harness, 2);
        harness.add_learner(1, 3);
        // Replicas 2 and 3 could by now be a quorum of voters, although replica 1 knows of no such change.
        harness.cut.insert(1);
        start(&mut harness, old);
        ask(&mut harness, 2, &[1]);
        harness.view(2).copy.unwrap().waits_for == [ReplicaId(3)]
    });
}

#[test]
fn a_copy_ignores_answers_to_an_earlier_process() {
    assert_needs(&[Mutant::CopyTakesOldAnswers], |settings| {
        let mut harness = Harness::with(2, settings);
        harness.elect(1);
        let old = copy(&mut harness, 2);
        start(&mut harness, old.clone());
        harness.tick_alone(2);
        harness.pass(2, 1, MsgBeat);
        start(&mut harness, old);
        harness.pass(1, 2, MsgSnapStatus);
        harness.tick_alone(2);
        harness.view(2).copy.unwrap().waits_for == [ReplicaId(1)]
    });
}

#[test]
fn a_copy_is_saved_only_when_what_it_has_learned_is_on_disk() {
    assert_needs(&[Mutant::CopySavedBeforeSync], |settings| {
        let mut harness = Harness::with(3, settings);
        harness.cut.insert(2);
        let old = copy(&mut harness, 2);
        harness.elect(1);
        start(&mut harness, old);
        ask(&mut harness, 2, &[1, 3]);
        harness.at(2).holds_syncs = true;
        let leader = harness.view(1);
        let mut append = message(raft::eraftpb::MessageType::MsgAppend, 1, 2, leader.term.0);
        (append.log_term, append.index) = (1, 1);
        append.entries.push(raft::eraftpb::Entry { term: leader.term.0, index: 2, ..Default::default() });
        harness.receive(&append);
        assert_eq!(harness.view(2).last, leader.last);
        let is_saved_early = harness.view(2).copy.unwrap().is_saved;
        harness.sync(2);
        assert!(harness.view(2).copy.unwrap().is_saved);
        !is_saved_early
    });
}
