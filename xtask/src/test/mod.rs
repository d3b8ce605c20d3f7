//! `cargo xtask test`: the checks that a change must pass.
//!
//! The standard run, which CI uses, has fixed seeds and always runs the same steps. `--fast` leaves out the slower ones
//! and `--full` adds the long ones. Naming steps runs only those. `--peers` runs the tests against real outside programs.

mod deny;
mod long;
mod nextest;
mod peers;
mod prune;
mod requirements;
mod scripts;
mod steps;

use crate::process::{display, run as run_command};
use anyhow::{Context, Result, bail, ensure};
use std::fmt;
use std::io::Seek;
use std::process::Command;
use std::time::Instant;

/// How much is run. Each level includes the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Level {
    Fast,
    Standard,
    Full,
}

/// A step's name, the lowest level that includes it, and its function.
type Step = (&'static str, Level, fn() -> Result<()>);

/// An error that names an internet resource that a step needs but this machine cannot reach. It does not fail the run.
#[derive(Debug)]
struct Unreachable(&'static str);

impl fmt::Display for Unreachable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} could not be fetched", self.0)
    }
}

/// Cheap steps come first. A failure does not stop the run, so that one run reports every problem.
const STEPS: &[Step] = &[
    ("fmt", Level::Fast, steps::fmt),
    ("tidy", Level::Fast, || crate::tidy::run(&[])),
    ("packages", Level::Fast, steps::packages),
    ("scripts", Level::Standard, scripts::check),
    ("licences", Level::Standard, deny::licences),
    ("clippy", Level::Fast, steps::clippy),
    ("build", Level::Fast, steps::build),
    ("tests", Level::Fast, steps::tests),
    ("schemathesis", Level::Standard, steps::schemathesis),
    ("doc-tests", Level::Fast, steps::doc_tests),
    ("released", Level::Standard, steps::released),
    ("simulate", Level::Standard, steps::simulate),
    ("chaos", Level::Standard, steps::chaos),
    ("advisories", Level::Full, deny::advisories),
    ("light-builds", Level::Full, long::light_builds),
    ("first-service", Level::Full, long::first_service),
    ("mutants", Level::Full, long::mutants),
    ("fuzz", Level::Full, long::fuzz),
    ("fresh-seeds", Level::Full, long::fresh_seeds),
    ("upgrade", Level::Full, long::upgrade),
    ("forty-days", Level::Full, long::forty_days),
    ("release-tests", Level::Full, long::release_tests),
    ("large-database", Level::Full, long::large_database),
    ("long-chaos", Level::Full, long::chaos),
    ("prune", Level::Fast, prune::stale),
];

/// The steps that run one after another in parallel with the step `tests`, if the step `build` has built their programs.
/// Alone, each would leave a processor idle.
const BESIDE_TESTS: [&str; 5] = ["schemathesis", "doc-tests", "released", "simulate", "chaos"];

/// How a step ended, as a line of the summary.
struct Outcome {
    name: &'static str,
    line: String,
    failed: bool,
}

pub fn run(args: &[String]) -> Result<()> {
    if let [flag, names @ ..] = args
        && flag == "--peers"
    {
        return peers::run(names);
    }
    let (started, selected) = (Instant::now(), select(args)?);
    let has = |wanted: &str| selected.iter().any(|(name, ..)| *name == wanted);
    let (beside, in_order): (Vec<&Step>, Vec<&Step>) =
        selected.iter().copied().partition(|(name, ..)| has("build") && has("tests") && BESIDE_TESTS.contains(name));
    let mut outcomes = Vec::new();
    for (name, level, step) in in_order {
        match *name {
            "tests" => outcomes.extend(run_together(name, *step, &beside)),
            _ if *level == Level::Full && has("prune") => outcomes.push(measure(name, || prune::after(*step))),
            _ => outcomes.push(measure(name, step)),
        }
    }
    eprintln!("\ncargo xtask test took {} s:", started.elapsed().as_secs());
    outcomes.iter().for_each(|outcome| eprintln!("    {}", outcome.line));
    if has("tests") || has("release-tests") {
        requirements::unmet().iter().for_each(|(test, needs)| eprintln!("    SKIPPED {test}: it needs {needs}"));
    }
    let failed: Vec<&str> = outcomes.iter().filter(|outcome| outcome.failed).map(|outcome| outcome.name).collect();
    ensure!(failed.is_empty(), "failed: {}", failed.join(", "));
    Ok(())
}

