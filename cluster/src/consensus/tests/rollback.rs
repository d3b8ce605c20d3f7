//! An old copy of a replica's disks is put back.

use super::bench::{Bench, GROUP};
use crate::consensus::*;
use wire::ids::ReplicaId;

fn copy(bench: &mut Bench, id: u64) -> ReplicaSeed {
    let (log, state) = (bench.at(id).disk.clone(), bench.at(id).state.clone());
    ReplicaSeed { group: GROUP, replica: ReplicaId(id), log, state, health: Health::Whole }
}

fn is_found_out(bench: &mut Bench, old: ReplicaSeed) {
    let (id, applied) = (old.replica.0, old.state.applied);
    bench.open(old);
    bench.ticks(5);
    assert_eq!(bench.view(id).role, Role::Damaged);
    assert!(bench.at(id).core.rolled_back().is_some());
    assert_eq!(bench.at(id).state.applied, applied, "nothing more was applied");
}

#[test]
fn a_log_shorter_than_it_acknowledged_is_damage() {
    let mut bench = Bench::of(3);
    bench.elect(1);
    let old = copy(&mut bench, 3);
    bench.propose(1, "x");
    bench.run();
    is_found_out(&mut bench, old);
}

#[test]
fn a_tail_that_was_cut_and_is_back_is_damage_and_never_applied() {
    let mut bench = Bench::of(3);
    bench.elect(1);
    bench.cut.insert(1);
    for _ in 0..5 {
        bench.propose(1, "never committed");
    }
    bench.run();
    let (old, last) = (copy(&mut bench, 1), bench.view(1).last);
    bench.elect(2);
    bench.cut.clear();
    bench.ticks(5);
    assert!(bench.view(1).commit == bench.view(2).last && bench.view(2).last < last, "its length gives nothing away");
    is_found_out(&mut bench, old);
}
