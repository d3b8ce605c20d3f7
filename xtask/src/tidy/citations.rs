//! Every rule that a comment or a page cites, such as `P13` or `Raft §4`, has a heading in `docs/internals`.

use super::Finding;
use super::workspace::Workspace;

const PROTOCOL: &str = "docs/internals/protocol.md";
const RAFT: &str = "docs/internals/raft.md";

pub fn resolve(workspace: &Workspace) -> Vec<Finding> {
    let defines = |page: &str, rule: &str| {
        let headings = workspace.file(page).into_iter().flat_map(|page| page.text.lines());
        headings.filter_map(|line| line.strip_prefix('#')).any(|it| it.trim_start_matches(['#', ' ']).starts_with(rule))
    };
    let mut findings = Vec::new();
    for file in workspace.rust().chain(workspace.markdown()).filter(|file| !file.path.ends_with("tidy/citations.rs")) {
        for (number, line) in (1..).zip(file.text.lines()) {
            let prose = if file.path.ends_with(".md") { line } else { line.split_once("//").map_or("", |it| it.1) };
            let mut report = |message: String| findings.push(Finding::new(&file.path, number, message));
            for word in prose.split(|c: char| !c.is_alphanumeric() && !"§_-".contains(c)) {
                let numbered = |prefix| word.strip_prefix(prefix).is_some_and(|n: &str| n.parse::<u8>().is_ok());
                if numbered('P') && !defines(PROTOCOL, &format!("{word}:")) {
                    report(format!("{PROTOCOL} has no rule {word}"));
                } else if numbered('§') && !prose.contains("RFC") {
                    if !prose.contains("Raft §") && file.path != RAFT {
                        report(format!("say what {word} is a section of, as in `Raft {word}`"));
                    } else if !defines(RAFT, &format!("{word}:")) {
                        report(format!("{RAFT} has no section {word}"));
                    }
                } else if ["DESIGN", "LESSONS", "DEPENDENCIES"].contains(&word) {
                    report(format!("{word} is not in this repository: state the fact, or cite docs/internals"));
                }
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn citations_of_missing_rules_or_sections_are_reported() {
        let code = "// P1, Raft §4, RFC 9110 §13\n// P12\n// §4\n// Raft §5\n// DESIGN\nlet P12 = 1;\n";
        let files = [("a.rs", code), (PROTOCOL, "### P1: Views\n"), (RAFT, "## §4: Ready\n")];
        let lines: Vec<_> = resolve(&Workspace::of(&files)).iter().map(|finding| finding.line).collect();
        assert_eq!(lines, [2, 3, 4, 5]);
    }
}
