//! Tests that are specific to RocksDB: damaged files, versions and memory use.

use super::fixture::{copy_files, open, temp_dir};
use super::*;
use crate::disk::Rng;
use crate::state::{Op, Order};
use bytes::Bytes;
use std::fs;
use std::ops::ControlFlow;
use std::path::PathBuf;
use tempfile::TempDir;

fn row(n: u64) -> (Bytes, Bytes) {
    (format!("key {n:06}").into(), format!("value {n} {}", "x".repeat((n % 60) as usize)).into())
}

fn fill(rocks: &Rocks, rows: std::ops::Range<u64>) {
    let put = |n| {
        let (key, value) = row(n);
        Op::Put { key, value }
    };
    rocks.write(Batch { ops: rows.map(put).collect() }).expect("written");
}

fn scan(rocks: &Rocks) -> Result<Vec<(Bytes, Bytes)>, Error> {
    let mut found = Ok(Vec::new());
    rocks.view(&mut |view| found = view.scan(b"a"..b"z", Order::Ascending, usize::MAX));
    found
}

/// Returns a closed database with 2,000 flushed rows.
fn written() -> TempDir {
    let folder = temp_dir();
    let rocks = open(folder.path(), Presence::MayCreate);
    fill(&rocks, 0..1000);
    rocks.flush().expect("flushed");
    fill(&rocks, 1000..2000);
    rocks.flush().expect("flushed");
    folder
}

fn files(folder: &TempDir, suffix: &str) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> =
        fs::read_dir(folder.path()).expect("listed").map(|entry| entry.expect("listed").path()).collect();
    found.retain(|path| path.file_name().is_some_and(|name| name.to_string_lossy().contains(suffix)));
    found.sort();
    found
}

fn refused(folder: &TempDir, presence: Presence) -> String {
    // Ignore RocksDB's info log, which is rotated even when the lock is refused.
    let all = || {
        files(folder, "")
            .into_iter()
            .filter(|path| !path.ends_with("LOG") && !path.to_string_lossy().contains("LOG.old"))
    };
    let before: Vec<_> = all().collect();
    let error = Rocks::open(folder.path(), presence, &Settings::default()).err().expect("opening must fail");
    assert_eq!(all().collect::<Vec<_>>(), before, "the rejected open changed files");
    error.to_string().replace(&folder.path().display().to_string(), "DIR")
}

#[test]
fn the_version_constant_matches_the_linked_rocksdb() {
    let folder = written();
    let newest = files(&folder, "OPTIONS-").pop().expect("an options file must exist");
    let text = fs::read_to_string(newest).expect("read");
    assert!(text.contains(&format!("rocksdb_version={}", opening::VERSION)), "{text}");
}

#[test]
fn a_newer_rocksdb_is_rejected_with_its_version() {
    let folder = written();
    for (version, refusal) in
        [("99.0.0", true), ("11.9.0", true), ("11.8.9", false), ("11.8.1", false), ("10.0.0", false)]
    {
        let newest = files(&folder, "OPTIONS-").pop().expect("an options file must exist");
        let text = fs::read_to_string(&newest).expect("read");
        let line = text.lines().find(|line| line.contains("rocksdb_version=")).expect("the file must name a version");
        fs::write(&newest, text.replace(line, &format!("  rocksdb_version={version}"))).expect("written");
        if refusal {
            let message = refused(&folder, Presence::MustExist);
            let expected = format!(
                "DIR was last written by RocksDB {version}, this binary has 11.8.1 and may misread it: start the newer binary again"
            );
            assert_eq!(message, expected);
        } else {
            drop(open(folder.path(), Presence::MustExist));
        }
    }
}

#[test]
fn another_programs_database_is_refused() {
    for (ours, theirs) in [
        ("merge_operator=nullptr", "merge_operator=uint64add"),
        ("[CFOptions \"default\"]", "[CFOptions \"blocks\"]"),
        ("comparator=leveldb.BytewiseComparator", "comparator=idx"),
    ] {
        let folder = written();
        let newest = files(&folder, "OPTIONS-").pop().expect("an options file must exist");
        let text = fs::read_to_string(&newest).expect("read");
        assert!(text.contains(ours), "{ours} in {text}");
        fs::write(&newest, text.replace(ours, theirs)).expect("written");
        assert!(refused(&folder, Presence::MayCreate).starts_with("DIR belongs to another program: OPTIONS-"));
    }
}

