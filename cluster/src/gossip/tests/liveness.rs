//! Tests of the failure detector. They use no clock.

use super::super::failure_detector::{FailureDetector, InstanceId, Observation};
use super::super::member::{Liveness, Member};
use super::super::{DuplicateNode, TUNING};
use std::net::SocketAddr;
use std::time::Duration;
use wire::ids::{Incarnation, NodeId};

const TICK: Duration = TUNING.tick;

fn id(node: u64, incarnation: u64, place: u8) -> InstanceId {
    let address = SocketAddr::from(([10, 0, node as u8, place], 7070));
    InstanceId { node: NodeId(node), incarnation: Incarnation(incarnation), address }
}

fn heard(id: InstanceId, heartbeat: u64) -> Observation {
    let member = Member {
        node: id.node,
        incarnation: id.incarnation,
        listen: id.address.to_string(),
        http: String::new(),
        version: String::new(),
        zone: String::new(),
    };
    Observation { id, heartbeat, member, topology_version: 0 }
}

fn update_liveness() -> FailureDetector {
    FailureDetector::new(id(1, 5, 0), TUNING)
}

/// Runs some ticks in which these instances send heartbeats. Their heartbeat counters start at `from` and increase.
fn beat(detector: &mut FailureDetector, ids: &[InstanceId], from: u64, ticks: u64) {
    for tick in 0..ticks {
        detector.poll(TICK, ids.iter().map(|id| heard(*id, from + tick)));
    }
}

/// Runs some ticks in which chitchat knows these instances but their heartbeats do not increase.
fn silence(detector: &mut FailureDetector, ids: &[InstanceId], at: u64, ticks: u32) {
    for _ in 0..ticks {
        detector.poll(TICK, ids.iter().map(|id| heard(*id, at)));
    }
}

fn verdicts(detector: &FailureDetector) -> Vec<(u64, u64, Liveness)> {
    let others = detector.others();
    others.iter().map(|seen| (seen.member.node.0, seen.member.incarnation.0, seen.health)).collect()
}

const SUSPECT: u32 = (TUNING.suspect.as_millis() / TUNING.tick.as_millis()) as u32;

#[test]
fn a_node_without_fresh_heartbeats_is_neither_alive_nor_dead() {
    let (mut detector, stale) = (update_liveness(), id(2, 1, 0));
    silence(&mut detector, &[stale], 400, 10 * SUSPECT);
    assert_eq!(verdicts(&detector), []);
    // A single increase much later only means that another node relayed old information.
    silence(&mut detector, &[stale], 401, 10 * SUSPECT);
    assert_eq!(verdicts(&detector), []);
    beat(&mut detector, &[stale], 402, 2);
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Alive)]);
}

#[test]
fn a_silent_node_is_dead_and_two_heartbeats_revive_it() {
    let (mut detector, peer) = (update_liveness(), id(2, 1, 0));
    beat(&mut detector, &[peer], 1, 20);
    silence(&mut detector, &[peer], 20, SUSPECT);
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Alive)], "the peer must stay alive until the timeout");
    silence(&mut detector, &[peer], 20, 1);
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Dead)]);
    assert_eq!(detector.others()[0].since, Duration::ZERO);
    silence(&mut detector, &[peer], 21, 5);
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Dead)], "a single heartbeat may be stale");
    silence(&mut detector, &[peer], 22, 1);
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Alive)]);
}

#[test]
fn a_late_poll_declares_no_peer_dead() {
    let (mut detector, peer) = (update_liveness(), id(2, 1, 0));
    beat(&mut detector, &[peer], 1, 20);
    silence(&mut detector, &[peer], 20, SUSPECT);
    // This process was suspended for a minute, just before it would have declared the peer dead.
    assert!(detector.poll(Duration::from_secs(60), [heard(peer, 20)]));
    silence(&mut detector, &[peer], 20, SUSPECT / 2);
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Alive)], "the peer gets half the timeout again");
    silence(&mut detector, &[peer], 20, 1);
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Dead)], "the peer gets no more than half the timeout");
}

#[test]
fn a_node_starved_of_cpu_declares_no_peer_dead() {
    let (mut detector, peer) = (update_liveness(), id(2, 1, 0));
    beat(&mut detector, &[peer], 1, 20);
    for _ in 0..100 {
        assert!(detector.poll(2 * TUNING.late, [heard(peer, 20)]));
    }
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Alive)]);
}

