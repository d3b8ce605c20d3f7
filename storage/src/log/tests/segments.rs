//! Tests of the segment life cycle: purging, recycling, segments that an idle group keeps in use, and a full disk.

use super::model::*;
use crate::disk::{CrashMode, Fault, MemoryDisk, Op, Rule};
use crate::log::*;
use wire::ids::ReplicaId;

/// Appends entries one at a time, and purges all but the last ten.
fn append_and_purge(log: &mut Log, replica: u64, from: u64, to: u64) {
    for index in from..=to {
        let purge = (index > 10).then(|| at(index - 10, 1));
        log.append(&batch([ReplicaAppend { entries: entries(index, index, 1, 1000), purge, ..of(replica) }])).unwrap();
    }
}

#[test]
fn segments_without_live_entries_are_recycled() {
    let disk = MemoryDisk::new(1);
    let (mut log, _) = open(&disk).unwrap();
    append_and_purge(&mut log, 1, 1, 400);
    let counters = log.counters();
    assert!(counters.segments_begun > 20);
    assert!(counters.segments_recycled + 4 > counters.segments_begun, "{counters:?}");
    assert!(disk.used() <= 6 * 16 * 4096, "{} bytes", disk.used());
    drop(log);
    let (_, recovered) = open(&disk.crash(CrashMode::Lost)).unwrap();
    assert_eq!(recovered.replicas[&ReplicaId(1)].start, at(390, 1));
    assert_eq!(recovered.replicas[&ReplicaId(1)].entries, entries(391, 400, 1, 1000));
}

#[test]
fn an_idle_groups_entries_move_so_old_segments_are_freed() {
    let disk = MemoryDisk::new(1);
    let (mut log, _) = open(&disk).unwrap();
    let idle = batch([ReplicaAppend { entries: entries(1, 7, 1, 50), hard_state: Some(hard(3, 2, 5)), ..of(8) }]);
    log.append(&idle).unwrap();
    log.append(&batch([ReplicaAppend { hard_state: Some(hard(9, 4, 0)), ..of(9) }])).unwrap();
    let mut moved = 0;
    for round in 0..10 {
        append_and_purge(&mut log, 1, round * 100 + 1, round * 100 + 100);
        assert!(log.segments().count() <= 5, "{:?}", log.segments());
        moved += log.counters().entries_moved;
        // After a restart the log must know the new location of the moved entries.
        drop(log);
        log = open(&disk).unwrap().0;
    }
    assert!(moved >= 7 * 5, "{moved}");
    assert!(*log.segments().start() > 50);
    drop(log);
    let (_, recovered) = open(&disk.crash(CrashMode::Lost)).unwrap();
    let idle = &recovered.replicas[&ReplicaId(8)];
    assert_eq!((idle.entries.clone(), idle.hard_state), (entries(1, 7, 1, 50), hard(3, 2, 5)));
    assert_eq!(recovered.replicas[&ReplicaId(9)].hard_state, hard(9, 4, 0), "the vote was lost");
}

/// The log's size is bounded by the total size of its live entries, even if an idle group fills most of a segment.
#[test]
fn an_idle_group_that_fills_a_segment_does_not_keep_others_from_being_freed() {
    let disk = MemoryDisk::new(1);
    let (mut log, _) = open(&disk).unwrap();
    let mut idle = 0;
    while *log.segments().end() < 3 {
        idle += 1;
        log.append(&add(8, idle, idle, 1, 1000)).unwrap();
    }
    append_and_purge(&mut log, 1, 1, 600);
    assert!(log.segments().count() <= 8, "{:?}", log.segments());
    assert!(log.counters().entries_moved < 600, "{:?}", log.counters());
    drop(log);
    let (_, recovered) = open(&disk.crash(CrashMode::Lost)).unwrap();
    assert_eq!(recovered.replicas[&ReplicaId(8)].entries, entries(1, idle, 1, 1000));
}

