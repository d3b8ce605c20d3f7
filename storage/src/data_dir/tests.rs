//! Tests of the data directory on real files: locking, identity, and the message for each rejection.

use super::*;
use std::os::unix::fs::PermissionsExt;
use tempfile::TempDir;

const CLUSTER: ClusterId = ClusterId([0x0f; 16]);
const KNOWN: Formats = Formats { oldest: Format(4), newest: Format(5) };

pub(super) fn open(dir: &Path) -> Result<DataDir, DataDirError> {
    DataDir::open(dir, KNOWN)
}

/// The path of a data directory that does not exist yet, inside a temporary directory.
pub(super) struct TestDir {
    path: PathBuf,
    _parent: TempDir,
}

impl TestDir {
    fn new() -> TestDir {
        let parent = TempDir::new().expect("cannot create a temporary directory");
        TestDir { path: parent.path().join("parent").join("data"), _parent: parent }
    }

    fn settled() -> TestDir {
        let test_dir = TestDir::new();
        let mut folder = open(&test_dir.path).expect("opened");
        folder.settle(Format(5), CLUSTER, NodeId(17)).expect("initialised");
        test_dir
    }

    pub(super) fn complete() -> TestDir {
        let test_dir = TestDir::settled();
        let mut folder = open(&test_dir.path).expect("opened");
        for engine in [folder.log(), folder.state()] {
            fs::write(engine.join("file"), "x").expect("written");
        }
        folder.complete().expect("completed");
        test_dir
    }

    pub(super) fn dir(&self) -> &Path {
        &self.path
    }

    /// Returns the error's message, with the directory's path replaced by `DIR`.
    fn refused(&self) -> String {
        let error = open(&self.path).expect_err("the directory must be rejected");
        error.to_string().replace(&self.path.display().to_string(), "DIR")
    }

    fn identity(&self) -> PathBuf {
        self.path.join(IDENTITY)
    }
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).expect("the path must exist").permissions().mode() & 0o777
}

#[test]
fn a_directory_is_created_initialised_and_reopened() {
    let test_dir = TestDir::new();
    let mut folder = open(&test_dir.path).expect("opened");
    assert_eq!(folder.identity(), None);
    let first = Identity {
        format: Format(5),
        cluster: CLUSTER,
        node: NodeId(17),
        incarnation: Incarnation(1),
        complete: false,
    };
    assert_eq!(folder.settle(Format(5), CLUSTER, NodeId(17)).expect("initialised"), &first);
    assert!(folder.log().is_dir() && folder.state().is_dir());
    assert_eq!((mode(&test_dir.path), mode(&test_dir.identity()), mode(&folder.state())), (0o700, 0o600, 0o700));
    drop(folder);
    for incarnation in 2..5 {
        let folder = open(&test_dir.path).expect("opened");
        assert_eq!(folder.identity(), Some(&Identity { incarnation: Incarnation(incarnation), ..first.clone() }));
    }
}

#[test]
fn a_directory_without_an_identity_can_be_opened_again() {
    let test_dir = TestDir::new();
    for name in ["pid", "token"] {
        let folder = open(&test_dir.path).expect("opened");
        assert_eq!(folder.identity(), None);
        fs::write(test_dir.path.join(name), "the node's").expect("written");
    }
}

#[test]
fn the_text_format_of_the_identity_is_stable() {
    let identity =
        Identity { format: Format(5), cluster: CLUSTER, node: NodeId(17), incarnation: Incarnation(4), complete: true };
    let text = "commons node folder\nformat 5\ncluster 0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f\nnode 17\nincarnation 4\ncomplete yes\ncrc f7c8e161\n";
    assert_eq!(identity.text(), text);
    assert_eq!(Identity::read(text, Path::new("identity"), KNOWN).expect("read"), identity);
}

#[test]
fn a_second_process_cannot_open_a_locked_directory() {
    let test_dir = TestDir::settled();
    let folder = open(&test_dir.path).expect("opened");
    let before = fs::read(test_dir.identity()).expect("read");
    let pid = std::process::id();
    let expected = format!(
        "DIR is in use by another Commons process (pid {pid}): stop that one, or give this node its own data directory with --data"
    );
    assert_eq!(test_dir.refused(), expected);
    assert_eq!(fs::read(test_dir.identity()).expect("read"), before, "a rejected open changed the identity");
    drop(folder);
    open(&test_dir.path).expect("the lock was not released");
}

#[test]
fn another_clusters_directory_is_rejected() {
    let test_dir = TestDir::settled();
    let folder = open(&test_dir.path).expect("opened");
    folder.expect_cluster(CLUSTER).expect("the directory's own cluster id was rejected");
    let error = folder.expect_cluster(ClusterId([1; 16])).expect_err("the directory must be rejected").to_string();
    assert!(error.contains("belongs to a node of cluster 0f0f"), "{error}");
    assert!(error.contains("not of 0101") && error.contains("--join"), "{error}");
    open(&TestDir::new().path).expect("opened").expect_cluster(CLUSTER).expect("a new directory was rejected");
}

#[test]
fn a_directory_with_an_unknown_format_is_rejected_and_left_unchanged() {
    let test_dir = TestDir::settled();
    let text = fs::read_to_string(test_dir.identity()).expect("read");
    for (format, expected) in
        [(6, "knows formats 4 to 5: start the newer program again"), (3, "knows both format 3 and format 4")]
    {
        // Another format may have any lines between the second and the last.
        let text = text.replace("format 5", &format!("format {format}"));
        let lines = text.split("cluster ").next().expect("the identity is empty").to_owned() + "colour green\n";
        let other = format!("{lines}crc {:08x}\n", crc32fast::hash(lines.as_bytes()));
        fs::write(test_dir.identity(), &other).expect("written");
        let refusal = test_dir.refused();
        assert!(
            refusal.starts_with(&format!("DIR/identity has format {format}")) && refusal.contains(expected),
            "{refusal}"
        );
        assert_eq!(fs::read_to_string(test_dir.identity()).expect("read"), other, "the identity file was changed");
    }
}

