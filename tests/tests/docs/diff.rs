//! Applies the `diff` blocks of the manual. They have no headers or line numbers, so a hunk is located as a reader
//! locates it: by the lines that it keeps and removes.

use anyhow::{Result, bail, ensure};

/// Returns `file` with the hunks of `diff` applied. A line that starts with `@@` separates two hunks.
pub fn apply(file: &str, diff: &str) -> Result<String> {
    let mut lines: Vec<&str> = file.lines().collect();
    let diff: Vec<&str> = diff.lines().collect();
    for hunk in diff.split(|line| line.starts_with("@@")).filter(|hunk| !hunk.is_empty()) {
        let (old, new) = sides(hunk)?;
        ensure!(old != new, "this hunk changes nothing:\n{}", hunk.join("\n"));
        let start = if old.is_empty() { lines.len() } else { locate(&lines, &old)? };
        lines.splice(start..start + old.len(), new);
    }
    Ok(lines.iter().flat_map(|line| [*line, "\n"]).collect())
}

/// Returns a hunk's lines before and after the change.
fn sides<'a>(hunk: &[&'a str]) -> Result<(Vec<&'a str>, Vec<&'a str>)> {
    let mut old = Vec::new();
    let mut new = Vec::new();
    for &line in hunk {
        // Editors remove the space that marks an unchanged empty line.
        let line = if line.is_empty() { " " } else { line };
        match line.split_at_checked(1) {
            Some(("-", text)) => old.push(text),
            Some(("+", text)) => new.push(text),
            Some((" ", text)) => {
                old.push(text);
                new.push(text);
            }
            _ => bail!("this line must start with a space, + or -: {line}"),
        }
    }
    Ok((old, new))
}

fn locate(file: &[&str], wanted: &[&str]) -> Result<usize> {
    let starts: Vec<usize> = (0..file.len()).filter(|&start| file[start..].starts_with(wanted)).collect();
    match starts[..] {
        [start] => Ok(start),
        [] => bail!("the file lacks these lines:\n{}\nit holds:\n{}", wanted.join("\n"), file.join("\n")),
        _ => bail!("these lines occur {} times, so show more around them:\n{}", starts.len(), wanted.join("\n")),
    }
}

#[test]
fn a_hunk_is_located_by_its_lines_or_else_appended() {
    for (diff, expected) in [
        ("-b\n+B", "a\nB\n\na\nc\n"),
        ("-a\n c", "a\nb\n\nc\n"),
        (" b\n\n+x", "a\nb\n\nx\na\nc\n"),
        ("+\n+d", "a\nb\n\na\nc\n\nd\n"),
        ("@@ first @@\n-b\n@@\n-c\n+C", "a\n\na\nC\n"),
    ] {
        assert_eq!(apply("a\nb\n\na\nc\n", diff).unwrap(), expected, "{diff}");
    }
}

#[test]
fn a_hunk_that_does_not_fit_exactly_once_is_refused() {
    for (diff, says) in [
        ("-x", "lacks these lines"),
        ("- bc", "lacks these lines"),
        ("-b", "lacks these lines"),
        ("-a", "occur 2 times"),
        (" bc", "changes nothing"),
        ("…\n+x", "must start with"),
    ] {
        let error = apply("a\nbc\na\n", diff).unwrap_err().to_string();
        assert!(error.contains(says), "{diff}: {error}");
    }
}
