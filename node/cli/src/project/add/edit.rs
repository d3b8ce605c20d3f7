//! Sets the keys of `[services.NAME]` in the text of a project file, and leaves every other byte as it is.

use node_push::document::{Document, Object};
use node_push::model::file::{File, SERVICES, dotted};
use node_push::model::render;
use serde_json::Value;
use std::ops::Range;
use std::path::Path;
use toml::de::DeTable;

/// Returns `None` if the entry is written in a way that cannot be edited.
pub fn set(text: &str, name: &str, keys: &Object) -> Option<String> {
    keys.iter().try_fold(text.to_string(), |text, (key, value)| set_one(&text, name, key, value))
}

/// TOML has several ways to write a table, so this tries the edit for each, and takes one that has the right meaning.
fn set_one(text: &str, name: &str, key: &str, value: &Value) -> Option<String> {
    let meaning = |text: &str| File::parse(Path::new(""), text).ok().map(|file| Value::from(file.root.to_object()));
    let mut wanted = meaning(text)?;
    let old = std::mem::replace(&mut wanted[SERVICES][name][key], value.clone());
    if old == *value {
        return Some(text.into());
    }
    let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let mut edited = edits(text, name, key, &old, value)?
        .into_iter()
        .map(|(at, new)| [&text[..at.start], new.replace('\n', newline).as_str(), &text[at.end..]].concat());
    edited.find(|text| meaning(text).as_ref() == Some(&wanted))
}

fn edits(text: &str, name: &str, key: &str, old: &Value, value: &Value) -> Option<Vec<(Range<usize>, String)>> {
    let root = DeTable::parse(text).ok()?;
    let entry = root.get_ref().get(SERVICES).and_then(|all| all.get_ref().get(name));
    let mut edits = vec![];
    if let Some(written) = entry.and_then(|entry| entry.get_ref().get(key)) {
        // A list is extended, because it may hold comments.
        let last = written.get_ref().as_array().and_then(|items| items.last()).map(|item| item.span().end);
        if let (Some(end), Some(old), Some(new)) = (last, old.as_array(), value.as_array()) {
            let added = new.iter().skip(old.len()).map(|item| format!(", {}", render::inline(item)));
            edits.push((end..end, added.collect()));
        }
        edits.push((written.span(), render::inline(value)));
        return Some(edits);
    }
    let (pair, name) = (format!("{key} = {}", render::inline(value)), dotted(&[name.into()]));
    let values = entry.and_then(|entry| entry.get_ref().as_table()).into_iter().flat_map(|table| table.values());
    let mut ends: Vec<usize> = values.chain(entry).map(|value| value.span().end).collect();
    ends.sort_unstable();
    for end in ends.into_iter().rev() {
        let line_end = text[end..].find(['\r', '\n']).map_or(text.len(), |at| end + at);
        let prefixes = [String::new(), format!("{name}."), format!("{SERVICES}.{name}.")];
        edits.extend(prefixes.map(|prefix| (line_end..line_end, format!("\n{prefix}{pair}"))));
        edits.push((end..end, format!(", {pair}")));
    }
    let brace = entry.map(|entry| entry.span().start).filter(|at| text[*at..].starts_with('{'));
    edits.extend(brace.map(|at| (at + 1..at + 1, format!(" {pair},"))));
    edits.push((text.len()..text.len(), format!("\n[{SERVICES}.{name}]\n{pair}\n")));
    Some(edits)
}
