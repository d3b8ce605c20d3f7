//! Installs pinned tools from conda-forge, PyPI and npm into the cache directory.
//!
//! Each tool has a directory with a stamp file that records what was installed. The stamp is written last, so an
//! interrupted installation is repeated, and so is one whose pins have changed.

use crate::process::{on_path, run};
use crate::{apt, cargo, paths};
use anyhow::{Context, Result};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Calls `install` with a directory that does not exist yet, unless the tool is already installed with these pins.
pub fn cached(name: &str, pins: &str, install: impl FnOnce(&Path) -> Result<()>) -> Result<PathBuf> {
    let tools = paths::cache().join("tools");
    fs::create_dir_all(&tools).with_context(|| format!("cannot create {}", tools.display()))?;
    let lock = File::create(tools.join(format!("{name}.lock")))?;
    lock.lock()?;
    let dir = tools.join(name);
    let stamp = dir.join("installed");
    if fs::read_to_string(&stamp).is_ok_and(|installed| installed == pins) {
        return Ok(dir);
    }
    if dir.exists() {
        fs::remove_dir_all(&dir).with_context(|| format!("cannot remove {}", dir.display()))?;
    }
    eprintln!("installing {name} in {}", dir.display());
    install(&dir).with_context(|| format!("cannot install {name}"))?;
    fs::write(stamp, pins)?;
    Ok(dir)
}

/// Installs packages from conda-forge, then calls `finish` with their prefix. Returns `None` if micromamba is missing
/// or fails, so that the caller can build from source.
pub fn conda(name: &str, packages: &[&str], finish: impl FnOnce(&Path) -> Result<()>) -> Option<PathBuf> {
    if !on_path("micromamba") {
        return None;
    }
    let installed = cached(name, &packages.join(" "), |prefix| {
        let mut micromamba = Command::new("micromamba");
        micromamba.args(["create", "--quiet", "--yes", "--override-channels", "--channel", "conda-forge", "--prefix"]);
        run(micromamba.arg(prefix).args(packages).stdin(Stdio::null()).stdout(std::io::stderr()))?;
        finish(prefix)
    });
    installed.inspect_err(|error| eprintln!("xtask: {error:#}; continuing without conda-forge")).ok()
}

/// Installs a cargo subcommand from conda-forge, or else from source, and returns the directory that holds it.
pub fn cargo_subcommand(name: &str, version: &str) -> Result<PathBuf> {
    if let Some(prefix) = conda(name, &[&format!("{name}={version}")], |_| Ok(())) {
        return Ok(prefix.join("bin"));
    }
    let root = cached(&format!("{name}-source"), version, |root| {
        eprintln!("compiling {name} takes a few minutes, once per machine");
        let target = tempfile::tempdir_in(paths::cache())?;
        let args = ["install", name, "--version", version, "--locked", "--quiet", "--debug", "--root"];
        let mut install = cargo::command(&args);
        run(install.arg(root).env("CARGO_TARGET_DIR", target.path()).env("CARGO_PROFILE_DEV_DEBUG", "false"))
    })?;
    Ok(root.join("bin"))
}

/// Installs a requirements file that pins every dependency, and returns the directory to put on `PYTHONPATH`.
/// This needs no virtual environment, which Debian packages separately.
pub fn pip(name: &str, requirements: &str) -> Result<PathBuf> {
    let file = paths::root().join(requirements);
    let pins = fs::read_to_string(&file).with_context(|| format!("cannot read {requirements}"))?;
    cached(name, &pins, |dir| {
        apt::install(&[apt::PIP])?;
        let mut pip = Command::new("python3");
        pip.args(["-m", "pip", "install", "--quiet", "--no-deps", "--only-binary=:all:", "--target"]);
        run(pip.arg(dir).arg("-r").arg(&file).env("PIP_DISABLE_PIP_VERSION_CHECK", "1").stdin(Stdio::null()))
    })
}

/// Installs the locked npm packages of a directory, and returns their `node_modules`.
pub fn npm(name: &str, source: &str) -> Result<PathBuf> {
    let source = paths::root().join(source);
    let dir = cached(name, &fs::read_to_string(source.join("package-lock.json"))?, |dir| {
        fs::create_dir_all(dir)?;
        for file in ["package.json", "package-lock.json"] {
            fs::copy(source.join(file), dir.join(file))?;
        }
        let args = ["ci", "--silent", "--ignore-scripts", "--no-audit", "--no-fund"];
        run(Command::new("npm").args(args).current_dir(dir).stdin(Stdio::null()))
    })?;
    Ok(dir.join("node_modules"))
}
