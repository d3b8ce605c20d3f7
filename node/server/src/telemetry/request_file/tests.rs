//! Tests what the file holds and restores, with a stand-in for the registry.

use super::lines::{BYTES_MAX, LineFile};
use super::saver::{Answer, Pass, Saver};
use actors::requests::{Clocks, Field, Rank, Record};
use actors::trace::Tracer;
use sdk::trace::{Kind, NONE, Trace};
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::ids::ClusterId;

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3600);

/// A node's request log and file, with what the registry says about the account `shop`. No other account is ever erased.
struct Node {
    dir: tempfile::TempDir,
    cluster: ClusterId,
    clocks: Clocks,
    tracer: Arc<Tracer>,
    saver: Saver,
    has_room: bool,
    has_quorum: bool,
    epoch: Option<i64>,
    erased: Option<Instant>,
    erased_installations: BTreeSet<String>,
}

impl Node {
    fn new() -> Node {
        let (dir, cluster) = (tempfile::tempdir().unwrap(), ClusterId([1; 16]));
        let clocks = Clocks { now: Instant::now(), wall_ns: 1 << 60 };
        let tracer = Arc::new(Tracer::new(Default::default(), Default::default()));
        let saver = Saver::load(tracer.clone(), LineFile::new(dir.path(), cluster), clocks);
        let (epoch, erased, erased_installations) = (Some(1), None, BTreeSet::new());
        Node {
            dir,
            cluster,
            clocks,
            tracer,
            saver,
            has_room: true,
            has_quorum: true,
            epoch,
            erased,
            erased_installations,
        }
    }

    /// Loses the memory without a last pass, and starts again.
    fn restart(&mut self) {
        self.tracer = Arc::new(Tracer::new(Default::default(), Default::default()));
        self.saver = Saver::load(self.tracer.clone(), LineFile::new(self.dir.path(), self.cluster), self.clocks);
        self.pass(Pass::Regular);
    }

    /// Makes a pass after some time.
    fn after(&mut self, time: Duration) {
        self.clocks = Clocks { now: self.clocks.now + time, wall_ns: self.clocks.wall_ns + time.as_nanos() as i64 };
        self.pass(Pass::Regular);
    }

    fn pass(&mut self, pass: Pass) {
        for question in self.saver.questions(pass, self.clocks.now).into_iter().filter(|_| self.has_quorum) {
            let (epoch, erased) =
                if &*question.account == "shop" { (self.epoch, self.erased) } else { (Some(1), None) };
            let erased_installations = &question.installations & &self.erased_installations;
            self.saver.learn(Answer { account: question.account, epoch, erased, erased_installations }, self.clocks);
        }
        self.saver.save(pass, self.has_room, self.clocks);
    }

    fn record(&self, id: u128, path: &str) -> Record {
        let context = Trace { trace: id.to_be_bytes(), span: [7; 8] };
        let mut record = Record::new(Kind::Request, "app", context, NONE, self.clocks.now);
        record.set(Field::Path, path);
        record
    }

    fn fail(&self, account: &str, id: u128, path: &str) {
        self.tracer.requests.push(account, self.record(id, path), Some(Rank::Failed), None);
    }

    /// Returns the paths of an account's records.
    fn shown(&self, account: &str) -> Vec<String> {
        let records = self.tracer.requests.newest(account, usize::MAX, |_, _| true);
        let mut paths: Vec<String> = records.iter().map(|(record, _)| record.get(Field::Path).into()).collect();
        paths.sort();
        paths
    }

    fn path(&self) -> PathBuf {
        self.dir.path().join("requests")
    }

    fn content(&self) -> String {
        String::from_utf8_lossy(&fs::read(self.path()).unwrap_or_default()).into()
    }
}

