//! Lints JavaScript, TypeScript and Python files with ESLint and Ruff, and type-checks those that are not tests with tsc
//! and mypy. The configuration is in `xtask/lint`, and the files listed in `exempt.txt` there are left out.

use super::run_within;
use crate::process::output;
use crate::{apt, clients, paths, tools};
use anyhow::Result;
use std::process::Command;

const EXEMPT: &str = include_str!("../../lint/exempt.txt");
/// The TypeScript in these folders needs the output of `commons types`, so the black-box test `packages::shipped` type-checks it.
const PROJECTS: [&str; 3] = ["packages/", "examples/helpdesk/", "examples/sauna/"];

pub fn check() -> Result<()> {
    let files = output(in_root("git").args(["ls-files", "--cached", "--others", "--exclude-standard"]))?;
    let files: Vec<&str> = files.lines().filter(|file| paths::root().join(file).is_file()).collect();
    let mut scripts = select(&files, &["js", "mjs", "cjs", "ts", "mts", "cts"]);
    // The scripts of a release's tests must stay as they were released.
    scripts.retain(|file| !(file.starts_with("tests/released/") && file.contains("/scripts/")));
    javascript(&scripts)?;
    python(&select(&files, &["py"]))
}

fn select<'a>(files: &[&'a str], extensions: &[&str]) -> Vec<&'a str> {
    let has_extension = |file: &str| file.rsplit_once('.').is_some_and(|(_, last)| extensions.contains(&last));
    files.iter().copied().filter(|file| has_extension(file) && !EXEMPT.lines().any(|line| line == *file)).collect()
}

fn sources<'a>(files: &[&'a str]) -> Vec<&'a str> {
    let is_in_project = |file: &str| file.ends_with(".ts") && PROJECTS.iter().any(|folder| file.starts_with(folder));
    files.iter().copied().filter(|file| !is_in_project(file) && !file.split('/').any(|part| part == "tests")).collect()
}

fn javascript(files: &[&str]) -> Result<()> {
    apt::install(&[apt::NODE, apt::NPM])?;
    let modules = tools::npm("lint-js", "xtask/lint")?;
    let tool = |name: &str| {
        let mut command = in_root(modules.join(".bin").join(name));
        command.env("NODE_PATH", &modules);
        command
    };
    run_within(
        5,
        tool("eslint").args(["--config", "xtask/lint/eslint.config.cjs", "--max-warnings", "0"]).args(files),
    )?;
    // The client's `index.js` is generated, so the package is built for the files that import it.
    let dir = tempfile::tempdir()?;
    let (client, client_sources) = (dir.path().join("commons-client"), paths::root().join("client/typescript"));
    clients::npm_package(&client)?;
    let aliases = serde_json::json!({
        "commons-client": [client.join("index.d.ts")],
        "commons-client/*": [client.join("*.d.ts")],
        "*": [modules.join("*")],
    });
    let project = serde_json::json!({
        "extends": paths::root().join("xtask/lint/tsconfig.json"),
        "compilerOptions": { "paths": aliases, "rootDirs": [client_sources, client], "typeRoots": [modules.join("@types")] },
        "files": sources(files).iter().map(|file| paths::root().join(file)).collect::<Vec<_>>(),
    });
    std::fs::write(dir.path().join("tsconfig.json"), project.to_string())?;
    let report = tool("tsc").args(["--pretty", "false", "--project"]).arg(dir.path()).output()?;
    let text = String::from_utf8_lossy(&report.stdout);
    let errors = type_errors(&text);
    anyhow::ensure!(errors.is_empty(), "tsc found errors:\n{}", errors.join("\n"));
    anyhow::ensure!(report.status.success() || !text.is_empty(), "tsc failed with {}", report.status);
    Ok(())
}

/// Returns tsc's errors, except those in exempt files. tsc checks exempt files too when a checked file imports them.
fn type_errors(report: &str) -> Vec<&str> {
    let is_exempt = |line: &str| line.split_once('(').is_some_and(|(file, _)| EXEMPT.lines().any(|old| old == file));
    report.lines().filter(|line| !line.starts_with(' ') && !is_exempt(line)).collect()
}

fn python(files: &[&str]) -> Result<()> {
    let installed = tools::pip("lint-python", "xtask/lint/requirements.txt")?;
    if !files.is_empty() {
        let args = ["check", "--no-cache", "--config", "xtask/lint/ruff.toml"];
        run_within(5, in_root(installed.join("bin/ruff")).args(args).args(files))?;
    }
    // The generated client is not in the repository, so it is built to be checked with the sources.
    let client = tempfile::tempdir()?;
    let wheel = clients::wheel(client.path())?;
    run_within(5, in_root("python3").args(["-m", "zipfile", "--extract"]).arg(wheel).arg(client.path()))?;
    let mut mypy = in_root("python3");
    mypy.env("PYTHONPATH", &installed);
    mypy.args(["-m", "mypy", "--strict", "--follow-imports=silent", "--cache-dir=/dev/null"]);
    run_within(5, mypy.args(sources(files)).arg(client.path().join("commons_client")))
}

fn in_root(program: impl AsRef<std::ffi::OsStr>) -> Command {
    let mut command = Command::new(program);
    command.current_dir(paths::root());
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_files_are_linted_and_only_sources_are_type_checked() {
        let files = ["node/console/main.js", "node/console/new.js", "tests/clients/new.js", "new.json"];
        let linted = select(&files, &["js"]);
        assert_eq!(linted, ["node/console/new.js", "tests/clients/new.js"]);
        assert_eq!(sources(&linted), ["node/console/new.js"]);
    }

    #[test]
    fn type_errors_count_unless_their_file_is_exempt() {
        let report = "node/console/main.js(1,2): error TS1\n  detail\nnew.js(3,4): error TS2\nerror TS3: bad option\n";
        assert_eq!(type_errors(report), ["new.js(3,4): error TS2", "error TS3: bad option"]);
    }
}
