//! `cargo xtask test`: the checks, in tiers.
//!
//! Without a flag it runs the first tier, which needs no more than `cargo xtask dev` does. `--ci` runs the other checks that
//! a change must pass. Both use the development build and fixed seeds. `--full` runs both and then the long checks.
//! Naming steps runs only those, and `--part` runs one of the [`parts`] of `--full`. `--peers` runs the tests against real
//! outside programs.

mod changed;
mod deny;
mod long;
mod nextest;
mod parts;
mod peers;
mod prune;
mod requirements;
mod scripts;
mod steps;
mod tiers;

use crate::apt;
use crate::process::{display, run as run_command};
use anyhow::{Context, Result, bail, ensure};
use std::fmt;
use std::io::Seek;
use std::process::Command;
use std::time::Instant;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Tier {
    First,
    Ci,
    Full,
}

/// A step's name, its tier, the system packages that it needs beside [`apt::BUILD`], and its function.
type Step = (&'static str, Tier, &'static [apt::Package], fn() -> Result<()>);

/// What the black-box and browser tests need.
const BLACK_BOX: &[apt::Package] =
    &[apt::STRACE, apt::NODE, apt::NPM, apt::NGINX, apt::CHROMIUM, apt::HEADLESS_SHELL, apt::IPROUTE, apt::NFTABLES];
const NETWORK_CUTS: &[apt::Package] = &[apt::IPROUTE, apt::NFTABLES];

const OTHER_TIERS: &str = "The other tiers of `cargo xtask test`:
    --ci      linters, the other black-box and browser tests, compatibility and chaos; a change must pass these too
    --full    both of these tiers, and then the long checks; --parts lists its parts, and --part NAME runs one
    --peers   services against the real programs that they call";

/// An error that names an internet resource that a step needs but this machine cannot reach. It does not fail the run.
#[derive(Debug)]
struct Unreachable(&'static str);

impl fmt::Display for Unreachable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} could not be fetched", self.0)
    }
}

/// Within a tier, cheap steps come first. A failure does not stop the run, so that one run reports every problem.
const STEPS: &[Step] = &[
    ("tests", Tier::First, &[], steps::tests),
    ("fmt", Tier::Ci, &[], steps::fmt),
    ("tidy", Tier::Ci, &[], || crate::tidy::run(&[])),
    ("packages", Tier::Ci, &[], steps::packages),
    ("scripts", Tier::Ci, &[apt::NODE, apt::NPM], scripts::check),
    ("licences", Tier::Ci, &[], deny::licences),
    ("clippy", Tier::Ci, &[], steps::clippy),
    ("build", Tier::Ci, &[], steps::build),
    ("ci-tests", Tier::Ci, BLACK_BOX, steps::ci_tests),
    ("changed-apis", Tier::Ci, &[], steps::changed_apis),
    ("doc-tests", Tier::Ci, &[], steps::doc_tests),
    ("released", Tier::Ci, &[apt::CC, apt::NODE], steps::released),
    ("chaos", Tier::Ci, NETWORK_CUTS, steps::chaos),
    ("life", Tier::Ci, &[apt::CC], || steps::life(20, &["sample"])),
    ("simulator", Tier::Ci, &[], steps::simulator),
    ("scenarios", Tier::Ci, &[], steps::scenarios),
    ("advisories", Tier::Full, &[], deny::advisories),
    ("schemathesis", Tier::Full, &[], || steps::schemathesis(&[])),
    ("light-builds", Tier::Full, &[], long::light_builds),
    ("first-service", Tier::Full, &[], long::first_service),
    ("mutants", Tier::Full, &[], long::mutants),
    ("fuzz", Tier::Full, &[], long::fuzz),
    ("simulate", Tier::Full, &[], long::simulate),
    ("fresh-seeds", Tier::Full, &[], long::fresh_seeds),
    ("upgrade", Tier::Full, &[], long::upgrade),
    ("released-data", Tier::Full, &[apt::CC], long::released_data),
    ("released-manual", Tier::Full, BLACK_BOX, long::released_manual),
    ("released-packages", Tier::Full, &[], long::released_packages),
    ("forty-days", Tier::Full, &[], long::forty_days),
    ("life-pairs", Tier::Full, &[apt::CC], || steps::life(90, &["pairs"])),
    ("life-stops", Tier::Full, &[apt::CC], || steps::life(135, &["stops", "kills"])),
    ("life-others", Tier::Full, &[apt::CC], || {
        steps::life(90, &["year", "random", "undoing", "waits", "vectors", "jobs", "regroupings", "exceptions"])
    }),
    ("release-build", Tier::Full, &[], long::release_build),
    ("release-tests", Tier::Full, BLACK_BOX, long::release_tests),
    ("large-database", Tier::Full, &[], long::large_database),
    ("long-chaos", Tier::Full, NETWORK_CUTS, long::chaos),
    ("prune", Tier::Ci, &[], prune::stale),
];

/// The steps that run one after another in parallel with the step `ci-tests`, if the step `build` has built their
/// programs. Alone, each would leave a processor idle.
const BESIDE_TESTS: [&str; 8] =
    ["scripts", "licences", "changed-apis", "doc-tests", "released", "chaos", "life", "simulator"];

