//! Provides the RocksDB library that the node links, once per machine.
//!
//! Left to itself, cargo compiles the 343 C++ files of librocksdb-sys one by one, which takes half an hour on two cores
//! and is repeated in each target directory. Instead:
//!
//! - Development builds link conda-forge's shared library of the same version, if micromamba is on the PATH.
//! - Otherwise, and always for release builds, xtask compiles the crate's own sources into a static archive. It groups
//!   them into a dozen unity files, because parsing the headers takes most of the time.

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
    if !cfg!(target_os = "linux") {
        return Ok(None);
    }
    apt::install(&[apt::CXX, apt::LIBCLANG])?;
    let plan = Plan::new(&cargo::metadata()?, profile)?;
    if profile != Profile::Release
        && let Some(dir) = from_conda(plan.rocksdb_version())
    {
        return Ok(Some(Library::Shared(dir)));
    }
    let archives = paths::cache().join("rocksdb");
    let dir = archives.join(plan.key());
    if !dir.join(plan::ARCHIVE).is_file() {
        fs::create_dir_all(&archives).with_context(|| format!("cannot create {}", archives.display()))?;
        build::archive(&plan, &archives, &dir)?;
    }
    Ok(Some(Library::Static(dir)))
}

fn from_conda(version: &str) -> Option<PathBuf> {
    // Ask for the `default` variant, because the other one links jemalloc, which would conflict with the node's
    // allocator.
    let packages = [&format!("rocksdb={version}=*default"), "patchelf"];
    tools::conda(&format!("rocksdb-{version}"), &packages, copy_for_linking).map(|prefix| prefix.join("link"))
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
