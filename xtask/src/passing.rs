//! Commands that hand their arguments to a binary or test of the house: `simulate`, `chaos`, `conformance`, `openapi`.

use crate::cargo;
use anyhow::{Result, bail};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Simulations build without RocksDB, in seconds; their stdout is theirs (the last line may be a trace hash).
pub fn simulate(args: &[String]) -> Result<()> {
    cargo::run(simulation()?.args(args))
}

/// Kills and restarts real nodes and compares what they answered with what they hold.
pub fn chaos(args: &[String]) -> Result<()> {
    cargo::run(chaos_on(&build()?)?.args(args))
}

/// What is derived from the catalogue and checked in: the test that compares it writes it when asked. No RocksDB needed.
pub fn openapi(_: &[String]) -> Result<()> {
    // As CONTRIBUTING has services tested: with another choice of packages their dependencies would be compiled once more.
    let args = ["test", "--quiet", "--release", "-p", "services", "--test", "catalogue", "derived"];
    let mut command = cargo::asking(&args);
    cargo::run(command.env("COMMONS_WRITE_DERIVED", "1").stdout(std::process::Stdio::null()))?;
    eprintln!(
        "services/openapi.json, the client's examples and README's table are as the types say; `git diff` shows what changed"
    );
    Ok(())
}

/// `cargo run` up to where the program's own arguments begin.
pub fn simulation() -> Result<Command> {
    if !cargo::has_target("simulations", "bin", "simulations")? {
        bail!("the package simulations has no binary yet");
    }
    Ok(cargo::asking(&["run", "--quiet", "--release", "-p", "simulations", "--bin", "simulations", "--"]))
}

pub fn chaos_on(node: &Path) -> Result<Command> {
    black_box("chaos", node)
}

/// The catalogue's published examples against a node of its own.
pub fn conformance(args: &[String]) -> Result<()> {
    cargo::run(black_box("conformance", &build()?)?.args(args))
}

/// A binary of `tests`, told where the node's is.
pub fn black_box(name: &str, node: &Path) -> Result<Command> {
    let mut command = Command::new(cargo::binary(name)?);
    command.current_dir(crate::house::root()).env("COMMONS_BIN", node);
    Ok(command)
}

/// `cargo xtask build`: scripts read the last line.
pub fn build_and_print(_: &[String]) -> Result<()> {
    println!("{}", build()?.display());
    Ok(())
}

/// The release binary of the node.
pub fn build() -> Result<PathBuf> {
    cargo::binary("commons")
}
