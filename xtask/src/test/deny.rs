//! Checks the licences, bans, sources and security advisories of dependencies with cargo-deny.

use super::{Unreachable, run_within};
use crate::{cargo, paths, process, tools};
use anyhow::{Result, ensure};
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// Pinned, so that a new check in cargo-deny does not fail an unrelated change.
const VERSION: &str = "0.19.0";

pub fn licences() -> Result<()> {
    run_within(5, deny()?.args(["check", "licenses", "bans", "sources"]))
}

/// The advisory database is a git repository that some networks cannot reach. The step then says that it checked nothing.
pub fn advisories() -> Result<()> {
    let fetched = deny()?.args(["fetch", "db"]).stderr(Stdio::null()).status()?.success();
    ensure!(fetched, Unreachable("the advisory database"));
    run_within(5, deny()?.args(["check", "--disable-fetch", "advisories"]))
}

fn deny() -> Result<Command> {
    let mut command = Command::new("timeout");
    command.arg("120").arg(install()?.join("bin/cargo-deny")).args(["deny", "--log-level", "error"]);
    command.current_dir(paths::root()).stdin(Stdio::null());
    Ok(command)
}

fn install() -> Result<PathBuf> {
    if let Some(prefix) = tools::conda("cargo-deny", &[&format!("cargo-deny={VERSION}")], |_| Ok(())) {
        return Ok(prefix);
    }
    tools::cached("cargo-deny-source", VERSION, |root| {
        eprintln!("compiling cargo-deny takes a few minutes, once per machine");
        let target = tempfile::tempdir_in(paths::cache())?;
        let args = ["install", "cargo-deny", "--version", VERSION, "--locked", "--quiet", "--debug", "--root"];
        let mut install = cargo::command(&args);
        process::run(install.arg(root).env("CARGO_TARGET_DIR", target.path()).env("CARGO_PROFILE_DEV_DEBUG", "false"))
    })
}
