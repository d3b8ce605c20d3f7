//! Compares and merges the indexes of two definitions of a table.

use super::database::{Index, Table};

/// Adds those of the `old` indexes that the table lacks, and returns their names.
pub fn keep(table: &mut Table, old: &[Index]) -> Vec<String> {
    let mut kept = vec![];
    if table.indexes.mistyped().is_some() {
        return kept;
    }
    let implied = table.number_indexes();
    for index in old {
        let Some(index) = current(table, index) else { continue };
        if !table.indexes.iter().chain(&implied).filter_map(|new| current(table, new)).any(|new| is_same(&new, &index))
        {
            kept.push(index.name() + &index.condition().map(|query| format!(" where {query}")).unwrap_or_default());
            table.indexes.edit().push(index);
        }
    }
    kept
}

/// Adds a unique index, or makes the table's own index of these fields unique.
pub fn require_unique(table: &mut Table, index: Index) {
    let Some(index) = current(table, &index) else { return };
    let has = |own: &Index| current(table, own).is_some_and(|own| is_same(&own, &index));
    if table.number_indexes().iter().any(has) {
        return;
    }
    match table.indexes.iter().position(has) {
        Some(at) => table.indexes.edit()[at].unique.set(true),
        None => table.indexes.edit().push(index),
    }
}

fn is_same(a: &Index, b: &Index) -> bool {
    if a.condition() != b.condition() {
        return false;
    }
    let [a, b] = [a, b].map(|index| index.name().replace([' ', '`', '"'], ""));
    // An index can be scanned in both directions, so an all-ascending index equals the all-descending one.
    a == b || [(&a, &b), (&b, &a)].iter().any(|(up, down)| format!("{}desc", up.replace(',', "desc,")) == **down)
}

/// Returns an index with the current names of its fields, unless one of them is dropped.
fn current(table: &Table, index: &Index) -> Option<Index> {
    let mut index = index.clone();
    rename_keys(&mut index, &mut |name| table.current(name).into());
    (!has_field(&index, |name| table.is_dropped(name))).then_some(index)
}

pub fn has_field(index: &Index, is_wanted: impl Fn(&str) -> bool) -> bool {
    let mut is_found = false;
    rename_keys(&mut index.clone(), &mut |name| {
        is_found |= is_wanted(name);
        name.into()
    });
    is_found
}

/// Replaces the first name of each key of an index, such as `title` in `lower(title.en) desc`.
pub fn rename_keys(index: &mut Index, rename: &mut dyn FnMut(&str) -> String) {
    let mut in_key = |key: &str| {
        let quote = key.find(['`', '"']).unwrap_or(key.len());
        let path = key[key[..quote].rfind('(').map_or(0, |at| at + 1)..].trim_start();
        let lower = path.trim_end().to_ascii_lowercase();
        let undirected = lower.strip_suffix(" desc").or(lower.strip_suffix(" asc")).unwrap_or(&lower);
        let end = match path.strip_prefix(['`', '"']) {
            Some(rest) => rest.find(['`', '"']).map_or(path.len(), |at| at + 2),
            None => path[..path.find(['.', ')']).unwrap_or(undirected.len())].trim_end().len(),
        };
        let old = path[..end].trim_matches(['`', '"']);
        let new = rename(old);
        let is_word = new.chars().all(|c| c.is_alphanumeric() || c == '_') && !new.starts_with(char::is_numeric);
        let (before, quote) = (&key[..key.len() - path.len()], if is_word { "" } else { "`" });
        if new == old { key.into() } else { format!("{before}{quote}{new}{quote}{}", &path[end..]) }
    };
    for keys in index.fields.typed_mut().into_iter().flatten() {
        *keys = keys.split(',').map(&mut in_key).collect::<Vec<String>>().join(",");
    }
}
