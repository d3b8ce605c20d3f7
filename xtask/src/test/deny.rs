//! Checks the licences, bans, sources and security advisories of dependencies with cargo-deny.

use super::{Unreachable, run_within};
use crate::{paths, tools};
use anyhow::{Result, ensure};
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
    let program = tools::cargo_subcommand("cargo-deny", VERSION)?.join("cargo-deny");
    command.arg("120").arg(program).args(["deny", "--log-level", "error"]);
    command.current_dir(paths::root()).stdin(Stdio::null());
    Ok(command)
}
