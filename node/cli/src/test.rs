//! `commons test` finds the test files of a project, has `node-test` run them, and prints the verdicts.

use crate::project::adapters::{self, TOOLS, Terminal};
use clap::Args;
use guest::engine::Language;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, printable};
use node_command::spinner::Spinner;
use node_push::commands::simulated::TestedProject;
use node_test::runner::{Runner, Seeds, Verdict};
use node_test::session::Script;
use serde::Serialize;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

const EXTENSIONS: [&str; 4] = ["js", "mjs", "ts", "mts"];

#[derive(Args)]
pub struct Test {
    /// The test files [default: *.test.js and *.test.ts in the project's folder and in its folder tests]
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The project's folder [default: the nearest one with a commons.toml, from the first file upwards]
    #[arg(long, value_name = "DIR")]
    project: Option<PathBuf>,
    /// Run each test with the seeds from 1 to N
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    seeds: u32,
    /// Run only this seed, and print its whole timeline
    #[arg(long, conflicts_with = "seeds")]
    seed: Option<u32>,
    /// Run only the test with this name
    #[arg(long)]
    name: Option<String>,
    /// The real time that one seed may take
    #[arg(long, value_name = "SECONDS", default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..))]
    timeout: u32,
    /// Fail on failed runs and dead letters, apply a node's limits, and add outages, callers that leave and redeploys
    #[arg(long)]
    strict: bool,
}

#[derive(Serialize)]
struct Shown<'a> {
    file: &'a str,
    test: &'a str,
    #[serde(flatten)]
    verdict: Verdict,
    /// The command that repeats a failure.
    repeat: Option<String>,
}

pub fn run(asked: &Test, format: Format) -> Result<(), Failure> {
    let folder = asked.project.clone().unwrap_or_else(|| TestedProject::nearest(asked.files.first()));
    let project = TestedProject::read(&TOOLS, &folder)?;
    let files = if asked.files.is_empty() { find_tests(&folder)? } else { asked.files.clone() };
    let scripts = files.iter().map(|file| read(file).map(Arc::new)).collect::<Result<Vec<_>, _>>()?;
    let is_strict = asked.strict || project.has_strict_tests();
    let mut runner = Runner::new(project, adapters::engine()?, Duration::from_secs(asked.timeout.into()), is_strict)?;
    let seeds = asked.seed.map_or(Seeds::UpTo(asked.seeds.into()), |seed| Seeds::Only(seed.into()));
    let (mut tests, mut failed) = (0, 0);
    for (file, script) in files.iter().map(|file| file.display().to_string()).zip(&scripts) {
        let spinner = Spinner::start("loading");
        let wrong = |why: &str| Failure::Usage(format!("{file}: {}", in_file(why, &file)));
        let mut exports = runner.exports(script)?.map_err(|why| wrong(&why))?;
        if exports.tests.is_empty() {
            return Err(wrong("it exports no test. Write `export default async (t) => { … }`"));
        }
        exports.tests.retain(|test| asked.name.as_ref().is_none_or(|name| name == test));
        drop(spinner);
        for test in &exports.tests {
            let (snapshot, spinner) =
                (runner.load(&exports.setup, &Terminal(Format::Table))?, Spinner::start("testing"));
            let mut verdict = runner.test(&snapshot, script, test, seeds)?;
            drop(spinner);
            verdict.failure = verdict.failure.map(|why| if verdict.is_finding { why } else { in_file(&why, &file) });
            (tests, failed) = (tests + 1, failed + usize::from(verdict.failure.is_some()));
            let repeat = verdict.seed.map(|seed| repeat_command(asked, &file, test, seed));
            output::show_item(format, &Shown { file: &file, test, verdict, repeat }, report)?;
        }
    }
    match (tests, failed) {
        (0, _) => Err(Failure::Usage(format!("no test has the name {:?}", asked.name.as_deref().unwrap_or_default()))),
        (_, 0) => Ok(()),
        _ => Err(Failure::Run(format!("{failed} of {} failed", count(tests, "test")))),
    }
}

