//! Tests that interrupt the replacement of a node after each of its steps.

use super::*;
use crate::data_dir::DataDir;
use crate::data_dir::tests::{TestDir, open};
use wire::ids::{ClusterId, Incarnation, NodeId};

const NEW: ClusterId = ClusterId([0xee; 16]);

/// Creates an old node's directory, and a draft of the new node that will replace it. The content of each part of the
/// directory identifies the node that it belongs to.
fn drafted() -> (TestDir, DataDir, Draft) {
    let test_dir = TestDir::complete();
    let folder = open(test_dir.dir()).expect("opened");
    fill(folder.dir(), "old");
    fs::write(folder.dir().join("token"), "the token").expect("written");
    let draft = folder.draft().expect("the draft must be created");
    fill(draft.dir(), "new");
    (test_dir, folder, draft)
}

fn fill(dir: &Path, owner: &str) {
    for file in ["log/segment", "state/table", "meta", "secret"] {
        fs::write(dir.join(file), owner).expect("written");
    }
}

fn is_all(dir: &Path, owner: &str) -> bool {
    let read = |file| fs::read_to_string(dir.join(file)).unwrap_or_default();
    ["log/segment", "state/table", "meta", "secret"].into_iter().all(|file| read(file) == owner)
}

/// Returns the identity of the new node in its first incarnation.
fn new_identity(folder: &DataDir) -> Identity {
    let old = folder.identity().expect("the directory has an identity").clone();
    Identity { cluster: NEW, node: NodeId(18), incarnation: Incarnation(1), complete: true, ..old }
}

/// Checks that the directory belongs to the new node, and that the old node's data was set aside intact.
fn assert_replaced(dir: &Path, incarnation: u64) {
    let folder = open(dir).expect("opened");
    assert_eq!(folder.identity(), Some(&Identity { incarnation: Incarnation(incarnation), ..new_identity(&folder) }));
    assert!(is_all(dir, "new"));
    assert_eq!(fs::read_to_string(dir.join("token")).expect("read"), "the token");
    let aside = dir.join("before-recovery-17");
    assert!(is_all(&aside, "old"), "{:?}", fs::read_dir(&aside));
    drop(folder);
    // The data that was set aside can itself be opened as a data directory.
    let old = open(&aside).expect("opened");
    assert_eq!(old.identity().map(|old| old.node), Some(NodeId(17)));
    assert!(!dir.join(DRAFT).exists() && !dir.join(COMMITTED).exists());
}

#[test]
fn a_new_node_replaces_the_old_one_in_its_directory() {
    let (test_dir, mut folder, draft) = drafted();
    let aside = folder.replace_with(draft, NEW, NodeId(18)).expect("the draft must commit");
    assert_eq!(aside, test_dir.dir().join("before-recovery-17"));
    assert_eq!(folder.identity().map(|new| (new.cluster, new.node)), Some((NEW, NodeId(18))));
    drop(folder);
    assert_replaced(test_dir.dir(), 2);
    // Replace the node a second time in the same directory.
    let mut folder = open(test_dir.dir()).expect("opened");
    assert_eq!(folder.recovered(), None);
    let draft = folder.draft().expect("the draft must be created");
    fill(draft.dir(), "newer");
    let aside = folder.replace_with(draft, NEW, NodeId(19)).expect("the draft must commit");
    assert!(is_all(test_dir.dir(), "newer") && is_all(&aside, "new"));
    assert!(is_all(&test_dir.dir().join("before-recovery-17"), "old"));
}

#[test]
fn an_uncommitted_draft_is_deleted_and_the_old_node_is_untouched() {
    let (test_dir, folder, draft) = drafted();
    drop((folder, draft));
    let folder = open(test_dir.dir()).expect("opened");
    assert_eq!((folder.identity().map(|old| old.node), folder.recovered()), (Some(NodeId(17)), None));
    assert!(is_all(test_dir.dir(), "old") && !test_dir.dir().join(DRAFT).exists());
}

/// Simulates an interruption after each possible number of steps, and checks that the replacement is then finished.
#[test]
fn a_committed_replacement_is_finished_after_an_interruption_at_any_step() {
    let renames: Vec<(String, String)> = {
        let (from, to) = (|part: &str| part.to_string(), |part: &str| format!("before-recovery-17/{part}"));
        let moves_aside = PARTS.iter().map(|part| (from(part), to(part)));
        moves_aside.chain(PARTS.iter().map(|part| (format!("{COMMITTED}/{part}"), from(part)))).collect()
    };
    for steps in 0..=renames.len() + 2 {
        let (test_dir, folder, draft) = drafted();
        let dir = test_dir.dir().to_path_buf();
        draft.commit(&dir, &new_identity(&folder)).expect("the draft must commit");
        drop(folder);
        if steps > 0 {
            fs::create_dir(dir.join("before-recovery-17")).expect("created");
        }
        for (from, to) in renames.iter().take(steps.saturating_sub(1)) {
            fs::rename(dir.join(from), dir.join(to)).expect("renamed");
        }
        if steps > renames.len() + 1 {
            fs::copy(dir.join(IDENTITY), dir.join("before-recovery-17").join(IDENTITY)).expect("copied");
            fs::rename(dir.join(COMMITTED).join(IDENTITY), dir.join(IDENTITY)).expect("renamed");
        }
        assert_replaced(&dir, 2);
    }
}
