//! Tests that a cut (a truncation of the log) is recorded before it is carried out, and tests of repair.

use super::super::manifest::ManifestFile;
use super::model::*;
use crate::disk::{CrashMode, MemoryDisk};
use crate::log::*;
use std::sync::Arc;

const CRASH_MODES: [CrashMode; 3] = [CrashMode::Kept, CrashMode::Lost, CrashMode::Pages];

/// Runs `act` on copies of `image`, stopping the machine at each disk call in turn, and passes each crashed disk to
/// `then`.
fn crash_at_every_call(image: &MemoryDisk, act: impl Fn(&MemoryDisk), then: impl Fn(&MemoryDisk, u64)) {
    let calls = {
        let disk = image.copy();
        let before = disk.calls();
        act(&disk);
        disk.calls() - before
    };
    assert!(calls > 5);
    for stop in 1..=calls {
        for crash_mode in CRASH_MODES {
            let disk = image.copy();
            disk.die_at(disk.calls() + stop);
            act(&disk);
            then(&disk.crash(crash_mode), stop);
        }
    }
}

/// This test fails if `cut::cut` zeroes the tail before its first `manifest.write()`. A crash between the two would
/// leave a clean log without a record of the cut, and the assertion on `marks` detects that.
#[test]
fn the_cut_of_a_torn_tail_is_recorded_despite_any_crash() {
    let aged = aged(11, 150);
    let (before, after, pages) = aged.append_one_more(&add(77, 1, 4, 1, 2500));
    let newest = segment(*aged.segments.end());
    put_page(&before, &newest, pages[1], &page_of(&after, &newest, pages[1]));
    crash_at_every_call(
        &before,
        |disk| drop(open(disk)),
        |disk, stop| {
            let (_, recovered) = open(disk).unwrap();
            assert_eq!(recovered.replicas, aged.model().replicas, "stopped at call {stop}");
            assert!(!recovered.marks.is_empty(), "stopped at call {stop}: the truncation was not recorded");
            assert_eq!(recovered.marks[0].why, CutReason::Torn);
        },
    );
}

/// A process that is killed while it creates the log leaves files that look complete but are not durable. The next
/// start must sync them.
#[test]
fn log_creation_survives_a_crash_at_any_call() {
    crash_at_every_call(
        &MemoryDisk::new(1),
        |disk| drop(open(disk)),
        |disk, stop| {
            let (mut log, _) = open(disk).unwrap();
            log.append(&add(1, 1, 1, 1, 10)).unwrap();
            drop(log);
            let (_, recovered) = open(&disk.crash(CrashMode::Lost)).unwrap();
            assert_eq!(recovered.replicas.len(), 1, "stopped at call {stop}");
        },
    );
}

fn repair(disk: &MemoryDisk) -> Result<Repaired, OpenError> {
    Log::repair(Arc::new(disk.clone()), &options())
}

/// Checks that a repaired log equals one of its earlier states. Replicas whose older entries had been freed restart
/// empty.
fn check_repaired(aged: &AgedLog, disk: &MemoryDisk, repaired: Option<&Repaired>) {
    let (mut log, recovered) = open(disk).unwrap();
    assert!(recovered.marks.iter().any(|mark| mark.why == CutReason::Repaired), "the repair was not recorded");
    let found = Model { replicas: recovered.replicas };
    let emptied = |replica: &wire::ids::ReplicaId| found.replicas[replica].entries.is_empty();
    let is_earlier_state = aged.history.iter().any(|model| {
        model.replicas.keys().eq(found.replicas.keys())
            && model.replicas.iter().all(|(replica, log)| {
                let found = &found.replicas[replica];
                let commit = log.hard_state.commit.min(log.start.index);
                let hard = HardState { commit, ..log.hard_state };
                found == log || (emptied(replica) && (found.start, found.hard_state) == (log.start, hard))
            })
    });
    assert!(is_earlier_state, "the repaired log matches none of its earlier states");
    if let Some(repaired) = repaired {
        assert!(repaired.emptied.keys().all(|replica| found.replicas[replica].entries.is_empty()));
        let ends = found
            .replicas
            .iter()
            .map(|(replica, log)| (*replica, log.entries.last().map_or(log.start.index, |entry| entry.index)));
        assert_eq!(repaired.kept, ends.collect());
    }
    // The repaired log accepts further appends.
    let mut model = found;
    let mut rng = crate::disk::Rng::new(5);
    for _ in 0..60 {
        let work = model.next_batch(&mut rng);
        model.apply(&work);
        log.append(&work).unwrap();
    }
    drop(log);
    assert_eq!(open(&disk.crash(CrashMode::Lost)).unwrap().1.replicas, model.replicas);
}

