//! Tests of how the production code reacts to disks that return wrong data or errors.

use super::directed::{settled, until};
use crate::cluster::world::MS;
use crate::cluster::{Plan, World};

fn assert_replicas_replaced(fault: fn(&mut World, usize, u64) -> Result<(), String>) {
    for seed in 0..3 {
        let (mut world, machine) = (settled(Plan::calm(seed, 3)), seed as usize);
        assert!(world.may_lose(machine));
        fault(&mut world, machine, 50 * MS).expect("the fault causes no error other than log damage");
        assert_eq!(world.counts.damaged_logs, 1, "seed {seed}: the damaged log must fail to open");
        world.heal().expect("the cluster recovers");
        let (node, floor) = (world.row(machine).node, world.machines[machine].floor.expect("the loss is recorded"));
        let placed = &world.newest_meta().expect("the cluster exists").topology.placed;
        assert!(floor.0 > 0 && placed.iter().all(|placed| placed.node != node || placed.replica >= floor));
    }
}

#[test]
fn a_flipped_bit_in_a_synced_record_is_detected_and_the_replicas_are_replaced() {
    assert_replicas_replaced(World::flip_bit);
}

#[test]
fn a_misdirected_read_is_detected_and_the_replicas_are_replaced() {
    assert_replicas_replaced(World::misdirect_read);
}

#[test]
fn a_failed_fsync_ends_the_process_and_loses_nothing_acknowledged() {
    for seed in 0..5 {
        let mut world = settled(Plan::calm(seed, 3));
        (0..3).for_each(|machine| world.fail_fsync(machine));
        until(&mut world, |world| world.counts.failed_fsyncs == 3);
        world.heal().expect("the cluster recovers");
    }
}
