//! Rules for gates, which are tests of the cluster's format. See `docs/internals/compatibility.md`.
//!
//! A feature has one gate, so that it is easy to delete a release later. Only the layers that run before data is
//! migrated have gates on earlier formats.

use super::Finding;
use super::workspace::{File, Workspace};
use std::collections::BTreeMap;

/// The branches on earlier formats were released before this rule.
const FIRST_CHECKED: u32 = 7;
/// The oldest format on which services run. Earlier data is migrated first.
const OLDEST_SERVED: u32 = 8;
/// The layers that work on earlier formats.
const BEFORE_MIGRATION: &[&str] = &["cluster", "storage", "backup", "migrations"];
const DEFINITIONS: &str = "wire/src/format.rs";

pub fn none_for_migrated_formats(workspace: &Workspace) -> Vec<Finding> {
    let what = format!("this code runs only on format {OLDEST_SERVED} or later: delete the test of an earlier one");
    let mut findings = Vec::new();
    for file in checked_files(workspace).filter(|file| !BEFORE_MIGRATION.contains(&file.layer())) {
        for line in file.lines().iter().filter(|line| !line.test && !line.excused("format")) {
            if named_formats(&line.code).any(|(format, _)| (1..OLDEST_SERVED).contains(&format)) {
                findings.push(Finding::new(&file.path, line.number, &what));
            }
        }
    }
    findings
}

pub fn one_per_feature(workspace: &Workspace) -> Vec<Finding> {
    let mut gates = BTreeMap::new();
    let mut findings = Vec::new();
    for file in checked_files(workspace).filter(|file| file.layer() != "migrations") {
        let lines = file.lines();
        for (at, line) in lines.iter().enumerate().filter(|(_, line)| !line.test && tests_new_format(&line.code)) {
            let feature = lines[..at].last().and_then(|above| above.raw.trim().strip_prefix("// Gate: "));
            let problem = match feature {
                _ if line.says("const") => Some("a constant hides the tests of a format: test it in one place".into()),
                None => Some(
                    "declare the format with `since`, or use the feature's gate. If this is its only test, put \
                     `// Gate: NAME OF THE FEATURE.` on the line above"
                        .into(),
                ),
                Some(feature) => gates
                    .insert(feature.trim_end_matches('.').to_lowercase(), format!("{}:{}", file.path, line.number))
                    .map(|other| format!("this feature has a gate at {other}: use its result")),
            };
            findings.extend(problem.map(|problem| Finding::new(&file.path, line.number, problem)));
        }
    }
    findings
}

fn checked_files(workspace: &Workspace) -> impl Iterator<Item = &File> {
    workspace.rust().filter(|file| file.is_product() && file.path != DEFINITIONS)
}

/// Returns whether the code names a checked format, other than to declare what an endpoint needs.
fn tests_new_format(code: &str) -> bool {
    named_formats(code).any(|(format, before)| {
        let is_declaration = before.ends_with("since(") || before.contains("const SINCE:");
        !is_declaration && format >= FIRST_CHECKED
    })
}

/// Returns the number of each format that the code names, with the code before it.
fn named_formats(code: &str) -> impl Iterator<Item = (u32, &str)> {
    let mentions = code.match_indices("Format::V").chain(code.match_indices("Format("));
    mentions.filter_map(|(at, name)| {
        let digits: String = code[at + name.len()..].chars().take_while(char::is_ascii_digit).collect();
        Some((digits.parse().ok()?, code[..at].trim_end_matches("sdk::").trim_end_matches("wire::")))
    })
}

#[cfg(test)]
mod tests {
    use super::super::{clean, found};
    use super::*;

    #[test]
    fn only_the_layers_that_run_before_the_migration_name_earlier_formats() {
        let text =
            "tx.is_active(Format::V7);\nsince(wire::Format::V4) {\nactive >= Format(3);\nactive >= Format::V8;\n";
        assert_eq!(found(none_for_migrated_formats, "services/db/src/a.rs", text), [1, 2, 3]);
        for path in ["cluster/src/a.rs", "storage/src/a.rs", "backup/src/a.rs", "migrations/src/a.rs"] {
            clean(none_for_migrated_formats, path, text);
        }
        clean(none_for_migrated_formats, "wire/src/a.rs", "const SINCE: Format = Format(0);\n");
        let reader = "// tidy: format because older exports have no replies\nmanifest.format >= Format::V6\n";
        clean(none_for_migrated_formats, "node/cli/src/a.rs", reader);
    }

    #[test]
    fn a_test_of_a_new_format_names_its_feature() {
        let text = "tx.is_active(Format::V7);\nactive < sdk::Format::V12;\nactive >= Format(8);\n\
                    // Gate: clock steps.\nactive >= Format::V7;\n\
                    // Gate: labels.\nconst LABELS: Format = Format::V7;\n";
        assert_eq!(found(one_per_feature, "actors/src/a.rs", text), [1, 2, 3, 7]);
        clean(one_per_feature, "actors/src/tests/a.rs", text);
    }

    #[test]
    fn declarations_and_older_formats_are_not_gates() {
        let text = "since(Format::V7) {\nconst SINCE: wire::Format = wire::Format::V7;\ntx.is_active(Format::V6);\n";
        clean(one_per_feature, "services/db/src/api.rs", text);
    }

    #[test]
    fn a_second_gate_of_a_feature_is_reported_with_the_first() {
        let text = "// Gate: clock steps.\nactive >= Format::V7\n";
        let findings = one_per_feature(&Workspace::of(&[("actors/src/a.rs", text), ("node/src/b.rs", text)]));
        let shown: Vec<_> = findings.iter().map(Finding::to_string).collect();
        assert_eq!(shown, ["node/src/b.rs:2: this feature has a gate at actors/src/a.rs:2: use its result"]);
    }
}
