//! A guide shows what its reader would write, and does not send the reader to the internals.

use super::Finding;
use super::workspace::Workspace;

const GUIDES: [&str; 6] = [
    "docs/guides/",
    "docs/getting-started.md",
    "docs/first-cluster.md",
    "docs/functions.md",
    "docs/javascript.md",
    "docs/apps.md",
];

/// Checks the lines that a reader sees. Hidden test set-up may do anything.
pub fn written_for_readers(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in workspace.markdown().filter(|file| GUIDES.iter().any(|guide| file.path.starts_with(guide))) {
        let (mut is_hidden, mut in_shell) = (false, false);
        // The commands of the current shell block, since its last prompt or finding.
        let mut command = String::new();
        for (number, line) in (1..).zip(file.text.lines().map(str::trim)) {
            if is_hidden || line.starts_with("<!--") {
                is_hidden = !line.contains("-->");
                continue;
            }
            if line.starts_with("```") || line.starts_with("$ ") {
                command.clear();
            }
            if let Some(language) = line.strip_prefix("```") {
                in_shell = matches!(language, "console" | "sh");
            } else if in_shell {
                command.push_str(&format!(" {line}"));
            }
            if writes_file(&command) {
                let what =
                    "show the file or a diff instead of writing it with echo, printf or sed: see CONTRIBUTING.md";
                findings.push(Finding::new(&file.path, number, what));
                command.clear();
            }
            if line.contains("](internals/") || line.contains("](../internals/") {
                findings.push(Finding::new(&file.path, number, "link to a reference page instead of the internals"));
            }
        }
    }
    findings
}

fn writes_file(command: &str) -> bool {
    let printed = command.split_once(" echo ").or_else(|| command.split_once(" printf ")).unwrap_or_default().1;
    // Text in single quotes may compare with `>`, and a pipe passes the text to another program.
    let unquoted: String = printed.split('\'').step_by(2).collect();
    let arguments = unquoted.split(['|', ';']).next().unwrap_or_default();
    command.contains(" sed -i") || arguments.contains(" > ") || arguments.contains(" >> ")
}

#[cfg(test)]
mod tests {
    use super::super::{clean, found};
    use super::*;

    #[test]
    fn a_guide_may_write_files_with_the_shell_only_in_hidden_blocks() {
        let text = "```console\n$ echo 'a > b;\nc' > a.js\n$ sed -i s/a/b/ a.js\n$ echo a | jq . > b\n```\n[a](../internals/a.md)\n";
        assert_eq!(found(written_for_readers, "docs/guides/a.md", text), [3, 4, 7]);
        clean(written_for_readers, "docs/guides/a.md", &format!("<!-- test set-up\n{text}-->\n"));
        clean(written_for_readers, "docs/operations/a.md", text);
    }
}
