//! The steps that `cargo xtask test --full` adds. They take minutes, use fresh seeds or need the release build.

use super::steps::{LIGHT, api_features, run_chaos, simulation_tests};
use super::{nextest, parts, run_within, under};
use crate::cargo::{self, Profile};
use crate::{bench, drill, paths, process, programs};
use anyhow::{Result, ensure};
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

/// The module of the `full` test suite that runs as a separate step.
const FORTY_DAYS: &str = "test(forty_days::)";

/// Compiles packages one at a time, because a workspace build unifies features and so hides missing ones.
pub fn light_builds() -> Result<()> {
    let check = |selection: &[&str]| run_within(15, cargo::command(&["check", "--quiet"]).args(selection));
    LIGHT.iter().try_for_each(|package| check(&["-p", package]))?;
    check(&["-p", "services", "--no-default-features", "--features", &api_features()?])?;
    check(&["-p", "services", "--no-default-features", "--features", "wallet,implementation"])?;
    // Each service's tests must also compile as a target of its own crate.
    run_within(30, &mut cargo::with_rocksdb(Profile::Dev, &["check", "--quiet", "--workspace", "--test", "*"])?)?;
    // The fuzz targets are outside the workspace, so nothing else compiles them. They get its locked versions.
    std::fs::copy(paths::root().join("Cargo.lock"), paths::root().join("fuzz/Cargo.lock"))?;
    check(&["--manifest-path", "fuzz/Cargo.toml"])
}

/// Follows docs/writing-a-service.md in a copy of the checkout.
pub fn first_service() -> Result<()> {
    run_within(30, &mut cargo::with_rocksdb(Profile::Dev, &["test", "--test", "first_service"])?)
}

/// Runs the simulations' tests with all their seeds, and with the mutants: switches that each disable one safety rule.
pub fn mutants() -> Result<()> {
    let features = "simulations/mutants,simulations/long-tests";
    let args = [vec!["--features", features], simulation_tests()].concat();
    nextest::run(&Profile::Dev.dir().join("commons"), &args, "all()")
}

/// Runs the randomised tests of the services and the shards with more rounds and seeds than the standard run uses.
pub fn fuzz() -> Result<()> {
    let args = [
        "test",
        "--quiet",
        "--lib",
        "--test",
        "services_*",
        "--",
        "::fuzz::",
        "every_transfer_arrives",
        "every_timer_fires",
    ];
    let counts = [("FUZZ_ROUNDS", "3000"), ("SEEDS", "300"), ("TIMER_SEEDS", "200")];
    run_within(15, cargo::with_rocksdb(Profile::Dev, &args)?.envs(counts))
}

/// Runs the consensus simulation with 200 seeds. The other simulations are run by the tests of `simulations`.
pub fn simulate() -> Result<()> {
    run_within(10, programs::simulator(Profile::Dev)?.args(["--world", "consensus", "--seeds", "200"]))
}

pub fn fresh_seeds() -> Result<()> {
    let from = (SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() << 20).to_string();
    // This is printed first, so that a run which hangs can be repeated too.
    eprintln!("to repeat this run: cargo xtask simulate --slice --from {from}");
    run_within(45, programs::simulator(Profile::Dev)?.args(["--slice", "--from", &from]))
}

pub fn upgrade() -> Result<()> {
    run_within(15, &mut drill::command(&["upgrade".into()])?)?;
    run_within(15, &mut drill::command(&["upgrade".into(), "--services".into()])?)
}

/// Upgrades installations of every release's packages.
pub fn released_packages() -> Result<()> {
    let node = cargo::build(Profile::Dev, "commons")?;
    run_within(
        10,
        Command::new("python3").args(["-B", "tests/released/packages.py"]).arg(node).current_dir(paths::root()),
    )
}

/// Compares the records, balances and access of every recording before and after the migration, and kills the migration
/// at each of its commits.
pub fn released_data() -> Result<()> {
    let node = cargo::build(Profile::Dev, "commons")?;
    let run = |program, args: &[&str]| {
        let mut command = Command::new("python3");
        command.env("COMMONS_WASM_CACHE", paths::wasm_cache());
        run_within(30, command.args(["-B", program]).arg(&node).args(args).current_dir(paths::root()))
    };
    run("tests/released/unchanged.py", &[])?;
    run("tests/released/upgrade.py", &["kills", "--all-kills"])
}

/// Runs the commands of the last release's manual.
pub fn released_manual() -> Result<()> {
    let targets = ["--test", "docs", "--run-ignored", "only"];
    nextest::run(&cargo::build(Profile::Dev, "commons")?, &targets, "test(/^released::/)")
}

/// Runs a cluster through 40 simulated days. No other test runs at the same time, because this one compares CPU times.
pub fn forty_days() -> Result<()> {
    nextest::run(&cargo::build(Profile::Dev, "commons")?, &["--test", "full", "--no-capture"], FORTY_DAYS)
}

/// Builds the release binary. Each share but the last stops after 40 minutes, and the next goes on from there.
pub fn release_build() -> Result<()> {
    const TIMED_OUT: i32 = 124;
    let (share, shares) = parts::share();
    if share == shares {
        return cargo::build(Profile::Release, "commons").map(drop);
    }
    let status = under("timeout", &["40m"], process::xtask()?.arg("build")).status()?;
    ensure!(matches!(status.code(), Some(0 | TIMED_OUT)), "`cargo xtask build` failed with {status}");
    Ok(())
}

/// Runs the black-box tests against the release binary, including those that only the release binary can pass.
pub fn release_tests() -> Result<()> {
    // Some tests start other programs, such as xtask and the bank's worker.
    run_within(60, &mut cargo::with_rocksdb(Profile::Dev, &["build", "--bins", "--examples"])?)?;
    let targets = ["node", "cluster", "docs", "full"].map(|target| ["--test", target]);
    nextest::run(&cargo::build(Profile::Release, "commons")?, targets.as_flattened(), &format!("not {FORTY_DAYS}"))
}

/// Loads a million records, checks how many rows a query reads for one page, and moves the replica under load.
pub fn large_database() -> Result<()> {
    bench::measure(["dbsize", "--keys", "1000000", "--busy"].map(String::from).into(), Vec::new())
}

pub fn chaos() -> Result<()> {
    run_chaos(30, "--release --nodes 3 --rounds 20")?;
    run_chaos(30, "--release --nodes 5 --rounds 20 --moves")
}