#[test]
fn many_small_live_entries_do_not_keep_few_large_dead_ones() {
    let disk = MemoryDisk::new(1);
    let (mut log, _) = open(&disk).unwrap();
    for index in 1..=200 {
        log.append(&add(8, 3 * index - 2, 3 * index, 1, 10)).unwrap();
        let purge = (index > 1).then(|| at(index - 1, 1));
        log.append(&batch([ReplicaAppend { entries: entries(index, index, 1, 12_000), purge, ..of(1) }])).unwrap();
        assert!(log.segments().count() <= 6, "{:?} at entry {index}", log.segments());
        if index % 50 == 0 {
            drop(log);
            log = open(&disk).unwrap().0;
        }
    }
    drop(log);
    let (_, recovered) = open(&disk.crash(CrashMode::Lost)).unwrap();
    assert_eq!(recovered.replicas[&ReplicaId(8)].entries, entries(1, 600, 1, 10));
}

#[test]
fn a_destroyed_replica_does_not_keep_segments_from_being_freed() {
    let disk = MemoryDisk::new(1);
    let (mut log, _) = open(&disk).unwrap();
    log.append(&add(8, 1, 7, 1, 50)).unwrap();
    append_and_purge(&mut log, 1, 1, 40);
    assert_eq!(*log.segments().start(), 1);
    log.append(&batch([ReplicaAppend { destroy: true, ..of(8) }])).unwrap();
    assert!(*log.segments().start() > 1);
    drop(log);
    let (_, recovered) = open(&disk.crash(CrashMode::Lost)).unwrap();
    assert_eq!(recovered.replicas.keys().copied().collect::<Vec<_>>(), [ReplicaId(1)]);
}

/// A spare segment file that a kill left half zeroed, or full of arbitrary data, is zeroed again before it is used.
#[test]
fn a_half_zeroed_spare_is_not_trusted() {
    let disk = MemoryDisk::new(1);
    let (mut log, _) = open(&disk).unwrap();
    append_and_purge(&mut log, 77, 1, 60);
    drop(log);
    let disk = disk.crash(CrashMode::Lost);
    let spares: Vec<String> =
        crate::disk::Disk::list(&disk).unwrap().into_iter().filter(|name| name.starts_with("spare")).collect();
    assert!(!spares.is_empty());
    for name in &spares {
        disk.damage(name, |bytes| {
            let half = bytes.len() / 2;
            bytes[..half].fill(0);
            bytes[half..].fill(0x5a);
        });
    }
    let (mut log, _) = open(&disk).unwrap();
    for index in 61..200 {
        append_and_purge(&mut log, 77, index, index);
        let name = segment(*log.segments().end());
        let newest = disk.bytes(&name);
        let tail = used_pages(&disk, &name) as usize * 4096;
        assert!(newest[tail..].iter().all(|&byte| byte == 0), "at entry {index}");
    }
    drop(log);
    open(&disk.crash(CrashMode::Lost)).unwrap();
}

#[test]
fn a_full_disk_is_reported_and_nothing_is_lost() {
    let disk = MemoryDisk::new(1);
    let (mut log, _) = open(&disk).unwrap();
    disk.set_capacity(Some(5 * 16 * 4096 + 9000));
    let mut index = 0;
    let error = loop {
        match log.append(&add(1, index + 1, index + 1, 1, 1000)) {
            Ok(()) => index += 1,
            Err(error) => break error,
        }
    };
    assert!(matches!(error, LogError::Full { .. }), "{error}");
    assert!(error.to_string().contains("free some space"), "{error}");
    for _ in 0..4 {
        assert!(matches!(log.append(&add(1, index + 1, index + 1, 1, 1000)), Err(LogError::Full { .. })));
    }
    // A restarted process finds every entry while the disk is still full.
    let (_, recovered) = open(&disk.copy()).unwrap();
    assert_eq!(recovered.replicas[&ReplicaId(1)].entries, entries(1, index, 1, 1000));
    // The original process continues once there is space. It must not write a second end marker.
    disk.set_capacity(None);
    for index in index + 1..index + 60 {
        log.append(&add(1, index, index, 1, 1000)).unwrap();
    }
    drop(log);
    let (_, recovered) = open(&disk.crash(CrashMode::Lost)).unwrap();
    assert_eq!(recovered.replicas[&ReplicaId(1)].entries, entries(1, index + 59, 1, 1000));
}

#[test]
fn creating_a_log_on_a_full_disk_is_reported() {
    let disk = MemoryDisk::new(1);
    disk.set_capacity(Some(30_000));
    assert!(matches!(open(&disk), Err(OpenError::Full { .. })));
    disk.set_capacity(None);
    assert!(open(&disk).unwrap().1.created);
}