type Corruption = fn(&AgedLog, &MemoryDisk);

const CORRUPTIONS: [(&str, Corruption); 8] = [
    ("oldest file flipped", |aged, disk| disk.flip_bit(&segment(*aged.segments.start()), (7 * 4096 + 99) * 8)),
    ("newest file flipped", |aged, disk| disk.flip_bit(&segment(*aged.segments.end()), (4096 + 99) * 8)),
    ("first page zeroed", |aged, disk| disk.zero_page(&segment(*aged.segments.start()), 0)),
    ("middle file gone", |aged, disk| disk.lose_file(&segment(aged.segments.start() + 1))),
    ("oldest file gone", |aged, disk| disk.lose_file(&segment(*aged.segments.start()))),
    ("newest file gone", |aged, disk| disk.lose_file(&segment(*aged.segments.end()))),
    ("middle file short", |aged, disk| {
        disk.damage(&segment(aged.segments.start() + 1), |bytes| bytes.truncate(30_000));
    }),
    ("newest file short", |aged, disk| disk.damage(&segment(*aged.segments.end()), |bytes| bytes.truncate(5_000))),
];

#[test]
fn repair_truncates_the_log_at_the_damage_and_reports_the_truncation() {
    for (what, corrupt) in CORRUPTIONS {
        for seed in 30..36 {
            let aged = aged(seed, 150);
            let disk = aged.disk.copy();
            corrupt(&aged, &disk);
            assert!(open(&disk).unwrap_err().damage().is_some(), "{what}");
            let repaired = repair(&disk).unwrap();
            assert_eq!((repaired.damages.len(), repaired.marks.len()), (1, 1), "{what}");
            assert_eq!(repaired.marks[0].place, repaired.damages[0].place, "{what}");
            assert_eq!(repair(&disk).unwrap().damages, [], "{what}: a second repair found damage");
            check_repaired(&aged, &disk, Some(&repaired));
        }
    }
}

#[test]
fn an_interrupted_repair_never_looks_like_a_clean_log() {
    for (what, corrupt) in CORRUPTIONS {
        let aged = aged(31, 150);
        let image = aged.disk.copy();
        corrupt(&aged, &image);
        crash_at_every_call(
            &image,
            |disk| drop(repair(disk)),
            |disk, stop| {
                let is_recorded = !ManifestFile::open(disk).unwrap().is_ok_and(|file| file.current.marks.is_empty());
                if let Err(error) = open(disk) {
                    assert!(error.damage().is_some(), "{what}, stopped at call {stop}: {error}");
                    // The next start finishes a recorded truncation, unless it leaves gaps in replicas' logs. Those
                    // need another repair.
                    let emptying = error.to_string().contains("missing from all segments");
                    assert!(!is_recorded || emptying, "{what}, stopped at call {stop}: {error}");
                    repair(disk).unwrap();
                }
                check_repaired(&aged, disk, None);
            },
        );
    }
}

#[test]
fn repairing_an_intact_log_changes_nothing() {
    let aged = aged(12, 80);
    let disk = aged.disk.copy();
    let repaired = repair(&disk).unwrap();
    assert!(repaired.damages.is_empty() && repaired.marks.is_empty() && !repaired.kept.is_empty());
    let (_, recovered) = open(&disk).unwrap();
    assert_eq!((recovered.replicas, recovered.marks.len()), (aged.model().replicas.clone(), 0));
}
