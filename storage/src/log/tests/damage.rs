//! Tests of each kind of torn write and damage, such as flipped bits, zeroed pages and shortened or deleted files.

use super::super::page::{HEADER, PageState, classify, stamp};
use super::model::*;
use crate::disk::{Fault, MemoryDisk, Op, Rng, Rule};
use crate::log::*;

const SEED: u64 = 11;

/// The result of opening a log.
#[derive(Debug, PartialEq)]
enum Verdict {
    Clean,
    Torn,
    Damage,
}

/// Opens the log and returns the verdict. Unless the log is damaged, it must hold exactly what was acknowledged.
fn verdict(disk: &MemoryDisk, model: &Model) -> Verdict {
    match open(disk) {
        Ok((_, recovered)) => {
            assert_eq!(recovered.replicas, model.replicas, "the log does not match the acknowledged batches");
            if recovered.torn.is_some() { Verdict::Torn } else { Verdict::Clean }
        }
        Err(error) => {
            assert!(error.damage().is_some(), "{error}");
            assert!(error.to_string().contains("must not vote again"), "{error}");
            Verdict::Damage
        }
    }
}

fn check(expected: Verdict, damage: impl FnOnce(&AgedLog, &MemoryDisk)) {
    let aged = aged(SEED, 150);
    let disk = aged.disk.copy();
    damage(&aged, &disk);
    assert_eq!(verdict(&disk, aged.model()), expected);
}

fn oldest(aged: &AgedLog) -> String {
    segment(*aged.segments.start())
}

fn newest(aged: &AgedLog) -> String {
    segment(*aged.segments.end())
}

/// Returns the position in the file of a bit inside a page's payload.
fn bit(page: u64) -> u64 {
    (page * 4096 + 60) * 8 + 3
}

#[test]
fn an_undamaged_log_opens_clean_after_a_kill() {
    check(Verdict::Clean, |aged, _| assert!(aged.segments.clone().count() >= 3, "{:?}", aged.segments));
}

/// Appends a batch of three pages to a test log, but omits the pages that `missing` selects. Checks that the batch
/// counts as a torn write.
fn torn(missing: impl Fn(usize) -> bool) {
    let aged = aged(SEED, 150);
    let (before, after, pages) = aged.append_one_more(&add(77, 1, 4, 1, 2500));
    assert_eq!(pages.len(), 3);
    for (at, &page) in pages.iter().enumerate().filter(|(at, _)| !missing(*at)) {
        assert!(at < 3);
        put_page(&before, &newest(&aged), page, &page_of(&after, &newest(&aged), page));
    }
    assert_eq!(verdict(&before, aged.model()), Verdict::Torn);
    assert_eq!(verdict(&before, aged.model()), Verdict::Clean, "the first open left the torn tail in place");
    assert_eq!(open(&before).unwrap().1.marks.len(), 1);
}

#[test]
fn a_batch_without_its_last_page_is_torn() {
    torn(|at| at == 2);
}

#[test]
fn a_batch_without_its_first_page_is_torn() {
    torn(|at| at == 0);
}

/// Tries every subset of a batch's four pages.
#[test]
fn every_subset_of_the_last_batchs_pages_is_classified_correctly() {
    let aged = aged(SEED, 150);
    let work = add(77, 1, 5, 1, 2900);
    let (before, after, pages) = aged.append_one_more(&work);
    assert_eq!(pages.len(), 4);
    for subset in 0..1u32 << pages.len() {
        let disk = before.copy();
        for (at, &page) in pages.iter().enumerate().filter(|(at, _)| subset & (1 << at) != 0) {
            assert!(at < 4);
            put_page(&disk, &newest(&aged), page, &page_of(&after, &newest(&aged), page));
        }
        let whole = aged.model().with(&work);
        match subset {
            0 => assert_eq!(verdict(&disk, aged.model()), Verdict::Clean),
            0b1111 => assert_eq!(verdict(&disk, &whole), Verdict::Clean),
            _ => assert_eq!(verdict(&disk, aged.model()), Verdict::Torn, "subset {subset:b}"),
        }
    }
}

#[test]
fn a_file_truncated_inside_a_record_is_damage() {
    check(Verdict::Damage, |aged, disk| {
        let used = used_pages(disk, &newest(aged)) as usize;
        disk.damage(&newest(aged), |bytes| bytes.truncate(used * 4096 - 1000));
    });
}