fn find_tests(project: &Path) -> Result<Vec<PathBuf>, Failure> {
    let listed =
        [project.into(), project.join("tests")].into_iter().filter_map(|folder| std::fs::read_dir(folder).ok());
    let paths = listed.flatten().flatten().map(|entry| entry.path());
    let is_test = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        !name.starts_with('.') && EXTENSIONS.iter().any(|extension| name.ends_with(&format!(".test.{extension}")))
    };
    let mut files: Vec<PathBuf> =
        paths.filter(is_test).map(|path| path.strip_prefix(".").unwrap_or(&path).into()).collect();
    files.sort();
    let none = || Failure::Usage("the project has no tests. Write one in a file such as tests/app.test.js".into());
    Some(files).filter(|files| !files.is_empty()).ok_or_else(none)
}

fn read(file: &Path) -> Result<Script, Failure> {
    let text = |file: &Path| charset::read(file).map_err(|why| Failure::Usage(format!("{}: {why}", file.display())));
    let Some(extension) =
        EXTENSIONS.iter().find(|known| file.extension().is_some_and(|is| is.eq_ignore_ascii_case(known)))
    else {
        return Err(Failure::Usage(format!("{}: a test is a .js or .ts file", file.display())));
    };
    let code = text(file)?.into_bytes();
    let (code, language) = match crate::bundle::bundle(file, &code).map_err(Failure::Usage)? {
        Some(bundle) => (bundle, Language::JavaScript),
        None => (code, if extension.ends_with("ts") { Language::TypeScript } else { Language::JavaScript }),
    };
    // This variable lets a developer try a changed `harness.js` without rebuilding the binary.
    let harness = node_command::env::env("COMMONS_TEST_HARNESS").map(|path| text(path.as_ref())).transpose()?;
    Ok(Script::new(code, language, harness.as_deref()))
}

/// Puts the test file's real name into a stack trace, and removes the frames of Commons' own JavaScript.
fn in_file(message: &str, file: &str) -> String {
    let is_ours = |line: &&str| {
        line.trim_start().starts_with("at ")
            && ["<input>", "commons:", "(native)"].iter().any(|part| line.contains(part))
    };
    let lines: Vec<_> = message.lines().filter(|line| !is_ours(line)).collect();
    lines.join("\n").replace("function.ts", "function.js").replace("function.js", file)
}

fn repeat_command(asked: &Test, file: &str, test: &str, seed: u64) -> String {
    let word = |text: &str| match text.chars().all(|letter| letter.is_alphanumeric() || "_-./".contains(letter)) {
        true => text.to_string(),
        false => format!("'{}'", text.replace('\'', r"'\''")),
    };
    let project = asked.project.as_ref().map(|folder| format!(" --project {}", word(&folder.to_string_lossy())));
    let strict = if asked.strict { " --strict" } else { "" };
    format!("commons test {}{}{strict} --name {} --seed {seed}", word(file), project.unwrap_or_default(), word(test))
}

fn report(Shown { file, test, verdict, repeat }: &Shown) -> String {
    let mut lines = vec![match (&verdict.failure, verdict.seed) {
        (None, _) => {
            format!("ok    {file}: {test} ({}, {})", count(verdict.seeds, "seed"), count(verdict.faults, "fault"))
        }
        (Some(_), Some(seed)) => format!("FAIL  {file}: {test}, seed {seed}"),
        (Some(_), None) => format!("FAIL  {file}: {test}"),
    }];
    lines.extend(verdict.timeline.iter().cloned());
    lines.extend(verdict.warnings.iter().map(|warning| format!("  warning, seed {}: {}", warning.seed, warning.text)));
    if let Some(why) = &verdict.failure {
        lines.push(String::new());
        lines.extend(why.lines().map(|line| format!("  {line}")));
    }
    lines.extend(repeat.iter().map(|command| format!("\n  Repeat it with: {command}\n")));
    printable(&lines.join("\n"))
}

fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
