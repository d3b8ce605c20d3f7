//! Runs random work, crashes at random disk calls and compares the result with the model. Acknowledged batches must be
//! present, and any other batch must be either complete or absent.

use super::model::*;
use crate::disk::{CrashMode, FaultRates, MemoryDisk, Rng};
use crate::log::*;

/// Runs one node through a series of crashes on one disk, and returns the number of acknowledged appends. Returns
/// `None` if a crash left a page partly written, which the log reports as damage.
fn run_with_crashes(seed: u64, crash_modes: &[CrashMode], fault_rates: FaultRates) -> Option<u64> {
    let mut rng = Rng::new(seed);
    let mut disk = MemoryDisk::new(seed ^ 0xd15c);
    // The log may hold the acknowledged batches, with or without the one in flight.
    let mut possible_states = vec![Model::default()];
    let mut acked = 0;
    for start in 0..12 {
        if rng.chance(3_000) {
            disk.die_at(disk.calls() + 1 + rng.below(60));
        }
        disk.set_fault_rates(if start < 10 { fault_rates } else { FaultRates::default() });
        let crash_mode = crash_modes[rng.below(crash_modes.len() as u64) as usize];
        let (mut log, recovered) = match open(&disk) {
            Ok(opened) => opened,
            Err(OpenError::Io { .. }) => {
                disk = disk.crash(crash_mode);
                continue;
            }
            Err(OpenError::Damaged(_)) if crash_modes.contains(&CrashMode::Sectors) => return None,
            Err(error) => panic!("seed {seed}, start {start}: {error}"),
        };
        let found = Model { replicas: recovered.replicas };
        assert!(
            possible_states.contains(&found),
            "seed {seed}, start {start}: the log does not match the acknowledged batches"
        );
        let mut model = found;
        if rng.chance(8_000) {
            disk.die_at(disk.calls() + 1 + rng.below(150));
        }
        possible_states = loop {
            if rng.chance(100) {
                break vec![model];
            }
            if rng.chance(500) && log.write_idle_marker().is_err() {
                break vec![model];
            }
            let mut queue = Vec::new();
            let mut after = model.clone();
            for _ in 0..1 + rng.below(3) {
                let work = after.next_batch(&mut rng);
                after.apply(&work);
                queue.push(work);
            }
            match log.append_all(&queue) {
                Ok(()) => {
                    acked += 1;
                    model = after;
                }
                Err(LogError::TooLarge { .. }) => {}
                Err(LogError::Io { .. }) => {
                    assert!(log.is_dead() && matches!(log.append(&add(9, 1, 1, 1, 1)), Err(LogError::Dead { .. })));
                    break vec![model, after];
                }
                Err(error) => panic!("seed {seed}, start {start}: {error}"),
            }
        };
        drop(log);
        disk = disk.crash(crash_mode);
    }
    Some(acked)
}

#[test]
fn acked_batches_survive_and_unacked_ones_are_atomic() {
    let acked: u64 = (0..400)
        .filter_map(|seed| {
            run_with_crashes(seed, &[CrashMode::Kept, CrashMode::Lost, CrashMode::Pages], FaultRates::default())
        })
        .sum();
    assert!(acked > 20_000, "only {acked} appends were acknowledged, too few for a meaningful test");
}

#[test]
fn a_disk_whose_writes_and_syncs_fail_loses_nothing_acked() {
    let fault_rates = FaultRates { write_fails: 40, sync_fails: 80, ..FaultRates::default() };
    for seed in 1_000..1_300 {
        run_with_crashes(seed, &[CrashMode::Kept, CrashMode::Kept, CrashMode::Lost, CrashMode::Pages], fault_rates);
    }
}

#[test]
fn torn_sectors_are_reported_as_damage_or_are_harmless() {
    let intact = (2_000..2_300)
        .filter(|&seed| run_with_crashes(seed, &[CrashMode::Sectors], FaultRates::default()).is_some())
        .count();
    assert!(intact > 20, "only {intact} seeds ended without a torn page");
}
