//! The steps of the first tier and of `--ci`. They all use the development build and fixed seeds.

use super::{changed, nextest, parts, run_within, tiers, under};
use crate::cargo::{self, Profile};
use crate::{paths, process, programs};
use anyhow::{Result, ensure};
use std::process::Command;

/// Packages that build without RocksDB and libclang.
pub const LIGHT: &[&str] = &["wire", "sdk", "services", "storage", "cluster", "client", "simulations"];

/// Dependencies that a client which only wants the API types must not get.
const IMPLEMENTATION_ONLY: &[&str] = &["image", "argon2", "bcrypt", "places", "tzf-rs", "emojis", "zstd"];

pub fn fmt() -> Result<()> {
    process::run(&mut cargo::command(&["fmt", "--all", "--check"]))
}

pub fn clippy() -> Result<()> {
    // `--all-targets` would omit the test targets with `test = false`, and cargo ignores `--test` beside `--tests`.
    let check = |targets: &[&str]| {
        let args = [&["clippy", "--keep-going"], targets, &["--", "-D", "warnings"]].concat();
        run_within(30, &mut cargo::with_rocksdb(Profile::Dev, &args)?)
    };
    check(&["--lib", "--bins", "--examples", "--tests"]).and(check(&["--test", "*"]))
}

/// Checks the crates that users depend on, as far as that is possible without compiling them.
pub fn packages() -> Result<()> {
    for package in LIGHT {
        let heavy = cargo::dependencies(&["-p", package])?.contains(&"librocksdb-sys".into());
        ensure!(!heavy, "{package} depends on RocksDB: see `cargo tree -p {package} -i librocksdb-sys`");
    }
    let features = api_features()?;
    let types_only = ["-p", "services", "--edges", "normal", "--no-default-features", "--features", &features];
    for dependency in cargo::dependencies(&types_only)? {
        ensure!(!IMPLEMENTATION_ONLY.contains(&dependency.as_str()), "the services' API types depend on {dependency}");
    }
    let shipped = ["tree", "--quiet", "-p", "node", "--edges", "normal", "--prefix", "none", "--format", "{p} {f}"];
    for line in process::output(&mut cargo::command(&shipped))?.lines() {
        ensure!(!line.contains("test-util") && !line.contains("mutants"), "the release has a test feature: {line}");
    }
    // Check that the public crates can be packaged, together with the workspace crates that they depend on.
    let mut package = cargo::command(&["package", "--quiet", "--no-verify", "--allow-dirty", "--exclude-lockfile"]);
    for name in ["wire", "sdk", "charset", "guest", "places", "services", "service-*", "client"] {
        package.args(["-p", name]);
    }
    run_within(5, &mut package)?;
    // Check that the dependencies in the example's own manifest resolve.
    std::fs::copy(paths::root().join("Cargo.lock"), paths::root().join("examples/poll/Cargo.lock"))?;
    let args = ["tree", "--offline", "--depth", "0", "--manifest-path", "examples/poll/Cargo.toml"];
    run_within(1, &mut cargo::command(&args))
}

/// The features of `services` that each add one service's API types, separated by commas.
pub fn api_features() -> Result<String> {
    let manifest: toml::Table = std::fs::read_to_string(paths::root().join("services/Cargo.toml"))?.parse()?;
    let names = manifest.get("features").and_then(toml::Value::as_table).into_iter().flat_map(toml::Table::keys);
    let services = names.filter(|name| paths::root().join("services").join(name).join("Cargo.toml").is_file());
    Ok(services.cloned().collect::<Vec<_>>().join(","))
}

/// Runs the first tier.
pub fn tests() -> Result<()> {
    nextest::install()?;
    let node = cargo::build_command(Profile::Dev, "commons");
    run_within(45, node?.args(["--example", "first-stage"]))?;
    nextest::run(&Profile::Dev.dir().join("commons"), &tiers::first_targets(), &tiers::first())
}

/// Builds the programs that tests start, and the tests.
pub fn build() -> Result<()> {
    cargo::build_tested_node(Profile::Dev)?;
    run_within(60, &mut cargo::with_rocksdb(Profile::Dev, &["build", "--bins", "--examples", "--tests"])?)
}