#[test]
fn dead_nodes_are_forgotten_after_a_timeout() {
    let (mut detector, peer) = (update_liveness(), id(2, 1, 0));
    beat(&mut detector, &[peer], 1, 20);
    let minutes = |detector: &mut FailureDetector, minutes: u32| silence(detector, &[], 0, minutes * 600);
    minutes(&mut detector, 15);
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Dead)]);
    minutes(&mut detector, 1);
    assert_eq!(verdicts(&detector), []);
}

#[test]
fn a_newer_incarnation_replaces_the_older_once_it_sends_heartbeats() {
    let (mut detector, old, new) = (update_liveness(), id(2, 1, 0), id(2, 2, 0));
    beat(&mut detector, &[old], 1, 20);
    detector.poll(TICK, [heard(old, 20), heard(new, 1)]);
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Alive)]);
    detector.poll(TICK, [heard(old, 20), heard(new, 2)]);
    assert_eq!(verdicts(&detector), [(2, 2, Liveness::Alive)]);
    // The newer incarnation represents the node even if only the older one still runs, as can happen with a copied data
    // directory.
    for tick in 0..2 * u64::from(SUSPECT) {
        detector.poll(TICK, [heard(old, 21 + tick), heard(new, 2)]);
    }
    assert_eq!(verdicts(&detector), [(2, 2, Liveness::Dead)]);
}

#[test]
fn a_live_process_is_preferred_among_those_with_the_same_incarnation() {
    let (mut detector, first, second) = (update_liveness(), id(2, 1, 0), id(2, 1, 1));
    beat(&mut detector, &[first, second], 1, 20);
    assert_eq!(detector.others().len(), 1);
    for tick in 0..2 * u64::from(SUSPECT) {
        detector.poll(TICK, [heard(first, 20), heard(second, 21 + tick)]);
    }
    let seen = detector.others();
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Alive)]);
    assert_eq!(seen[0].member.listen, second.address.to_string());
}

#[test]
fn an_incarnation_that_announced_its_shutdown_stays_dead() {
    let (mut detector, old, new) = (update_liveness(), id(2, 1, 0), id(2, 2, 0));
    beat(&mut detector, &[old], 1, 20);
    detector.left(NodeId(2), Incarnation(1));
    beat(&mut detector, &[old], 21, 1);
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Dead)]);
    beat(&mut detector, &[old], 22, 20);
    assert_eq!(verdicts(&detector), [(2, 1, Liveness::Dead)], "late heartbeats must not revive it");
    beat(&mut detector, &[new], 1, 3);
    assert_eq!(verdicts(&detector), [(2, 2, Liveness::Alive)]);
}

#[test]
fn a_duplicate_of_this_node_is_reported_and_not_listed_as_a_peer() {
    let mut detector = update_liveness();
    let (earlier, copy, later) = (id(1, 4, 1), id(1, 5, 1), id(1, 6, 2));
    beat(&mut detector, &[earlier], 1, 5);
    assert_eq!(detector.duplicate(), None, "an earlier incarnation of this node is not a duplicate");
    beat(&mut detector, &[earlier, copy], 6, 5);
    assert_eq!(detector.duplicate().map(|duplicate| duplicate.address), Some(copy.address));
    beat(&mut detector, &[copy, later], 20, 5);
    let Some(DuplicateNode { incarnation, .. }) = detector.duplicate() else { panic!("no twin") };
    assert_eq!(incarnation, Incarnation(6));
    assert_eq!(verdicts(&detector), []);
}

#[test]
fn a_hundred_incarnations_leave_no_more_entries_than_chitchat_holds() {
    let mut detector = update_liveness();
    for life in 1..=100 {
        // chitchat keeps the previous incarnation until it has been silent for a while.
        let (now, before) = (id(2, life, 0), id(2, life - 1, 0));
        for tick in 0..2 * u64::from(SUSPECT) {
            detector.poll(TICK, [heard(now, 1 + tick), heard(before, 2 * u64::from(SUSPECT))]);
            assert!(detector.instances() <= 2, "{} lives", detector.instances());
        }
    }
    assert_eq!(verdicts(&detector), [(2, 100, Liveness::Alive)]);
}
