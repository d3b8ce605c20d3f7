//! Finds the declarations of a package that an upgrade would skip.
//!
//! `renamed`, `backfill` and `dropped` change the records only when a version that has them is pushed. If an author
//! removes one, an installation that goes from an earlier version straight to a later one keeps its old records.

use super::git::Fetched;
use crate::project::Result;
use std::collections::BTreeSet;
use toml::{Table, Value};

/// The path of a table, and one of its declarations as it is written.
type Declaration = (String, String);

/// Describes the first declaration that came and went between the `installed` commit and the new one.
pub fn find(new: &Fetched, installed: &str) -> Result<Option<String>> {
    let changes = new.changes_since(installed)?;
    let parse = |commit: &str| new.file_at(commit)?.parse::<Table>().ok();
    let (Some(first), Some(last)) = (parse(installed), parse(&new.commit)) else { return Ok(None) };
    let (installed_tables, known) = (tables(&first), &declarations(&first) | &declarations(&last));
    // A table that the installed version lacks has no records.
    let is_skipped = |it: &&Declaration| !known.contains(*it) && installed_tables.iter().any(|(path, _)| *path == it.0);
    let mut before = BTreeSet::new();
    for commit in changes {
        let Some(now) = parse(&commit).as_ref().map(declarations) else { continue };
        if let Some(skipped @ (table, text)) = before.difference(&now).find(is_skipped) {
            let has_it = |version: &String| parse(version).is_some_and(|file| declarations(&file).contains(skipped));
            let version = new.versions_before(&commit).into_iter().find(has_it);
            let version = version.unwrap_or_else(|| format!("before {commit:.12}"));
            return Ok(Some(format!(
                "this upgrade skips {text} in {table}, so the installed records would not get that change. First add \
                 the version {version}, and push it to every account"
            )));
        }
        before = now;
    }
    Ok(None)
}

fn entries(value: Option<&Value>) -> impl Iterator<Item = (&String, &Value)> {
    value.and_then(Value::as_table).into_iter().flatten()
}

fn tables(file: &Table) -> Vec<(String, &Value)> {
    let mut found = vec![];
    for (database, definition) in entries(file.get("databases")) {
        for (name, table) in entries(definition.get("tables")) {
            found.push((format!("databases.{database}.tables.{name}"), table));
        }
    }
    found
}

fn declarations(file: &Table) -> BTreeSet<Declaration> {
    let mut found = BTreeSet::new();
    for (path, table) in tables(file) {
        let renamed = entries(table.get("renamed"));
        let renamed = renamed.filter_map(|(old, new)| Some(format!("the rename of {old} to {}", new.as_str()?)));
        let filled = entries(table.get("backfill")).map(|(field, _)| format!("the backfill of {field}"));
        let dropped = table.get("dropped").and_then(Value::as_array).into_iter().flatten();
        let dropped = dropped.filter_map(|field| Some(format!("the drop of {}", field.as_str()?)));
        found.extend(renamed.chain(filled).chain(dropped).map(|text| (path.clone(), text)));
    }
    found
}