#[test]
fn a_kept_trace_is_restored_whole_and_once_and_an_ordinary_one_is_not_saved() {
    let mut node = Node::new();
    node.tracer.requests.push("shop", node.record(2, "/ordinary"), None, None);
    node.after(SECOND);
    assert!(!node.path().exists());
    let mut step = node.record(1, "/earlier");
    (step.kind, step.endpoint, step.parent, step.is_root) = (Kind::Step, "Visit", [9; 8], false);
    (step.code, step.rows, step.took, step.runs_package) = (502, 3, SECOND, true);
    step.logs = [("error".into(), "two\nlines".into())].into();
    step.set(Field::User, &"é".repeat(100));
    node.tracer.requests.push("shop", step.clone(), None, None);
    node.fail("shop", 1, "/failed");
    node.after(SECOND);
    node.tracer.requests.push("shop", node.record(1, "/later"), None, None);
    node.after(SECOND);
    for _ in 0..2 {
        node.restart();
        assert_eq!(node.shown("shop"), ["/earlier", "/failed", "/later"]);
    }
    let (restored, has_failed) = node.tracer.requests.newest("shop", 9, |record, _| record.code == 502).remove(0);
    let numbers =
        |it: &Record| (it.context, it.parent, it.kind, it.is_root, it.runs_package, it.began, it.took, it.rows);
    let texts = |it: &Record| (it.service, it.endpoint, it.logs.clone(), it.get(Field::User).to_string());
    assert_eq!((numbers(&restored), texts(&restored), has_failed), (numbers(&step), texts(&step), true));
    assert_eq!(node.path().metadata().unwrap().mode() & 0o777, 0o600);
}

#[test]
fn a_saved_request_is_restored_for_24_hours_and_leaves_the_file_within_25() {
    for restarts in [false, true] {
        let mut node = Node::new();
        node.fail("shop", 1, "/old");
        node.after(HOUR * 2);
        node.fail("shop", 2, "/new");
        node.after(HOUR * 22 - SECOND);
        node.restart();
        assert_eq!(node.shown("shop"), ["/new", "/old"]);
        node.after(SECOND);
        if restarts {
            node.restart();
            assert_eq!(node.shown("shop"), ["/new"]);
        } else {
            node.after(HOUR - SECOND);
            assert!(node.content().contains("/old"));
            node.after(SECOND);
        }
        assert!(node.content().contains("/new") && !node.content().contains("/old"));
        assert_eq!(node.path().metadata().unwrap().mode() & 0o777, 0o600);
        node.after(HOUR * 3);
        assert!(!node.path().exists());
    }
}

#[test]
fn damage_at_any_byte_costs_only_the_lines_that_it_touches() {
    let mut node = Node::new();
    for (id, path) in [(1, "/a"), (2, "/b"), (3, "/c")] {
        node.fail("shop", id, path);
        node.after(SECOND);
    }
    let intact = fs::read(node.path()).unwrap();
    for at in 0..intact.len() {
        let mut flipped = intact.clone();
        flipped[at] ^= 1;
        let whole_lines = intact[..at].iter().filter(|byte| **byte == b'\n').count();
        let joins_lines = intact[at] == b'\n' && at + 1 < intact.len();
        for (content, left) in [(&intact[..at], whole_lines), (&flipped[..], 2 - usize::from(joins_lines))] {
            fs::write(node.path(), content).unwrap();
            node.restart();
            node.fail("shop", 4, "/d");
            node.after(SECOND);
            node.restart();
            assert_eq!(node.shown("shop").len(), left + 1, "byte {at} of {}", content.len());
        }
    }
    node.cluster = ClusterId([2; 16]);
    node.restart();
    assert!(node.shown("shop").is_empty() && !node.path().exists());
}