#[test]
fn a_flipped_bit_in_the_last_acked_record_is_damage() {
    check(Verdict::Damage, |aged, disk| {
        let used = used_pages(disk, &newest(aged));
        disk.flip_bit(&newest(aged), bit(used - 1));
    });
}

#[test]
fn a_flipped_bit_in_an_old_segment_is_damage() {
    check(Verdict::Damage, |aged, disk| disk.flip_bit(&oldest(aged), bit(7)));
}

#[test]
fn a_flipped_bit_before_valid_batches_in_the_newest_segment_is_damage() {
    check(Verdict::Damage, |aged, disk| {
        assert!(used_pages(disk, &newest(aged)) > 3);
        disk.flip_bit(&newest(aged), bit(1));
    });
}

#[test]
fn a_zeroed_page_in_an_old_segment_is_damage() {
    check(Verdict::Damage, |aged, disk| disk.zero_page(&oldest(aged), 7));
}

#[test]
fn a_zeroed_page_in_the_newest_segment_is_damage() {
    check(Verdict::Damage, |aged, disk| disk.zero_page(&newest(aged), 1));
}

#[test]
fn a_truncated_old_segment_is_damage() {
    check(Verdict::Damage, |aged, disk| {
        disk.damage(&oldest(aged), |bytes| bytes.truncate(20_000));
        let error = open(disk).unwrap_err();
        assert!(matches!(error, OpenError::ShortFile(_)), "{error}");
        assert!(error.damage().unwrap().place.page > 0, "a repair would discard the intact pages");
    });
}

#[test]
fn a_missing_middle_segment_is_damage() {
    check(Verdict::Damage, |aged, disk| {
        disk.lose_file(&segment(aged.segments.start() + 1));
        assert!(matches!(open(disk), Err(OpenError::MissingFile(_))));
    });
}

#[test]
fn a_missing_last_segment_is_damage() {
    check(Verdict::Damage, |aged, disk| disk.lose_file(&newest(aged)));
}

#[test]
fn a_missing_manifest_is_damage() {
    check(Verdict::Damage, |_, disk| disk.lose_file("MANIFEST"));
}

/// Puts pages of an older segment after the tail, as if the recycled file had never been zeroed. They begin `from`
/// pages after the tail's end.
fn recycle(aged: &AgedLog, disk: &MemoryDisk, from: u64) {
    for page in used_pages(disk, &newest(aged)) + from..16 {
        put_page(disk, &newest(aged), page, &page_of(disk, &oldest(aged), page));
    }
}

#[test]
fn old_pages_in_a_recycled_file_are_ignored() {
    check(Verdict::Clean, |aged, disk| recycle(aged, disk, 0));
}

#[test]
fn a_torn_write_is_recognised_in_a_recycled_file() {
    let aged = aged(SEED, 150);
    let (before, after, pages) = aged.append_one_more(&add(77, 1, 4, 1, 2500));
    recycle(&aged, &before, 0);
    put_page(&before, &newest(&aged), pages[1], &page_of(&after, &newest(&aged), pages[1]));
    assert_eq!(verdict(&before, aged.model()), Verdict::Torn);
}

#[test]
fn a_flipped_bit_in_a_recycled_file_is_damage() {
    check(Verdict::Damage, |aged, disk| {
        let used = used_pages(disk, &newest(aged));
        recycle(aged, disk, 0);
        disk.flip_bit(&newest(aged), bit(used - 1));
    });
}

#[test]
fn one_failed_fsync_fails_every_later_call() {
    let aged = aged(SEED, 150);
    let disk = aged.disk.copy();
    let (mut log, _) = open(&disk).unwrap();
    log.append(&add(77, 1, 1, 1, 10)).unwrap();
    disk.plan(Rule { on: Op::Sync, file: "0", skip: 0, fault: Fault::Eio });
    let work = add(77, 2, 2, 1, 10);
    assert!(matches!(log.append(&work), Err(LogError::Io { .. })));
    for _ in 0..5 {
        assert!(matches!(log.append(&work), Err(LogError::Dead { .. })), "the failed log must stay closed");
        assert!(matches!(log.write_idle_marker(), Err(LogError::Dead { .. })));
    }
    drop(log);
    let (_, recovered) = open(&disk).unwrap();
    let acked = aged.model().with(&add(77, 1, 1, 1, 10));
    assert!(recovered.replicas == acked.replicas || recovered.replicas == acked.with(&work).replicas);
}

