//! `drill upgrade`: nodes of an earlier commit are rolled forward to this checkout's program, under load.
//!
//! The earlier program is built once a commit, from a worktree of its own and into a target folder of its own, which is seeded with
//! the crates that are compiled already: only the house's own are compiled. Both are removed; what stays is the program.

use crate::{cargo, house, passing, pgo};
use anyhow::{Context, Result, bail, ensure};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The first commit whose nodes say which formats they know: nothing is rolled forward from before it.
const FIRST: &str = "ae04243054617b01ebf85fecd184d8808a0c22da";

/// Files that `cp` is given at a time.
const AT_A_TIME: usize = 500;

pub fn run(args: &[String]) -> Result<()> {
    let (mut commit, mut rest) = (FIRST.to_string(), vec![]);
    let Some((what, args)) = args.split_first().filter(|(what, _)| *what == "upgrade") else {
        bail!("usage: drill upgrade [--from COMMIT] [--seed S]");
    };
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "--from" => commit = args.next().with_context(|| format!("{what} --from needs a commit"))?.clone(),
            _ => rest.push(arg.clone()),
        }
    }
    let (now, earlier) = (passing::build()?, program(&commit)?);
    cargo::run(passing::black_box("drill", &now)?.arg("--from").arg(earlier).args(rest))
}

/// The program of a commit, built now if it is not kept.
fn program(commit: &str) -> Result<PathBuf> {
    let commit = git(&["rev-parse", "--verify", &format!("{commit}^{{commit}}")])?;
    let shelf = house::cache().join("drill");
    let kept = shelf.join(&commit);
    if kept.is_file() {
        return Ok(kept);
    }
    fs::create_dir_all(&shelf).with_context(|| format!("cannot make {}", shelf.display()))?;
    let (tree, target) = (shelf.join(format!("{commit}.tree")), shelf.join(format!("{commit}.target")));
    eprintln!("drill: building the program of {commit}");
    if !tree.is_dir() {
        git(&["worktree", "prune"])?;
        git(&["worktree", "add", "--force", "--detach", &tree.display().to_string(), &commit])?;
    }
    seed(&target)?;
    let mut build = cargo::building(&["build", "--release", "-p", "node", "--bin", "commons"])?;
    // As what it was seeded with was compiled.
    build.env("CARGO_ENCODED_RUSTFLAGS", pgo::flags()?.join("\x1f"));
    cargo::run(build.current_dir(&tree).env("CARGO_TARGET_DIR", &target))?;
    let made = shelf.join(format!("{commit}.making"));
    fs::copy(target.join("release/commons"), &made)?;
    fs::rename(&made, &kept)?;
    git(&["worktree", "remove", "--force", &tree.display().to_string()])?;
    fs::remove_dir_all(&target)?;
    Ok(kept)
}

/// Copies what is compiled of other people's crates. Their names and times are all that cargo goes by; our own are left out.
fn seed(target: &Path) -> Result<()> {
    let ours = own_names()?;
    for folder in ["deps", "build", ".fingerprint"] {
        let (from, to) = (house::target().join("release").join(folder), target.join("release").join(folder));
        fs::create_dir_all(&to)?;
        let mut files = vec![];
        for entry in fs::read_dir(&from).with_context(|| format!("cannot list {}", from.display()))? {
            let entry = entry?;
            if !ours.contains(&crate_of(&entry.file_name().to_string_lossy())) {
                files.push(entry.path());
            }
        }
        for files in files.chunks(AT_A_TIME) {
            cargo::run(Command::new("cp").arg("-a").arg("--target-directory").arg(&to).args(files))?;
        }
    }
    Ok(())
}

/// `libbytes-0123456789abcdef.rlib` is of `bytes`.
fn crate_of(file: &str) -> String {
    let stem = file.split_once('.').map_or(file, |(stem, _)| stem);
    let is_lib = stem.len() < file.len() && !file.ends_with(".d");
    let stem = if is_lib { stem.strip_prefix("lib").unwrap_or(stem) } else { stem };
    stem.rsplit_once('-').map_or(stem, |(name, _)| name).replace('-', "_")
}

/// All packages and targets of the house.
fn own_names() -> Result<Vec<String>> {
    let metadata = cargo::metadata(false)?;
    let packages = metadata["packages"].as_array().context("cargo metadata without packages")?;
    let targets = packages.iter().flat_map(|package| package["targets"].as_array().into_iter().flatten());
    let names = packages.iter().chain(targets).filter_map(|one| one["name"].as_str());
    Ok(names.map(|name| name.replace('-', "_")).collect())
}

fn git(args: &[&str]) -> Result<String> {
    let output = Command::new("git").current_dir(house::root()).args(args).output().context("cannot start git")?;
    ensure!(output.status.success(), "git {}: {}", args.join(" "), String::from_utf8_lossy(&output.stderr).trim_end());
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_names_its_crate() {
        for (file, name) in [
            ("libtokio_rustls-0123456789abcdef.rlib", "tokio_rustls"),
            ("tokio_rustls-0123456789abcdef.d", "tokio_rustls"),
            ("libc-0123456789abcdef.d", "libc"),
            ("liblibc-0123456789abcdef.rmeta", "libc"),
            ("libc-0123456789abcdef", "libc"),
            ("tokio-rustls-0123456789abcdef", "tokio_rustls"),
        ] {
            assert_eq!(crate_of(file), name, "{file}");
        }
    }
}
