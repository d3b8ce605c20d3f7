//! `cargo xtask bench` and `profile`: build the release node and the load generator, install the peers, and measure.

use crate::cargo::{self, Profile};
use crate::{apt, paths, process, programs};
use anyhow::{Context, Result};

pub fn run(args: &[String]) -> Result<()> {
    // `--before` compares two builds of the node, and starts no peer.
    if !args.iter().any(|arg| arg == "--before") {
        apt::install(&apt::PEERS)?;
        apt::install(&[apt::NODE])?;
    }
    measure(args.to_vec())
}

/// Runs the same load on our nodes alone, under `perf`.
pub fn profile(args: &[String]) -> Result<()> {
    apt::install(&[apt::PERF])?;
    measure([args, &["--profile".into(), paths::target().join("profile").display().to_string()]].concat())
}

fn measure(mut args: Vec<String>) -> Result<()> {
    let node = match args.iter().position(|arg| arg == "--binary") {
        Some(at) => {
            let node = std::path::absolute(args.get(at + 1).context("--binary needs the path of a node's binary")?)?;
            args.drain(at..at + 2);
            node
        }
        None => {
            eprintln!("measuring the release build; pass `--binary` the binary of `cargo xtask dist` to measure that");
            cargo::build(Profile::Release, "commons")?
        }
    };
    let mut command = programs::with_node(&cargo::build(Profile::Release, "benchmarks")?, &node);
    if !args.iter().any(|arg| arg == "--data") {
        // On some systems /tmp is in memory.
        command.arg("--data").arg(paths::target().join("bench"));
    }
    process::run(command.args(args))
}
