//! The steps of `cargo xtask test`.

use super::{Done, Round, judge, run_if_in_time, run_within, within};
use crate::{cargo, needs, pgo, tidy};
use anyhow::{Context, Result, bail};
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const MINUTE: Duration = Duration::from_secs(60);

/// Rooms that build without RocksDB and libclang, in seconds: each alone, since a workspace build unifies features.
const LIGHT: &[&str] = &["wire", "sdk", "services", "storage", "cluster", "client", "simulations"];

const PUBLISHED: &[&str] = &["wire", "sdk", "places", "services", "client"];

pub fn fmt(_: Round) -> Result<Done> {
    cargo::run(&mut cargo::asking(&["fmt", "--all", "--check"]))?;
    Ok(Done::Passed)
}

pub fn tidy(_: Round) -> Result<Done> {
    tidy::run(&[])?;
    Ok(Done::Passed)
}

pub fn clippy(_: Round) -> Result<Done> {
    let args = ["clippy", "--release", "--workspace", "--all-targets", "--keep-going", "--", "-D", "warnings"];
    run_within(20 * MINUTE, &mut cargo::building(&args)?)?;
    Ok(Done::Passed)
}

/// First the graph, which says who is guilty; then, in the full round, a compile of each room on its own.
pub fn light(round: Round) -> Result<Done> {
    for room in LIGHT {
        let args = ["tree", "-p", room, "--edges", "normal,build,dev", "--prefix", "none", "--format", "{p}"];
        let output = cargo::asking(&args).output().context("cannot start cargo")?;
        if !output.status.success() {
            bail!("cargo tree -p {room}: {}", String::from_utf8_lossy(&output.stderr).trim_end());
        }
        if String::from_utf8_lossy(&output.stdout).lines().any(|line| line.starts_with("librocksdb-sys ")) {
            bail!("{room} pulls in RocksDB: `cargo tree -p {room} -i librocksdb-sys` shows by which way");
        }
    }
    if round == Round::Fast {
        return Ok(Done::But("the graph only".into()));
    }
    for room in LIGHT {
        run_within(10 * MINUTE, &mut cargo::asking(&["check", "--quiet", "--release", "-p", room]))?;
    }
    // No part of the workspace: nothing else would notice that it no longer compiles.
    let args = ["check", "--quiet", "--release", "--manifest-path", "fuzz/Cargo.toml"];
    run_within(10 * MINUTE, &mut cargo::asking(&args))?;
    Ok(Done::Passed)
}

/// What strangers build on, as far as that shows without compiling: the crates pack, and `poll`'s own manifest resolves.
pub fn packages(_: Round) -> Result<Done> {
    let mut package = cargo::asking(&["package", "--quiet", "--no-verify", "--allow-dirty", "--exclude-lockfile"]);
    run_within(5 * MINUTE, package.args(PUBLISHED.iter().flat_map(|room| ["-p", room])))?;
    let root = crate::house::root();
    std::fs::copy(root.join("Cargo.lock"), root.join("examples/poll/Cargo.lock"))?;
    let args = ["tree", "--offline", "--depth", "0", "--manifest-path", "examples/poll/Cargo.toml"];
    run_within(MINUTE, &mut cargo::asking(&args))?;
    Ok(Done::Passed)
}

/// All binaries in one go: alone, each would be built of dependencies with other features, and all of them anew.
pub fn build(_: Round) -> Result<Done> {
    Ok(pgo::amiss(&built("commons")?)?.map_or(Done::Passed, Done::But))
}

/// One of the workspace's binaries, as the rest of the workspace is built.
fn built(name: &str) -> Result<PathBuf> {
    let args = ["build", "--quiet", "--release", "--workspace", "--bins"];
    // Half an hour on a slow machine that has compiled nothing yet.
    run_within(45 * MINUTE, &mut cargo::building(&args)?)?;
    let path = crate::house::target().join("release").join(name);
    path.canonicalize().with_context(|| format!("cargo built no {}", path.display()))
}

/// A binary of `tests`, told where the node's is.
fn black_box(name: &str) -> Result<Command> {
    let mut command = Command::new(built(name)?);
    command.current_dir(crate::house::root()).env("COMMONS_BIN", crate::house::target().join("release/commons"));
    Ok(command)
}

