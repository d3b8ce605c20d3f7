//! Provides the RocksDB library that the node links, once per machine.
//!
//! Left to itself, cargo compiles the 343 C++ files of librocksdb-sys one by one, which takes half an hour on two cores
//! and is repeated in each target directory. Instead:
//!
//! - Development builds and `dev --release` link conda-forge's shared library of the same version, which is pinned by
//!   its checksum.
//! - If that is unavailable, and always for a binary that ships, xtask compiles the crate's own sources into a static
//!   archive. It groups them into a dozen unity files, because parsing the headers takes most of the time.

mod build;
mod plan;

use crate::cargo::{self, Profile};
use crate::process::run;
use crate::{apt, paths, tools};
use anyhow::{Context, Result};
use plan::Plan;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The directory that holds the library.
pub enum Library {
    Shared(PathBuf),
    Static(PathBuf),
}

impl Library {
    /// The variables that the build script of librocksdb-sys reads.
    pub fn variables(&self) -> Vec<(&'static str, String)> {
        match self {
            Library::Shared(dir) => vec![("ROCKSDB_LIB_DIR", dir.display().to_string())],
            Library::Static(dir) => {
                vec![("ROCKSDB_LIB_DIR", dir.display().to_string()), ("ROCKSDB_STATIC", "1".into())]
            }
        }
    }
}

/// Installs or compiles the library if it is missing. Returns `None` on systems where cargo has to build it.
pub fn install(profile: Profile) -> Result<Option<Library>> {
    apt::install(if profile == Profile::Release { apt::COMPILER } else { apt::BUILD })?;
    if !cfg!(target_os = "linux") {
        return Ok(None);
    }
    let version = crate_version()?;
    let archives = paths::cache().join("rocksdb");
    let dir = archives.join(plan::key(&version, profile));
    // An existing archive comes first, so that a machine that cannot reach conda-forge does not try for every command.
    // It also keeps `dev --release` and `build` from compiling the crates above RocksDB again each time they alternate.
    if dir.join(plan::ARCHIVE).is_file() {
        return Ok(Some(Library::Static(dir)));
    }
    if profile != Profile::Release
        && let Some(dir) = from_conda(bundled_version(&version))?
    {
        return Ok(Some(Library::Shared(dir)));
    }
    fs::create_dir_all(&archives).with_context(|| format!("cannot create {}", archives.display()))?;
    build::archive(&Plan::new(&cargo::metadata()?, profile)?, &archives, &dir)?;
    Ok(Some(Library::Static(dir)))
}

/// Reads the version of librocksdb-sys from Cargo.lock. `cargo metadata` would download the crates of every platform.
fn crate_version() -> Result<String> {
    let lock = fs::read_to_string(paths::root().join("Cargo.lock")).context("cannot read Cargo.lock")?;
    let line = lock.lines().skip_while(|line| *line != r#"name = "librocksdb-sys""#).nth(1);
    let version = line.and_then(|line| line.strip_prefix("version = ")).context("Cargo.lock has no librocksdb-sys")?;
    Ok(version.trim_matches('"').into())
}

/// The version of RocksDB that the crate bundles. The crate's own version ends with it, as in `0.19.0+11.8.1`.
fn bundled_version(crate_version: &str) -> &str {
    crate_version.rsplit('+').next().unwrap_or_default()
}

fn from_conda(version: &str) -> Result<Option<PathBuf>> {
    let prefix = tools::conda(&format!("rocksdb-{version}"), &[&conda_spec(version), "patchelf"], copy_for_linking)?;
    Ok(prefix.map(|prefix| prefix.join("link")))
}

/// Selects the `default` variant, because the other one links jemalloc, which would conflict with the node's allocator.
fn conda_spec(version: &str) -> String {
    format!("rocksdb={version}=*default")
}

/// Copies the library to a directory of its own, so that the linker sees none of conda's other libraries, and makes its
/// soname an absolute path. Programs then find it at run time without linker flags or `LD_LIBRARY_PATH`.
fn copy_for_linking(prefix: &Path) -> Result<()> {
    let library = prefix.join("link/librocksdb.so");
    fs::create_dir_all(prefix.join("link"))?;
    fs::copy(prefix.join("lib/librocksdb.so"), &library)?;
    let patchelf = || Command::new(prefix.join("bin/patchelf"));
    run(patchelf().arg("--set-soname").arg(&library).arg(&library))?;
    run(patchelf().args(["--force-rpath", "--set-rpath"]).arg(prefix.join("lib")).arg(&library))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_in_cargo_lock_has_pinned_checksums() {
        let lock: serde_json::Value = serde_json::from_str(include_str!("../../conda/lock.json")).unwrap();
        let specs = format!("{} patchelf", conda_spec(bundled_version(&crate_version().unwrap())));
        assert!(lock[&specs]["linux-64"].is_object(), "run `python3 xtask/conda/packages.py lock linux-64 {specs}`");
    }
}
