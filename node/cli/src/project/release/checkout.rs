//! What is known about the checkout that a push comes from: its git commit, and whether it is out of date.

use std::path::Path;
use std::process::{Command, Stdio};

const DIRTY: &str = "-dirty";

/// Returns the output of a git command, or `None` if it fails or git is not installed.
fn git(folder: &Path, args: &[&str]) -> Option<String> {
    let ran = Command::new("git").arg("-C").arg(folder).args(args).stdin(Stdio::null()).output().ok()?;
    ran.status.success().then(|| String::from_utf8_lossy(&ran.stdout).trim().into())
}

/// Returns the commit of the folder, with a mark if tracked files have been edited. It is empty outside a repository.
pub fn commit(folder: &Path) -> String {
    let Some(commit) = git(folder, &["rev-parse", "--verify", "HEAD"]) else { return String::new() };
    let edits = git(folder, &["--no-optional-locks", "status", "--porcelain", "--untracked-files=no", "."]);
    commit + if edits.is_some_and(|edits| !edits.is_empty()) { DIRTY } else { "" }
}

/// Returns whether the folder has a complete git history that does not include `commit`.
pub fn lacks_commit(folder: &Path, commit: &str) -> bool {
    let commit = commit.trim_end_matches(DIRTY);
    !commit.is_empty()
        && commit.bytes().all(|byte| byte.is_ascii_hexdigit())
        && git(folder, &["rev-parse", "--is-shallow-repository"]).is_some_and(|answer| answer == "false")
        && git(folder, &["merge-base", "--is-ancestor", commit, "HEAD"]).is_none()
}
