//! Tests of large values, which RocksDB keeps in blob files.

use super::fixture::{copy_files, open, temp_dir};
use super::*;
use crate::disk::Rng;
use crate::state::{Op, Order};
use bytes::Bytes;
use rocksdb::statistics::Ticker;
use std::fs::{self, File};
use std::path::PathBuf;
use std::time::SystemTime;
use tempfile::TempDir;

const VALUE_BYTES: u64 = 16 << 10;
const PLENTY: u64 = 1 << 40;

fn key(n: u64) -> Bytes {
    format!("key {n:06}").into()
}

/// Returns a value that cannot be compressed.
fn value(n: u64) -> Bytes {
    let mut rng = Rng::new(n + 1);
    (0..VALUE_BYTES / 8).flat_map(|_| rng.below(u64::MAX).to_le_bytes()).collect()
}

fn write(rocks: &Rocks, ops: impl Iterator<Item = Op>) {
    rocks.write(Batch { ops: ops.collect() }).expect("written");
    rocks.flush().expect("flushed");
    rocks.db.wait_for_compact(&rocksdb::WaitForCompactOptions::default()).expect("compacted");
}

fn put(rocks: &Rocks, rows: impl Iterator<Item = u64>) {
    write(rocks, rows.map(|n| Op::Put { key: key(n), value: value(n) }));
}

fn delete(rocks: &Rocks, rows: impl Iterator<Item = u64>) {
    write(rocks, rows.map(|n| Op::Delete { key: key(n) }));
}

fn compact(rocks: &Rocks) {
    rocks.db.compact_range(None::<&[u8]>, None::<&[u8]>);
}

fn scan(rocks: &Rocks, order: Order) -> Result<Vec<(Bytes, Bytes)>, Error> {
    let mut found = Ok(Vec::new());
    rocks.view(&mut |view| found = view.scan(b"a"..b"z", order, usize::MAX));
    found
}

fn assert_holds(rocks: &Rocks, rows: impl Iterator<Item = u64>) {
    let expected: Vec<_> = rows.map(|n| (key(n), value(n))).collect();
    assert!(scan(rocks, Order::Ascending).expect("read") == expected);
}

fn blob_paths(folder: &TempDir) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder.path()).expect("listed").map(|entry| entry.expect("listed").path());
    let mut paths: Vec<_> = paths.filter(|path| path.extension().is_some_and(|end| end == "blob")).collect();
    paths.sort();
    paths
}

fn is_in_a_blob_file(folder: &TempDir, n: u64) -> bool {
    let part = value(n).slice(1000..1032);
    blob_paths(folder).iter().any(|path| fs::read(path).expect("read").windows(32).any(|found| found == &part[..]))
}

/// Returns a closed database with eight values in one blob file.
fn written() -> TempDir {
    let folder = temp_dir();
    put(&open(folder.path(), Presence::MayCreate), 0..8);
    folder
}

/// Returns the options of releases that wrote no blob files.
fn without_blob_files() -> rocksdb::Options {
    let mut options = options::of(&Settings::default(), Presence::MayCreate);
    options.set_enable_blob_files(false);
    options
}

#[test]
fn sizes_include_large_values() {
    let folder = temp_dir();
    let rocks = open(folder.path(), Presence::MayCreate);
    put(&rocks, 0..1000);
    assert!(rocks.table_bytes() < 10 * VALUE_BYTES);
    assert_eq!(rocks.stats().live_bytes / (100 * VALUE_BYTES), 10);
    let values_in = |from, to| rocks.bytes_in(&key(from)[..]..&key(to)[..]) / VALUE_BYTES;
    assert!((800..1100).contains(&values_in(0, 1000)), "{}", values_in(0, 1000));
    assert!((200..800).contains(&values_in(0, 500)), "{}", values_in(0, 500));
    assert_eq!(values_in(2000, 3000), 0);
}

