//! Finds the fenced code blocks of a Markdown page, including those that an HTML comment hides from readers.

use anyhow::{Context, Result, bail, ensure};

/// A fenced code block.
pub struct Block<'a> {
    /// The line of the opening fence.
    pub line: usize,
    /// The words after the opening fence, of which the first is the language.
    pub words: Vec<&'a str>,
    /// The file name in the caption above the block.
    pub file: Option<&'a str>,
    /// The lines between the fences, without the indentation of the fences.
    pub text: String,
}

/// Returns the blocks of the page `name` in their order.
pub fn blocks<'a>(name: &str, text: &'a str) -> Result<Vec<Block<'a>>> {
    let mut blocks = Vec::new();
    let mut caption = None;
    let mut open_comment = None;
    let mut lines = (1..).zip(text.lines());
    while let Some((line, indented)) = lines.next() {
        let text = indented.trim();
        if text.starts_with("```") {
            let (fence, words) = text.split_at(text.len() - text.trim_start_matches('`').len());
            let indent = &indented[..indented.len() - indented.trim_start().len()];
            let text = until_fence(lines.by_ref().map(|(_, text)| text), fence, indent)
                .with_context(|| format!("{name}:{line}: the block is not closed"))?;
            let ends_comment = open_comment.is_some() && text.contains("-->");
            ensure!(!ends_comment, "{name}:{line}: `-->` in this block ends the comment that hides it");
            let file = caption.take().map(|(_, file)| file);
            blocks.push(Block { line, words: words.split_whitespace().collect(), file, text });
        } else if caption.is_some() && !text.is_empty() {
            break;
        } else if let Some(file) = file_in_caption(text) {
            caption = Some((line, file));
        } else if text.contains("-->") {
            open_comment = None;
        } else if text.starts_with("<!--") {
            open_comment = Some(line);
        }
    }
    if let Some((line, file)) = caption {
        bail!("{name}:{line}: no block follows the name {file}");
    }
    if let Some(line) = open_comment {
        bail!("{name}:{line}: the comment is not closed");
    }
    Ok(blocks)
}

fn until_fence<'a>(lines: impl Iterator<Item = &'a str>, fence: &str, indent: &str) -> Option<String> {
    let mut text = String::new();
    for line in lines {
        if line.trim() == fence {
            return Some(text);
        }
        text += line.strip_prefix(indent).unwrap_or(line);
        text.push('\n');
    }
    None
}

/// A caption is a line that holds only a file name, as bold code, and perhaps a colon.
fn file_in_caption(line: &str) -> Option<&str> {
    line.trim_end_matches(':').strip_prefix("**`")?.strip_suffix("`**").filter(|file| !file.contains('`'))
}