fn measure(name: &'static str, step: impl FnOnce() -> Result<()>) -> Outcome {
    eprintln!("== {name}");
    let began = Instant::now();
    let (result, failed) = match step() {
        Ok(()) => ("ok".into(), false),
        Err(error) if error.is::<Unreachable>() => (format!("NOT RUN: {error}"), false),
        Err(error) => (format!("FAILED: {error:#}"), true),
    };
    let line = format!("{name:<14} {:>4} s  {result}", began.elapsed().as_secs());
    eprintln!("== {line}");
    Outcome { name, line, failed }
}

/// Runs a step, while another thread runs the steps in `beside` one after another with their output captured.
fn run_together(name: &'static str, step: fn() -> Result<()>, beside: &[&Step]) -> Vec<Outcome> {
    std::thread::scope(|scope| {
        let run_beside = |(name, ..): &&Step| measure(name, || run_quietly(name));
        let quiet = scope.spawn(move || beside.iter().map(run_beside).collect::<Vec<_>>());
        let mut outcomes = vec![measure(name, step)];
        outcomes.extend(quiet.join().expect("a step returns an error instead of panicking"));
        outcomes
    })
}

/// Runs a step in a child process, and shows its output only if it fails, so that it does not mix with other output.
fn run_quietly(name: &str) -> Result<()> {
    let mut log = tempfile::tempfile()?;
    // `current_exe` may name a deleted file by now, because the step `build` replaces xtask too.
    let mut command = Command::new(std::env::args_os().next().context("xtask was started without a name")?);
    // After an edit or a commit, another build would replace the node's binary while the tests use it.
    command.env(crate::cargo::ALREADY_BUILT, "1");
    let result = run_command(command.args(["test", name]).stdout(log.try_clone()?).stderr(log.try_clone()?));
    if result.is_err() {
        log.rewind()?;
        std::io::copy(&mut log, &mut std::io::stderr().lock())?;
    }
    result
}

fn select(args: &[String]) -> Result<Vec<&'static Step>> {
    let (mut level, mut named) = (Level::Standard, Vec::new());
    for arg in args {
        match (arg.as_str(), STEPS.iter().find(|(name, ..)| name == arg)) {
            ("--fast", _) => level = Level::Fast,
            ("--full", _) => level = Level::Full,
            (_, Some(step)) => named.push(step),
            (_, None) => {
                let names: Vec<_> = STEPS.iter().map(|(name, ..)| *name).collect();
                bail!("`{arg}` is not --fast, --full, --peers or one of the steps: {}", names.join(", "));
            }
        }
    }
    Ok(if named.is_empty() { STEPS.iter().filter(|(_, lowest, _)| *lowest <= level).collect() } else { named })
}

/// Runs a step's command. On CI, where nobody can press Ctrl-C, it fails after `minutes`, so that a hang is reported.
fn run_within(minutes: u32, command: &mut Command) -> Result<()> {
    if !std::env::var_os("CI").is_some_and(|ci| ci == "true" || ci == "1") {
        return run_command(command);
    }
    // `timeout` signals the whole process group, so a test program ends together with its cargo.
    let mut limited = Command::new("timeout");
    limited.args(["--kill-after=10", &format!("{minutes}m")]).arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => limited.env(name, value),
            None => limited.env_remove(name),
        };
    }
    limited.current_dir(command.get_current_dir().unwrap_or(crate::paths::root()));
    let status = limited.status().context("cannot start `timeout`")?;
    ensure!(!matches!(status.code(), Some(124 | 137)), "`{}` did not end within {minutes} minutes", display(command));
    ensure!(status.success(), "`{}` failed with {status}", display(command));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(line: &str) -> Result<Vec<&'static str>> {
        let args: Vec<String> = line.split_whitespace().map(String::from).collect();
        Ok(select(&args)?.iter().map(|(name, ..)| *name).collect())
    }

    #[test]
    fn each_level_includes_the_one_below() {
        let [fast, standard, full] = ["--fast", "", "--full"].map(|line| names(line).unwrap());
        assert!(fast.iter().all(|step| standard.contains(step)) && fast.len() < standard.len());
        assert!(!standard.contains(&"fresh-seeds"));
        assert_eq!(full.len(), STEPS.len());
    }

    #[test]
    fn steps_can_be_selected_by_name() {
        assert_eq!(names("mutants fmt").unwrap(), ["mutants", "fmt"]);
        assert!(names("mutant").unwrap_err().to_string().contains("mutants"));
    }
}
