//! Refuses code that compares, searches or cuts the text of an error, because rewording the error would break it.
//!
//! The rule knows no types. It recognises such a text by the names that this project gives to it.

use super::Finding;
use super::workspace::{File, Workspace};
use std::collections::BTreeMap;

/// The file in which a crate reads the errors that older nodes, stored data or released interfaces give only as text.
const READER: &str = "/released_text.rs";

/// The names of texts. The last word of a longer name counts too, as in `last_error`.
const NAMES: &[&str] = &["detail", "e", "err", "error", "failure", "message", "mistake", "problem", "warning", "why"];

/// What may stand between the name and its use.
const CONVERSIONS: &[&str] = &[
    "()",
    "?",
    ".as_deref",
    ".as_ref",
    ".as_str",
    ".clone",
    ".to_ascii_lowercase",
    ".to_lowercase",
    ".to_string",
    ".trim()",
    ".unwrap_or_default",
];

/// The beginnings of the methods that look for something in a text, in Rust and in JavaScript.
const SEARCHES: &[&str] = &[
    ".contains(",
    ".ends_with(",
    ".endsWith(",
    ".find(",
    ".includes(",
    ".indexOf(",
    ".match(",
    ".replacen(",
    ".rfind(",
    ".rsplit",
    ".split(",
    ".split_once(",
    ".starts_with(",
    ".startsWith(",
    ".strip_prefix(",
    ".strip_suffix(\"",
    ".trim_end_matches(",
    ".trim_start_matches(",
];

pub fn not_read(workspace: &Workspace) -> Vec<Finding> {
    let what = "this reads an error's text: use a reason or a private error type. If an older release gives nothing \
                else, use the crate's released_text.rs. For an outside program's text, add `// tidy: text because …`";
    let is_source = |file: &&File| file.path.ends_with(".rs") || file.path.starts_with("wasm/prelude/");
    let is_checked = |file: &&File| file.is_product() && !file.path.ends_with(READER);
    let mut findings = Vec::new();
    for file in workspace.files.iter().filter(is_source).filter(is_checked) {
        let lines = file.lines();
        for (at, line) in lines.iter().enumerate().filter(|(_, line)| !line.test && !line.excused("text")) {
            // The formatter puts each call of a long chain on a line of its own.
            let chain = lines[at + 1..].iter().map(|next| next.raw.trim()).take_while(|next| next.starts_with('.'));
            if reads_text(line.raw, &chain.collect::<String>()) {
                findings.push(Finding::new(&file.path, line.number, what));
            }
        }
    }
    findings
}

pub fn one_reader_per_crate(workspace: &Workspace) -> Vec<Finding> {
    let mut readers = BTreeMap::new();
    let mut findings = Vec::new();
    for file in workspace.rust().filter(|file| file.path.ends_with(READER)) {
        if let Some(other) = readers.insert(file.path.split("/src/").next(), &file.path) {
            findings.push(Finding::new(&file.path, 1, format!("a crate has one such file: merge it with {other}")));
        }
    }
    findings
}

/// Returns whether a line, which continues with `chain`, names an error's text and then examines it.
fn reads_text(line: &str, chain: &str) -> bool {
    let line = ["// ", "//!"].iter().fold(line, |code, comment| code.split(comment).next().unwrap_or_default());
    let mut words = line.split_inclusive(|c: char| !c.is_alphanumeric());
    let mut start = 0;
    words.any(|word| {
        let name = word.trim_end_matches(|c: char| !c.is_alphanumeric());
        let (before, after) = (&line[..start], &line[start + name.len()..]);
        start += word.len();
        let is_json_field = before.ends_with("[\"");
        let after = after.strip_prefix("\"]").filter(|_| is_json_field).unwrap_or(after);
        NAMES.contains(&name) && is_examined(before, name, &format!("{after}{chain}"))
    })
}

fn is_examined(before: &str, name: &str, mut after: &str) -> bool {
    let is_matched = before.contains("match ") && after == ".as_str() {";
    while let Some(rest) = CONVERSIONS.iter().find_map(|conversion| after.strip_prefix(conversion)) {
        after = rest;
    }
    let compared = [" == ", " != ", " === ", " !== "].iter().find_map(|operator| after.strip_prefix(operator));
    // The other names are also given to typed errors, which may be compared with each other.
    let is_compared = compared.is_some_and(|other| ["detail", "why"].contains(&name) || is_fixed_text(other));
    is_matched || is_compared || SEARCHES.iter().any(|search| after.starts_with(search))
}

/// Returns whether an expression begins with a constant, or with a literal of several words. One word is a code.
fn is_fixed_text(expression: &str) -> bool {
    let expression = expression.trim_start_matches("Some(");
    if let Some(literal) = expression.strip_prefix('"') {
        return literal.split('"').next().is_some_and(|text| text.contains(' '));
    }
    let path = expression.split(|c: char| !c.is_alphanumeric() && !"_:".contains(c)).next().unwrap_or_default();
    let name = path.rsplit(':').next().unwrap_or_default();
    name.starts_with(char::is_uppercase) && !name.contains(char::is_lowercase)
}

#[cfg(test)]
mod tests {
    use super::super::{clean, found};
    use super::*;

    #[test]
    fn reading_an_errors_text_is_reported() {
        for text in [
            r#"mistakes.iter().find(|why| why.starts_with("databases."))"#,
            r#"Failure::Threw(why) if why != "the handler ended" => {}"#,
            "Refused(why) if why == removed(node) => {}",
            "if row.last_error == engine::STEP_MISSED {}",
            r#"if error.as_deref() == Some("not found") {}"#,
            r#"error.to_string().to_lowercase().contains("full")"#,
            r#"reply["detail"].as_str()?.strip_prefix("writes")"#,
            "match error.detail.as_str() {",
            "let is_full = detail\n    .trim()\n    .ends_with(FULL);",
        ] {
            assert_eq!(found(not_read, "node/src/a.rs", text), [1], "{text}");
        }
        assert_eq!(found(not_read, "wasm/prelude/a.js", "if (error.message?.includes('full')) retry();"), [1]);
    }

    #[test]
    fn reasons_types_and_explained_exceptions_are_accepted() {
        for text in [
            r#"error.is(&FULL) || error.reason == "full" || body["error"] == "invalid_grant""#,
            r#"["warn", "error"].contains(&level)"#,
            "failure == Failure::Compiling && errors.contains(&error) && name.starts_with('é')",
            r#"format!("failed: {}", error.detail) // not why.contains(x)"#,
            "// tidy: text because SQLite has no code for it\nmessage.starts_with(NO_TABLE)",
            "#[cfg(test)]\nmod tests {\n    assert!(why.contains(FULL));\n}",
        ] {
            assert!(found(not_read, "node/src/a.rs", text).is_empty(), "{text}");
        }
        clean(not_read, "node/src/released_text.rs", "why == FULL");
        clean(not_read, "simulations/src/a.rs", "why == FULL");
    }

    #[test]
    fn a_crate_has_one_file_for_released_texts() {
        let paths = ["sdk/src/job/released_text.rs", "sdk/src/released_text.rs", "wire/src/released_text.rs"];
        let findings = one_reader_per_crate(&Workspace::of(&paths.map(|path| (path, ""))));
        assert_eq!(findings.iter().map(|finding| &finding.path).collect::<Vec<_>>(), [paths[1]]);
    }
}
