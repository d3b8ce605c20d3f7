//! Finds the Git commit that the binary is built from. `build.rs` uses this module, and the library includes it only to
//! run its tests.

use std::path::{Path, PathBuf};
use std::process::Command;

/// Git pathspecs of files that do not affect the binary's code. Editing them does not mark the build as dirty.
const NOT_SOURCES: [&str; 10] = [
    ":!benchmarks/",
    ":!docs/",
    ":!examples/",
    ":!fuzz/",
    ":!ops/",
    ":!simulations/",
    ":!xtask/",
    ":(exclude,glob)*.md",
    ":(exclude,glob)**/tests/**",
    ":(exclude,glob)**/tests.rs",
];

#[derive(Default)]
pub struct Commit {
    /// The hash, followed by `-dirty` if a tracked source file differs from the commit.
    pub name: String,
    /// The files and directories that can affect `name` when they change.
    pub inputs: Vec<PathBuf>,
}

/// Returns the commit of the repository at `root`, or `None` if there is no repository or git fails.
pub fn find(root: &Path) -> Option<Commit> {
    // Do not let Git search parent directories for the repository, because a source archive may be unpacked inside an
    // unrelated repository.
    let git = |args: &[&str], paths: &[&str]| {
        let mut git = Command::new("git");
        git.current_dir(root).env_remove("GIT_INDEX_FILE");
        git.args(["--git-dir=.git", "--work-tree=.", "--no-optional-locks"]).args(args).args(paths);
        String::from_utf8(git.output().ok().filter(|output| output.status.success())?.stdout).ok()
    };
    let hash = git(&["rev-parse", "--verify", "HEAD"], &[])?;
    let changes = git(&["status", "--porcelain", "--untracked-files=no", "--"], &NOT_SOURCES)?;
    let sources = git(&["ls-files", "-z", "--"], &NOT_SOURCES)?;
    let refs = git(&["rev-parse", "--git-path", "HEAD", "--git-path", "refs/heads", "--git-path", "reftable"], &[])?;
    // Cargo would run the build script every time if it had to watch a path that does not exist.
    let refs = refs.lines().map(|path| root.join(path)).filter(|path| path.exists());
    Some(Commit {
        name: format!("{}{}", hash.trim(), if changes.is_empty() { "" } else { "-dirty" }),
        inputs: sources.split_terminator('\0').map(|path| root.join(path)).chain(refs).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_git_commit_is_reported_as_clean_dirty_or_unknown() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        let git = |args: &str| {
            let mut git = Command::new("git");
            git.current_dir(root).env_clear().env("PATH", std::env::var_os("PATH").unwrap());
            let output =
                git.args(["-c", "user.name=a", "-c", "user.email=a@b"]).args(args.split(' ')).output().unwrap();
            assert!(output.status.success(), "{output:?}");
            String::from_utf8(output.stdout).unwrap().trim().to_string()
        };
        let write = |file: &str, text: &str| std::fs::write(root.join(file), text).unwrap();
        assert!(find(root).is_none());

        write("main.rs", "first");
        write("README.md", "first");
        git("init");
        git("add .");
        git("commit -m first");
        let hash = git("rev-parse HEAD");
        write("README.md", "second");
        let Commit { name, inputs } = find(root).unwrap();
        assert_eq!(name, hash);
        assert_eq!(inputs[..3], ["main.rs", ".git/HEAD", ".git/refs/heads"].map(|path| root.join(path)));

        write("main.rs", "second");
        assert_eq!(find(root).unwrap().name, format!("{hash}-dirty"));

        std::fs::create_dir(root.join("archive")).unwrap();
        assert!(find(&root.join("archive")).is_none());
    }
}