pub fn ci_tests() -> Result<()> {
    nextest::run(&cargo::build_tested_node(Profile::Dev)?, &[], &format!("{} - package(=simulations)", tiers::ci()))
}

/// Compiles the tests that [`scenarios`] runs. At the lowest priority, it gets the time that the other tests leave idle.
pub fn simulator() -> Result<()> {
    let args = [vec!["test", "--no-run"], simulation_tests()].concat();
    run_within(60, &mut under("nice", &["-n", "19"], &cargo::with_rocksdb(Profile::Dev, &args)?))
}

/// Runs the tests of `simulations` that the first tier leaves, with the simulator optimised.
pub fn scenarios() -> Result<()> {
    let filter = format!("package(=simulations) - ({}) - {}", tiers::FIRST_SIMULATIONS, tiers::slow());
    nextest::run(&Profile::Dev.dir().join("commons"), &simulation_tests(), &filter)
}

/// Cargo's arguments for those tests. The other packages have no library tests, and give the dependencies the features
/// that they were already compiled with.
pub fn simulation_tests() -> Vec<&'static str> {
    let packages = ["simulations", "services", "examples", "benchmarks", "xtask"].map(|name| ["--package", name]);
    [packages.as_flattened(), &cargo::OPTIMISED_SIMULATOR, &["--lib"]].concat()
}

/// Runs the examples in doc comments, which cargo-nextest cannot run.
pub fn doc_tests() -> Result<()> {
    let args = ["test", "--quiet", "--doc", "--no-fail-fast"];
    run_within(15, &mut cargo::with_rocksdb(Profile::Dev, &args)?)
}

/// Checks the binary against the recorded API, flags, data directories, export, backup and scripts of every release.
pub fn released() -> Result<()> {
    let node = cargo::build_tested_node(Profile::Dev)?;
    let run = |minutes, program| {
        let mut command = Command::new("python3");
        // Without a shared cache, every node would compile the script engine again.
        command.env("COMMONS_WASM_CACHE", paths::wasm_cache());
        run_within(minutes, command.args(["-B", program]).arg(&node).current_dir(paths::root()))
    };
    // Each runs even if an earlier one has failed, so that one run reports every break.
    let scripts = run(10, "tests/released/scripts.py");
    let upgrade = run(20, "tests/released/upgrade.py");
    let recordings = run(20, "tests/released/check.py");
    scripts.and(upgrade).and(recordings)
}

/// Runs Schemathesis on the endpoints whose API has changed since the latest release, and always on `wallet` and `file`,
/// which cover the HTTP layer and the type of errors.
pub fn changed_apis() -> Result<()> {
    let paths: Vec<String> = changed::endpoints()?.into_iter().chain(["wallet/.*".into(), "file/.*".into()]).collect();
    schemathesis(&[format!("--include-path-regex=^/v1/({})$", paths.join("|"))])
}

pub fn schemathesis(args: &[String]) -> Result<()> {
    // Turn off the `too_slow` check. Schemathesis shares the processors with the other tests, so how fast it generates
    // requests says nothing about the node.
    run_within(40, &mut programs::schemathesis_command(&[args, &["--suppress-health-check=too_slow".into()]].concat())?)
}

/// Runs these families of the life test.
pub fn life(minutes: u32, families: &[&str]) -> Result<()> {
    let (share, shares) = parts::share();
    let mut command = programs::life_command(&[format!("--part={share}/{shares}")])?;
    run_within(minutes, command.args(families))
}

pub fn chaos() -> Result<()> {
    run_chaos(15, "--seed 1 --nodes 1 --rounds 15")?;
    run_chaos(15, "--seed 1 --nodes 3 --rounds 5 --moves")
}

pub fn run_chaos(minutes: u32, args: &str) -> Result<()> {
    let args: Vec<String> = args.split(' ').map(String::from).collect();
    run_within(minutes, &mut programs::against_node("chaos", &args)?)
}