#[test]
fn one_failed_write_stops_the_log_and_loses_nothing_acked() {
    let aged = aged(SEED, 150);
    let disk = aged.disk.copy();
    let (mut log, _) = open(&disk).unwrap();
    disk.plan(Rule { on: Op::Write, file: "0", skip: 0, fault: Fault::Eio });
    assert!(matches!(log.append(&add(77, 1, 3, 1, 2500)), Err(LogError::Io { .. })));
    assert!(log.is_dead());
    drop(log);
    let (_, recovered) = open(&disk).unwrap();
    assert_eq!(recovered.replicas, aged.model().replicas);
}

#[test]
fn misdirected_pages_are_damage() {
    // A page of the same segment is detected, because each page records its position.
    check(Verdict::Damage, |aged, disk| {
        let page = page_of(disk, &newest(aged), 2);
        put_page(disk, &newest(aged), 1, &page);
    });
    // An acknowledged page is replaced by the page at the same position of an older segment. It looks like a page that
    // is not written yet, but valid batches follow it.
    check(Verdict::Damage, |aged, disk| {
        let page = page_of(disk, &oldest(aged), 1);
        put_page(disk, &newest(aged), 1, &page);
    });
    // A page of an older segment appears after the tail, at a different position than it was written for.
    check(Verdict::Damage, |aged, disk| {
        let page = page_of(disk, &oldest(aged), 3);
        put_page(disk, &newest(aged), 14, &page);
    });
    // A page of a newer segment replaces a page of an older one.
    check(Verdict::Damage, |aged, disk| {
        let page = page_of(disk, &newest(aged), 2);
        put_page(disk, &oldest(aged), 2, &page);
    });
}

#[test]
fn a_failed_read_is_retried_page_by_page() {
    // The read starts one page too late, so the file seems to end early. The retry, page by page, finds everything.
    check(Verdict::Clean, |_, disk| {
        disk.plan(Rule { on: Op::Read, file: "0", skip: 1, fault: Fault::Misdirect { pages: 1 } });
    });
    check(Verdict::Clean, |_, disk| disk.plan(Rule { on: Op::Read, file: "0", skip: 1, fault: Fault::Eio }));
    // During that retry, the read of a single page is misdirected or fails.
    for fault in [Fault::Misdirect { pages: 1 }, Fault::Eio] {
        check(Verdict::Damage, |_, disk| {
            disk.plan(Rule { on: Op::Read, file: "0", skip: 1, fault: Fault::Eio });
            disk.plan(Rule { on: Op::Read, file: "0", skip: 4, fault });
        });
    }
}

#[test]
fn an_idle_marker_reveals_a_lost_last_batch() {
    for marked in [false, true] {
        let aged = aged(SEED, 150);
        let (_, after, pages) = aged.append_one_more(&add(77, 1, 1, 1, 10));
        let (mut log, _) = open(&after).unwrap();
        if marked {
            log.write_idle_marker().unwrap();
            let syncs = log.counters().syncs;
            log.write_idle_marker().unwrap();
            assert_eq!(log.counters().syncs, syncs, "a second idle marker was written");
        }
        drop(log);
        after.zero_page(&newest(&aged), pages[0]);
        // Without the idle marker, no log format could detect the loss, because the batch looks as if it had never been
        // written.
        assert_eq!(verdict(&after, aged.model()), if marked { Verdict::Damage } else { Verdict::Clean });
    }
}

#[test]
fn a_flipped_bit_is_reported_as_damage_or_affects_no_entry() {
    let mut damaged = 0;
    for round in 0..6 {
        let aged = aged(100 + round, 150);
        let mut rng = Rng::new(round);
        for flip in 0..150 {
            let disk = aged.disk.copy();
            let number = aged.segments.start() + rng.below(aged.segments.clone().count() as u64);
            let at = rng.below(16 * 4096 * 8);
            disk.flip_bit(&segment(number), at);
            // `verdict` panics if the log opens with anything but the acknowledged batches.
            let found = std::panic::catch_unwind(|| verdict(&disk, aged.model()));
            let Ok(found) = found else { panic!("round {round}, flip {flip}: bit {at} of segment {number}") };
            assert_ne!(found, Verdict::Torn, "round {round}, flip {flip}: bit {at} of segment {number}");
            damaged += usize::from(found == Verdict::Damage);
        }
    }
    assert!(damaged > 800, "{damaged} of 900");
}

