//! This module lays out text and JSON values in columns for a terminal.

use super::output::{bold, one_line};
use serde_json::{Map, Value};
use unicode_width::UnicodeWidthStr;
use wire::exact;

/// Formats an object as `name  value` lines, followed by a table for each list of objects.
pub fn show(value: &Value) -> String {
    let Value::Object(fields) = value else { return plain(value) };
    let is_table = |value: &Value| matches!(value, Value::Array(rows) if rows.iter().any(is_object));
    let (tables, lines): (Vec<_>, Vec<_>) = fields.iter().partition(|(_, value)| is_table(value));
    let mut out: Vec<String> =
        vec![columns(lines.iter().map(|(name, value)| vec![one_line(name), plain(value)]).collect())];
    for (name, rows) in tables {
        out.push(bold(&one_line(name)));
        out.push(rows_of(rows.as_array().map(Vec::as_slice).unwrap_or_default()));
    }
    out.retain(|part| !part.is_empty());
    out.join("\n")
}

fn rows_of(rows: &[Value]) -> String {
    let empty = Map::new();
    let objects: Vec<&Map<String, Value>> = rows.iter().map(|row| row.as_object().unwrap_or(&empty)).collect();
    let mut names: Vec<&String> = vec![];
    for name in objects.iter().flat_map(|row| row.keys()) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    let head: Vec<String> = names.iter().map(|name| one_line(name)).collect();
    let cells =
        objects.iter().map(|row| names.iter().map(|&name| row.get(name).map(plain).unwrap_or_default()).collect());
    columns(std::iter::once(head).chain(cells).collect())
}

/// Formats a value as one cell.
pub fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => one_line(text),
        Value::Null => "-".into(),
        Value::Array(items) if items.is_empty() => "-".into(),
        Value::Array(items) if items.iter().all(|item| !is_object(item) && !item.is_array()) => {
            items.iter().map(plain).collect::<Vec<_>>().join(", ")
        }
        value => one_line(&exact::print(value.to_string())),
    }
}

/// A big integer is carried as an object, but is shown as a number.
fn is_object(value: &Value) -> bool {
    value.is_object() && exact::digits(value).is_none()
}

/// Formats rows below a bold header, with control characters removed from the cells.
pub fn table(head: &[&str], rows: impl Iterator<Item = Vec<String>>) -> String {
    let head = head.iter().map(|name| name.to_string()).collect();
    let rows = rows.map(|row| row.iter().map(|cell| one_line(cell)).collect());
    let text = columns(std::iter::once(head).chain(rows).collect());
    let (head, rows) = text.split_at(text.find('\n').unwrap_or(text.len()));
    bold(head) + rows
}

/// Lays out rows in columns, each as wide as its widest cell.
pub fn columns(rows: Vec<Vec<String>>) -> String {
    let widths = widths(rows.iter().map(Vec::as_slice));
    rows.iter().map(|row| padded(row, &widths).trim_end().to_string()).collect::<Vec<_>>().join("\n")
}

/// Returns the width of each column in terminal cells, of which a CJK character or an emoji takes two.
fn widths<'a>(rows: impl Iterator<Item = &'a [String]>) -> Vec<usize> {
    let mut widths: Vec<usize> = vec![];
    for row in rows {
        widths.resize(widths.len().max(row.len()), 0);
        row.iter().zip(&mut widths).for_each(|(cell, width)| *width = cell.width().max(*width));
    }
    widths
}

/// Returns an indented line in which each cell is followed by its padding and the gap to the next column.
fn padded(cells: &[String], widths: &[usize]) -> String {
    let cells = cells.iter().zip(widths).map(|(cell, width)| format!("{cell}{}", " ".repeat(width - cell.width() + 2)));
    format!("  {}", cells.collect::<String>())
}

/// The default width of a terminal.
pub const WIDTH: usize = 80;

/// Works like [`columns`], and wraps the last cell of each row so that the table fits in [`WIDTH`].
pub fn wrapped(rows: Vec<Vec<String>>) -> String {
    let rows = || rows.iter().filter_map(|row| row.split_last());
    let widths = widths(rows().map(|(_, leading)| leading));
    let indent = 2 + widths.iter().map(|width| width + 2).sum::<usize>();
    let line = |(last, leading): (&String, &[String])| {
        // If the other cells leave too little space, the last one goes below them.
        if indent + 20 > WIDTH {
            let lines = std::iter::once(padded(leading, &widths).trim_end().to_string()).chain(broken(last, WIDTH - 6));
            return lines.collect::<Vec<_>>().join("\n      ").trim_end().to_string();
        }
        let lines = broken(last, WIDTH - indent);
        format!("{}{}", padded(leading, &widths), lines.join(&format!("\n{:indent$}", ""))).trim_end().to_string()
    };
    rows().map(line).collect::<Vec<_>>().join("\n")
}

/// Wraps text into lines of at most `width` cells. A longer word gets a line of its own.
pub fn broken(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = vec![String::new()];
    for word in text.split_whitespace() {
        let line = lines.last_mut().expect("there is always at least one line");
        if line.is_empty() {
            line.push_str(word);
        } else if line.width() + 1 + word.width() <= width {
            line.push(' ');
            line.push_str(word);
        } else {
            lines.push(word.to_string());
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn object_fields_are_shown_as_lines_and_lists_of_objects_as_tables() {
        let value =
            json!({"id": "c1", "nodes": [{"id": "n1", "led": 3}, {"id": "n22"}], "none": [], "tags": ["a", "b"]});
        assert_eq!(show(&value), "  id    c1\n  none  -\n  tags  a, b\nnodes\n  id   led\n  n1   3\n  n22");
        assert_eq!(show(&json!({"text": "a\x1b[31m\nb"})), "  text  a [31m b");
    }

    #[test]
    fn wide_and_combining_characters_line_up() {
        let rows = ["東京", "🎉", "e\u{301}", "abcd"].map(|name| vec![name.to_string(), "x".into()]);
        assert_eq!(columns(rows.into()), "  東京  x\n  🎉    x\n  e\u{301}     x\n  abcd  x");
        assert_eq!(broken("東京 大阪 京都", 9), ["東京 大阪", "京都"]);
    }

    #[test]
    fn big_integers_are_shown_as_digits() {
        let value = exact::parse(r#"{"a":25000000000000000001,"b":[1,25000000000000000001]}"#).unwrap();
        assert_eq!(show(&value), "  a  25000000000000000001\n  b  1, 25000000000000000001");
    }

    #[test]
    fn the_last_column_is_wrapped() {
        let rows = vec![
            vec!["--id".into(), "string".into(), "word ".repeat(20)],
            vec!["--much".into(), "bool".into(), "x".repeat(90)],
        ];
        let text = wrapped(rows);
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines[0], format!("  --id    string  {}", "word ".repeat(12).trim_end()));
        assert_eq!(lines[1], format!("{:18}{}", "", "word ".repeat(8).trim_end()));
        assert_eq!(lines[2].len(), 18 + 90, "a long word should not be split");
    }
}
