//! Our cargo children: one profile, one target folder, the RocksDB archive instead of a half-hour compile.

use crate::{house, pgo, rocksdb};
use anyhow::{Context, Result, bail};
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const LOCAL: &str = ".cargo/local.toml";

/// What each cargo child gets, and what `cargo xtask env` exports.
pub fn environment() -> Result<Vec<(&'static str, String)>> {
    let mut vars = vec![("CARGO_TARGET_DIR", house::target().display().to_string())];
    if let Some(dir) = rocksdb::ready()? {
        remember(&dir, &pgo::flags()?)?;
        vars.push(("ROCKSDB_LIB_DIR", dir.display().to_string()));
        vars.push(("ROCKSDB_STATIC", "1".into()));
    }
    Ok(vars)
}

/// Tells plain cargo and editors too, by a file that `.cargo/config.toml` includes if it is there and git ignores.
fn remember(rocksdb: &Path, flags: &[String]) -> Result<()> {
    let file = house::root().join(LOCAL);
    // One text and no list, so that the alias can put another in its place: lists would be joined.
    let flags = flags.join(" ");
    let text = format!(
        "# Written by `cargo xtask`; delete it and the archive to let cargo compile RocksDB itself.\n\
         [env]\nROCKSDB_LIB_DIR = {:?}\nROCKSDB_STATIC = \"1\"\n[build]\nrustflags = {flags:?}\n",
        rocksdb.display().to_string()
    );
    if fs::read_to_string(&file).is_ok_and(|old| old == text) {
        return Ok(());
    }
    fs::write(&file, text).with_context(|| format!("cannot write {}", file.display()))
}

/// No cargo starts while the profile is gone that [`remember`] named. The next build writes both anew.
pub fn forget_what_is_gone() -> Result<()> {
    let file = house::root().join(LOCAL);
    let text = fs::read_to_string(&file).unwrap_or_default();
    let profile = text.split([' ', '"']).find_map(|word| word.strip_prefix("-Cprofile-use="));
    if profile.is_some_and(|profile| !Path::new(profile).is_file()) {
        fs::remove_file(&file).with_context(|| format!("cannot remove {}", file.display()))?;
        // If a cargo has run meanwhile: there it remembers that rustc failed, also once the profile is back.
        let _ = fs::remove_file(house::target().join(".rustc_info.json"));
    }
    Ok(())
}

/// A cargo command that may compile anything of the house, the node included.
pub fn building(args: &[&str]) -> Result<Command> {
    let mut command = asking(args);
    command.envs(environment()?);
    Ok(command)
}

/// A cargo command that compiles nothing with RocksDB.
pub fn asking(args: &[&str]) -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    // `cargo run` describes xtask to xtask; a child that inherits it compiles ring, which watches these, and all that
    // stands on ring anew, and so does the next cargo that is started by hand.
    for (name, _) in std::env::vars_os().filter(|(name, _)| describes_a_package(&name.to_string_lossy())) {
        command.env_remove(name);
    }
    command.current_dir(house::root()).args(args).env("CARGO_TARGET_DIR", house::target());
    command
}

/// Builds one of our programs, as the rest of the workspace is built: alone (`-p`) its crates would have other features,
/// and all of them would be compiled anew.
pub fn binary(name: &str) -> Result<PathBuf> {
    run(&mut building(&["build", "--release", "--workspace", "--bin", name])?)?;
    let path = house::target().join("release").join(name);
    path.canonicalize().with_context(|| format!("cargo built no {}", path.display()))
}

fn describes_a_package(variable: &str) -> bool {
    ["CARGO_PKG_", "CARGO_MANIFEST_", "CARGO_BIN_", "CARGO_CRATE_", "CARGO_PRIMARY_"]
        .iter()
        .any(|start| variable.starts_with(start))
}

/// Runs a command whose output people read; an exit other than 0 is an error which names the command.
pub fn run(command: &mut Command) -> Result<()> {
    let status = command.status().with_context(|| format!("cannot start {}", shown(command)))?;
    if !status.success() {
        bail!("{} ended with {status}", shown(command));
    }
    Ok(())
}

pub fn shown(command: &Command) -> String {
    let program = Path::new(command.get_program());
    let mut line = program.file_name().unwrap_or(program.as_os_str()).to_string_lossy().into_owned();
    for arg in command.get_args() {
        line.push(' ');
        line.push_str(&arg.to_string_lossy());
    }
    line
}

/// `cargo metadata` of the workspace's own packages; with `all`, of every crate in Cargo.lock, downloaded if need be.
pub fn metadata(all: bool) -> Result<Value> {
    let mut command = asking(&["metadata", "--quiet", "--format-version", "1"]);
    command.arg(if all { "--all-features" } else { "--no-deps" });
    let output = command.stderr(std::process::Stdio::inherit()).output().context("cannot start cargo")?;
    if !output.status.success() {
        bail!("cargo metadata ended with {}: its words are above", output.status);
    }
    Ok(serde_json::from_slice(&output.stdout)?)
}

/// Is there a target of this kind (`bin`, `example`) and name in the package? Rooms are built one after another.
pub fn has_target(package: &str, kind: &str, name: &str) -> Result<bool> {
    let package = package_of(package)?;
    let targets = package["targets"].as_array().into_iter().flatten();
    Ok(targets.into_iter().any(|target| target["name"] == name && target["kind"][0] == kind))
}

/// What metadata says of one of our packages; null if there is none of the name.
fn package_of(name: &str) -> Result<Value> {
    let metadata = metadata(false)?;
    let packages = metadata["packages"].as_array().context("cargo metadata without packages")?;
    Ok(packages.iter().find(|found| found["name"] == name).cloned().unwrap_or_default())
}