/// How a step ended, as a line of the summary.
struct Outcome {
    name: &'static str,
    line: String,
    failed: bool,
}

pub fn run(args: &[String]) -> Result<()> {
    match args {
        [flag, names @ ..] if flag == "--peers" => peers::run(names),
        [flag] if flag == "--parts" => {
            parts::all().for_each(|(name, ..)| println!("{name}"));
            Ok(())
        }
        [flag, name] if flag == "--part" => run_steps(&parts::enter(name)?),
        _ => run_steps(args),
    }
}

fn run_steps(args: &[String]) -> Result<()> {
    let (started, selected) = (Instant::now(), select(args)?);
    let needed = selected.iter().flat_map(|(_, _, packages, _)| *packages);
    apt::install(&apt::BUILD.iter().chain(needed).copied().collect::<Vec<_>>())?;
    let has = |wanted: &str| selected.iter().any(|(name, ..)| *name == wanted);
    let (beside, in_order): (Vec<&Step>, Vec<&Step>) =
        selected.iter().copied().partition(|(name, ..)| has("build") && has("ci-tests") && BESIDE_TESTS.contains(name));
    let mut outcomes = Vec::new();
    for (name, tier, _, step) in in_order {
        match *name {
            "ci-tests" => outcomes.extend(run_together(name, *step, &beside)),
            _ if *tier == Tier::Full && has("prune") => outcomes.push(measure(name, || prune::after(*step))),
            _ => outcomes.push(measure(name, step)),
        }
    }
    eprintln!("\ncargo xtask test took {} s:", started.elapsed().as_secs());
    outcomes.iter().for_each(|outcome| eprintln!("    {}", outcome.line));
    if has("ci-tests") || has("release-tests") {
        requirements::unmet().iter().for_each(|(test, needs)| eprintln!("    SKIPPED {test}: it needs {needs}"));
    }
    if has("tests") && !has("ci-tests") {
        eprintln!("\n{OTHER_TIERS}");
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
    let mut command = crate::process::xtask()?;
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
    let (mut tier, mut named) = (Tier::First, Vec::new());
    for arg in args {
        match (arg.as_str(), STEPS.iter().find(|(name, ..)| name == arg)) {
            ("--fast", _) => tier = Tier::First,
            ("--ci", _) => tier = Tier::Ci,
            ("--full", _) => tier = Tier::Full,
            (_, Some(step)) => named.push(step),
            (_, None) => {
                let names: Vec<_> = STEPS.iter().map(|(name, ..)| *name).collect();
                bail!("`{arg}` is not --ci, --full, --part NAME, --peers or one of the steps: {}", names.join(", "));
            }
        }
    }
    Ok(if named.is_empty() {
        STEPS.iter().filter(|(_, own, ..)| *own == tier || tier == Tier::Full).collect()
    } else {
        named
    })
}

/// Runs a step's command. On CI, where nobody can press Ctrl-C, it fails after `minutes`, so that a hang is reported.
fn run_within(minutes: u32, command: &mut Command) -> Result<()> {
    if !std::env::var_os("CI").is_some_and(|ci| ci == "true" || ci == "1") {
        return run_command(command);
    }
    // `timeout` signals the whole process group, so a test program ends together with its cargo.
    let mut limited = under("timeout", &["--kill-after=10", &format!("{minutes}m")], command);
    let status = limited.status().context("cannot start `timeout`")?;
    ensure!(!matches!(status.code(), Some(124 | 137)), "`{}` did not end within {minutes} minutes", display(command));
    ensure!(status.success(), "`{}` failed with {status}", display(command));
    Ok(())
}

/// Returns a command that runs `command` through a program such as `timeout` or `nice`.
fn under(program: &str, args: &[&str], command: &Command) -> Command {
    let mut outer = Command::new(program);
    outer.args(args).arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => outer.env(name, value),
            None => outer.env_remove(name),
        };
    }
    outer.current_dir(command.get_current_dir().unwrap_or(crate::paths::root()));
    outer
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(line: &str) -> Result<Vec<&'static str>> {
        let args: Vec<String> = line.split_whitespace().map(String::from).collect();
        Ok(select(&args)?.iter().map(|(name, ..)| *name).collect())
    }

    #[test]
    fn ci_repeats_no_step_of_the_first_tier_and_full_runs_all() {
        let [fast, first, ci, full] = ["--fast", "", "--ci", "--full"].map(|line| names(line).unwrap());
        assert!(fast == first && first.iter().all(|step| !ci.contains(step)));
        assert!(ci.contains(&"clippy") && !ci.contains(&"fresh-seeds"));
        assert_eq!(full.len(), STEPS.len());
    }

    #[test]
    fn every_step_is_in_one_part() {
        let mut in_parts: Vec<&str> = parts::PARTS.iter().flat_map(|(.., steps)| *steps).copied().collect();
        let mut full = names("--full").unwrap();
        in_parts.sort_unstable();
        full.sort_unstable();
        assert_eq!(in_parts, full);
    }

    #[test]
    fn steps_can_be_selected_by_name() {
        assert_eq!(names("mutants fmt").unwrap(), ["mutants", "fmt"]);
        assert!(names("mutant").unwrap_err().to_string().contains("mutants"));
    }
}