#[test]
fn a_lost_database_is_not_recreated() {
    let empty = temp_dir();
    assert!(refused(&empty, Presence::MustExist).starts_with("DIR has lost its state: there is no database in it"));
    for name in ["CURRENT", "MANIFEST-", ".sst"] {
        for presence in [Presence::MayCreate, Presence::MustExist] {
            let folder = written();
            fs::remove_file(files(&folder, name).pop().expect("the file must exist")).expect("removed");
            let error = Rocks::open(folder.path(), presence, &Settings::default()).err().expect("opening must fail");
            match name {
                "CURRENT" => assert!(matches!(&error, OpenError::Lost { .. }), "{error}"),
                _ => assert!(matches!(&error, OpenError::Engine(error) if error.is_fatal()), "{error}"),
            }
        }
    }
}

#[test]
fn an_open_database_cannot_be_opened_again() {
    let folder = written();
    let _first = open(folder.path(), Presence::MustExist);
    assert!(refused(&folder, Presence::MustExist).contains("lock"));
}

/// A flipped bit in a table or the manifest fails the open, fails a read, or has no effect. It never causes a wrong
/// result.
#[test]
fn a_flipped_bit_in_a_file_never_gives_a_wrong_answer() {
    let expected: Vec<_> = (0..2000).map(row).collect();
    let (intact, mut rng) = (written(), Rng::new(3));
    let (mut at_open, mut at_read, mut harmless) = (0, 0, 0);
    let mut closing = Vec::new();
    for round in 0..60 {
        let folder = temp_dir();
        copy_files(intact.path(), folder.path()).expect("copied");
        let path = if round % 6 == 0 { files(&folder, "MANIFEST-") } else { files(&folder, ".sst") };
        let path = &path[rng.below(path.len() as u64) as usize];
        let mut content = fs::read(path).expect("read");
        let bit = rng.below(content.len() as u64 * 8);
        content[(bit / 8) as usize] ^= 1 << (bit % 8);
        fs::write(path, content).expect("written");
        match Rocks::open(folder.path(), Presence::MustExist, &Settings::default()) {
            Err(OpenError::Engine(error)) => {
                assert!(error.is_fatal());
                at_open += 1;
            }
            Err(other) => panic!("{other}"),
            Ok(rocks) => {
                match scan(&rocks) {
                    Ok(rows) => {
                        assert!(rows == expected, "bit {bit} of {}", path.display());
                        harmless += 1;
                    }
                    Err(error) => {
                        assert!(error.is_damage(), "{error}");
                        at_read += 1;
                    }
                }
                // Closing waits for a second if a compaction found the damage, so close the engines in parallel.
                closing.push(std::thread::spawn(move || drop((rocks, folder))));
            }
        }
    }
    closing.into_iter().for_each(|thread| thread.join().expect("closed"));
    println!("refused at open {at_open}, found at read {at_read}, without effect {harmless}");
    assert!(at_open > 0 && at_read > 20 && harmless < 20, "{at_open} {at_read} {harmless}");
}

#[test]
fn stats_report_flushed_and_unflushed_bytes() {
    let folder = temp_dir();
    let rocks = open(folder.path(), Presence::MayCreate);
    fill(&rocks, 0..1000);
    let before = rocks.stats();
    assert!(before.rows == 1000 && before.unflushed_bytes > 30_000 && before.live_bytes == 0, "{before:?}");
    rocks.flush().expect("flushed");
    let after = rocks.stats();
    assert!(
        after.unflushed_bytes < before.unflushed_bytes && after.live_bytes > 10_000 && after.level0_files == 1,
        "{after:?}"
    );
    assert!(!after.writes_stopped && after.write_rate_limit.is_none());
    assert_eq!(after.views, 0);
    rocks.view(&mut |_| assert_eq!(rocks.stats().views, 1));
}

#[test]
fn writes_bypass_the_rocksdb_write_ahead_log() {
    let folder = temp_dir();
    let rocks = open(folder.path(), Presence::MayCreate);
    fill(&rocks, 0..1000);
    let logged: u64 = files(&folder, ".log").iter().map(|path| fs::metadata(path).expect("read").len()).sum();
    assert_eq!(logged, 0);
}

