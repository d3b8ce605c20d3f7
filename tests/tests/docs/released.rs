//! Runs the manual of the last release against today's binary, corrected by the upgrade steps.

use crate::page::{Page, Step};
use crate::{ABOUT_THE_SOURCE, reader, root};
use anyhow::{Context, Result, ensure};
use std::process::Command;

const RELEASE: &str = "fdd11cee";
const FOLDERS: [&str; 4] = ["docs/", "docs/guides/", "docs/reference/", "docs/operations/"];
/// These pages have no other subject than the editions.
const WITHDRAWN: [&str; 2] = ["docs/editions.md", "docs/reference/earlier-forms.md"];
/// The upgrade steps of the changelog, each as a text of the released manual and its replacement.
const CORRECTIONS: &[(&str, &str)] = &[(" --edition 2027", ""), ("        edition: added 2027\n", "")];
/// The headings of the sections whose subject is gone, by page.
const WITHDRAWN_SECTIONS: &[(&str, &str)] =
    &[("docs/operations/accounts.md", "## Strict tokens"), ("docs/reference/http.md", "## Unknown fields")];

/// Returns the text of a released page as its reader would follow it after the upgrade steps.
fn corrected(name: &str, mut text: String) -> Result<String> {
    for (_, heading) in WITHDRAWN_SECTIONS.iter().filter(|(page, _)| *page == name) {
        let start = text.find(&format!("\n{heading}\n")).with_context(|| format!("{name} has no section {heading}"))?;
        let end = text[start + 1..].find("\n## ").map_or(text.len(), |length| start + 1 + length);
        text.replace_range(start..end, "");
    }
    Ok(CORRECTIONS.iter().fold(text, |text, (old, new)| text.replace(old, new)))
}

fn git(args: &[&str]) -> Result<String> {
    let output = Command::new("git").args(args).current_dir(root()).output()?;
    ensure!(output.status.success(), "git failed: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}

/// Lets a command that prints something print further lines, such as warnings, and further fields of JSON objects.
fn allow_additions(output: &str) -> String {
    output.lines().map(|line| format!("…{}…\n", line.replace('}', "…}"))).collect()
}

#[tokio::test]
// tidy: unfinished because a shallow clone lacks the release, and `--full` runs this test
#[ignore = "it needs the git history, and `cargo xtask test released-manual` runs it"]
async fn the_commands_of_the_released_manual_still_run() -> Result<()> {
    let only = std::env::var("DOCS_PAGE").unwrap_or_default();
    let names = git(&[&["ls-tree", "--name-only", RELEASE, "README.md"][..], &FOLDERS].concat())?;
    let (mut commands, mut failures) = (0, Vec::new());
    for name in names.lines().filter(|name| name.ends_with(".md") && name.contains(&only)) {
        if ABOUT_THE_SOURCE.iter().chain(&WITHDRAWN).any(|other| name.ends_with(other)) {
            continue;
        }
        let mut page = Page::parse(name, &corrected(name, git(&["show", &format!("{RELEASE}:{name}")])?)?)?;
        for step in &mut page.steps {
            if let Step::Command(example) = step {
                example.output = allow_additions(&example.output);
                commands += 1;
            }
        }
        if !page.steps.is_empty() {
            failures.extend(reader::follow(&tests::binary::commons()?, name, &page).await?);
        }
    }
    ensure!(commands > 0, "no commands were found");
    ensure!(failures.is_empty(), "the output differs from the manual of {RELEASE}:\n\n{}", failures.join("\n\n"));
    Ok(())
}