fn testing(args: &[&str]) -> Result<Command> {
    let mut command = cargo::building(args)?;
    if std::env::var_os("RUSTC_WRAPPER").is_none() {
        command.env("RUSTC_WRAPPER", crate::house::root().join("xtask/quick-tests"));
    }
    Ok(command)
}

/// Tests over real processes find the binary by COMMONS_BIN.
pub fn tests(_: Round) -> Result<Done> {
    needs::install(&[needs::CURL, needs::STRACE, needs::NODE, needs::NPM, needs::CHROMIUM])?;
    let mut command = testing(&["test", "--release", "--workspace", "--no-fail-fast"])?;
    command.env("COMMONS_BIN", crate::house::target().join("release/commons"));
    // Drawn anew at every run by hand; a round of everything is the same each time.
    command.env("PROPTEST_RNG_SEED", "1");
    // On a machine that has compiled none of it yet most of this is compiling.
    run_within(60 * MINUTE, &mut command)?;
    Ok(Done::Passed)
}

/// Half a minute, and PyPI is not everywhere to be reached: the deterministic tests of the doors run in every round.
pub fn schemathesis(round: Round) -> Result<Done> {
    if round == Round::Fast {
        return Ok(Done::Skipped("not in the fast round".into()));
    }
    let installed = match crate::schemathesis::install() {
        Ok(installed) => installed,
        Err(why) => return Ok(Done::But(format!("NOT run: {why:#}"))),
    };
    run_within(10 * MINUTE, black_box("schemathesis")?.env("SCHEMATHESIS_IN", installed))?;
    Ok(Done::Passed)
}

/// Mutants are wrong turns built in by a feature: a harness that does not find them finds nothing.
pub fn mutants(round: Round) -> Result<Done> {
    if round == Round::Fast {
        return Ok(Done::Skipped("not in the fast round".into()));
    }
    // Beside `node`, whose features are those of the whole workspace: alone it would compile all crates anew.
    let packages = ["test", "--release", "-p", "simulations", "-p", "node", "--lib"];
    // The schedules of `consensus` leave their rules out only under the feature.
    let args =
        [&packages[..], &["--features", "simulations/mutants", "--", "mutants::", "consensus::tests::"]].concat();
    run_if_in_time(20 * MINUTE, &mut testing(&args)?)
}

/// It compiles the services a second time, in a copy of the clone.
pub fn first_service(round: Round) -> Result<Done> {
    if round == Round::Fast {
        return Ok(Done::Skipped("not in the fast round".into()));
    }
    let args = ["test", "--release", "--workspace", "--test", "first_service"];
    run_if_in_time(15 * MINUTE, cargo::building(&args)?.env("FIRST_SERVICE", "1"))
}

/// One thread, which computes. What it says is said at the end, since other steps go on meanwhile.
pub fn simulate(_: Round) -> Result<Done> {
    let mut command = Command::new(built("simulations")?);
    // Fresh seeds. They are said first, so that a run that never ends can be had again too.
    let from = (SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() << 20).to_string();
    eprintln!("seeds of this run: cargo xtask simulate --slice --from {from}");
    command.current_dir(crate::house::root()).args(["--slice", "--from", &from, "--threads", "1"]);
    let ended = within(20 * MINUTE, &command)?.output().context("cannot start the simulations")?;
    eprint!("{}{}", String::from_utf8_lossy(&ended.stdout), String::from_utf8_lossy(&ended.stderr));
    judge(20 * MINUTE, &command, ended.status)?;
    Ok(Done::But(format!("a slice of seeds from {from}; `cargo xtask simulate --hours N` runs more")))
}

pub fn chaos(round: Round) -> Result<Done> {
    if round == Round::Fast {
        return Ok(Done::Skipped("not in the fast round".into()));
    }
    run_within(15 * MINUTE, black_box("chaos")?.args(["--nodes", "1", "--rounds", "15"]))?;
    run_within(15 * MINUTE, black_box("chaos")?.args(["--nodes", "3", "--rounds", "5", "--moves"]))?;
    Ok(Done::But("15 rounds of one node, 5 of three with an operator's moves".into()))
}