#[test]
fn reclaiming_removes_deleted_values_with_little_free_space() {
    let folder = temp_dir();
    let rocks = open(folder.path(), Presence::MayCreate);
    (0..6).for_each(|file| put(&rocks, file * 20..(file + 1) * 20));
    // The oldest file has no garbage, and the newest has only garbage.
    delete(&rocks, (20..100).filter(|n| n % 4 != 0));
    write(&rocks, [Op::DeleteRange { from: key(100), to: key(120) }].into_iter());
    let before = blob_paths(&folder);
    rocks.reclaim(10 * VALUE_BYTES);
    assert_eq!(blob_paths(&folder), before[..5], "with this little space, only the newest file can be freed");
    rocks.reclaim(44 * VALUE_BYTES);
    assert_eq!((rocks.garbage_bytes(), rocks.stats().live_bytes / VALUE_BYTES), (0, 40));
    assert!(is_in_a_blob_file(&folder, 20) && !is_in_a_blob_file(&folder, 21) && !is_in_a_blob_file(&folder, 99));
    assert_holds(&rocks, (0..100).filter(|n| *n < 20 || n % 4 == 0));

    let collected = blob_paths(&folder);
    delete(&rocks, 500..501);
    rocks.reclaim(PLENTY);
    assert_eq!(blob_paths(&folder), collected, "values were moved although there is no garbage");
}

#[test]
fn a_view_keeps_its_values_during_garbage_collection() {
    let folder = written();
    let rocks = open(folder.path(), Presence::MustExist);
    delete(&rocks, 0..1);
    rocks.view(&mut |view| {
        delete(&rocks, 1..8);
        rocks.reclaim(PLENTY);
        assert!(!is_in_a_blob_file(&folder, 0));
        assert!((1..8).all(|n| view.get(&key(n)) == Ok(Some(value(n)))));
    });
}

#[test]
fn a_little_garbage_is_collected_once_its_file_is_old() {
    let folder = written();
    let rocks = open(folder.path(), Presence::MustExist);
    delete(&rocks, 3..4);
    compact(&rocks);
    assert!(!rocks.is_collection_due(PLENTY) && is_in_a_blob_file(&folder, 3));
    let file = File::options().write(true).open(&blob_paths(&folder)[0]).expect("opened");
    file.set_modified(SystemTime::now() - 2 * garbage::AGE_MAX).expect("the file time must be set");
    assert!(rocks.is_collection_due(PLENTY));
    rocks.collect_garbage(PLENTY);
    assert!(!rocks.is_collection_due(PLENTY) && !is_in_a_blob_file(&folder, 3));
    assert_holds(&rocks, (0..8).filter(|n| *n != 3));
}

const DAY: Duration = Duration::from_secs(24 * 3600);

fn change_time(path: &Path, change: impl Fn(SystemTime) -> SystemTime) {
    let file = File::options().write(true).open(path).expect("opened");
    file.set_modified(change(file.metadata().and_then(|file| file.modified()).expect("read")))
        .expect("the file time must be set");
}

#[test]
fn old_blob_files_are_collected_together_and_none_exceeds_the_maximum_age() {
    let folder = temp_dir();
    let (mut collections, step) = (0, DAY + Duration::from_secs(1));
    // Each day adds a file with one deleted value. The engine is reopened daily, to show that the files' modification
    // times alone determine when garbage is collected.
    for day in 0..45 {
        blob_paths(&folder).iter().for_each(|path| change_time(path, |time| time - step));
        let rocks = open(folder.path(), Presence::MayCreate);
        put(&rocks, 3 * day..3 * day + 3);
        // Delete the middle key. If the first key were deleted, a compaction would only move the table with the
        // deletion, without merging it with the table that holds the key.
        delete(&rocks, 3 * day + 1..3 * day + 2);
        compact(&rocks);
        if rocks.is_collection_due(PLENTY) {
            collections += 1;
            rocks.collect_garbage(PLENTY);
        }
        assert!(day < 30 || !is_in_a_blob_file(&folder, 3 * (day - 30) + 1), "day {day}");
    }
    assert_eq!(collections, 2, "expected collections on days 30 and 38");
    assert_holds(&open(folder.path(), Presence::MustExist), (0..135).filter(|n| n % 3 != 1));
}