#[test]
fn an_erasure_clears_memory_and_file_also_after_a_restart_and_on_a_full_disk() {
    let erasures: [fn(&mut Node); 3] = [
        |node| node.epoch = None,
        |node| (node.epoch, node.erased) = (Some(2), Some(node.clocks.now)),
        |node| node.erased_installations = ["1f".to_string()].into(),
    ];
    for (kind, erase) in erasures.into_iter().enumerate() {
        for (was_down, has_room) in [(false, true), (true, true), (false, false), (true, false)] {
            let mut node = Node::new();
            let mut record = node.record(1, "/erased");
            record.set(Field::InstallationId, "1f");
            node.tracer.requests.push("shop", record, None, None);
            node.fail("shop", 1, "/host");
            node.fail("other", 1, "/other");
            node.after(SECOND);
            assert!(node.content().contains("/erased"));
            erase(&mut node);
            node.has_room = has_room;
            if was_down {
                node.restart()
            } else {
                node.after(5 * SECOND)
            }
            let left: &[&str] = if kind == 2 { &["/host"] } else { &[] };
            assert_eq!(node.shown("shop"), left, "{kind} {was_down} {has_room}");
            assert!(!node.content().contains("/erased") && node.path().exists() == has_room);
            node.has_room = true;
            node.after(SECOND);
            node.restart();
            assert_eq!(node.shown("shop"), left);
            assert_eq!(node.shown("other"), ["/other"]);
        }
    }
}

#[test]
fn an_account_sees_neither_a_namesakes_requests_nor_any_before_the_registry_answers() {
    let mut node = Node::new();
    node.fail("shop", 1, "/first");
    node.fail("other", 1, "/other");
    node.after(SECOND);
    // The torn line makes the next process rewrite the file while its entries wait.
    fs::write(node.path(), node.content() + "torn").unwrap();
    node.has_quorum = false;
    node.restart();
    assert!(node.shown("other").is_empty() && !node.content().contains("torn"));
    (node.has_quorum, node.epoch) = (true, Some(2));
    node.restart();
    assert!(node.shown("shop").is_empty() && !node.content().contains("/first"));
    assert_eq!(node.shown("other"), ["/other"]);
}

#[test]
fn requests_are_saved_without_a_quorum_and_after_a_full_or_failing_disk() {
    let mut node = Node::new();
    node.fail("shop", 1, "/a");
    node.has_room = false;
    node.after(SECOND);
    assert!(!node.path().exists());
    (node.has_room, node.has_quorum) = (true, false);
    fs::create_dir(node.path()).unwrap();
    node.after(SECOND);
    fs::remove_dir(node.path()).unwrap();
    node.fail("shop", 2, "/b");
    node.after(30 * SECOND);
    node.has_quorum = true;
    node.restart();
    assert_eq!(node.shown("shop"), ["/a", "/b"]);
}

#[test]
fn a_flood_is_written_slowly_stays_within_the_bound_and_displaces_no_other_account() {
    let mut node = Node::new();
    let flood = |node: &Node, ids: std::ops::Range<u128>, rank| {
        for id in ids {
            let mut record = node.record(id, if rank == Rank::Failed { "/failed" } else { "/refused" });
            record.logs = [("info".into(), "x".repeat(16_000))].into();
            node.tracer.requests.push("noisy", record, Some(rank), None);
        }
    };
    let bytes = |node: &Node| node.path().metadata().unwrap().len() as usize;
    node.fail("shop", 1, "/quiet");
    flood(&node, 0..100, Rank::Failed);
    flood(&node, 100..400, Rank::Refused);
    node.after(SECOND);
    let first = bytes(&node);
    assert_eq!(node.content().matches("/failed").count(), 100);
    node.fail("shop", 2, "/meanwhile");
    node.after(SECOND);
    assert!(node.content().contains("/meanwhile") && bytes(&node) < first + 1000);
    let mut sizes = vec![];
    for round in 1..4 {
        flood(&node, 400 * round..400 * (round + 1), Rank::Refused);
        node.pass(Pass::Last);
        sizes.push(bytes(&node));
    }
    assert!(sizes.iter().all(|size| *size <= BYTES_MAX) && !sizes.is_sorted(), "{sizes:?}");
    node.restart();
    assert_eq!(node.shown("shop"), ["/meanwhile", "/quiet"]);
    assert_eq!(node.shown("noisy").iter().filter(|path| *path == "/failed").count(), 100);
}
