//! Runs tests with cargo-nextest, which schedules the tests of all packages together. It is configured in
//! `.config/nextest.toml`.

use super::{parts, requirements, run_within};
use crate::cargo::{self, Profile};
use crate::{process, tools};
use anyhow::Result;
use std::path::{Path, PathBuf};

/// The version to install on a machine that has none.
const VERSION: &str = "0.9.132";

/// Installs cargo-nextest unless it is on the PATH, and then returns its directory.
pub fn install() -> Result<Option<PathBuf>> {
    (!process::on_path("cargo-nextest")).then(|| tools::cargo_subcommand("cargo-nextest", VERSION)).transpose()
}

/// Runs the tests that match a filterset, in `targets` or else in all targets. `node` is the binary that black-box tests
/// start.
pub fn run(node: &Path, targets: &[&str], filter: &str) -> Result<()> {
    let mut command = cargo::with_rocksdb(Profile::Dev, &["nextest", "run", "--filterset", filter])?;
    let path = std::env::var_os("PATH").unwrap_or_default();
    command.env("PATH", std::env::join_paths(std::env::split_paths(&path).chain(install()?))?);
    command.env("COMMONS_BIN", node).env("COMMONS_TEST_LOOPBACK_ONLY", "1");
    // Turn off nextest's extra process launch before each test, whose only purpose is to handle Ctrl-Z at once.
    command.env("NEXTEST_DOUBLE_SPAWN", "0");
    let threads = (2 * std::thread::available_parallelism()?.get()).to_string();
    // Fix the seeds. Under plain `cargo test`, property tests and tests of real nodes use random seeds instead.
    for (name, default) in [("PROPTEST_RNG_SEED", "1"), ("COMMONS_TEST_SEED", "1"), ("NEXTEST_TEST_THREADS", &threads)]
    {
        command.env(name, std::env::var(name).unwrap_or_else(|_| default.into()));
    }
    if let (share, shares @ 2..) = parts::share() {
        command.args(["--partition", &format!("count:{share}/{shares}")]);
    }
    command.args(targets).arg("--");
    for (test, _) in requirements::unmet() {
        command.args(["--skip", test]);
    }
    run_within(55, &mut command)
}
