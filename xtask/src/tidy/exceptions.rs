//! The manual's page of pitfalls describes exactly the accepted exceptions of the life test. A line such as
//! `<!-- exception: CARRIER; SYMPTOM; OPERATION -->` marks the paragraph that describes one.

use super::Finding;
use super::workspace::Workspace;
use serde_json::Value;

const PAGE: &str = "docs/reference/pitfalls.md";
const TABLE: &str = "tests/life/exceptions.json";

pub fn documented(workspace: &Workspace) -> Vec<Finding> {
    let text_of = |path: &str| workspace.file(path).map_or("", |file| file.text.as_str());
    let rows: Vec<Value> = match serde_json::from_str(text_of(TABLE)) {
        Ok(rows) => rows,
        Err(error) => {
            return vec![Finding::new(TABLE, error.line(), format!("expected a list of exceptions: {error}"))];
        }
    };
    let expected: Vec<String> = rows.iter().map(marker).collect();
    let lines: Vec<&str> = text_of(PAGE).lines().map(str::trim).collect();

    let mut findings = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        if line.contains("<!-- exception") && !expected.iter().any(|marker| marker.as_str() == *line) {
            let what = format!("{TABLE} has no such exception: correct or remove it and its text");
            findings.push(Finding::new(PAGE, index + 1, what));
        }
    }
    for marker in expected.iter().filter(|marker| !lines.contains(&marker.as_str())) {
        findings.push(Finding::new(PAGE, 1, format!("describe this exception of {TABLE} below the line `{marker}`")));
    }
    findings
}

/// Returns the line that marks a row of the table. The rows of the model of workflows have no symptom.
fn marker(row: &Value) -> String {
    let parts: Vec<&str> = ["carrier", "symptom", "operation"].iter().filter_map(|key| row[*key].as_str()).collect();
    format!("<!-- exception: {} -->", parts.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROWS: &str = r#"[{"carrier": "timer", "symptom": "wrong title", "operation": "rename"}]"#;
    const TIMER: &str = "<!-- exception: timer; wrong title; rename -->";
    const VISITOR: &str = "<!-- exception: visitor; wrong title; rename -->";

    fn reported_lines(table: &str, page: &[&str]) -> Vec<usize> {
        let page = page.join("\n");
        let workspace = Workspace::of(&[(TABLE, table), (PAGE, page.as_str())]);
        documented(&workspace).iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn the_page_marks_exactly_the_exceptions_of_the_table() {
        assert!(reported_lines(ROWS, &["# Title", TIMER]).is_empty());
        assert_eq!(reported_lines(ROWS, &["# Title"]), [1]);
        assert_eq!(reported_lines(ROWS, &["# Title", TIMER, VISITOR]), [3]);
        assert_eq!(reported_lines("[]", &["# Title", TIMER]), [2]);
    }

    #[test]
    fn a_table_that_cannot_be_read_is_reported() {
        assert_eq!(reported_lines("{}", &["# Title"]), [1]);
    }
}
