//! Rules that keep the first build and the tests quick. Times are too noisy to fail a change, so these limit counts.

use super::Finding;
use super::workspace::Workspace;
use crate::{cargo, process};
use anyhow::Result;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

const FIRST_STAGE_CRATES_MAX: usize = 392;
const TEST_PROGRAMS_MAX: usize = 43;

/// Unlike the other rules, this one asks cargo.
pub fn counts() -> Result<Vec<Finding>> {
    let ask = |args: &str| process::output(&mut cargo::command(&args.split(' ').collect::<Vec<_>>()));
    let crates = dependencies_of("node-first-stage", &ask("tree --quiet --edges no-dev --prefix depth --format |{p}")?);
    let programs = test_programs(&serde_json::from_str(&ask("metadata --no-deps --format-version 1")?)?);
    let mut findings = Vec::new();
    if crates > FIRST_STAGE_CRATES_MAX {
        let what = format!(
            "the first stage has {crates} crates, over {FIRST_STAGE_CRATES_MAX}: link the new ones in `node` only"
        );
        findings.push(Finding::new("node/first-stage/Cargo.toml", 1, what));
    }
    if programs > TEST_PROGRAMS_MAX {
        let what =
            format!("there are {programs} test programs, over {TEST_PROGRAMS_MAX}: add a module to an existing one");
        findings.push(Finding::new("Cargo.toml", 1, what));
    }
    Ok(findings)
}

/// Counts the crates that a package needs. `tree` is that of all packages, because their features are built together.
fn dependencies_of(package: &str, tree: &str) -> usize {
    let (mut edges, mut path) = (BTreeMap::<&str, Vec<&str>>::new(), Vec::new());
    for (depth, name) in tree.lines().filter_map(|line| line.trim_end_matches(" (*)").split_once('|')) {
        path.truncate(depth.parse().unwrap_or_default());
        edges.entry(path.last().copied().unwrap_or_default()).or_default().push(name);
        path.push(name);
    }
    let mut open: Vec<&str> = edges.keys().copied().filter(|name| name.split(' ').next() == Some(package)).collect();
    let mut found = BTreeSet::new();
    while let Some(name) = open.pop() {
        open.extend(edges.get(name).into_iter().flatten().filter(|used| found.insert(**used)));
    }
    found.len()
}

/// Counts the programs that plain `cargo test` links.
fn test_programs(metadata: &Value) -> usize {
    let is_selected = |package: &&Value| items(&metadata["workspace_default_members"]).any(|id| *id == package["id"]);
    let targets = items(&metadata["packages"]).filter(is_selected).flat_map(|package| items(&package["targets"]));
    targets.filter(|target| target["test"] == true).count()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// A crate under `services` that is not a default member is tested only by the programs in `services/tests`.
pub fn service_tests_run(workspace: &Workspace) -> Vec<Finding> {
    let root = workspace.file("Cargo.toml").map_or("", |file| &file.text);
    let defaults = root.lines().find(|line| line.starts_with("default-members")).unwrap_or_default();
    let programs: Vec<_> = workspace.rust().filter(|file| file.path.starts_with("services/tests/services_")).collect();
    let mut findings = Vec::new();
    for file in workspace.rust() {
        let Some(path) = file.path.strip_prefix("services/") else { continue };
        if let Some((folder, _)) = file.path.split_once("/src/") {
            let at = ["#[cfg(test)]", "cfg!(test)"].iter().find_map(|text| file.text.find(text));
            let at = at.filter(|_| !defaults.contains(&format!("\"{folder}\"")));
            let what = format!("this crate is never compiled as a test: use {folder}/tests, or `test_limits`");
            findings.extend(at.map(|at| Finding::new(&file.path, file.line_at(at), what)));
        } else if path.split_once("/tests/").is_some_and(|(_, name)| !name.trim_end_matches("/main.rs").contains('/'))
            && !programs.iter().any(|program| program.text.contains(&format!("\"../{path}\"")))
        {
            findings.push(Finding::new(&file.path, 1, "include this file in one of services/tests/services_*.rs"));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn dependencies_are_counted_once_and_through_omitted_subtrees() {
        let tree = "0|other v1\n1|a v1\n2|b v1\n2|b v2\n1|c v1\n\n0|first v1\n1|a v1 (*)\n1|b v1\n";
        assert_eq!(dependencies_of("first", tree), 3);
    }

    #[test]
    fn only_tested_targets_of_default_members_are_counted() {
        let packages = ["a", "b"].map(|id| json!({"id": id, "targets": [{"test": true}, {"test": false}]}));
        assert_eq!(test_programs(&json!({"workspace_default_members": ["a"], "packages": packages})), 1);
    }

    #[test]
    fn tests_that_no_program_includes_are_reported() {
        let findings = service_tests_run(&Workspace::of(&[
            ("Cargo.toml", r#"default-members = ["services/support/web"]"#),
            ("services/tests/services_other.rs", r#"#[path = "../a/tests/a/main.rs"]"#),
            ("services/a/tests/a/main.rs", ""),
            ("services/a/tests/a/rules.rs", ""),
            ("services/a/tests/more.rs", ""),
            ("services/a/src/lib.rs", "#[cfg(test)]"),
            ("services/support/web/src/lib.rs", "#[cfg(test)]"),
        ]));
        let paths: Vec<_> = findings.iter().map(|finding| &finding.path).collect();
        assert_eq!(paths, ["services/a/tests/more.rs", "services/a/src/lib.rs"]);
    }
}
