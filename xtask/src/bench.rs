//! `cargo xtask bench` and `profile`: build the release node and the load generator, install the peers (the other
//! systems that Commons is compared with), and measure.

use crate::cargo::{self, Profile};
use crate::{apt, paths, process, programs, tools};
use anyhow::{Context, Result, ensure};
use std::path::PathBuf;
use std::process::Command;

/// The comparison systems for which conda-forge has a newer version than Debian. Each entry has a name, the conda-forge
/// packages and the Debian package.
const NEWER_PEERS: [(&str, &[&str], apt::Package); 2] =
    [("redis", &["redis-server=8.8.0"], apt::REDIS), ("postgresql", POSTGRESQL, apt::POSTGRESQL)];
const POSTGRESQL: &[&str] = &["postgresql=18.6", "pgvector=0.8.1"];
/// The benchmark's options that take no value, so that a case may follow them.
const SWITCHES: [&str; 6] = ["--quick", "--released", "--database", "--no-preload", "--no-caps", "--busy"];

pub fn run(args: &[String]) -> Result<()> {
    let mut peers = install_constant_peers()?;
    // With `--before`, another build of the node takes the place of the other systems.
    if !args.iter().any(|arg| arg == "--before") {
        peers.extend(install_peers()?);
    }
    let mut args = args.to_vec();
    if chooses_vectors(&args) {
        match tools::conda("postgresql", POSTGRESQL, |_| Ok(()))? {
            Some(prefix) => {
                peers.push(prefix.join("bin"));
                args.extend(["--embeddings".into(), embeddings()?.display().to_string()]);
            }
            None => eprintln!("the vector cases cannot run, because pgvector comes from conda-forge"),
        }
    }
    measure(args, peers)
}

/// Whether a vector case is named, or all cases are compared with the other systems.
fn chooses_vectors(args: &[String]) -> bool {
    let is_value = |at: usize| at > 0 && args[at - 1].starts_with('-') && !SWITCHES.contains(&args[at - 1].as_str());
    let cases: Vec<_> = (0..args.len()).filter(|&at| !args[at].starts_with('-') && !is_value(at)).collect();
    let has_any = |options: &[&str]| args.iter().any(|arg| options.contains(&arg.as_str()));
    let is_chosen =
        cases.iter().any(|&at| args[at].starts_with("vector")) || (cases.is_empty() && !has_any(&["--before"]));
    is_chosen && !has_any(&["--help", "-h", "--embeddings"])
}

/// Makes the embeddings of the vector cases once, and returns their file.
fn embeddings() -> Result<PathBuf> {
    const FILE: &str = "wordnet.f32";
    // Change this text when a change of the script changes the vectors.
    let dir = tools::cached("embeddings", "101000 definitions, all-MiniLM-L6-v2 with 8-bit weights", |dir| {
        apt::install(&[apt::WORDNET])?;
        let mut python = Command::new("python3");
        python.env("PYTHONPATH", tools::pip("embedder", "benchmarks/embeddings/requirements.txt")?);
        eprintln!("embedding the texts takes up to ten minutes, once per machine");
        process::run(python.arg(paths::root().join("benchmarks/embeddings/embed.py")).arg(dir.join(FILE)))
    })?;
    Ok(dir.join(FILE))
}

/// Installs the comparison systems that also run with `--before`, and returns the directories of PocketBase and workerd.
fn install_constant_peers() -> Result<Vec<PathBuf>> {
    apt::install(&[apt::COMPILER, &[apt::PIP, apt::NODE, apt::NPM, apt::SQLITE]].concat())?;
    let cpu = if cfg!(target_arch = "aarch64") { "arm64" } else { "64" };
    Ok(vec![
        tools::pip("pocketbase", "benchmarks/pocketbase/requirements.txt")?.join("bin"),
        tools::npm("workerd", "benchmarks/workerd")?.join(format!("@cloudflare/workerd-linux-{cpu}/bin")),
    ])
}

/// Installs the other comparison systems, and returns the directories of those that came from conda-forge and npm.
fn install_peers() -> Result<Vec<PathBuf>> {
    apt::install(&[apt::ETCD, apt::NATS, apt::NGINX, apt::IPROUTE])?;
    let (mut directories, mut from_debian) = (Vec::new(), Vec::new());
    for (name, packages, fallback) in NEWER_PEERS {
        match tools::conda(name, packages, |_| Ok(()))? {
            Some(prefix) => directories.push(prefix.join("bin")),
            None => from_debian.push(fallback),
        }
    }
    apt::install(&from_debian)?;
    let cpu = if cfg!(target_arch = "aarch64") { "arm64" } else { "x64" };
    directories
        .push(tools::npm("restate", "benchmarks/restate")?.join(format!("@restatedev/restate-server-linux-{cpu}/bin")));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn embeddings_are_made_only_if_a_vector_case_runs() {
        let chooses = |line: &str| chooses_vectors(&line.split_whitespace().map(String::from).collect::<Vec<_>>());
        for line in ["", "--quick --json out", "w1 vector", "--busy vectorhnsw --before old"] {
            assert!(chooses(line), "{line}");
        }
        for line in ["w1", "--quick w1", "w1 --json vector.json", "--before old", "--help"] {
            assert!(!chooses(line), "{line}");
        }
    }
}
