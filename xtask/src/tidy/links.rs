//! Every relative link in Markdown leads to a file or directory, and its anchor to a heading.

use super::Finding;
use super::workspace::{File, Workspace};

pub(super) fn resolve(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in workspace.markdown() {
        let mut in_code = false;
        for (number, line) in (1..).zip(file.text.lines()) {
            in_code ^= line.trim_start().starts_with("```");
            for target in targets(line).into_iter().filter(|_| !in_code) {
                if !target.contains("://") && !target.starts_with("mailto:") && !exists(workspace, file, target) {
                    findings.push(Finding::new(&file.path, number, format!("the link to {target} is broken")));
                }
            }
        }
    }
    findings
}

/// Returns the paths, from the root, of the files and directories that the page at `from` links to.
pub fn linked_paths(from: &str, text: &str) -> Vec<String> {
    let (mut paths, mut in_code) = (Vec::new(), false);
    for line in text.lines() {
        in_code ^= line.trim_start().starts_with("```");
        for target in targets(line).into_iter().filter(|_| !in_code) {
            let to = target.split([' ', '#']).next().unwrap_or_default();
            if !to.is_empty() && !to.contains(':') {
                paths.extend(join(from, to));
            }
        }
    }
    paths
}

fn exists(workspace: &Workspace, from: &File, target: &str) -> bool {
    let target = target.split(' ').next().unwrap_or_default();
    let (to, anchor) = target.split_once('#').unwrap_or((target, ""));
    let Some(path) = (if to.is_empty() { Some(from.path.clone()) } else { join(&from.path, to) }) else { return false };
    match workspace.file(&path) {
        Some(page) if path.ends_with(".md") && !anchor.is_empty() => {
            page.text.lines().filter(|line| line.starts_with('#')).any(|heading| anchor_of(heading) == anchor)
        }
        _ => path.is_empty() || workspace.has(&path),
    }
}

/// The anchor that GitHub gives a heading.
fn anchor_of(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    title.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect()
}

/// The contents of each `](…)` outside code spans.
fn targets(line: &str) -> Vec<&str> {
    let outside_code = line.split('`').step_by(2);
    outside_code
        .flat_map(|part| part.split("](").skip(1))
        .filter_map(|rest| rest.split_once(')').map(|(to, _)| to))
        .collect()
}

/// The path from the root, or None when it leaves the checkout.
fn join(from: &str, to: &str) -> Option<String> {
    let mut parts: Vec<&str> = from.split('/').collect();
    parts.pop();
    if to.starts_with('/') {
        parts.clear();
    }
    for part in to.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()?),
            name => parts.push(name),
        }
    }
    Some(parts.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_to_missing_files_or_headings_are_reported() {
        let text = "[a](b.md#part) [c](../wire/) [d](gone.md)\n[out](../../x) [web](https://a.b/c)\n```\n[no](x)\n```\n`[no](y)` [up](..)\n[e](b.md#gone)\n";
        let workspace = Workspace::of(&[("docs/a.md", text), ("docs/b.md", "## Part"), ("wire/src/lib.rs", "")]);
        let lines: Vec<_> = resolve(&workspace).iter().map(|finding| finding.line).collect();
        assert_eq!(lines, [1, 2, 7]);
    }
}
