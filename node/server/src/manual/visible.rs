//! Removes from a page what only its test needs. `cargo xtask docs` compiles this file too, so it imports nothing.

/// Returns the page without its HTML comments, and without the words `run` and `output` after a block's language.
pub fn text(source: &str) -> String {
    let mut text = String::new();
    let mut open_fence: Option<&str> = None;
    let mut is_in_comment = false;
    for line in source.lines() {
        let trimmed = line.trim();
        let mut shown = line;
        if let Some(fence) = open_fence {
            if trimmed.starts_with(fence) && trimmed.trim_start_matches('`').is_empty() {
                open_fence = None;
            }
        } else if is_in_comment || trimmed.starts_with("<!--") {
            is_in_comment = !trimmed.contains("-->");
            continue;
        } else if trimmed.starts_with("```") {
            open_fence = trimmed.strip_suffix(trimmed.trim_start_matches('`'));
            shown = line.strip_suffix(" run").or_else(|| line.strip_suffix(" output")).unwrap_or(line);
        } else if trimmed.is_empty() && (text.is_empty() || text.ends_with("\n\n")) {
            // A removed comment leaves two empty lines in a row.
            continue;
        }
        text.push_str(shown);
        text.push('\n');
    }
    text
}
