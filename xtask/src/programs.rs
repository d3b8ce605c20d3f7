//! Commands that build one of the workspace's programs and pass their arguments to it.

use crate::cargo::{self, Profile};
use crate::process::run;
use crate::{paths, tools};
use anyhow::Result;
use std::path::Path;
use std::process::{Command, Stdio};

/// `cargo xtask build`. Scripts read the path from the last line.
pub fn build(_: &[String]) -> Result<()> {
    println!("{}", cargo::build(Profile::Release, "commons")?.display());
    Ok(())
}

pub fn simulate(args: &[String]) -> Result<()> {
    let (profile, args) = Profile::Dev.or_release(args);
    run(simulator(profile)?.args(args))
}

pub fn simulator(profile: Profile) -> Result<Command> {
    let mut command = Command::new(cargo::build(profile, "simulations")?);
    command.current_dir(paths::root());
    Ok(command)
}

pub fn chaos(args: &[String]) -> Result<()> {
    run(&mut against_node("chaos", args)?)
}

pub fn life(args: &[String]) -> Result<()> {
    run(&mut life_command(args)?)
}

pub fn life_command(args: &[String]) -> Result<Command> {
    let (profile, args) = Profile::Dev.or_release(args);
    let mut command = with_node(Path::new("python3"), &cargo::build_tested_node(profile)?);
    command.env("COMMONS_WASM_CACHE", paths::wasm_cache());
    // `-B` keeps compiled modules out of the checkout.
    command.args(["-B", "tests/life"]).args(args);
    Ok(command)
}

pub fn conformance(args: &[String]) -> Result<()> {
    run(&mut against_node("conformance", args)?)
}

pub fn schemathesis(args: &[String]) -> Result<()> {
    run(&mut schemathesis_command(args)?)
}

pub fn schemathesis_command(args: &[String]) -> Result<Command> {
    let installed = tools::pip("schemathesis", "tests/clients/schemathesis/requirements.txt")?;
    let mut command = against_node("schemathesis", args)?;
    command.env("SCHEMATHESIS_IN", installed);
    Ok(command)
}

/// Regenerates the checked-in files that are derived from the services' types, by running the test that normally
/// compares them.
pub fn openapi(_: &[String]) -> Result<()> {
    let args = ["test", "--quiet", "--test", "catalogue", "derived"];
    run(cargo::with_rocksdb(Profile::Dev, &args)?.env("COMMONS_WRITE_DERIVED", "1").stdout(Stdio::null()))?;
    eprintln!("services/openapi.json, the client's examples and the services' pages are up to date; see `git diff`");
    Ok(())
}

/// Runs a black-box program of `tests` against the development node, or against the release node with `--release`.
pub fn against_node(program: &str, args: &[String]) -> Result<Command> {
    let (profile, args) = Profile::Dev.or_release(args);
    let node = cargo::build_tested_node(profile)?;
    let mut command = with_node(&cargo::build(Profile::Dev, program)?, &node);
    command.args(args);
    Ok(command)
}

/// A command for a program that starts nodes from the binary `node`.
pub fn with_node(program: &Path, node: &Path) -> Command {
    let mut command = Command::new(program);
    command.current_dir(paths::root()).env("COMMONS_BIN", node).env("COMMONS_TEST_LOOPBACK_ONLY", "1");
    command
}