#[test]
fn the_directorys_format_is_raised_and_never_lowered() {
    let test_dir = TestDir::complete();
    let mut folder = open(&test_dir.path).expect("opened");
    let found = folder.identity().expect("the directory has an identity").clone();
    for (format, is) in [(4, 5), (6, 6), (5, 6)] {
        raise(&test_dir.path, Format(format)).expect("raised");
        let text = fs::read_to_string(test_dir.identity()).expect("read");
        assert_eq!(text, Identity { format: Format(is), ..found.clone() }.text());
    }
    folder.identity = None;
    drop(folder);
    assert!(test_dir.refused().contains("format 6"), "{}", test_dir.refused());
    fs::remove_file(test_dir.identity()).expect("removed");
    raise(&test_dir.path, Format(6)).expect_err("raising the format must fail without an identity");
}

#[test]
fn an_identity_with_any_flipped_bit_is_rejected() {
    let test_dir = TestDir::settled();
    let intact = fs::read(test_dir.identity()).expect("read");
    let check = |content: &[u8], what: String| {
        fs::write(test_dir.identity(), content).expect("written");
        let refusal = test_dir.refused();
        assert!(refusal.starts_with("DIR/identity is damaged (") && refusal.ends_with(')'), "{what}: {refusal}");
    };
    for bit in 0..intact.len() * 8 {
        let mut broken = intact.clone();
        broken[bit / 8] ^= 1 << (bit % 8);
        check(&broken, format!("bit {bit}"));
    }
    for len in 0..intact.len() {
        check(&intact[..len], format!("{len} bytes"));
    }
    fs::write(test_dir.identity(), &intact).expect("written");
    open(&test_dir.path).expect("the restored identity was rejected");
}

#[test]
fn an_invalid_identity_with_a_valid_checksum_is_rejected() {
    for lines in [
        "",
        "x\n",
        "commons node folder\nformat x\n",
        "commons node folder\nformat 4\ncluster 0F\n",
        "commons node folder\nformat 4\n",
    ] {
        let text = format!("{lines}crc {:08x}\n", crc32fast::hash(lines.as_bytes()));
        assert!(
            matches!(Identity::read(&text, Path::new("identity"), KNOWN), Err(DataDirError::Damaged { .. })),
            "{lines}"
        );
    }
}

#[test]
fn an_interrupted_write_leaves_the_old_identity() {
    let test_dir = TestDir::settled();
    fs::write(test_dir.path.join("identity.new"), "commons node fol").expect("written");
    let folder = open(&test_dir.path).expect("opened");
    assert_eq!(folder.identity().expect("the directory has an identity").incarnation, Incarnation(2));
    let unsettled = TestDir::new();
    drop(open(&unsettled.path).expect("opened"));
    fs::write(unsettled.path.join("identity.new"), "commons node fol").expect("written");
    assert_eq!(open(&unsettled.path).expect("opened").identity(), None);
}

#[test]
fn a_directory_with_foreign_files_is_rejected_and_left_unchanged() {
    let test_dir = TestDir::new();
    fs::create_dir_all(test_dir.path.join("photos")).expect("created");
    assert_eq!(
        test_dir.refused(),
        "DIR holds `photos` and is not a Commons data directory: name an empty or new directory with --data"
    );
    assert_eq!(fs::read_dir(&test_dir.path).expect("listed").count(), 1, "a file was created in the directory");
}

#[test]
fn a_directory_that_lost_its_identity_is_not_treated_as_new() {
    for engine in [LOG, STATE] {
        let test_dir = TestDir::complete();
        fs::remove_file(test_dir.identity()).expect("removed");
        let other = if engine == LOG { STATE } else { LOG };
        fs::remove_dir_all(test_dir.path.join(other)).expect("removed");
        assert!(test_dir.refused().starts_with(&format!("DIR/identity is gone, but {engine}/ has content")));
    }
}

#[test]
fn a_missing_engine_is_rejected_once_the_directory_is_complete() {
    drop(open(&TestDir::settled().path).expect("a directory that has no engines yet was rejected"));
    for engine in [LOG, STATE] {
        for empty in [false, true] {
            let test_dir = TestDir::complete();
            let before = fs::read(test_dir.identity()).expect("read");
            fs::remove_dir_all(test_dir.path.join(engine)).expect("removed");
            if empty {
                fs::create_dir(test_dir.path.join(engine)).expect("created");
            }
            assert!(test_dir.refused().starts_with(&format!("DIR has lost its {engine}/ directory")));
            assert_eq!(fs::read(test_dir.identity()).expect("read"), before, "a rejected start changed the identity");
        }
    }
}

#[test]
fn an_unwritable_directory_is_reported_with_the_cause() {
    let test_dir = TestDir::new();
    fs::create_dir_all(test_dir.path.parent().expect("the test path has a parent")).expect("created");
    fs::write(&test_dir.path, "a file").expect("written");
    assert!(test_dir.refused().contains("cannot be used as a data directory"), "{}", test_dir.refused());
    let table = [
        (ErrorKind::PermissionDenied, "is not writable for this user"),
        (ErrorKind::ReadOnlyFilesystem, "is not writable for this user"),
        (ErrorKind::StorageFull, "is full (testing): free some space, then start again"),
        (ErrorKind::Other, "check the disk"),
    ];
    for (kind, expected) in table {
        let error = DataDirError::unusable(&test_dir.path, "testing", kind.into()).to_string();
        assert!(error.contains(expected), "{error}");
    }
}
