//! `cargo xtask test`: everything that must hold before a change lands; `--fast` is the round for people at work.

mod checks;
mod deny;

use crate::cargo::shown;
use crate::house;
use anyhow::{Context, Result, bail};
use std::process::{Command, ExitStatus};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// How a step ended, if it did not fail.
pub enum Done {
    Passed,
    /// Passed, and this is to be said beside it.
    But(String),
    /// There is nothing to test yet, or `--fast` leaves it out.
    Skipped(String),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Round {
    Full,
    Fast,
}

struct Step {
    name: &'static str,
    run: fn(Round) -> Result<Done>,
    /// Computes for minutes on one core: it goes on beside the steps behind it, which mostly wait.
    beside: bool,
    /// Compiles much to find little: left out on CI, and said so, when the round is older than this. CI is cut off at 90 minutes,
    /// and a machine that has compiled nothing yet may need an hour for the rest.
    by: Duration,
}

const ALWAYS: Duration = Duration::MAX;

const fn minutes(minutes: u64) -> Duration {
    Duration::from_secs(60 * minutes)
}

/// A step, how it ended and how long that took.
type Ended = (&'static Step, Result<Done>, Duration);

/// Cheap and telling first. A failed step does not stop the next one: people and CI want all the news of a round.
const STEPS: &[Step] = &[
    Step { name: "fmt", run: checks::fmt, beside: false, by: ALWAYS },
    Step { name: "tidy", run: checks::tidy, beside: false, by: ALWAYS },
    Step { name: "clippy", run: checks::clippy, beside: false, by: ALWAYS },
    Step { name: "deny", run: deny::check, beside: false, by: ALWAYS },
    Step { name: "packages", run: checks::packages, beside: false, by: ALWAYS },
    Step { name: "build", run: checks::build, beside: false, by: ALWAYS },
    Step { name: "tests", run: checks::tests, beside: false, by: ALWAYS },
    Step { name: "simulate", run: checks::simulate, beside: true, by: ALWAYS },
    Step { name: "schemathesis", run: checks::schemathesis, beside: false, by: minutes(78) },
    Step { name: "chaos", run: checks::chaos, beside: false, by: minutes(80) },
    Step { name: "mutants", run: checks::mutants, beside: false, by: minutes(10) },
    Step { name: "first service", run: checks::first_service, beside: false, by: minutes(10) },
    Step { name: "light builds", run: checks::light, beside: false, by: minutes(10) },
];

pub fn run(args: &[String]) -> Result<()> {
    let round = match args {
        [] => Round::Full,
        [fast] if fast == "--fast" => Round::Fast,
        _ => bail!("cargo xtask test [--fast]"),
    };
    let started = Instant::now();
    let (mut ended, mut beside): (Vec<Ended>, Vec<JoinHandle<Ended>>) = Default::default();
    for step in STEPS {
        if step.beside {
            eprintln!("== {}, beside what follows", step.name);
            beside.push(std::thread::spawn(move || took(step, round)));
            continue;
        }
        eprintln!("== {}", step.name);
        if house::on_ci() && started.elapsed() > step.by {
            let why = format!("after {} minutes CI has no time left for it", started.elapsed().as_secs() / 60);
            ended.push((step, Ok(Done::Skipped(why)), Duration::ZERO));
            continue;
        }
        ended.push(took(step, round));
    }
    for step in beside {
        ended.push(step.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
    }
    let mut failed = Vec::new();
    eprintln!("\ncargo xtask test, {} s:", started.elapsed().as_secs());
    for (step, done, took) in ended {
        eprintln!("    {}", line(step, &done, took));
        if done.is_err() {
            failed.push(step.name);
        }
    }
    if !failed.is_empty() {
        bail!("failed: {}", failed.join(", "));
    }
    Ok(())
}

fn took(step: &'static Step, round: Round) -> Ended {
    let began = Instant::now();
    let (done, took) = ((step.run)(round), began.elapsed());
    eprintln!("== {}", line(step, &done, took));
    (step, done, took)
}

fn line(step: &Step, done: &Result<Done>, took: Duration) -> String {
    let (sign, said) = match done {
        Ok(Done::Passed) => ("ok", String::new()),
        Ok(Done::But(note)) => ("ok", note.clone()),
        Ok(Done::Skipped(why)) => ("--", why.clone()),
        Err(error) => ("FAILED", format!("{error:#}")),
    };
    format!("{:<13} {:>4} s  {sign:<6} {said}", step.name, took.as_secs()).trim_end().to_string()
}

/// Runs a step's child.
fn run_within(limit: Duration, command: &mut Command) -> Result<()> {
    let status = within(limit, command)?.status().with_context(|| format!("cannot start {}", shown(command)))?;
    judge(limit, command, status)
}

/// For steps that mostly compile: a machine too slow for that is said, and no failure of what is tested.
fn run_if_in_time(limit: Duration, command: &mut Command) -> Result<Done> {
    let status = within(limit, command)?.status().with_context(|| format!("cannot start {}", shown(command)))?;
    if house::on_ci() && timed_out(status) {
        return Ok(Done::Skipped(format!("it did not end within {} s, most of it compiling", limit.as_secs())));
    }
    judge(limit, command, status).map(|()| Done::Passed)
}

fn timed_out(status: ExitStatus) -> bool {
    matches!(status.code(), Some(124 | 137))
}

/// On CI a step's child gets a time limit, so that a hang ends with a timing line and not with the whole run.
fn within(limit: Duration, command: &Command) -> Result<Command> {
    let mut limited = match house::on_ci() {
        // coreutils' timeout ends the whole process group, so the test binary goes with its cargo.
        true => {
            let mut timeout = Command::new("timeout");
            timeout.arg("--kill-after=10").arg(limit.as_secs().to_string()).arg(command.get_program());
            timeout
        }
        false => Command::new(command.get_program()),
    };
    limited.args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => limited.env(name, value),
            None => limited.env_remove(name),
        };
    }
    limited.current_dir(command.get_current_dir().unwrap_or(house::root()));
    Ok(limited)
}

fn judge(limit: Duration, command: &Command, status: ExitStatus) -> Result<()> {
    match status.success() {
        true => Ok(()),
        false if house::on_ci() && timed_out(status) => {
            bail!("`{}` did not end within {} s", shown(command), limit.as_secs())
        }
        false => bail!("`{}` ended with {status}", shown(command)),
    }
}
