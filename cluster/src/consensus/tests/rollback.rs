//! Tests in which an old copy of a replica's disks is restored.

use super::harness::{GROUP, Harness};
use crate::consensus::*;
use wire::ids::ReplicaId;

fn copy(harness: &mut Harness, id: u64) -> ReplicaSeed {
    let (log, state) = (harness.at(id).disk.clone(), harness.at(id).state.clone());
    ReplicaSeed { group: GROUP, replica: ReplicaId(id), log, state, health: LogHealth::Whole }
}

fn is_found_out(harness: &mut Harness, old: ReplicaSeed) {
    let (id, applied) = (old.replica.0, old.state.applied);
    harness.open(old);
    harness.ticks(5);
    assert_eq!(harness.view(id).role, Role::Damaged);
    assert!(harness.at(id).core.rolled_back().is_some());
    assert_eq!(harness.at(id).state.applied, applied, "a damaged replica must apply no more entries");
}

#[test]
fn a_log_that_lost_acknowledged_entries_is_reported_as_damaged() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    let old = copy(&mut harness, 3);
    harness.propose(1, "x");
    harness.run();
    is_found_out(&mut harness, old);
}

#[test]
fn a_restored_log_with_overwritten_entries_is_reported_as_damaged_and_not_applied() {
    let mut harness = Harness::of(3);
    harness.elect(1);
    harness.cut.insert(1);
    for _ in 0..5 {
        harness.propose(1, "never committed");
    }
    harness.run();
    let (old, last) = (copy(&mut harness, 1), harness.view(1).last);
    harness.elect(2);
    harness.cut.clear();
    harness.ticks(5);
    assert!(
        harness.view(1).commit == harness.view(2).last && harness.view(2).last < last,
        "the old log must be longer than the current one, so that its length does not reveal the rollback"
    );
    is_found_out(&mut harness, old);
}