#[test]
fn a_flipped_bit_in_the_manifest_is_harmless() {
    let aged = aged(SEED, 150);
    let mut rng = Rng::new(1);
    for flip in 0..200 {
        let disk = aged.disk.copy();
        // Flip bits in both pages, mostly in the part that holds data.
        let at = if flip % 2 == 0 { rng.below(2 * 4096 * 8) } else { rng.below(110 * 8) + (flip % 4 / 2) * 4096 * 8 };
        disk.flip_bit("MANIFEST", at);
        assert_eq!(verdict(&disk, aged.model()), Verdict::Clean, "bit {at}");
        assert_eq!(verdict(&disk, aged.model()), Verdict::Clean, "a second open must be clean too");
    }
}

#[test]
fn a_manifest_bad_on_both_pages_is_damage() {
    check(Verdict::Damage, |_, disk| {
        disk.flip_bit("MANIFEST", 500);
        disk.flip_bit("MANIFEST", 4096 * 8 + 500);
    });
    check(Verdict::Damage, |_, disk| disk.damage("MANIFEST", |bytes| bytes.truncate(4096)));
}

/// Falling back to an older manifest must not hide a segment.
#[test]
fn a_manifest_older_than_the_segments_is_damage() {
    let disk = MemoryDisk::new(3);
    let (mut log, _) = open(&disk).unwrap();
    log.append(&add(1, 1, 4, 1, 4000)).unwrap();
    let old = disk.bytes("MANIFEST");
    (2..6).for_each(|step| log.append(&add(1, step * 4 - 3, step * 4, 1, 4000)).unwrap());
    assert!(*log.segments().end() > 1);
    drop(log);
    disk.damage("MANIFEST", |bytes| *bytes = old);
    let error = open(&disk).unwrap_err();
    assert!(matches!(error.damage().unwrap().found, DamageKind::Manifest(_)), "{error}");
}

#[test]
fn a_newer_format_is_rejected_with_its_version() {
    let aged = aged(SEED, 50);
    let disk = aged.disk.copy();
    disk.damage("MANIFEST", |bytes| {
        bytes[4] = 2;
        let sum = crc32fast::hash(&bytes[4..4096]);
        bytes[..4].copy_from_slice(&sum.to_le_bytes());
    });
    let error = open(&disk).unwrap_err();
    assert!(matches!(error, OpenError::NewerFormat { found: 2, known: 1 }), "{error}");
}

/// Changes a byte of a page's payload and recomputes the checksum, so that only the content is wrong.
fn forge(disk: &MemoryDisk, name: &str, page: u64, byte: usize, change: impl Fn(u8) -> u8) {
    let number = super::super::segment::number(name).unwrap();
    let mut bytes = page_of(disk, name, page);
    let PageState::New(header) = classify(&bytes, 0xfeed, number, page as u32) else {
        panic!("the page does not belong to this segment")
    };
    bytes[HEADER + byte] = change(bytes[HEADER + byte]);
    stamp(&mut bytes, &header);
    put_page(disk, name, page, &bytes);
}

#[test]
fn contradictory_records_are_damage() {
    // The newest segment's checkpoint disagrees with the earlier segments, for example about the commit index (the last
    // byte of the hard state).
    for byte in [2, 3, 4, 5, 6, 7, 8] {
        check(Verdict::Damage, |aged, disk| forge(disk, &newest(aged), 0, byte, |was| was ^ 1));
    }
    // A record of an unknown kind.
    check(Verdict::Damage, |aged, disk| forge(disk, &newest(aged), 1, 1, |_| 0x55));
    // The records have a newer version, although the manifest has the current one.
    let aged = aged(SEED, 150);
    let disk = aged.disk.copy();
    forge(&disk, &newest(&aged), 1, 0, |version| version + 1);
    assert!(matches!(open(&disk), Err(OpenError::NewerFormat { found: 2, known: 1 })));
}

#[test]
fn a_damage_report_lists_the_entries_before_and_after_it() {
    let disk = MemoryDisk::new(1);
    let (mut log, _) = open(&disk).unwrap();
    for index in 1..=6 {
        log.append(&add(4, index, index, 1, 100)).unwrap();
    }
    log.append(&add(5, 1, 1, 1, 100)).unwrap();
    drop(log);
    // Page 0 is the checkpoint, so page 4 is the fourth batch.
    disk.flip_bit(&segment(1), bit(4));
    let error = open(&disk).unwrap_err();
    let damage = error.damage().unwrap();
    assert_eq!(damage.place, PagePosition { segment: 1, page: 4 });
    let message = error.to_string();
    for part in ["segment 1, page 4", "checksum", "r4 up to @3", "seen after it: r4 up to @6, r5 up to @1"] {
        assert!(message.contains(part), "{message}");
    }
}
