//! Runs `commons test` on the examples and packages, and on the applications with a planted bug in `tests/applications`.

use crate::binary;
use crate::cli::CommandOutput;
use crate::place::{self, TempDir};
use anyhow::{Result, ensure};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Each seed installs its packages anew, which takes seconds.
pub const PACKAGE_SEEDS_MAX: u32 = 20;

/// Returns the path of a file or folder of the repository.
pub fn path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(relative)
}

/// Runs `commons test` in a project's folder. The command itself aborts a run that hangs, so no time limit is needed
/// here.
pub fn run(project: &Path, args: &[&str]) -> Result<CommandOutput> {
    let mut command = Command::new(binary::commons()?);
    command.arg("test").args(args).current_dir(project).stdin(Stdio::null());
    command.env("COMMONS_WASM_CACHE", binary::wasm_cache()?).env("COMMONS_TEST_LOOPBACK_ONLY", "1");
    Ok(command.env("COMMONS_CONFIG", "/dev/null").output()?.into())
}

/// Returns the result of each test that ran, and checks that the exit code agrees with them.
pub fn results(project: &Path, args: &[&str]) -> Result<Vec<Value>> {
    let output = run(project, &[args, &["-o", "json"]].concat())?;
    let results: Vec<Value> = serde_json::Deserializer::from_str(&output.out).into_iter().collect::<Result<_, _>>()?;
    let has_failed = results.iter().any(|result| !result["failure"].is_null());
    ensure!(!results.is_empty() && output.code == Some(has_failed.into()), "{}: {output:#?}", project.display());
    Ok(results)
}

/// Checks that every test of a project passes under this many seeds.
pub fn check_passes(project: &Path, seeds: u32) -> Result<()> {
    check_passes_with(project, seeds, &[])
}

/// Like [`check_passes`], with more arguments for `commons test`.
pub fn check_passes_with(project: &Path, seeds: u32, args: &[&str]) -> Result<()> {
    for result in results(project, &[args, &["--seeds", &seeds.to_string()]].concat())? {
        ensure!(result["failure"].is_null() && result["seeds"] == seeds, "{}: {result:#}", project.display());
    }
    Ok(())
}

/// Checks the tests of every example that is a project, with `--strict`.
pub fn check_examples_pass(seeds: u32) -> Result<()> {
    let sauna = sauna()?;
    projects_in("examples")?.iter().try_for_each(|project| {
        if project.ends_with("sauna") {
            check_passes_with(sauna.path(), seeds.min(PACKAGE_SEEDS_MAX), &["--strict"])
        } else {
            check_passes_with(project, seeds, &["--strict"])
        }
    })
}

/// Checks the tests of every package in `packages`, with `--strict`.
pub fn check_packages_pass(seeds: u32) -> Result<()> {
    projects_in("packages")?.iter().try_for_each(|package| check_passes_with(package, seeds, &["--strict"]))
}

/// Compares workflows with an oracle. `tests/workflows/README.md` describes the model and its arguments.
pub fn check_model_of_workflows(args: &[&str]) -> Result<()> {
    check_with_script("tests/workflows/run.py", args)
}

/// Retries the bodies of steps against a server that fails. `tests/steps/README.md` describes the arguments.
pub fn check_step_bodies(args: &[&str]) -> Result<()> {
    check_with_script("tests/steps/run.py", args)
}

fn check_with_script(script: &str, args: &[&str]) -> Result<()> {
    let mut command = Command::new("python3");
    command.arg(path(script)).arg(binary::commons()?).args(args).stdin(Stdio::null());
    command.env("COMMONS_WASM_CACHE", binary::wasm_cache()?).env("COMMONS_TEST_LOOPBACK_ONLY", "1");
    let output: CommandOutput = command.env("COMMONS_CONFIG", "/dev/null").output()?.into();
    ensure!(output.code == Some(0), "{}{}", output.out, output.err);
    print!("{}", output.out);
    Ok(())
}

/// Edits workflows while their runs wait. Only the first seed runs, because faults would repeat the counted requests.
pub fn check_edits(args: &[&str]) -> Result<()> {
    check_passes_with(&path("tests/edits"), 1, &[args, &["--timeout", "600"]].concat())
}

/// Returns the projects in a folder of the repository.
pub fn projects_in(folder: &str) -> Result<Vec<PathBuf>> {
    let mut projects = vec![];
    for entry in std::fs::read_dir(path(folder))? {
        projects.extend(Some(entry?.path()).filter(|folder| folder.join("commons.toml").is_file()));
    }
    ensure!(!projects.is_empty(), "no project was found in {folder}");
    projects.sort();
    Ok(projects)
}

/// Returns a copy of `examples/sauna` to which its packages have been added, as its README says.
pub fn sauna() -> Result<TempDir> {
    let copy = TempDir::new()?;
    place::copy(&path("examples/sauna"), copy.path())?;
    for name in ["bookings", "subscriptions", "notifications"] {
        let mut add = Command::new(binary::commons()?);
        add.arg("add").arg(path("packages").join(name)).args(["--as", &format!("club-{name}")]);
        let output: CommandOutput = add.current_dir(copy.path()).env("COMMONS_CONFIG", "/dev/null").output()?.into();
        ensure!(output.code == Some(0), "adding {name}: {output:#?}");
    }
    Ok(copy)
}

/// Returns a copy of a test application with its bug fixed: the files in its `corrected` folder replace the originals.
pub fn corrected(name: &str) -> Result<TempDir> {
    let (original, copy) = (path("tests/applications").join(name), TempDir::new()?);
    place::copy(&original, copy.path())?;
    place::copy(&original.join("corrected"), copy.path())?;
    Ok(copy)
}
