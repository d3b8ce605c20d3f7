//! The sources and compiler flags of the static archive. They follow the build script of librocksdb-sys for 64-bit Linux.

use crate::cargo::Profile;
use anyhow::{Context, Result, bail};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

/// cargo's `static=rocksdb` looks for this name.
pub const ARCHIVE: &str = "librocksdb.a";

/// The number of unity files, each of which compiles many sources as one unit. More files would parse the headers more
/// often, and fewer would leave a core idle at the end.
const UNITS: usize = 12;

/// The flags that `build_rocksdb` in librocksdb-sys 0.19 uses with the feature lz4. The first line has those that the
/// `cc` crate adds.
const FLAGS: &str = "-ffunction-sections -fdata-sections -fPIC -w \
    -std=c++20 -include cstdint -DNDEBUG=1 -DLZ4=1 -DHAVE_ALIGNED_NEW -DHAVE_UINT128_EXTENSION \
    -DOS_LINUX -DROCKSDB_PLATFORM_POSIX -DROCKSDB_LIB_IO_POSIX -DROCKSDB_SCHED_GETCPU_PRESENT \
    -DROCKSDB_AUXV_GETAUXVAL_PRESENT -DROCKSDB_FALLOCATE_PRESENT -DROCKSDB_RANGESYNC_PRESENT";

/// This source is compiled alone. The linker replaces its function (`node/src/crc32c.rs`), which it can do only for
/// callers in other object files.
const CRC32C: &str = "util/crc32c.cc";

pub struct Plan {
    /// The directory of the librocksdb-sys crate. Source paths are relative to it.
    pub sources: PathBuf,
    lz4: PathBuf,
    compiler: String,
    optimisation: &'static str,
}

impl Plan {
    /// Creates the plan from `cargo metadata`, so that Cargo.lock decides the version of RocksDB.
    pub fn new(metadata: &Value, profile: Profile) -> Result<Plan> {
        let (sources, lz4) = (locate(metadata, "librocksdb-sys")?, locate(metadata, "lz4-sys")?);
        Ok(Plan { sources, lz4, compiler: compiler(), optimisation: optimisation(profile) })
    }

    /// Returns the text of each unity file. Each includes every twelfth source file, a grouping that is known to
    /// compile without clashes of file-local names.
    pub fn units(&self) -> Result<Vec<String>> {
        let list = self.sources.join("rocksdb_lib_sources.txt");
        let list = fs::read_to_string(&list).with_context(|| format!("cannot read {}", list.display()))?;
        let mut units = vec![String::new(); UNITS + 1];
        // Use the crate's pregenerated build_version.cc, because RocksDB's own is only a template.
        let sources = list.lines().map(str::trim).filter(|line| !line.is_empty() && *line != "util/build_version.cc");
        for (at, source) in sources.enumerate() {
            let unit = if source == CRC32C { UNITS } else { at % UNITS };
            units[unit] += &format!("#include \"rocksdb/{source}\"\n");
        }
        units[UNITS - 1] += "#include \"build_version.cc\"\n";
        Ok(units)
    }

    /// Returns the compiler command for one unity file. Cargo compiles lz4 as part of lz4-sys, so only its header is
    /// needed here.
    pub fn compile(&self, unit: &Path, object: &Path) -> Command {
        let mut command = Command::new(&self.compiler);
        command.current_dir(&self.sources).arg(self.optimisation).args(FLAGS.split_whitespace()).args(cpu_flags());
        for include in ["rocksdb/include", "rocksdb", "rocksdb/third-party/gtest-1.8.1/fused-src", "."] {
            command.arg("-I").arg(include);
        }
        command.arg("-I").arg(self.lz4.join("liblz4/lib")).arg("-c").arg(unit).arg("-o").arg(object);
        command
    }
}

/// A directory name that changes with the crate's version, the flags, the compiler and the grouping of sources.
pub fn key(crate_version: &str, profile: Profile) -> String {
    let compiler = Command::new(compiler()).arg("--version").output().map(|out| out.stdout).unwrap_or_default();
    let compiler = String::from_utf8_lossy(&compiler);
    let inputs = format!("{UNITS} {} {FLAGS} {:?} {compiler} {CRC32C}", optimisation(profile), cpu_flags());
    format!("{crate_version}-{:016x}", fnv1a(inputs.as_bytes()))
}

fn compiler() -> String {
    env::var("CXX").ok().filter(|cxx| !cxx.is_empty()).unwrap_or_else(|| "g++".into())
}

fn optimisation(profile: Profile) -> &'static str {
    if profile == Profile::Dev { "-O0" } else { "-O3" }
}

/// Returns the flags that the build script adds for rustc's default CPU, so that the archive runs on the same CPUs as
/// our binary.
fn cpu_flags() -> &'static [&'static str] {
    if cfg!(target_arch = "x86_64") { &["-m64", "-msse2"] } else { &[] }
}

fn locate(metadata: &Value, name: &str) -> Result<PathBuf> {
    let packages = metadata["packages"].as_array().context("`cargo metadata` lists no packages")?;
    let Some(found) = packages.iter().find(|package| package["name"] == name) else {
        bail!("Cargo.lock has no {name}: if rocksdb's feature lz4 was dropped, update xtask/src/rocksdb/plan.rs")
    };
    let manifest = found["manifest_path"].as_str().context("the package has no manifest path")?;
    let dir = Path::new(manifest).parent().context("the manifest has no parent folder")?;
    Ok(dir.into())
}

/// FNV-1a. Unlike the standard library's hash, it does not change between Rust releases.
fn fnv1a(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn fnv1a_matches_the_published_test_vectors() {
        assert_eq!(fnv1a(b"a"), 0xaf63_dc4c_8601_ec8c);
    }

    #[test]
    fn each_source_is_in_exactly_one_unity_file_and_the_version_template_is_left_out() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path();
        let names: Vec<String> = (0..30).map(|n| format!("db/f{n}.cc")).chain(["util/crc32c.cc".into()]).collect();
        fs::write(dir.join("rocksdb_lib_sources.txt"), names.join("\n") + "\nutil/build_version.cc\n").unwrap();
        let manifest = dir.join("Cargo.toml");
        let package = |name: &str| json!({ "name": name, "manifest_path": manifest });
        let plan =
            Plan::new(&json!({ "packages": [package("librocksdb-sys"), package("lz4-sys")] }), Profile::Dev).unwrap();
        let all = plan.units().unwrap().concat();
        assert!(names.iter().all(|name| all.matches(&format!("\"rocksdb/{name}\"")).count() == 1));
        assert_eq!(all.matches("build_version.cc").count(), 1);
        assert!(plan.units().unwrap().contains(&"#include \"rocksdb/util/crc32c.cc\"\n".to_string()));
    }

    #[test]
    fn both_optimised_builds_share_an_archive() {
        assert_eq!(key("1", Profile::LocalRelease), key("1", Profile::Release));
        assert_ne!(key("1", Profile::LocalRelease), key("1", Profile::Dev));
    }
}
