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

/// Returns whether the folder's git history includes `commit`. It returns `None` if there is no commit to look for, or
/// no complete history in which to miss it.
pub fn has_commit(folder: &Path, commit: &str) -> Option<bool> {
    let commit = commit.trim_end_matches(DIRTY);
    if commit.is_empty() || !commit.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return None;
    }
    let is_included = git(folder, &["merge-base", "--is-ancestor", commit, "HEAD"]).is_some();
    (is_included || git(folder, &["rev-parse", "--is-shallow-repository"])? == "false").then_some(is_included)
}
