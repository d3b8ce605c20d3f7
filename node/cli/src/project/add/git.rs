//! Reads a package from a git repository. It takes the files straight from the objects, because a checkout would apply
//! the repository's attributes and with them the filters that this machine has.

use crate::project::Result;
use node_command::failure::Failure;
use node_push::model::archive::Files;
use node_push::model::file;
use node_push::read::tree;
use std::path::Path;
use std::process::{Command, Stdio};
use tempfile::TempDir;

/// In a git hook, these variables would redirect the commands to the user's own repository.
const REDIRECTS: [&str; 4] = ["GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_OBJECT_DIRECTORY", "GIT_COMMON_DIR"];
const SYMLINK_MODE: &str = "120000";
const SHA256_DIGITS: usize = 64;

fn git(repository: &Path, args: &[&str]) -> Result<Vec<u8>> {
    let mut git = Command::new("git");
    git.args(["-c", "core.hooksPath=/dev/null", "-c", "maintenance.auto=false"]).args(args);
    git.env("GIT_DIR", repository).env("GIT_ALLOW_PROTOCOL", "file:git:http:https:ssh");
    git.env("GIT_DEFAULT_HASH", "sha1");
    for name in REDIRECTS {
        git.env_remove(name);
    }
    let ran = git.stdin(Stdio::null()).output().map_err(|why| Failure::Run(format!("cannot run git: {why}")))?;
    let failure = || Failure::Run(format!("git {}: {}", args[0], String::from_utf8_lossy(&ran.stderr).trim()));
    if ran.status.success() { Ok(ran.stdout) } else { Err(failure()) }
}

/// A temporary repository that holds one commit of a package.
pub struct Fetched {
    repository: TempDir,
    url: String,
    reference: String,
    folder: String,
    pub commit: String,
}

impl Fetched {
    fn text(&self, args: &[&str]) -> Result<String> {
        Ok(charset::decode(&git(self.repository.path(), args)?, None).trim().into())
    }

    /// Fetches the history, and lists the commits after `earlier` that changed the package's file, oldest first.
    pub fn changes_since(&self, earlier: &str) -> Result<Vec<String>> {
        if !earlier.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(Failure::Usage(format!("{earlier:?} is not a commit")));
        }
        if self.text(&["rev-parse", "--is-shallow-repository"])? == "true" {
            self.text(&["fetch", "--quiet", "--tags", "--unshallow", "--", &self.url, &self.reference])?;
        }
        let (range, path) = (format!("{earlier}..{}", self.commit), format!(":(literal){}", self.file()));
        let listed = self.text(&["rev-list", "--first-parent", "--reverse", &range, "--", &path])?;
        Ok(listed.lines().map(String::from).collect())
    }

    /// Returns the text of the package's file in a commit, if it has one.
    pub fn file_at(&self, commit: &str) -> Option<String> {
        self.text(&["cat-file", "blob", &format!("{commit}:{}", self.file())]).ok()
    }

    /// Returns the last tag before a commit, if there is one, and then the commit's parent.
    pub fn versions_before(&self, commit: &str) -> Vec<String> {
        let parent = format!("{commit}^");
        let found = [self.text(&["describe", "--tags", "--abbrev=0", &parent]), self.text(&["rev-parse", &parent])];
        found.into_iter().flatten().collect()
    }

    fn file(&self) -> String {
        Path::new(&self.folder).join(file::NAME).display().to_string()
    }
}

/// Returns the files and where they are from. `fragment` is `REF` or `REF:FOLDER`, and an empty `REF` is the default branch.
/// `on_link` gets each document that is left out because it is a symlink.
pub fn read(url: &str, fragment: &str, on_link: fn(&Path)) -> Result<(Files, Fetched)> {
    let (reference, folder) = fragment.split_once(':').unwrap_or((fragment, ""));
    let outside = || Failure::Usage(format!("the folder {folder} is outside the repository"));
    let folder = tree::inside(folder).ok_or_else(outside)?.display().to_string();
    let temporary =
        tempfile::tempdir().map_err(|why| Failure::Run(format!("cannot make a temporary folder: {why}")))?;
    let repository = temporary.path();
    let reference = if reference.is_empty() { "HEAD" } else { reference };
    let commit = fetch(repository, url, reference)?;
    let listed = git(repository, &["ls-tree", "-r", "-l", "-z", &format!("{commit}:{folder}")]);
    let listed = listed.map_err(|_| Failure::Usage(format!("the commit {commit:.8} has no folder {folder}")))?;
    let (mut files, mut bytes) = (Files::new(), 0);
    for (about, name) in String::from_utf8_lossy(&listed).split('\0').filter_map(|line| line.split_once('\t')) {
        let path =
            tree::inside(name).ok_or_else(|| Failure::Usage(format!("{name} is outside the package's folder")))?;
        if tree::is_ignored(&path) {
            continue;
        }
        if about.starts_with(SYMLINK_MODE) && tree::is_document(&path) {
            on_link(&path);
            continue;
        }
        let ["100644" | "100755", _, object, size] = about.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err(tree::irregular(&path).into());
        };
        bytes += size.parse::<u64>().unwrap_or_default();
        tree::check_size(files.len() + 1, bytes)?;
        files.insert(path, git(repository, &["cat-file", "blob", object])?);
    }
    let (url, reference) = (url.into(), reference.into());
    Ok((files, Fetched { repository: temporary, url, reference, folder, commit }))
}

/// Git fetches only into a repository with the same hash function. Asking for it takes another connection, and perhaps a
/// password, so the usual one is tried first.
fn fetch(repository: &Path, url: &str, reference: &str) -> Result<String> {
    git(repository, &["init", "--quiet", "--bare", "--template="])?;
    fetch_commit(repository, url, reference).or_else(|failure| {
        let references = git(repository, &["ls-remote", "--", url]).unwrap_or_default();
        if references.iter().position(|byte| *byte == b'\t') != Some(SHA256_DIGITS) {
            return Err(failure);
        }
        for file in ["HEAD", "config"] {
            std::fs::remove_file(repository.join(file)).map_err(|why| Failure::Run(format!("git init: {why}")))?;
        }
        git(repository, &["init", "--quiet", "--bare", "--template=", "--object-format=sha256"])?;
        fetch_commit(repository, url, reference)
    })
}

fn fetch_commit(repository: &Path, url: &str, reference: &str) -> Result<String> {
    let mut name = "FETCH_HEAD";
    if git(repository, &["fetch", "--quiet", "--depth=1", "--", url, reference]).is_err() {
        // An abbreviated commit needs the whole history, and so does a server without shallow fetches.
        let all = if reference == "HEAD" { reference } else { "+refs/heads/*:refs/heads/*" };
        git(repository, &["fetch", "--quiet", "--tags", "--", url, all])?;
        name = if reference == "HEAD" { name } else { reference };
    }
    match git(repository, &["rev-parse", "--verify", "--end-of-options", &format!("{name}^{{commit}}")]) {
        Ok(commit) => Ok(String::from_utf8_lossy(&commit).trim().into()),
        Err(_) => Err(Failure::Usage(format!("the repository has no branch, tag or commit {reference}"))),
    }
}