#[test]
fn wrong_file_times_neither_prevent_nor_repeat_a_collection() {
    let folder = written();
    let rocks = open(folder.path(), Presence::MustExist);
    put(&rocks, 8..16);
    delete(&rocks, 9..10);
    compact(&rocks);
    change_time(&blob_paths(&folder)[0], |time| time + 1000 * DAY);
    change_time(&blob_paths(&folder)[1], |time| time - 31 * DAY);
    rocks.collect_garbage(PLENTY);
    assert!(!is_in_a_blob_file(&folder, 9));

    delete(&rocks, 10..11);
    compact(&rocks);
    change_time(&blob_paths(&folder)[0], |time| time - 31 * DAY);
    assert!(!rocks.is_collection_due(PLENTY));
    *rocks.collected_by_age.lock().expect("locked") = Some(SystemTime::now() - garbage::AGE_INTERVAL);
    assert!(rocks.is_collection_due(PLENTY));
}

#[test]
fn many_small_blob_files_are_merged() {
    let folder = temp_dir();
    let rocks = open(folder.path(), Presence::MayCreate);
    for n in 0..=garbage::SPARE_FILES {
        assert!(!rocks.is_collection_due(PLENTY));
        put(&rocks, n..n + 1);
    }
    rocks.collect_garbage(PLENTY);
    assert_eq!(blob_paths(&folder).len(), 1);
    assert_holds(&rocks, 0..=garbage::SPARE_FILES);
}

#[test]
fn overwritten_large_values_are_written_less_than_twice_and_take_bounded_space() {
    const KEYS: u64 = 640;
    const ROUNDS: u64 = 40;
    const WRITES: u64 = 64;
    let written_per_byte = |mut options: rocksdb::Options| {
        options.enable_statistics();
        let (folder, mut rng) = (temp_dir(), Rng::new(1));
        let rocks = Rocks::open_with(folder.path(), &options).expect("opened");
        put(&rocks, 0..KEYS);
        for _ in 0..ROUNDS {
            put(&rocks, (0..WRITES).map(|_| rng.below(KEYS)));
            rocks.collect_garbage(PLENTY);
            assert!(rocks.stats().live_bytes < KEYS * VALUE_BYTES * 5 / 2, "{:?}", rocks.stats());
        }
        assert_holds(&rocks, 0..KEYS);
        let bytes = [Ticker::FlushWriteBytes, Ticker::CompactWriteBytes].map(|ticker| options.get_ticker_count(ticker));
        (bytes[0] + bytes[1]) as f64 / ((KEYS + ROUNDS * WRITES) * VALUE_BYTES) as f64
    };
    let with = written_per_byte(options::of(&Settings::default(), Presence::MayCreate));
    let without = written_per_byte(without_blob_files());
    println!("bytes written for each byte: {with:.2} with blob files, {without:.2} without");
    assert!((0.9..1.5).contains(&with) && without > 2.0, "{with} {without}");
}

#[test]
fn releases_with_and_without_blob_files_read_each_others_files() {
    let folder = temp_dir();
    let earlier = || Rocks::open_with(folder.path(), &without_blob_files()).expect("opened");
    put(&earlier(), (0..20).step_by(2));
    assert!(blob_paths(&folder).is_empty());

    let upgraded = open(folder.path(), Presence::MustExist);
    assert_holds(&upgraded, (0..20).step_by(2));
    put(&upgraded, (1..20).step_by(2));
    delete(&upgraded, 19..20);
    upgraded.reclaim(PLENTY);
    assert!(is_in_a_blob_file(&folder, 0), "compaction must move the values of old tables to blob files");
    drop(upgraded);

    let rolled_back = earlier();
    assert_holds(&rolled_back, 0..19);
    put(&rolled_back, 10..30);
    compact(&rolled_back);
    assert_holds(&rolled_back, 0..30);
    drop(rolled_back);
    assert_holds(&open(folder.path(), Presence::MustExist), 0..30);
}