/// Each disk call during segment rotation fails once with each error, and nothing acknowledged is lost.
#[test]
fn any_call_may_fail_during_rotation() {
    for on in [Op::Write, Op::Sync, Op::Create, Op::Rename, Op::Remove, Op::SyncDir] {
        for fault in [Fault::Eio, Fault::Full] {
            for skip in (0..60).step_by(3) {
                let disk = MemoryDisk::new(skip.into());
                let (mut log, _) = open(&disk).unwrap();
                disk.plan(Rule { on, file: "", skip, fault });
                let mut model = Model::default();
                let mut in_flight = None;
                for index in 1..90 {
                    let purge = (index > 10).then(|| at(index - 10, 1));
                    let work = batch([ReplicaAppend { entries: entries(index, index, 1, 1000), purge, ..of(1) }]);
                    match log.append(&work) {
                        Ok(()) => model.apply(&work),
                        Err(LogError::Full { .. }) if !log.is_dead() => {
                            log.append(&work).unwrap();
                            model.apply(&work);
                        }
                        Err(_) => {
                            in_flight = Some(model.with(&work));
                            break;
                        }
                    }
                }
                drop(log);
                let disk = disk.crash(CrashMode::Kept);
                let (_, recovered) = open(&disk).unwrap_or_else(|error| panic!("{on:?} {fault:?} {skip}: {error}"));
                let found = Model { replicas: recovered.replicas };
                assert!(found == model || Some(&found) == in_flight.as_ref(), "{on:?} {fault:?} {skip}");
                // The failed fsync may have dropped pages. Whatever opening the log found must now really be on disk.
                let (_, recovered) = open(&disk.crash(CrashMode::Lost)).unwrap();
                assert_eq!(recovered.replicas, found.replicas, "{on:?} {fault:?} {skip}: recovered data was lost");
            }
        }
    }
}

/// If one page of the manifest is torn while it is written, the other page is still valid.
#[test]
fn the_manifest_survives_a_torn_write() {
    let mut torn = 0;
    for stop in 1..400 {
        let disk = MemoryDisk::new(stop);
        let (mut log, _) = open(&disk).unwrap();
        disk.die_at(disk.calls() + stop);
        let mut model = Model::default();
        let mut in_flight = None;
        for index in 1..60 {
            let purge = (index > 10).then(|| at(index - 10, 1));
            let work = batch([ReplicaAppend { entries: entries(index, index, 1, 3000), purge, ..of(1) }]);
            if log.append(&work).is_err() {
                in_flight = Some(model.with(&work));
                break;
            }
            model.apply(&work);
        }
        drop(log);
        let pages = disk.unsynced_pages("MANIFEST");
        let disk = disk.crash(CrashMode::Lost);
        for page in &pages {
            disk.flip_bit("MANIFEST", (page * 4096 + 50) * 8);
            torn += 1;
        }
        let (_, recovered) = open(&disk).unwrap_or_else(|error| panic!("stopped at call {stop}, {pages:?}: {error}"));
        let found = Model { replicas: recovered.replicas };
        assert!(found == model || Some(found) == in_flight, "stopped at call {stop}");
    }
    assert!(torn > 10, "{torn}");
}

/// Later versions must be able to read these bytes.
#[test]
fn the_on_disk_format_does_not_change() {
    let disk = MemoryDisk::new(1);
    let (mut log, _) = open(&disk).unwrap();
    let mut one = entry(2, 1, 5000);
    one.kind = EntryKind::ChangeV2;
    one.context = bytes::Bytes::from_static(b"context");
    let append =
        ReplicaAppend { reset: Some(at(1, 1)), entries: vec![one], hard_state: Some(hard(1, 2, 1)), ..of(300) };
    log.append(&batch([append, ReplicaAppend { entries: entries(1, 2, 1, 5), purge: Some(at(1, 1)), ..of(5) }]))
        .unwrap();
    log.append(&batch([ReplicaAppend { destroy: true, ..of(5) }])).unwrap();
    log.write_idle_marker().unwrap();
    let bytes = disk.bytes(&segment(1));
    assert_eq!(used_pages(&disk, &segment(1)), 5);
    assert_eq!(crc32fast::hash(&bytes), FROZEN.0, "segment");
    assert_eq!(crc32fast::hash(&disk.bytes("MANIFEST")), FROZEN.1, "manifest");
}

const FROZEN: (u32, u32) = (3_914_389_587, 368_161_442);
