//! `cargo xtask drill upgrade`: upgrades a cluster of an earlier commit to this checkout under load.
//!
//! The earlier binary is built once per commit, unoptimised, in a temporary directory, and is kept in the cache.

use crate::cargo::{self, Profile};
use crate::process::{self, output};
use crate::{paths, programs};
use anyhow::{Context, Result, bail};
use std::fs;
use std::path::PathBuf;
use std::process::Command;

/// The latest release.
pub const RELEASED: &str = "fdd11cee";

pub fn run(args: &[String]) -> Result<()> {
    process::run(&mut command(args)?)
}

pub fn command(args: &[String]) -> Result<Command> {
    let Some((_, args)) = args.split_first().filter(|(drill, _)| *drill == "upgrade") else {
        bail!("usage: cargo xtask drill upgrade [--from COMMIT] [--seed S] [--services] [--release]");
    };
    let (mut commit, mut rest) = (RELEASED, vec![]);
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "--from" => commit = args.next().context("--from needs a commit")?,
            _ => rest.push(arg.clone()),
        }
    }
    let earlier = binary_of(commit)?;
    let mut command = programs::against_node("drill", &rest)?;
    command.arg("--from").arg(earlier);
    Ok(command)
}

fn binary_of(commit: &str) -> Result<PathBuf> {
    let commit = output(git().args(["rev-parse", "--verify", &format!("{commit}^{{commit}}")]))?;
    let binaries = paths::cache().join("drill");
    let binary = binaries.join(&commit);
    if binary.is_file() {
        return Ok(binary);
    }
    eprintln!("drill: building the node of {commit}");
    fs::create_dir_all(&binaries).with_context(|| format!("cannot create {}", binaries.display()))?;
    let tree = tempfile::tempdir_in(&binaries)?;
    process::run(git().args(["archive", &commit, "--output"]).arg(tree.path().join("source.tar")))?;
    process::run(Command::new("tar").args(["xf", "source.tar"]).current_dir(&tree))?;
    let mut build = cargo::with_rocksdb(Profile::Dev, &["build", "--package", "node", "--bin", "commons"])?;
    build.envs([("CARGO_PROFILE_DEV_DEBUG", "false"), ("CARGO_PROFILE_DEV_DEBUG_ASSERTIONS", "false")]);
    process::run(build.current_dir(&tree).env("CARGO_INCREMENTAL", "0").env("CARGO_TARGET_DIR", "target"))?;
    fs::rename(tree.path().join("target/debug/commons"), &binary)?;
    Ok(binary)
}

fn git() -> Command {
    let mut git = Command::new("git");
    git.current_dir(paths::root());
    git
}