#[test]
fn a_flipped_bit_in_a_blob_file_is_reported_as_damage() {
    let (intact, mut rng) = (written(), Rng::new(5));
    let bytes = fs::metadata(&blob_paths(&intact)[0]).expect("read").len();
    // These offsets cover the file's header, the first record's header and key, and the values.
    let offsets: Vec<u64> = (0..72).step_by(4).chain((0..10).map(|_| 72 + rng.below(bytes - 72 - 32))).collect();
    for offset in offsets {
        let folder = temp_dir();
        copy_files(intact.path(), folder.path()).expect("copied");
        let path = &blob_paths(&folder)[0];
        let mut content = fs::read(path).expect("read");
        content[offset as usize] ^= 1;
        fs::write(path, content).expect("written");
        let rocks = open(folder.path(), Presence::MustExist);
        for order in [Order::Ascending, Order::Descending] {
            assert!(scan(&rocks, order).is_err_and(|error| error.is_damage()), "byte {offset}");
        }
        rocks.view(&mut |view| {
            let is_damaged = |n: &u64| match view.get(&key(*n)) {
                Ok(found) => {
                    assert!(found == Some(value(*n)), "byte {offset}");
                    false
                }
                Err(error) => {
                    assert!(error.is_damage(), "byte {offset}: {error}");
                    true
                }
            };
            assert!((0..8).filter(is_damaged).count() > 0, "byte {offset}");
        });
    }
}

#[test]
fn a_collection_does_not_copy_a_damaged_value() {
    let folder = written();
    let path = &blob_paths(&folder)[0];
    let mut content = fs::read(path).expect("read");
    content[1000] ^= 1;
    fs::write(path, content).expect("written");
    let rocks = open(folder.path(), Presence::MustExist);
    delete(&rocks, 7..8);
    rocks.reclaim(PLENTY);
    assert!(scan(&rocks, Order::Ascending).is_err_and(|error| error.is_damage()));
    let written = rocks.write(Batch { ops: vec![Op::Delete { key: key(6) }] }).and_then(|()| rocks.flush());
    assert!(written.as_ref().is_err_and(Error::is_damage), "{written:?}");
}

#[test]
fn opening_reports_damage_if_a_blob_file_is_missing_or_truncated() {
    for is_missing in [true, false] {
        let folder = written();
        let path = &blob_paths(&folder)[0];
        match is_missing {
            true => fs::remove_file(path).expect("removed"),
            false => File::options().write(true).open(path).and_then(|file| file.set_len(5000)).expect("truncated"),
        }
        let error =
            Rocks::open(folder.path(), Presence::MustExist, &Settings::default()).err().expect("opening must fail");
        assert!(matches!(&error, OpenError::Engine(error) if error.is_damage()), "{error}");
        assert!(error.to_string().contains(&*path.to_string_lossy()), "{error}");
        assert_eq!(path.exists(), !is_missing, "a damaged file must not be deleted");
    }
}

#[test]
fn unfinished_blob_files_are_deleted_at_opening_and_by_reclaiming() {
    let folder = written();
    let finished = blob_paths(&folder);
    let abandon = |name: &str, bytes: usize| {
        fs::write(folder.path().join(name), &fs::read(&finished[0]).expect("read")[..bytes]).expect("written");
    };
    abandon("000001.blob", 0);
    abandon("000900.blob", 5000);
    let rocks = open(folder.path(), Presence::MustExist);
    assert_eq!(blob_paths(&folder), finished);
    abandon("000002.blob", 5000);
    rocks.reclaim(0);
    assert_eq!(blob_paths(&folder), finished);
    assert_holds(&rocks, 0..8);
}
