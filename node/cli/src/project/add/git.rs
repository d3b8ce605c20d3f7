//! Reads a package from a git repository. It takes the files straight from the objects, because a checkout would apply
//! the repository's attributes and with them the filters that this machine has.

use crate::failure::Failure;
use crate::project::Result;
use node_push::model::archive::Files;
use node_push::read::tree;
use std::path::Path;
use std::process::{Command, Stdio};

/// In a git hook, these variables would redirect the commands to the user's own repository.
const REDIRECTS: [&str; 4] = ["GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_OBJECT_DIRECTORY", "GIT_COMMON_DIR"];

fn git(repository: &Path, args: &[&str]) -> Result<Vec<u8>> {
    let mut git = Command::new("git");
    git.args(["-c", "core.hooksPath=/dev/null", "-c", "maintenance.auto=false"]).args(args);
    git.env("GIT_DIR", repository).env("GIT_ALLOW_PROTOCOL", "file:git:http:https:ssh");
    for name in REDIRECTS {
        git.env_remove(name);
    }
    let ran = git.stdin(Stdio::null()).output().map_err(|why| Failure::Run(format!("cannot run git: {why}")))?;
    let failure = || Failure::Run(format!("git {}: {}", args[0], String::from_utf8_lossy(&ran.stderr).trim()));
    if ran.status.success() { Ok(ran.stdout) } else { Err(failure()) }
}

/// Returns the files and their commit. `fragment` is `REF` or `REF:FOLDER`, and an empty `REF` is the default branch.
pub fn read(url: &str, fragment: &str) -> Result<(Files, String)> {
    let (reference, folder) = fragment.split_once(':').unwrap_or((fragment, ""));
    let temporary =
        tempfile::tempdir().map_err(|why| Failure::Run(format!("cannot make a temporary folder: {why}")))?;
    let repository = temporary.path();
    let commit = fetch(repository, url, if reference.is_empty() { "HEAD" } else { reference })?;
    let listed = git(repository, &["ls-tree", "-r", "-l", "-z", &format!("{commit}:{folder}")]);
    let listed = listed.map_err(|_| Failure::Usage(format!("the commit {commit:.8} has no folder {folder}")))?;
    let (mut files, mut bytes) = (Files::new(), 0);
    for (about, name) in String::from_utf8_lossy(&listed).split('\0').filter_map(|line| line.split_once('\t')) {
        let path =
            tree::inside(name).ok_or_else(|| Failure::Usage(format!("{name} is outside the package's folder")))?;
        if tree::is_ignored(&path) {
            continue;
        }
        let ["100644" | "100755", _, object, size] = about.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err(tree::irregular(&path).into());
        };
        bytes += size.parse::<u64>().unwrap_or_default();
        tree::check_size(files.len() + 1, bytes)?;
        files.insert(path, git(repository, &["cat-file", "blob", object])?);
    }
    Ok((files, commit))
}

fn fetch(repository: &Path, url: &str, reference: &str) -> Result<String> {
    git(repository, &["init", "--quiet", "--bare", "--template="])?;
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
