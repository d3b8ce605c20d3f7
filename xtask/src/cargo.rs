//! Runs cargo with the shared target directory and a prebuilt RocksDB.
//!
//! Cargo compiles a dependency again whenever its set of features changes, and that set depends on the selected packages
//! and on whether dev-dependencies are in use. Every development build therefore selects what plain `cargo test`
//! selects, so both stages of `xtask dev`, the client example and `xtask test` compile each crate once.

use crate::process::{output, run};
// tidy: cycle because builds link RocksDB, whose version is read with `cargo metadata`
use crate::{paths, rocksdb};
use anyhow::{Context, Result};
use serde_json::Value;
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

/// If this environment variable is set, [`build`] uses the programs as they are.
pub const ALREADY_BUILT: &str = "XTASK_ALREADY_BUILT";

/// The arguments that optimise the simulator and the core within the development build.
pub const OPTIMISED_SIMULATOR: [&str; 2] = ["--config", "simulations/optimised.toml"];

/// A cargo profile, and how its programs link RocksDB.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// Unoptimised and quick to build.
    Dev,
    /// Optimised, for this machine only, so it may link the shared RocksDB library of development builds.
    LocalRelease,
    /// The build that ships.
    Release,
}

impl Profile {
    /// Splits `--release` off a command's arguments. Returns the release profile if it was there, and otherwise `self`.
    pub fn or_release(self, args: &[String]) -> (Profile, Vec<String>) {
        let rest: Vec<String> = args.iter().filter(|arg| *arg != "--release").cloned().collect();
        (if rest.len() < args.len() { Profile::Release } else { self }, rest)
    }

    /// The directory that holds this profile's programs.
    pub fn dir(self) -> PathBuf {
        paths::target().join(match self {
            Profile::Dev => "debug",
            Profile::LocalRelease | Profile::Release => "release",
        })
    }
}

/// Builds one of the workspace's programs and returns its path.
pub fn build(profile: Profile, program: &str) -> Result<PathBuf> {
    if std::env::var_os(ALREADY_BUILT).is_none() {
        run(&mut build_command(profile, program)?)?;
    }
    let path = profile.dir().join(program);
    path.canonicalize().with_context(|| format!("cargo did not build {}", path.display()))
}

/// Builds the node that black-box tests start, and returns its path.
///
/// In the development build, this node has the optimised core of the simulator, on which the tests need much less
/// processor time. It gets a directory of its own, because the next plain build replaces the program that cargo made.
pub fn build_tested_node(profile: Profile) -> Result<PathBuf> {
    if profile != Profile::Dev {
        return build(profile, "commons");
    }
    let dir = profile.dir().join("optimised");
    let node = dir.join("commons");
    // Only the first step builds it, because other steps may be using it later.
    static IS_BUILT: AtomicBool = AtomicBool::new(false);
    if std::env::var_os(ALREADY_BUILT).is_none() && !IS_BUILT.load(Ordering::Relaxed) {
        run(build_command(profile, "commons")?.args(OPTIMISED_SIMULATOR))?;
        fs::create_dir_all(&dir)?;
        if node.exists() {
            fs::remove_file(&node)?;
        }
        fs::hard_link(profile.dir().join("commons"), &node)?;
        IS_BUILT.store(true, Ordering::Relaxed);
    }
    node.canonicalize().with_context(|| format!("cargo did not build {}", node.display()))
}

/// The cargo command that builds one of the workspace's programs.
pub fn build_command(profile: Profile, program: &str) -> Result<Command> {
    let selection: &[&str] = match (profile, program) {
        // Naming an example turns on the features of dev-dependencies, as `cargo test` does.
        (Profile::Dev, "simulations") => &[["--example", "wallet"], OPTIMISED_SIMULATOR].concat(),
        (Profile::Dev, _) => &["--example", "wallet"],
        // The node is selected alone, so that no other package adds a feature such as tokio's `test-util` to it.
        (_, "commons") => &["--release", "--package", "node"],
        // The load generator needs only the API types of a few services, which is much less to compile.
        (_, "benchmarks") => &["--release", "--package", program],
        // Selecting the node too lets the program reuse its dependencies.
        _ => &["--release", "--package", "node", "--package", program],
    };
    with_rocksdb(profile, &[&["build", "--bin", program], selection].concat())
}

/// A cargo command that may compile any package. RocksDB is installed first if necessary.
pub fn with_rocksdb(profile: Profile, args: &[&str]) -> Result<Command> {
    let mut command = command(args);
    command.env_remove("ROCKSDB_STATIC").envs(rocksdb_variables(profile)?);
    Ok(command)
}

/// The variables that point librocksdb-sys at the prebuilt library.
pub fn rocksdb_variables(profile: Profile) -> Result<Vec<(&'static str, String)>> {
    let variables = rocksdb::install(profile)?.map(|library| library.variables()).unwrap_or_default();
    if profile == Profile::Dev {
        write_local_config(&variables)?;
    }
    Ok(variables)
}

/// Passes the variables to plain cargo and to editors, through a file that `.cargo/config.toml` includes.
fn write_local_config(variables: &[(&str, String)]) -> Result<()> {
    let file = paths::root().join(".cargo/local.toml");
    let table: toml::Table = variables.iter().map(|(name, value)| (name.to_string(), value.as_str().into())).collect();
    let text = format!("# Written by `cargo xtask`. Without this file, cargo compiles RocksDB itself.\n[env]\n{table}");
    if fs::read_to_string(&file).is_ok_and(|old| old == text) {
        return Ok(());
    }
    fs::write(&file, text).with_context(|| format!("cannot write {}", file.display()))
}

/// A cargo command that does not need RocksDB.
pub fn command(args: &[&str]) -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.args(args);
    isolate(&mut command);
    command
}

/// Prepares a command that runs cargo, directly or through a shell.
///
/// `cargo run` sets environment variables that describe xtask's own package. The build script of ring watches them, so
/// a child that inherited them would recompile ring and everything that depends on it.
pub fn isolate(command: &mut Command) {
    let prefixes = ["CARGO_PKG_", "CARGO_MANIFEST_", "CARGO_BIN_", "CARGO_CRATE_", "CARGO_PRIMARY_"];
    for (name, _) in std::env::vars_os() {
        if prefixes.iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            command.env_remove(name);
        }
    }
    command.current_dir(paths::root()).env("CARGO_TARGET_DIR", paths::target());
}

/// `cargo metadata` for every crate in Cargo.lock. Crates that are missing are downloaded.
pub fn metadata() -> Result<Value> {
    let json = output(&mut command(&["metadata", "--quiet", "--format-version", "1", "--all-features"]))?;
    Ok(serde_json::from_str(&json)?)
}

/// The names of the crates that cargo would compile for a selection such as `-p wire`.
pub fn dependencies(selection: &[&str]) -> Result<Vec<String>> {
    let tree = output(command(&["tree", "--quiet", "--prefix", "none", "--format", "{p}"]).args(selection))?;
    Ok(tree.lines().filter_map(|line| line.split(' ').next()).map(String::from).collect())
}
