//! Installs pinned tools from conda-forge, PyPI and npm into the cache directory.
//!
//! Each tool has a directory with a stamp file that records what was installed. The stamp is written last, so an
//! interrupted installation is repeated, and so is one whose pins have changed.

use crate::process::run;
use crate::{apt, cargo, paths};
use anyhow::{Context, Result, ensure};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The exit code with which `xtask/conda/packages.py` reports a download that has the wrong checksum.
const CHECKSUM_MISMATCH: i32 = 65;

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

/// Installs packages from conda-forge, then calls `finish` with their prefix. Packages that `xtask/conda/lock.json`
/// lists are installed from exactly its files.
///
/// Returns `None` if they are unavailable, so that the caller can build from source. A wrong checksum is an error.
pub fn conda(name: &str, packages: &[&str], finish: impl FnOnce(&Path) -> Result<()>) -> Result<Option<PathBuf>> {
    // conda-forge's Linux packages need glibc.
    if cfg!(target_env = "musl") {
        return Ok(None);
    }
    apt::install(&[apt::PIP])?;
    let mut is_corrupt = false;
    let installed = cached(name, &packages.join(" "), |prefix| {
        let mut python = Command::new("python3");
        python.env("PYTHONPATH", pip("rattler", "xtask/conda/requirements.txt")?);
        python.arg(paths::root().join("xtask/conda/packages.py")).arg("install").arg(prefix).args(packages);
        let status = python.stdin(Stdio::null()).stdout(std::io::stderr()).status().context("cannot start python3")?;
        is_corrupt = status.code() == Some(CHECKSUM_MISMATCH);
        ensure!(!is_corrupt, "a download has the wrong checksum, so it was damaged or replaced; nothing was unpacked");
        ensure!(status.success(), "the installer failed with {status}");
        finish(prefix)
    });
    match installed {
        Err(error) if !is_corrupt => {
            eprintln!("xtask: {error:#}; continuing without conda-forge");
            Ok(None)
        }
        installed => installed.map(Some),
    }
}

/// Installs a cargo subcommand or another Rust program from conda-forge, or else from source, and returns the directory that holds it.
pub fn cargo_subcommand(name: &str, version: &str) -> Result<PathBuf> {
    if let Some(prefix) = conda(name, &[&format!("{name}={version}")], |_| Ok(()))? {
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
        pip.args(["-m", "pip", "install", "--quiet", "--no-deps", "--no-compile", "--only-binary=:all:", "--target"]);
        pip.env("PIP_ROOT_USER_ACTION", "ignore");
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