#[test]
fn a_failed_flush_is_permanent() {
    let folder = temp_dir();
    let rocks = open(folder.path(), Presence::MayCreate);
    fill(&rocks, 0..10);
    let away = folder.path().with_extension("away");
    fs::rename(folder.path(), &away).expect("moved");
    let error = rocks.flush().expect_err("a flush succeeded without the directory");
    assert!(error.is_fatal() && !error.is_damage(), "{error}");
    fs::rename(&away, folder.path()).expect("moved back");
    assert_eq!(rocks.flush(), Err(error.clone()), "the failure must persist after the directory is back");
    assert_eq!(rocks.write(Batch { ops: vec![Op::Delete { key: row(1).0 }] }), Err(error));
    assert_eq!(scan(&rocks).expect("read").len(), 10, "rows must stay readable after the failure");
}

/// RocksDB recovers from some failures by itself, but the engine must stay failed.
#[test]
fn a_failure_is_permanent_even_if_rocksdb_recovers() {
    let folder = temp_dir();
    let rocks = open(folder.path(), Presence::MayCreate);
    fill(&rocks, 0..10);
    let failure = DB::open(&rocksdb::Options::default(), folder.path().join("nothing")).expect_err("no database");
    let error = rocks.record_failure(failure);
    assert!(error.is_fatal());
    assert_eq!(rocks.flush(), Err(error.clone()));
    assert_eq!(rocks.write(Batch { ops: vec![Op::Delete { key: row(1).0 }] }), Err(error));
}

/// Runs a replica's whole life cycle once on RocksDB. `replica::tests` covers it in memory.
#[test]
fn a_snapshot_installs_over_rocksdb() {
    use crate::replica::{Applied, CHUNK_BYTES, ReplicaState, ReplicaStore, Round};
    use std::sync::Arc;
    use wire::ids::{Index, ReplicaId, Term};
    let folder = temp_dir();
    let engine: Arc<dyn Engine> = Arc::new(open(folder.path(), Presence::MayCreate));
    let make = |id| ReplicaStore::bootstrap(engine.clone(), ReplicaId(id), ReplicaState::default()).expect("created");
    let (leader, follower) = (make(1), make(2));
    let apply = |store: &ReplicaStore, index, rows: std::ops::Range<u64>| {
        let mut round = Round::new();
        let puts = rows.map(row).map(|(key, value)| Op::Put { key, value });
        round.apply(store, Applied { index: Index(index), term: Term(1), conf_state: None }, puts);
        round.write().expect("written");
    };
    apply(&leader, 9, 0..20_000);
    apply(&follower, 1, 0..10);
    let mut staging = follower.stage().expect("staging must start");
    let mut staged = None;
    let ended = leader.snapshot(CHUNK_BYTES, &mut |chunk| {
        staged = staging.feed(chunk).expect("the chunk must be accepted");
        ControlFlow::Continue(())
    });
    assert!(ended.expect("read"));
    follower.flip(&staged.expect("the snapshot must be complete")).expect("installed");
    let hash = leader.hash().expect("read");
    assert_eq!(follower.hash().expect("read"), hash);
    let copy = temp_dir();
    copy_files(folder.path(), copy.path()).expect("copied");
    let engine: Arc<dyn Engine> = Arc::new(open(copy.path(), Presence::MustExist));
    let follower = ReplicaStore::open(engine, ReplicaId(2)).expect("opened").expect("the replica must exist");
    assert_eq!(follower.hash().expect("read"), hash, "the installed snapshot was not durable");
}

/// Gets go through the row cache, scans do not.
#[test]
fn gets_and_scans_of_one_view_agree_while_another_thread_writes() {
    let folder = temp_dir();
    let rocks = open(folder.path(), Presence::MayCreate);
    let key = |n: u64| row(n % 5).0;
    let change = |n: u64| match n % 997 {
        0 => Op::DeleteRange { from: key(1), to: key(4) },
        _ if n.is_multiple_of(7) => Op::Delete { key: key(n) },
        _ => Op::Put { key: key(n), value: row(n).1 },
    };
    let write = || (0..10_000).try_for_each(|n| rocks.write(Batch { ops: vec![change(2 * n), change(2 * n + 1)] }));
    std::thread::scope(|scope| {
        let writer = scope.spawn(write);
        while !writer.is_finished() {
            rocks.view(&mut |view| {
                let scanned = view.scan(b"a"..b"z", Order::Ascending, usize::MAX).unwrap();
                let got: Vec<_> = (0..5).filter_map(|n| Some((key(n), view.get(&key(n)).unwrap()?))).collect();
                assert_eq!(got, scanned);
            });
        }
        writer.join().unwrap().unwrap();
    });
}
