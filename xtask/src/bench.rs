//! `cargo xtask bench` and `profile`: build the release node and the load generator, install the peers (the other
//! systems that Commons is compared with), and measure.

use crate::cargo::{self, Profile};
use crate::{apt, paths, process, programs, tools};
use anyhow::{Context, Result, ensure};
use std::path::PathBuf;

/// The comparison systems for which conda-forge has a newer version than Debian. Each entry has a name, the conda-forge
/// package and the Debian package.
const NEWER_PEERS: [(&str, &str, apt::Package); 2] =
    [("redis", "redis-server=8.8.0", apt::REDIS), ("postgresql", "postgresql=18.6", apt::POSTGRESQL)];

pub fn run(args: &[String]) -> Result<()> {
    // `--before` compares two builds of the node, so it needs none of the comparison systems.
    let peers = if args.iter().any(|arg| arg == "--before") { Vec::new() } else { install_peers()? };
    measure(args.to_vec(), peers)
}

/// Installs the comparison systems, and returns the directories of those that came from conda-forge and npm.
fn install_peers() -> Result<Vec<PathBuf>> {
    apt::install(&[apt::COMPILER, &[apt::PIP, apt::ETCD, apt::NATS, apt::NODE, apt::NPM, apt::IPROUTE]].concat())?;
    let (mut directories, mut from_debian) = (Vec::new(), Vec::new());
    for (name, package, fallback) in NEWER_PEERS {
        match tools::conda(name, &[package], |_| Ok(()))? {
            Some(prefix) => directories.push(prefix.join("bin")),
            None => from_debian.push(fallback),
        }
    }
    apt::install(&from_debian)?;
    let cpu = if cfg!(target_arch = "aarch64") { "arm64" } else { "x64" };
    directories
        .push(tools::npm("restate", "benchmarks/restate")?.join(format!("@restatedev/restate-server-linux-{cpu}/bin")));
    let cpu = if cfg!(target_arch = "aarch64") { "arm64" } else { "64" };
    directories.push(tools::npm("workerd", "benchmarks/workerd")?.join(format!("@cloudflare/workerd-linux-{cpu}/bin")));
    Ok(directories)
}

/// Runs the benchmark's load under `perf`, against Commons only.
pub fn profile(args: &[String]) -> Result<()> {
    apt::install(&[apt::COMPILER, &[apt::PERF]].concat())?;
    measure([args, &["--profile".into(), paths::target().join("profile").display().to_string()]].concat(), Vec::new())
}

/// `path` lists the directories that are searched first for the programs of the comparison systems.
pub fn measure(mut args: Vec<String>, mut path: Vec<PathBuf>) -> Result<()> {
    ensure!(cfg!(target_os = "linux"), "the benchmarks read /proc, so they need Linux");
    let node = match args.iter().position(|arg| arg == "--binary") {
        Some(at) => {
            let node = std::path::absolute(args.get(at + 1).context("--binary needs the path of a node's binary")?)?;
            args.drain(at..at + 2);
            node
        }
        None => {
            eprintln!("measuring the release build; to measure the one from `cargo xtask dist`, use `--binary FILE`");
            cargo::build(Profile::Release, "commons")?
        }
    };
    let mut command = programs::with_node(&cargo::build(Profile::Release, "benchmarks")?, &node);
    if !args.iter().any(|arg| arg == "--data") {
        // Keep the data in the target directory, because /tmp is in memory on some systems.
        command.arg("--data").arg(paths::target().join("bench"));
    }
    path.extend(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
    process::run(command.args(args).env("PATH", std::env::join_paths(path)?))
}
